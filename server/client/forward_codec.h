/* Requests that a node forwards for its clients, and the answers: the content of a stream between
 * two nodes (server/peer/stream.h). Pure functions over bytes. The numbers of enum reply_error and
 * kv_reply_type are sent too.
 *
 *     request                                    piece of an answer
 *     0      4    size, this header included      0      1    kind: enum relay_kind
 *     4      1    15 call, 17 index, 18 script    1      1    type of the piece; 8: an error
 *     5      1    2: it may be held; else 0       2      1    error
 *     6      2    0; reserved for a database      3      1    form of the piece: enum kv_form
 *     8      4    size of the call                4      4    size of the bytes after the header
 *     12     4    mark of rights (acl.h)       8      8    number
 *     16     12   0; reserved for an identity     16     8    0
 *     28     4    the mark's proof; 0 below       24     …    bytes, or an error text with its NUL
 *                 feature level 5
 *     32     …    the call (kv/op/op.h)
 *
 * A request for an index has the term of the asking node at offset 16, in 8 bytes; 0: unknown.
 * Numbers are little-endian. Answers come in the order of the requests. The last piece of each
 * answer is RELAY_END or an error. */
#pragma once

#include "kv/op/op.h"
#include "server/base/steps.h"
#include "server/client/request.h"

#define RELAY_REQUEST_SIZE 32
#define RELAY_PIECE_SIZE 24

/* An encoded request: make it, then write its `size` bytes. */
struct relay_request {
    uint8_t type;
    bool may_be_held;
    uint64_t rights;
    uint64_t term;          /* of a request for an index */
    const struct kv_op *op; /* of any other; borrowed */
    size_t size;
};
struct relay_request relay_make_request(const struct request *request);
void relay_encode_request(const struct relay_request *request, uint8_t *bytes, struct steps *steps);

enum relay_status { RELAY_NEED_MORE, RELAY_WHOLE, RELAY_BROKEN };
/* Reads the request at the front, which borrows its bytes. `size_needed` is the size of the whole
 * request. */
enum relay_status relay_decode_request(const uint8_t *bytes, size_t size, struct request *request,
                                       size_t *size_needed, const struct steps *steps);
/* The same for a request that this node has encoded. */
void relay_read_request(const uint8_t *bytes, struct request *request);

enum relay_kind {
    RELAY_PIECE, /* `answer`; more pieces follow */
    RELAY_END,   /* no more pieces */
    RELAY_REPLY, /* the whole answer is `reply`, an error */
};

struct relay_piece {
    enum relay_kind kind;
    struct kv_reply answer;
    struct reply reply;
};

/* Writes the header, RELAY_PIECE_SIZE bytes. `bytes` is set to what must follow it. */
void relay_encode_piece(const struct relay_piece *piece, uint8_t *head, struct kv_reply *bytes);
enum relay_status relay_decode_piece(const uint8_t *bytes, size_t size, struct relay_piece *piece,
                                     size_t *size_needed);

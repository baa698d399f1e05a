/* Requests that a node forwards for its clients, and the replies: the content of a forward channel
 * between two nodes (server/peer/channel.h). Pure functions over bytes. The numbers of enum
 * reply_error and kv_reply_type are sent too.
 *
 *     request                                    element of a reply
 *     0      4    size, this header included      0      1    kind: enum forward_codec_kind
 *     4      1    15 op, 17 ReadIndex, 18 script  1      1    type of the element; 8: an error
 *     5      1    2: it may be held; else 0       2      1    error
 *     6      2    0; reserved for a database      3      1    form of the element: enum kv_form
 *     8      4    size of the op                  4      4    size of the bytes after the header
 *     12     4    ACL hash (auth/acl.h)           8      8    number
 *     16     12   0; reserved for an identity     16     8    0
 *     28     4    the ACL hash's proof; 0 below   24     …    bytes, or an error text with its NUL
 *                 feature level 5
 *     32     …    the op (kv/op/op.h)
 *
 * A ReadIndex request has the term of the asking node at offset 16, in 8 bytes; 0: unknown. Numbers
 * are little-endian. Replies come in the order of the requests. The last element of each reply is
 * FORWARD_CODEC_END or an error. FORWARD_CODEC_BUSY stands between two replies, and is not sent to
 * nodes of release 0.2.0. */
#pragma once

#include "kv/kv.h"
#include "server/base/steps.h"
#include "server/client/request.h"

#define FORWARD_CODEC_REQUEST_SIZE 32
#define FORWARD_CODEC_ELEMENT_SIZE 24

/* An encoded request: make it, then write its `size` bytes. */
struct forward_codec_request {
    uint8_t type;
    bool may_be_held;
    uint64_t acl_hash;
    uint64_t term;          /* of a ReadIndex request */
    const struct kv_op *op; /* of any other request; borrowed */
    size_t size;
};
struct forward_codec_request forward_codec_make_request(const struct request *request);
void forward_codec_encode_request(const struct forward_codec_request *request, uint8_t *bytes,
                                  struct steps *steps);

enum forward_codec_status { FORWARD_CODEC_NEED_MORE, FORWARD_CODEC_WHOLE, FORWARD_CODEC_BROKEN };
/* Reads the request at the front, which borrows its bytes. `size_needed` is the size of the whole
 * request. */
enum forward_codec_status forward_codec_decode_request(const uint8_t *bytes, size_t size,
                                                       struct request *request, size_t *size_needed,
                                                       const struct steps *steps);
/* Decodes, without checks, a request that this node has encoded. */
void forward_codec_read_request(const uint8_t *bytes, struct request *request);

enum forward_codec_kind {
    FORWARD_CODEC_ELEMENT, /* one element, in `content`; more follow */
    FORWARD_CODEC_END,     /* the reply is complete */
    FORWARD_CODEC_REPLY,   /* the whole reply is `reply`, an error */
    /* No reply: a long script refuses writes, and the leader takes only the first `content.number`
     * requests of this channel. */
    FORWARD_CODEC_BUSY,
};

struct forward_codec_element {
    enum forward_codec_kind kind;
    struct kv_reply content;
    struct reply reply;
};

/* Writes the header, FORWARD_CODEC_ELEMENT_SIZE bytes. `bytes` is set to what must follow it. */
void forward_codec_encode_element(const struct forward_codec_element *element, uint8_t *head,
                                  struct kv_reply *bytes);
enum forward_codec_status forward_codec_decode_element(const uint8_t *bytes, size_t size,
                                                       struct forward_codec_element *element,
                                                       size_t *size_needed);

/* Entries that are sent in pieces before their append: piece.h explains why and how.
 *
 * The pieces use the window, like the parts of a snapshot, but travel in the first stream: so they
 * arrive before the append that was queued after them. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "server/peer/core.h"

/* Entries up to this size go with their append, whatever the window: a new connection can send so
 * much without an answer. */
#define WHOLE_BYTES_MIN (16u << 10)
/* A link carries so many windows in two heartbeats; a larger entry would delay them. */
#define WHOLE_WINDOWS 8
/* The link's queue may hold so many bytes before no more pieces are added. */
#define PIECES_QUEUED_MAX (1u << 20)
/* An incomplete entry is kept for so many periods of PEERS_TIDY_MS without a new piece. */
#define IDLE_PERIODS_MAX 10

/* -- Out --------------------------------------------------------------------------------------- */

static bool is_of(const struct piecewise *progress, const struct peer_piece *piece)
{
    return progress->index == piece->index && progress->chain == piece->chain &&
           progress->size == piece->entry_size;
}

static bool is_large(const struct link *link, size_t size)
{
    return size > FRAME_ENTRIES_BYTES_MAX ||
           (size > WHOLE_BYTES_MIN && size > WHOLE_WINDOWS * link->window.bytes);
}

bool peers_next_piece(const struct peers *peers, uint32_t id, struct peer_piece *piece)
{
    const struct peer *peer = peers_find_up(peers, id);

    if (peer == NULL)
        return false;
    const struct link *link = peer->link;
    bool has_begun = is_of(&link->pieces_out, piece);
    if (!has_begun && !is_large(link, piece->entry_size))
        return false;
    piece->offset = has_begun ? link->pieces_out.done : 0;
    uint64_t size = 0;
    if (link->output.size < PIECES_QUEUED_MAX && !link->write_blocked)
        size = window_piece(&link->window, peers->now_ns, piece->entry_size - piece->offset);
    piece->size = size < PEER_PIECE_BYTES_MAX ? (uint32_t)size : PEER_PIECE_BYTES_MAX;
    return true;
}

void peers_send_piece(struct peers *peers, uint32_t id, const struct peer_piece *piece)
{
    struct peer *peer = peers_find(peers, id);

    bulk_queue(peers, peer, FRAME_PIECE, piece, piece->bytes, piece->size);
    peer->link->pieces_out = (struct piecewise){ .index = piece->index,
                                                 .chain = piece->chain,
                                                 .size = piece->entry_size,
                                                 .done = piece->offset + piece->size };
}

bool pieces_have_gone(const struct link *link, const struct entry *entry)
{
    const struct piecewise *progress = &link->pieces_out;

    return progress->index == entry->index && progress->chain == entry->chain &&
           progress->size == entry->size && progress->done == progress->size;
}

/* -- In ---------------------------------------------------------------------------------------- */

void pieces_forget(struct link *link)
{
    shared_drop(link->pieces);
    link->pieces = NULL;
    link->pieces_in = (struct piecewise){ 0 };
}

bool up_on_piece(struct peers *peers, struct link *link, const struct frame *frame)
{
    const struct peer_piece *piece = &frame->piece;
    struct piecewise *progress = &link->pieces_in;

    peers->owner.on_part(peers->owner.context, frame->from, piece->term);
    if (piece->offset == 0) {
        pieces_forget(link);
        *progress = (struct piecewise){ .index = piece->index,
                                        .chain = piece->chain,
                                        .size = piece->entry_size };
        /* The system provides each page of this memory when it is first written. So memory use
         * grows with what has arrived, not with the claimed size. */
        link->pieces = shared_new(peers->os, piece->entry_size);
        if (link->pieces == NULL) {
            peers_drop(peers, link->peer, "no memory for what it sends");
            return false;
        }
    }
    if (!is_of(progress, piece) || piece->offset != progress->done)
        return true;
    memcpy(link->pieces->bytes + progress->done, piece->bytes, piece->size);
    progress->done += piece->size;
    progress->idle_periods = 0;
    return true;
}

/* The sender may have given up; it would begin anew. */
void pieces_tidy(struct link *link)
{
    if (link->pieces != NULL && ++link->pieces_in.idle_periods > IDLE_PERIODS_MAX)
        pieces_forget(link);
}

bool pieces_complete(struct peers *peers, struct link *link, struct frame *frame)
{
    const struct piecewise *progress = &link->pieces_in;
    struct raft_append *append = &frame->message.append;
    bool is_complete = progress->done > 0 && progress->done == progress->size &&
                       progress->size == frame->entry_size &&
                       progress->index == append->prev.index + 1;

    if (!is_complete) {
        append->entry_count = 0;
        return true;
    }
    enum frame_fault fault =
        frame_decode_piecewise(link->pieces->bytes, frame, peers->entries, &peers->owner.steps);
    peers->entries[0].shared = link->pieces;
    return fault == FRAME_WHOLE || peers_refuse_bytes(peers, link, fault);
}

/* Messages by which nodes share the sources of Lua scripts. Each request gets one reply. A source
 * travels in pieces, one for each request, so that it delays no heartbeat. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/sha1.h"

#define PEER_SCRIPT_BYTES_MAX 16384u /* of one piece */

enum peer_script_kind {
    PEER_SCRIPT_FIND,  /* asks for the piece at `offset` of the source with this hash */
    PEER_SCRIPT_LOAD,  /* has a piece of a source that a client has loaded */
    PEER_SCRIPT_FLUSH, /* asks to forget all scripts */
    PEER_SCRIPT_DONE,  /* the reply to LOAD and FLUSH; to FIND, if the hash is unknown */
    PEER_SCRIPT_FOUND, /* the reply to FIND, with a piece */
    PEER_SCRIPT_KIND_END
};

struct peer_script {
    uint64_t number; /* of the request; its reply has the same */
    uint8_t hash[SHA1_TEXT_SIZE];
    uint32_t offset, total; /* where the piece begins, and the size of the whole source */
    uint16_t kind;
    bool is_loaded; /* the source came by SCRIPT LOAD, not by EVAL */
    uint32_t size;
    const uint8_t *bytes; /* the piece; borrowed */
};

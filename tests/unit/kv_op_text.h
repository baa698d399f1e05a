/* Ops and their replies as text, so that a test reads like a transcript.
 *
 *     SET key value ; 500 AT_FROM_NOW SET_GET     opcode, arguments ; numbers and options
 *     3 GET key                                   in database 3
 *     MULTI key 7 ; 1 | GET key | INCRBY key ; 1   versions are numbers; the ops after a '|' each
 *
 * '' is an empty argument, %41 the byte 0x41. The value limit is CALL_TEXT_VALUE_MAX.
 *
 * Replies: OK, null, null-array, 5, "bytes", a status, [elements], {pairs of elements}, !TOO_LONG. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"

#define CALL_TEXT_SIZE_MAX 4096
#define CALL_TEXT_VALUE_MAX 100

/* Returns the size of the op's bytes. A text that is none ends the test. */
size_t call_from_text(const char *text, uint8_t bytes[CALL_TEXT_SIZE_MAX]);

/* What a listener has heard. All zero: nothing. */
struct told {
    char text[CALL_TEXT_SIZE_MAX];
    size_t size;
    int64_t open[8]; /* answers still to come of the arrays and maps that have begun */
    bool is_map[8];
    int depth;
};
struct kv_listener told_listener(struct told *told);

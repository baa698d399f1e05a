/* Streams: how a stream is laid out in a collection (kv/collection/collection.h). Entries, consumer
 * groups and pending entries are all its elements, sorted by the bytes of their names:
 *
 *     name                 value
 *     00                   the stream's metadata (kv/types/stream_state.h); without
 *                          this element, all of it is 0
 *     01 name              group: its number, last id (2 numbers), entries read + 1 (0: unknown)
 *     02 group name        consumer: its number; when it was seen, and when it got an entry + 1
 *     03 group id          a pending entry: consumer, when it was delivered, how often
 *     04 consumer id       the same for each consumer; no value
 *     05 consumer          its name
 *     06 number            1 to STREAM_SETS_MAX: names of fields, which entries share
 *     id                   an entry: fields and values, one after the other, each a string as
 *                          element_encode() writes it; or f1, the number of the names in one byte,
 *                          and the values
 *
 * Groups and consumers have numbers, which the stream never reuses. An id is two numbers. A number
 * is 0x10 plus the size of what follows: its bytes, the highest first, without leading zeros. So
 * the bytes have the order of the numbers, entries come last, and those that are added fill pages
 * whole. Times are in Unix ms.
 *
 * Every query on a stream is a count or a range of elements, in O(log n). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/collection/collection.h"

enum stream_part {
    STREAM_HEAD,
    STREAM_GROUP,
    STREAM_CONSUMER,
    STREAM_PENDING, /* an entry in a group's pending entries list (PEL) */
    STREAM_OWNED,   /* an entry in a consumer's PEL */
    STREAM_CALLED,
    STREAM_NAMES,
    STREAM_ENTRY = 0x10,
};

#define STREAM_NUMBER_MAX 9u /* the longest encoded number, in bytes */
#define STREAM_SHARED 0xf1u  /* starts a value with shared field names; no packed string does */
#define STREAM_SETS_MAX 16u

/* Encodes `count` integers so that they sort bytewise. Returns the bytes written. */
uint32_t stream_put(const uint64_t *numbers, uint32_t count, uint8_t *bytes);
/* Decodes `count` integers that stream_put() has encoded. Returns the bytes read, or 0 if the input
 * is truncated or malformed. */
uint32_t stream_take(const struct kv_argument *bytes, uint64_t *numbers, uint32_t count);

/* Whether an element from a snapshot is well-formed for a stream. It may still contradict other
 * elements. */
bool stream_is_valid(const struct element *element);

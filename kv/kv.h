/* The store: the replicated state machine. It holds keys with their values, versions and expiries.
 * It is deterministic: two stores that were given the same ops hold the same state and give the
 * same replies, on any machine. It knows nothing of Raft, clocks or files, and takes all memory
 * from the caller's allocator.
 *
 *     kv_begin(kv, entry_clock);            for each entry of the log, in order
 *     kv_apply(kv, &record, &listener);     for each record of that entry
 *     kv_ask(kv, &op, clock, &listener);    a read, between entries or records
 *
 * An op is a parsed command (kv/op/op.h); a record is an op as the log holds it (kv/record.h).
 *
 * Time is the log clock: milliseconds, carried by the entries. A key is expired if and only if its
 * expiry is at or before the last applied clock. An expired key behaves like one that was never
 * set. kv_begin() frees expired keys, a bounded number at a time, in the order of expiry, database,
 * hash and key bytes. That order depends on the log alone, so it is the same on every node.
 *
 * Every key belongs to one of KV_SLOTS hash slots, as in Redis Cluster. A single slot may hold all
 * keys, so no op does work in proportion to a slot. Each slot has a digest: a sum over its keys of
 * a keyed 64-bit hash of key, value, version and expiry. Every write updates it. It includes
 * expired keys that are not yet freed. */
#pragma once

#include "kv/dispatch.h"
#include "kv/multi.h"
#include "kv/record.h"
#include "kv/store/store.h"

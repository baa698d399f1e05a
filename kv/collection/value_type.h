/* The data types. */
#pragma once

/* The type of a value. Snapshots store these numbers, so they never change. */
enum kv_type {
    KV_TYPE_STRING,
    KV_TYPE_LIST,
    KV_TYPE_SET,
    KV_TYPE_ZSET,
    KV_TYPE_HASH,
    KV_TYPE_STREAM
};

/* How ZUNION and ZINTER join the scores of one member. The log contains these numbers. */
enum kv_aggregate { AGGREGATE_SUM, AGGREGATE_MIN, AGGREGATE_MAX };

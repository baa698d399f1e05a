/* Sizes that the log and snapshots depend on. They never change. */
#pragma once

#include <stdint.h>

#define KV_KEY_SIZE_MAX UINT16_MAX
#define KV_VALUE_SIZE_MAX (64u << 20)
#define KV_OP_SIZE_MAX (256u << 20) /* bytes of an encoded op */
#define KV_GROUP_NAME_MAX 1024      /* bytes of the name of a stream's consumer group or consumer */
#define KV_HASH_KEY_SIZE 16         /* bytes of the cluster's secret key for SipHash */
#define KV_SLOTS 16384              /* hash slots, as in Redis Cluster */
#define KV_DATABASES 16             /* databases that clients can SELECT */
/* Two more databases, which no client can select: the ACL users, and held pops (kv/held.h). */
#define KV_USERS KV_DATABASES
#define KV_HELD (KV_DATABASES + 1)
#define KV_ALL_DATABASES (KV_DATABASES + 2)

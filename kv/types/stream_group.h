/* The options and subcommands of ops on consumer groups. The log contains them: they never change. */
#pragma once

#include "kv/op/op.h"

#define XGROUP_MKSTREAM 0x0001u
#define XREADGROUP_NOACK 0x0001u
#define XCLAIM_JUSTID 0x0200u /* also of XAUTOCLAIM */
#define XCLAIM_FORCE 0x0400u

enum kv_group_action { KV_GROUP_CREATE, KV_GROUP_SET_ID, KV_GROUP_DESTROY, KV_GROUP_CREATE_CONSUMER, KV_GROUP_DELETE_CONSUMER };
enum kv_stream_info { KV_INFO_STREAM, KV_INFO_FULL, KV_INFO_GROUPS, KV_INFO_CONSUMERS,
    KV_INFO_UNREAD /* only the leader asks for it: how many entries the group has not read */
};

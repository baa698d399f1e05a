/* The options and subcommands of ops on consumer groups. The log contains them: they never change. */
#pragma once

#include "kv/op/op.h"

#define XGROUP_MKSTREAM 0x0001u
#define XREADGROUP_NOACK 0x0001u
#define XCLAIM_JUSTID 0x0200u /* XCLAIM and XAUTOCLAIM */
#define XCLAIM_FORCE 0x0400u

enum kv_group_action {
    XGROUP_CREATE,
    XGROUP_SETID,
    XGROUP_DESTROY,
    XGROUP_CREATECONSUMER,
    XGROUP_DELCONSUMER
};
enum kv_stream_info {
    XINFO_STREAM,
    XINFO_FULL,
    XINFO_GROUPS,
    XINFO_CONSUMERS,
    XINFO_UNREAD /* internal, for waking blocked clients: how many entries the group has not read */
};

/* What LCS replies with: the second number of its op. The log contains these numbers. */
#pragma once

#include "kv/op/op.h"

enum kv_common { KV_COMMON_BYTES, KV_COMMON_SIZE, KV_COMMON_MATCHES, KV_COMMON_MATCHES_AND_SIZES };

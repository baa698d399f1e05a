/* What LCS replies with: the second number of its op. The log contains these numbers. */
#pragma once

#include "kv/op/op.h"

enum lcs_reply { LCS_BYTES, LCS_SIZE, LCS_MATCHES, LCS_MATCHES_AND_SIZES };

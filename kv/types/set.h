/* How sets and sorted sets are combined: the first number of such an op. The log contains it. */
#pragma once

#include "kv/op/op.h"

enum kv_set_combination { KV_SETS_INTERSECT, KV_SETS_UNITE, KV_SETS_SUBTRACT };

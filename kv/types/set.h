/* How sets and sorted sets are combined: the first number of such an op. The log contains it. */
#pragma once

#include "kv/op/op.h"

enum kv_set_combination { SETS_INTER, SETS_UNION, SETS_DIFF };

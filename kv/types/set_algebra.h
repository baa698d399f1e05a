/* Union, intersection and difference, for the ops on sets and on sorted sets. */
#pragma once

#include "kv/op/opened.h"

op_combine sets_combine;      /* the op's first number says how: enum kv_set_combination */
op_write_fn sets_store;       /* SUNIONSTORE, ZUNIONSTORE and the like */
op_read_fn sets_count_common; /* SINTERCARD, ZINTERCARD */
op_cost_fn sets_cost;         /* the cost of all the ops above */

/* Calls with many cases, done as Redis 7.0 does them, step by step (bitops.c, t_string.c): what kv/ does otherwise
 * must come to the same. */
#pragma once

#include "kv/types/bitfield.h"
#include "kv/types/lcs.h"
#include "tests/unit/kv_twin_op.h"

/* What a field becomes that is `was` now. False: it is left as it is. */
bool naive_change(const struct kv_field *field, int64_t was, int64_t *becomes);

/* What KV_OP_LCS answers, if the values are short enough. */
void naive_common(const struct kv_argument *a, const struct kv_argument *b, int64_t least,
                  enum lcs_reply form, struct heard *heard);

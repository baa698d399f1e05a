/* Makes requests about sorted sets: scores, ranges, and what several sets have in common. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/set.h"
#include "kv/types/zset.h"
#include "server/client/redis/commands/elements.h"
#include "server/client/redis/commands/rows.h"

#define SCORE_SIZE_MAX 400 /* of its text: the largest one with all digits fits */

/* -- Scores ------------------------------------------------------------------------------------ */

/* A bound, as Redis reads it: nothing is 0, and what is too large is infinite. */
static bool read_bound(const struct kv_argument *argument, double *score)
{
    char text[SCORE_SIZE_MAX + 1], *end;

    if (argument->size > SCORE_SIZE_MAX)
        return false;
    memcpy(text, argument->bytes, argument->size);
    text[argument->size] = '\0';
    errno = 0;
    *score = strtod(text, &end);
    return end == text + argument->size && *score == *score;
}

/* A score must be a number, without a space before it, that a double can hold. */
static bool read_score(const struct kv_argument *argument, double *score)
{
    return argument->size > 0 && argument->bytes[0] > ' ' && read_bound(argument, score) &&
           (errno != ERANGE || (*score != 0 && *score > -1 && *score < 1));
}

static void store_score(double score, uint8_t bytes[8])
{
    uint64_t bits;

    memcpy(&bits, &score, sizeof bits);
    bytes_store(bytes, sizeof bits, bits);
}

static bool add_score(struct command_scratch *scratch, const struct kv_argument *argument)
{
    uint8_t bytes[8];
    double score;

    if (!read_score(argument, &score))
        return false;
    store_score(score, bytes);
    command_add_copy(scratch, &(struct kv_argument){ bytes, sizeof bytes });
    return true;
}

/* ZADD and ZINCRBY: options, and then pairs of a score and a member. */
static MAKER(make_zadd)
{
    static const struct {
        const char *word;
        uint16_t option;
    } options[] = { { "nx", ZADD_NX }, { "xx", ZADD_XX }, { "gt", ZADD_GT },
                    { "lt", ZADD_LT }, { "ch", ZADD_CH }, { "incr", ZADD_INCR } };
    const uint16_t one_of = ZADD_NX | ZADD_GT | ZADD_LT;
    uint16_t given = command->options;
    uint32_t at = 2;

    for (bool is_option = command->options == 0; is_option && command_has(input, at);) {
        is_option = false;
        for (size_t i = 0; i < sizeof options / sizeof options[0] && !is_option; i++) {
            is_option = argument_is(ARGUMENT(at), options[i].word);
            given |= is_option ? options[i].option : 0;
        }
        at += is_option;
    }
    const char *error = command_check_key(input, scratch, ARGUMENT(1));
    if (error != NULL)
        return error;
    if (at == input->count || (input->count - at) % 2 != 0)
        return command_syntax_error;
    if ((given & ZADD_NX) != 0 && (given & ZADD_XX) != 0)
        return "ERR XX and NX options at the same time are not compatible";
    if ((given & one_of & ((given & one_of) - 1)) != 0)
        return "ERR GT, LT, and/or NX options at the same time are not compatible";
    if ((given & ZADD_INCR) != 0 && input->count - at > 2)
        return "ERR INCR option supports a single increment-element pair";
    op_begin(input, scratch, KV_OP_ZADD);
    scratch->op.options = given;
    command_add_copy(scratch, ARGUMENT(1));
    for (; command_has(input, at); at += 2) {
        if (!add_score(scratch, ARGUMENT(at)))
            return "ERR value is not a valid float";
        command_add_copy(scratch, ARGUMENT(at + 1));
    }
    return op_make(scratch, request);
}

/* -- Ranges ------------------------------------------------------------------------------------ */

/* "(" before a score leaves it out. */
static const char *add_score_bound(struct command_scratch *scratch,
                                   const struct kv_argument *argument)
{
    const bool is_open = argument->size > 0 && argument->bytes[0] == '(';
    const struct kv_argument text = { argument->bytes + is_open, argument->size - is_open };
    uint8_t bytes[9];
    double score;

    if (!read_bound(&text, &score))
        return "ERR min or max is not a float";
    store_score(score, bytes);
    bytes[8] = is_open;
    command_add_copy(scratch, &(struct kv_argument){ bytes, sizeof bytes });
    return NULL;
}

static const char *add_name_bound(struct command_scratch *scratch,
                                  const struct kv_argument *argument)
{
    const char first = argument->size > 0 ? (char)argument->bytes[0] : '\0';

    if (first != '[' && first != '(' && (argument->size != 1 || (first != '-' && first != '+')))
        return "ERR min or max not valid string range item";
    command_add_copy(scratch, argument);
    return NULL;
}

/* The words have one or two keys, the bounds, and options; the row's options say what the bounds
 * are, if its words do not. */
static MAKER(make_range)
{
    const char *error = words_read(command, input, scratch);
    const struct kv_op read = scratch->op;
    const uint32_t keys = command->opcode == KV_OP_ZRANGESTORE ? 2 : 1;
    const bool is_by_rank = (read.options & (ZRANGE_BYSCORE | ZRANGE_BYLEX)) == 0;
    int64_t ranks[2] = { 0, 0 };

    if (error != NULL)
        return error;
    if (is_by_rank && read.numbers[1] != -1)
        return "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or "
               "BYLEX";
    if ((read.options & ZRANGE_BYLEX) != 0 && (read.options & KV_WITH_VALUES) != 0)
        return "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
    op_begin(input, scratch, read.opcode);
    scratch->op.options = read.options;
    memcpy(scratch->op.numbers, read.numbers, sizeof read.numbers);
    for (uint32_t i = 0; i < keys; i++)
        command_add_copy(scratch, ARGUMENT(1 + i));
    for (uint32_t i = 0; i < 2 && error == NULL; i++) {
        const struct kv_argument *bound = ARGUMENT(1 + keys + i);
        if ((read.options & ZRANGE_BYSCORE) != 0)
            error = add_score_bound(scratch, bound);
        else if ((read.options & ZRANGE_BYLEX) != 0)
            error = add_name_bound(scratch, bound);
        else if (!argument_number(bound, &ranks[i]))
            error = command_no_number;
        else
            command_add_copy(scratch, &(struct kv_argument){ bound->bytes, 0 });
    }
    if (is_by_rank)
        memcpy(scratch->op.numbers, ranks, sizeof ranks);
    return error != NULL ? error : op_make(scratch, request);
}

/* -- Several sets ------------------------------------------------------------------------------ */

struct combination {
    const struct kv_argument *weights; /* NULL: all are 1 */
    bool has_scores;
    int64_t aggregate;
};

/* Reads the options after the keys. */
static const char *read_options(const struct command *command, const struct command_input *input,
                                uint32_t at, uint32_t keys, struct combination *found)
{
    static const char *const names[] = { "sum", "min", "max" };
    const bool joins = command->numbers[0] != SETS_DIFF;

    while (command_has(input, at)) {
        const uint32_t more = input->count - at - 1;
        if (joins && more >= keys && argument_is(ARGUMENT(at), "weights")) {
            found->weights = ARGUMENT(at + 1);
            at += 1 + keys;
        } else if (joins && more >= 1 && argument_is(ARGUMENT(at), "aggregate")) {
            found->aggregate = 0;
            while (found->aggregate < 3 && !argument_is(ARGUMENT(at + 1), names[found->aggregate]))
                found->aggregate++;
            if (found->aggregate == 3)
                return command_syntax_error;
            at += 2;
        } else if (command->opcode == KV_OP_ZCOMBINE && argument_is(ARGUMENT(at), "withscores")) {
            found->has_scores = true;
            at++;
        } else {
            return command_syntax_error;
        }
    }
    return NULL;
}

static MAKER(make_zcombine)
{
    static const struct kv_argument one = { (const uint8_t *)"1", 1 };
    static const struct kv_argument nothing = { (const uint8_t *)"", 0 };
    const bool stores = command->opcode == KV_OP_ZSTORE;
    const uint32_t first = stores ? 3 : 2;
    struct combination found = { NULL, false, AGGREGATE_SUM };
    int64_t keys;

    if (!argument_number(ARGUMENT(first - 1), &keys))
        return command_no_number;
    if (keys < 1)
        return command_error(command, scratch, "ERR at least 1 input key is needed for");
    if (keys > input->count - first)
        return command_syntax_error;
    const char *error =
        read_options(command, input, first + (uint32_t)keys, (uint32_t)keys, &found);
    if (error != NULL)
        return error;
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.options = found.has_scores ? KV_WITH_VALUES : 0;
    scratch->op.numbers[0] = command->numbers[0];
    scratch->op.numbers[1] = found.aggregate;
    if (stores) {
        command_add_copy(scratch, ARGUMENT(1));
        command_add_copy(scratch, &nothing);
    }
    for (uint32_t i = 0; i < keys; i++) {
        error = command_check_key(input, scratch, ARGUMENT(first + i));
        if (error != NULL)
            return error;
        command_add_copy(scratch, ARGUMENT(first + i));
        if (!add_score(scratch, found.weights != NULL ? &found.weights[i] : &one))
            return "ERR weight value is not a float";
    }
    return op_make(scratch, request);
}

const struct command zset_commands[] = {
    { "bzmpop", "timeout numkeys key* (MIN|MAX) [COUNT pieces]", OP(ZMPOP), BLOCKING, "sorted-set",
      "7.0.0", "pop members from the first sorted set that has any, or block until one has: COUNT",
      .bits = BITS(0, ZPOP_MAX, 0), .make = make_pop },
    { "bzpopmax", "key+ timeout", OP(ZMPOP), FAST | BLOCKING, "sorted-set", "5.0.0",
      "pop a sorted set's member with the highest score, or block until there is one",
      .options = ZPOP_MAX },
    { "bzpopmin", "key+ timeout", OP(ZMPOP), FAST | BLOCKING, "sorted-set", "5.0.0",
      "pop a sorted set's member with the lowest score, or block until there is one" },
    { "zadd", "key value value+", OP(ZADD), FAST, "sorted-set", "1.2.0",
      "add members to a sorted set, or change their scores: NX XX GT LT CH INCR",
      .make = make_zadd },
    { "zcard", "key", OP(ZCARD), FAST, "sorted-set", "1.2.0", "count the members of a sorted set" },
    { "zcount", "key value value", OP(ZCOUNT), FAST, "sorted-set", "2.0.0",
      "count the members of a sorted set between two scores", .options = ZRANGE_BYSCORE,
      .numbers = { 0, -1 }, .make = make_range },
    { "zdiff", "numkeys key* [value+]", OP(ZCOMBINE), 0, "sorted-set", "6.2.0",
      "return the members of the first sorted set that no other has: WITHSCORES",
      .numbers = { SETS_DIFF }, .make = make_zcombine },
    { "zdiffstore", "key numkeys key*", OP(ZSTORE), 0, "sorted-set", "6.2.0",
      "store the members of the first sorted set that no other has", .numbers = { SETS_DIFF },
      .make = make_zcombine },
    { "zincrby", "key value value", OP(ZADD), FAST, "sorted-set", "1.2.0",
      "add a number to the score of a member of a sorted set", .options = ZADD_INCR,
      .make = make_zadd, .acl_access = OP_READS },
    { "zinter", "numkeys key* [value+]", OP(ZCOMBINE), 0, "sorted-set", "6.2.0",
      "return the members that several sorted sets have in common: WEIGHTS AGGREGATE WITHSCORES",
      .numbers = { SETS_INTER }, .make = make_zcombine },
    { "zintercard", "numsets key* [LIMIT limit]", OP(ZINTERCARD), 0, "sorted-set", "7.0.0",
      "count the members that several sorted sets have in common: LIMIT", .bits = BITS(0),
      .make = make_sintercard },
    { "zinterstore", "key numkeys key* [value+]", OP(ZSTORE), 0, "sorted-set", "2.0.0",
      "store the members that several sorted sets have in common: WEIGHTS AGGREGATE",
      .numbers = { SETS_INTER }, .make = make_zcombine },
    { "zlexcount", "key value value", OP(ZCOUNT), FAST, "sorted-set", "2.8.9",
      "count the members of a sorted set between two names", .options = ZRANGE_BYLEX,
      .numbers = { 0, -1 }, .make = make_range },
    { "zmpop", "numkeys key* (MIN|MAX) [COUNT pieces]", OP(ZMPOP), 0, "sorted-set", "7.0.0",
      "pop members from the first sorted set that has any: COUNT", .bits = BITS(0, ZPOP_MAX, 0),
      .make = make_pop },
    { "zmscore", "key value+", OP(ZMSCORE), FAST, "sorted-set", "6.2.0",
      "return the scores of several members of a sorted set" },
    { "zpopmax", "key [pops]", OP(ZPOP), FAST, "sorted-set", "5.0.0",
      "pop the members of a sorted set with the highest scores", .options = ZPOP_MAX,
      .make = make_pop },
    { "zpopmin", "key [pops]", OP(ZPOP), FAST, "sorted-set", "5.0.0",
      "pop the members of a sorted set with the lowest scores", .make = make_pop },
    { "zrandmember", "key random [picks [WITHSCORES]]", OP(ZRANDMEMBER), 0, "sorted-set", "6.2.0",
      "return random members of a sorted set: WITHSCORES", .make = make_hrandfield },
    { "zrange", "key value value [BYSCORE|BYLEX] [REV] [LIMIT number number] [WITHSCORES]",
      OP(ZRANGE), 0, "sorted-set", "1.2.0",
      "return the members of a sorted set between two ranks, scores or names: "
      "BYSCORE BYLEX REV LIMIT WITHSCORES",
      .numbers = { 0, -1 },
      .bits = BITS(ZRANGE_BYSCORE, ZRANGE_BYLEX, ZRANGE_REV, 0, KV_WITH_VALUES),
      .make = make_range },
    { "zrangebylex", "key value value [LIMIT number number]", OP(ZRANGE), 0, "sorted-set", "2.8.9",
      "return the members of a sorted set between two names: LIMIT", .options = ZRANGE_BYLEX,
      .numbers = { 0, -1 }, .bits = BITS(0), .make = make_range },
    { "zrangebyscore", "key value value [WITHSCORES] [LIMIT number number]", OP(ZRANGE), 0,
      "sorted-set", "1.0.5",
      "return the members of a sorted set between two scores: WITHSCORES LIMIT",
      .options = ZRANGE_BYSCORE, .numbers = { 0, -1 }, .bits = BITS(KV_WITH_VALUES, 0),
      .make = make_range },
    { "zrangestore", "key key value value [BYSCORE|BYLEX] [REV] [LIMIT number number]",
      OP(ZRANGESTORE), 0, "sorted-set", "6.2.0",
      "store the members of a sorted set between two ranks, scores or names: "
      "BYSCORE BYLEX REV LIMIT",
      .numbers = { 0, -1 }, .bits = BITS(ZRANGE_BYSCORE, ZRANGE_BYLEX, ZRANGE_REV, 0),
      .make = make_range },
    { "zrank", "key value", OP(ZRANK), FAST, "sorted-set", "2.0.0",
      "return the rank of a member of a sorted set, from the lowest score up" },
    { "zrem", "key value+", OP(ZREM), FAST, "sorted-set", "1.2.0",
      "remove members from a sorted set" },
    { "zremrangebylex", "key value value", OP(ZREMRANGE), 0, "sorted-set", "2.8.9",
      "remove the members of a sorted set between two names", .options = ZRANGE_BYLEX,
      .numbers = { 0, -1 }, .make = make_range },
    { "zremrangebyrank", "key value value", OP(ZREMRANGE), 0, "sorted-set", "2.0.0",
      "remove the members of a sorted set between two ranks", .numbers = { 0, -1 },
      .make = make_range },
    { "zremrangebyscore", "key value value", OP(ZREMRANGE), 0, "sorted-set", "1.2.0",
      "remove the members of a sorted set between two scores", .options = ZRANGE_BYSCORE,
      .numbers = { 0, -1 }, .make = make_range },
    { "zrevrange", "key value value [WITHSCORES]", OP(ZRANGE), 0, "sorted-set", "1.2.0",
      "return the members of a sorted set between two ranks, highest score first: WITHSCORES",
      .options = ZRANGE_REV, .numbers = { 0, -1 }, .bits = BITS(KV_WITH_VALUES),
      .make = make_range },
    { "zrevrangebylex", "key value value [LIMIT number number]", OP(ZRANGE), 0, "sorted-set",
      "2.8.9", "return the members of a sorted set between two names, last name first: LIMIT",
      .options = ZRANGE_BYLEX | ZRANGE_REV, .numbers = { 0, -1 }, .bits = BITS(0),
      .make = make_range },
    { "zrevrangebyscore", "key value value [WITHSCORES] [LIMIT number number]", OP(ZRANGE), 0,
      "sorted-set", "2.2.0",
      "return the members of a sorted set between two scores, highest first: WITHSCORES LIMIT",
      .options = ZRANGE_BYSCORE | ZRANGE_REV, .numbers = { 0, -1 }, .bits = BITS(KV_WITH_VALUES, 0),
      .make = make_range },
    { "zrevrank", "key value", OP(ZRANK), FAST, "sorted-set", "2.0.0",
      "return the rank of a member of a sorted set, from the highest score down",
      .options = ZRANK_REV },
    { "zscan", "key cursor [MATCH value] [COUNT count]", OP(ZSCAN), 0, "sorted-set", "2.8.0",
      "return some members of a sorted set, and a cursor for the next ones: MATCH COUNT",
      .numbers = { 0, 10 }, .bits = BITS(0, 0) },
    { "zscore", "key value", OP(ZSCORE), FAST, "sorted-set", "1.2.0",
      "return the score of a member of a sorted set" },
    { "zunion", "numkeys key* [value+]", OP(ZCOMBINE), 0, "sorted-set", "6.2.0",
      "return the members that any of several sorted sets has: WEIGHTS AGGREGATE WITHSCORES",
      .numbers = { SETS_UNION }, .make = make_zcombine },
    { "zunionstore", "key numkeys key* [value+]", OP(ZSTORE), 0, "sorted-set", "2.0.0",
      "store the members that any of several sorted sets has: WEIGHTS AGGREGATE",
      .numbers = { SETS_UNION }, .make = make_zcombine },
};

/* Requests and answers between nodes: what is encoded decodes to the same, wherever the stream is cut; and what
 * another node cannot mean is refused. */
#include "server/client/forward_codec.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "kv/types/string.h"
#include "server/base/endian.h"

#define BYTES_MAX 4096

/* Memory of exactly `size` bytes, so that a sanitizer sees a read beyond them. Lent until the next call. */
static const uint8_t *exactly(const uint8_t *bytes, size_t size)
{
    static uint8_t *exact;

    free(exact);
    exact = malloc(size > 0 ? size : 1);
    ck_assert_ptr_nonnull(exact);
    memcpy(exact, bytes, size);
    return exact;
}

/* -- Requests -------------------------------------------------------------------------------------- */

#define VALUE(text) \
    { \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }
/* Of one argument or two, and their sizes as they are encoded. */
#define ONE(a) .count = 1, .arguments_size = 4 + sizeof(a) - 1, .pair = { VALUE(a) }
#define TWO(a, b) \
    .count = 2, .arguments_size = 8 + sizeof(a) - 1 + sizeof(b) - 1, .pair = { VALUE(a), VALUE(b) }

static const struct request requests[] = {
    { .op = { KV_OP_SET, KV_AT_FROM_NOW, 99, { INT64_MAX }, TWO("k", "a value") } },
    { .op = { KV_OP_SET, TWO("", "") } },
    { .noreply = true, .op = { KV_OP_SET, TWO("\0\r\n \xff", "\0") } },
    { .op = { KV_OP_CAS, .numbers = { 0, 0x1122334455667788 }, TWO("k", "v") } },
    { .may_be_held = true, .op = { KV_OP_DEL, ONE("k") } },
    { .acl_hash = 77, .op = { KV_OP_GET, ONE("k") } },
    { .acl_hash = 0x1122334455667788, .op = { KV_OP_GET, ONE("k") } },
    { .op = { KV_OP_SET, SET_NX, 99, TWO("k", "v") } },
    { .op = { KV_OP_DEL, TWO("k", "l") } },
    { .op = { KV_OP_INCRBY, .numbers = { -7 }, ONE("key") } },
    { .op = { KV_OP_GET, ONE("k") } },
    { .type = REQUEST_SCRIPT, .op = { (enum kv_opcode)1024, ONE("return 1") } },
    { .type = REQUEST_INDEX, .term = 7 },
    { .type = REQUEST_INDEX },
};
#define REQUEST_COUNT ((int)(sizeof requests / sizeof requests[0]))

static void check_same(const struct request *got, const struct request *expected)
{
    struct kv_argument argument;
    size_t offset = 0;

    ck_assert_int_eq(got->type, expected->type);
    ck_assert_int_eq(got->may_be_held, expected->noreply || expected->may_be_held);
    ck_assert(!got->noreply); /* each is answered, or nobody knew which answer is whose */
    ck_assert_uint_eq(got->term, expected->term);
    ck_assert_uint_eq(got->acl_hash, expected->acl_hash);
    ck_assert_int_eq(got->op.opcode, expected->op.opcode);
    ck_assert_int_eq(got->op.options, expected->op.options);
    ck_assert_int_eq(got->op.numbers[0], expected->op.numbers[0]);
    ck_assert_int_eq(got->op.numbers[1], expected->op.numbers[1]);
    ck_assert_uint_eq(got->op.count, expected->op.count);
    for (uint32_t i = 0; i < got->op.count; i++) {
        ck_assert(kv_op_next(&got->op, &offset, &argument));
        ck_assert_uint_eq(argument.size, expected->op.pair[i].size);
        ck_assert_int_eq(memcmp(argument.bytes, expected->op.pair[i].bytes, argument.size), 0);
    }
}

static size_t encode(int i, uint8_t *bytes)
{
    const struct forward_codec_request made = forward_codec_make_request(&requests[i]);

    forward_codec_encode_request(&made, bytes, NULL);
    return made.size;
}

/* Each cut short says how much is missing, and never more than there is. */
START_TEST(a_request_arrives_wherever_it_is_cut)
{
    uint8_t bytes[BYTES_MAX];
    struct request got;
    size_t needed, size = encode(_i, bytes);

    memset(bytes + size, 0x5a, 8); /* the next one */
    for (size_t cut = 0; cut < size; cut++) {
        ck_assert_int_eq(
            forward_codec_decode_request(exactly(bytes, cut), cut, &got, &needed, NULL),
            FORWARD_CODEC_NEED_MORE);
        ck_assert_uint_gt(needed, cut);
        ck_assert_uint_le(needed, size);
    }
    for (size_t more = 0; more <= 8; more += 8) {
        ck_assert_int_eq(forward_codec_decode_request(exactly(bytes, size + more), size + more,
                                                      &got, &needed, NULL),
                         FORWARD_CODEC_WHOLE);
        ck_assert_uint_eq(needed, size);
        check_same(&got, &requests[_i]);
    }
}
END_TEST

/* One more byte, and the log could not hold it. */
START_TEST(the_longest_value_arrives)
{
    uint8_t *value = calloc(1, KV_VALUE_SIZE_MAX + 1), *bytes = malloc(KV_VALUE_SIZE_MAX + 4096);
    struct request got;
    size_t needed;

    ck_assert(value != NULL && bytes != NULL);
    for (uint32_t more = 0; more < 2; more++) {
        struct request request = { .op = { .opcode = KV_OP_SET } };
        kv_op_add(&request.op, (const uint8_t *)"k", 1);
        kv_op_add(&request.op, value, KV_VALUE_SIZE_MAX + more);
        const struct forward_codec_request made = forward_codec_make_request(&request);
        forward_codec_encode_request(&made, bytes, NULL);
        ck_assert_int_eq(forward_codec_decode_request(bytes, made.size, &got, &needed, NULL),
                         more == 0 ? FORWARD_CODEC_WHOLE : FORWARD_CODEC_BROKEN);
    }
    free(value);
    free(bytes);
}
END_TEST

static const struct {
    const char *name;
    size_t at;
    uint8_t byte;
} bad_requests[] = {
    { "a size that is too small", 0, 33 },  { "a size that is too large", 3, 1 },
    { "status is no one else's", 4, 5 },    { "an operator's", 4, 13 },
    { "a type that is none", 4, 255 },      { "an answer is always sent", 5, 1 },
    { "a way to wait that is none", 5, 3 }, { "a database", 6, 2 },
    { "another size of the value", 8, 0 },  { "more than a value can be", 11, 0x40 },
};

START_TEST(what_is_no_request_is_refused_by_its_head)
{
    uint8_t bytes[BYTES_MAX];
    struct request got;
    size_t needed;

    (void)encode(0, bytes);
    ck_assert_int_eq(
        forward_codec_decode_request(bytes, FORWARD_CODEC_REQUEST_SIZE, &got, &needed, NULL),
        FORWARD_CODEC_NEED_MORE);
    bytes[bad_requests[_i].at] = bad_requests[_i].byte;
    ck_assert_msg(forward_codec_decode_request(exactly(bytes, FORWARD_CODEC_REQUEST_SIZE),
                                               FORWARD_CODEC_REQUEST_SIZE, &got, &needed,
                                               NULL) == FORWARD_CODEC_BROKEN,
                  "%s", bad_requests[_i].name);
}
END_TEST

static const struct {
    const char *name;
    size_t at;
} bad_calls[] = {
    { "an opcode that no store knows", FORWARD_CODEC_REQUEST_SIZE + 1 },
    { "an identity", 16 },
    { "an identity too", 27 },
};

START_TEST(what_is_no_call_is_refused)
{
    uint8_t bytes[BYTES_MAX];
    struct request got;
    size_t needed, size = encode(0, bytes);

    bytes[bad_calls[_i].at] = 0x77;
    ck_assert_msg(forward_codec_decode_request(bytes, size, &got, &needed, NULL) ==
                      FORWARD_CODEC_BROKEN,
                  "%s", bad_calls[_i].name);
}
END_TEST

/* -- Answers --------------------------------------------------------------------------------------- */

static const struct forward_codec_element pieces[] = {
    { .kind = FORWARD_CODEC_ELEMENT, .content = { .type = KV_REPLY_OK, .number = 5 } },
    { .kind = FORWARD_CODEC_ELEMENT, .content = { .type = KV_REPLY_NUMBER, .number = INT64_MIN } },
    { .kind = FORWARD_CODEC_ELEMENT,
      .content = { .type = KV_REPLY_BYTES, .bytes = (const uint8_t *)"a\0b", .size = 3 } },
    { .kind = FORWARD_CODEC_ELEMENT,
      .content = { .type = KV_REPLY_ERROR, .error = KV_OTHER_VERSION, .number = 9 } },
    { .kind = FORWARD_CODEC_ELEMENT,
      .content = { .type = KV_REPLY_ERROR_TEXT, .bytes = (const uint8_t *)"ERR", .size = 3 } },
    { .kind = FORWARD_CODEC_ELEMENT,
      .content = { .type = KV_REPLY_ARRAY, .form = KV_FORM_SET, .number = 2 } },
    { .kind = FORWARD_CODEC_ELEMENT,
      .content = { .type = KV_REPLY_NUMBER, .form = KV_FORM_VERSION, .number = 2 } },
    { .kind = FORWARD_CODEC_END },
    { .kind = FORWARD_CODEC_REPLY,
      .reply = { .type = REPLY_ERROR, .error = REPLY_TIMEOUT, .version = 8 } },
    { .kind = FORWARD_CODEC_REPLY,
      .reply = { .type = REPLY_ERROR, .error = REPLY_BUSY, .text = "too much waits" } },
};
#define PIECE_COUNT ((int)(sizeof pieces / sizeof pieces[0]))

static size_t encode_piece(const struct forward_codec_element *piece, uint8_t *bytes)
{
    struct kv_reply more;

    forward_codec_encode_element(piece, bytes, &more);
    if (more.size > 0)
        memcpy(bytes + FORWARD_CODEC_ELEMENT_SIZE, more.bytes, more.size);
    return FORWARD_CODEC_ELEMENT_SIZE + more.size;
}

START_TEST(an_answer_arrives_wherever_it_is_cut)
{
    uint8_t bytes[BYTES_MAX], again[BYTES_MAX];
    struct forward_codec_element got = { 0 };
    size_t needed, size = encode_piece(&pieces[_i], bytes);

    for (size_t cut = 0; cut < size; cut++) {
        ck_assert_int_eq(forward_codec_decode_element(exactly(bytes, cut), cut, &got, &needed),
                         FORWARD_CODEC_NEED_MORE);
        ck_assert_uint_gt(needed, cut);
        ck_assert_uint_le(needed, size);
    }
    ck_assert_int_eq(forward_codec_decode_element(exactly(bytes, size), size, &got, &needed),
                     FORWARD_CODEC_WHOLE);
    ck_assert_uint_eq(needed, size);
    ck_assert_int_eq(got.kind, pieces[_i].kind);
    ck_assert_uint_eq(encode_piece(&got, again), size);
    ck_assert_mem_eq(again, bytes, size);
    ck_assert_pstr_eq(got.reply.text, pieces[_i].reply.text);
}
END_TEST

static const struct {
    const char *name;
    int piece;
    size_t at;
    uint8_t byte;
} bad_pieces[] = {
    { "a kind that is none", 0, 0, FORWARD_CODEC_BUSY + 1 },
    { "an answer's type that is none", 0, 1, KV_REPLY_STREAM + 1 },
    { "a store's error that is none", 3, 2, KV_ERROR_COUNT },
    { "more than a value can be", 2, 7, 0x40 },
    { "a reply that is not passed on", 8, 1, REPLY_STATUS },
    { "a reply's type that is none", 8, 1, 255 },
    { "an error that is none", 8, 2, REPLY_ERROR_COUNT },
    { "a text without its end", 9, FORWARD_CODEC_ELEMENT_SIZE + 14, 'x' },
};

START_TEST(what_is_no_answer_is_refused)
{
    uint8_t bytes[BYTES_MAX];
    struct forward_codec_element got;
    size_t needed, size = encode_piece(&pieces[bad_pieces[_i].piece], bytes);

    bytes[bad_pieces[_i].at] = bad_pieces[_i].byte;
    ck_assert_msg(forward_codec_decode_element(exactly(bytes, size), size, &got, &needed) ==
                      FORWARD_CODEC_BROKEN,
                  "%s", bad_pieces[_i].name);
}
END_TEST

/* Newer versions may have more, and the type tells the rest. */
START_TEST(an_unknown_form_is_none)
{
    uint8_t bytes[BYTES_MAX];
    struct forward_codec_element got;
    size_t needed, size = encode_piece(&pieces[5], bytes);

    bytes[3] = KV_FORM_SUBSCRIBERS + 1;
    ck_assert_int_eq(forward_codec_decode_element(bytes, size, &got, &needed), FORWARD_CODEC_WHOLE);
    ck_assert_int_eq(got.content.type, KV_REPLY_ARRAY);
    ck_assert_int_eq(got.content.form, KV_FORM_PLAIN);
}
END_TEST

/* -------------------------------------------------------------------------------------------------- */

int main(void)
{
    Suite *suite = suite_create("forward_codec");
    TCase *tcase = tcase_create("forward_codec");

    tcase_add_loop_test(tcase, a_request_arrives_wherever_it_is_cut, 0, REQUEST_COUNT);
    tcase_add_test(tcase, the_longest_value_arrives);
    tcase_add_loop_test(tcase, what_is_no_call_is_refused, 0,
                        (int)(sizeof bad_calls / sizeof bad_calls[0]));
    tcase_add_loop_test(tcase, what_is_no_request_is_refused_by_its_head, 0,
                        (int)(sizeof bad_requests / sizeof bad_requests[0]));
    tcase_add_loop_test(tcase, an_answer_arrives_wherever_it_is_cut, 0, PIECE_COUNT);
    tcase_add_test(tcase, an_unknown_form_is_none);
    tcase_add_loop_test(tcase, what_is_no_answer_is_refused, 0,
                        (int)(sizeof bad_pieces / sizeof bad_pieces[0]));
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

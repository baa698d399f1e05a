#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/decimal.h"

#define NINES_16 "9999999999999999"
#define NINES_64 NINES_16 NINES_16 NINES_16 NINES_16

/* clang-format off */
static const struct {
    const char *a, *b, *sum; /* sum: NULL: too many digits */
} sums[] = {
    /* Where Redis 7.0 is exact, it answers the same. */
    { "0", "0", "0" },                     { "10.5", "0.1", "10.6" },
    { "5.0e3", "2.0e2", "5200" },          { "3.0e3", "200", "3200" },
    { "1", "-1", "0" },                    { "-1", "1", "0" },
    { "-0", "-0.0", "0" },                 { "1.50", "0", "1.5" },
    { ".5", "5.", "5.5" },                 { "+5", "1E0", "6" },
    { "17179869184", "17179869184", "34359738368" },
    { "100", "-0.25", "99.75" },           { "0.25", "-100", "-99.75" },
    { "1e-17", "0", "0.00000000000000001" }, { "1", "1e-18", "1" },
    { "5e-20", "0", "0" },                 { "0.1", "0.2", "0.3" },
    { "-1.5", "-2.5", "-4" },              { "007", "0.10", "7.1" },
    /* Where Redis rounds in binary. */
    { "3.0", "1.00000000000000001", "4.00000000000000001" },
    { "123456789012345678901", "0.1", "123456789012345678901.1" },
    /* Beyond the places. */
    { "0.000000000000000005", "0", "0.00000000000000001" },
    { "0.000000000000000004999", "0", "0" },
    { "-0.000000000000000005", "0", "-0.00000000000000001" },
    { "0.99999999999999999" "5", "0", "1" },
    /* The limits. */
    { NINES_64, "0", NINES_64 },           { NINES_64, "1", NULL },
    { NINES_64 ".99999999999999999", "-" NINES_64 ".99999999999999999", "0" },
    { NINES_64 ".99999999999999999", "0.00000000000000001", NULL },
    { "1e63", "-1", NINES_16 NINES_16 NINES_16 "999999999999999" },
};

static const struct {
    const char *text;
    enum decimal_text result;
} texts[] = {
    { "", DECIMAL_MALFORMED },      { "-", DECIMAL_MALFORMED },     { ".", DECIMAL_MALFORMED },
    { "+.", DECIMAL_MALFORMED },    { "e5", DECIMAL_MALFORMED },    { "1e", DECIMAL_MALFORMED },
    { "1e+", DECIMAL_MALFORMED },   { "1e5 ", DECIMAL_MALFORMED },  { " 1", DECIMAL_MALFORMED },
    { "1 ", DECIMAL_MALFORMED },    { "1.2.3", DECIMAL_MALFORMED }, { "--1", DECIMAL_MALFORMED },
    { "1e1.5", DECIMAL_MALFORMED }, { "0x10", DECIMAL_MALFORMED },  { "infi", DECIMAL_MALFORMED },
    { "nan", DECIMAL_MALFORMED },   { "1,5", DECIMAL_MALFORMED },   { "1e--5", DECIMAL_MALFORMED },
    { "inf", DECIMAL_TOO_LARGE },   { "+INF", DECIMAL_TOO_LARGE },  { "-Infinity", DECIMAL_TOO_LARGE },
    { "1e64", DECIMAL_TOO_LARGE },  { "1e99999999999999999999", DECIMAL_TOO_LARGE },
    { NINES_64 "0", DECIMAL_TOO_LARGE }, { NINES_64 ".999999999999999999", DECIMAL_TOO_LARGE },
    { "0e99999999999999999999", DECIMAL_READ }, { "1e-99999999999999999999", DECIMAL_READ },
    { "0.0000000000000000000000001e80", DECIMAL_READ }, { "1e63", DECIMAL_READ },
};
/* clang-format on */

static enum decimal_text decimal_of(const char *text, struct decimal *number)
{
    size_t size = strlen(text);
    uint8_t *exact = (uint8_t *)malloc(size + (size == 0)); /* guarded by the sanitizer */
    ck_assert_ptr_nonnull(exact);
    memcpy(exact, text, size);
    enum decimal_text result = decimal_read(exact, (uint32_t)size, number);
    free(exact);
    return result;
}

START_TEST(a_sum_is_exact)
{
    struct decimal sum, b;
    uint8_t text[DECIMAL_PRINTED_MAX];
    ck_assert_int_eq(decimal_of(sums[_i].a, &sum), DECIMAL_READ);
    ck_assert_int_eq(decimal_of(sums[_i].b, &b), DECIMAL_READ);
    bool fits = decimal_add(&sum, &b);
    ck_assert_msg(fits == (sums[_i].sum != NULL), "%s + %s", sums[_i].a, sums[_i].b);
    if (!fits)
        return;
    uint32_t size = decimal_print(&sum, text);
    ck_assert_msg(size == strlen(sums[_i].sum) && memcmp(text, sums[_i].sum, size) == 0,
                  "%s + %s = %.*s", sums[_i].a, sums[_i].b, (int)size, (const char *)text);
}
END_TEST

START_TEST(a_text_is_a_number_or_not)
{
    struct decimal number;
    ck_assert_msg(decimal_of(texts[_i].text, &number) == texts[_i].result, "'%s'", texts[_i].text);
}
END_TEST

/* Hundredths, which whole numbers add as well. */
START_TEST(sums_are_those_of_whole_numbers)
{
    uint64_t random = 88172645463325252;
    for (int i = 0; i < 20000; i++) {
        char texts_of[2][32], expected[32], printed[DECIMAL_PRINTED_MAX + 1];
        long long parts[2], total = 0;
        struct decimal numbers[2];
        for (int n = 0; n < 2; n++) {
            random ^= random << 13;
            random ^= random >> 7;
            random ^= random << 17;
            parts[n] = (long long)(random % 200001) - 100000;
            total += parts[n];
            (void)snprintf(texts_of[n], 32, "%s%lld.%02lld", parts[n] < 0 ? "-" : "",
                           llabs(parts[n]) / 100, llabs(parts[n]) % 100);
            ck_assert_int_eq(decimal_of(texts_of[n], &numbers[n]), DECIMAL_READ);
        }
        ck_assert(decimal_add(&numbers[0], &numbers[1]));
        printed[decimal_print(&numbers[0], (uint8_t *)printed)] = '\0';
        int size = snprintf(expected, 32, "%s%lld.%02lld", total < 0 ? "-" : "", llabs(total) / 100,
                            llabs(total) % 100);
        while (expected[size - 1] == '0')
            expected[--size] = '\0';
        if (expected[size - 1] == '.')
            expected[--size] = '\0';
        ck_assert_str_eq(printed, expected);
    }
}
END_TEST

START_TEST(a_text_has_a_limit)
{
    static char text[DECIMAL_TEXT_MAX + 2];
    struct decimal number;
    memset(text, '0', DECIMAL_TEXT_MAX);
    text[DECIMAL_TEXT_MAX - 1] = '7';
    ck_assert_int_eq(decimal_of(text, &number), DECIMAL_READ);
    ck_assert_uint_eq(number.digits[DECIMAL_PLACES], 7);
    text[DECIMAL_TEXT_MAX] = '7';
    ck_assert_int_eq(decimal_of(text, &number), DECIMAL_MALFORMED);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("decimal");
    tcase_add_loop_test(tc, a_sum_is_exact, 0, (int)(sizeof(sums) / sizeof(sums[0])));
    tcase_add_loop_test(tc, a_text_is_a_number_or_not, 0, (int)(sizeof(texts) / sizeof(texts[0])));
    tcase_add_test(tc, sums_are_those_of_whole_numbers);
    tcase_add_test(tc, a_text_has_a_limit);

    Suite *suite = suite_create("kv_decimal");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

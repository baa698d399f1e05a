#include "cli/arguments.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define WORD_MAX 80    /* how much of a word an error message quotes */
#define LETTERS_MAX 32 /* a longer word is near to no name */

/* -- Suggestions for mistyped names ------------------------------------------------------------ */

static int least(int one, int other)
{
    return one < other ? one : other;
}

/* The edit distance between a word and a name: how many letters must be added, removed, changed or
 * swapped with their neighbour. Case does not count. */
static int distance(const char *word, const char *name)
{
    int rows[LETTERS_MAX + 1][LETTERS_MAX + 1];
    int word_size = (int)strlen(word), name_size = (int)strlen(name);

    if (word_size > LETTERS_MAX || name_size > LETTERS_MAX)
        return INT_MAX;
    for (int i = 0; i <= word_size; i++) {
        for (int k = 0; k <= name_size; k++) {
            if (i == 0 || k == 0) {
                rows[i][k] = i + k;
                continue;
            }
            int cost = tolower((unsigned char)word[i - 1]) != name[k - 1];
            rows[i][k] =
                least(rows[i - 1][k - 1] + cost, 1 + least(rows[i - 1][k], rows[i][k - 1]));
            if (i > 1 && k > 1 && word[i - 1] == name[k - 2] && word[i - 2] == name[k - 1])
                rows[i][k] = least(rows[i][k], 1 + rows[i - 2][k - 2]);
        }
    }
    return rows[word_size][name_size];
}

/* Sets `best` to `name` if that is nearer to `word`, and near enough for a typing error: up to a
 * third of its letters differ. */
static void take_nearer(const char *word, const char *name, const char **best, int *best_distance)
{
    int limit = (int)strlen(name) / 3;
    int now = distance(word, name);

    if (now > (limit > 0 ? limit : 1) || now >= *best_distance)
        return;
    *best = name;
    *best_distance = now;
}

static int refuse_unknown(const char *what, const char *word, const char *nearest,
                          struct error *error)
{
    if (nearest != NULL)
        return error_set(error, -EINVAL, "unknown %s '%.*s': did you mean '%s'?", what, WORD_MAX,
                         word, nearest);
    return error_set(error, -EINVAL, "unknown %s '%.*s' (see raftkv --help)", what, WORD_MAX, word);
}

/* -- Options ----------------------------------------------------------------------------------- */

/* Whether `word` is this option. `value`: the text after '=' in `word`, or NULL. */
static bool is_option(const char *word, const struct cli_option_row *option, const char **value)
{
    size_t size = strlen(option->name);

    *value = NULL;
    if (option->letter != '\0' && word[1] == option->letter && word[2] == '\0')
        return true;
    if (strncmp(word, option->name, size) != 0 || (word[size] != '\0' && word[size] != '='))
        return false;
    if (word[size] == '=')
        *value = word + size + 1;
    return true;
}

static int refuse_option(const char *word, struct error *error)
{
    const char *nearest = NULL;
    int nearest_distance = INT_MAX;

    for (int i = 0; i < OPTION_COUNT; i++)
        take_nearer(word, cli_options[i].name, &nearest, &nearest_distance);
    if (nearest == NULL)
        return error_set(error, -EINVAL,
                         "unknown option '%.*s' (see raftkv --help). Put -- before keys and values "
                         "that begin with a dash",
                         WORD_MAX, word);
    return refuse_unknown("option", word, nearest, error);
}

/* Whether `word` is in `words`, which are separated by spaces. */
static bool has_word(const char *words, const char *word)
{
    size_t size = strlen(word);

    while (*words != '\0') {
        size_t next = strcspn(words, " ");
        if (next == size && memcmp(words, word, size) == 0)
            return true;
        words += next + (words[next] == ' ');
    }
    return false;
}

/* Takes the option `word`. `next`: the following word, or NULL. Returns how many words were taken,
 * or -EINVAL. */
static int take_option(struct arguments *arguments, const char *word, const char *next,
                       struct error *error)
{
    const char *value = NULL;
    int i = 0;

    while (i < OPTION_COUNT && !is_option(word, &cli_options[i], &value))
        i++;
    if (i == OPTION_COUNT)
        return refuse_option(word, error);
    const struct cli_option_row *option = &cli_options[i];
    if (i == OPTION_NAME && arguments->values[i] != NULL) /* else only the last one would count */
        return error_set(error, -EINVAL, "--name takes all names at once: %s", option->value);
    if (option->value == NULL && value != NULL)
        return error_set(error, -EINVAL, "%s takes no value", option->name);
    bool takes_next = option->value != NULL && value == NULL;
    if (takes_next)
        value = next;
    if (option->value != NULL && (value == NULL || value[0] == '\0'))
        return error_set(error, -EINVAL, "%s needs a value: %s", option->name, option->value);
    if (option->words != NULL && !has_word(option->words, value))
        return error_set(error, -EINVAL, "%s is one of these: %s", option->name, option->words);
    arguments->values[i] = value != NULL ? value : "";
    return takes_next ? 2 : 1;
}

/* -5 and -.5 are numbers, and "-" stands for stdin or stdout. */
static bool looks_like_option(const char *word)
{
    return word[0] == '-' && word[1] != '\0' && strchr(".0123456789", word[1]) == NULL;
}

/* Rules for users may begin with a dash: -@dangerous. `words`: what stands before. */
static bool is_rule(const char *word, int count, char *const *words)
{
    return count > 2 && strcmp(words[0], "user") == 0 && word[1] != '-';
}

/* Takes the options out of `words`, and moves the other words together in their order. */
static int take_options(int count, char **words, struct arguments *arguments, struct error *error)
{
    bool options_ended = false;
    int kept = 0;

    for (int i = 0; i < count;) {
        if (!options_ended && strcmp(words[i], "--") == 0) {
            options_ended = true;
            i++;
        } else if (options_ended || !looks_like_option(words[i]) ||
                   is_rule(words[i], kept, words)) {
            words[kept++] = words[i++];
        } else {
            int taken =
                take_option(arguments, words[i], i + 1 < count ? words[i + 1] : NULL, error);
            if (taken < 0)
                return taken;
            i += taken;
        }
    }
    arguments->words = words;
    arguments->count = kept;
    return 0;
}

/* -- The name of the command ------------------------------------------------------------------- */

/* How many words the command's name has, if `words` begin with it; else 0. */
static int match(const struct cli_command *command, char *const *words, int count)
{
    const char *space = strchr(command->name, ' ');
    size_t size = space != NULL ? (size_t)(space - command->name) : strlen(command->name);

    if (count < 1 || strlen(words[0]) != size || memcmp(words[0], command->name, size) != 0)
        return 0;
    if (space == NULL)
        return 1;
    return count > 1 && strcmp(words[1], space + 1) == 0 ? 2 : 0;
}

/* Redis's manual writes commands in capitals, so users may type them so. */
static void write_lower(const char *word, char lower[static WORD_MAX + 1])
{
    size_t size = 0;

    for (; word[size] != '\0' && size < WORD_MAX; size++)
        lower[size] = (char)tolower((unsigned char)word[size]);
    lower[size] = '\0';
}

static int refuse_command(const struct arguments *arguments, struct error *error)
{
    const struct cli_syntax *syntax = arguments->syntax;
    char lower[WORD_MAX + 1];

    write_lower(arguments->words[0], lower);
    for (int i = 0; i < syntax->habit_count; i++)
        if (has_word(syntax->habits[i].words, lower))
            return error_set(error, -EINVAL, "unknown command '%s': %s", arguments->words[0],
                             syntax->habits[i].hint);

    const char *nearest = NULL;
    int nearest_distance = INT_MAX;
    char both[2 * WORD_MAX + 2];
    bool has_second = arguments->count > 1;

    (void)snprintf(both, sizeof both, "%.*s%s%.*s", WORD_MAX, arguments->words[0],
                   has_second ? " " : "", WORD_MAX, has_second ? arguments->words[1] : "");
    for (int i = 0; i < syntax->command_count; i++) {
        bool has_two_words = strchr(syntax->commands[i].name, ' ') != NULL;
        take_nearer(has_two_words ? both : arguments->words[0], syntax->commands[i].name, &nearest,
                    &nearest_distance);
    }
    return refuse_unknown("command",
                          nearest != NULL && strchr(nearest, ' ') ? both : arguments->words[0],
                          nearest, error);
}

bool arguments_is_group(const char *word, const struct cli_command *command)
{
    size_t size = strlen(word);

    return strncmp(command->name, word, size) == 0 && command->name[size] == ' ';
}

/* Refuses "member" alone, or "member" before an unknown word. */
static int refuse_second_word(const struct arguments *arguments, struct error *error)
{
    const struct cli_syntax *syntax = arguments->syntax;
    const char *word = arguments->words[0];
    char list[256] = "";
    size_t used = 0;

    for (int i = 0; i < syntax->command_count; i++) {
        if (arguments_is_group(word, &syntax->commands[i]) && used + LETTERS_MAX < sizeof list)
            used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", used > 0 ? ", " : "",
                                     syntax->commands[i].name + strlen(word) + 1);
    }
    if (used == 0 || arguments->count > 1)
        return refuse_command(arguments, error);
    return error_set(error, -EINVAL, "%s needs one of these after it: %s", word, list);
}

static int take_command(struct arguments *arguments, struct error *error)
{
    const struct cli_syntax *syntax = arguments->syntax;
    bool wants_help = arguments->values[OPTION_HELP] != NULL && arguments->count == 1;
    int used = 0;

    for (int i = 0; i < syntax->command_count && used == 0; i++) {
        used = match(&syntax->commands[i], arguments->words, arguments->count);
        if (used > 0)
            arguments->command = &syntax->commands[i];
        else if (wants_help && arguments_is_group(arguments->words[0], &syntax->commands[i]))
            return 0;
    }
    if (used == 0)
        return refuse_second_word(arguments, error);
    arguments->words += used;
    arguments->count -= used;
    return 0;
}

static int check_options(const struct arguments *arguments, struct error *error)
{
    for (int i = OPTION_COMMON_COUNT; i < OPTION_COUNT; i++)
        if (arguments->values[i] != NULL && (arguments->command->options & 1u << i) == 0)
            return error_set(error, -EINVAL, "%s has no option %s (see raftkv %s --help)",
                             arguments->command->name, cli_options[i].name,
                             arguments->command->name);
    return 0;
}

/* Counts the words that a command takes: one or two for "KEY [VALUE]", one or more for "KEY...". */
static void count_arguments(const char *arguments, int *min, int *max)
{
    bool is_optional = false, has_more = strstr(arguments, "...") != NULL;

    *min = *max = 0;
    while (*arguments != '\0') {
        size_t size = strcspn(arguments, " ");
        is_optional |= arguments[0] == '[';
        *min += !is_optional;
        *max += 1;
        if (memchr(arguments, ']', size) != NULL)
            is_optional = false;
        arguments += size + (arguments[size] == ' ');
    }
    if (has_more)
        *max = INT_MAX;
}

static int check_count(const struct arguments *arguments, struct error *error)
{
    const struct cli_command *command = arguments->command;
    int min, max;

    count_arguments(command->arguments, &min, &max);
    if (arguments->count >= min && arguments->count <= max)
        return 0;
    if (command->arguments[0] == '\0')
        return error_set(error, -EINVAL, "%s takes no arguments", command->name);
    return error_set(error, -EINVAL, "expected: raftkv %s %s", command->name, command->arguments);
}

int arguments_parse(const struct cli_syntax *syntax, int count, char **words,
                    struct arguments *arguments, struct error *error)
{
    struct arguments parsed = { .syntax = syntax };

    int code = take_options(count, words, &parsed, error);
    if (code < 0)
        return code;
    if (parsed.count > 0 && strcmp(parsed.words[0], "help") == 0) { /* `help` means --help */
        parsed.values[OPTION_HELP] = "";
        parsed.words++;
        parsed.count--;
    }
    bool needs_all = parsed.values[OPTION_HELP] == NULL && parsed.values[OPTION_VERSION] == NULL;
    if (parsed.count > 0)
        code = take_command(&parsed, error);
    if (code == 0 && needs_all && parsed.command != NULL) {
        code = check_options(&parsed, error);
        if (code == 0)
            code = check_count(&parsed, error);
    }
    if (code == 0)
        *arguments = parsed;
    return code;
}

/* -- Numbers ----------------------------------------------------------------------------------- */

bool arguments_number(const char *word, uint64_t min, uint64_t max, uint64_t *number)
{
    uint64_t read = 0;

    if (word[0] == '\0')
        return false;
    for (; *word != '\0'; word++) {
        if (*word < '0' || *word > '9' || read > (UINT64_MAX - 9) / 10)
            return false;
        read = 10 * read + (uint64_t)(*word - '0');
    }
    if (read < min || read > max)
        return false;
    *number = read;
    return true;
}

bool arguments_seconds(const char *word, uint64_t *ms)
{
    char digits[32];
    const char *dot = strchr(word, '.');
    size_t whole = dot != NULL ? (size_t)(dot - word) : strlen(word);
    size_t decimals = dot != NULL ? strlen(dot + 1) : 0;

    if (whole == 0 || whole + 4 > sizeof digits || decimals > 3 || (dot != NULL && decimals == 0))
        return false;
    memcpy(digits, word, whole);
    memset(digits + whole, '0', 3);
    memcpy(digits + whole, dot != NULL ? dot + 1 : "", decimals);
    digits[whole + 3] = '\0';
    return arguments_number(digits, 0, INT64_MAX, ms);
}

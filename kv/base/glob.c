#include "kv/base/glob.h"

/* The result of matching one pattern element with one byte. */
struct element {
    bool matches;
    uint32_t end; /* where the next element begins */
};

/* Matches a byte against a character class; `at` is just after the '['. A class without a ']' ends
 * with the pattern. A '-' makes a range only between two bytes, and the second may be a ']'. */
static struct element match_class(const struct glob *glob, uint32_t at, uint8_t byte)
{
    const uint8_t *pattern = glob->pattern;
    bool is_excluded = at < glob->size && pattern[at] == '^';
    bool is_in = false;

    at += is_excluded;
    while (at < glob->size && pattern[at] != ']') {
        uint8_t first = pattern[at], last = first;
        if (first == '\\' && glob->size - at >= 2) {
            first = last = pattern[++at];
        } else if (glob->size - at >= 3 && pattern[at + 1] == '-') {
            last = pattern[at + 2];
            at += 2;
        }
        is_in = is_in ||
                (first <= last ? first <= byte && byte <= last : last <= byte && byte <= first);
        at++;
    }
    at += at < glob->size; /* skip the closing ']' */
    return (struct element){ is_in != is_excluded, at };
}

static struct element match_element(const struct glob *glob, uint32_t at, uint8_t byte)
{
    uint8_t first = glob->pattern[at];

    if (first == '?')
        return (struct element){ true, at + 1 };
    if (first == '[')
        return match_class(glob, at + 1, byte);
    if (first == '\\' && glob->size - at >= 2)
        first = glob->pattern[++at];
    return (struct element){ first == byte, at + 1 };
}

static bool is_star(const struct glob *glob, uint32_t at)
{
    return at < glob->size && glob->pattern[at] == '*';
}

/* Only the last '*' is retried with more bytes: if the rest of the pattern matches nowhere after
 * it, a longer match of an earlier '*' does not help. */
bool glob_matches(struct glob *glob, const uint8_t *text, uint32_t size)
{
    uint32_t at = 0, after_star = 0; /* offsets in the pattern */
    uint32_t i = 0, taken = 0;       /* offsets in the text; the last '*' matches up to `taken` */
    bool has_star = false;

    while (i < size && glob->steps > 0) {
        if (is_star(glob, at)) {
            has_star = true;
            after_star = ++at;
            taken = i;
            glob->steps--;
            if (at == glob->size)
                return true;
            continue;
        }
        struct element element = { false, at + 1 };
        if (at < glob->size)
            element = match_element(glob, at, text[i]);
        glob->steps -= element.end - at < glob->steps ? element.end - at : glob->steps;
        if (element.matches) {
            at = element.end;
            i++;
        } else if (has_star) {
            at = after_star;
            i = ++taken;
        } else {
            return false;
        }
    }
    while (is_star(glob, at))
        at++;
    return i == size && at == glob->size;
}

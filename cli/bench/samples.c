#include "cli/bench/samples.h"

#include <stdio.h>
#include <stdlib.h>

void samples_add(struct samples *samples, uint64_t ns)
{
    if (samples->count == samples->capacity) {
        samples->capacity = samples->capacity == 0 ? 1024 : 2 * samples->capacity;
        samples->ns = realloc(samples->ns, samples->capacity * sizeof *samples->ns);
        if (samples->ns == NULL)
            abort();
    }
    samples->ns[samples->count++] = ns;
}

static int compare(const void *one, const void *other)
{
    uint64_t first = *(const uint64_t *)one, second = *(const uint64_t *)other;

    return first < second ? -1 : first > second;
}

uint64_t samples_ns(struct samples *samples, uint32_t permille)
{
    if (samples->count == 0)
        return 0;
    qsort(samples->ns, samples->count, sizeof *samples->ns, compare);
    /* of the wanted sample; the shortest is 1 */
    size_t rank = (samples->count * permille + 999) / 1000;
    return samples->ns[rank > 0 ? rank - 1 : 0];
}

void samples_release(struct samples *samples)
{
    free(samples->ns);
    *samples = (struct samples){ 0 };
}

const char *samples_text(uint64_t ns, char text[static SAMPLES_TEXT_MAX])
{
    double ms = (double)ns / 1e6;

    (void)snprintf(text, SAMPLES_TEXT_MAX, "%.*f ms", ms < 10 ? 2 : ms < 100 ? 1 : 0, ms);
    return text;
}

/* Collects durations for percentiles. Starts all zero. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct samples {
    uint64_t *ns; /* owned */
    size_t count, capacity;
};

void samples_add(struct samples *samples, uint64_t ns);
/* The shortest time that at least `permille` of all samples did not exceed; 0 without samples.
 * Sorts the samples. */
uint64_t samples_ns(struct samples *samples, uint32_t permille);
void samples_release(struct samples *samples);

/* Writes a time such as "0.42 ms". Returns `text`. */
#define SAMPLES_TEXT_MAX 32
const char *samples_text(uint64_t ns, char text[static SAMPLES_TEXT_MAX]);

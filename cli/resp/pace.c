/* How long a client must rest so that others get most of the nodes' time. The client sees only how
 * long a batch took, including the time that it waited for others. The shortest of the last batches
 * waited least, so its time is the best estimate. The rest is six times as long; nine times after
 * writes, since some nodes are still busy with them when the answer comes. */
#include "cli/resp/pace.h"

#include <time.h>

#define REST_FACTOR 6
#define REST_FACTOR_OF_WRITES 9
#define REST_NS_MAX 1000000000u /* a batch that took that long has mostly waited */
#define RETRY_NS 100000000

static void wait_ns(uint64_t ns)
{
    const struct timespec time = { .tv_sec = (time_t)(ns / 1000000000u),
                                   .tv_nsec = (long)(ns % 1000000000u) };

    (void)nanosleep(&time, NULL); /* a signal may shorten the pause */
}

void pace_rest(struct pace *pace, uint64_t took_ns)
{
    uint64_t least_ns = took_ns;

    pace->recent_ns[pace->count++ % PACE_RECENT] = took_ns;
    for (uint32_t i = 0; i < PACE_RECENT && i < pace->count; i++)
        if (pace->recent_ns[i] < least_ns)
            least_ns = pace->recent_ns[i];
    const uint64_t rest_ns = (pace->writes ? REST_FACTOR_OF_WRITES : REST_FACTOR) * least_ns;
    wait_ns(rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX);
}

void pace_retry(void)
{
    wait_ns(RETRY_NS);
}

/* What stands at the top of a scenario: its cluster. All of it has a value that suits most. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/stories/script_state.h"

static bool set_seed(struct script_run *run)
{
    return script_want_number(run, &run->seed) && script_want_end(run);
}

static bool set_nodes(struct script_run *run)
{
    uint64_t count;

    if (!script_want_number(run, &count))
        return false;
    if (count < 1 || count > LINKS_NODES_MAX)
        return script_mistake(run, "1 to 9 nodes");
    run->node_count = (int)count;
    if (script_take(run, "first") && !script_want_number(run, &count))
        return false;
    if (count < 1 || count > (uint64_t)run->node_count)
        return script_mistake(run, "as many as there are, or fewer");
    run->first_count = (int)count;
    run->starts_down = script_take(run, "down");
    return script_want_end(run);
}

static bool set_workers(struct script_run *run)
{
    uint64_t count;

    if (!script_want_number(run, &count))
        return false;
    run->plan.workload.workers = (int)count;
    run->plan.workload.has_users = script_take(run, "users");
    return script_want_end(run);
}

static bool set_heartbeat(struct script_run *run)
{
    uint64_t ns;

    if (!script_want_time(run, &ns))
        return false;
    run->plan.config.heartbeat_ms = (uint32_t)(ns / MS_NS);
    return script_want_end(run);
}

static bool set_election(struct script_run *run)
{
    uint64_t min_ns, max_ns;

    if (!script_want_time(run, &min_ns) || !script_want_time(run, &max_ns))
        return false;
    run->plan.config.election_ms_min = (uint32_t)(min_ns / MS_NS);
    run->plan.config.election_ms_max = (uint32_t)(max_ns / MS_NS);
    return script_want_end(run);
}

static bool set_flush(struct script_run *run)
{
    const char *word = script_word(run);

    if (word == NULL || (strcmp(word, "sync") != 0 && strcmp(word, "aio") != 0))
        return script_mistake(run, "sync or aio");
    run->plan.config.flush = word[0] == 's' ? CONFIG_FLUSH_SYNC : CONFIG_FLUSH_AIO;
    return script_want_end(run);
}

static bool set_reads(struct script_run *run)
{
    const char *word = script_word(run);

    if (word == NULL || (strcmp(word, "lease") != 0 && strcmp(word, "majority") != 0))
        return script_mistake(run, "lease or majority");
    run->plan.config.reads = word[0] == 'l' ? CONFIG_READS_LEASE : CONFIG_READS_MAJORITY;
    return script_want_end(run);
}

static bool set_pops(struct script_run *run)
{
    const char *word = script_word(run);

    if (word == NULL || strcmp(word, "at-least-once") != 0)
        return script_mistake(run, "at-least-once");
    run->plan.config.holds_pops = true;
    return script_want_end(run);
}

static bool set_bytes(struct script_run *run, uint64_t *bytes)
{
    return script_want_number(run, bytes) && script_want_end(run);
}

static bool set_forward(struct script_run *run)
{
    const char *word = script_word(run);

    if (word == NULL || strcmp(word, "text") != 0)
        return script_mistake(run, "text");
    run->plan.config.forwards_text = true;
    return script_want_end(run);
}

static bool set_store_bytes(struct script_run *run)
{
    return set_bytes(run, &run->plan.config.limits.store_bytes);
}

static bool set_uncommitted_bytes(struct script_run *run)
{
    return set_bytes(run, &run->plan.config.limits.uncommitted_bytes);
}

static bool set_segment_bytes(struct script_run *run)
{
    uint64_t bytes;

    if (!set_bytes(run, &bytes))
        return false;
    run->plan.config.limits.segment_bytes = (uint32_t)bytes;
    return true;
}

static bool set_batch_bytes(struct script_run *run)
{
    uint64_t bytes;

    if (!set_bytes(run, &bytes))
        return false;
    run->plan.config.limits.batch_bytes = (uint32_t)bytes;
    return true;
}

static bool set_cache_bytes(struct script_run *run)
{
    return set_bytes(run, &run->plan.config.limits.log_cache_bytes);
}

static bool set_window_bytes(struct script_run *run)
{
    uint64_t bytes;

    if (!set_bytes(run, &bytes))
        return false;
    run->plan.config.limits.peer_window_bytes = (uint32_t)bytes;
    return true;
}

static bool set_snapshot_log_bytes(struct script_run *run)
{
    return set_bytes(run, &run->plan.config.limits.snapshot_log_bytes);
}

static bool set_log_tail_bytes(struct script_run *run)
{
    return set_bytes(run, &run->plan.config.limits.log_tail_bytes);
}

static bool set_long_work(struct script_run *run)
{
    run->plan.workload.features |= FEATURE_LONG_WORK;
    return script_want_end(run);
}

script_command *script_find_setting(const char *word)
{
    static const struct {
        const char *word;
        script_command *command;
    } settings[] = {
        { "seed", set_seed },
        { "nodes", set_nodes },
        { "workers", set_workers },
        { "heartbeat", set_heartbeat },
        { "election", set_election },
        { "flush", set_flush },
        { "reads", set_reads },
        { "pops", set_pops },
        { "forward", set_forward },
        { "long-work", set_long_work },
        { "store-bytes", set_store_bytes },
        { "uncommitted-bytes", set_uncommitted_bytes },
        { "segment-bytes", set_segment_bytes },
        { "batch-bytes", set_batch_bytes },
        { "log-cache-bytes", set_cache_bytes },
        { "peer-window-bytes", set_window_bytes },
        { "snapshot-log-bytes", set_snapshot_log_bytes },
        { "log-tail-bytes", set_log_tail_bytes },
    };

    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (strcmp(settings[i].word, word) == 0)
            return settings[i].command;
    return NULL;
}

/* Measures writes and reads of the cluster as clients on this machine see them. It is a closed
 * loop: each client waits for its answer before it sends the next request. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/bench/run.h"
#include "cli/bench/samples.h"
#include "cli/resp/resp_client.h"
#include "cli/terminal/progress.h"

#define CLIENTS 20
#define CLIENTS_MAX 1000
#define VALUE_BYTES 100
#define VALUE_BYTES_MAX (64u << 20) /* the highest ValueBytes */
#define SECONDS_MS 3000
#define KEYS 1000
#define KEY_TTL_MS "60000" /* the keys expire by themselves, even if the benchmark is interrupted */
#define NS_PER_MS 1000000u

/* The processor time of a write: a part for its batch, and the leader's part for each client in the
 * batch. `./dev bench model --write` measures both and updates these lines. */
#define BATCH_US 115
#define CLIENT_US 12.1

struct bench {
    struct cli *cli;
    int count;
    struct resp_client *clients;
    uint64_t *sent_ns; /* when each client sent its request */
    struct connection **connections;
    char *value;
    size_t value_size;
    uint32_t requests; /* sent so far; selects the next key */
};

static void send_request(struct bench *bench, int i, bool writes)
{
    /* Larger values get fewer keys, so that all of them take at most KEYS MiB of the store. */
    const uint32_t keys = KEYS / (uint32_t)(1 + (bench->value_size - 1) / (1u << 20));
    char key[32];
    int size = snprintf(key, sizeof key, "raftkv-bench:%" PRIu32, bench->requests++ % keys);
    const struct resp_word words[] = {
        writes ? (struct resp_word)RESP_WORD("SET") : (struct resp_word)RESP_WORD("GET"),
        { key, (size_t)size },
        { bench->value, bench->value_size },
        RESP_WORD("PX"),
        RESP_WORD(KEY_TTL_MS),
    };

    bench->sent_ns[i] = os_now_ns(bench->cli->os);
    resp_client_request(&bench->clients[i], writes ? 5 : 2, words);
}

/* Returns 0, or an exit code after printing what went wrong. */
static int take_answer(struct bench *bench, int i, struct samples *samples)
{
    struct resp_reply reply;

    if (!resp_client_read(&bench->clients[i], &reply))
        return cli_say(CLI_NOT_DONE, "a node has closed a connection, or does not answer");
    if (reply.type == RESP_REPLY_ERROR)
        return resp_client_print_error(&bench->clients[i], &reply);
    samples_add(samples, os_now_ns(bench->cli->os) - bench->sent_ns[i]);
    return 0;
}

static int run_phase(struct bench *bench, bool writes, uint64_t time_ns, struct samples *samples,
                     struct progress *progress)
{
    uint64_t end_ns = os_now_ns(bench->cli->os) + time_ns;
    int under_way = bench->count, code = 0;

    for (int i = 0; i < bench->count; i++)
        send_request(bench, i, writes);
    while (under_way > 0 && code == 0) {
        if (!connections_wait(bench->connections, bench->count, cli_deadline_ns(bench->cli)))
            return cli_say(CLI_NOT_DONE, "the nodes do not answer");
        progress_time(progress);
        bool is_over = os_now_ns(bench->cli->os) >= end_ns;
        for (int i = 0; i < bench->count && code == 0; i++) {
            struct resp_client *client = &bench->clients[i];
            if (client->connection.in.size == client->reply &&
                client->connection.state != CONNECTION_ENDED)
                continue;
            code = take_answer(bench, i, samples);
            under_way -= is_over;
            if (!is_over && code == 0)
                send_request(bench, i, writes);
        }
    }
    return code;
}

static int measure(struct bench *bench, const char *name, bool writes, uint64_t time_ns)
{
    char p50[SAMPLES_TEXT_MAX], p99[SAMPLES_TEXT_MAX], most[SAMPLES_TEXT_MAX];
    struct samples samples = { 0 };
    struct progress progress;
    uint64_t began_ns = os_now_ns(bench->cli->os);

    progress_begin(&progress, bench->cli->os, name);
    int code = run_phase(bench, writes, time_ns, &samples, &progress);
    progress_end(&progress);
    double seconds = (double)(os_now_ns(bench->cli->os) - began_ns) / 1e9;
    if (code == 0)
        printf("%s: %.0f a second, p50 %s, p99 %s, max %s\n", name, (double)samples.count / seconds,
               samples_text(samples_ns(&samples, 500), p50),
               samples_text(samples_ns(&samples, 990), p99),
               samples_text(samples_ns(&samples, 1000), most));
    (void)fflush(stdout);
    samples_release(&samples);
    return code;
}

/* Connects the clients, spread evenly over the nodes. */
static int open_clients(struct bench *bench)
{
    int code = cli_find_nodes(bench->cli);

    for (int i = 0; i < bench->count && code == 0; i++) {
        bench->clients[i].cli = bench->cli;
        bench->clients[i].address_index = i % bench->cli->addresses.count;
        bench->connections[i] = &bench->clients[i].connection;
        code = resp_client_open(&bench->clients[i]);
    }
    return code;
}

/* Reads the number of an option; `normal` if it is not given. Prints an error and returns false if
 * it is not a number from 1 to `max`. */
static bool read_number(const struct cli *cli, enum cli_option option, uint64_t normal,
                        uint64_t max, uint64_t *number)
{
    const char *value = cli_value(cli, option);

    *number = normal;
    if (value == NULL || arguments_number(value, 1, max, number))
        return true;
    (void)cli_say(CLI_MISUSED, "%s is a number from 1 to %" PRIu64 ", not '%s'",
                  cli_options[option].name, max, value);
    return false;
}

/* Prints what to expect of writes on three machines that are as fast as the one on which BATCH_US
 * and CLIENT_US were measured (tests/bench/model.py). */
static int expect(const struct cli *cli, uint64_t clients)
{
    const char *trip = cli_value(cli, OPTION_ROUND_TRIP), *flush = cli_value(cli, OPTION_FLUSH);
    uint64_t trip_us, flush_us;

    /* arguments_seconds() multiplies by 1000, so it reads milliseconds as microseconds. */
    if (trip == NULL || flush == NULL || !arguments_seconds(trip, &trip_us) ||
        !arguments_seconds(flush, &flush_us))
        return cli_say(CLI_MISUSED, "--round-trip and --flush go together, each with a number of "
                                    "milliseconds such as 0.25");
    double us = (double)trip_us + (double)flush_us + BATCH_US + CLIENT_US * (double)clients;
    printf("writes: %.0f a second, each in %.2f ms\n", 1e6 * (double)clients / us, us / 1000);
    return CLI_DONE;
}

int run_bench(struct cli *cli)
{
    const char *seconds = cli_value(cli, OPTION_SECONDS);
    uint64_t clients, size, ms = SECONDS_MS;
    struct bench bench = { .cli = cli };

    if (!read_number(cli, OPTION_CLIENTS, CLIENTS, CLIENTS_MAX, &clients) ||
        !read_number(cli, OPTION_SIZE, VALUE_BYTES, VALUE_BYTES_MAX, &size))
        return CLI_MISUSED;
    if (cli_value(cli, OPTION_ROUND_TRIP) != NULL || cli_value(cli, OPTION_FLUSH) != NULL)
        return expect(cli, clients);
    if (seconds != NULL && !arguments_seconds(seconds, &ms))
        return cli_say(CLI_MISUSED, "--seconds: '%s' is no number of seconds", seconds);
    bench.count = (int)clients;
    bench.value_size = size;
    bench.clients = calloc(clients, sizeof *bench.clients);
    bench.sent_ns = calloc(clients, sizeof *bench.sent_ns);
    bench.connections = calloc(clients, sizeof *bench.connections);
    bench.value = malloc(size);
    if (bench.clients == NULL || bench.sent_ns == NULL || bench.connections == NULL ||
        bench.value == NULL)
        abort();
    memset(bench.value, 'x', size);
    int code = open_clients(&bench);
    if (code == 0)
        code = measure(&bench, "writes", true, ms * NS_PER_MS);
    if (code == 0)
        code = measure(&bench, "reads", false, ms * NS_PER_MS);
    for (int i = 0; i < bench.count; i++)
        connection_close(&bench.clients[i].connection);
    free(bench.value);
    free(bench.connections);
    free(bench.sent_ns);
    free(bench.clients);
    return code;
}

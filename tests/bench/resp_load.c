/* resp_load: any commands of Redis as a load, the same for every server. workloads.py drives it.
 *
 *     resp_load PORT CONNECTIONS KEYS REPLIES FILE [PID]
 *
 * FILE holds a pipeline in RESP, which has REPLIES replies. Each connection to 127.0.0.1:PORT sends
 * it, waits for all replies, and sends it again. Each MARK in it is replaced anew by a random
 * number below KEYS. A reply that is an error ends the program.
 *
 * Connecting is not part of the load. Each line "ROUNDS SECONDS" of the input starts a run, which
 * ends when each connection has sent ROUNDS pipelines or the time is up. A line of JSON follows.
 *
 * With PID, the connections go in step, and that process is stopped while they send: it finds all
 * requests at once, so its batches repeat however busy the machine is. */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "tests/bench/histogram.h"

#define MARK "__rand_int__" /* as in redis-benchmark */
#define MARK_SIZE (sizeof MARK - 1)
#define MARKS_MAX 4096
#define PIPELINE_SIZE_MAX (1u << 20)
#define EVENTS_MAX 256
#define SILENCE_MS_MAX 120000

struct connection {
    int fd;
    uint64_t rounds; /* of this run */
    uint64_t sent_ns;
    uint64_t elements_due; /* replies, and elements of the arrays that have begun */
    uint64_t bulk_due;     /* bytes of a string, with its line end */
    size_t line_size;
    char line[256];
};

struct load {
    struct connection *connections;
    uint64_t connection_count, keys, replies;
    pid_t server; /* 0: the connections do not go in step */
    int epoll_fd;

    char pipeline[PIPELINE_SIZE_MAX], input[1 << 18];
    size_t pipeline_size, marks[MARKS_MAX], mark_count;
    uint64_t random;

    uint64_t rounds_max, end_ns, under_way;
    struct histogram latencies; /* of whole pipelines */
};

static _Noreturn void refuse(const char *what, const char *why)
{
    fprintf(stderr, "resp_load: %s: %s\n", what, why);
    exit(2);
}

static uint64_t now_ns(void)
{
    struct timespec time;

    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (uint64_t)time.tv_sec * 1000000000u + (uint64_t)time.tv_nsec;
}

static void read_pipeline(struct load *load, const char *path)
{
    FILE *file = fopen(path, "rb");

    if (file == NULL)
        refuse(path, strerror(errno));
    load->pipeline_size = fread(load->pipeline, 1, PIPELINE_SIZE_MAX, file);
    if (!feof(file))
        refuse(path, "too large");
    (void)fclose(file);
    for (char *at = load->pipeline; (at = strstr(at, MARK)) != NULL; at += MARK_SIZE) {
        if (load->mark_count == MARKS_MAX)
            refuse(path, "too many marks");
        load->marks[load->mark_count++] = (size_t)(at - load->pipeline);
    }
}

static void connect_all(struct load *load, uint16_t port)
{
    const struct sockaddr_in address = { .sin_family = AF_INET,
                                         .sin_port = htons(port),
                                         .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const int on = 1;

    load->epoll_fd = epoll_create1(0);
    load->connections = calloc(load->connection_count, sizeof *load->connections);
    if (load->epoll_fd < 0 || load->connections == NULL)
        refuse("cannot begin", strerror(errno));
    for (uint64_t i = 0; i < load->connection_count; i++) {
        struct epoll_event event = { .events = EPOLLIN, .data.ptr = &load->connections[i] };
        const int fd = load->connections[i].fd = socket(AF_INET, SOCK_STREAM, 0);
        if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof address) < 0 ||
            setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0 ||
            epoll_ctl(load->epoll_fd, EPOLL_CTL_ADD, fd, &event) < 0)
            refuse("cannot connect", strerror(errno));
    }
}

static void draw_numbers(struct load *load)
{
    for (size_t i = 0; i < load->mark_count; i++) {
        load->random = load->random * 6364136223846793005u + 1442695040888963407u;
        uint64_t number = (load->random >> 24) % load->keys;
        for (size_t digit = MARK_SIZE; digit-- > 0; number /= 10)
            load->pipeline[load->marks[i] + digit] = (char)('0' + number % 10);
    }
}

/* Unless the run is over for this connection. */
static void send_pipeline(struct load *load, struct connection *connection, uint64_t now)
{
    if (connection->rounds == load->rounds_max || now >= load->end_ns)
        return;
    draw_numbers(load);
    if (send(connection->fd, load->pipeline, load->pipeline_size, MSG_NOSIGNAL) < 0)
        refuse("cannot send", strerror(errno));
    connection->rounds++;
    connection->sent_ns = now;
    connection->elements_due = load->replies;
    load->under_way++;
}

static void send_round(struct load *load)
{
    const bool stops = load->server != 0 && load->connection_count > 1;

    if (stops && kill(load->server, SIGSTOP) < 0)
        refuse("cannot stop the server", strerror(errno));
    for (uint64_t i = 0; i < load->connection_count; i++)
        send_pipeline(load, &load->connections[i], now_ns());
    if (stops)
        (void)kill(load->server, SIGCONT);
}

static void take_line(struct connection *connection)
{
    const char kind = connection->line[0];
    const long size = kind == '$' || kind == '*' ? strtol(connection->line + 1, NULL, 10) : -1;

    if (connection->elements_due == 0 || strchr("+:$*", kind) == NULL)
        refuse("the server says", connection->line);
    connection->elements_due--;
    if (size >= 0 && kind == '$')
        connection->bulk_due = (uint64_t)size + 2;
    else if (size >= 0)
        connection->elements_due += (uint64_t)size;
}

static void parse(struct connection *connection, const char *at, const char *end)
{
    while (at < end) {
        if (connection->bulk_due > 0) {
            const uint64_t here = (uint64_t)(end - at);
            const uint64_t size = here < connection->bulk_due ? here : connection->bulk_due;
            connection->bulk_due -= size;
            at += size;
        } else if (*at == '\n') {
            connection->line[connection->line_size] = '\0';
            connection->line_size = 0;
            take_line(connection);
            at++;
        } else {
            if (connection->line_size < sizeof connection->line - 1)
                connection->line[connection->line_size++] = *at;
            at++;
        }
    }
}

static void on_readable(struct load *load, struct connection *connection)
{
    const ssize_t size = recv(connection->fd, load->input, sizeof load->input, 0);

    if (size <= 0)
        refuse("cannot receive", size < 0 ? strerror(errno) : "the server has closed");
    parse(connection, load->input, load->input + size);
    if (connection->elements_due > 0 || connection->bulk_due > 0)
        return;
    const uint64_t now = now_ns();
    histogram_add(&load->latencies, now - connection->sent_ns);
    load->under_way--;
    if (load->server == 0)
        send_pipeline(load, connection, now);
    else if (load->under_way == 0)
        send_round(load);
}

static void run(struct load *load, uint64_t rounds, double seconds)
{
    struct epoll_event events[EVENTS_MAX];
    const uint64_t begin_ns = now_ns();

    load->rounds_max = rounds;
    load->end_ns = begin_ns + (uint64_t)(seconds * 1e9);
    load->latencies = (struct histogram){ 0 };
    for (uint64_t i = 0; i < load->connection_count; i++)
        load->connections[i].rounds = 0;
    for (send_round(load); load->under_way > 0;) {
        const int count = epoll_wait(load->epoll_fd, events, EVENTS_MAX, SILENCE_MS_MAX);
        if (count <= 0)
            refuse("no reply", count < 0 ? strerror(errno) : "the server is silent");
        for (int i = 0; i < count; i++)
            on_readable(load, events[i].data.ptr);
    }
    printf("{\"count\":%" PRIu64 ",\"seconds\":%.6f,\"p99_ms\":%.4f}\n", load->latencies.count,
           (double)(now_ns() - begin_ns) / 1e9, histogram_percentile_ms(&load->latencies, 0.99));
    (void)fflush(stdout);
}

static uint64_t parse_number(const char *text)
{
    char *end;
    const uint64_t number = strtoull(text, &end, 10);

    if (number == 0 || *end != '\0')
        refuse(text, "not a number above 0");
    return number;
}

int main(int argc, char **argv)
{
    static struct load load;
    char line[64], *seconds;

    if (argc != 6 && argc != 7)
        refuse("usage", "resp_load PORT CONNECTIONS KEYS REPLIES FILE [PID]");
    load.connection_count = parse_number(argv[2]);
    load.keys = parse_number(argv[3]);
    load.replies = parse_number(argv[4]);
    load.server = argc == 7 ? (pid_t)parse_number(argv[6]) : 0;
    read_pipeline(&load, argv[5]);
    connect_all(&load, (uint16_t)parse_number(argv[1]));
    while (fgets(line, sizeof line, stdin) != NULL) {
        const uint64_t rounds = strtoull(line, &seconds, 10);
        run(&load, rounds, strtod(seconds, NULL));
    }
    return 0;
}

#include "cli/terminal/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/terminal/columns.h"

#define NS_PER_S 1000000000ull
#define QUIET_NS (1 * NS_PER_S) /* shorter work shows no progress */
#define PAUSE_NS (NS_PER_S / 5)

static void print_amount(const struct progress *progress, const char *before, uint64_t amount)
{
    char text[COLUMNS_TEXT_MAX];

    if (progress->what == NULL)
        (void)fprintf(stderr, "%s%s", before, columns_bytes(amount, text));
    else
        (void)fprintf(stderr, "%s%" PRIu64 " %s", before, amount, progress->what);
}

/* Estimates the remaining time from the time so far. */
static void show_left(uint64_t done, uint64_t of, uint64_t passed_ns)
{
    char left[COLUMNS_TEXT_MAX];
    double left_ms = (double)passed_ns / 1e6 * ((double)(of - done) / (double)done);

    (void)fprintf(stderr, ", %s left",
                  left_ms < 2000 ? "1 s" : columns_time((uint64_t)left_ms, left));
}

static void show(const struct progress *progress, uint64_t of, uint64_t passed_ns)
{
    uint64_t done = progress->done;

    print_amount(progress, "\r", done);
    if (of > 0 && done > 0 && done <= of) {
        print_amount(progress, " of ", of);
        if (passed_ns >= QUIET_NS)
            show_left(done, of, passed_ns);
    }
    (void)fputs("\033[K\r", stderr);
}

/* Whether to update the line now. */
static bool is_due(struct progress *progress, uint64_t now_ns)
{
    if (!progress->is_terminal || now_ns - progress->started_ns < QUIET_NS ||
        (progress->shown_ns != 0 && now_ns - progress->shown_ns < PAUSE_NS))
        return false;
    progress->shown_ns = now_ns;
    return true;
}

void progress_note(struct progress *progress, uint64_t done, uint64_t of)
{
    uint64_t now_ns = os_now_ns(progress->os);

    if (done < progress->done)
        progress->pass_ns = now_ns;
    progress->done = done;
    if (is_due(progress, now_ns))
        show(progress, of, now_ns - progress->pass_ns);
}

void progress_time(struct progress *progress)
{
    uint64_t now_ns = os_now_ns(progress->os);
    char time[COLUMNS_TEXT_MAX];

    if (!is_due(progress, now_ns))
        return;
    (void)fprintf(stderr, "\r%s for %s\033[K\r", progress->what,
                  columns_time((now_ns - progress->started_ns) / 1000000, time));
}

static void hide(const struct progress *progress)
{
    if (progress->shown_ns != 0)
        (void)fputs("\r\033[K", stderr);
}

static void on_line(void *context, const char *line)
{
    hide(context);
    printf("%s\n", line);
}

static void on_progress(void *context, uint64_t bytes, uint64_t of)
{
    progress_note(context, bytes, of);
}

void progress_begin(struct progress *progress, struct os *os, const char *what)
{
    uint64_t now_ns = os_now_ns(os);

    *progress = (struct progress){ .os = os,
                                   .listener = { progress, on_line, on_progress },
                                   .what = what,
                                   .is_terminal = isatty(STDERR_FILENO) == 1,
                                   .started_ns = now_ns,
                                   .pass_ns = now_ns };
}

void progress_end(struct progress *progress)
{
    hide(progress);
    progress->shown_ns = 0;
}

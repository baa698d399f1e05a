/* Repeats `status` until the user types q or Ctrl-C. It uses only escape sequences that every
 * terminal knows, and restores the screen at the end. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "cli/status/run.h"
#include "cli/status/screen.h"
#include "cli/status/status.h"

#define REFRESH_MS 1000
#define BEGIN "\033[?1049h\033[?25l" /* switches to the alternate screen, and hides the cursor */
#define END "\033[?25h\033[?1049l"

/* Ctrl-C is read as a letter and sends no signal, so the terminal is always restored. */
static bool begin_typing(struct termios *before)
{
    if (tcgetattr(STDIN_FILENO, before) < 0)
        return false;
    struct termios now = *before;
    now.c_lflag &= (tcflag_t) ~(ICANON | ECHO | ISIG);
    now.c_cc[VMIN] = 0;
    now.c_cc[VTIME] = 0;
    return tcsetattr(STDIN_FILENO, TCSANOW, &now) == 0;
}

/* Waits up to a second for a letter. Returns whether to stop. */
static bool is_over(void)
{
    struct pollfd typed = { .fd = STDIN_FILENO, .events = POLLIN };
    char letter = '\0';

    if (poll(&typed, 1, REFRESH_MS) <= 0)
        return cli_has_ending();
    return read(STDIN_FILENO, &letter, 1) <= 0 || letter == 'q' || letter == 3;
}

static struct winsize find_size(void)
{
    struct winsize size = { 0 };

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_row == 0 || size.ws_col == 0)
        size = (struct winsize){ .ws_row = 24, .ws_col = 80 };
    return size;
}

static void refresh(struct cli *cli, const struct survey *before, struct survey *now)
{
    char *text = NULL;
    size_t size;
    FILE *file = open_memstream(&text, &size);

    if (file == NULL)
        abort();
    survey_take(cli, now);
    struct judge_verdict *verdict = status_judge(cli, now);
    status_print_nodes(file, &cli->terminal, &(struct status_view){ now, before, cli_columns() },
                       verdict);
    (void)fflush(file); /* fflush() sets `size` */
    size_t nodes_size = size;
    status_print_findings(file, &cli->terminal, verdict);
    if (fclose(file) != 0)
        abort(); /* out of memory */
    const struct winsize terminal = find_size();
    screen_show(stdout, text, nodes_size, terminal.ws_col, terminal.ws_row);
    (void)fflush(stdout);
    free(verdict);
    free(text);
}

static void watch(struct cli *cli)
{
    struct survey surveys[2] = { { .source = -1 }, { .source = -1 } };
    int now = 0;

    (void)fputs(BEGIN, stdout);
    do {
        now = !now;
        survey_release(&surveys[now]);
        refresh(cli, &surveys[!now], &surveys[now]);
    } while (!is_over());
    (void)fputs(END, stdout);
    (void)fflush(stdout);
    survey_release(&surveys[0]);
    survey_release(&surveys[1]);
}

int run_top(struct cli *cli)
{
    struct termios before;
    sigset_t signals;

    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    cli_hold_endings(&signals); /* until the terminal is restored */
    bool has_terminal = cli->terminal.is_output && begin_typing(&before);
    if (has_terminal) {
        watch(cli);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &before);
    }
    (void)sigprocmask(SIG_SETMASK, &signals,
                      NULL); /* a signal that has arrived meanwhile ends the process here */
    return has_terminal ? CLI_DONE : cli_say(CLI_MISUSED, "top is for a terminal: use status");
}

/* Runs commands from stdin, one in each line, over one connection. */
#pragma once

struct cli;

/* Returns the exit code of the last line that failed, or 0. */
int run_lines(struct cli *cli);

/* The commands for the benchmark. Each returns an exit code (cli.h). */
#pragma once

struct cli;

int run_bench(struct cli *cli);

/* The commands for the cluster's status. Each returns an exit code (cli.h). */
#pragma once

struct cli;

int run_status(struct cli *cli);
int run_top(struct cli *cli);

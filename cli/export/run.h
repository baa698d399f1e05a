/* The commands for export and import. Each returns an exit code (cli.h). */
#pragma once

struct cli;

int run_export(struct cli *cli);
int run_import(struct cli *cli);

/* The commands for keys and certificates for TLS. Each returns an exit code (cli.h). */
#pragma once

struct cli;

int run_secure_init(struct cli *cli);
int run_secure_renew(struct cli *cli);
int run_secure_status(struct cli *cli);
int run_secure_user(struct cli *cli);

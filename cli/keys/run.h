/* The commands for keys. Each returns an exit code (cli.h). */
#pragma once

struct cli;

int run_cas(struct cli *cli);
int run_del(struct cli *cli);
int run_get(struct cli *cli);
int run_hset(struct cli *cli);
int run_rpush(struct cli *cli);
int run_sadd(struct cli *cli);
int run_scan(struct cli *cli);
int run_set(struct cli *cli);
int run_ttl(struct cli *cli);
int run_watch(struct cli *cli);
int run_xadd(struct cli *cli);
int run_zadd(struct cli *cli);

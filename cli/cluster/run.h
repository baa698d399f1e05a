/* The commands for members, users, backups and checks. Each returns an exit code (cli.h). */
#pragma once

struct cli;

int run_check_config(struct cli *cli);
int run_check_disk(struct cli *cli);
int run_hash(struct cli *cli);
int run_member_add(struct cli *cli);
int run_member_list(struct cli *cli);
int run_member_promote(struct cli *cli);
int run_member_remove(struct cli *cli);
int run_member_replace(struct cli *cli);
int run_recover(struct cli *cli);
int run_snapshot_check(struct cli *cli);
int run_snapshot_restore(struct cli *cli);
int run_snapshot_save(struct cli *cli);
int run_transfer(struct cli *cli);
int run_user_add(struct cli *cli);
int run_user_delete(struct cli *cli);
int run_user_import(struct cli *cli);
int run_user_list(struct cli *cli);
int run_user_set(struct cli *cli);
int run_verify(struct cli *cli);

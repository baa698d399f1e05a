/* Sends an operator's request to the leader: one line each way (docs/text-protocol.md). */
#pragma once

#include "cli/cli.h"
#include "cli/status/survey.h"

#define ADMIN_LINE_MAX 1024

/* Surveys the nodes and finds the leader, waiting for one until the time-out. Returns 0, or an exit
 * code after printing the reason. Release the survey in both cases. */
int admin_client_survey(struct cli *cli, struct survey *survey, const struct survey_node **leader);

/* Prints why no leader was found. Returns the exit code. */
int admin_client_refuse(const struct cli *cli, const struct survey *survey);

/* Sends `request` and waits for the answer. `doing`: progress to show if the request may take
 * longer than the time-out; else NULL. Returns 0, with the text after OK in `answer`, or an exit
 * code after printing the reason. */
int admin_client_ask(struct cli *cli, const struct address *address, const char *request,
                     const char *doing, char answer[static ADMIN_LINE_MAX]);
/* The same, but a refusal is not printed: it returns CLI_NO, with the reason in `answer`. */
int admin_client_try(struct cli *cli, const struct address *address, const char *request,
                     char answer[static ADMIN_LINE_MAX]);

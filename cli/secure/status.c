#include <stdlib.h>

#include "cli/cli.h"
#include "cli/secure/closing.h"
#include "cli/secure/run.h"

int run_secure_status(struct cli *cli)
{
    static const int exit_codes[] = {
        [CLOSING_DONE] = CLI_DONE, [CLOSING_GOES_ON] = CLI_NO, [CLOSING_UNKNOWN] = CLI_NOT_DONE
    };
    struct survey survey;

    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    survey_take(cli, &survey);
    enum closing closing = closing_print(stdout, &survey, cli->network.tls == NULL);
    survey_release(&survey);
    if (closing == CLOSING_UNKNOWN)
        (void)cli_say(0, "not all nodes could be asked: `raftkv status` says why");
    return exit_codes[closing];
}

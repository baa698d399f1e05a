/* raftkv-pages man | bash | zsh | fish: prints the man page or a completion script. The build runs
 * it. */
#include <stdio.h>
#include <string.h>

#include "cli/help/generate.h"

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*print)(void);
    } pages[] = {
        { "man", page_manual },
        { "bash", page_bash },
        { "zsh", page_zsh },
        { "fish", page_fish },
    };

    for (size_t i = 0; argc == 2 && i < sizeof pages / sizeof pages[0]; i++)
        if (strcmp(argv[1], pages[i].name) == 0) {
            pages[i].print();
            return fflush(stdout) == 0 ? 0 : 1;
        }
    (void)fprintf(stderr, "usage: raftkv-pages man | bash | zsh | fish\n");
    return 2;
}

/* Pages that the build makes from the table of commands. Each function prints one on stdout. */
#pragma once

void page_manual(void); /* raftkv.1, in mdoc */
void page_bash(void);
void page_zsh(void);
void page_fish(void);

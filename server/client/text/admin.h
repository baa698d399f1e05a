/* The operator commands of the text protocol, about members, leadership and snapshots. parse.c calls
 * them for a line with a command that it does not know. */
#pragma once

#include "server/client/request.h"
#include "server/client/text/field.h"

/* Parses an operator command. Returns false if the line's first word is none of them. Otherwise
 * either `request` is set and `expected` is NULL, or `expected` says what was expected at the first
 * error (a static text). */
bool text_admin_parse(const struct line *line, struct request *request, const char **expected);
/* Whether an operator command begins with this word. */
bool text_admin_knows(const struct field *word);

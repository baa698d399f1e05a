/* `raftkv status --output json`, for programs. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/status/status.h"

void status_print_json_text(FILE *file, struct survey_text text)
{
    (void)fputc('"', file);
    for (int i = 0; i < text.size; i++) {
        unsigned char letter = (unsigned char)text.bytes[i];
        if (letter == '"' || letter == '\\')
            (void)fprintf(file, "\\%c", letter);
        else if (letter < 0x20)
            (void)fprintf(file, "\\u%04x", letter);
        else
            (void)fputc(letter, file);
    }
    (void)fputc('"', file);
}

/* Prints `"name": "text"`, then `after`. */
static void print_json_member(FILE *file, const char *name, const char *text, const char *after)
{
    (void)fprintf(file, "\"%s\": ", name);
    status_print_json_text(file, (struct survey_text){ text, (int)strlen(text) });
    (void)fprintf(file, "%s", after);
}

/* Whether the value is always a text, even if it looks like a number. */
static bool is_text(const char *name, size_t size)
{
    static const char *const texts[] = { "version",     "cluster", "cluster_id", "digest", "path",
                                         "config_file", "links",   "digests",    "servers" };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (strlen(texts[i]) == size && memcmp(texts[i], name, size) == 0)
            return true;
    return false;
}

/* JSON allows no leading zeros. */
static bool is_number(const char *value, int size)
{
    return size > 0 && strspn(value, "0123456789") == (size_t)size &&
           (value[0] != '0' || size == 1);
}

/* Prints the lines of `status` as an object. They may come from another program than a node, so any
 * text is possible. */
static void print_json_status(FILE *file, const char *lines)
{
    const char *before = "";

    (void)fprintf(file, "\"status\": {");
    while (*lines != '\0') {
        size_t name_size = strcspn(lines, " \n"), size = strcspn(lines, "\n");
        const char *value = lines + name_size + (lines[name_size] == ' ');
        int value_size = (int)(lines + size - value);
        (void)fprintf(file, "%s", before);
        status_print_json_text(file, (struct survey_text){ lines, (int)name_size });
        (void)fprintf(file, ": ");
        if (is_number(value, value_size) && !is_text(lines, name_size))
            (void)fprintf(file, "%.*s", value_size, value);
        else
            status_print_json_text(file, (struct survey_text){ value, value_size });
        before = ", ";
        lines += size + (lines[size] == '\n');
    }
    (void)fprintf(file, "}");
}

static void print_json_id(FILE *file, const char *name, uint32_t id)
{
    if (id == SURVEY_NO_ID)
        (void)fprintf(file, "\"%s\": null, ", name);
    else
        (void)fprintf(file, "\"%s\": %" PRIu32 ", ", name, id);
}

static void print_json_findings(FILE *file, const struct finding *findings, int count)
{
    for (int i = 0; i < count; i++) {
        const struct finding *finding = &findings[i];
        (void)fprintf(file, "%s\n  {", i > 0 ? "," : "");
        print_json_member(file, "problem", finding->name, ", ");
        print_json_id(file, "node", finding->node);
        print_json_member(file, "text", finding->text, ", ");
        print_json_member(file, "remedy", finding->remedy, ", ");
        print_json_member(file, "host", finding->where, ", ");
        print_json_member(file, "command", finding->command, "}");
    }
}

void status_print_json(FILE *file, const struct survey *survey, const struct judge_verdict *verdict)
{
    const struct survey_node *leader = survey_leader(survey);

    (void)fprintf(file, "{");
    print_json_member(file, "state", judge_state_name(verdict->state), ", ");
    print_json_id(file, "leader", leader != NULL ? leader->id : SURVEY_NO_ID);
    (void)fprintf(file, "\"nodes\": [");
    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        (void)fprintf(file, "%s\n  {", i > 0 ? "," : "");
        print_json_id(file, "id", node->id);
        print_json_member(file, "host", node->address.host, ", ");
        (void)fprintf(file, "\"client_port\": %u, \"log_port\": %u, ", (unsigned)node->address.port,
                      (unsigned)node->log_port);
        print_json_member(file, "membership", node->role, ", ");
        print_json_member(file, "contact", survey_contact_name(node->contact), ", ");
        print_json_status(file, node->status);
        (void)fprintf(file, "}");
    }
    (void)fprintf(file, "],\n \"problems\": [");
    print_json_findings(file, verdict->findings, verdict->count);
    (void)fprintf(file, "],\n \"warnings\": [");
    print_json_findings(file, verdict->findings + verdict->count, verdict->warning_count);
    (void)fprintf(file, "]}\n");
}

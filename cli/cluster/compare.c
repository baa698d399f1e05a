/* Compares the copies of one cluster, or the content of two clusters.
 *
 * Each node has a digest of its store, and remembers the digests after some earlier entries
 * (server/node/report/digests.h). So there is an entry after which all nodes can be compared, even
 * while clients write.
 *
 * These digests differ between clusters, since versions and hash keys differ. To compare clusters,
 * --content reads all keys and adds up their hashes, so that the order does not matter. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cluster/admin_client.h"
#include "cli/cluster/run.h"
#include "cli/keys/scan.h"
#include "cli/resp/pace.h"
#include "cli/resp/resp_client.h"
#include "cli/terminal/columns.h"
#include "kv/base/siphash.h"

/* -- Comparing the nodes of a cluster ---------------------------------------------------------- */

/* Returns the node's digest after the entry at `index`; size 0: the node does not know it. */
static struct survey_text digest_at(const struct survey_node *node, uint64_t index)
{
    struct survey_text marks = survey_find(node->status, "digests");
    char name[24];

    if (survey_number(node, "applied_index") == index)
        return survey_find(node->status, "digest");
    size_t size = (size_t)snprintf(name, sizeof name, "%" PRIu64 ":", index);
    for (const char *at = marks.bytes; at < marks.bytes + marks.size; at += strcspn(at, ",\n") + 1)
        if (strncmp(at, name, size) == 0)
            return (struct survey_text){ at + size, (int)strcspn(at + size, ",\n") };
    return (struct survey_text){ "", 0 };
}

static bool takes_part(const struct survey_node *node)
{
    return node->contact == SURVEY_ANSWERED && node->id != SURVEY_NO_ID &&
           survey_number(node, "applied_index") > 0;
}

static bool all_know(const struct survey *survey, uint64_t index)
{
    for (int i = 0; i < survey->count; i++)
        if (takes_part(&survey->nodes[i]) && digest_at(&survey->nodes[i], index).size == 0)
            return false;
    return index > 0;
}

/* Finds the highest index at which all nodes can be compared; 0: there is none. It looks only at
 * what the first node knows, since all must know it. */
static uint64_t find_index(const struct survey *survey)
{
    const struct survey_node *node = survey->nodes;

    while (node < survey->nodes + survey->count && !takes_part(node))
        node++;
    if (node == survey->nodes + survey->count)
        return 0;
    struct survey_text marks = survey_find(node->status, "digests");
    uint64_t best = survey_number(node, "applied_index");
    if (all_know(survey, best))
        return best;
    best = 0;
    for (const char *at = marks.bytes; at < marks.bytes + marks.size;
         at += strcspn(at, ",\n") + 1) {
        uint64_t index = strtoull(at, NULL, 10);
        if (index > best && all_know(survey, index))
            best = index;
    }
    return best;
}

static int print_comparison(const struct survey *survey, uint64_t index)
{
    static const struct column columns[] = { { "NODE", true, 0 },
                                             { "ADDRESS", false, 0 },
                                             { "DIGEST", false, 0 } };
    struct columns_rows rows;
    FILE *file = columns_begin(&rows);
    struct survey_text first = { "", 0 };
    char address[ADDRESS_TEXT_MAX];
    bool are_equal = true;
    int compared = 0;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        struct survey_text digest = { "not compared", 12 };
        if (takes_part(node)) {
            digest = digest_at(node, index);
            first = compared++ == 0 ? digest : first;
            are_equal &= digest.size == first.size &&
                         memcmp(digest.bytes, first.bytes, (size_t)digest.size) == 0;
        }
        (void)fprintf(file, "%" PRIu32 "\t%s\t%.*s\n", node->id,
                      address_text(&node->address, address), digest.size, digest.bytes);
    }
    columns_print(stdout, &rows, columns, 3, 0);
    if (compared > 1 || survey->count == 1)
        printf("%d %s after entry %" PRIu64 "\n", compared,
               compared == 1 ? "copy"
               : are_equal   ? "copies are equal"
                             : "copies are DIFFERENT",
               index);
    if (!are_equal)
        return CLI_NO;
    if (compared < survey->count)
        return cli_say(CLI_NOT_DONE, "%d of %d nodes could not be compared: see `raftkv status`",
                       survey->count - compared, survey->count);
    return CLI_DONE;
}

static int compare_copies(struct cli *cli)
{
    uint64_t deadline_ns = cli_deadline_ns(cli), index;
    struct survey survey;

    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    for (;;) {
        survey_take(cli, &survey);
        index = find_index(&survey);
        if (index != 0 || os_now_ns(cli->os) >= deadline_ns)
            break;
        survey_release(&survey);
        pace_retry();
    }
    code = index != 0
               ? print_comparison(&survey, index)
               : cli_say(CLI_NOT_DONE, "there is no entry after which all nodes can be compared: "
                                       "see `raftkv status`");
    survey_release(&survey);
    return code;
}

/* -- Comparing the content of clusters --------------------------------------------------------- */

struct content {
    uint64_t database, keys, sum;
};

/* Adds the hash of a key, or of an element, to the sum. It includes whether the key expires, but
 * not when: the time to live shrinks while this runs. */
static void add_item(void *context, const struct scan_item *item)
{
    /* the same for all clusters, so that their sums can be compared */
    static const struct siphash_key hash_key = { 0 };
    struct content *content = context;
    const uint64_t words[] = {
        siphash_bytes(&hash_key, item->key, item->key_size),
        siphash_bytes(&hash_key, item->value, item->value_size),
        item->ttl_ms >= 0,
        content->database,
        siphash_bytes(&hash_key, item->name, item->name_size),
        item->index,
    };

    content->keys += item->is_first;
    content->sum += siphash_words(&hash_key, words,
                                  item->type == SCAN_LIST     ? 6
                                  : item->type != SCAN_STRING ? 5
                                  : content->database == 0    ? 3
                                                              : 4);
}

static int sum_content(struct cli *cli)
{
    struct content content = { 0 };
    const struct scan keys = { .wants_values = true,
                               .is_polite = true,
                               .visit = add_item,
                               .context = &content,
                               .progress = "keys" };
    uint64_t counts[KV_DATABASES];
    char number[24];

    int code = resp_client_open(resp_client_of(cli));
    if (code == 0)
        code = resp_client_count_keys(resp_client_of(cli), counts);
    for (; code == 0 && content.database < KV_DATABASES; content.database++) {
        if (counts[content.database] == 0)
            continue;
        (void)snprintf(number, sizeof number, "%" PRIu64, content.database);
        cli->arguments.values[OPTION_DATABASE] = number;
        code = scan_keys(cli, &keys);
    }
    if (code == 0)
        printf("%016" PRIx64 ", keys: %" PRIu64 "\n", content.sum, content.keys);
    return code;
}

int run_hash(struct cli *cli)
{
    return cli_value(cli, OPTION_CONTENT) != NULL ? sum_content(cli) : compare_copies(cli);
}

/* The sources that are known by their hashes. */
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/script/state.h"

/* How many bytes are kept of loaded sources, and of others. Beyond that, those of the same kind that
 * were unused for longest are dropped. Clients expect that, and send the source again. */
#define LOADED_BYTES_MAX (4u << 20)
#define SEEN_BYTES_MAX (2u << 20)
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15) /* a good factor, if the seed is 0 */

struct known_source {
    struct known_source *next; /* in its bucket */
    struct list_link in_kind;
    uint64_t id;
    uint8_t hash[SHA1_TEXT_SIZE];
    uint32_t size;
    bool is_loaded;
    uint8_t bytes[];
};

void script_open_known(struct scripts *scripts)
{
    list_init(&scripts->known.loaded.sources);
    list_init(&scripts->known.seen.sources);
}

/* Returns the link to the source with this hash, or the last link of its bucket, which is NULL. The
 * factor is secret: it is easy to find scripts whose hashes begin alike. */
static struct known_source **find(struct scripts *scripts, const uint8_t *hash)
{
    const uint64_t digits = load_u64(hash) ^ load_u64(hash + 8) << 4;
    const uint64_t factor = (scripts->host.seed ^ GOLDEN_RATIO) | 1;
    struct known_source **link =
        &scripts->known.buckets[digits * factor >> (64 - KNOWN_BUCKET_BITS)];

    while (*link != NULL && memcmp((*link)->hash, hash, SHA1_TEXT_SIZE) != 0)
        link = &(*link)->next;
    return link;
}

static struct known_kind *kind_of(struct scripts *scripts, const struct known_source *source)
{
    return source->is_loaded ? &scripts->known.loaded : &scripts->known.seen;
}

static void note_use(struct scripts *scripts, struct known_source *source)
{
    list_remove(&source->in_kind);
    list_append(&kind_of(scripts, source)->sources, &source->in_kind);
}

static void drop(struct scripts *scripts, struct known_source *source)
{
    *find(scripts, source->hash) = source->next;
    kind_of(scripts, source)->bytes -= sizeof *source + source->size;
    list_remove(&source->in_kind);
    free(source);
}

static void shrink(struct scripts *scripts, const struct known_kind *kind, size_t bytes_max)
{
    while (kind->bytes > bytes_max)
        drop(scripts, CONTAINER_OF(kind->sources.next, struct known_source, in_kind));
}

static const char *add(struct scripts *scripts, const uint8_t *hash, const void *bytes, size_t size,
                       bool is_loaded)
{
    struct known_source *source = malloc(sizeof *source + size);

    if (source == NULL)
        return script_out_of_memory;
    *source = (struct known_source){ .id = ++scripts->known.last_id,
                                     .size = (uint32_t)size,
                                     .is_loaded = is_loaded };
    memcpy(source->hash, hash, SHA1_TEXT_SIZE);
    if (size > 0)
        memcpy(source->bytes, bytes, size);
    if (*find(scripts, hash) != NULL)
        drop(scripts, *find(scripts, hash));
    *find(scripts, hash) = source;
    note_use(scripts, source);
    kind_of(scripts, source)->bytes += sizeof *source + size;
    shrink(scripts, kind_of(scripts, source), is_loaded ? LOADED_BYTES_MAX : SEEN_BYTES_MAX);
    return NULL;
}

const char *scripts_learn(struct scripts *scripts, const void *source, size_t size, bool is_loaded)
{
    uint8_t hash[SHA1_TEXT_SIZE + 1];

    if (size > SCRIPT_SOURCE_MAX)
        return script_too_long;
    sha1_text(source, size, (char *)hash);
    struct known_source *known = *find(scripts, hash);
    if (known != NULL && (known->is_loaded || !is_loaded)) {
        note_use(scripts, known);
        return NULL;
    }
    const char *error = is_loaded ? script_check_source(scripts, source, size) : NULL;
    return error != NULL ? error : add(scripts, hash, source, size, is_loaded);
}

bool scripts_find(struct scripts *scripts, const struct kv_argument *hash,
                  struct known_script *found)
{
    uint8_t lower[SHA1_TEXT_SIZE];

    if (hash->size != SHA1_TEXT_SIZE)
        return false;
    struct known_source *source = *find(scripts, hash->bytes);
    if (source == NULL) {
        for (int i = 0; i < SHA1_TEXT_SIZE; i++)
            lower[i] = hash->bytes[i] >= 'A' && hash->bytes[i] <= 'F' ? hash->bytes[i] | 0x20
                                                                      : hash->bytes[i];
        source = *find(scripts, lower);
    }
    if (source == NULL)
        return false;
    note_use(scripts, source);
    *found =
        (struct known_script){ { source->bytes, source->size }, source->id, source->is_loaded };
    return true;
}

void scripts_forget(struct scripts *scripts)
{
    shrink(scripts, &scripts->known.loaded, 0);
    shrink(scripts, &scripts->known.seen, 0);
}

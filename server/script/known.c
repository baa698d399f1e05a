/* The sources that are known by their hashes. */
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/script/state.h"

/* How many bytes are kept of loaded sources, and of others. Beyond that, all of that kind are
 * dropped. Clients expect that, and send the source again. */
#define LOADED_BYTES_MAX (4u << 20)
#define SEEN_BYTES_MAX (2u << 20)
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15) /* a good factor, if the seed is 0 */

struct known_source {
    struct known_source *next; /* in its bucket */
    uint8_t hash[SHA1_TEXT_SIZE];
    uint32_t size;
    uint8_t bytes[];
};

/* By a secret factor: it is easy to find scripts whose hashes begin alike. */
static size_t bucket_of(const struct scripts *scripts, const uint8_t *hash)
{
    const uint64_t digits = load_u64(hash) ^ load_u64(hash + 8) << 4;

    return (size_t)(digits * ((scripts->host.seed ^ GOLDEN_RATIO) | 1) >> (64 - KNOWN_BUCKET_BITS));
}

static const struct known_source *find(const struct scripts *scripts, const struct known *known,
                                       const uint8_t *hash)
{
    const struct known_source *source = known->buckets[bucket_of(scripts, hash)];

    while (source != NULL && memcmp(source->hash, hash, SHA1_TEXT_SIZE) != 0)
        source = source->next;
    return source;
}

static const struct known_source *find_any(const struct scripts *scripts, const uint8_t *hash)
{
    const struct known_source *source = find(scripts, &scripts->loaded, hash);

    return source != NULL ? source : find(scripts, &scripts->seen, hash);
}

static void forget(struct known *known)
{
    for (size_t i = 0; i < 1u << KNOWN_BUCKET_BITS; i++) {
        while (known->buckets[i] != NULL) {
            struct known_source *source = known->buckets[i];
            known->buckets[i] = source->next;
            free(source);
        }
    }
    known->bytes = 0;
}

const char *scripts_learn(struct scripts *scripts, const void *bytes, size_t size, bool is_loaded)
{
    struct known *known = is_loaded ? &scripts->loaded : &scripts->seen;
    uint8_t hash[SHA1_TEXT_SIZE + 1];

    if (size > SCRIPT_SOURCE_MAX)
        return script_too_long;
    sha1_text(bytes, size, (char *)hash);
    if ((is_loaded ? find(scripts, known, hash) : find_any(scripts, hash)) != NULL)
        return NULL;
    const char *error = is_loaded ? script_check_source(scripts, bytes, size) : NULL;
    if (error != NULL)
        return error;

    struct known_source *source = malloc(sizeof *source + size);
    if (source == NULL)
        return script_out_of_memory;
    memcpy(source->hash, hash, SHA1_TEXT_SIZE);
    if (size > 0)
        memcpy(source->bytes, bytes, size);
    source->size = (uint32_t)size;
    if (known->bytes + sizeof *source + size > (is_loaded ? LOADED_BYTES_MAX : SEEN_BYTES_MAX))
        forget(known);
    known->bytes += sizeof *source + size;
    source->next = known->buckets[bucket_of(scripts, hash)];
    known->buckets[bucket_of(scripts, hash)] = source;
    return NULL;
}

bool scripts_find(struct scripts *scripts, const struct kv_argument *hash,
                  struct kv_argument *source)
{
    uint8_t lower[SHA1_TEXT_SIZE];

    if (hash->size != SHA1_TEXT_SIZE)
        return false;
    const struct known_source *found = find_any(scripts, hash->bytes);
    if (found == NULL) {
        for (int i = 0; i < SHA1_TEXT_SIZE; i++)
            lower[i] = hash->bytes[i] >= 'A' && hash->bytes[i] <= 'F' ? hash->bytes[i] | 0x20
                                                                      : hash->bytes[i];
        found = find_any(scripts, lower);
    }
    if (found != NULL)
        *source = (struct kv_argument){ found->bytes, found->size };
    return found != NULL;
}

void scripts_forget(struct scripts *scripts)
{
    forget(&scripts->loaded);
    forget(&scripts->seen);
}

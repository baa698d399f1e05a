#include "kv/base/siphash.h"

#include "kv/base/siphash_rounds.h"

/* Loads 8 bytes, little-endian. Written out so that every compiler makes a single load of it: with
 * some compilers a loop is half as fast. */
static inline uint64_t load_word(const uint8_t *bytes)
{
    return (uint64_t)bytes[0] | (uint64_t)bytes[1] << 8 | (uint64_t)bytes[2] << 16 |
           (uint64_t)bytes[3] << 24 | (uint64_t)bytes[4] << 32 | (uint64_t)bytes[5] << 40 |
           (uint64_t)bytes[6] << 48 | (uint64_t)bytes[7] << 56;
}

/* Loads the last 0 to 7 bytes of the input, little-endian. */
static inline uint64_t load_rest(const uint8_t *bytes, size_t size)
{
    uint64_t word = 0;
    for (size_t i = 0; i < size; i++)
        word |= (uint64_t)bytes[i] << 8 * i;
    return word;
}

/* Hashes the rest of the input and returns the result. `before`: bytes that were hashed already. */
static inline uint64_t finish(struct sip *s, size_t before, const uint8_t *bytes, size_t size)
{
    size_t whole = size / 8 * 8;
    for (size_t i = 0; i < whole; i += 8)
        sip_word(s, load_word(bytes + i));
    uint64_t rest = size > whole ? load_rest(bytes + whole, size - whole) : 0;
    return sip_end(s, rest, before + size);
}

uint64_t siphash_bytes(const struct siphash_key *key, const uint8_t *bytes, size_t size)
{
    struct sip s = sip_start(key);
    return finish(&s, 0, bytes, size);
}

uint64_t siphash_chunk(const struct siphash_key *key, uint64_t number, const uint8_t *bytes,
                       size_t size)
{
    struct sip s = sip_start(key);
    sip_word(&s, number);
    return finish(&s, sizeof(number), bytes, size);
}

uint64_t siphash_words(const struct siphash_key *key, const uint64_t *words, size_t count)
{
    struct sip s = sip_start(key);
    for (size_t i = 0; i < count; i++)
        sip_word(&s, words[i]);
    return sip_end(&s, 0, count * 8);
}

struct siphash_key siphash_key_derive(const uint8_t *bytes, uint64_t use)
{
    struct siphash_key root = {
        .k0 = load_word(bytes),
        .k1 = load_word(bytes + 8),
    };
    return (struct siphash_key){
        .k0 = siphash_words(&root, (uint64_t[]){ use, 0 }, 2),
        .k1 = siphash_words(&root, (uint64_t[]){ use, 1 }, 2),
    };
}

#include "kv/store/digest.h"

#include "kv/base/siphash_rounds.h"

struct siphash_key digest_key(const uint8_t *hash_key)
{
    return siphash_key_derive(hash_key, 3);
}

/* The digests of an item, a slot and the store hash different numbers of words, so one cannot be
 * mistaken for another. */

uint64_t digest_item(const struct siphash_key *key, const struct digest_item *item)
{
    struct sip s = sip_start(key);
    sip_word(&s, item->key_hash);
    sip_word(&s, (uint64_t)item->type << 48 | (uint64_t)item->key_size << 32 | item->value_size);
    sip_word(&s, item->value_hash);
    sip_word(&s, item->version);
    sip_word(&s, item->expires_ms);
    return sip_end(&s, 0, 5 * sizeof(uint64_t));
}

uint64_t digest_slot(const struct siphash_key *key, uint32_t slot, uint64_t slot_digest)
{
    const uint64_t words[2] = { slot, slot_digest };
    return siphash_words(key, words, 2);
}

uint64_t digest_whole(const struct siphash_key *key, const struct digest_whole *whole)
{
    uint64_t words[4 + 2 * KV_ALL_DATABASES] = { whole->slots[0], whole->last_version,
                                                 whole->clock_ms, (uint64_t)whole->unix_ms };
    size_t count = 4;

    for (uint32_t i = 1; i < KV_ALL_DATABASES; i++)
        if (whole->has_keys[i]) {
            words[count++] = i;
            words[count++] = whole->slots[i];
        }
    if (count == 4 && whole->unix_ms == 0)
        count = 3; /* without a Unix time, the released digest has 3 words */
    return siphash_words(key, words, count);
}

/* How a page of a tree is read. Private to tree.c and tree_search.c. */
#pragma once

#include "kv/base/bytes.h"
#include "kv/collection/tree.h"

#define BRANCH_SIZE ((uint32_t)sizeof(struct branch))

static inline struct branch *branch_at(const struct page *page, uint32_t i)
{
    return (struct branch *)(uintptr_t)(page->content + (size_t)i * BRANCH_SIZE);
}

static inline uint32_t last_branch(const struct page *page)
{
    return page->size / BRANCH_SIZE - 1;
}

static inline uint64_t key_of(const struct tree *tree, const uint8_t *bytes)
{
    struct kv_argument name;
    if (tree->order == BY_NAME)
        return string_hash(tree->pages, bytes);
    if (tree->order == BY_BYTES) {
        string_read(tree->pages, bytes, &name);
        return tree_name_key(tree, &name);
    }
    return bytes_load(bytes + string_size(bytes) + 1, 8);
}

/* The size of the first `count` elements at `bytes`. */
static inline uint32_t size_of_first(const struct tree *tree, const uint8_t *bytes, uint32_t count)
{
    uint32_t size = 0;
    for (; count > 0; count--)
        size += tree_size(tree, bytes + size);
    return size;
}

/* Ops from arbitrary bytes (kv/op/op.h). Whatever they are: nothing beyond them is read, a record that is accepted
 * encodes to the very bytes that it was read from, and the store executes it in bounded time and memory, with one
 * whole reply.
 *
 * Each input is tried as it is, as records of a log; and once more as a recipe for ops whose sizes agree, so that
 * the fuzzer gets past the checks. */
#include <assert.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/kv.h"
#include "tests/fuzz/fuzz.h"

#define VALUE_MAX 4096 /* of values that a recipe can make */

/* -- The store ---------------------------------------------------------------------------------- */

static void *take(void *context, size_t size)
{
    (void)context;
    void *memory = malloc(size);
    assert(memory != NULL);
    return memory;
}

static void *fit(void *context, void *memory, size_t size, size_t new_size)
{
    (void)context;
    (void)size;
    memory = realloc(memory, new_size);
    assert(memory != NULL);
    return memory;
}

static void give_back(void *context, void *memory, size_t size)
{
    (void)context;
    (void)size;
    free(memory);
}

/* Replies are a tree: every array has as many members as it has said. */
struct tree {
    int64_t open[8];
    int depth;
    uint32_t replies; /* whole ones */
    uint64_t sum;     /* of all bytes: the sanitizer sees each of them read */
};

static void on_element(void *context, const struct kv_reply *element)
{
    struct tree *tree = (struct tree *)context;
    for (uint32_t i = 0; i < element->size; i++)
        tree->sum += element->bytes[i];
    if (tree->depth > 0)
        tree->open[tree->depth - 1]--;
    if (element->type == KV_REPLY_ARRAY || element->type == KV_REPLY_MAP) {
        assert(tree->depth < 8 && element->number >= 0);
        tree->open[tree->depth++] =
            element->type == KV_REPLY_MAP ? 2 * element->number : element->number;
    }
    while (tree->depth > 0 && tree->open[tree->depth - 1] == 0)
        tree->depth--;
    tree->replies += tree->depth == 0;
}

static void execute(struct kv *kv, const struct kv_op *op)
{
    struct tree tree = { 0 };
    const struct kv_listener listener = { .on_reply = on_element, .context = &tree };
    struct kv_cost cost;

    kv_op_cost(kv, op, NULL, &cost);
    if (kv_op_is_write(op))
        kv_op_apply(kv, op, &listener);
    else
        kv_ask(kv, op, 0, &listener);
    assert(tree.replies == 1 && tree.depth == 0);
}

/* -- One input, in two ways --------------------------------------------------------------------- */

static void check_encoding(const struct kv_record *command, const uint8_t *bytes, size_t taken)
{
    uint8_t *again = (uint8_t *)malloc(taken);
    assert(again != NULL);
    assert(kv_record_size(command) == taken);
    assert(kv_record_encode(command, again) == taken);
    assert(memcmp(again, bytes, taken) == 0);
    free(again);
}

static void try_log(struct kv *kv, const uint8_t *bytes, size_t size)
{
    struct kv_record command;
    size_t taken;

    while ((taken = kv_record_decode(bytes, size, &command)) > 0) {
        assert(taken <= size);
        check_encoding(&command, bytes, taken);
        kv_apply(kv, &command, NULL);
        bytes += taken;
        size -= taken;
    }
}

/* The bytes that a recipe takes from its input, 0 when there are no more. */
struct recipe {
    const uint8_t *bytes;
    size_t size;
};

static struct kv_argument next_bytes(struct recipe *recipe, size_t size)
{
    size = size < recipe->size ? size : recipe->size;
    const struct kv_argument taken = { recipe->bytes, (uint32_t)size };
    recipe->bytes += size;
    recipe->size -= size;
    return taken;
}

static uint64_t next(struct recipe *recipe, size_t size)
{
    const struct kv_argument taken = next_bytes(recipe, size);
    return bytes_load(taken.bytes, taken.size); /* 8 at most */
}

/* Small ones, large ones, and the edges. */
static int64_t next_number(struct recipe *recipe)
{
    uint64_t kind = next(recipe, 1);
    return (int64_t)next(recipe, kind % 9) - (int64_t)(kind / 9 % 3);
}

static size_t add_op(struct recipe *recipe, uint8_t *bytes, int depth);

/* A key of a few, some bytes of the input, or an op within the op. */
static size_t add_argument(struct recipe *recipe, uint8_t *bytes, int depth)
{
    uint64_t kind = next(recipe, 1);
    uint8_t inner[8192];
    struct kv_argument argument = { inner, 0 };
    if (kind >= 192 && depth < 2)
        argument.size = (uint32_t)add_op(recipe, inner, depth + 1);
    else
        argument = next_bytes(recipe, kind < 96 ? kind % 2 : kind % 48);
    return kv_argument_encode(&argument, bytes);
}

/* None, or one, or any. */
static uint16_t next_options(struct recipe *recipe)
{
    uint64_t kind = next(recipe, 1);
    if (kind >= 224)
        return (uint16_t)next(recipe, 2);
    return (uint16_t)(kind < 112 ? 0u : 1u << kind % 14);
}

static size_t add_op(struct recipe *recipe, uint8_t *bytes, int depth)
{
    uint64_t opcode = next(recipe, 1);
    struct kv_op op = {
        .opcode = (enum kv_opcode)(opcode < 128 ? opcode % 20 : KV_OP_GET + opcode % 21),
        .options = next_options(recipe),
        .value_max = VALUE_MAX,
    };
    size_t size = KV_OP_HEADER_SIZE;
    for (int i = 0; i < 2; i++)
        op.numbers[i] = next(recipe, 1) % 2 == 0 ? 0 : next_number(recipe);
    for (uint64_t count = next(recipe, 1) % 5; op.count < count; op.count++) {
        if (size > 1500)
            break;
        size += add_argument(recipe, bytes + size, depth);
    }
    kv_op_encode(&op, bytes);
    return size;
}

static uint32_t carried_out; /* by recipes: are they any good? */

static void try_recipe(struct kv *kv, const uint8_t *bytes, size_t size)
{
    struct recipe recipe = { bytes, size };
    uint8_t room[16384];
    struct kv_op op;

    while (recipe.size > 0) {
        size_t op_size = add_op(&recipe, room, 0);
        uint8_t *exact = (uint8_t *)malloc(op_size);
        assert(exact != NULL);
        memcpy(exact, room, op_size);
        if (kv_op_decode(exact, op_size, &op)) {
            execute(kv, &op);
            carried_out++;
        }
        free(exact);
        kv_begin(kv, next(&recipe, 1));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct kv_allocator allocator = { .alloc = take, .resize = fit, .release = give_back };
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");

    try_log(kv, data, size);
    try_recipe(kv, data, size);
    kv_free(kv);
    return 0;
}

size_t fuzz_input(uint64_t *state, uint8_t *bytes)
{
    static uint32_t inputs;
    size_t size = fuzz_random(state) % 4000;
    bool is_sparse = fuzz_random(state) % 2 == 0;

    assert(inputs++ < 100 || carried_out >= inputs); /* or nothing is tested */
    for (size_t i = 0; i < size; i++) {
        uint64_t random = fuzz_random(state);
        bytes[i] = is_sparse && random >> 32 & 3 ? 0 : (uint8_t)random;
    }
    if (size > 0)
        bytes[0] = (uint8_t)(1 + fuzz_random(state) % 4); /* a command's type */
    return size;
}

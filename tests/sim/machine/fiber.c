#include "tests/sim/machine/fiber.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#define STACK_BYTES (8u << 20)
#define GUARD_BYTES (64u << 10)

/* NULL without the address sanitizer. */
__attribute__((weak)) void __sanitizer_start_switch_fiber(void **saved, const void *stack,
                                                          size_t size);
__attribute__((weak)) void __sanitizer_finish_switch_fiber(void *saved, const void **stack,
                                                           size_t *size);
__attribute__((weak)) void __asan_unpoison_memory_region(const volatile void *bytes, size_t size);

struct side {
    ucontext_t context;
    const void *stack;
    size_t stack_size;
};

/* It lies above its stack. */
struct fiber {
    struct side inside, outside;
    void (*body)(void *context);
    void *context;
};

#define MAPPED_BYTES (GUARD_BYTES + STACK_BYTES + sizeof(struct fiber))

static void arrive(void *saved, struct side *from)
{
    if (__sanitizer_finish_switch_fiber != NULL)
        __sanitizer_finish_switch_fiber(saved, &from->stack, &from->stack_size);
}

/* Not by swapcontext(), at which the sanitizer warns, and forgets what it knows of the stack. */
static void change_sides(struct side *from, struct side *to)
{
    void *saved = NULL;
    volatile int is_back = 0;

    if (__sanitizer_start_switch_fiber != NULL)
        __sanitizer_start_switch_fiber(&saved, to->stack, to->stack_size);
    (void)getcontext(&from->context);
    if (!is_back) {
        is_back = 1;
        (void)setcontext(&to->context);
    }
    arrive(saved, to);
}

/* makecontext() passes only numbers of this size. */
static void begin(uint32_t high, uint32_t low)
{
    struct fiber *fiber = (struct fiber *)(uintptr_t)((uint64_t)high << 32 | low);

    arrive(NULL, &fiber->outside);
    fiber->body(fiber->context);
    abort();
}

static void prepare(struct fiber *fiber)
{
    const uint64_t address = (uintptr_t)fiber;

    (void)getcontext(&fiber->inside.context);
    fiber->inside.context.uc_stack =
        (stack_t){ .ss_sp = (char *)fiber - STACK_BYTES, .ss_size = STACK_BYTES };
    makecontext(&fiber->inside.context, (void (*)(void))begin, 2, (uint32_t)(address >> 32),
                (uint32_t)address);
}

struct fiber *fiber_new(void (*body)(void *context), void *context)
{
    char *mapped =
        mmap(NULL, MAPPED_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (mapped == MAP_FAILED || mprotect(mapped, GUARD_BYTES, PROT_NONE) != 0)
        abort();
    struct fiber *fiber = (void *)(mapped + GUARD_BYTES + STACK_BYTES);
    fiber->inside.stack = mapped + GUARD_BYTES;
    fiber->inside.stack_size = STACK_BYTES;
    fiber->body = body;
    fiber->context = context;
    prepare(fiber);
    return fiber;
}

void fiber_free(struct fiber *fiber)
{
    if (fiber == NULL)
        return;
    char *stack = (char *)fiber - STACK_BYTES;
    if (__asan_unpoison_memory_region != NULL)
        __asan_unpoison_memory_region(stack, STACK_BYTES);
    (void)munmap(stack - GUARD_BYTES, MAPPED_BYTES);
}

void fiber_run(struct fiber *fiber)
{
    change_sides(&fiber->outside, &fiber->inside);
}

void fiber_yield(struct fiber *fiber)
{
    change_sides(&fiber->inside, &fiber->outside);
}

/* One mapping holds it all. The stack grows down, towards pages that cannot be touched:
 *
 *     guard | stack | struct os_stack
 *
 * AddressSanitizer is told of each switch. swapcontext() is not used, since the sanitizer prints a
 * warning at its first call. Valgrind takes a jump of the stack pointer by megabytes for a switch. */
#include "server/os/stack.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "server/os/os.h"

#ifdef __has_feature
#if __has_feature(address_sanitizer)
#define IS_SANITIZED
#endif
#endif
#if defined(__SANITIZE_ADDRESS__) || defined(IS_SANITIZED)
#include <sanitizer/asan_interface.h>
#define START_SWITCH __sanitizer_start_switch_fiber
#define FINISH_SWITCH __sanitizer_finish_switch_fiber
#define UNPOISON __asan_unpoison_memory_region
#else
#define START_SWITCH(frames, bottom, size) ((void)(frames), (void)(bottom), (void)(size))
#define FINISH_SWITCH(frames, bottom, size) ((void)(frames), (void)(bottom), (void)(size))
#define UNPOISON(bottom, size) ((void)(bottom), (void)(size))
#endif

#define GUARD_BYTES (256u << 10) /* more than any frame, and than any size of a page */
#define MAPPED_BYTES (GUARD_BYTES + OS_STACK_BYTES + sizeof(struct os_stack))

/* The function, or its caller. */
struct side {
    ucontext_t registers;
    const void *bottom;
    size_t size;
};

struct os_stack {
    struct side own, caller;
    void (*function)(void *context);
    void *context;
    bool has_returned;
};

/* Returns when the other side switches back. */
static void switch_to(struct side *from, struct side *to)
{
    volatile bool is_back = false;
    void *frames = NULL;

    START_SWITCH(&frames, to->bottom, to->size);
    if (getcontext(&from->registers) != 0)
        abort();
    if (!is_back) {
        is_back = true;
        (void)setcontext(&to->registers);
        abort();
    }
    FINISH_SWITCH(frames, &to->bottom, &to->size);
}

/* makecontext() passes only integers. */
static void enter(unsigned high, unsigned low)
{
    struct os_stack *stack = (struct os_stack *)(uintptr_t)((uint64_t)high << 32 | low);

    FINISH_SWITCH(NULL, &stack->caller.bottom, &stack->caller.size);
    stack->function(stack->context);
    stack->has_returned = true;
    START_SWITCH(NULL, stack->caller.bottom, stack->caller.size);
    (void)setcontext(&stack->caller.registers);
    abort();
}

static void prepare(struct os_stack *stack, uint8_t *bottom)
{
    const uint64_t address = (uintptr_t)stack;

    if (getcontext(&stack->own.registers) != 0)
        abort();
    stack->own.registers.uc_stack.ss_sp = bottom;
    stack->own.registers.uc_stack.ss_size = OS_STACK_BYTES;
    makecontext(&stack->own.registers, (void (*)(void))enter, 2, (unsigned)(address >> 32),
                (unsigned)address);
}

struct os_stack *stack_new(void (*function)(void *context), void *context)
{
    uint8_t *bytes = mmap(NULL, MAPPED_BYTES, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);

    if (bytes == MAP_FAILED)
        return NULL;
    if (mprotect(bytes, GUARD_BYTES, PROT_NONE) != 0) {
        (void)munmap(bytes, MAPPED_BYTES);
        return NULL;
    }
    struct os_stack *stack = (struct os_stack *)(void *)(bytes + GUARD_BYTES + OS_STACK_BYTES);
    *stack = (struct os_stack){
        .own = { .bottom = bytes + GUARD_BYTES, .size = OS_STACK_BYTES },
        .function = function,
        .context = context,
    };
    prepare(stack, bytes + GUARD_BYTES);
    return stack;
}

bool stack_run(struct os_stack *stack)
{
    switch_to(&stack->caller, &stack->own);
    return stack->has_returned;
}

void stack_pause(struct os_stack *stack)
{
    switch_to(&stack->own, &stack->caller);
}

void stack_free(struct os_stack *stack)
{
    if (stack == NULL)
        return;
    uint8_t *bottom = (uint8_t *)stack - OS_STACK_BYTES;
    UNPOISON(bottom, OS_STACK_BYTES); /* of frames that have not returned */
    (void)munmap(bottom - GUARD_BYTES, MAPPED_BYTES);
}

/* For runs that are many times slower than a plain one: under valgrind, or with sanitizers.
 *
 * Tests that try some 10,000 cases take a few seconds each, and minutes under valgrind. There
 * tests/meson.build sets RAFTKV_TEST_SHORT=n, and they try every n-th case: what valgrind looks for
 * is in the code paths, which these still walk. Unset, or 1, every case is tried.
 *
 *     client             an n-th of the reads of a mebibyte
 *     frame              every n-th changed byte
 *     kv_bounds          an n-th of the million keys, every n-th walk
 *     kv_databases       an n-th of the rounds
 *     kv_overlay         an n-th of the rounds
 *     kv_reload          every n-th seed
 *     kv_save            every n-th write to every key at every point
 *     kv_twin_op       every n-th seed
 *     os_linux           page faults are not counted, where valgrind has its own
 *     peer_bulk          every n-th thin link
 *     peer_window        every n-th thin link, every n-th seed
 *     raft_random        every n-th seed
 *     histcheck          every n-th random history, an n-th of the long ones
 *     sim_disk           every n-th history, every n-th set of cuts
 *     sim_scenarios      every third scenario; of a `for` that makes many worlds every n-th, and the last
 *     sim_text_client    every n-th seed
 *     storage            an n-th of the turns beside the twin
 *     storage_recover    every n-th offset of flips and cuts, every n-th subset of lost records
 *     storage_cache      as os_linux
 *     storage_crash      every n-th subset of sectors or sample of one, every n-th torn byte
 *     storage_cut        every n-th write, flush or change of names, every n-th seed
 *     storage_full       every n-th random life
 *     storage_heal       every n-th flipped byte
 *     storage_members    an n-th of the random lives
 *     storage_snapshot   every n-th flipped byte
 *     storage_verify     every n-th of the flipped bytes
 *     tls                an n-th of the bytes; keys are not renewed, and no crowd connects
 *
 * CK_TIMEOUT_MULTIPLIER, which libcheck puts on its own deadlines, goes on a test's deadlines too:
 * what never comes is found later, and what comes is awaited. */
#pragma once

#include <stdlib.h>

/* A whole number from the environment, 1 to 1000; 1 if it is not there. */
static inline unsigned slow_setting(const char *name)
{
    const char *text = getenv(name);
    unsigned long number = text == NULL ? 1 : strtoul(text, NULL, 10);
    return number >= 1 && number <= 1000 ? (unsigned)number : 1;
}

static inline unsigned test_stride(void)
{
    return slow_setting("RAFTKV_TEST_SHORT");
}

static inline unsigned test_patience(void)
{
    return slow_setting("CK_TIMEOUT_MULTIPLIER");
}

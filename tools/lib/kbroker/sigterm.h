/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: time to flush producers at SIGTERM. This is for interpreters, whose own signal
 * handlers run late or never. The library handles no signal unless it is asked to here.
 */
#ifndef _KBROKER_SIGTERM_H
#define _KBROKER_SIGTERM_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/**
 * kbroker_sigterm_defer() - let SIGTERM wake kbroker_sigterm_wait() before it ends the process
 * @seconds: the process is killed so long after the signal
 *
 * Call it once in a process. It does not apply to the children of fork().
 *
 * Return: 0; -EBUSY if the program handles or ignores SIGTERM; or an error of timer_create(2).
 */
int kbroker_sigterm_defer(uint32_t seconds);

/** kbroker_sigterm_wait() - wait for the SIGTERM that was deferred */
void kbroker_sigterm_wait(void);

/** kbroker_sigterm_kill_in() - after that wait, replace the time that the process has left */
void kbroker_sigterm_kill_in(uint32_t seconds);

/** kbroker_sigterm_deliver() - end the process by SIGTERM */
void kbroker_sigterm_deliver(void);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_SIGTERM_H */

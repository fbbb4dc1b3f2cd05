/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The event loop: it watches file descriptors, and calls a function for each one that is ready. */
#ifndef KBROKER_TLSD_LOOP_H
#define KBROKER_TLSD_LOOP_H

#include <stdbool.h>
#include <stdint.h>

/**
 * struct kt_source - a file descriptor that the loop watches
 * @fd: the descriptor; -1 if closed
 * @ready: called when it is ready, or has an error
 */
struct kt_source {
	int fd;
	void (*ready)(struct kt_source *source);
};

/** kt_loop_init() - create the epoll instance; returns 0 or a negative errno */
int kt_loop_init(void);
/** kt_loop_watch() - begin to watch for input (@out: for room to write); 0 or a negative errno */
int kt_loop_watch(struct kt_source *source, bool out);
/** kt_loop_change() - switch between watching for input and, with @out, for room to write */
void kt_loop_change(struct kt_source *source, bool out);
/** kt_loop_forget() - stop watching and drop pending events; the descriptor stays open */
void kt_loop_forget(struct kt_source *source);
/** kt_loop_run() - wait for events for at most @timeout_ms, and handle them */
void kt_loop_run(int timeout_ms);

#endif /* KBROKER_TLSD_LOOP_H */

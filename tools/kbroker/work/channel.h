/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The connection between the two parts of "kbroker-serve work" and "kbroker-serve transform".
 *
 * Inside, the usual loop has the devices, and a proxy in the place of its processes. On the host,
 * an agent starts the command of its own command line. It trusts nothing that comes from inside:
 * no message names a program, a file or a variable. When the connection ends, the agent kills the
 * commands, and the part inside exits like a worker that was killed.
 *
 * A process has one channel at most. Both ends have the same byte order.
 */
#ifndef KBROKER_TOOL_WORK_CHANNEL_H
#define KBROKER_TOOL_WORK_CHANNEL_H

#include <signal.h>
#include <stddef.h>
#include <stdint.h>

#define KB_CHANNEL_BODY_MAX	INT32_MAX

enum kb_channel_kind {
	/* From the proxy of "work" */
	KB_CHANNEL_START = 1,	/* the body is a job; KB_CHANNEL_STARTED is the answer */
	KB_CHANNEL_END,		/* end the slot's family; the number is its grace in ms */
	KB_CHANNEL_FREE,	/* forget the slot's command, which has ended */
	/* From its agent */
	KB_CHANNEL_STARTED,	/* the slot, or a negative errno in its place */
	KB_CHANNEL_EXITED,	/* the number is the waitpid() status of the slot's command */
	KB_CHANNEL_TERMINATED,	/* the same, after the agent has sent it a signal */
	KB_CHANNEL_ENDED,	/* the number tells how many KB_CHANNEL_END this answers */
	KB_CHANNEL_NO_READER,	/* the commands' output has lost its reader */
	/* From the proxy of "transform" */
	KB_CHANNEL_RUN,		/* the slot is the partition, and the number the most output */
	KB_CHANNEL_RUN_QUIET,	/* the same, but the command's messages are discarded */
	KB_CHANNEL_HALT,	/* end the run, if there still is one */
	/* From its agent, for each run: these two, the second of which only after a failure */
	KB_CHANNEL_OUTPUT,	/* the number is the duration in ms; the slot is 1 for a failure */
	KB_CHANNEL_FAULT,	/* the body is a struct kb_fault */
};

/**
 * struct kb_channel_head - the start of a message
 * @kind: enum kb_channel_kind
 * @slot: which command it concerns
 * @number: depends on @kind
 * @len: the bytes of its body
 */
struct kb_channel_head {
	uint32_t kind;
	int32_t slot;
	int64_t number;
	uint64_t len;
};

/**
 * struct kb_guest - how an agent reaches kbroker-serve
 * @start: starts the part inside, and a thread that passes on its messages and this process's
 *	signals; returns the descriptor of the channel, or -1 (reported)
 * @signals: how many signals have been passed on
 */
struct kb_guest {
	int (*start)(void);
	const volatile sig_atomic_t *signals;
};

/* Whether this process is the part inside */
bool kb_channel_is_inside(void);
/* Opens the channel inside. Call this before any thread is started. Returns 0 or an errno. */
int kb_channel_open_inside(void);
/* Opens it on the host. Returns KB_OK or KB_REFUSED (reported). */
int kb_channel_open(const struct kb_guest *guest);
int kb_channel_fd(void);

/* Adds a message, whose body follows with kb_channel_write(). Small ones wait for a flush. */
void kb_channel_put(struct kb_channel_head head);
void kb_channel_write(const void *bytes, size_t len);
void kb_channel_flush(void);

/* Whether bytes have been received already, for which poll() would wait in vain */
bool kb_channel_has_buffered(void);
/* These two flush and wait. On the host, they return false at the connection's end. */
bool kb_channel_get(struct kb_channel_head *head);
bool kb_channel_read(void *bytes, size_t len);
/* Reports a message that breaks the rules, and returns KB_REFUSED. */
int kb_channel_refuse(const struct kb_channel_head *head);

#endif /* KBROKER_TOOL_WORK_CHANNEL_H */

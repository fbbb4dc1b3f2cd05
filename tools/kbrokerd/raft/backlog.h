/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libraft expects a term or a vote to be on the disk when the call returns, which would stop the
 * loop while that disk hangs. So the promise log writes them in a thread. Meanwhile the backlog
 * keeps all that libraft writes or sends, and neither the disk nor a member sees another order.
 */
#ifndef _KBROKERD_RAFT_BACKLOG_H
#define _KBROKERD_RAFT_BACKLOG_H

#include <stdbool.h>

#include <raft.h>

/**
 * struct kbd_io_call - the arguments of a function of struct raft_io
 * @next: the next call in the backlog
 * @kind: which function it is
 * @append: request for entries, with its callback
 * @put: request for a snapshot, with its callback
 * @send: request for a message, with its callback
 * @index: the first entry that a truncation removes
 * @data: the entries or the snapshot
 * @count: number of entries, or of those that trail the snapshot
 * @message: the message
 */
struct kbd_io_call {
	struct kbd_io_call *next;
	enum { KBD_IO_APPEND, KBD_IO_TRUNCATE, KBD_IO_PUT, KBD_IO_SEND } kind;
	struct raft_io_append *append;
	struct raft_io_snapshot_put *put;
	struct raft_io_send *send;
	raft_index index;
	const void *data;
	unsigned int count;
	struct raft_message message;
};

/**
 * struct kbd_backlog - calls that wait for a term or a vote
 * @io: the first argument of the functions
 * @real: libraft's own functions
 * @holds: new calls have to wait
 * @messages: number of messages that wait
 * @first: the oldest call
 */
struct kbd_backlog {
	struct raft_io *io;
	const struct raft_io *real;
	bool holds;
	unsigned int messages;
	struct kbd_io_call *first;
};

/** kbd_backlog_call() - make @call now, or keep a copy; 0 or an error of libraft */
int kbd_backlog_call(struct kbd_backlog *backlog, const struct kbd_io_call *call);
/** kbd_backlog_release() - stop holding, and make the calls; 0 or an error of libraft */
int kbd_backlog_release(struct kbd_backlog *backlog);
/** kbd_backlog_cancel() - end the calls with RAFT_CANCELED */
void kbd_backlog_cancel(struct kbd_backlog *backlog);

#endif /* _KBROKERD_RAFT_BACKLOG_H */

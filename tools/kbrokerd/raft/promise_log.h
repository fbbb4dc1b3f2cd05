/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the daemon's promises (promise.h) outside its directory, in the broker's log directory. A vote or
 * acknowledgment is sent only after it is recorded there. So a daemon that starts from an old copy of its directory
 * notices that, and does not vote. A node without a broker keeps the file beside its Raft log, to detect truncation.
 *
 * The promise log wraps libraft's disk functions. Only raft.c uses it.
 */
#ifndef _KBROKERD_RAFT_PROMISE_LOG_H
#define _KBROKERD_RAFT_PROMISE_LOG_H

#include <stdbool.h>

#include <raft/uv.h>

#include "backlog.h"
#include "promise.h"

struct kbd_stored;

/**
 * struct kbd_promise_log_ops - functions that the promise log calls
 * @member: called for each other member in the Raft log, if that log turns out to be an old copy
 * @log: write a line to the daemon's log
 * @fail: a write that libraft takes for done has failed; does not return
 */
struct kbd_promise_log_ops {
	void (*member)(void *arg, const char *address);
	void (*log)(void *arg, const char *text);
	void (*fail)(void *arg, int rv);
};

/**
 * struct kbd_promise_log - the promises of one daemon
 * @io: libraft's I/O interface, with the promise log's wrappers
 * @disk: the original interface, with libraft's own functions
 * @loop: the daemon's loop
 * @ops: functions that it calls
 * @arg: their first argument
 * @dir: directory of the file; NULL disables the promise log
 * @owner: a word that names the cluster and the node, to recognize this daemon's lines
 * @self: the library's id of the daemon
 * @life: random number that identifies the daemon's directory (raft.h)
 * @fresh: @life is new, so the file's contents are ignored
 * @outdated: the log was an old copy
 * @failed: the last write failed
 * @made: the current term, vote and last acknowledged entry
 * @held: the last entry on the disk
 * @inherited: the last entry of earlier terms that no leader has replaced
 * @cuts: number of truncations
 * @next: index of the next entry
 * @first: entries and snapshots that are stored but not yet recorded in the file, oldest first
 * @last: end of that list
 * @work: the write that is running
 * @writing: @work is in progress
 * @noting: the promise that @work writes
 * @covers: number of items from @first on that @work covers
 * @err: result of @work
 * @rv: libraft's result for the term and the vote in @work
 * @running: the start is over, so the loop must not wait for the disk any more
 * @vote_due: the term, the vote or @inherited has changed since @work began
 * @noting_vote: @work writes these three
 * @noting_inherited: the value of @inherited for that
 * @saved: the term and the vote in libraft's files; @work owns it
 * @backlog: the calls that wait for @vote_due and @noting_vote
 * @closed: the library's function to call when everything is closed, or NULL
 */
struct kbd_promise_log {
	struct raft_io io;
	struct raft_io disk;
	uv_loop_t *loop;
	const struct kbd_promise_log_ops *ops;
	void *arg;
	const char *dir;
	char owner[64];
	raft_id self;
	u32 life;
	bool fresh;
	bool outdated;
	bool failed;
	struct kbd_promise made;
	u64 held;
	u64 inherited;
	unsigned int cuts;
	u64 next;
	struct kbd_stored *first, **last;
	uv_work_t work;
	bool writing;
	struct kbd_promise noting;
	unsigned int covers;
	int err;
	int rv;
	bool running;
	bool vote_due;
	bool noting_vote;
	u64 noting_inherited;
	struct kbd_promise saved;
	struct kbd_backlog backlog;
	raft_io_close_cb closed;
};

/**
 * kbd_promise_log_init() - wrap the functions in @promise_log->io, which raft_uv_init() has set up
 *
 * The caller has set all members from @loop to @fresh.
 */
void kbd_promise_log_init(struct kbd_promise_log *promise_log);

/** kbd_loaded_members() - decode the last change of the members among loaded entries; false if there is none */
bool kbd_loaded_members(const struct raft_entry *entries, size_t n_entries, struct raft_configuration *members);
/** kbd_loaded_free() - free what the library has loaded from the disk; @snapshot may be NULL */
void kbd_loaded_free(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t n_entries);

#endif /* _KBROKERD_RAFT_PROMISE_LOG_H */

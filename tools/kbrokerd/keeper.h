/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Notes the daemon's promises (promise.h) in a file outside its directory, in the directory
 * of the broker's logs. A promise reaches the other daemons only when it is noted there. So
 * a daemon that starts from an old copy of its directory finds out, and does not vote.
 * A witness has the file beside its log, where it reveals a log that has lost its end.
 *
 * The keeper stands between the Raft library and its functions for the disk. Only raft.c
 * has one.
 */
#ifndef _KBROKERD_KEEPER_H
#define _KBROKERD_KEEPER_H

#include <stdbool.h>

#include <raft/uv.h>

#include "promise.h"

struct kbd_stored;

/**
 * struct kbd_keeper_ops - functions that the keeper calls
 * @member: the log is an old copy; called for each other member that it names
 * @log: write a line to the daemon's log
 */
struct kbd_keeper_ops {
	void (*member)(void *arg, const char *address);
	void (*log)(void *arg, const char *text);
};

/**
 * struct kbd_keeper - the promises of one daemon
 * @io: the library's interface to the disk, with the keeper's functions
 * @disk: the same with the library's own functions
 * @loop: the daemon's loop
 * @ops: functions that it calls
 * @arg: their first argument
 * @dir: directory of the file; NULL: nothing is noted
 * @owner: whose promises they are: a word that names the cluster and the node
 * @self: the library's id of the daemon
 * @life: life of its directory
 * @fresh: the daemon has a new life: ignore what is in the file
 * @outdated: the log was an old copy
 * @failed: the last write failed
 * @made: the promises
 * @next: index of the next entry
 * @first: entries and snapshots that are stored but not noted, oldest first
 * @last: end of that list
 * @work: the write that is running
 * @writing: there is one
 * @noting: what it writes
 * @covers: how many of the list that covers
 * @err: its result
 * @closed: the library's function to call when everything is closed, or NULL
 */
struct kbd_keeper {
	struct raft_io io;
	struct raft_io disk;
	uv_loop_t *loop;
	const struct kbd_keeper_ops *ops;
	void *arg;
	const char *dir;
	char owner[64];
	raft_id self;
	u32 life;
	bool fresh;
	bool outdated;
	bool failed;
	struct kbd_promise made;
	u64 next;
	struct kbd_stored *first, **last;
	uv_work_t work;
	bool writing;
	struct kbd_promise noting;
	unsigned int covers;
	int err;
	raft_io_close_cb closed;
};

/**
 * kbd_keeper_init() - put the keeper in front of @keeper->io, which raft_uv_init() has set up
 *
 * The caller has set all members from @loop to @fresh.
 */
void kbd_keeper_init(struct kbd_keeper *keeper);

/** kbd_loaded_members() - decode the last change of the members among loaded entries; false if there is none */
bool kbd_loaded_members(const struct raft_entry *entries, size_t n_entries, struct raft_configuration *members);
/** kbd_loaded_free() - free what the library has loaded from the disk; @snapshot may be NULL */
void kbd_loaded_free(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t n_entries);

#endif /* _KBROKERD_KEEPER_H */

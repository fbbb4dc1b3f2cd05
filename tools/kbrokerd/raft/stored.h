/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Offline access to the files of the Raft log. The functions return 0, or -1 after a message on standard error.
 */
#ifndef _KBROKERD_RAFT_STORED_H
#define _KBROKERD_RAFT_STORED_H

#include "kbrokerd/net/link.h"
#include "kbrokerd/state/state.h"

/**
 * struct kbd_stored_member - a member of the Raft group
 * @id: node.id
 * @life: random number that identifies the member's directory (raft.h)
 * @voter: it votes
 * @address: address with which it has joined
 */
struct kbd_stored_member {
	s32 id;
	u32 life;
	bool voter;
	char address[KBD_DAEMON_ADDRESS_MAX + 1];
};

/**
 * struct kbd_stored_log - the contents of a log
 * @state: the state after all entries; nothing on the disk says whether the last ones were committed
 * @term: the latest term
 * @last: index of the last entry
 * @members: number of members
 * @member: the members after the last entry
 */
struct kbd_stored_log {
	struct kbd_state *state;
	u64 term;
	u64 last;
	unsigned int members;
	struct kbd_stored_member *member;
};

/* A log's @name is a directory relative to the working directory, which is the daemon's. */

/** kbd_stored_read() - read a log without changing it, also while its daemon runs */
int kbd_stored_read(const char *name, struct kbd_stored_log *log);
void kbd_stored_free(struct kbd_stored_log *log);
/** kbd_stored_copy() - copy a log durably; @to exists only once it is complete */
int kbd_stored_copy(const char *name, const char *to);
/** kbd_stored_empty() - remove the files of a log durably; its directory may be a link or a mount, and stays */
int kbd_stored_empty(const char *name);
/** kbd_stored_write() - fill an empty log with a snapshot of @state, in which @self is the only member */
int kbd_stored_write(const char *name, const struct kbd_state *state, u64 term, const struct kbd_identity *self);
/** kbd_stored_sync() - sync a directory */
int kbd_stored_sync(const char *path);

#endif /* _KBROKERD_RAFT_STORED_H */

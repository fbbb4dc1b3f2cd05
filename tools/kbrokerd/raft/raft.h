/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The log that the daemons of a cluster replicate. Only raft.c, its helpers and stored.c know which
 * Raft library is used.
 *
 * All calls and all callbacks run on the thread of one libuv loop. No callback
 * may call kbd_raft_stop(). The process ignores SIGPIPE.
 *
 * A Raft member is a node's directory, not the node: a node that loses its directory also loses the votes and entries
 * that it had acknowledged, and late messages from the time before must not count for the new one. So each directory
 * has a random number, its life, which is part of the id that the library uses.
 */
#ifndef _KBROKERD_RAFT_RAFT_H
#define _KBROKERD_RAFT_RAFT_H

#include <stdbool.h>
#include <stddef.h>

#include <linux/types.h>

struct kbd_raft;
struct raft_uv_transport;
struct uv_loop_s;

/* Limits of an entry's size in bytes, and of the proposed entries that wait to be applied */
#define KBD_RAFT_ENTRY_MAX	(1U << 20)
#define KBD_RAFT_WAITING_MAX	1024

#define KBD_RAFT_ELECTION_MS	250
#define KBD_RAFT_HEARTBEAT_MS	50

/** kbd_raft_id() - combine a node.id and its directory's life number into a libraft id; never 0 */
static inline u64 kbd_raft_id(s32 id, u32 life)
{
	return (u64)life << 32 | ((u32)id + 1);
}

/** kbd_raft_node() - extract the node.id from a libraft id */
static inline s32 kbd_raft_node(u64 id)
{
	return (s32)((u32)id - 1);
}

/**
 * struct kbd_raft_ops - functions that the log calls
 * @apply: apply a committed entry. @index increases; @token is the one that it was
 *	proposed with, or 0 if another daemon proposed it. Returns 0; after another
 *	result the process exits
 * @snapshot: encode the present state; the log frees it
 * @restore: replace the state with that of a snapshot; returns 0 or a negative errno, which is
 *	-EBADMSG if the snapshot is damaged
 * @lead: this daemon now leads and has applied all entries that were committed before;
 *	or it no longer leads, and its proposals may never be applied
 * @silent: called after @lead if the previous leader was silent: nothing was heard from
 *	@id for at least @silent_ms
 * @beat: a leader's heartbeat or entries have arrived, or this leader's heartbeats were due; must
 *	not call the log; may be NULL
 * @member: called for each other member in the log if the log is an old copy, before
 *	kbd_raft_start() returns -ESTALE
 * @superseded: this daemon is the only voter in its log, but the daemon at @address keeps leading a group that has it
 *   as a member. So this log has diverged after a restore from an old copy, and must not be used any more
 * @locate: the present address of a member, or NULL for the one that the log has; may be NULL
 * @log: write a line to the daemon's log
 * @failed: the log has failed, and the process exits next; in any thread; may be NULL
 */
struct kbd_raft_ops {
	int (*apply)(void *arg, u64 index, const void *entry, size_t len, u64 token);
	void (*snapshot)(void *arg, void **data, size_t *len);
	int (*restore)(void *arg, const void *data, size_t len);
	void (*lead)(void *arg, bool leads);
	void (*silent)(void *arg, s32 id, u64 silent_ms);
	void (*beat)(void *arg);
	void (*member)(void *arg, const char *address);
	void (*superseded)(void *arg, const char *address);
	const char *(*locate)(void *arg, s32 id, u32 life);
	void (*log)(void *arg, const char *text);
	void (*failed)(void *arg);
};

/**
 * struct kbd_raft_options - options of the log
 * @dir: directory of the log, which must exist
 * @id: node.id, 0 or more
 * @life: random number that identifies the directory; see the top of this file
 * @address: address for other daemons, "ADDRESS:PORT"
 * @election_ms: the daemon starts an election after one to two times this time without a
 *	leader; 0 for KBD_RAFT_ELECTION_MS
 * @snapshot_entries: number of entries between snapshots; 0 for the library's default
 * @bootstrap: create a cluster with this daemon as its only voter, unless the log exists
 * @promises: directory outside @dir for the promise log (promise_log.h), or NULL; must outlive the log
 * @cluster: name of the cluster, for the promise log; one word
 * @fresh: @life is new, so votes and entries that the promise log recorded earlier are ignored
 */
struct kbd_raft_options {
	const char *dir;
	s32 id;
	u32 life;
	const char *address;
	unsigned int election_ms;
	unsigned int snapshot_entries;
	bool bootstrap;
	const char *promises;
	const char *cluster;
	bool fresh;
};

/**
 * kbd_raft_start() - read the log and take part in elections
 * @transport: connections to other daemons; must outlive the log
 * @ops: must outlive the log
 * @error: filled with a message after an error
 *
 * Return: 0; -ESTALE if the log lacks a vote or an acknowledged entry, or -EBADMSG if it is damaged, so
 * that the daemon must join the cluster again as a new member; or another negative errno.
 */
int kbd_raft_start(struct uv_loop_s *loop, struct raft_uv_transport *transport,
		   const struct kbd_raft_options *options, const struct kbd_raft_ops *ops, void *arg,
		   struct kbd_raft **result, char *error, size_t error_size);

/** kbd_raft_there() - whether @dir holds the log of a daemon that was a member */
bool kbd_raft_there(const char *dir);

/** kbd_raft_stop() - stop and free the log; @done is called from the loop afterwards */
void kbd_raft_stop(struct kbd_raft *log, void (*done)(void *arg));

/**
 * kbd_raft_propose() - append an entry
 * @token: passed to @ops->apply with the entry; not 0
 *
 * Return: 0; -EREMOTE if this daemon does not lead; -EBUSY if too many entries wait;
 * -ENOSPC if the disks of most daemons are full; -EMSGSIZE; -ENOMEM. After other errors
 * the process exits.
 */
int kbd_raft_propose(struct kbd_raft *log, const void *entry, size_t len, u64 token);

/** kbd_raft_sync() - append an empty entry, unless one is pending; returns like kbd_raft_propose() */
int kbd_raft_sync(struct kbd_raft *log);
/** kbd_raft_waits_for_room() - whether the disk has been too full for a log segment ever since the start */
bool kbd_raft_waits_for_room(struct kbd_raft *log);
/** kbd_raft_stalled_ms() - for how long no pending write has ended; 0 on a full disk */
u64 kbd_raft_stalled_ms(struct kbd_raft *log);
/** kbd_raft_is_behind() - whether the leader has committed entries that this daemon lacks */
bool kbd_raft_is_behind(struct kbd_raft *log);
/** kbd_raft_stand_back() - while @back is set, stand for election only if nobody else wins */
void kbd_raft_stand_back(struct kbd_raft *log, bool back);
/** kbd_raft_last() - index of the last entry, committed or not */
u64 kbd_raft_last(struct kbd_raft *log);
/** kbd_raft_members_index() - index of the last membership change, or of the first entry */
u64 kbd_raft_members_index(struct kbd_raft *log);
/** kbd_raft_members_committed() - index of the last membership change known to be committed, or 0 */
u64 kbd_raft_members_committed(struct kbd_raft *log);
/** kbd_raft_votes_alone() - whether this daemon is the only voter */
bool kbd_raft_votes_alone(struct kbd_raft *log);
/** kbd_raft_committed() - index of the last entry that this daemon knows to be committed */
u64 kbd_raft_committed(struct kbd_raft *log);

/**
 * kbd_raft_transfer() - ask the voter @id to take over the leadership
 *
 * No entry can be proposed until that has succeeded, or has failed after an election timeout.
 *
 * Return: 0; -EBUSY if a transfer is in progress; -ENOENT if @id is no other voter; -EREMOTE.
 */
int kbd_raft_transfer(struct kbd_raft *log, s32 id);

/** enum kbd_raft_role - role of a member */
enum kbd_raft_role {
	KBD_RAFT_STANDBY,
	KBD_RAFT_VOTER,
	KBD_RAFT_SPARE,
};

/**
 * kbd_raft_add() - add a member, which does not vote at first
 * @done: called with 0, or with a negative errno as from kbd_raft_propose()
 *
 * Return: 0; -EBUSY if the members are being changed already; -EEXIST if a member has the
 * same id or address; or as kbd_raft_propose().
 */
int kbd_raft_add(struct kbd_raft *log, s32 id, u32 life, const char *address,
		 void (*done)(void *arg, int status), void *arg);

/** kbd_raft_assign() - change the role of a member; a future voter gets all entries first; -EALREADY, -ENOENT */
int kbd_raft_assign(struct kbd_raft *log, s32 id, enum kbd_raft_role role,
		    void (*done)(void *arg, int status), void *arg);

/**
 * kbd_raft_remove() - remove another member; returns -ENOENT if @id is no member
 *
 * The leader cannot remove itself (-EINVAL). If it lost its leadership before another member had that entry, it could
 * not stand for election, and would not vote for a member with a shorter log.
 */
int kbd_raft_remove(struct kbd_raft *log, s32 id, void (*done)(void *arg, int status), void *arg);

/**
 * struct kbd_raft_member - a member of the Raft group
 * @id: node.id
 * @life: random number that identifies the member's directory
 * @address: address for other daemons; valid until the loop continues
 * @joined_at: the address recorded in the Raft log; valid as long as @address
 * @role: its role
 * @stored: the last entry that the member has acknowledged; only the leader knows this and the following fields
 * @silent_ms: how long this leader has not heard from it
 * @answers: it has answered within two election timeouts
 * @up: the member answers, and keeps up with the leader's log
 */
struct kbd_raft_member {
	s32 id;
	u32 life;
	const char *address;
	const char *joined_at;
	enum kbd_raft_role role;
	u64 stored;
	u64 silent_ms;
	bool answers;
	bool up;
};

/** kbd_raft_member() - get the member at index @at; false if there are no more */
bool kbd_raft_member(struct kbd_raft *log, unsigned int at, struct kbd_raft_member *member);

/** kbd_raft_leader() - node.id of the leader, or -1; its address is valid until the loop continues */
s32 kbd_raft_leader(struct kbd_raft *log, const char **address);

#endif /* _KBROKERD_RAFT_RAFT_H */

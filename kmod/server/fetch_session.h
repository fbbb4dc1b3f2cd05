/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Incremental fetch sessions (KIP-227): the broker remembers which partitions
 * a consumer reads, so that a Fetch request names only what has changed.
 *
 * Each broker has a cache of bounded size. A session is used by one request at
 * a time, which owns its contents until kbr_fetch_session_end().
 */
#ifndef _KBR_SERVER_FETCH_SESSION_H
#define _KBR_SERVER_FETCH_SESSION_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/rbtree.h>
#include <linux/types.h>

#include "broker/partition.h"
#include "broker/waiter.h"
#include "broker/watch.h"

struct kbr_server;

/* A session checks all its partitions at least this often, and only the changed ones in between, ms */
#define KBR_SESSION_LOOK_MS	5000
/* A session that was idle for this long may be evicted for a new one, ms */
#define KBR_SESSION_IDLE_MS	120000

/**
 * struct kbr_fetch_part - one partition of a Fetch; fields marked "follower" or "consumer" apply only to that client
 * @node: in the list of a struct kbr_fetch_parts
 * @due: in kbr_fetch_parts.due, or empty
 * @behind: in kbr_fetch_parts.behind, or empty
 * @by_name: in the tree of a struct kbr_fetch_parts, by topic and index
 * @topic: a reference, or NULL while no topic has the name
 * @part: the partition, or NULL while it does not exist
 * @index: partition number
 * @leader_epoch: current leader epoch according to the client, or -1
 * @max_bytes: limit for this partition in one response
 * @offset: next offset to read
 * @last_epoch: leader epoch of the batch before @offset, or -1 if unknown
 * @synced: follower: end of the records on its disk, or -1 if not sent
 * @log_start: follower: its log start offset, or -1 if not sent
 * @cleaned: follower: offset up to which its log is compacted, or -1 if not sent
 * @history: follower: checksum of its history, or 0
 * @empty: follower: it has no record on its disk, although it may have sent an epoch
 * @by_id: the client identifies the topic by @id; @name is the id as text
 * @has_id: another broker sent the topic's id in addition to its name
 * @id: the topic's UUID, if @by_id or @has_id
 * @partition_epoch: follower, if @has_id: the newest partition epoch that it has applied
 * @nearest: consumer: node.id of the preferred read replica, or -1
 * @noted: follower: 0, or the error of kbr_replica_fetched() for this request
 * @defers: follower: it can wait for a new high watermark (broker/replica_defer.h)
 * @throttled: follower: it is catching up and gets no records now
 * @diverges: the client's log diverges from this one before @offset, so nothing is read
 * @diverging_epoch: if @diverges, the log's largest epoch that is not above @last_epoch
 * @diverging_end: if @diverges, the end offset of @diverging_epoch
 * @pos: cached position of @offset in the log
 * @mark: the partition's state before it was read, from which a waiter counts new bytes
 * @watched: entry in kbr_fetch_session.watch, which tracks the partitions that have changed
 * @watch: the request is woken when the high watermark exceeds this offset
 * @now: the partition's offsets (log start, high watermark, last stable) in the current response; -1 after an error
 * @told: @now of the previous response
 * @cleaned_now: follower: offset up to which all replicas are compacted, as the current response reports; or -1
 * @cleaned_told: @cleaned_now of the previous response
 * @producers_at: follower: the last offset for which it was sent the earlier producers, or 0
 * @slack: follower: how many committed records it may lack while the partition waits for a "turn", that is, for being
 *	among the few lagging partitions that may catch up at a time
 * @turn_end: follower: end offset of the partition's turn, until the follower has synced it; else 0
 * @sent_ms: follower: when it was sent records that it has not confirmed yet (monotonic), or 0
 * @sent_offset: follower: the first of these records
 * @turn: follower: the current response is this partition's turn
 * @waits: follower: the partition is @throttled because it waits for a turn
 * @served: the current response has records of this partition
 * @again: the next request must check this partition, too
 * @name: the topic's name, or its id as text
 */
struct kbr_fetch_part {
	struct list_head node;
	struct list_head due;
	struct list_head behind;
	struct rb_node by_name;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	s32 index;
	s32 leader_epoch;
	s32 max_bytes;
	s64 offset;
	s32 last_epoch;
	s64 synced;
	s64 log_start;
	s64 cleaned;
	u32 history;
	bool empty;
	bool by_id;
	bool has_id;
	u8 id[16];
	s32 partition_epoch;
	s32 nearest;
	int noted;
	bool defers;
	bool throttled;
	bool diverges;
	s32 diverging_epoch;
	s64 diverging_end;
	struct kbr_log_pos pos;
	struct kbr_waiter_mark mark;
	struct kbr_watch_entry watched;
	s64 watch;
	struct kbr_partition_bounds now;
	struct kbr_partition_bounds told;
	s64 cleaned_now;
	s64 cleaned_told;
	s64 producers_at;
	s64 slack;
	s64 turn_end;
	s64 sent_ms;
	s64 sent_offset;
	bool turn;
	bool waits;
	bool served;
	bool again;
	char name[];
};

/**
 * struct kbr_fetch_parts - partitions of a Fetch, or of a session
 * @list: all partitions, in the order in which they are served
 * @due: the partitions that the current request checks, in this order
 * @tree: all partitions by topic name and index
 * @count: length of @list
 * @behind: follower: the partitions that wait for a catch-up turn, in this order
 * @turn_ms: when the last turn began (kbr_clock_mono_ms())
 * @paused: a partition was removed during its turn, and none was added since
 * @link: follower: index of the connection ("link") that fetches these partitions
 * @links: follower: its number of links, or 0 if not sent
 */
struct kbr_fetch_parts {
	struct list_head list;
	struct list_head due;
	struct rb_root tree;
	unsigned int count;
	struct list_head behind;
	s64 turn_ms;
	bool paused;
	u8 link;
	u8 links;
};

void kbr_fetch_parts_init(struct kbr_fetch_parts *parts);
/** kbr_fetch_parts_free() - free all partitions, and leave @parts empty */
void kbr_fetch_parts_free(struct kbr_fetch_parts *parts);
/** kbr_fetch_parts_find() - find partition @index of topic @name; NULL if it is not in @parts */
struct kbr_fetch_part *kbr_fetch_parts_find(const struct kbr_fetch_parts *parts, const char *name,
					    s32 index);
/** kbr_fetch_parts_due() - make the current request check @fp */
static inline void kbr_fetch_parts_due(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp)
{
	if (list_empty(&fp->due))
		list_add_tail(&fp->due, &parts->due);
}

/** kbr_fetch_parts_add() - take ownership of the new partition @fp, which will be served last */
void kbr_fetch_parts_add(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp);

/**
 * kbr_fetch_turn_plan() - choose the lagging partitions that may catch up in the next response to follower @replica
 *
 * Return: ms until the turn in progress times out, or S64_MAX if there is none.
 */
s64 kbr_fetch_turn_plan(struct kbr_fetch_parts *parts, s32 replica);
/** kbr_fetch_turn_taken() - record that the lagging partition @fp was sent its catch-up records up to offset @end */
void kbr_fetch_turn_taken(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp, s64 end);

/**
 * struct kbr_fetch_view - request properties that a consumer's response depends on; no padding, for memcmp()
 * @conn: id of the connection
 * @cred: the client's credentials; only compared, not a reference
 * @rights: kbr_acls.generation
 * @version: API version of the request
 * @committed: the isolation level is read_committed
 */
struct kbr_fetch_view {
	unsigned long conn;
	const struct cred *cred;
	u32 rights;
	s16 version;
	u16 committed;
};

/**
 * struct kbr_fetch_session - one session
 * @ref: the cache holds one reference, and so does the request that uses the session
 * @rcu: for kfree_rcu()
 * @node: in the cache's list of consumer or follower sessions (cache's lock)
 * @by_id: in the cache's hash table, until the session is closed or evicted (cache's lock, RCU)
 * @cache: the server's cache
 * @id: session id, positive
 * @replica: node.id of the follower, or -1 for a consumer
 * @topic_ids: its requests name topics by their ids
 * @epoch: epoch that the next request must send; 0 while a request uses the session (acquire/release)
 * @next_epoch: value of @epoch after the current request
 * @charged: consumer: partitions charged to the cache, at least @parts.count (cache's lock, READ_ONCE)
 * @charged_at: when @charged last changed, in jiffies
 * @used: jiffies of the last request (READ_ONCE)
 * @created: creation time, in jiffies
 * @parts: the fetched partitions
 * @watch: tracks which of @parts have changed
 * @looked: when all of @parts were last checked (kbr_clock_mono_ms())
 * @view: consumer: properties of the previous request
 */
struct kbr_fetch_session {
	struct kref ref;
	struct rcu_head rcu;
	struct list_head node;
	struct hlist_node by_id;
	struct kbr_fetch_cache *cache;
	s32 id;
	s32 replica;
	bool topic_ids;
	s32 epoch;
	s32 next_epoch;
	unsigned int charged;
	unsigned long charged_at;
	unsigned long used;
	unsigned long created;
	struct kbr_fetch_parts parts;
	struct kbr_watch watch;
	s64 looked;
	struct kbr_fetch_view view;
};

/**
 * kbr_fetch_session_begin() - take exclusive use of session @id for a request with the session epoch @epoch
 *
 * Return: the session; ERR_PTR(-EBADF) for an unknown id; ERR_PTR(-EBADFD) for a wrong epoch or a session in use.
 */
struct kbr_fetch_session *kbr_fetch_session_begin(struct kbr_server *server, s32 id, s32 epoch);
/**
 * kbr_fetch_session_create() - create a session for @parts, in use by the caller
 *
 * @replica: node.id of the follower, or -1 for a consumer
 *
 * The session takes over the partitions. A follower always has room: the session replaces its link's previous one.
 *
 * Return: the session; NULL without memory or if nothing can be evicted, and then the caller keeps @parts.
 */
struct kbr_fetch_session *kbr_fetch_session_create(struct kbr_server *server,
						   struct kbr_fetch_parts *parts, s32 replica);
/** kbr_fetch_session_end() - release the session for its next request, and put the caller's reference */
void kbr_fetch_session_end(struct kbr_fetch_session *session);
/** kbr_fetch_session_close() - forget session @id, if there is one */
void kbr_fetch_session_close(struct kbr_server *server, s32 id);

/** kbr_fetch_session_add() - take ownership of the new partition @fp; -ENOSPC if the cache has no room for it */
int kbr_fetch_session_add(struct kbr_fetch_session *session, struct kbr_fetch_part *fp);
/** kbr_fetch_session_del() - remove @fp from the session and free it */
void kbr_fetch_session_del(struct kbr_fetch_session *session, struct kbr_fetch_part *fp);

/** kbr_fetch_sessions_forget() - free all sessions when the broker stops; no request may run any more */
void kbr_fetch_sessions_forget(struct kbr_server *server);

#endif /* _KBR_SERVER_FETCH_SESSION_H */

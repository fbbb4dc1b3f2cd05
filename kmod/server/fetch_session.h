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

/* A session's request looks at all partitions at least this often, else at changed ones only, ms */
#define KBR_SESSION_LOOK_MS	5000
/* A session that was not used for so long may be taken for a new one */
#define KBR_SESSION_IDLE_MS	120000

/**
 * struct kbr_fetch_part - one partition of a Fetch
 * @node: in the list of a struct kbr_fetch_parts
 * @due: in kbr_fetch_parts.due, or empty
 * @behind: in kbr_fetch_parts.behind, or empty
 * @by_name: in the tree of a struct kbr_fetch_parts, by topic and index
 * @topic: a reference, NULL while there is none of that name
 * @part: the partition, NULL while there is none
 * @index: its number
 * @leader_epoch: that the client believes in, -1 none
 * @max_bytes: of it in one answer
 * @offset: to be read next
 * @last_epoch: leader epoch of the batch before it, -1 not known
 * @synced: a follower's: what it has on its disk, -1 it does not say
 * @log_start: a follower's: where its log starts, -1 it does not say
 * @cleaned: a follower's: up to where its log is compacted, -1 it does not say
 * @by_id: the client names the topic by @id; @name is that as text
 * @has_id: another broker says which topic it means beside its name
 * @id: @by_id or @has_id: UUID of that topic
 * @partition_epoch: @has_id: a follower's: newest state of the partition that it has applied
 * @nearest: a consumer's: node.id of whom it should ask instead, -1 nobody
 * @noted: a follower's: what kbr_replica_fetched() said of this request
 * @throttled: a follower's: it catches up, and may have nothing now
 * @diverges: that batch is not in the log: nothing is read
 * @diverging_epoch: @diverges: the largest epoch up to that which the log has
 * @diverging_end: @diverges: where that ends
 * @pos: where that was found
 * @mark: taken before it was looked at
 * @watched: in a session
 * @watch: news are the high watermark above this offset
 * @now: what is told in the present answer; -1 at an error
 * @told: what the client was told in the last
 * @cleaned_now: a follower's: up to where all replicas are compacted, as the present answer
 *	says; -1 it does not
 * @cleaned_told: the same in the last one
 * @slack: a follower's: how many committed records it may lack while it waits for a turn
 * @turn_end: a follower's: where the records of its turn end, until it has synced them; else 0
 * @turn: a follower's: the present answer is its turn
 * @waits: a follower's: it is @throttled because it waits for a turn
 * @served: records of it are in the present answer
 * @again: the next request has to look at it, too
 * @name: the topic's name, or what stands for it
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
	bool by_id;
	bool has_id;
	u8 id[16];
	s32 partition_epoch;
	s32 nearest;
	int noted;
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
	s64 slack;
	s64 turn_end;
	bool turn;
	bool waits;
	bool served;
	bool again;
	char name[];
};

/**
 * struct kbr_fetch_parts - partitions of a Fetch, or of a session
 * @list: in the order in which they are served
 * @due: those that the present request looks at, in this order
 * @tree: the same by name
 * @count: of them
 * @behind: a follower's: those that wait for a turn, in this order (fetch_turns.c)
 * @turn_ms: when the last turn began (kbr_clock_mono_ms())
 * @paused: a partition has left during its turn, and none was added since
 * @link: a follower's: number of its link that fetches them
 * @links: a follower's: how many links it has; 0: it does not say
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
/** kbr_fetch_parts_free() - all of them */
void kbr_fetch_parts_free(struct kbr_fetch_parts *parts);
/** kbr_fetch_parts_find() - the one of that name and number, or NULL */
struct kbr_fetch_part *kbr_fetch_parts_find(const struct kbr_fetch_parts *parts, const char *name,
					    s32 index);
/** kbr_fetch_parts_due() - the present request looks at @fp */
static inline void kbr_fetch_parts_due(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp)
{
	if (list_empty(&fp->due))
		list_add_tail(&fp->due, &parts->due);
}

/** kbr_fetch_parts_add() - @fp, which is not among them, is taken over and served last */
void kbr_fetch_parts_add(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp);

/**
 * kbr_fetch_turn_plan() - before an answer to follower @replica: choose the partitions whose turn it is
 *
 * Return: ms after which the turn that is still under way ends; S64_MAX: none is.
 */
s64 kbr_fetch_turn_plan(struct kbr_fetch_parts *parts, s32 replica);
/** kbr_fetch_turn_taken() - the records of @fp below @end are sent in its turn */
void kbr_fetch_turn_taken(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp, s64 end);

/**
 * struct kbr_fetch_view - what the answer to a consumer depends on, besides the partitions; it has no padding
 * @conn: id of its connection
 * @cred: its credentials, only to be compared
 * @rights: kbr_acls.generation
 * @version: of the request
 * @committed: it reads committed records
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
 * @ref: the cache's, and the request's that uses it
 * @rcu: frees it
 * @node: in its cache: among the consumers' or the followers' (its lock)
 * @by_id: in its cache's table, until it is closed or evicted (its lock, RCU)
 * @cache: its server's
 * @id: positive
 * @replica: node.id of the follower whose it is, -1 a consumer's
 * @topic_ids: its requests name topics by their ids
 * @epoch: that the next request must have; 0 while a request uses it (acquire/release)
 * @next_epoch: @epoch after that request
 * @charged: a consumer's: partitions that count for it, at least those it has (cache's lock, READ_ONCE)
 * @charged_at: jiffies when that changed
 * @used: jiffies of the last request (READ_ONCE)
 * @created: jiffies
 * @parts: what is fetched
 * @watch: which of @parts have news
 * @looked: when all of @parts were looked at, ms (kbr_clock_mono_ms())
 * @view: a consumer's: who asked then, and how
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
 * kbr_fetch_session_begin() - use session @id for a request that says @epoch
 *
 * Return: the session, in use; ERR_PTR: -EBADF there is none of that id;
 * -EBADFD that is not its epoch, or another request uses it.
 */
struct kbr_fetch_session *kbr_fetch_session_begin(struct kbr_server *server, s32 id, s32 epoch);
/**
 * kbr_fetch_session_create() - a session of @parts, in use
 *
 * @replica: node.id of the follower that fetches, -1 a consumer
 *
 * Takes the partitions over. For a follower there is always room: its session takes
 * the place of the one that its link had.
 *
 * Return: the session; NULL: there is no room and nothing that may be evicted,
 * or no memory (@parts stay the caller's).
 */
struct kbr_fetch_session *kbr_fetch_session_create(struct kbr_server *server,
						   struct kbr_fetch_parts *parts, s32 replica);
/** kbr_fetch_session_end() - the request is through with it */
void kbr_fetch_session_end(struct kbr_fetch_session *session);
/** kbr_fetch_session_close() - forget session @id, if there is one */
void kbr_fetch_session_close(struct kbr_server *server, s32 id);

/** kbr_fetch_session_add() - @fp, which is not in it, is taken over; -ENOSPC: too many of all sessions */
int kbr_fetch_session_add(struct kbr_fetch_session *session, struct kbr_fetch_part *fp);
/** kbr_fetch_session_del() - take @fp out and free it */
void kbr_fetch_session_del(struct kbr_fetch_session *session, struct kbr_fetch_part *fp);

/** kbr_fetch_sessions_forget() - the broker stops: no request of it runs or will run */
void kbr_fetch_sessions_forget(struct kbr_server *server);

#endif /* _KBR_SERVER_FETCH_SESSION_H */

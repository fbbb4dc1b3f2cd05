/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Share sessions (KIP-932): the partitions that a member of a share group fetches from this broker,
 * and the jobs that it holds there. The principal is a part of a session's name, so a client finds
 * only its own sessions.
 *
 * A session ends with the connection that opened it last, but other connections may use it. It serves
 * one request at a time: a newer request displaces one that waits.
 */
#ifndef _KBR_SERVER_SHARE_SESSION_H
#define _KBR_SERVER_SHARE_SESSION_H

#include <linux/kref.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>

#include "base/client_memory.h"
#include "server/request.h"

#define KBR_SHARE_EPOCH_OPEN	0
#define KBR_SHARE_EPOCH_CLOSE	(-1)
/* Longest member id, as in Kafka */
#define KBR_SHARE_SESSION_MEMBER_MAX	36
/* Memory for the topics and partitions of all sessions of a broker */
#define KBR_SHARE_SESSIONS_BYTES_MAX	(64 << 20)

/** struct kbr_session_budget - usage of a limited resource, in total (@used) and per client (@by) */
struct kbr_session_budget {
	s64 used;
	struct kbr_client_memory by;
};

/**
 * struct kbr_share_sessions - the sessions of a server
 * @lock: protects the other fields, and each connection's list of sessions
 * @tree: sessions by name
 * @slots: number of sessions
 * @bytes: memory of the sessions' topics and partitions
 */
struct kbr_share_sessions {
	spinlock_t lock;
	struct rb_root tree;
	struct kbr_session_budget slots;
	struct kbr_session_budget bytes;
};

/**
 * struct kbr_session_part - a partition that a client has named; it need not exist
 * @node: in kbr_session_topic.tree
 * @turn: in kbr_session_topic.parts
 * @index: its number
 * @err: result of its last fetch
 * @ack_err: result of the current request's acknowledgements
 * @wanted: the client fetches this partition; otherwise it is freed after the current request
 * @acked: the current request has acknowledgements for it
 * @news: the response lists the partition even without records or an error
 * @served: the response has records of it
 */
struct kbr_session_part {
	struct rb_node node;
	struct list_head turn;
	s32 index;
	int err;
	int ack_err;
	bool wanted;
	bool acked;
	bool news;
	bool served;
};

/**
 * struct kbr_session_topic - a topic that a client has named; it need not exist
 * @node: in kbr_share_session.tree
 * @turn: in kbr_share_session.topics
 * @id: its UUID
 * @tree: its partitions by number
 * @parts: its partitions in the order in which they are served
 * @holder: owns the records that the session has acquired, or NULL; kept when partitions are removed from the session,
 *	so that their records can still be acknowledged
 * @topic: the topic; valid only while @holder is set
 * @err: result of kbr_share_session_resolve()
 * @store_err: result of storing the current request's acknowledgements; -ETIMEDOUT while that is pending
 */
struct kbr_session_topic {
	struct rb_node node;
	struct list_head turn;
	u8 id[16];
	struct rb_root tree;
	struct list_head parts;
	struct kbr_share_holder *holder;
	struct kbr_topic *topic;
	int err;
	int store_err;
};

/** struct kbr_session_name - the key of a session: group, member, principal, and the Unix user that it acts as */
struct kbr_session_name {
	struct kbr_str group;
	struct kbr_str member;
	struct kbr_str user;
	uid_t uid;
};

/**
 * struct kbr_share_session - one member's session; see the top of this file
 * @ref: the table holds one reference, and each request holds one
 * @table: the server's session table
 * @node: in @table
 * @of_conn: in kbr_conn.share_sessions
 * @ended: removed from the table and the connection; must acquire no jobs (READ_ONCE; written under the table's lock)
 * @name: points into @text
 * @payer: the client account that the session is charged to
 * @changed: woken when the session ends, or when @req is displaced
 * @lock: protects the fields below, and the topics and partitions
 * @epoch: epoch that the next request must send
 * @req: the current request, or NULL
 * @requests: number of requests that use the session: @req, and older ones that it displaced but that are still parked
 * @tree: its topics by id
 * @topics: its topics in the order in which they are served
 * @topics_count: length of @topics
 * @parts_count: number of partitions in all topics
 * @text: the bytes of @name
 */
struct kbr_share_session {
	struct kref ref;
	struct kbr_share_sessions *table;
	struct rb_node node;
	struct hlist_node of_conn;
	bool ended;
	struct kbr_session_name name;
	u16 payer;
	wait_queue_head_t changed;
	struct mutex lock;
	s32 epoch;
	const struct kbr_request *req;
	unsigned int requests;
	struct rb_root tree;
	struct list_head topics;
	unsigned int topics_count;
	unsigned int parts_count;
	char text[];
};

/**
 * kbr_share_session_enter() - make @req the current request of a session, which epoch 0 opens
 *
 * A session that is opened again forgets its partitions and keeps its jobs.
 * Return: 0 and @entered, or Kafka's error.
 */
s16 kbr_share_session_enter(struct kbr_request *req, const struct kbr_str *group, const struct kbr_str *member,
			    s32 epoch, struct kbr_share_session **entered);
/** kbr_share_session_leave() - detach @req from @session; @end also ends it, unless a newer request replaced @req */
void kbr_share_session_leave(struct kbr_share_session *session, const struct kbr_request *req, bool end);
/** kbr_share_sessions_end() - end the share sessions that @conn has opened, and release their acquired records */
void kbr_share_sessions_end(struct kbr_conn *conn);

/* Find or @add a session's topic or partition; NULL if missing or at a limit. The current request holds the lock. */
struct kbr_session_topic *kbr_share_session_topic(struct kbr_share_session *session, const u8 id[16], bool add);
struct kbr_session_part *kbr_share_session_part(struct kbr_share_session *session, struct kbr_session_topic *st,
						s32 index, bool add);
/** kbr_share_session_resolve() - open @st->holder and check access; sets @st->err to 0, -EIDRM, -EACCES or -ENOMEM */
void kbr_share_session_resolve(struct kbr_share_session *session, struct kbr_session_topic *st,
			       struct kbr_request *req);

#endif /* _KBR_SERVER_SHARE_SESSION_H */

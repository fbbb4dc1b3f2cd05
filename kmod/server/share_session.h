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

/** struct kbr_session_budget - the use of something limited, by all clients and by each */
struct kbr_session_budget {
	s64 used;
	struct kbr_client_memory by;
};

/**
 * struct kbr_share_sessions - the sessions of a server
 * @lock: guards the other fields, and which connection has a session
 * @tree: by name
 * @slots: their number
 * @bytes: the memory of their topics and partitions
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
 * @wanted: it is fetched; otherwise it is freed after the current request
 * @acked: the current request has acknowledgements for it
 * @news: the response names it even without records or an error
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
 * @parts: the same in the order of their turns
 * @holder: its jobs, or NULL; it outlasts the partitions, whose jobs can still be acknowledged
 * @topic: valid with @holder
 * @err: result of kbr_share_session_resolve()
 * @store_err: fate of the current request's acknowledgements; -ETIMEDOUT until they are stored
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
 * struct kbr_share_session - see the head of this file
 * @ref: the table holds one, and each request
 * @table: its server's
 * @node: in @table
 * @of_conn: in kbr_conn.share_sessions
 * @ended: it has left both, and must acquire nothing (READ_ONCE; written under the table's lock)
 * @name: points into @text
 * @payer: the client for which it counts
 * @changed: woken when it ends, or when @req is displaced
 * @lock: guards the rest, with topics and partitions
 * @epoch: of the next request
 * @req: the current request, or NULL
 * @requests: that one and the displaced ones, which may still wait on holders
 * @tree: its topics by id
 * @topics: the same in the order of their turns
 * @topics_count: how many
 * @parts_count: partitions of all of them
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
/** kbr_share_session_leave() - @req stops waiting; with @end the session ends, unless @req was displaced */
void kbr_share_session_leave(struct kbr_share_session *session, const struct kbr_request *req, bool end);
/** kbr_share_sessions_end() - end the sessions that @conn has opened, and release their jobs */
void kbr_share_sessions_end(struct kbr_conn *conn);

/* The current request calls these with the session's lock. With @add, NULL means that there is no room. */
struct kbr_session_topic *kbr_share_session_topic(struct kbr_share_session *session, const u8 id[16], bool add);
struct kbr_session_part *kbr_share_session_part(struct kbr_share_session *session, struct kbr_session_topic *st,
						s32 index, bool add);
/** kbr_share_session_resolve() - set @st->err: 0 it has a holder and may be read; -EIDRM; -EACCES; -ENOMEM */
void kbr_share_session_resolve(struct kbr_share_session *session, struct kbr_session_topic *st,
			       struct kbr_request *req);

#endif /* _KBR_SERVER_SHARE_SESSION_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The fetcher of a broker: its connections, called links, to the other brokers
 * of the cluster.
 *
 * The partitions that this broker follows at another one are spread over a few links,
 * each with its own fetch session. Device writes, device reads, messages about device
 * groups, quick and slow calls, transaction markers and questions about transactions each have a
 * link of their own, since responses come in order and the response to a Fetch may
 * take long.
 *
 * Lifetime: the fetcher is created when its broker first follows a partition
 * or has something to send, a link when there is something for its peer; all
 * end with kbr_fetcher_stop(). A partition belongs to at most one link, from
 * follow() to unfollow(), or until the number of links changes. Code that appends fetched records holds the link's
 * lock while it uses the partition.
 *
 * M1 and M5 are assumptions of tests/model/replication.pml.
 */
#ifndef _KBR_LINKS_FETCHER_H
#define _KBR_LINKS_FETCHER_H

#include <linux/kref.h>
#include <linux/ktime.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/net.h>
#include <linux/rcupdate.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/workqueue.h>

#include "base/backoff.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "codec/auth/peer_auth.h"
#include "codec/wire.h"
#include "devgroups/devgroup_cluster.h"
#include "forward/forward.h"

/* Requests that are sent before the first is answered: one waits for records, one tells of a sync */
#define KBR_LINK_FETCHES_MAX	2
/* API keys whose versions a link knows */
#define KBR_LINK_KEYS		48
/* A frame before the leader has proved to be one, bytes */
#define KBR_LINK_GREETING_MAX	4096

/**
 * struct kbr_fetcher - the links of one broker
 * @ref: the broker holds one until the stop, each call of a hook one
 * @rcu: it is freed by
 * @broker: no reference: kbr_fetcher_stop() comes before it ends
 * @wq: works of the links
 * @spread_lock: which link has which partition, and kbr_link.spread; outer to @lock and the links' locks
 * @lock: @links while one is added, @dead; outer to the links' locks
 * @links: one of each kind a peer, and further ones that fetch; they stay until the stop (RCU)
 * @dead: nothing is followed any more (READ_ONCE; written under @lock)
 */
struct kbr_fetcher {
	struct kref ref;
	struct rcu_head rcu;
	struct kbr_broker *broker;
	struct workqueue_struct *wq;
	struct mutex spread_lock;
	struct mutex lock;
	struct list_head links;
	bool dead;
};

/* How soon it is tried again after the first failure, ms; doubled up to replica.fetch.backoff.ms */
#define KBR_LINK_RETRY_MS	20

/**
 * struct kbr_link_part - one partition that is followed
 *
 * kbr_replicas.fetched points to it. All without another word belongs to the link's @lock.
 *
 * @node: in kbr_link.parts
 * @news: in kbr_link.news, or empty (kbr_link.news_lock)
 * @removed: it is not followed any more (kbr_link.news_lock)
 * @waiting: in kbr_link.waiting while @backoff.waits, or empty
 * @rcu: it is freed by
 * @link: its link
 * @part: no reference: unfollow() comes before it ends
 * @in_session: the leader knows it
 * @offset: fetch offset that was told last
 * @synced: synced end that was told last
 * @cleaned: up to where its log is compacted, as told last
 * @epoch: leader epoch that was told last
 * @partition_epoch: partition epoch that was told last
 * @since: correlation id of the Fetch since which @offset has never gone back: what
 *	answers an older one is of a log that was cut meanwhile
 * @backoff: when it may be fetched again, after the leader refused it or while it is throttled
 */
struct kbr_link_part {
	struct list_head node;
	struct list_head news;
	struct list_head waiting;
	struct rcu_head rcu;
	struct kbr_link *link;
	struct kbr_partition *part;
	bool removed;
	bool in_session;
	s64 offset;
	s64 synced;
	s64 cleaned;
	s32 epoch;
	s32 partition_epoch;
	s32 since;
	struct kbr_backoff backoff;
};

struct kbr_call;
struct kbr_link;

/**
 * struct kbr_link_ops - what a link is for
 * @what: what it does, for the log: "<broker>: <what> broker <id>"
 * @versions: ask which versions of Kafka's requests the peer serves
 * @waits: does something wait to be sent to @peer? An idle connection is kept, a broken one
 *	replaced only then.
 * @wanted: instead of @waits: is a connection needed, or worth keeping?
 * @put: append the next request to link->out, if one is due; true: there is one
 * @take: the frame of an answer; may change it. 0; -EPROTO it is not the answer to
 *	what was asked
 * @next_retry: jiffies until something that waits may be sent, or -1; NULL: the link is woken
 *	when there is something
 * @closed: the connection is gone, nothing is answered any more
 * @report: tell the peer's state (kbr_cluster_peer_report()); NULL: another link does
 *
 * Context: its work.
 */
struct kbr_link_ops {
	const char *what;
	bool versions;
	bool (*waits)(struct kbr_broker *broker, s32 peer);
	bool (*wanted)(struct kbr_link *link);
	bool (*put)(struct kbr_link *link);
	int (*take)(struct kbr_link *link, void *buf, size_t len);
	long (*next_retry)(struct kbr_link *link);
	void (*closed)(struct kbr_link *link);
	void (*report)(struct kbr_link *link);
};

enum kbr_link_state {
	KBR_LINK_IDLE,		/* no connection */
	KBR_LINK_CONNECTING,
	KBR_LINK_HANDSHAKE,	/* SaslHandshake sent */
	KBR_LINK_HELLO,		/* hello sent */
	KBR_LINK_PROVING,	/* mac sent */
	KBR_LINK_ASKING,	/* it has proved all; the answer to ApiVersions is due */
	KBR_LINK_READY,
};

/**
 * struct kbr_spread - the links that fetch from one leader (kbr_fetcher.spread_lock)
 * @count: those of @link that get partitions (READ_ONCE elsewhere)
 * @link: by their numbers; NULL: it was never needed
 * @topic: of the partition that was followed last; only compared
 * @index: of that partition
 * @turn: number of the link that got it
 */
struct kbr_spread {
	u8 count;
	struct kbr_link *link[KBR_FETCH_LINKS_MAX];
	const struct kbr_topic *topic;
	u32 index;
	u8 turn;
};

/* kbr_link.flags */
#define KBR_LINK_NEWS	0	/* something may be worth telling the leader */
#define KBR_LINK_RESET	1	/* the leader's session knows many partitions that are followed no more */
#define KBR_LINK_ANEW	2	/* the peer, or what is known of it, has changed: connect anew */

/**
 * struct kbr_link - the way to one leader
 *
 * All without another word belongs to @work, which runs once at a time.
 *
 * @node: in kbr_fetcher.links
 * @fetcher: its fetcher
 * @ops: what it is for
 * @peer: node.id of the leader
 * @first: link number 0 of those that fetch from @peer; itself for all other kinds; never changes
 * @spread: in @first: all of them
 * @number: its place among them; never changes
 * @allowed: how many of them the peer takes, as it said when this one connected
 * @work: does everything
 * @flags: KBR_LINK_* bits
 * @lock: @parts, @waiting and @gone, and held while a partition of them is touched
 * @parts: followed partitions
 * @count: of them (READ_ONCE elsewhere)
 * @listed: those that the leader's session has
 * @waiting: those that may not be fetched now
 * @gone: partitions that the leader is to take out of its session
 * @gone_count: of them
 * @news_lock: @news; nothing is taken inside
 * @news: partitions of which the next Fetch may have to tell
 * @sock_lock: over each call of the socket, and over @closed; nothing is taken
 *	inside but the socket's locks
 * @sock: the socket; NULL: none (@sock_lock)
 * @closed: no socket is made any more (@sock_lock)
 * @wish: id under which the daemon is asked for an encrypted socket; 0: it is not, or has
 *	answered (READ_ONCE; written under @sock_lock)
 * @tls: this connection is the daemon's; changes only while there is no socket
 * @plain_next: the daemon could not connect: try once without it, if that is allowed
 * @data_ready: the socket's own callback
 * @state_change: likewise
 * @write_space: likewise
 * @state: enum kbr_link_state
 * @proof: what both have said
 * @epoch: broker epoch of ours that was proved
 * @newest: newest version that the peer serves, by API key
 * @out: requests that are being sent
 * @sent: bytes of @out that were sent
 * @correlation: of the last request
 * @in_flight: requests that are not answered yet
 * @head: size of the next frame, as far as it came
 * @head_len: bytes of @head
 * @frame: what came of the frame under way, or NULL
 * @frame_len: its length
 * @frame_room: bytes allocated
 * @frame_got: bytes that came
 * @session: id of the fetch session, 0 none
 * @session_epoch: that the next Fetch has; 0: it lists all partitions
 * @opening: the Fetch in flight lists all partitions, its answer has the session
 * @looked: when some of @parts were last looked at without news, ms (kbr_clock_mono_ms())
 * @moved: when something was last sent or came (ktime_get())
 * @backoff: when it may be connected again
 * @stats: what netlink is told
 * @route: forwards: what is on its way
 * @update: device groups: what was said last and is not answered, or NULL
 * @asked: reads: &struct kbr_remote_request that are not answered, oldest first
 * @call: calls: the one under way, with a reference, or NULL
 * @msgs: transactions: &struct kbr_txn_msg that are not answered
 */
struct kbr_link {
	struct list_head node;
	struct kbr_fetcher *fetcher;
	const struct kbr_link_ops *ops;
	s32 peer;
	struct kbr_link *first;
	struct kbr_spread spread;
	u8 number;
	u8 allowed;
	struct delayed_work work;
	unsigned long flags;
	struct mutex lock;
	struct list_head parts;
	unsigned int count;
	unsigned int listed;
	struct list_head waiting;
	struct list_head gone;
	unsigned int gone_count;
	spinlock_t news_lock;
	struct list_head news;
	struct mutex sock_lock;
	struct socket *sock;
	bool closed;
	u64 wish;
	bool tls;
	bool plain_next;
	void (*data_ready)(struct sock *sk);
	void (*state_change)(struct sock *sk);
	void (*write_space)(struct sock *sk);
	enum kbr_link_state state;
	struct kbr_proof proof;
	s64 epoch;
	s16 newest[KBR_LINK_KEYS];
	struct kbr_wire_writer out;
	size_t sent;
	s32 correlation;
	unsigned int in_flight;
	__be32 head;
	unsigned int head_len;
	u8 *frame;
	size_t frame_len;
	size_t frame_room;
	size_t frame_got;
	s32 session;
	s32 session_epoch;
	bool opening;
	s64 looked;
	ktime_t moved;
	struct kbr_backoff backoff;
	struct kbr_peer_stats stats;
	struct kbr_forward_route route;
	struct kbr_devgroup_update *update;
	struct list_head asked;
	struct kbr_call *call;
	struct list_head msgs;
};

/* fetcher.c */
/** kbr_fetcher_spread() - give the leader of @link as many links as it should have now; from the link's work */
void kbr_fetcher_spread(struct kbr_link *link);

/* link.c */
/** kbr_link_create() - a link to @peer without a connection; NULL on -ENOMEM */
struct kbr_link *kbr_link_create(struct kbr_fetcher *fetcher, const struct kbr_link_ops *ops,
				 s32 peer);
/** kbr_link_kick() - have its work look what there is to do; any context */
void kbr_link_kick(struct kbr_link *link);
/** kbr_link_take_socket() - the daemon's answer to wish @id, NULL: it cannot connect; false: too late */
bool kbr_link_take_socket(struct kbr_link *link, u64 id, struct socket *sock);
/** kbr_link_abort() - close its socket now and for good; waits for nothing else */
void kbr_link_abort(struct kbr_link *link);
/** kbr_link_free() - end and free it; may sleep */
void kbr_link_free(struct kbr_link *link);

/* link_part.c */
/** kbr_link_add() - fetch @part from now on; no other link does */
struct kbr_link_part *kbr_link_add(struct kbr_link *link, struct kbr_partition *part);
/** kbr_link_remove() - after it returns the link does not touch @part; nothing if it is not in it */
void kbr_link_remove(struct kbr_link *link, struct kbr_partition *part);
/** kbr_link_remove_all() - the link ends */
void kbr_link_remove_all(struct kbr_link *link);
/** kbr_link_find_locked() - the entry of @part, or NULL; with link->lock */
struct kbr_link_part *kbr_link_find_locked(struct kbr_link *link, const struct kbr_partition *part);
/** kbr_link_part_news() - the next Fetch looks at @lp; any context but interrupts */
void kbr_link_part_news(struct kbr_link_part *lp);
/** kbr_link_take_news() - one of those partitions, which is none of them any more; or NULL */
struct kbr_link_part *kbr_link_take_news(struct kbr_link *link);
/** kbr_link_part_wait() - fetch @lp no more for @ms, and let the leader forget it */
void kbr_link_part_wait(struct kbr_link_part *lp, unsigned int ms);
/** kbr_link_wake_parts() - partitions whose wait is over are news */
void kbr_link_wake_parts(struct kbr_link *link);
/** kbr_link_put_forgotten() - append the partitions that the leader is to take out of its session */
void kbr_link_put_forgotten(struct kbr_link *link);
/** kbr_link_keep_gone() - @part is listed again: it is not among them */
void kbr_link_keep_gone(struct kbr_link *link, const struct kbr_partition *part);
/** kbr_link_drop_gone() - the leader's session ends, and with it what it was to forget */
void kbr_link_drop_gone(struct kbr_link *link);

/* fetch.c */
/**
 * kbr_link_put_fetch() - append the next Fetch to link->out
 * @always: though there is nothing to tell
 *
 * Return: true: there is one.
 */
bool kbr_link_put_fetch(struct kbr_link *link, bool always);
/**
 * kbr_link_take_fetch() - an answer: append what came, truncate what diverges
 * @buf: the frame behind its size; changed in place
 *
 * Return: 0; -EPROTO it is not the answer to what was asked.
 */
int kbr_link_take_fetch(struct kbr_link *link, void *buf, size_t len);
extern const struct kbr_link_ops kbr_fetch_ops;

/* forward.c */
extern const struct kbr_link_ops kbr_forward_ops;

/* remote.c */
extern const struct kbr_link_ops kbr_remote_ops;

/* devgroup.c */
extern const struct kbr_link_ops kbr_devgroup_ops;

/* call.c */
extern const struct kbr_link_ops kbr_call_ops;
extern const struct kbr_link_ops kbr_slow_call_ops;

/* txn.c */
extern const struct kbr_link_ops kbr_txn_marker_ops;
extern const struct kbr_link_ops kbr_txn_question_ops;

/* greet.c */
/** kbr_link_greet() - append the first request of a connection to link->out; 0 or -errno */
int kbr_link_greet(struct kbr_link *link);
/** kbr_link_take_greeting() - the answer to what was said last: say the next; 0 or -errno */
int kbr_link_take_greeting(struct kbr_link *link, const void *buf, size_t len);
/** kbr_link_begin_request() - head of a request; its end is kbr_link_end_request() with what this returned */
size_t kbr_link_begin_request(struct kbr_link *link, s16 key, s16 version);
void kbr_link_end_request(struct kbr_link *link, size_t at);
/** kbr_link_speaks() - does the peer serve @version of @key? For links that ask (kbr_link_ops.versions) */
bool kbr_link_speaks(const struct kbr_link *link, s16 key, s16 version);

#endif /* _KBR_LINKS_FETCHER_H */

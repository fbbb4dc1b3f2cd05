/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The fetcher of a broker: its connections, called links, to the other brokers of the cluster.
 *
 * The partitions that this broker follows at one leader are spread over a few links, each with its own fetch
 * session. Device writes, device reads, device group messages, quick calls, slow calls, transaction markers and
 * transaction queries each have their own link, since responses arrive in order and a Fetch response may take long.
 *
 * Lifetime: the fetcher is created when its broker first follows a partition or has a request to send, and a link
 * when it is first needed; kbr_fetcher_stop() frees them all. A partition belongs to at most one link, from
 * follow() to unfollow(), or until the number of links changes. Code that appends fetched records holds the link's
 * lock while it uses the partition.
 *
 * H1 and H5 are assumptions of tests/static/model/replication.pml.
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
#include "remote/forward.h"

/* Fetches in flight per link: the first waits for records, and a second can report the follower's fsync meanwhile */
#define KBR_LINK_FETCHES_MAX	KBR_REPLICA_FETCHES_MAX
/* Size limit for a response before the peer has authenticated, bytes */
#define KBR_LINK_GREETING_MAX	4096

/**
 * struct kbr_fetcher - the links of one broker
 * @ref: held by the broker until it stops, and by each running kbr_fetcher_ops function
 * @rcu: for kfree_rcu()
 * @broker: the owner; no reference is held, since kbr_fetcher_stop() runs before the broker is freed
 * @wq: runs the links' work items
 * @spread_lock: guards the assignment of partitions to links, and kbr_link.spread; outer to @lock and the links' locks
 * @lock: guards additions to @links, and @dead; outer to the links' locks
 * @links: one link of each kind per peer, plus additional fetch links; freed only at the stop (RCU)
 * @dead: the fetcher is stopping, and no link may be added or used (READ_ONCE; written under @lock)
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

/* Delay before the first retry, ms; it doubles with each failure, up to replica.fetch.backoff.ms */
#define KBR_LINK_RETRY_MS	20

/**
 * struct kbr_link_part - a partition that a link fetches
 *
 * kbr_replicas.fetched points to this struct. kbr_link.lock guards the members, unless stated otherwise.
 *
 * @node: in kbr_link.parts
 * @news: in kbr_link.news while the next Fetch must check the partition for changes, or empty (kbr_link.news_lock)
 * @removed: the partition is no longer followed (kbr_link.news_lock)
 * @waiting: in kbr_link.waiting while @backoff.waits, or empty
 * @rcu: for kfree_rcu()
 * @link: the link that fetches the partition
 * @part: the partition; no reference is held, since unfollow() runs before it is freed
 * @in_session: the partition is in the leader's fetch session
 * @defers: the next or the last Fetch lets the leader defer the high watermark
 * @offset: fetch offset last sent to the leader
 * @start: log start last sent to the leader
 * @save: the run of kbr_link.save that saves a new log start, or 0
 * @synced: offset up to which the log is on disk, as last sent to the leader
 * @cleaned: offset up to which the log is compacted, as last sent to the leader
 * @history: checksum of the history, as last sent to the leader
 * @last_epoch: epoch of the last record, as last sent to the leader
 * @epoch: leader epoch last sent to the leader
 * @partition_epoch: partition epoch last sent to the leader
 * @since: correlation id of the Fetch since which @offset has never decreased and @epoch has not changed; responses to
 *	older requests are outdated, and are ignored
 * @error: 0, or why the last response for the partition could not be applied
 * @backoff: when the partition may be fetched again, after an error or while it is throttled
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
	bool defers;
	s64 offset;
	s64 start;
	u64 save;
	s64 synced;
	s64 cleaned;
	s64 history;
	s32 last_epoch;
	s32 epoch;
	s32 partition_epoch;
	s32 since;
	int error;
	struct kbr_backoff backoff;
};

struct kbr_call;
struct kbr_link;

/**
 * struct kbr_link_ops - the callbacks that define a kind of link
 * @what: the link's activity, for the kernel log: "<broker>: <what> broker <id>"
 * @steady: responses never stop, so the receive buffer can be kept until a later one frees it
 * @waits: are requests pending for @peer? Only then is a broken connection reopened; an idle one stays open.
 * @wanted: used instead of @waits: should a connection be opened, or kept open?
 * @put: append the next request to link->out, if one is due; returns true if it appended one
 * @take: handle a response frame, which it may modify; returns 0, or -EPROTO if the response does not match the request
 * @next_retry: jiffies until a delayed request may be sent, or -1; NULL if kbr_link_kick() is called for every request
 * @closed: the connection has closed, so requests in flight will get no response
 * @report: publish the peer's state with kbr_cluster_peer_report(); NULL if another link does that
 *
 * Context: the link's work.
 */
struct kbr_link_ops {
	const char *what;
	bool steady;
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
	KBR_LINK_HELLO,		/* SaslAuthenticate with the client's hello sent */
	KBR_LINK_PROVING,	/* SaslAuthenticate with the client's MAC sent */
	KBR_LINK_READY,
};

/**
 * struct kbr_spread - the links that fetch from one leader (kbr_fetcher.spread_lock)
 * @count: number of entries in @link that are assigned partitions (READ_ONCE elsewhere)
 * @link: indexed by kbr_link.number; NULL if that link was never needed
 * @topic: topic of the partition that was assigned last; only compared, never dereferenced
 * @index: index of that partition
 * @turn: number of the link that got that partition
 */
struct kbr_spread {
	u8 count;
	struct kbr_link *link[KBR_FETCH_LINKS_MAX];
	const struct kbr_topic *topic;
	u32 index;
	u8 turn;
};

/* kbr_link.flags */
#define KBR_LINK_NEWS	0	/* a partition has changed, so a Fetch may be due */
#define KBR_LINK_RESET	1	/* start a new fetch session, to drop partitions that are no longer followed */
#define KBR_LINK_RECONNECT	2	/* the peer's or this broker's registration has changed: reconnect */

/**
 * struct kbr_link - one connection to another broker
 *
 * Unless stated otherwise, only @work accesses the members, and it never runs concurrently with itself.
 *
 * @node: in kbr_fetcher.links
 * @fetcher: the fetcher that owns the link
 * @ops: the kind of link
 * @peer: node.id of the other broker
 * @first: fetch link number 0 for @peer; the link itself for all other kinds; never changes
 * @spread: all fetch links for @peer; valid only in @first
 * @number: index in @first->spread; never changes
 * @allowed: number of fetch links that the peer accepts, as it announced during authentication
 * @work: runs the state machine: connects, sends and receives
 * @save: saves the log starts, while @work goes on fetching
 * @saves: runs of @save that have begun (@lock)
 * @flags: KBR_LINK_* bits
 * @lock: guards @parts, @waiting and @gone; also held while the link uses one of its partitions
 * @parts: followed partitions
 * @count: number of entries in @parts (READ_ONCE elsewhere)
 * @listed: number of partitions in the leader's fetch session
 * @waiting: partitions that are backing off or throttled
 * @gone: partitions that the next Fetch removes from the leader's session
 * @gone_count: number of entries in @gone
 * @news_lock: guards @news; innermost
 * @news: partitions that may have changed, which the next Fetch checks
 * @sock_lock: held for each socket call, and guards @closed; only the socket's own locks nest inside
 * @sock: the socket; NULL: none (@sock_lock)
 * @closed: the link is shut down and must not create another socket (@sock_lock)
 * @wish: id of the pending request to the user-space daemon for a TLS socket, or 0 (READ_ONCE; written under
 *	@sock_lock)
 * @tls: the connection uses a TLS socket from the daemon; changes only while there is no socket
 * @plain_next: the TLS connection failed, so try plaintext once, if that is allowed
 * @data_ready: the socket's original sk_data_ready
 * @state_change: the socket's original sk_state_change
 * @write_space: the socket's original sk_write_space
 * @state: enum kbr_link_state
 * @proof: the ids, epochs and nonces that both sides exchanged for authentication
 * @epoch: this broker's epoch, with which the connection authenticated
 * @out: requests that are being sent
 * @sent: bytes of @out that were sent
 * @correlation: correlation id of the last request
 * @in_flight: requests that are not answered yet
 * @head: size prefix of the next frame, possibly incomplete
 * @head_len: bytes of @head received
 * @frame: buffer for the frame being received, or NULL
 * @frame_len: the frame's total length
 * @frame_room: bytes allocated
 * @frame_got: bytes received
 * @frame_needed: when a frame last filled more than a quarter of @frame (ktime_get())
 * @session: id of the fetch session, 0 none
 * @session_epoch: session epoch for the next Fetch; 0 makes it a full Fetch, which lists all partitions
 * @opening: a full Fetch is in flight, whose response will carry the session id
 * @looked: time of the last periodic check of @parts, ms (kbr_clock_mono_ms())
 * @syncing: the next Fetch waits until then for the sync of the last response's records
 * @eager: until then no Fetch waits for a sync, since records with flush.policy=async have come
 * @moved: time of the last progress on the connection, for timeouts (ktime_get())
 * @backoff: when the link may reconnect
 * @stats: statistics for netlink
 * @route: on a link that forwards device writes: the batches in flight
 * @update: on a link for consumer groups of /dev readers: the message in flight, or NULL
 * @asked: on a link for device reads: the &struct kbr_remote_request in flight, oldest first
 * @call: on a link for calls (remote/call.h): the call in flight, with a reference, or NULL
 * @msgs: on a link for transaction markers or queries: the &struct kbr_txn_msg in flight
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
	struct work_struct save;
	u64 saves;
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
	ktime_t frame_needed;
	s32 session;
	s32 session_epoch;
	bool opening;
	s64 looked;
	struct kbr_backoff syncing;
	struct kbr_backoff eager;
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
/** kbr_fetcher_create() - a fetcher without links, for @broker->fetcher; NULL on -ENOMEM */
struct kbr_fetcher *kbr_fetcher_create(struct kbr_broker *broker);
/** kbr_fetcher_spread() - adjust the number of fetch links to the leader of @link; called from the link's work */
void kbr_fetcher_spread(struct kbr_link *link);

/* link.c */
/** kbr_link_create() - a link to @peer without a connection; NULL on -ENOMEM */
struct kbr_link *kbr_link_create(struct kbr_fetcher *fetcher, const struct kbr_link_ops *ops,
				 s32 peer);
/** kbr_link_kick() - run the link's work as soon as possible; any context */
void kbr_link_kick(struct kbr_link *link);
/** kbr_link_take_socket() - take the daemon's socket (NULL if it failed) for request @id; false if @id is stale */
bool kbr_link_take_socket(struct kbr_link *link, u64 id, struct socket *sock);
/** kbr_link_abort() - close the link's socket and forbid new ones, without waiting for the link's work */
void kbr_link_abort(struct kbr_link *link);
/** kbr_link_free() - close and free @link; may sleep */
void kbr_link_free(struct kbr_link *link);

/* link_part.c */
/** kbr_link_add() - start fetching @part, which must not belong to any link */
struct kbr_link_part *kbr_link_add(struct kbr_link *link, struct kbr_partition *part);
/** kbr_link_remove() - stop fetching @part, if @link has it; afterwards the link no longer touches @part */
void kbr_link_remove(struct kbr_link *link, struct kbr_partition *part);
/** kbr_link_remove_all() - remove all partitions from a link that is being freed */
void kbr_link_remove_all(struct kbr_link *link);
/** kbr_link_find_locked() - the entry of @part, or NULL; with link->lock */
struct kbr_link_part *kbr_link_find_locked(struct kbr_link *link, const struct kbr_partition *part);
/** kbr_link_part_news() - have the next Fetch check @lp for changes; not from interrupt context */
void kbr_link_part_news(struct kbr_link_part *lp);
/** kbr_link_take_news() - dequeue the next partition that may have changed since the last Fetch, or return NULL */
struct kbr_link_part *kbr_link_take_news(struct kbr_link *link);
/** kbr_link_part_wait() - pause fetching @lp for @ms, and remove it from the leader's session */
void kbr_link_part_wait(struct kbr_link_part *lp, unsigned int ms);
/** kbr_link_wake_parts() - have the next Fetch check the partitions whose backoff or throttling has ended */
void kbr_link_wake_parts(struct kbr_link *link);
/** kbr_link_put_forgotten() - encode link->gone as the Fetch request's forgotten topics, and empty the list */
void kbr_link_put_forgotten(struct kbr_link *link);
/** kbr_link_keep_gone() - take @part off the partitions to drop from the fetch session, as a Fetch lists it again */
void kbr_link_keep_gone(struct kbr_link *link, const struct kbr_partition *part);
/** kbr_link_drop_gone() - free the list of partitions to drop from the fetch session, because the session ends */
void kbr_link_drop_gone(struct kbr_link *link);

/* fetch.c */
/** kbr_link_save_work() - save the log starts that a leader has raised, and then report them */
void kbr_link_save_work(struct work_struct *work);
/**
 * kbr_link_put_fetch() - append the next Fetch to link->out
 * @always: send a Fetch even if no partition has changed
 *
 * Return: true if a request was appended.
 */
bool kbr_link_put_fetch(struct kbr_link *link, bool always);
/**
 * kbr_link_take_fetch() - handle a Fetch response: append its records, and truncate logs that diverge
 * @buf: the frame after its size prefix; modified in place
 *
 * Return: 0; -EPROTO if the response does not match the request; or the response's top-level error.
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
/** kbr_link_take_greeting() - handle a response during authentication, and send the next request; 0 or -errno */
int kbr_link_take_greeting(struct kbr_link *link, const void *buf, size_t len);
/** kbr_link_begin_request() - append a request header; pass the returned position to kbr_link_end_request() */
size_t kbr_link_begin_request(struct kbr_link *link, s16 key, s16 version);
void kbr_link_end_request(struct kbr_link *link, size_t at);

#endif /* _KBR_LINKS_FETCHER_H */

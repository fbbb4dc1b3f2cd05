/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The server of a broker, its listeners and its connections, for the files of
 * kmod/server.
 *
 * Lifetime: the server is created with the broker's first listener and ends
 * with kbr_server_ops.stop, which waits until no connection is left. The
 * server and each connection hold a reference on the listener. Only a
 * connection's own work frees the connection; to end one, set its flag and
 * queue the work.
 */
#ifndef _KBR_SERVER_SERVER_H
#define _KBR_SERVER_SERVER_H

#include <linux/kref.h>
#include <linux/mutex.h>
#include <linux/net.h>
#include <linux/spinlock.h>
#include <linux/timer.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>

#include "auth/plain.h"
#include "auth/quota.h"
#include "auth/scram.h"
#include "base/client_memory.h"
#include "base/ktls.h"
#include "broker/broker.h"
#include "broker/server_ops.h"
#include "codec/auth/peer_auth.h"
#include "server/init.h"
#include "server/refused.h"
#include "server/request.h"
#include "server/share_session.h"

/*
 * When memory is short, connections that hold some and have hardly moved for so
 * long are closed, and requests that wait for so long are answered, ms
 */
#define KBR_STALL_MS	10000
/*
 * A client whose address holds less than this part of queued.max.request.bytes is served until that
 * many times the limit is in use. The others stop at three times, or at twice and one large frame or reply
 */
#define KBR_MODEST_PART		16
#define KBR_MODEST_SHARE	4

/**
 * struct kbr_strangers - connections that have still to authenticate; see strangers.c
 * @list: oldest first
 * @count: how many
 * @of_holder: the same, by &kbr_conn.holder
 */
struct kbr_strangers {
	struct list_head list;
	unsigned int count;
	unsigned int of_holder[KBR_HOLDERS];
};

/**
 * struct kbr_server - the network side of one broker
 * @ref: the broker's table holds one until the stop, each look from netlink one
 * @broker: a reference
 * @wq: works of listeners and connections
 * @lock: listeners, and what says that the server ends; over making and
 *	closing sockets; outer to the sockets' locks and to @conns' lock
 * @listeners: by rising id (@lock; handlers read it under @conns' lock, which a change takes, too)
 * @listeners_count: how many (@lock)
 * @listener_last: last id given (@lock)
 * @draining: nothing new is accepted or received (READ_ONCE; written under @lock)
 * @dead: all sockets are closed, nothing is answered any more (likewise)
 * @conns: connections by id; with its spinlock held a connection that is in it
 *	stays there and may be kicked
 * @conn_last: last id given (@conns' lock)
 * @conns_count: connections that exist
 * @strangers: those that may have to give way (@conns' lock)
 * @gone: told when @conns_count reaches 0
 * @sweep: closes what is idle
 * @sweep_at: jiffies of its next run (READ_ONCE)
 * @bytes: what frames and replies hold, as far as the connections have reported it
 * @holdings: the same, by the address of the client
 * @starved: connections that @bytes keeps from receiving
 * @tls_at: jiffies when its TLS daemon was last there (@sweep)
 * @tls: it has, or had, a listener or a connection with TLS (READ_ONCE; written under @lock)
 * @sasl: likewise, one whose clients must authenticate
 * @hasher: passwords that wait for the TLS daemon; a reference
 * @share_sessions: of share consumers
 * @fetch_cache: its fetch sessions; NULL before the first (READ_ONCE)
 */
struct kbr_server {
	struct kref ref;
	struct kbr_broker *broker;
	struct workqueue_struct *wq;
	struct mutex lock;
	struct list_head listeners;
	unsigned int listeners_count;
	u32 listener_last;
	bool draining;
	bool dead;
	struct xarray conns;
	unsigned long conn_last;
	atomic_t conns_count;
	wait_queue_head_t gone;
	struct delayed_work sweep;
	unsigned long sweep_at;
	atomic64_t bytes;
	atomic_t starved;
	unsigned long tls_at;
	bool tls;
	bool sasl;
	struct kbr_hasher *hasher;
	struct kbr_client_memory holdings;
	struct kbr_strangers strangers;
	struct kbr_share_sessions share_sessions;
	struct kbr_fetch_cache *fetch_cache;
};

/**
 * struct kbr_listener - one listening socket
 * @ref: the server's list holds one, each connection one
 * @node: in kbr_server.listeners
 * @server: its server
 * @id: rising, never 0
 * @params: with the port that it got
 * @exposed: see kbr_listener_is_exposed()
 * @sock: the socket; NULL: closed, or the TLS daemon accepts (@server->lock)
 * @data_ready: the socket's own callback
 * @report: how the TLS daemon, which has the socket then, says that it is (@server->lock)
 * @accept: takes connections
 * @cred_lock: guards @cred
 * @cred: whom clients act as, or NULL: not made yet
 * @connections: open connections
 * @accepted: see struct kbr_listener_info
 * @refused: likewise
 * @malformed: likewise
 */
struct kbr_listener {
	struct kref ref;
	struct list_head node;
	struct kbr_server *server;
	u32 id;
	struct kbr_listener_params params;
	bool exposed;
	struct socket *sock;
	void (*data_ready)(struct sock *sk);
	struct kbr_listener_report report;
	struct delayed_work accept;
	spinlock_t cred_lock;
	const struct cred *cred;
	atomic_t connections;
	atomic64_t accepted;
	atomic64_t refused;
	atomic64_t malformed;
};

enum kbr_conn_state {
	KBR_CONN_OPEN,		/* receives and answers */
	KBR_CONN_ANSWERING,	/* receives nothing any more, answers what it has */
	KBR_CONN_LINGERING,	/* has said goodbye, waits until the client has it all */
};

/* kbr_conn.flags */
#define KBR_CONN_CLOSE		0	/* somebody wants it closed at once */
#define KBR_CONN_STARVED	1	/* counted in kbr_server.starved */
#define KBR_CONN_FINISHED	2	/* the client sends nothing more, and may still read */
#define KBR_CONN_GONE		3	/* nothing reaches the client any more */
#define KBR_CONN_EARLY		4	/* its address connects too often: it ends once it is not muted any more */
#define KBR_CONN_STRANGER	5	/* in kbr_server.strangers; changes with kbr_server.conns' lock */
#define KBR_CONN_EVICTED	6	/* a new connection has its place: it is reset */

/* How far a connection has come in proving that it is a broker's of our cluster */
enum kbr_conn_proof {
	KBR_CONN_PROVES_NOTHING,
	KBR_CONN_CHOSE_PROOF,	/* SaslHandshake named our mechanism */
	KBR_CONN_SAID_HELLO,	/* its mac is awaited */
	KBR_CONN_PROVED,
};

/* Mechanisms of SASL: those of enum kbr_scram_kind, and this one. Bit N of a set is KBROKER_SASL_MECHANISM_* */
#define KBR_SASL_PLAIN		KBR_SCRAM_KINDS
#define KBR_SASL_MECHANISMS	(KBR_SASL_PLAIN + 1)

/* How far a client has come in proving who it is; with @user set it does so once more */
enum kbr_conn_auth {
	KBR_CONN_AUTH_NONE,
	KBR_CONN_AUTH_CHOSE,	/* SaslHandshake named a mechanism */
	KBR_CONN_AUTH_BEGAN,	/* its proof is awaited */
	KBR_CONN_AUTH_CHANGED,	/* it has proved to be another user, or with another mechanism: it ends */
};

/**
 * struct kbr_conn_tls - what an encrypted connection has besides
 * @cipher: see struct kbr_connection_info
 * @node: see struct kbr_connection_info
 * @said_goodbye: the client was told that nothing follows
 * @name: see struct kbr_tls_client; behind @subject
 * @subject: see struct kbr_connection_info
 */
struct kbr_conn_tls {
	char cipher[KBR_CIPHER_MAX + 1];
	s32 node;
	bool said_goodbye;
	const char *name;
	char subject[];
};

/* Topics for which a connection remembers what it may do */
#define KBR_PERMITS	16

/**
 * struct kbr_permits - what a client was allowed to do with topics; see permit.c
 * @cred: whom it acted as, a reference; NULL: nothing is remembered
 * @generation: kbr_acls.generation of that time
 * @may: KBR_MAY_* bits, for each of @topic
 * @topic: first bytes of the ids of topics, each in the place that they choose
 */
struct kbr_permits {
	const struct cred *cred;
	u32 generation;
	u8 may[KBR_PERMITS];
	u64 topic[KBR_PERMITS];
};

/**
 * struct kbr_conn - one connection
 *
 * All without another word belongs to @work, which runs once at a time.
 *
 * @ref: the table holds one, until its work tears it down; whoever closes the
 *	socket from elsewhere one
 * @id: rising, never 0
 * @server: its server
 * @listener: its listener, a reference
 * @stranger: in kbr_server.strangers
 * @work: does everything
 * @timer: queues @work at the next deadline
 * @sock_lock: over each call of the socket; nothing is taken inside but the socket's locks
 * @sock: the socket; NULL: closed (@sock_lock)
 * @data_ready: the socket's own callback
 * @state_change: likewise
 * @write_space: likewise
 * @tls: if it is encrypted; else NULL
 * @flags: KBR_CONN_* bits
 * @state: enum kbr_conn_state (READ_ONCE elsewhere)
 * @requests: taken and not yet answered, oldest first
 * @in_flight: how many (READ_ONCE elsewhere)
 * @head: size of the next frame, as far as it came
 * @head_len: bytes of @head
 * @frame: what came of the frame under way, or NULL
 * @frame_len: its length
 * @frame_room: bytes allocated
 * @frame_got: bytes that came
 * @bytes: what frames and replies hold (READ_ONCE elsewhere)
 * @unreported: the change of @bytes that the server's accounts lack; 0 between two runs of @work
 * @holder: for whom these count: its address
 * @sent: bytes of the oldest request's reply buffer that were sent
 * @slice: its slice that comes next
 * @slice_sent: bytes of that slice that were sent
 * @blocked: a reply waits for the client to read (READ_ONCE elsewhere)
 * @cred: whom the client acts as, or NULL
 * @mapped: that is the Unix user of its principal, not the user of its listener
 * @mapped_by: kbr_mappings.generation when that was looked up; 0: its principal has changed since
 * @proof_state: enum kbr_conn_proof
 * @proof: what both have said, from the hello on until it is proved
 * @auth: enum kbr_conn_auth
 * @mechanism: that was named
 * @auth_raw: what follows are bare messages of SASL, without Kafka's headers
 * @scram: exchange under way, or NULL
 * @user: user that the client has proved to be; NULL: none; never changes (READ_ONCE elsewhere)
 * @identity: who it is for the ACLs; NULL: not needed yet
 * @user_kind: with which of its passwords it has last done so (READ_ONCE elsewhere)
 * @user_mechanism: and with which mechanism
 * @user_at: when it has last proved that (ktime_get(); READ_ONCE elsewhere)
 * @user_until: when it was told that it must have proved that again, KTIME_MAX: never (likewise)
 * @peer_id: node.id of the broker that it is, -1 an ordinary client (READ_ONCE elsewhere)
 * @peer_epoch: that broker's epoch
 * @permits: what its client was allowed
 * @share_sessions: the sessions that end with it (kbr_share_sessions.lock)
 * @quotas: the quotas of its client
 * @muted_until: the client has used too much: nothing is read before (ktime_get()), 0: it has not
 * @muted_by: kbr_quotas.generation of that time
 * @refused: see there
 * @active: jiffies of the last byte in either direction (READ_ONCE elsewhere)
 * @watched_at: jiffies when kbr_conn_hoards() last noted @watched_bytes
 * @watched_bytes: bytes received and sent by then
 * @linger_until: jiffies when it is given up
 * @dismissed: it ends because of &kbr_request.last or of its keys, while its client may still send
 * @ended: lingering, and the socket sends nothing more
 * @created: jiffies of its start
 * @received_bytes: READ_ONCE elsewhere
 * @sent_bytes: likewise
 * @taken: requests; likewise
 * @peer: the client's address
 * @local: the address it connected to
 * @info_lock: what follows
 * @versions: see struct kbr_connection_info
 * @client_id: likewise
 * @software_name: likewise
 * @software_version: likewise
 */
struct kbr_conn {
	struct kref ref;
	unsigned long id;
	struct kbr_server *server;
	struct kbr_listener *listener;
	struct list_head stranger;
	struct work_struct work;
	struct timer_list timer;
	struct mutex sock_lock;
	struct socket *sock;
	void (*data_ready)(struct sock *sk);
	void (*state_change)(struct sock *sk);
	void (*write_space)(struct sock *sk);
	struct kbr_conn_tls *tls;
	unsigned long flags;
	enum kbr_conn_state state;
	struct list_head requests;
	unsigned int in_flight;
	__be32 head;
	unsigned int head_len;
	u8 *frame;
	size_t frame_len;
	size_t frame_room;
	size_t frame_got;
	size_t bytes;
	s64 unreported;
	u16 holder;
	size_t sent;
	unsigned int slice;
	size_t slice_sent;
	bool blocked;
	const struct cred *cred;
	bool mapped;
	u32 mapped_by;
	enum kbr_conn_proof proof_state;
	struct kbr_proof *proof;
	enum kbr_conn_auth auth;
	u8 mechanism;
	bool auth_raw;
	struct kbr_scram *scram;
	const char *user;
	struct kbr_identity *identity;
	enum kbr_scram_kind user_kind;
	u8 user_mechanism;
	ktime_t user_at;
	ktime_t user_until;
	s32 peer_id;
	s64 peer_epoch;
	struct kbr_permits permits;
	struct hlist_head share_sessions;
	struct kbr_quota_shares quotas;
	ktime_t muted_until;
	u32 muted_by;
	struct kbr_refused refused;
	unsigned long active;
	unsigned long watched_at;
	u64 watched_bytes;
	unsigned long linger_until;
	bool dismissed;
	bool ended;
	unsigned long created;
	u64 received_bytes;
	u64 sent_bytes;
	u64 taken;
	struct sockaddr_storage peer;
	struct sockaddr_storage local;
	spinlock_t info_lock;
	s8 versions[KBR_API_KEYS];
	char client_id[KBR_CLIENT_NAME_MAX + 1];
	char software_name[KBR_CLIENT_NAME_MAX + 1];
	char software_version[KBR_CLIENT_NAME_MAX + 1];
};

/** kbr_conn_is_of_node() - have the daemons of the cluster made it, for another broker? */
static inline bool kbr_conn_is_of_node(const struct kbr_conn *conn)
{
	return conn->tls && conn->tls->node >= 0;
}

/* server.c */
/** kbr_server_starve() - one more connection waits for memory */
void kbr_server_starve(struct kbr_server *server);
/** kbr_server_sweep_soon() - memory is short: look for connections that hoard it. From a connection's work */
void kbr_server_sweep_soon(struct kbr_server *server);
/** kbr_server_feed() - there is memory again: connections that waited for it go on */
void kbr_server_feed(struct kbr_server *server);
/** kbr_server_bytes_max() - queued.max.request.bytes */
static inline u64 kbr_server_bytes_max(const struct kbr_server *server)
{
	return READ_ONCE(server->broker->config.request_bytes_queued_max);
}

/* listener.c */
/**
 * kbr_listener_create() - listen at an address; nothing is accepted before kbr_listener_open()
 *
 * Context: @server->lock. Return: it, or an error pointer and @why.
 */
struct kbr_listener *kbr_listener_create(struct kbr_server *server,
					 const struct kbr_listener_params *params,
					 struct kbr_refusal *why);
/** kbr_listener_make_room() - for the client of @sock, if need be by closing a stranger; false: there is none */
bool kbr_listener_make_room(struct kbr_listener *listener, struct socket *sock);
/** kbr_listener_is_at() - does it get what is sent to @address? */
bool kbr_listener_is_at(const struct kbr_listener *listener, const struct sockaddr_storage *address);
/** kbr_listener_open() - accept what waits, once the broker runs */
void kbr_listener_open(struct kbr_listener *listener);
/** kbr_listener_close() - close its socket; no connection comes any more. Context: @server->lock */
void kbr_listener_close(struct kbr_listener *listener);
void kbr_listener_put(struct kbr_listener *listener);
/** kbr_listener_get_info() - kbr_listener_info_drop() ends it. Context: @server->lock */
void kbr_listener_get_info(const struct kbr_listener *listener, struct kbr_listener_info *info);
/** kbr_listener_cred() - whom its clients act as now, with a reference; NULL without memory */
const struct cred *kbr_listener_cred(struct kbr_listener *listener);
/** kbr_listener_matches() - is @cred (may be NULL) still what its clients act as? */
bool kbr_listener_matches(const struct kbr_listener *listener, const struct cred *cred);

/* conn.c */
/**
 * kbr_conn_create() - serve @sock
 * @listener: its listener
 * @sock: taken over, unless it fails
 * @client: what the TLS daemon knows of it; NULL: it is not encrypted
 *
 * Return: its id; 0 without memory, or the client has gone already.
 */
unsigned long kbr_conn_create(struct kbr_listener *listener, struct socket *sock,
			      const struct kbr_tls_client *client);
/** kbr_conn_kick() - let its work look; with kbr_server.conns' lock, or from its socket and waiters */
void kbr_conn_kick(struct kbr_conn *conn);
/** kbr_conn_reset() - close its socket at once, whatever it does; with a reference */
void kbr_conn_reset(struct kbr_conn *conn);
void kbr_conn_put(struct kbr_conn *conn);
/** kbr_conn_is_still() - has nothing moved for @ms? With kbr_server.conns' lock */
bool kbr_conn_is_still(const struct kbr_conn *conn, s64 ms);
/**
 * kbr_conn_hoards() - does it hold memory without making use of it?
 *
 * Its speed counts, not its last byte. For the sweep alone, which asks about once a
 * second while memory is short, with kbr_server.conns' lock.
 */
bool kbr_conn_hoards(struct kbr_conn *conn);
/** kbr_conn_waits_for_us() - does its client wait for the broker? With kbr_server.conns' lock */
bool kbr_conn_waits_for_us(const struct kbr_conn *conn);
/** kbr_conn_get_info() - with kbr_server.conns' lock */
void kbr_conn_get_info(struct kbr_conn *conn, struct kbr_connection_info *info);
/** kbr_conn_charge() - the memory that frames and replies hold has changed */
void kbr_conn_charge(struct kbr_conn *conn, s64 bytes);

/* strangers.c */
/** kbr_strangers_add_locked() - the client of the new @conn has to authenticate. With kbr_server.conns' lock */
void kbr_strangers_add_locked(struct kbr_conn *conn);
/** kbr_strangers_del() - it has done so, or @conn ends */
void kbr_strangers_del(struct kbr_conn *conn);
/** kbr_strangers_make_room() - close one if a new connection needs its place among @max; true: it has that place */
bool kbr_strangers_make_room(struct kbr_server *server, u32 max);

/* auth.c */
/** kbr_conn_is_stranger() - must its client still prove who it is? */
bool kbr_conn_is_stranger(const struct kbr_conn *conn);
/** kbr_conn_is_late() - has its client taken too long to prove that, or to do so again? With kbr_server.conns' lock */
bool kbr_conn_is_late(const struct kbr_conn *conn);
/** kbr_conn_frame_is_secret() - may what has come of @conn->frame have a password? */
bool kbr_conn_frame_is_secret(const struct kbr_conn *conn);
/** kbr_conn_check_allowed() - may its client send a request of API @key now? NULL, or why not */
const char *kbr_conn_check_allowed(const struct kbr_conn *conn, s16 key);
/** kbr_conn_user() - its user, the name of its certificate, or ANONYMOUS, as in Kafka. Context: its work */
const char *kbr_conn_user(const struct kbr_conn *conn);
/** kbr_conn_take_cred() - update whom its client acts as, for each call of a handler; false without memory */
bool kbr_conn_take_cred(struct kbr_conn *conn);
/**
 * kbr_conn_identify() - make sure that the ACLs can be asked about its client
 *
 * Return: false without memory. Then it must be closed: clients take "not allowed" as the end.
 */
bool kbr_conn_identify(struct kbr_conn *conn);
/** kbr_conn_is_user() - has its client authenticated as @name with one of @mechanisms? With kbr_server.conns' lock */
bool kbr_conn_is_user(const struct kbr_conn *conn, const char *name, u8 mechanisms);
/** kbr_auth_mechanism_name() - as clients write it */
const char *kbr_auth_mechanism_name(unsigned int mechanism);
/** kbr_auth_choose() - its client wants to prove with @mechanism who it is; false: the listener does not offer that */
bool kbr_auth_choose(struct kbr_conn *conn, const struct kbr_str *mechanism);
/**
 * kbr_auth_step() - go on with what the client of SCRAM has sent
 * @answer: out: what is sent to it, NULL after an error; valid until kbr_auth_rest()
 *
 * Return: 0, or Kafka's error code, after which the connection ends.
 */
s16 kbr_auth_step(struct kbr_conn *conn, const struct kbr_str *bytes, const char **answer);
/**
 * kbr_auth_accept() - the client has proved that it knows @proved, the password of user @name for @kind
 *
 * Return: as kbr_auth_step(); @conn->auth is KBR_CONN_AUTH_CHANGED if it had another user or mechanism.
 */
s16 kbr_auth_accept(struct kbr_conn *conn, const char *name, enum kbr_scram_kind kind,
		    const struct kbr_credential *proved);
/** kbr_auth_rest() - the answer was taken: free what an exchange that has ended needed */
void kbr_auth_rest(struct kbr_conn *conn);
/** kbr_auth_drop() - the connection ends */
void kbr_auth_drop(struct kbr_conn *conn);

/* permit.c */
/** kbr_conn_drop_permits() - forget what its client was allowed */
void kbr_conn_drop_permits(struct kbr_conn *conn);

/* quota.c */
/** kbr_conn_is_muted() - has its client to wait because it has used too much? */
bool kbr_conn_is_muted(const struct kbr_conn *conn);
/** kbr_conn_look_muted() - when its work has to look again, once it has found it muted (ktime_get()) */
ktime_t kbr_conn_look_muted(struct kbr_conn *conn);
/** kbr_conn_charge_start() - there is a new connection from its address */
void kbr_conn_charge_start(struct kbr_conn *conn);
/** kbr_request_find_quotas() - its head was read: find out which quotas its client has */
void kbr_request_find_quotas(struct kbr_request *req);
/** kbr_request_charge_frame() - its handler is about to begin: count the bytes of a Produce */
void kbr_request_charge_frame(struct kbr_request *req);
/** kbr_request_charge() - its handler has run: count the time, and the reply if that is complete (@answered) */
void kbr_request_charge(struct kbr_request *req, bool answered);

/* tls.c */
/** kbr_tls_say_goodbye() - announce the end; -EAGAIN: there is no room for it yet */
int kbr_tls_say_goodbye(struct socket *sock);
/** kbr_tls_has_said_goodbye() - has the socket taken all that was encrypted? */
bool kbr_tls_has_said_goodbye(struct socket *sock);
/** kbr_conn_tls_alloc() - free it with kfree(); NULL without memory */
struct kbr_conn_tls *kbr_conn_tls_alloc(const struct kbr_tls_client *client);

/* send.c */
/**
 * kbr_conn_send_reply() - go on sending the reply of the oldest request
 * @more: another reply follows at once
 *
 * Return: 0 all of it was sent; -EAGAIN the socket is full; else the socket's error.
 */
int kbr_conn_send_reply(struct kbr_conn *conn, struct kbr_request *req, bool more);

#endif /* _KBR_SERVER_SERVER_H */

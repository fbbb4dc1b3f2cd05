/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A broker's server, its listeners and its connections. This header is private to kmod/server.
 *
 * Lifetime: the server is created with the broker's first listener and destroyed by kbr_server_ops.stop, which waits
 * until no connection is left. The server and each connection hold a reference to the listener. Only a connection's own
 * work frees the connection; to close one, set KBR_CONN_CLOSE and queue the work.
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
#include "server/unix_client.h"

/*
 * While memory is short, a connection that holds memory and has made little progress for this long is closed, and a
 * request that has waited this long is answered, ms
 */
#define KBR_STALL_MS	10000
/*
 * A client is small if its address holds less than 1/KBR_SMALL_PART of queued.max.request.bytes.
 * Small clients are served until the broker's total reaches KBR_SMALL_SHARE times that config.
 * Others must stop earlier: at three times the config, or at twice plus one large frame or reply.
 */
#define KBR_SMALL_PART		16
#define KBR_SMALL_SHARE		4

/**
 * struct kbr_strangers - the connections that have not authenticated yet ("strangers"); see listener.c
 * @list: the connections, oldest first
 * @count: length of @list
 * @of_holder: number of connections per client address, indexed by &kbr_conn.holder
 */
struct kbr_strangers {
	struct list_head list;
	unsigned int count;
	unsigned int of_holder[KBR_HOLDERS];
};

/**
 * struct kbr_server - the network side of one broker
 * @ref: the broker holds one reference until it stops, and each netlink operation holds one
 * @broker: a reference
 * @wq: runs the works of listeners and connections
 * @lock: protects @listeners, @draining and @dead, and is held while sockets are created or closed; taken before the
 *	socket locks and @conns' lock
 * @listeners: in ascending id order (changed under both @lock and @conns' lock; handlers read under the latter)
 * @listeners_count: length of @listeners (@lock)
 * @listener_last: last listener id assigned (@lock)
 * @draining: nothing new is accepted or received (READ_ONCE; written under @lock)
 * @dead: all sockets are closed and no more responses are sent (READ_ONCE; written under @lock)
 * @conns: connections by id; while its spinlock is held, a connection stays in the table and may be kicked
 * @conn_last: last connection id assigned (@conns' lock)
 * @conns_count: connections that exist
 * @strangers: unauthenticated connections, which a new connection may evict (@conns' lock)
 * @gone: woken when @conns_count reaches 0
 * @sweep: periodically closes idle, stalled and expired connections
 * @sweep_at: time of the next run of @sweep, in jiffies (READ_ONCE)
 * @bytes: memory of all frames and replies, as far as the connections have reported it
 * @holdings: @bytes broken down by client address (indexed by &kbr_conn.holder)
 * @starved: number of connections that cannot receive because @bytes is over the limit
 * @tls_at: when the TLS daemon was last seen running, in jiffies (@sweep)
 * @tls: the server has or had a TLS listener or connection (READ_ONCE; written under @lock)
 * @sasl: the server has or had a SASL listener (READ_ONCE; written under @lock)
 * @hasher: queue of PLAIN passwords for the TLS daemon to hash; a reference
 * @verifier: queue of OAUTHBEARER messages for kbroker-tokend; a reference
 * @share_sessions: sessions of share consumers
 * @fetch_cache: fetch sessions; NULL until the first is created (READ_ONCE)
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
	struct kbr_login_queue *hasher;
	struct kbr_login_queue *verifier;
	struct kbr_client_memory holdings;
	struct kbr_strangers strangers;
	struct kbr_share_sessions share_sessions;
	struct kbr_fetch_cache *fetch_cache;
};

/**
 * struct kbr_listener - one listening socket
 * @ref: the server's list holds one reference, and each connection holds one
 * @node: in kbr_server.listeners
 * @server: its server
 * @id: rising, never 0
 * @params: settings, with the port that was actually bound
 * @exposed: see kbr_listener_is_exposed()
 * @sock: the socket; NULL if it is closed, or if the TLS daemon listens instead (@server->lock)
 * @data_ready: the socket's original callback
 * @report: for a TLS listener, the socket's state as reported by the TLS daemon (@server->lock)
 * @accept: accepts pending connections
 * @cred_lock: guards @cred
 * @cred: credentials that clients act with; NULL until first needed
 * @connections: open connections
 * @accepted: see struct kbr_listener_info
 * @refused: see struct kbr_listener_info
 * @malformed: see struct kbr_listener_info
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
	KBR_CONN_OPEN,		/* receives requests and sends responses */
	KBR_CONN_ANSWERING,	/* reads no more, but responds to the requests already received */
	KBR_CONN_LINGERING,	/* shutting down; waits until the client has received all data */
};

/* kbr_conn.flags */
#define KBR_CONN_CLOSE		0	/* close without responding to pending requests */
#define KBR_CONN_STARVED	1	/* counted in kbr_server.starved */
#define KBR_CONN_FINISHED	2	/* the client has shut down its sending side, but may still read */
#define KBR_CONN_GONE		3	/* the TCP connection is closed */
#define KBR_CONN_EARLY		4	/* over the connection rate quota: close when the throttle time is over */
#define KBR_CONN_STRANGER	5	/* in kbr_server.strangers; changes with kbr_server.conns' lock */
#define KBR_CONN_EVICTED	6	/* evicted, as by a new connection: reset the socket */

/* Progress of the handshake in which another broker proves that it belongs to this cluster */
enum kbr_conn_proof {
	KBR_CONN_PROVES_NOTHING,
	KBR_CONN_CHOSE_PROOF,	/* SaslHandshake named the inter-broker mechanism */
	KBR_CONN_SAID_HELLO,	/* waiting for the other broker's MAC */
	KBR_CONN_PROVED,
};

/* The SASL mechanisms continue enum kbr_scram_kind. BIT() of one is its KBROKER_SASL_MECHANISM_*. */
#define KBR_SASL_PLAIN		KBR_SCRAM_KINDS
#define KBR_SASL_OAUTHBEARER	(KBR_SASL_PLAIN + 1)
#define KBR_SASL_MECHANISMS	(KBR_SASL_OAUTHBEARER + 1)

/* Progress of a client's SASL exchange. If &kbr_conn.user is set, the exchange is a re-authentication. */
enum kbr_conn_auth {
	KBR_CONN_AUTH_NONE,
	KBR_CONN_AUTH_CHOSE,	/* SaslHandshake named a mechanism */
	KBR_CONN_AUTH_BEGAN,	/* waiting for the final SCRAM message */
	KBR_CONN_AUTH_REFUSED,	/* the token was refused; waiting for the client to confirm that */
	KBR_CONN_AUTH_CHANGED,	/* re-authenticated with another user or mechanism; will be closed */
};

/**
 * struct kbr_conn_tls - additional state of a TLS connection
 * @cipher: see struct kbr_connection_info
 * @node: see struct kbr_connection_info
 * @said_goodbye: the close_notify alert was queued
 * @name: see struct kbr_tls_client; stored after @subject
 * @subject: see struct kbr_connection_info
 */
struct kbr_conn_tls {
	char cipher[KBR_CIPHER_MAX + 1];
	s32 node;
	bool said_goodbye;
	const char *name;
	char subject[];
};

/* Number of topics in a connection's permission cache */
#define KBR_PERMITS	16

/**
 * struct kbr_permits - a connection's cache of granted topic permissions; see request.c
 * @cred: credentials that the decisions were made for, a reference; NULL if the cache is empty
 * @generation: kbr_acls.generation when the decisions were made
 * @may: granted KBR_MAY_* bits for each entry of @topic
 * @topic: first 8 bytes of each topic's id, stored at that value modulo KBR_PERMITS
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
 * Unless noted otherwise, only @work accesses a field, and @work never runs concurrently with itself.
 *
 * @ref: the server's table holds one reference until @work tears the connection down; a caller of kbr_conn_reset()
 *	holds another
 * @id: rising, never 0
 * @server: its server
 * @listener: its listener, a reference
 * @stranger: in kbr_server.strangers
 * @work: receives, handles and answers requests
 * @timer: queues @work at the next deadline
 * @sock_lock: held across each socket call; only the socket's own locks nest inside
 * @sock: the socket; NULL: closed (@sock_lock)
 * @data_ready: the socket's original callback
 * @state_change: the socket's original callback
 * @write_space: the socket's original callback
 * @tls: TLS state, or NULL for a plaintext connection
 * @by_host: the host of a user-mode kernel can send records to it; never changes
 * @unix_client: the client's identity at a listener with unix-users, else NULL; never changes
 * @flags: KBR_CONN_* bits
 * @state: enum kbr_conn_state (READ_ONCE elsewhere)
 * @requests: requests received and not yet answered, oldest first
 * @in_flight: length of @requests (READ_ONCE elsewhere)
 * @head: size field of the next frame
 * @head_len: bytes of @head received so far
 * @frame: buffer of the frame being received, or NULL
 * @frame_len: length of the complete frame
 * @frame_room: bytes allocated for @frame
 * @frame_got: bytes of @frame received so far
 * @bytes: memory of this connection's frames and replies (READ_ONCE elsewhere)
 * @unreported: change of @bytes not yet added to the server's counters; 0 between two runs of @work
 * @holder: hash of the client's address, to which the memory is charged
 * @sent: bytes of the oldest request's reply buffer that were sent
 * @slice: index of the next slice of that reply to send
 * @slice_sent: bytes of that slice that were sent
 * @blocked: a reply waits for the client to read (READ_ONCE elsewhere)
 * @cred: credentials that the client acts with, or NULL
 * @mapped: @cred is the Unix user that the principal is mapped to, not the listener's user
 * @mapped_by: kbr_mappings.generation when @cred was looked up; 0 if the principal has changed since
 * @proof_state: enum kbr_conn_proof
 * @proof: messages of the inter-broker handshake, kept from the hello until the handshake succeeds
 * @auth: enum kbr_conn_auth
 * @mechanism: SASL mechanism named in SaslHandshake
 * @auth_raw: the next frames are bare SASL messages without Kafka headers
 * @scram: SCRAM exchange in progress, or NULL
 * @user: authenticated user, or NULL; never changes once set (READ_ONCE elsewhere)
 * @identity: principal and host for ACL checks; NULL until needed
 * @user_kind: SCRAM credential that matched in the last authentication (READ_ONCE elsewhere)
 * @user_mechanism: SASL mechanism with which @user authenticated
 * @user_at: time of the last authentication (ktime_get(); READ_ONCE elsewhere)
 * @user_until: re-authentication deadline announced to the client, or KTIME_MAX (READ_ONCE elsewhere)
 * @wall_offset: wall clock minus ktime_get() at the last login with a token (READ_ONCE elsewhere)
 * @peer_id: node.id if the client is another broker, else -1 (READ_ONCE elsewhere)
 * @peer_epoch: that broker's epoch
 * @permits: cached topic permissions
 * @share_sessions: share sessions that end with this connection (kbr_share_sessions.lock)
 * @quotas: the quotas of its client
 * @muted_until: the client is over its quota, and nothing is read before this time (ktime_get()); else 0
 * @muted_by: kbr_quotas.generation when @muted_until was set
 * @refused: partitions for which a produced batch was refused
 * @active: jiffies of the last byte in either direction (READ_ONCE elsewhere)
 * @watched_at: jiffies when kbr_conn_hoards() last noted @watched_bytes
 * @watched_bytes: bytes received and sent by @watched_at
 * @linger_until: end of the LINGERING state at the latest, in jiffies
 * @dismissed: the broker closes because of &kbr_request.last or exhausted TLS keys, while the client may still send
 * @ended: the socket's sending side is shut down
 * @created: creation time, in jiffies
 * @received_bytes: total received (READ_ONCE elsewhere)
 * @sent_bytes: total sent (READ_ONCE elsewhere)
 * @taken: number of requests received (READ_ONCE elsewhere)
 * @peer: the client's address
 * @local: the address that the client connected to
 * @info_lock: protects the fields below
 * @versions: see struct kbr_connection_info
 * @client_id: see struct kbr_connection_info
 * @software_name: see struct kbr_connection_info
 * @software_version: see struct kbr_connection_info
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
	bool by_host;
	struct kbr_unix_client *unix_client;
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
	ktime_t wall_offset;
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

/** kbr_conn_is_of_node() - is @conn a TLS connection that the cluster's daemons set up for another broker? */
static inline bool kbr_conn_is_of_node(const struct kbr_conn *conn)
{
	return conn->tls && conn->tls->node >= 0;
}

/* server.c */
/** kbr_server_sweep_soon() - memory is short: look for stalled connections soon. Context: a connection's work */
void kbr_server_sweep_soon(struct kbr_server *server);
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
 * Context: @server->lock. Return: the listener, or an error pointer with @why set.
 */
struct kbr_listener *kbr_listener_create(struct kbr_server *server,
					 const struct kbr_listener_params *params,
					 struct kbr_refusal *why);
/** kbr_listener_make_room() - may @sock be accepted? At the limit, this evicts an unauthenticated connection */
bool kbr_listener_make_room(struct kbr_listener *listener, struct socket *sock);
/** kbr_listener_is_at() - does @listener receive the connections to @address? */
bool kbr_listener_is_at(const struct kbr_listener *listener, const struct sockaddr_storage *address);
/** kbr_listener_open() - start accepting connections, once the broker runs */
void kbr_listener_open(struct kbr_listener *listener);
/** kbr_listener_close() - close the listening socket. Context: @server->lock */
void kbr_listener_close(struct kbr_listener *listener);
void kbr_listener_put(struct kbr_listener *listener);
/** kbr_listener_get_info() - fill in @info; release it with kbr_listener_info_drop(). Context: @server->lock */
void kbr_listener_get_info(const struct kbr_listener *listener, struct kbr_listener_info *info);
/** kbr_listener_identifies() - do the listener's clients act as their Unix users at present? */
bool kbr_listener_identifies(const struct kbr_listener *listener);
/** kbr_listener_cred() - get a reference to the credentials of the listener's clients; NULL without memory */
const struct cred *kbr_listener_cred(struct kbr_listener *listener);
/** kbr_listener_matches() - does @cred (may be NULL) still have the listener's user and group? */
bool kbr_listener_matches(const struct kbr_listener *listener, const struct cred *cred);
/** kbr_strangers_add_locked() - list the new @conn as unauthenticated. Context: kbr_server.conns' lock */
void kbr_strangers_add_locked(struct kbr_conn *conn);
/** kbr_strangers_del() - remove @conn from the unauthenticated connections, if it is among them */
void kbr_strangers_del(struct kbr_conn *conn);

/* conn.c */
/**
 * kbr_conn_create() - serve @sock
 * @listener: the listener that accepted @sock
 * @sock: owned by the connection on success
 * @client: the TLS daemon's information about the client; NULL for plaintext
 *
 * Return: the connection's id; 0 without memory, or if the client has left or is not identified.
 */
unsigned long kbr_conn_create(struct kbr_listener *listener, struct socket *sock,
			      const struct kbr_tls_client *client);
/** kbr_conn_kick() - queue the connection's work. Context: kbr_server.conns' lock, or a callback of @conn */
void kbr_conn_kick(struct kbr_conn *conn);
/** kbr_conn_reset() - close the socket at once with a TCP reset; the caller holds a reference to @conn */
void kbr_conn_reset(struct kbr_conn *conn);
void kbr_conn_put(struct kbr_conn *conn);
/** kbr_conn_is_still() - has @conn neither sent nor received for @ms? Context: kbr_server.conns' lock */
bool kbr_conn_is_still(const struct kbr_conn *conn, s64 ms);
/**
 * kbr_conn_hoards() - does @conn hold memory while it transfers too little data?
 *
 * The transfer rate counts, not only the time of the last byte. Only the sweep calls this, with kbr_server.conns' lock,
 * about once a second while memory is short.
 */
bool kbr_conn_hoards(struct kbr_conn *conn);
/** kbr_conn_waits_for_us() - is the client waiting for the broker to respond? Context: kbr_server.conns' lock */
bool kbr_conn_waits_for_us(const struct kbr_conn *conn);
/** kbr_conn_get_info() - describe @conn for netlink. Context: kbr_server.conns' lock */
void kbr_conn_get_info(struct kbr_conn *conn, struct kbr_connection_info *info);
/** kbr_conn_may_grow() - is there memory for a large reply of @conn? If not, hoarders will go */
bool kbr_conn_may_grow(struct kbr_conn *conn);
/** kbr_conn_charge() - add @bytes, which may be negative, to the memory counted for frames and replies */
void kbr_conn_charge(struct kbr_conn *conn, s64 bytes);

/* auth.c */
/** kbr_conn_is_stranger() - does the client still have to authenticate? */
bool kbr_conn_is_stranger(const struct kbr_conn *conn);
/** kbr_conn_has_token() - has the client logged in with OAUTHBEARER? */
bool kbr_conn_has_token(const struct kbr_conn *conn);
/** kbr_conn_check_tokens() - return NULL if the listener may serve tokens now, else the reason */
const char *kbr_conn_check_tokens(const struct kbr_conn *conn);
/** kbr_conn_is_late() - has the client missed its deadline to (re-)authenticate? Context: kbr_server.conns' lock */
bool kbr_conn_is_late(const struct kbr_conn *conn);
/** kbr_conn_frame_is_secret() - might the received part of @conn->frame contain a password? */
bool kbr_conn_frame_is_secret(const struct kbr_conn *conn);
/** kbr_conn_check_allowed() - may the client send a request of API @key now? Returns NULL if so, else the reason */
const char *kbr_conn_check_allowed(const struct kbr_conn *conn, s16 key);
/** kbr_conn_is_early() - does the received frame's response need state that the broker lacks? */
bool kbr_conn_is_early(const struct kbr_conn *conn);
/** kbr_conn_user() - the principal without "User:", or ANONYMOUS. Context: the connection's work */
const char *kbr_conn_user(const struct kbr_conn *conn);
/** kbr_conn_take_cred() - bring @conn->cred up to date before each call of a handler; false without memory */
bool kbr_conn_take_cred(struct kbr_conn *conn);
/**
 * kbr_conn_identify() - allocate @conn->identity if ACL checks will need it
 *
 * Return: false without memory. The caller must then close @conn, because clients treat a denial as fatal.
 */
bool kbr_conn_identify(struct kbr_conn *conn);
/**
 * kbr_conn_is_user() - did the client log in as @name with one of @mechanisms?
 *
 * Context: kbr_server.conns' lock, or the connection's work.
 */
bool kbr_conn_is_user(const struct kbr_conn *conn, const char *name, u8 mechanisms);
/** kbr_auth_mechanism_name() - the name of a SASL mechanism on the wire */
const char *kbr_auth_mechanism_name(unsigned int mechanism);
/** kbr_auth_choose() - select @mechanism for the SASL exchange; false if the listener does not offer it */
bool kbr_auth_choose(struct kbr_conn *conn, const struct kbr_str *mechanism);
/**
 * kbr_auth_step() - process the client's next SCRAM message
 * @answer: out: the message to send back, NULL after an error; valid until kbr_auth_rest()
 *
 * Return: 0, or Kafka's error code, after which the connection ends.
 */
s16 kbr_auth_step(struct kbr_conn *conn, const struct kbr_str *bytes, const char **answer);
/**
 * kbr_auth_accept() - log the client in as user @name, after it proved that it knows the @kind credential @proved
 *
 * Return: as kbr_auth_step(). @conn->auth is KBR_CONN_AUTH_CHANGED if the user or mechanism differs from before.
 */
s16 kbr_auth_accept(struct kbr_conn *conn, const char *name, enum kbr_scram_kind kind,
		    const struct kbr_credential *proved);
/** kbr_auth_accept_token() - like kbr_auth_accept(), for a token that lasts @lifetime_ms */
s16 kbr_auth_accept_token(struct kbr_conn *conn, const char *name, u64 lifetime_ms);
/** kbr_auth_rest() - free the state of a finished SASL exchange, after its answer was copied to the response */
void kbr_auth_rest(struct kbr_conn *conn);
/** kbr_auth_drop() - free all authentication state of a connection that is torn down */
void kbr_auth_drop(struct kbr_conn *conn);

/* request.c */
void kbr_conn_drop_permits(struct kbr_conn *conn);

/* quota.c */
/** kbr_conn_is_muted() - is the client throttled because it exceeded a quota? */
bool kbr_conn_is_muted(const struct kbr_conn *conn);
/** kbr_conn_look_muted() - when the work of a muted connection must check the throttle again (ktime_get()) */
ktime_t kbr_conn_look_muted(struct kbr_conn *conn);
/** kbr_conn_charge_start() - charge a new connection to the connection rate quota of its address */
void kbr_conn_charge_start(struct kbr_conn *conn);
/** kbr_request_find_quotas() - look up the client's quotas, after the request header was read */
void kbr_request_find_quotas(struct kbr_request *req);
/** kbr_request_charge_frame() - charge the bytes of a Produce to its quota, before the handler starts */
void kbr_request_charge_frame(struct kbr_request *req);
/** kbr_request_charge() - charge the handler's run time to the quotas, and the size of a Fetch response if @answered */
void kbr_request_charge(struct kbr_request *req, bool answered);

/* tls.c */
/** kbr_tls_say_goodbye() - send the close_notify alert; -EAGAIN if the socket has no room for it yet */
int kbr_tls_say_goodbye(struct socket *sock);
/** kbr_tls_has_said_goodbye() - have all encrypted records been passed to TCP? */
bool kbr_tls_has_said_goodbye(struct socket *sock);
/** kbr_conn_tls_alloc() - allocate a connection's TLS state, to be freed with kfree(); NULL without memory */
struct kbr_conn_tls *kbr_conn_tls_alloc(const struct kbr_tls_client *client);

/* send.c */
/** kbr_conn_read_ahead() - start reading a range for @conn, unless the host can send it */
void kbr_conn_read_ahead(const struct kbr_conn *conn, struct kbr_file *file, loff_t pos,
			 size_t len);
/**
 * kbr_conn_send_reply() - continue sending the reply to the oldest request
 * @more: another reply follows at once
 *
 * Return: 0 if the whole reply was sent; -EAGAIN if the socket is full; else the socket's error.
 */
int kbr_conn_send_reply(struct kbr_conn *conn, struct kbr_request *req, bool more);

#endif /* _KBR_SERVER_SERVER_H */

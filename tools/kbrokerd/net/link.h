/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connections between daemons, over TCP. Each side must first prove that it knows
 * the cluster's secret.
 *
 * The handshake is that of codec/auth/peer_auth.h, in these messages:
 *
 *	client	hello
 *	server	answer
 *	client	mac, u8 purpose, u8 length, the client's address of that length
 *	server	one byte of zero
 *
 * The client of a Raft connection adds the generation at which it knows the
 * server, and sets the highest bit of the purpose: be64 generation, be32 life, u8 binding.
 *
 * Daemons reuse the handshake's broker epoch field for their life number minus one. That number identifies a daemon's
 * directory (raft.h).
 *
 * The key is the HMAC-SHA256 of the secret over "kbrokerd", so that a handshake with a
 * daemon can't be replayed to a broker's listener, nor the reverse.
 *
 * If the nodes use TLS, the TLS handshake comes first (handshake.h), on the same port. The key is
 * then bound to that connection, so that no certificate lets an attacker relay the proof.
 * A daemon that requires TLS answers a hello without it with an alert. Without TLS, an attacker on
 * the path between two daemons can read and change their messages.
 *
 * All functions are for the thread of one libuv loop.
 */
#ifndef _KBROKERD_NET_LINK_H
#define _KBROKERD_NET_LINK_H

#include <linux/types.h>
#include <sys/socket.h>
#include <uv.h>

#include "backoff.h"
#include "common/hosts.h"
#include "handshake.h"
#include "kbrokerd/state/encode.h"
#include "proof.h"

/* Timeout for connecting and authenticating */
#define KBD_LINK_MS	3000
/* A connection ends when data that was sent is not acknowledged in this time */
#define KBD_SILENCE_MS	3000

/**
 * struct kbd_generation - the latest state of a node that another one knows (generations.h)
 * @id: node.id
 * @life: the life of its daemon at that time
 * @value: its generation; 0 if none is known
 * @binding: the cluster relies on the promises of that life, so an older copy must not vote
 */
struct kbd_generation {
	s32 id;
	u32 life;
	u64 value;
	bool binding;
};

/**
 * struct kbd_identity - identity of this daemon
 * @cluster: UUID of the cluster
 * @key: key from kbd_link_key()
 * @id: node.id, or -1 if it has none yet
 * @life: random number that identifies its directory (raft.h); 0 if the daemon created the cluster or has no directory
 * @address: address for other daemons, or ""
 * @tls: enum kbroker_cluster_tls
 * @clients_tls: Kafka clients use TLS at the listener that this node's broker registered with the cluster
 * @creds: its certificate and the authorities that it trusts, or NULL
 * @backoff: spaces out its tries after TLS has failed; may be NULL
 * @note: logs why TLS has failed with another daemon; may be NULL
 * @recall: sets @known if this daemon knows a generation of node @id at @address; may be NULL
 * @arg: its first argument
 */
struct kbd_identity {
	u8 cluster[16];
	u8 key[32];
	s32 id;
	u32 life;
	char address[KBD_DAEMON_ADDRESS_MAX + 1];
	u8 tls;
	bool clients_tls;
	struct kt_creds *creds;
	struct kbd_backoff *backoff;
	void (*note)(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
	void (*recall)(void *arg, s32 id, const char *address, struct kbd_generation *known);
	void *arg;
};

/**
 * struct kbd_proved - identity of the other side, which is authenticated
 * @id: node.id
 * @life: random life number of its directory (raft.h)
 * @purpose: purpose of the connection
 * @address: its address for other daemons; only for connections that were accepted
 * @knows: the generation at which it knows this node; only for accepted Raft connections
 * @cipher: TLS version and cipher, or "" without TLS
 * @tls: its enum kbroker_cluster_tls, if this side has connected with TLS
 * @clients_tls: as in struct kbd_identity, if this side has connected with TLS
 * @valid_until: when its certificate expires, or an authority above it
 * @blame: names that authority, or is empty; see kt_trust_blame()
 * @why: why the connection has failed, or why it has no TLS although this side has tried; or ""
 */
struct kbd_proved {
	s32 id;
	u32 life;
	enum kbd_purpose purpose;
	char address[KBD_DAEMON_ADDRESS_MAX + 1];
	struct kbd_generation knows;
	char cipher[KBROKER_CONFIG_NAME_MAX + 1];
	u8 tls;
	bool clients_tls;
	time_t valid_until;
	char blame[KT_BLAME_SIZE];
	char why[KBD_WHY_HANDSHAKE];
};

struct kbd_link;

/**
 * typedef kbd_link_done - called when a connection is authenticated, or has failed
 * @tcp: the connection, which the callee must close and free(); NULL after an error
 * @peer: valid during the call; after an error only its @why counts
 * @status: 0 or a negative errno; -EACCES if the cluster or the secret differs
 */
typedef void (*kbd_link_done)(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status);

/** kbd_link_key() - derive the key from a cluster's secret; 0 or -EIO */
int kbd_link_key(const void *secret, size_t len, u8 key[32]);

/** kbd_tcp_fd() - the descriptor of a connection, or -1 */
int kbd_tcp_fd(const uv_tcp_t *tcp);

/**
 * kbd_link_connect() - connect to the daemon at @address, "HOST:PORT"
 * @done: called once, after this function has returned
 *
 * Return: the connection, or NULL if @address is invalid or it cannot be opened.
 */
struct kbd_link *kbd_link_connect(uv_loop_t *loop, const struct kbd_identity *self,
				  const char *address, enum kbd_purpose purpose,
				  kbd_link_done done, void *arg);

/**
 * kbd_link_accept() - accept the next connection of a listening socket
 *
 * Return: the connection, or NULL if it is closed already or there is no memory.
 */
struct kbd_link *kbd_link_accept(uv_stream_t *listener, const struct kbd_identity *self,
				 kbd_link_done done, void *arg);

/** kbd_link_host() - the other side's IP address, for an accepted connection */
const char *kbd_link_host(const struct kbd_link *link);

/** kbd_link_cancel() - abort a connection attempt; its @done is called with -ECANCELED before this returns */
void kbd_link_cancel(struct kbd_link *link);

/** kbd_links_end_plain() - shut down all connections of @loop without TLS; their owners see a lost connection */
void kbd_links_end_plain(uv_loop_t *loop);

#endif /* _KBROKERD_NET_LINK_H */

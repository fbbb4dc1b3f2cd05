/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A daemon's configuration, which is in its directory:
 *
 *	daemon.conf	lines key=value; "#" starts a comment
 *	secret		the cluster's secret as 64 hexadecimal digits, readable by root only
 *	tls.conf	like daemon.conf, for TLS between nodes; may be missing, and change at any time
 *
 * "kbroker cluster init" and "kbroker cluster join" write them.
 */
#ifndef _KBROKERD_CONF_H
#define _KBROKERD_CONF_H

#include "common/secret.h"
#include "kbrokerd/broker/session.h"
#include "kbrokerd/net/link.h"

#define KBD_PORT	9094
/* Marker file that the daemon writes when it has joined. It holds the directory's random "life" number (raft.h). */
#define KBD_JOINED	"joined"

/**
 * struct kbd_conf - daemon.conf and secret
 * @dir: the directory
 * @self: cluster.id, node.id, the advertised address, and a key derived from the secret
 * @secret: secret by which the brokers authenticate each other
 * @broker: name of the broker, "" for a witness, which has none
 * @broker_dir: broker.dir, or ""
 * @listen: "ADDRESS:PORT" where other daemons connect
 * @join: address of a daemon to join through, "" none
 * @bootstrap: this daemon creates the cluster
 * @endpoint: broker.address, broker.port, broker.host, broker.host.port, rack
 * @nat: the local address of an accepted connection is of no use to other nodes
 * @session_ms: session.timeout.ms, 0 for the default
 * @election_ms: election.timeout.ms, 0 for the default
 * @log_wait_ms: log.wait.ms, 0 for the default
 */
struct kbd_conf {
	char dir[200];
	struct kbd_identity self;
	u8 secret[KBD_SECRET_SIZE];
	char broker[KBROKER_BROKER_NAME_MAX + 1];
	char broker_dir[KBROKER_DIR_MAX + 1];
	char listen[KBD_DAEMON_ADDRESS_MAX + 1];
	char join[KBD_DAEMON_ADDRESS_MAX + 1];
	bool bootstrap;
	struct kbd_endpoint endpoint;
	bool nat;
	unsigned int session_ms;
	unsigned int election_ms;
	unsigned int log_wait_ms;
};

/**
 * struct kbd_tls_conf - tls.conf
 * @mode: enum kbroker_cluster_tls
 * @certificate: file with the node's certificate; "": the cluster's authority issues one
 * @key: file with the private key; "" if the key is in @certificate
 * @ca: file with the CA certificates and revocation lists for verifying other nodes, or ""
 */
struct kbd_tls_conf {
	u8 mode;
	char certificate[KBROKER_TLS_PATH_MAX + 1];
	char key[KBROKER_TLS_PATH_MAX + 1];
	char ca[KBROKER_TLS_PATH_MAX + 1];
};

/** kbd_conf_read_life() - read @life from KBD_JOINED in @dir; if the file is missing, set 0 and return false */
bool kbd_conf_read_life(const char *dir, u32 *life);

#define KBD_WHY_CONF	512

/** kbd_conf_read() - read daemon.conf and secret; 0, or a negative errno with a message in @why[KBD_WHY_CONF] */
int kbd_conf_read(struct kbd_conf *conf, const char *dir, char *why);
/** kbd_conf_read_tls() - like kbd_conf_read(), for the TLS settings in @path; a missing file means no TLS */
int kbd_conf_read_tls(struct kbd_tls_conf *conf, const char *path, char *why);

/* Stores one setting in @arg. Returns false for an invalid value, and clears @known for an unknown key. */
typedef bool (*kbd_taker)(void *arg, const char *key, const char *value, bool *known);
/** kbd_conf_read_lines() - pass each key=value line of @path to @take; a missing file is no error */
int kbd_conf_read_lines(kbd_taker take, void *arg, const char *path, char *why);

/** kbd_conf_promises_dir() - the directory of the promise log: the broker's or the daemon's */
static inline const char *kbd_conf_promises_dir(const struct kbd_conf *conf)
{
	return *conf->broker_dir ? conf->broker_dir : conf->dir;
}

#endif /* _KBROKERD_CONF_H */

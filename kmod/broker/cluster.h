/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A broker's membership in a cluster: its identity there, what the controller
 * has sent, and the other brokers. controller_request.h has its requests to
 * the controller, replica.h its roles for partitions.
 *
 * kbr_broker.cluster is NULL for a standalone broker. It is created when a
 * broker starts in a directory that belongs to a cluster, or when a broker
 * without topics joins one, and is freed with the broker.
 *
 * A member starts without a broker epoch: it leads no partition and
 * acknowledges no record until the controller has given it one. This file
 * makes no decisions. Except for the identity, which is on the disk,
 * everything comes from kbr_cluster_set() and kbr_cluster_peer_set() and is
 * forgotten with the broker.
 *
 * Context: any except interrupts, unless stated otherwise.
 */
#ifndef _KBR_BROKER_CLUSTER_H
#define _KBR_BROKER_CLUSTER_H

#include <linux/socket.h>
#include <linux/types.h>
#include <linux/uio.h>
#include <linux/kbroker_netlink.h>

#include "broker/broker.h"
#include "broker/server_ops.h"

/* Highest level of a cluster (tools/kbrokerd/state.h) whose netlink attributes and configs this module knows */
#define KBR_CLUSTER_LEVEL	7
/* From this level on all brokers of a cluster compact their replicas */
#define KBR_CLUSTER_COMPACTS	2
/* From this level on all of them support transactions */
#define KBR_CLUSTER_TXNS	2
/* From this level on all of them know the records of the consumer group protocol */
#define KBR_CLUSTER_CONSUMERS	2
/* From this level on the cluster has entries in its metadata: users, ACLs, quotas */
#define KBR_CLUSTER_ENTRIES	3
/* From this level on all of them know principals that are mapped to Unix users */
#define KBR_CLUSTER_MAPPINGS	4
/* From this level on all of them know quotas for cgroups, and controller_mutation_rate */
#define KBR_CLUSTER_CGROUPS	4
/* From this level on all brokers serve transaction.version 2 */
#define KBR_CLUSTER_TXNS_V2	4
/* From this level on all brokers serve share groups, and know their records and configs */
#define KBR_CLUSTER_SHARE_GROUPS	6
/* From this level on all coordinators keep the markers of deleted topics */
#define KBR_CLUSTER_OWED	5
/* Bytes of what kbr_cluster_prove() makes */
#define KBR_CLUSTER_MAC_SIZE	32

enum kbr_cluster_state {
	KBR_CLUSTER_STANDALONE,
	KBR_CLUSTER_WAITING,		/* a member without a broker epoch */
	KBR_CLUSTER_ACTIVE,
	KBR_CLUSTER_FENCED,		/* its session is gone; goes on at the epochs it knows */
};

/**
 * struct kbr_id_set - node.ids, each once
 * @count: entries of @id
 * @id: the ids, in an order that means something
 */
struct kbr_id_set {
	u8 count;
	s32 id[KBROKER_REPLICAS_MAX];
};

/**
 * struct kbr_cluster_info - a copy of what a broker knows of its cluster
 * @state: how it stands to it
 * @id: UUID of the cluster, unless standalone
 * @epoch: broker epoch, -1 none
 * @fenced: its session is gone
 * @previous_epoch: the one it had when it last stopped cleanly, -1 not known
 * @incarnation: a UUID made by this start
 * @controller: node.id, -1 not known
 * @controller_lost: the daemon says that there is none
 * @voters: the daemons that elect it; none: not known
 * @metadata_offset: how far it has been told of the cluster's metadata
 * @rack: where it stands, "" not known
 * @requests: open requests
 */
struct kbr_cluster_info {
	enum kbr_cluster_state state;
	u8 id[16];
	s64 epoch;
	bool fenced;
	s64 previous_epoch;
	u8 incarnation[16];
	s32 controller;
	bool controller_lost;
	struct kbr_id_set voters;
	u64 metadata_offset;
	char rack[KBROKER_RACK_MAX + 1];
	u32 requests;
};

/**
 * struct kbr_cluster_change - what "cluster set" gives
 * @has_id: @id is the cluster to join, or the one it is in
 * @id: UUID of the cluster
 * @secret_len: bytes of @secret, 0: not changed
 * @secret: what brokers of the cluster prove to each other
 * @epoch: broker epoch, -1: not changed
 * @has_fenced: @fenced counts
 * @fenced: the controller has taken the session
 * @has_incarnation: @incarnation counts
 * @incarnation: which start of the broker all this was decided for
 * @has_controller: @controller and @voters count
 * @controller: node.id, -1 there is none
 * @voters: the daemons that elect it
 * @has_metadata_offset: @metadata_offset counts
 * @metadata_offset: how far the broker has been told of the metadata
 * @rack: NULL: not changed
 * @level: that all nodes have agreed on, 0: not changed
 * @has_tls: @tls counts
 * @tls: KBROKER_CLUSTER_TLS_*
 * @has_lacks_topics: @lacks_topics counts
 * @lacks_topics: see kbr_cluster_lacks_topics()
 */
struct kbr_cluster_change {
	bool has_id;
	u8 id[16];
	size_t secret_len;
	u8 secret[KBROKER_SECRET_MAX];
	s64 epoch;
	bool has_fenced;
	bool fenced;
	bool has_incarnation;
	u8 incarnation[16];
	bool has_controller;
	s32 controller;
	struct kbr_id_set voters;
	bool has_metadata_offset;
	u64 metadata_offset;
	const char *rack;
	u32 level;
	bool has_tls;
	u8 tls;
	bool has_lacks_topics;
	bool lacks_topics;
};

/**
 * struct kbr_peer - a broker of the cluster, this one included
 * @id: node.id
 * @epoch: broker epoch
 * @fenced: it has no session
 * @address: where brokers reach it: AF_INET or AF_INET6, with the port
 * @advertised_host: what clients are told; "" the address
 * @advertised_port: what clients are told; 0 the port of @address
 * @rack: where it stands, "" not known
 */
struct kbr_peer {
	s32 id;
	s64 epoch;
	bool fenced;
	struct sockaddr_storage address;
	char advertised_host[KBR_HOST_MAX + 1];
	u16 advertised_port;
	char rack[KBROKER_RACK_MAX + 1];
};

/**
 * struct kbr_route - where the clients of one of this broker's listeners reach a peer
 * @listener: id of the listener; 0 ends an array of routes
 * @port: advertised port
 * @host: advertised host
 */
struct kbr_route {
	u32 listener;
	u16 port;
	char host[KBR_HOST_MAX + 1];
};

/**
 * struct kbr_peer_stats - what the connection to a peer counts
 * @connected: there is a proved connection
 * @fetches: sent to it
 * @bytes: of records that came from it
 * @error: errno that the connection last ended with, positive, 0 none
 * @followed: partitions that are followed there
 */
struct kbr_peer_stats {
	bool connected;
	u64 fetches;
	u64 bytes;
	int error;
	u32 followed;
};

struct kbr_cluster;

/** kbr_cluster_check_config() - may a member have @config? -EINVAL, -EOPNOTSUPP */
int kbr_cluster_check_config(const struct kbr_broker_config *config, struct kbr_refusal *why);
/** kbr_cluster_is_member() - does @broker belong to a cluster? Once true it stays so */
static inline bool kbr_cluster_is_member(const struct kbr_broker *broker)
{
	/* pairs with the release in kbr_cluster_create() */
	return unlikely(smp_load_acquire(&broker->cluster));
}

/** kbr_cluster_listen() - note whether a daemon hears what a member asks for; @now_ms: monotonic; upkeep */
void kbr_cluster_listen(struct kbr_broker *broker, s64 now_ms);
/** kbr_cluster_alone_ms() - for how long no daemon has been there, 0: one is. Any context */
s64 kbr_cluster_alone_ms(const struct kbr_broker *broker, s64 now_ms);
/** kbr_cluster_is_deserted() - has no daemon been there for longer than a restart takes? Any context */
bool kbr_cluster_is_deserted(const struct kbr_broker *broker, s64 now_ms);
/** kbr_cluster_epoch() - its broker epoch, -1 none: then it leads and acknowledges nothing */
s64 kbr_cluster_epoch(const struct kbr_broker *broker);
/** kbr_cluster_is_waiting() - is it a member without a broker epoch? Any context */
bool kbr_cluster_is_waiting(const struct kbr_broker *broker);
/** kbr_cluster_level() - that all nodes have agreed on; 0 it was not told since it started, or is standalone */
u32 kbr_cluster_level(const struct kbr_broker *broker);
/** kbr_cluster_tls() - are connections between brokers encrypted? KBROKER_CLUSTER_TLS_* */
u8 kbr_cluster_tls(const struct kbr_broker *broker);
/** kbr_cluster_lacks_topics() - may the cluster have partitions that it does not know? Ask before looking one up */
bool kbr_cluster_lacks_topics(const struct kbr_broker *broker);
/** kbr_cluster_id() - UUID of its cluster; false: standalone */
bool kbr_cluster_id(const struct kbr_broker *broker, u8 id[16]);
/** kbr_cluster_describe() - all of it; a standalone broker's too */
void kbr_cluster_describe(struct kbr_broker *broker, struct kbr_cluster_info *info);

/** kbr_cluster_rack() - where the broker stands, "" not known */
void kbr_cluster_rack(struct kbr_broker *broker, char rack[KBROKER_RACK_MAX + 1]);

/** kbr_cluster_check_epoch() - may the controller give a member broker epoch @epoch? -EINVAL, -ESTALE */
int kbr_cluster_check_epoch(struct kbr_broker *broker, s64 epoch, struct kbr_refusal *why);
/**
 * kbr_cluster_apply() - a member takes over @change, which is valid but for the epoch
 *
 * Context: process, may sleep. Return: 0; as kbr_cluster_check_epoch().
 */
int kbr_cluster_apply(struct kbr_broker *broker, const struct kbr_cluster_change *change,
		      struct kbr_refusal *why);

/** kbr_cluster_peer() - what is known of broker @id; 0, -ENOENT */
int kbr_cluster_peer(struct kbr_broker *broker, s32 id, struct kbr_peer *copy);
/** kbr_cluster_next_peer() - the one with the smallest id above @after (-1: of all); 0, -ENOENT */
int kbr_cluster_next_peer(struct kbr_broker *broker, s32 after, struct kbr_peer *copy);
/** kbr_cluster_peers() - how many there are, this broker included if it was told of itself */
unsigned int kbr_cluster_peers(struct kbr_broker *broker);
/** kbr_cluster_route() - the port of broker @id for the clients of @listener, and its @host; 0: it has no route */
u16 kbr_cluster_route(struct kbr_broker *broker, s32 id, u32 listener, char host[KBR_HOST_MAX + 1]);
/**
 * kbr_cluster_peer_set() - add or change one; -EINVAL not a member; -E2BIG; -ENOMEM; -ESTALE older epoch; may sleep
 * @routes: an array for kfree(), or NULL; taken over unless it fails
 */
int kbr_cluster_peer_set(struct kbr_broker *broker, const struct kbr_peer *peer, struct kbr_route *routes,
			 struct kbr_refusal *why);
/** kbr_cluster_peer_del() - forget one; -ENOENT; may sleep */
int kbr_cluster_peer_del(struct kbr_broker *broker, s32 id, struct kbr_refusal *why);
/** kbr_cluster_peer_report() - the fetcher tells how its link number @link to @id does */
void kbr_cluster_peer_report(struct kbr_broker *broker, s32 id, unsigned int link, const struct kbr_peer_stats *stats);
/** kbr_cluster_peer_stats() - what was last reported, of all links together; zeroes if nothing was */
void kbr_cluster_peer_stats(struct kbr_broker *broker, s32 id, struct kbr_peer_stats *stats);

/**
 * kbr_cluster_prove() - HMAC-SHA256 of @parts, in order, with the cluster's secret as the key
 *
 * Context: process, may sleep.
 * Return: 0; -ENOKEY no secret was given yet; -EINVAL standalone; -ENOMEM and
 * other errors of the crypto layer.
 */
int kbr_cluster_prove(struct kbr_broker *broker, const struct kvec *parts, unsigned int count,
		      u8 mac[KBR_CLUSTER_MAC_SIZE]);

const char *kbr_cluster_state_name(enum kbr_cluster_state state);

/* The beginning and end of a membership, for metadata/broker_dir.c, ops/ and broker.c */

/** kbr_cluster_create() - @broker's directory belongs to cluster @id; it is not running yet */
int kbr_cluster_create(struct kbr_broker *broker, const u8 id[16]);
/** kbr_cluster_stop() - the broker ends: no request stays open and none is opened any more */
void kbr_cluster_stop(struct kbr_broker *broker);
/** kbr_cluster_free() - with the broker */
void kbr_cluster_free(struct kbr_broker *broker);

#endif /* _KBR_BROKER_CLUSTER_H */

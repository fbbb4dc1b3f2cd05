/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Events about brokers, topics, partitions, groups and operations, for the one
 * listener, netlink.
 */
#ifndef _KBR_CONTROL_EVENT_H
#define _KBR_CONTROL_EVENT_H

#include <linux/types.h>
#include "control/net.h"

struct kbr_audit_record;
struct kbr_broker;
struct kbr_cluster_request;
struct kbr_group;
struct kbr_link_wish;
struct kbr_listener_info;
struct kbr_peer;
struct kbr_topic;
struct kbr_partition;
struct kbr_op;

enum kbr_event_kind {
	KBR_EVENT_BROKER,	/* the broker's state changed */
	KBR_EVENT_BROKER_SET,
	KBR_EVENT_TOPIC_NEW,
	KBR_EVENT_TOPIC_SET,
	KBR_EVENT_TOPIC_DEL,
	KBR_EVENT_PARTITION,	/* a partition's role, error or recovery changed, or records were deleted */
	KBR_EVENT_OP,
	KBR_EVENT_LISTENER_NEW,
	KBR_EVENT_LISTENER,	/* the TLS daemon has opened the listener, or failed to */
	KBR_EVENT_LISTENER_DEL,
	KBR_EVENT_GROUP_NEW,
	KBR_EVENT_GROUP,	/* the group's state or members changed */
	KBR_EVENT_GROUP_DEL,
	KBR_EVENT_CLUSTER,	/* the broker's cluster membership changed */
	KBR_EVENT_PEER_NEW,
	KBR_EVENT_PEER_SET,
	KBR_EVENT_PEER_DEL,
	KBR_EVENT_LINK,		/* the daemon is to connect to a peer */
	KBR_EVENT_REQUEST_NEW,
	KBR_EVENT_REQUEST_DEL,	/* a controller request is no longer open */
	KBR_EVENT_AUDIT,	/* a record of the audit trail */
};

/**
 * struct kbr_event - one change; pointers are valid during the call only
 * @kind: type of the change; selects the pointer that is set. Except in topic, partition and operation events, so is
 *	@broker
 * @seq: sequence number in the namespace, without gaps
 */
struct kbr_event {
	enum kbr_event_kind kind;
	u64 seq;
	struct kbr_net *knet;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_op *op;
	const struct kbr_listener_info *listener;
	struct kbr_group *group;
	const struct kbr_peer *peer;
	const struct kbr_link_wish *link;
	struct kbr_cluster_request *request;
	const struct kbr_audit_record *record;
};

/** The event callback. It runs in process context and may sleep; no lock that nests inside the admin mutex is held. */
typedef void (*kbr_event_listener)(const struct kbr_event *event);

/** kbr_event_set_listener() - set the only listener; NULL removes it and waits for running calls */
void kbr_event_set_listener(kbr_event_listener listener);
enum kbr_daemon {
	KBR_DAEMON_CONTROLLER,	/* kbrokerd */
	KBR_DAEMON_LINKS,	/* kbrokerd, ready to make encrypted connections */
	KBR_DAEMON_TLS,		/* kbroker-tlsd */
};

/** Callback that returns whether @daemon is subscribed to the events of @net. Process context; may sleep. */
typedef bool (*kbr_event_presence)(struct net *net, enum kbr_daemon daemon);

/** kbr_event_set_presence() - set the callback that detects daemons; with NULL, daemons are assumed present */
void kbr_event_set_presence(kbr_event_presence presence);
/** kbr_event_has_daemon() - is there a @daemon for the brokers of @knet? Context: as kbr_event_raise() */
bool kbr_event_has_daemon(struct kbr_net *knet, enum kbr_daemon daemon);
void kbr_event_raise(struct kbr_net *knet, struct kbr_event *event);

#endif /* _KBR_CONTROL_EVENT_H */

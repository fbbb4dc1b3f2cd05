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
	KBR_EVENT_BROKER,	/* its state changed */
	KBR_EVENT_BROKER_SET,
	KBR_EVENT_TOPIC_NEW,
	KBR_EVENT_TOPIC_SET,
	KBR_EVENT_TOPIC_DEL,
	KBR_EVENT_PARTITION,	/* role, error, recovery, log start by delete-records */
	KBR_EVENT_OP,
	KBR_EVENT_LISTENER_NEW,
	KBR_EVENT_LISTENER,	/* its TLS daemon has opened it, or cannot */
	KBR_EVENT_LISTENER_DEL,
	KBR_EVENT_GROUP_NEW,
	KBR_EVENT_GROUP,	/* its state or its members changed */
	KBR_EVENT_GROUP_DEL,
	KBR_EVENT_CLUSTER,	/* how its @broker stands to its cluster */
	KBR_EVENT_PEER_NEW,
	KBR_EVENT_PEER_SET,
	KBR_EVENT_PEER_DEL,
	KBR_EVENT_LINK,		/* the daemon is to connect to a peer */
	KBR_EVENT_REQUEST_NEW,
	KBR_EVENT_REQUEST_DEL,	/* it is not open any more */
	KBR_EVENT_AUDIT,	/* a record of the audit trail */
};

/**
 * struct kbr_event - one change; pointers are valid during the call only
 * @kind: what changed; the matching pointer is set, and for all but topics, partitions and operations also @broker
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

/** Listener: called in process context, may sleep, holds no lock of ours that is inner to the admin mutex */
typedef void (*kbr_event_listener)(const struct kbr_event *event);

/** kbr_event_set_listener() - the one listener; NULL takes it away and waits until no call runs */
void kbr_event_set_listener(kbr_event_listener listener);
enum kbr_daemon {
	KBR_DAEMON_CONTROLLER,	/* kbrokerd */
	KBR_DAEMON_LINKS,	/* kbrokerd, ready to make encrypted connections */
	KBR_DAEMON_TLS,		/* kbroker-tlsd */
};

/** Is there a daemon that hears the events of @net, and acts on them? Called like a listener */
typedef bool (*kbr_event_presence)(struct net *net, enum kbr_daemon daemon);

/** kbr_event_set_presence() - who knows that; NULL: nobody, and one is taken to be there */
void kbr_event_set_presence(kbr_event_presence presence);
/** kbr_event_has_daemon() - is there a @daemon for the brokers of @knet? Context: as kbr_event_raise() */
bool kbr_event_has_daemon(struct kbr_net *knet, enum kbr_daemon daemon);
void kbr_event_raise(struct kbr_net *knet, struct kbr_event *event);

#endif /* _KBR_CONTROL_EVENT_H */

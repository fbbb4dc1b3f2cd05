// SPDX-License-Identifier: GPL-2.0-only
/*
 * Sends the events of the broker layer as multicast messages, numbered without
 * gaps in each network namespace. When a message cannot be built or delivered,
 * the listening sockets report ENOBUFS and the next message shows a gap in the
 * numbers.
 */
#include "netlink/nl.h"

/**
 * struct kbr_nl_event_form - the command and attribute types of one kind of event message
 * @cmd: command
 * @seq: attribute type of the sequence number
 * @reason: attribute type of the reason
 * @why: the reason, KBROKER_REASON_*
 */
struct kbr_nl_event_form {
	u8 cmd;
	int seq;
	int reason;
	u8 why;
};

#define KBR_NL_FORM(object, why) {						\
	KBROKER_CMD_##object##_NTF, KBROKER_A_##object##_EVENT_SEQ,		\
	KBROKER_A_##object##_EVENT_REASON, KBROKER_REASON_##why,		\
}

static const struct kbr_nl_event_form kbr_nl_event_forms[] = {
	[KBR_EVENT_BROKER] = KBR_NL_FORM(BROKER, STATE),
	[KBR_EVENT_BROKER_SET] = KBR_NL_FORM(BROKER, CHANGED),
	[KBR_EVENT_TOPIC_NEW] = KBR_NL_FORM(TOPIC, CREATED),
	[KBR_EVENT_TOPIC_SET] = KBR_NL_FORM(TOPIC, CHANGED),
	[KBR_EVENT_TOPIC_DEL] = KBR_NL_FORM(TOPIC, DELETED),
	[KBR_EVENT_PARTITION] = KBR_NL_FORM(PARTITION, STATE),
	[KBR_EVENT_OP] = KBR_NL_FORM(OP, STATE),
	[KBR_EVENT_LISTENER_NEW] = KBR_NL_FORM(LISTENER, CREATED),
	[KBR_EVENT_LISTENER] = KBR_NL_FORM(LISTENER, STATE),
	[KBR_EVENT_LISTENER_DEL] = KBR_NL_FORM(LISTENER, DELETED),
	[KBR_EVENT_GROUP_NEW] = KBR_NL_FORM(GROUP, CREATED),
	[KBR_EVENT_GROUP] = KBR_NL_FORM(GROUP, STATE),
	[KBR_EVENT_GROUP_DEL] = KBR_NL_FORM(GROUP, DELETED),
	[KBR_EVENT_CLUSTER] = KBR_NL_FORM(CLUSTER, STATE),
	[KBR_EVENT_PEER_NEW] = KBR_NL_FORM(PEER, CREATED),
	[KBR_EVENT_PEER_SET] = KBR_NL_FORM(PEER, CHANGED),
	[KBR_EVENT_PEER_DEL] = KBR_NL_FORM(PEER, DELETED),
	[KBR_EVENT_REQUEST_NEW] = KBR_NL_FORM(REQUEST, CREATED),
	[KBR_EVENT_REQUEST_DEL] = KBR_NL_FORM(REQUEST, DELETED),
};

static int kbr_nl_event_fill(struct sk_buff *skb, const struct kbr_event *event)
{
	switch (event->kind) {
	case KBR_EVENT_BROKER:
	case KBR_EVENT_BROKER_SET:
		return kbr_nl_broker_fill(skb, event->broker);
	case KBR_EVENT_TOPIC_NEW:
	case KBR_EVENT_TOPIC_SET:
	case KBR_EVENT_TOPIC_DEL:
		return kbr_nl_topic_fill(skb, event->topic);
	case KBR_EVENT_PARTITION:
		return kbr_nl_partition_fill_state(skb, event->part);
	case KBR_EVENT_OP:
		return kbr_nl_op_fill(skb, event->op);
	case KBR_EVENT_LISTENER_NEW:
	case KBR_EVENT_LISTENER:
	case KBR_EVENT_LISTENER_DEL:
		return kbr_nl_listener_fill(skb, &(struct kbr_nl_listener) {
			.broker = event->broker, .info = *event->listener });
	case KBR_EVENT_GROUP_NEW:
	case KBR_EVENT_GROUP:
	case KBR_EVENT_GROUP_DEL:
		return kbr_nl_group_fill(skb, &(struct kbr_nl_group) {
			.broker = event->broker, .group = event->group });
	case KBR_EVENT_CLUSTER:
		return kbr_nl_cluster_fill(skb, event->broker);
	case KBR_EVENT_PEER_NEW:
	case KBR_EVENT_PEER_SET:
	case KBR_EVENT_PEER_DEL:
		return kbr_nl_peer_fill(skb, &(struct kbr_nl_peer) {
			.broker = event->broker, .peer = *event->peer });
	case KBR_EVENT_REQUEST_NEW:
	case KBR_EVENT_REQUEST_DEL:
		return kbr_nl_request_fill_hint(skb, event->request);
	case KBR_EVENT_LINK:
	case KBR_EVENT_AUDIT:
		break;
	}
	return -EINVAL;
}

/**
 * kbr_nl_event() - the broker layer's event listener
 * @event: the event to multicast
 *
 * Context: as kbr_event_listener; the network namespace stays during the call.
 */
void kbr_nl_event(const struct kbr_event *event)
{
	const struct kbr_nl_event_form *form;
	struct net *net = event->knet->net;
	size_t size;
	u8 reason;

	if (event->kind == KBR_EVENT_AUDIT) {
		kbr_nl_audit_send(net, event->broker, event->record);
		return;
	}
	if (event->kind == KBR_EVENT_LINK) {
		kbr_nl_link_send(event);
		return;
	}
	if (event->kind >= ARRAY_SIZE(kbr_nl_event_forms))
		return;
	form = &kbr_nl_event_forms[event->kind];
	reason = form->why;
	if (event->kind == KBR_EVENT_OP && READ_ONCE(event->op->state) == KBR_OP_PENDING)
		reason = KBROKER_REASON_CREATED;
	if (!genl_has_listeners(&kbr_nl_family, net, KBROKER_NLGRP_EVENTS))
		return;
	for (size = NLMSG_GOODSIZE; size <= 16 * NLMSG_GOODSIZE; size *= 4) {
		struct sk_buff *skb = nlmsg_new(size, GFP_KERNEL);
		void *hdr;

		if (!skb)
			break;
		hdr = genlmsg_put(skb, 0, 0, &kbr_nl_family, 0, form->cmd);
		if (hdr && !kbr_nl_put_u64(skb, form->seq, event->seq) &&
		    !nla_put_u8(skb, form->reason, reason) && !kbr_nl_event_fill(skb, event)) {
			genlmsg_end(skb, hdr);
			genlmsg_multicast_netns(&kbr_nl_family, net, skb, 0, KBROKER_NLGRP_EVENTS,
						GFP_KERNEL);
			return;
		}
		nlmsg_free(skb);
	}
	genl_set_err(&kbr_nl_family, net, 0, KBROKER_NLGRP_EVENTS, -ENOBUFS);
}

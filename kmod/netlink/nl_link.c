// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink: asks the cluster's daemon for encrypted connections to other brokers, and
 * passes its answers to the fetcher.
 */
#include <linux/net.h>

#include "control/fetcher_ops.h"
#include "netlink/nl.h"

/**
 * kbr_nl_link_send() - send link-ntf
 * @event: an event of the kind KBR_EVENT_LINK
 *
 * If the message is lost, the link asks again. Context: as kbr_event_listener.
 */
void kbr_nl_link_send(const struct kbr_event *event)
{
	struct sk_buff *skb = nlmsg_new(NLMSG_DEFAULT_SIZE, GFP_KERNEL);
	void *hdr = skb ? genlmsg_put(skb, 0, 0, &kbr_nl_family, 0, KBROKER_CMD_LINK_NTF) : NULL;

	if (!hdr || nla_put_string(skb, KBROKER_A_LINK_BROKER, event->broker->name) ||
	    kbr_nl_put_u64(skb, KBROKER_A_LINK_ID, event->link->id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_LINK_PEER, event->link->peer)) {
		nlmsg_free(skb);
		return;
	}
	genlmsg_end(skb, hdr);
	genlmsg_multicast_netns(&kbr_nl_family, event->knet->net, skb, 0, KBROKER_NLGRP_LINKS,
				GFP_KERNEL);
}

static int kbr_nl_link_fill_id(struct sk_buff *skb, void *obj)
{
	struct genl_info *info = obj;

	return nla_put_string(skb, KBROKER_A_LINK_BROKER, kbr_nl_broker(info)->name) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_LINK_ID, kbr_nl_get_u64(info->attrs[KBROKER_A_LINK_ID]));
}

/** kbroker_nl_link_set_doit() - receive the daemon's connection to another broker, or its failure to connect */
int kbroker_nl_link_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *id = info->attrs[KBROKER_A_LINK_ID];
	const struct nlattr *fd = info->attrs[KBROKER_A_LINK_FD];
	struct socket *sock = fd ? kbr_nl_get_socket(info, fd) : NULL;
	struct kbr_refusal why = {};
	int err;

	if (IS_ERR(sock))
		return PTR_ERR(sock);
	err = kbr_fetcher()->connected(kbr_nl_broker(info), kbr_nl_get_u64(id), sock, &why);
	if (!err)
		return kbr_nl_reply(info, kbr_nl_link_fill_id, info);
	if (sock)
		kbr_nl_put_socket(sock);
	return kbr_nl_refused(info, err, &why, err == -ENOENT ? id : fd, 0);
}

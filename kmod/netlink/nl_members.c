// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink: the members of the multicast groups that need CAP_NET_ADMIN. The core admits whoever
 * has it in the user namespace that owns the network namespace, such as a container's root, and
 * lets no family refuse. Here only sockets count that were opened with it in the initial one,
 * where the commands need it.
 */
#include <linux/capability.h>
#include <linux/user_namespace.h>

#include "base/kunit.h"
#include "kbr_genetlink.h"
#include "netlink/nl.h"

/* Has the core asked for the capability where it counts? */
static bool kbr_nl_members_are_checked(const struct net *net)
{
	return net->user_ns == &init_user_ns;
}

/* A socket leaves its groups before its file goes. The kernel's own have none. */
static int kbr_nl_member_is_foreign(struct sock *sk, struct sk_buff *skb, void *arg)
{
	const struct file *file = sk->sk_socket->file;

	return file && !file_ns_capable(file, &init_user_ns, CAP_NET_ADMIN);
}

/**
 * kbr_nl_members_send() - send a message to the privileged members of a group
 * @net: network namespace
 * @skb: the message; taken over
 * @group: KBROKER_NLGRP_*
 *
 * Where the kernel cannot tell the members apart, all of them get EPERM instead.
 */
void kbr_nl_members_send(struct net *net, struct sk_buff *skb, unsigned int group)
{
	if (kbr_nl_members_are_checked(net))
		genlmsg_multicast_netns(&kbr_nl_family, net, skb, 0, group, GFP_KERNEL);
	else if (kbr_compat_multicast_filtered(&kbr_nl_family, net, skb, group,
					       kbr_nl_member_is_foreign, NULL) == -EOPNOTSUPP)
		genl_set_err(&kbr_nl_family, net, 0, group, -EPERM);
}

/**
 * struct kbr_nl_search - a look for a privileged member
 * @net: where
 * @found: there is one
 */
struct kbr_nl_search {
	const struct net *net;
	bool found;
};

/* Skips every member: the message only leads the core through the group. */
static int kbr_nl_member_note(struct sock *sk, struct sk_buff *skb, void *arg)
{
	struct kbr_nl_search *search = arg;

	search->found |= net_eq(sock_net(sk), search->net) && !kbr_nl_member_is_foreign(sk, skb, NULL);
	return 1;
}

/* Is a member of @group privileged? True also where that cannot be found out. */
static bool kbr_nl_members_have_privileged(struct net *net, unsigned int group)
{
	struct kbr_nl_search search = { .net = net };
	struct sk_buff *skb = alloc_skb(0, GFP_KERNEL);

	return !skb ||
	       kbr_compat_multicast_filtered(&kbr_nl_family, net, skb, group, kbr_nl_member_note,
					     &search) == -EOPNOTSUPP || search.found;
}

/**
 * kbr_nl_has_daemon() - has a daemon subscribed to its group of @net?
 * @net: network namespace
 * @daemon: which one
 *
 * Who only watches, as "kbroker monitor" does, is in the group of events alone.
 * genl_has_listeners() would count those of all namespaces; an error is sent to one,
 * and its return says how many sockets want to hear of no such errors, as daemons do.
 * Context: as kbr_event_presence.
 */
bool kbr_nl_has_daemon(struct net *net, enum kbr_daemon daemon)
{
	static const u8 groups[] = {
		[KBR_DAEMON_CONTROLLER] = KBROKER_NLGRP_DAEMON,
		[KBR_DAEMON_LINKS] = KBROKER_NLGRP_LINKS,
		[KBR_DAEMON_TLS] = KBROKER_NLGRP_TLS,
	};

	return genl_set_err(&kbr_nl_family, net, 0, groups[daemon], -ENOBUFS) > 0 &&
	       (kbr_nl_members_are_checked(net) || kbr_nl_members_have_privileged(net, groups[daemon]));
}
KBR_EXPORT_IF_KUNIT(kbr_nl_has_daemon);

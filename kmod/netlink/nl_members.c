// SPDX-License-Identifier: GPL-2.0-only
/*
 * Checks the members of the multicast groups that need CAP_NET_ADMIN. The netlink core admits any process with the
 * capability in the user namespace that owns the network namespace, such as a container's root, and a family cannot
 * refuse. This file counts only sockets that were opened with the capability in the initial user namespace, as the
 * commands require.
 */
#include <linux/capability.h>
#include <linux/user_namespace.h>

#include "netlink/nl.h"

static const u8 kbr_nl_daemon_groups[] = {
	[KBR_DAEMON_CONTROLLER] = KBROKER_NLGRP_DAEMON,
	[KBR_DAEMON_LINKS] = KBROKER_NLGRP_LINKS,
	[KBR_DAEMON_TLS] = KBROKER_NLGRP_TLS,
};

/* The group of each open socket that has sent daemon-new, by KBR_NL_SOCKET_KEY() */
static DEFINE_XARRAY(kbr_nl_daemons);
#define KBR_NL_SOCKET_KEY(net, portid)	((unsigned long)(net)->ns.inum << 32 | (portid))

/** kbroker_nl_daemon_new_doit() - note that the sender's socket is a daemon's */
int kbroker_nl_daemon_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	unsigned long key = KBR_NL_SOCKET_KEY(genl_info_net(info), info->snd_portid), group, i;
	const struct nlattr *name = info->attrs[KBROKER_A_DAEMON_GROUP];

	for (i = 0; i < ARRAY_SIZE(kbr_nl_daemon_groups); i++) {
		group = kbr_nl_daemon_groups[i];
		if (!nla_strcmp(name, kbr_nl_family.mcgrps[group].name))
			return xa_insert(&kbr_nl_daemons, key, xa_mk_value(group), GFP_KERNEL);
	}
	return kbr_nl_refuse(info->extack, name, -EINVAL, "the group must be daemon, tls or links");
}

static int kbr_nl_member_closed(struct notifier_block *block, unsigned long event, void *arg)
{
	const struct netlink_notify *closed = arg;

	if (event == NETLINK_URELEASE && closed->protocol == NETLINK_GENERIC)
		xa_erase(&kbr_nl_daemons, KBR_NL_SOCKET_KEY(closed->net, closed->portid));
	return NOTIFY_DONE;
}

struct notifier_block kbr_nl_members_notifier = { .notifier_call = kbr_nl_member_closed };

void kbr_nl_members_exit(void)
{
	netlink_unregister_notifier(&kbr_nl_members_notifier);
	xa_destroy(&kbr_nl_daemons);
}

/* Is the core's capability check sufficient? It is if the initial user namespace owns @net. */
static bool kbr_nl_members_are_checked(const struct net *net)
{
	return net->user_ns == &init_user_ns;
}

/* Is the socket unprivileged? Its file is valid here, since a socket leaves its groups first. Kernel sockets pass. */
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
 * struct kbr_nl_search - the state of a search for a privileged member
 * @net: the network namespace to search
 * @found: a privileged member was found
 */
struct kbr_nl_search {
	const struct net *net;
	bool found;
};

/* Note a privileged member, but deliver to none: the message only makes the core iterate over the group. */
static int kbr_nl_member_note(struct sock *sk, struct sk_buff *skb, void *arg)
{
	struct kbr_nl_search *search = arg;

	search->found |= net_eq(sock_net(sk), search->net) && !kbr_nl_member_is_foreign(sk, skb, NULL);
	return 1;
}

/* Does @group have a privileged member? A kernel without a filter knows only the declared ones. */
static bool kbr_nl_members_have_privileged(struct net *net, unsigned int group)
{
	struct kbr_nl_search search = { .net = net };
	struct sk_buff *skb;
	unsigned long key;
	void *entry;

	xa_for_each(&kbr_nl_daemons, key, entry)
		if (upper_32_bits(key) == net->ns.inum && xa_to_value(entry) == group)
			return true;
	skb = alloc_skb(0, GFP_KERNEL);
	if (skb)
		kbr_compat_multicast_filtered(&kbr_nl_family, net, skb, group, kbr_nl_member_note,
					      &search);
	return search.found;
}

/**
 * kbr_nl_has_daemon() - has a daemon subscribed to its group of @net?
 * @net: network namespace
 * @daemon: the kind of daemon
 *
 * Observers such as "kbroker monitor" join only the group of events. genl_has_listeners() would count the members in
 * all namespaces. So this sends an error to the group in one namespace: genl_set_err() returns how many sockets have
 * NETLINK_NO_ENOBUFS, as the daemons do.
 * Context: as kbr_event_presence.
 */
bool kbr_nl_has_daemon(struct net *net, enum kbr_daemon daemon)
{
	u8 group = kbr_nl_daemon_groups[daemon];

	return genl_set_err(&kbr_nl_family, net, 0, group, -ENOBUFS) > 0 &&
	       (kbr_nl_members_are_checked(net) || kbr_nl_members_have_privileged(net, group));
}

/* SPDX-License-Identifier: GPL-2.0-only */
/* Generic netlink as the newest supported kernel has it. */
#ifndef _KBR_COMPAT_GENETLINK_H
#define _KBR_COMPAT_GENETLINK_H

#include <linux/fs.h>
#include <linux/version.h>
#include <net/genetlink.h>
#include <net/sock.h>

/* Attributes of a dump's request; they moved into struct genl_info in 6.7. */
static inline struct nlattr **kbr_compat_dump_attrs(struct netlink_callback *cb)
{
#if LINUX_VERSION_CODE >= KERNEL_VERSION(6, 7, 0)
	return genl_dumpit_info(cb)->info.attrs;
#else
	return genl_dumpit_info(cb)->attrs;
#endif
}

/* pre_doit and post_doit of a family get split operations from 6.2 on. */
#if LINUX_VERSION_CODE < KERNEL_VERSION(6, 2, 0)
#define genl_split_ops genl_ops
#endif

/* Multicast to those members of @group for which @skips returns 0. -EOPNOTSUPP: 6.1 has no such filter. */
static inline int kbr_compat_multicast_filtered(const struct genl_family *family, struct net *net,
						struct sk_buff *skb, unsigned int group,
						int (*skips)(struct sock *, struct sk_buff *, void *),
						void *arg)
{
#if LINUX_VERSION_CODE >= KERNEL_VERSION(6, 8, 0)
	return genlmsg_multicast_netns_filtered(family, net, skb, 0, group, GFP_KERNEL, skips, arg);
#else
	nlmsg_free(skb);
	return -EOPNOTSUPP;
#endif
}

/* A reference to @file, whose memory is there; false: it is being closed. */
static inline bool kbr_compat_get_file(struct file *file)
{
#if LINUX_VERSION_CODE >= KERNEL_VERSION(6, 7, 0)
	return get_file_active(&file);
#else
	return get_file_rcu(file);
#endif
}

/* The user who has opened a socket. 7.3: it is in the socket itself. */
static inline kuid_t kbr_compat_sock_uid(struct sock *sk)
{
#if LINUX_VERSION_CODE >= KERNEL_VERSION(7, 3, 0)
	return sk_uid(sk);
#else
	return sock_i_uid(sk);
#endif
}

#endif /* _KBR_COMPAT_GENETLINK_H */

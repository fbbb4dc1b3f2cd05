/* SPDX-License-Identifier: GPL-2.0-only */
/* The newest kernel's generic netlink API, on older kernels. */
#ifndef _KBR_COMPAT_GENETLINK_H
#define _KBR_COMPAT_GENETLINK_H

#include <linux/fs.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "kbr_features.h"

/* Early 6.1 releases restrict a multicast group with the same flag as an operation. */
#ifndef GENL_MCAST_CAP_NET_ADMIN
#define GENL_MCAST_CAP_NET_ADMIN	GENL_UNS_ADMIN_PERM
#endif

/* These kernels validate ranges of big-endian attributes correctly; only their macro rejects the type. */
#if !KBR_HAVE_NLA_BIG_ENDIAN_RANGE
#undef NLA_POLICY_FULL_RANGE
#define NLA_POLICY_FULL_RANGE(tp, limits) \
	{ .type = (tp), .validation_type = NLA_VALIDATE_RANGE_PTR, .range = (limits) }
#endif

/* Attributes of a dump's request. */
static inline struct nlattr **kbr_compat_dump_attrs(struct netlink_callback *cb)
{
#if KBR_HAVE_GENL_DUMP_INFO
	return genl_dumpit_info(cb)->info.attrs;
#else
	return genl_dumpit_info(cb)->attrs;
#endif
}

/* In newer kernels, a family's pre_doit and post_doit take struct genl_split_ops. */
#if !KBR_HAVE_GENL_SPLIT_OPS
#define genl_split_ops genl_ops
#endif

/* Multicast to the members of @group for which @skips returns 0. Returns -EOPNOTSUPP if the kernel cannot filter. */
static inline int kbr_compat_multicast_filtered(const struct genl_family *family, struct net *net,
						struct sk_buff *skb, unsigned int group,
						int (*skips)(struct sock *, struct sk_buff *, void *),
						void *arg)
{
#if KBR_HAVE_GENL_MULTICAST_FILTER
	return genlmsg_multicast_netns_filtered(family, net, skb, 0, group, GFP_KERNEL, skips, arg);
#else
	nlmsg_free(skb);
	return -EOPNOTSUPP;
#endif
}

/* Take a reference to @file, whose memory must still be valid. Returns false if the file is being closed. */
static inline bool kbr_compat_get_file(struct file *file)
{
#if KBR_HAVE_GET_FILE_ACTIVE
	return get_file_active(&file);
#else
	return get_file_rcu(file);
#endif
}

/* The user who opened a socket. Every kernel has this field, but not all have sock_i_uid() or sk_uid(). */
static inline kuid_t kbr_compat_sock_uid(const struct sock *sk)
{
	return READ_ONCE(sk->sk_uid);
}

#endif /* _KBR_COMPAT_GENETLINK_H */

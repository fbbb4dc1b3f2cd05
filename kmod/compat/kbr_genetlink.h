/* SPDX-License-Identifier: GPL-2.0-only */
/* Generic netlink as the newest kernel has it. */
#ifndef _KBR_COMPAT_GENETLINK_H
#define _KBR_COMPAT_GENETLINK_H

#include <linux/fs.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "kbr_features.h"

/* Early releases of 6.1 mark a multicast group with the flag of operations. */
#ifndef GENL_MCAST_CAP_NET_ADMIN
#define GENL_MCAST_CAP_NET_ADMIN	GENL_UNS_ADMIN_PERM
#endif

/* Such a kernel checks these ranges as all others do; only its macro refuses the type. */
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

/* pre_doit and post_doit of a family get split operations. */
#if !KBR_HAVE_GENL_SPLIT_OPS
#define genl_split_ops genl_ops
#endif

/* Multicast to those members of @group for which @skips returns 0. -EOPNOTSUPP: the kernel has no such filter. */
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

/* A reference to @file, whose memory is there; false: it is being closed. */
static inline bool kbr_compat_get_file(struct file *file)
{
#if KBR_HAVE_GET_FILE_ACTIVE
	return get_file_active(&file);
#else
	return get_file_rcu(file);
#endif
}

/* The user who has opened a socket. Every kernel has the field; sock_i_uid() and sk_uid() come and go. */
static inline kuid_t kbr_compat_sock_uid(const struct sock *sk)
{
	return READ_ONCE(sk->sk_uid);
}

#endif /* _KBR_COMPAT_GENETLINK_H */

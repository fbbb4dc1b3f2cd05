/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests that a worker handles, since they wait for another broker or a disk; see nl_deferred.c. */
#ifndef _KBR_NETLINK_NL_DEFERRED_H
#define _KBR_NETLINK_NL_DEFERRED_H

#include <net/genetlink.h>

/* Entries of genl_info.attrs in each request that is handed over: maxattr is one less */
#define KBR_NL_DEFERRED_ATTRS	3
/* Requests of one user that may wait */
#define KBR_NL_DEFERRED_USER_MAX	128

typedef int (*kbr_nl_doit)(struct sk_buff *skb, struct genl_info *info);
typedef int (*kbr_nl_start)(struct netlink_callback *cb);
typedef int (*kbr_nl_dumpit)(struct sk_buff *skb, struct netlink_callback *cb);

/**
 * kbr_nl_deferred_do() - have a worker handle a request
 * @skb: from the core, as @info is
 * @doit: handles it
 *
 * Return: for the core: -EINTR: the worker answers; -EBUSY too many wait; -ENOMEM.
 */
int kbr_nl_deferred_do(struct sk_buff *skb, struct genl_info *info, kbr_nl_doit doit);
/**
 * kbr_nl_deferred_dump() - have a worker send a dump, from the start() of its command
 * @start: begins it, before this returns: it must not wait, and it alone sees the attributes
 * @dumpit: goes on with it; returns the length of a part with objects, otherwise 0 or -errno
 * @done: ends it
 *
 * Return: as kbr_nl_deferred_do(), or the error of @start.
 */
int kbr_nl_deferred_dump(struct netlink_callback *cb, kbr_nl_start start, kbr_nl_dumpit dumpit,
			 kbr_nl_start done);

int kbr_nl_deferred_init(void);
/** kbr_nl_deferred_exit() - wait for what was handed over; no request comes any more */
void kbr_nl_deferred_exit(void);

#endif /* _KBR_NETLINK_NL_DEFERRED_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests that a worker handles, since they wait for another broker or a disk; see nl_deferred.c. */
#ifndef _KBR_NETLINK_NL_DEFERRED_H
#define _KBR_NETLINK_NL_DEFERRED_H

#include <net/genetlink.h>

/* Entries of genl_info.attrs in every deferred request, that is, maxattr + 1 */
#define KBR_NL_DEFERRED_ATTRS	3
/* Maximum number of queued requests of one user */
#define KBR_NL_DEFERRED_USER_MAX	128

typedef int (*kbr_nl_doit)(struct sk_buff *skb, struct genl_info *info);
typedef int (*kbr_nl_start)(struct netlink_callback *cb);
typedef int (*kbr_nl_dumpit)(struct sk_buff *skb, struct netlink_callback *cb);

/**
 * kbr_nl_deferred_do() - have a worker handle a request
 * @skb: the request, as the core passed it to the handler with @info
 * @doit: the handler that the worker calls
 *
 * Return: the value for the netlink core: -EINTR the worker will reply; -EBUSY too many are queued; -ENOMEM.
 */
int kbr_nl_deferred_do(struct sk_buff *skb, struct genl_info *info, kbr_nl_doit doit);
/**
 * kbr_nl_deferred_dump() - have a worker send a dump, from the start() of its command
 * @start: begins the dump before this function returns; must not wait, and is the only callback that sees the
 *	attributes
 * @dumpit: fills the next part; returns its length if it has objects, otherwise 0 or -errno
 * @done: ends the dump
 *
 * Return: as kbr_nl_deferred_do(), or the error of @start.
 */
int kbr_nl_deferred_dump(struct netlink_callback *cb, kbr_nl_start start, kbr_nl_dumpit dumpit,
			 kbr_nl_start done);

int kbr_nl_deferred_init(void);
/** kbr_nl_deferred_exit() - wait for the queued requests; the family is already unregistered */
void kbr_nl_deferred_exit(void);

#endif /* _KBR_NETLINK_NL_DEFERRED_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A limit for all users together, of which one user can take a quarter. So no
 * user can exhaust it for the others. Root can take everything, and an eighth
 * is kept for it.
 */
#ifndef _KBR_BASE_USER_LIMIT_H
#define _KBR_BASE_USER_LIMIT_H

#include <linux/uidgid.h>
#include <linux/xarray.h>

/* One user can take at most 1/KBR_USER_LIMIT_PARTS of a limit. */
#define KBR_USER_LIMIT_PARTS	4
/* 1/KBR_USER_LIMIT_RESERVE of a limit is reserved for root. */
#define KBR_USER_LIMIT_RESERVE	8

/**
 * struct kbr_user_limit - how much of a limit is in use
 * @users: the units that each user has taken, by uid; its lock protects @count
 * @count: the sum (READ_ONCE)
 */
struct kbr_user_limit {
	struct xarray users;
	unsigned int count;
};

#define KBR_USER_LIMIT_INIT(name)	{ .users = XARRAY_INIT((name).users, 0) }

/**
 * kbr_user_charged() - return the user whose share of a limit the calling task uses when it acts as @uid
 *
 * In a user namespace one user has many uids. All of them are charged to the owner of the outermost namespace below the
 * initial one. If root owns that namespace, the user that its uid 0 maps to is charged. If that is root too, or
 * unmapped, @uid itself is charged.
 */
kuid_t kbr_user_charged(kuid_t uid);
void kbr_user_limit_init(struct kbr_user_limit *limit);
/**
 * kbr_user_limit_take() - take one unit of @limit for @uid, which is from kbr_user_charged()
 * @max: the limit for all users together
 *
 * Context: any except interrupts. Return: 0; -EUSERS if all users together or @uid
 * have reached their limit; -ENOMEM.
 */
int kbr_user_limit_take(struct kbr_user_limit *limit, kuid_t uid, unsigned int max);
void kbr_user_limit_put(struct kbr_user_limit *limit, kuid_t uid);

#endif /* _KBR_BASE_USER_LIMIT_H */

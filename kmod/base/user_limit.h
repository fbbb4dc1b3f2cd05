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

/* A user can take the limit divided by this */
#define KBR_USER_LIMIT_PARTS	4
/* The limit divided by this is for root alone */
#define KBR_USER_LIMIT_RESERVE	8

/**
 * struct kbr_user_limit - how much of a limit is in use
 * @users: what each user has taken, by uid; its lock guards @count
 * @count: the sum (READ_ONCE)
 */
struct kbr_user_limit {
	struct xarray users;
	unsigned int count;
};

#define KBR_USER_LIMIT_INIT(name)	{ .users = XARRAY_INIT((name).users, 0) }

/**
 * kbr_user_charged() - whose part of a limit the calling task uses when it acts as @uid
 *
 * In a user namespace one user has many uids. They all count as the owner of the outermost
 * namespace; if that is root, as the uid 0 of that namespace, unless this is root too.
 */
kuid_t kbr_user_charged(kuid_t uid);
void kbr_user_limit_init(struct kbr_user_limit *limit);
/**
 * kbr_user_limit_take() - take one for @uid, which is from kbr_user_charged()
 * @max: the limit for all users together
 *
 * Context: any except interrupts. Return: 0; -EUSERS if all users together or @uid
 * have reached their limit; -ENOMEM.
 */
int kbr_user_limit_take(struct kbr_user_limit *limit, kuid_t uid, unsigned int max);
/** kbr_user_limit_put() - return one that @uid has taken */
void kbr_user_limit_put(struct kbr_user_limit *limit, kuid_t uid);

#endif /* _KBR_BASE_USER_LIMIT_H */

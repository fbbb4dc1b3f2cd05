// SPDX-License-Identifier: GPL-2.0-only
/* Limits that one user cannot exhaust; see user_limit.h. */
#include <linux/cred.h>
#include <linux/user_namespace.h>

#include "base/user_limit.h"

kuid_t kbr_user_charged(kuid_t uid)
{
	struct user_namespace *ns = current_user_ns();
	kuid_t user;

	if (ns == &init_user_ns)
		return uid;
	while (ns->parent != &init_user_ns)
		ns = ns->parent;
	/* A namespace that root created is a container or a sandbox, which must not get root's share. */
	user = uid_eq(ns->owner, GLOBAL_ROOT_UID) ? make_kuid(ns, 0) : ns->owner;
	return uid_valid(user) && !uid_eq(user, GLOBAL_ROOT_UID) ? user : uid;
}

void kbr_user_limit_init(struct kbr_user_limit *limit)
{
	xa_init(&limit->users);
	limit->count = 0;
}

int kbr_user_limit_take(struct kbr_user_limit *limit, kuid_t uid, unsigned int max)
{
	unsigned long id = __kuid_val(uid), mine, users;
	unsigned int shared = max - max / KBR_USER_LIMIT_RESERVE;
	int err = -EUSERS;

	xa_lock(&limit->users);
	mine = xa_to_value(xa_load(&limit->users, id));
	/* Root's places do not count against the others, which matters only near the limit. */
	users = limit->count;
	if (users >= shared)
		users -= xa_to_value(xa_load(&limit->users, __kuid_val(GLOBAL_ROOT_UID)));
	if (limit->count < max &&
	    (uid_eq(uid, GLOBAL_ROOT_UID) ||
	     (mine < max / KBR_USER_LIMIT_PARTS && users < shared)))
		err = xa_err(__xa_store(&limit->users, id, xa_mk_value(mine + 1), GFP_ATOMIC));
	if (!err)
		WRITE_ONCE(limit->count, limit->count + 1);
	xa_unlock(&limit->users);
	return err;
}

void kbr_user_limit_put(struct kbr_user_limit *limit, kuid_t uid)
{
	unsigned long id = __kuid_val(uid), mine;

	xa_lock(&limit->users);
	mine = xa_to_value(xa_load(&limit->users, id)) - 1;
	/* This store cannot fail: replacing or removing an entry needs no memory. */
	__xa_store(&limit->users, id, mine ? xa_mk_value(mine) : NULL, GFP_ATOMIC);
	WRITE_ONCE(limit->count, limit->count - 1);
	xa_unlock(&limit->users);
}

/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests that create, change and delete users; see auth/user.h. */
#ifndef _KBR_OPS_USER_OPS_H
#define _KBR_OPS_USER_OPS_H

#include "auth/user.h"

/**
 * kbr_user_alter() - start the operation that makes @change
 * @op_id: out: the operation's id
 *
 * In a cluster, the controller makes the change for all brokers.
 * Return: 0; -EINVAL, -ENOENT, -E2BIG, see kbr_user_check(); others of kbr_ask_controller().
 */
int kbr_user_alter(struct kbr_broker *broker, const struct kbr_user_change *change, u32 *op_id,
		   struct kbr_refusal *why);
/**
 * kbr_user_set_entry() - apply a cluster entry that sets or deletes a user's password
 * @name: "MECHANISM USER"
 * @value: the SCRAM credential as text; NULL: the password was deleted
 *
 * Return: 0; -EBADMSG; -ENOMEM.
 */
int kbr_user_set_entry(struct kbr_broker *broker, char *name, char *value);

#endif /* _KBR_OPS_USER_OPS_H */

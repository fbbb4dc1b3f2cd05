/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests that map principals to Unix users; see auth/mapping.h. */
#ifndef _KBR_OPS_MAPPING_OPS_H
#define _KBR_OPS_MAPPING_OPS_H

#include "auth/mapping.h"
#include "base/refusal.h"

/**
 * kbr_mapping_alter() - start the operation that maps @principal to @user
 * @user: NULL: the mapping is deleted
 * @op_id: out: the operation's id
 *
 * In a cluster, the controller makes the change for all brokers.
 * Return: 0; -EINVAL; -ENOENT there is none to delete; as kbr_entries_check(); -ENOMEM.
 */
int kbr_mapping_alter(struct kbr_broker *broker, const char *principal, const struct kbr_unix_user *user,
		      u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_OPS_MAPPING_OPS_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests that change quotas; see auth/quota.h. */
#ifndef _KBR_OPS_QUOTA_OPS_H
#define _KBR_OPS_QUOTA_OPS_H

#include "auth/quota.h"
#include "base/refusal.h"

/**
 * struct kbr_quota_change - new limits for a quota entity
 * @entity: the user, client id, address or cgroup
 * @given: bit mask of the limit kinds that change
 * @limits: the new limits; 0: unlimited
 */
struct kbr_quota_change {
	struct kbr_quota_entity entity;
	u8 given;
	struct kbr_quota_limits limits;
};

/**
 * kbr_quota_alter() - start the operation that makes @change
 * @op_id: out: the operation's id
 *
 * Return: 0; -EINVAL; -ENOENT the change removes limits from an entity that has none; as kbr_entries_check(); -ENOMEM.
 */
int kbr_quota_alter(struct kbr_broker *broker, const struct kbr_quota_change *change, bool validate_only,
		    u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_OPS_QUOTA_OPS_H */

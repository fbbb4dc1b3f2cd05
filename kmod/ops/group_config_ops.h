/* SPDX-License-Identifier: GPL-2.0-only */
/* Changes the configs of a group (groups/group_config.h). */
#ifndef _KBR_OPS_GROUP_CONFIG_OPS_H
#define _KBR_OPS_GROUP_CONFIG_OPS_H

#include "groups/group_config_table.h"

/**
 * struct kbr_group_config_change - a request to change a group's configs
 * @set: configs to set
 * @del: configs to reset
 * @replace: reset every config of the group that is not in @set
 * @admin: the requester is an administrator of the broker. Only administrators may change errors.deadletterqueue.*,
 *	because dead letters are written with the broker's rights
 * @validate_only: only check the change
 */
struct kbr_group_config_change {
	struct kbr_config_set set;
	struct kbr_config_set del;
	bool replace;
	bool admin;
	bool validate_only;
};

/**
 * kbr_group_config_alter() - start the operation that applies @change to the group @name
 * @change: its config sets may be moved out; the caller always frees it
 *
 * Return: 0; -EINVAL; -EACCES see @change->admin; -E2BIG too many groups have configs; as
 * kbr_entries_check().
 */
int kbr_group_config_alter(struct kbr_broker *broker, const struct kbr_str *name,
			   struct kbr_group_config_change *change, u32 *op_id, struct kbr_refusal *why);
void kbr_group_config_change_free(struct kbr_group_config_change *change);

#endif /* _KBR_OPS_GROUP_CONFIG_OPS_H */

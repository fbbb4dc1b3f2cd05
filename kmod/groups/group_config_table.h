/* SPDX-License-Identifier: GPL-2.0-only */
/* The table of a group's configs: from text to values, and back. All checks return 0 or -EINVAL. */
#ifndef _KBR_GROUPS_GROUP_CONFIG_TABLE_H
#define _KBR_GROUPS_GROUP_CONFIG_TABLE_H

#include "control/config_value.h"
#include "groups/group_config.h"

/** kbr_group_config_check_group() - can the group @name have configs? */
int kbr_group_config_check_group(const struct kbr_str *name, struct kbr_refusal *why);
/** kbr_group_config_known() - is there a config @name? */
int kbr_group_config_known(const char *name, struct kbr_refusal *why);
/** kbr_group_config_level() - the cluster level that the valid configs in @set need; 0 if any level knows them */
u32 kbr_group_config_level(const struct kbr_config_set *set);
/**
 * kbr_group_config_check() - are all names and values of @set valid?
 * @bounds: the broker config whose limits apply; NULL for stored configs, which every broker must accept
 */
int kbr_group_config_check(const struct kbr_config_set *set, const struct kbr_broker_config *bounds,
			   struct kbr_refusal *why);
/**
 * kbr_group_config_apply() - fill @config with the defaults for the KBR_SHARE_* @flags, overridden by @set
 *
 * A heartbeat interval is shortened if it would not be below its session timeout.
 */
void kbr_group_config_apply(struct kbr_group_config *config, const struct kbr_broker_config *broker,
			    const struct kbr_config_set *set, u8 flags);
/** kbr_group_config_check_together() - is each heartbeat interval in @set below its timeout? */
int kbr_group_config_check_together(const struct kbr_broker_config *broker,
				    const struct kbr_config_set *set, struct kbr_refusal *why);
/**
 * kbr_group_config_describe() - the @index-th config, or NULL past the end
 * @config: the result of kbr_group_config_apply() for @set
 * @value: gets the effective value (KBR_CONFIG_VALUE_MAX + 1 bytes)
 */
const struct kbr_config_def *kbr_group_config_describe(const struct kbr_group_config *config,
						       const struct kbr_config_set *set, unsigned int index,
						       char *value);

#endif /* _KBR_GROUPS_GROUP_CONFIG_TABLE_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* The table of a share group's configs: from text to values, and back. All checks return 0 or -EINVAL. */
#ifndef _KBR_GROUPS_SHARE_CONFIG_TABLE_H
#define _KBR_GROUPS_SHARE_CONFIG_TABLE_H

#include "control/config_value.h"
#include "groups/share_config.h"

/** kbr_share_config_check_group() - can the group @name have configs? */
int kbr_share_config_check_group(const struct kbr_str *name, struct kbr_refusal *why);
/** kbr_share_config_known() - is there a config @name? */
int kbr_share_config_known(const char *name, struct kbr_refusal *why);
/**
 * kbr_share_config_check() - are all names and values of @set valid?
 * @bounds: the broker whose bounds apply; NULL for stored configs, which every broker must accept
 */
int kbr_share_config_check(const struct kbr_config_set *set, const struct kbr_broker_config *bounds,
			   struct kbr_refusal *why);
/** kbr_share_config_apply() - the defaults for @flags, then the valid @set; false if it had to lower the heartbeat */
bool kbr_share_config_apply(struct kbr_share_config *config, const struct kbr_broker_config *broker,
			    const struct kbr_config_set *set, u8 flags);
/**
 * kbr_share_config_describe() - the @index-th config, or NULL past the end
 * @config: made of @set
 * @value: gets the effective value (KBR_CONFIG_VALUE_MAX + 1 bytes)
 */
const struct kbr_config_def *kbr_share_config_describe(const struct kbr_share_config *config,
						       const struct kbr_config_set *set, unsigned int index,
						       char *value);

#endif /* _KBR_GROUPS_SHARE_CONFIG_TABLE_H */

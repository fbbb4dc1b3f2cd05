/* SPDX-License-Identifier: GPL-2.0-only */
/* Sets of configs as text: names and values as a user has given them; see config_set.c. */
#ifndef _KBR_CONTROL_CONFIG_SET_H
#define _KBR_CONTROL_CONFIG_SET_H

#include <linux/types.h>

#include "control/config.h"

int kbr_config_set_put(struct kbr_config_set *set, const char *name, const char *value);
int kbr_config_set_del(struct kbr_config_set *set, const char *name);
const char *kbr_config_set_get(const struct kbr_config_set *set, const char *name);
int kbr_config_set_copy(struct kbr_config_set *to, const struct kbr_config_set *from);
/**
 * kbr_config_set_merge() - build the set that results from altering @from
 * @to: overwritten; empty after an error
 * @from: the current set
 * @set: names to set
 * @del: names to reset; their values are ignored
 * @known: callback that refuses unknown names in @del
 *
 * Return: 0; -E2BIG, -ENOMEM; as @known.
 */
int kbr_config_set_merge(struct kbr_config_set *to, const struct kbr_config_set *from,
			 const struct kbr_config_set *set, const struct kbr_config_set *del,
			 int (*known)(const char *name, struct kbr_refusal *why),
			 struct kbr_refusal *why);
char *kbr_config_list_find(const char *list, const char *word, size_t len);
void kbr_config_set_free(struct kbr_config_set *set);

#endif /* _KBR_CONTROL_CONFIG_SET_H */

// SPDX-License-Identifier: GPL-2.0-only
/* Maps principals to Unix users; see mapping_ops.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/user.h"
#include "broker/broker.h"
#include "control/op.h"
#include "ops/entry_submit.h"
#include "ops/mapping_ops.h"

/* The entry for one principal; an empty @value deletes the mapping. */
struct kbr_mapping_change {
	char name[sizeof(KBR_MAPPING_ENTRY " " KBR_USER_PREFIX) + KBROKER_SUBJECT_MAX];
	char value[KBR_MAPPING_VALUE_SIZE];
};

static int kbr_mapping_check(struct kbr_broker *broker, const char *principal, bool deletes,
			     struct kbr_refusal *why)
{
	const char *wrong = kbr_mapping_check_principal(principal);
	const struct cred *cred;

	if (wrong)
		return kbr_refuse(why, -EINVAL, 0, "%s", wrong);
	if (!deletes)
		return 0;
	cred = kbr_mapping_lookup(broker, principal + strlen(KBR_USER_PREFIX));
	put_cred(cred);
	return cred ? 0 : kbr_refuse(why, -ENOENT, 0, "%.100s is not mapped", principal);
}

static int kbr_mapping_build(struct kbr_broker *broker, void *arg, struct kbr_entry_list *list, struct kbr_refusal *why)
{
	const struct kbr_mapping_change *change = arg;

	return kbr_entry_list_add(list, change->name, change->value[0] ? change->value : NULL);
}

static const struct kbr_entries_ops kbr_mapping_ops = { .build = kbr_mapping_build };

int kbr_mapping_alter(struct kbr_broker *broker, const char *principal, const struct kbr_unix_user *user,
		      u32 *op_id, struct kbr_refusal *why)
{
	int err = kbr_entries_check(broker, why) ?: kbr_mapping_check(broker, principal, !user, why);
	struct kbr_mapping_change *change;

	if (err)
		return err;
	change = kzalloc(sizeof(*change), GFP_KERNEL);
	if (!change)
		return -ENOMEM;
	snprintf(change->name, sizeof(change->name), KBR_MAPPING_ENTRY " %s", principal);
	if (user)
		kbr_mapping_print(user, change->value);
	return kbr_entries_submit(broker, &kbr_mapping_ops, change, KBR_OP_MAPPING_ALTER, principal, op_id, why);
}

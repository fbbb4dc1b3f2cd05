// SPDX-License-Identifier: GPL-2.0-only
/* Netlink commands that show and change which principals act as Unix users. */
#include <linux/slab.h>
#include <linux/user_namespace.h>

#include "auth/user.h"
#include "netlink/nl.h"
#include "ops/mapping_ops.h"

/**
 * struct kbr_nl_mapping - a mapping for kbr_nl_mapping_fill()
 * @broker: the broker
 * @cred: the credentials that the principal's clients act with
 * @principal: the principal
 */
struct kbr_nl_mapping {
	struct kbr_broker *broker;
	const struct cred *cred;
	char principal[KBROKER_PRINCIPAL_MAX + 1];
};

static int kbr_nl_mapping_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_mapping *mapping = obj;
	const struct cred *cred = mapping->cred;
	int i;

	if (nla_put_string(skb, KBROKER_A_MAPPING_BROKER, mapping->broker->name) ||
	    nla_put_string(skb, KBROKER_A_MAPPING_PRINCIPAL, mapping->principal) ||
	    kbr_nl_put_u32(skb, KBROKER_A_MAPPING_UID, from_kuid(&init_user_ns, cred->fsuid)) ||
	    kbr_nl_put_u32(skb, KBROKER_A_MAPPING_GID, from_kgid(&init_user_ns, cred->fsgid)))
		return -EMSGSIZE;
	for (i = 0; i < cred->group_info->ngroups; i++)
		if (kbr_nl_put_u32(skb, KBROKER_A_MAPPING_GROUP,
				   from_kgid(&init_user_ns, cred->group_info->gid[i])))
			return -EMSGSIZE;
	return 0;
}

/** kbroker_nl_mapping_get_dumpit() - mappings in the order of their principals */
int kbroker_nl_mapping_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_mapping mapping = { .broker = dump->broker, .principal = KBR_USER_PREFIX };
	char *name = mapping.principal + strlen(KBR_USER_PREFIX);
	int err = kbr_nl_dump_begin(cb, dump);

	if (dump->text)
		strscpy(name, dump->text, KBROKER_SUBJECT_MAX + 1);
	while (!err && dump->broker && (mapping.cred = kbr_mapping_next(dump->broker, name))) {
		err = kbr_nl_dump_put(skb, cb, kbr_nl_mapping_fill, &mapping);
		put_cred(mapping.cred);
		if (!err) {
			kfree(dump->text);
			dump->text = kstrdup(name, GFP_KERNEL);
			err = dump->text ? 0 : -ENOMEM;
		}
		cond_resched();
	}
	return skb->len ?: err;
}

static int kbr_nl_mapping_get_user(struct genl_info *info, struct kbr_unix_user *user)
{
	const struct nlattr *attr;
	int err, rem;

	err = kbr_nl_require(info, KBROKER_A_MAPPING_UID, "a mapping needs a user (uid)") ?:
	      kbr_nl_require(info, KBROKER_A_MAPPING_GID, "a mapping needs a group (gid)") ?:
	      kbr_nl_get_uid(info->attrs[KBROKER_A_MAPPING_UID], &user->uid, info->extack) ?:
	      kbr_nl_get_gid(info->attrs[KBROKER_A_MAPPING_GID], &user->gid, info->extack);
	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (err || nla_type(attr) != KBROKER_A_MAPPING_GROUP)
			continue;
		if (user->count == ARRAY_SIZE(user->groups))
			return kbr_nl_refuse(info->extack, attr, -E2BIG,
					     "a mapping can have at most %d supplementary groups",
					     KBROKER_MAPPING_GROUPS_MAX);
		err = kbr_nl_get_gid(attr, &user->groups[user->count++], info->extack);
	}
	return err;
}

static int kbr_nl_mapping_alter(struct genl_info *info, const struct kbr_unix_user *user)
{
	const struct nlattr *principal = info->attrs[KBROKER_A_MAPPING_PRINCIPAL];
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_check_text(principal, info->extack) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_MAPPING_PRINCIPAL, nla_data(principal));
	if (err)
		return err;
	err = kbr_mapping_alter(kbr_nl_broker(info), nla_data(principal), user, &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, principal, 0, KBROKER_A_MAPPING_OP_ID);
}

int kbroker_nl_mapping_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_unix_user user = {};

	return kbr_nl_mapping_get_user(info, &user) ?: kbr_nl_mapping_alter(info, &user);
}

int kbroker_nl_mapping_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_mapping_alter(info, NULL);
}

// SPDX-License-Identifier: GPL-2.0-only
/* Netlink commands that show, create and delete ACLs. */
#include "netlink/nl.h"
#include "ops/acl_ops.h"

static_assert((int)KBR_ACL_TOPIC == (int)KBROKER_ACL_RESOURCE_TOPIC);
static_assert((int)KBR_ACL_TXN == (int)KBROKER_ACL_RESOURCE_TRANSACTIONAL_ID);
static_assert((int)KBR_ACL_LITERAL == (int)KBROKER_ACL_PATTERN_LITERAL);
static_assert((int)KBR_ACL_PREFIXED == (int)KBROKER_ACL_PATTERN_PREFIXED);
static_assert((int)KBR_ACL_ALL == (int)KBROKER_ACL_OPERATION_ALL);
static_assert((int)KBR_ACL_IDEMPOTENT_WRITE == (int)KBROKER_ACL_OPERATION_IDEMPOTENT_WRITE);
static_assert((int)KBR_ACL_DENY == (int)KBROKER_ACL_PERMISSION_DENY);
static_assert((int)KBR_ACL_ALLOW == (int)KBROKER_ACL_PERMISSION_ALLOW);

/**
 * struct kbr_nl_acls - state while one part of an ACL dump is filled
 * @skb: the part
 * @cb: the dump
 * @acl: the ACL to put next
 */
struct kbr_nl_acls {
	struct sk_buff *skb;
	struct netlink_callback *cb;
	const struct kbr_acl *acl;
};

static int kbr_nl_acl_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_acls *acls = obj;
	const struct kbr_acl *acl = acls->acl;

	if (nla_put_string(skb, KBROKER_A_ACL_BROKER, kbr_nl_dump_of(acls->cb)->broker->name) ||
	    nla_put_u8(skb, KBROKER_A_ACL_RESOURCE, acl->resource) ||
	    nla_put_u8(skb, KBROKER_A_ACL_PATTERN, acl->pattern) ||
	    kbr_nl_put_str(skb, KBROKER_A_ACL_NAME, &acl->name) ||
	    kbr_nl_put_str(skb, KBROKER_A_ACL_PRINCIPAL, &acl->principal) ||
	    kbr_nl_put_str(skb, KBROKER_A_ACL_HOST, &acl->host) ||
	    nla_put_u8(skb, KBROKER_A_ACL_OPERATION, acl->operation) ||
	    nla_put_u8(skb, KBROKER_A_ACL_PERMISSION, acl->permission))
		return -EMSGSIZE;
	return 0;
}

static bool kbr_nl_acl_put(const struct kbr_acl *acl, void *arg)
{
	struct kbr_nl_acls *acls = arg;

	acls->acl = acl;
	return !kbr_nl_dump_put(acls->skb, acls->cb, kbr_nl_acl_fill, acls);
}

/** kbroker_nl_acl_get_dumpit() - ACLs in the order of their resources */
int kbroker_nl_acl_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_acls acls = { .skb = skb, .cb = cb };
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	int err = kbr_nl_dump_begin(cb, dump);

	if (!err && dump->broker)
		dump->id = kbr_acl_each(dump->broker, &kbr_acl_any, dump->id, kbr_nl_acl_put, &acls);
	return skb->len ?: err;
}

static int kbr_nl_acl_get_str(struct genl_info *info, int type, struct kbr_str *text)
{
	const struct nlattr *attr = info->attrs[type];
	int err;

	if (!attr)
		return 0;
	err = kbr_nl_check_filled(attr, info->extack);
	*text = (struct kbr_str){ .at = nla_data(attr), .len = strlen(nla_data(attr)) };
	return err;
}

/* Copy the attributes that the request has to @acl, and leave the other fields unchanged. */
static int kbr_nl_acl_get(struct genl_info *info, struct kbr_acl *acl)
{
	const struct nlattr *attr;

	attr = info->attrs[KBROKER_A_ACL_RESOURCE];
	acl->resource = attr ? nla_get_u8(attr) : acl->resource;
	attr = info->attrs[KBROKER_A_ACL_PATTERN];
	acl->pattern = attr ? nla_get_u8(attr) : acl->pattern;
	attr = info->attrs[KBROKER_A_ACL_OPERATION];
	acl->operation = attr ? nla_get_u8(attr) : acl->operation;
	attr = info->attrs[KBROKER_A_ACL_PERMISSION];
	acl->permission = attr ? nla_get_u8(attr) : acl->permission;
	return kbr_nl_acl_get_str(info, KBROKER_A_ACL_NAME, &acl->name) ?:
	       kbr_nl_acl_get_str(info, KBROKER_A_ACL_PRINCIPAL, &acl->principal) ?:
	       kbr_nl_acl_get_str(info, KBROKER_A_ACL_HOST, &acl->host);
}

static int kbr_nl_acl_alter(struct genl_info *info, const struct kbr_acl *acl, bool remove)
{
	const struct nlattr *principal = info->attrs[KBROKER_A_ACL_PRINCIPAL];
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_answer_begin(&answer, info, KBROKER_A_ACL_PRINCIPAL,
				  principal ? nla_data(principal) : "");
	if (err)
		return err;
	err = kbr_acl_alter(kbr_nl_broker(info), acl, 1, remove, &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, NULL, 0, KBROKER_A_ACL_OP_ID);
}

int kbroker_nl_acl_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_acl acl = {
		.pattern = KBR_ACL_LITERAL,
		.permission = KBR_ACL_ALLOW,
		.host = { .at = KBR_EVERYTHING, .len = 1 },
	};
	int err;

	err = kbr_nl_require(info, KBROKER_A_ACL_RESOURCE, "an ACL needs the type of its resource") ?:
	      kbr_nl_require(info, KBROKER_A_ACL_NAME, "an ACL needs the name of its resource") ?:
	      kbr_nl_require(info, KBROKER_A_ACL_PRINCIPAL, "an ACL needs a principal") ?:
	      kbr_nl_require(info, KBROKER_A_ACL_OPERATION, "an ACL needs an operation") ?:
	      kbr_nl_acl_get(info, &acl);
	return err ?: kbr_nl_acl_alter(info, &acl, false);
}

/** kbroker_nl_acl_del_doit() - delete the ACLs that have the attributes of the request */
int kbroker_nl_acl_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_acl filter = kbr_acl_any;
	int err = kbr_nl_acl_get(info, &filter);

	return err ?: kbr_nl_acl_alter(info, &filter, true);
}

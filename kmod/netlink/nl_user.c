// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show, create, change and delete the users that Kafka clients can authenticate as. The SCRAM
 * keys derived from passwords appear in requests, and in replies only if root asks for "secrets".
 */
#include <linux/slab.h>

#include "netlink/nl.h"
#include "ops/user_ops.h"

/**
 * struct kbr_nl_user - a user for kbr_nl_user_fill()
 * @broker: the broker
 * @secrets: with salts and keys
 * @info: a copy
 */
struct kbr_nl_user {
	struct kbr_broker *broker;
	bool secrets;
	struct kbr_user_info info;
};

static int kbr_nl_user_put_secrets(struct sk_buff *skb, const struct kbr_nl_user *user, enum kbr_scram_kind kind)
{
	struct kbr_credential kept;
	int err = kbr_user_credential(user->broker, user->info.name, kind, &kept);

	err = err ?: kbr_nl_put_u32(skb, KBROKER_A_CREDENTIAL_ITERATIONS, kept.iterations) ?:
	      nla_put(skb, KBROKER_A_CREDENTIAL_SALT, kept.salt_len, kept.salt) ?:
	      nla_put(skb, KBROKER_A_CREDENTIAL_STORED_KEY, kbr_scram_size(kind), kept.stored_key) ?:
	      nla_put(skb, KBROKER_A_CREDENTIAL_SERVER_KEY, kbr_scram_size(kind), kept.server_key);
	memzero_explicit(&kept, sizeof(kept));
	return err;
}

static int kbr_nl_user_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_user *user = obj;
	struct nlattr *nest;
	unsigned int kind;
	int err;

	if (nla_put_string(skb, KBROKER_A_USER_BROKER, user->broker->name) ||
	    nla_put_string(skb, KBROKER_A_USER_NAME, user->info.name))
		return -EMSGSIZE;
	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++) {
		if (!user->info.iterations[kind])
			continue;
		nest = nla_nest_start(skb, KBROKER_A_USER_CREDENTIAL);
		if (!nest || nla_put_u8(skb, KBROKER_A_CREDENTIAL_MECHANISM, BIT(kind)))
			return -EMSGSIZE;
		err = user->secrets ? kbr_nl_user_put_secrets(skb, user, kind) :
		      kbr_nl_put_u32(skb, KBROKER_A_CREDENTIAL_ITERATIONS, user->info.iterations[kind]);
		if (err)
			return err;
		nla_nest_end(skb, nest);
	}
	return 0;
}

/** kbroker_nl_user_get_dumpit() - users in the order of their names */
int kbroker_nl_user_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_user user = { .broker = dump->broker };
	int err;

	user.secrets = kbr_compat_dump_attrs(cb)[KBROKER_A_USER_SECRETS];
	/* Only root may read the secrets, as with the file .users. */
	if (user.secrets && !uid_eq(NETLINK_CREDS(cb->skb)->uid, GLOBAL_ROOT_UID))
		return -EPERM;
	err = kbr_nl_dump_begin(cb, dump);
	while (!err && dump->broker && kbr_user_next(dump->broker, dump->topic, &user.info)) {
		err = kbr_nl_dump_put(skb, cb, kbr_nl_user_fill, &user);
		if (!err)
			strscpy(dump->topic, user.info.name, sizeof(dump->topic));
		cond_resched();
	}
	return skb->len ?: err;
}

/* Read one SCRAM key, which must be as long as the mechanism's hash. */
static int kbr_nl_user_get_key(struct nlattr **tb, int type, const struct nlattr *nest, size_t size,
			       u8 *key, struct netlink_ext_ack *extack)
{
	if (!tb[type] || nla_len(tb[type]) != size)
		return kbr_nl_refuse(extack, tb[type] ?: nest, -EINVAL,
				     "a credential needs a stored key and a server key of %zu bytes",
				     size);
	memcpy(key, nla_data(tb[type]), size);
	return 0;
}

static int kbr_nl_user_get_credential(const struct nlattr *nest, struct kbr_user_change *change,
				      struct netlink_ext_ack *extack)
{
	struct nlattr *tb[ARRAY_SIZE(kbroker_credential_nl_policy)];
	struct kbr_credential *credential;
	const struct nlattr *attr;
	unsigned int kind;
	int err;

	err = kbr_nl_parse_entry(tb, ARRAY_SIZE(tb) - 1, nest, kbroker_credential_nl_policy, extack);
	if (err)
		return err;
	attr = tb[KBROKER_A_CREDENTIAL_MECHANISM];
	/* The netlink policy accepts every mechanism, including PLAIN, so check for SCRAM here. */
	if (!attr || hweight8(nla_get_u8(attr)) != 1 || (nla_get_u8(attr) & ~KBR_SCRAM_ALL))
		return kbr_nl_refuse(extack, attr ?: nest, -EINVAL, "a credential needs one mechanism of SCRAM");
	kind = ffs(nla_get_u8(attr)) - 1;
	if (change->put & BIT(kind))
		return kbr_nl_refuse(extack, nest, -EINVAL, "%s is given twice",
				     kbr_scram_kind_name(kind));
	change->put |= BIT(kind);
	credential = &change->credentials[kind];
	if (tb[KBROKER_A_CREDENTIAL_ITERATIONS])
		credential->iterations = kbr_nl_get_u32(tb[KBROKER_A_CREDENTIAL_ITERATIONS]);
	attr = tb[KBROKER_A_CREDENTIAL_SALT];
	if (attr) {
		credential->salt_len = nla_len(attr);
		memcpy(credential->salt, nla_data(attr), credential->salt_len);
	}
	return kbr_nl_user_get_key(tb, KBROKER_A_CREDENTIAL_STORED_KEY, nest, kbr_scram_size(kind),
				   credential->stored_key, extack) ?:
	       kbr_nl_user_get_key(tb, KBROKER_A_CREDENTIAL_SERVER_KEY, nest, kbr_scram_size(kind),
				   credential->server_key, extack);
}

/* Start the operation that makes @change to the user that the request names. */
static int kbr_nl_user_alter(struct genl_info *info, struct kbr_user_change *change)
{
	const struct nlattr *name = info->attrs[KBROKER_A_USER_NAME];
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_check_text(name, info->extack);
	if (err)
		return err;
	nla_strscpy(change->name, name, sizeof(change->name));
	err = kbr_nl_answer_begin(&answer, info, KBROKER_A_USER_NAME, change->name);
	if (err)
		return err;
	err = kbr_user_alter(kbr_nl_broker(info), change, &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, name, 0, KBROKER_A_USER_OP_ID);
}

/** kbroker_nl_user_set_doit() - create a user, or replace its passwords */
int kbroker_nl_user_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_user_change *change;
	const struct nlattr *attr;
	int err, rem;

	err = kbr_nl_require(info, KBROKER_A_USER_CREDENTIAL, "the request needs a credential");
	if (err)
		return err;
	change = kzalloc(sizeof(*change), GFP_KERNEL);
	if (!change)
		return -ENOMEM;
	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(attr) == KBROKER_A_USER_CREDENTIAL)
			err = kbr_nl_user_get_credential(attr, change, info->extack);
		if (err)
			break;
	}
	if (!err)
		err = kbr_nl_user_alter(info, change);
	kfree_sensitive(change);
	return err;
}

/** kbroker_nl_user_del_doit() - delete a user, or some of its passwords */
int kbroker_nl_user_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *mechanism = info->attrs[KBROKER_A_USER_MECHANISM];
	struct kbr_user_change *change;
	int err;

	if (mechanism && !nla_get_u8(mechanism))
		return kbr_nl_refuse(info->extack, mechanism, -EINVAL, "no mechanism is given");
	if (mechanism && (nla_get_u8(mechanism) & ~KBR_SCRAM_ALL))
		return kbr_nl_refuse(info->extack, mechanism, -EINVAL, "only SCRAM has passwords");
	change = kzalloc(sizeof(*change), GFP_KERNEL);
	if (!change)
		return -ENOMEM;
	change->del = mechanism ? nla_get_u8(mechanism) : KBR_SCRAM_ALL;
	err = kbr_nl_user_alter(info, change);
	kfree(change);
	return err;
}

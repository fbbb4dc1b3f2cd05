// SPDX-License-Identifier: GPL-2.0-only
/*
 * Registers the netlink family, and has the helpers that its handlers share: refusals with an extack message, attribute
 * checks beyond those of the netlink core, and replies. The commands are in nl_<object>.c; the broker layer does the
 * work.
 */
#include <linux/user_namespace.h>
#include <net/sock.h>

#include "auth/user.h"
#include "control/config_set.h"
#include "netlink/family.h"
#include "netlink/nl.h"
#include "netlink/nl_deferred.h"

/* Largest reply, bytes */
#define KBR_NL_ANSWER_MAX	(64u << 10)

/*
 * The netlink core copies an extack message into the reply after the handler has returned, when nothing could free it.
 * So formatted messages are kept in a ring. A message is overwritten if KBR_NL_SENTENCES other requests are refused
 * before it is copied. Unprivileged requests use constant messages, so only an administrator can cause that, and the
 * only effect is a wrong message. The last byte of an entry is always NUL.
 */
#define KBR_NL_SENTENCES	64

static char kbr_nl_sentences[KBR_NL_SENTENCES][sizeof_field(struct kbr_refusal, text)];
static atomic_t kbr_nl_sentence_last;

/**
 * kbr_nl_refuse() - refuse a request with a formatted extack message
 * @extack: out: the error message
 * @attr: attribute that broke the rule, or NULL
 * @err: errno
 * @fmt: format of the message
 *
 * Only for requests that need CAP_NET_ADMIN; see kbr_nl_sentences. Return: @err.
 */
int kbr_nl_refuse(struct netlink_ext_ack *extack, const struct nlattr *attr, int err,
		  const char *fmt, ...)
{
	unsigned int n = (unsigned int)atomic_inc_return(&kbr_nl_sentence_last);
	char *text = kbr_nl_sentences[n % KBR_NL_SENTENCES];
	va_list args;

	if (!extack)
		return err;
	va_start(args, fmt);
	vscnprintf(text, sizeof(kbr_nl_sentences[0]), fmt, args);
	va_end(args);
	extack->_msg = text;
	NL_SET_BAD_ATTR(extack, attr);
	return err;
}

/* The config in the request whose name occurs in @text, or NULL. */
static const struct nlattr *kbr_nl_find_config(struct genl_info *info, int type, const char *text)
{
	const struct nlattr *attr, *inner;
	int rem, inner_rem;

	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(attr) != type)
			continue;
		nla_for_each_nested(inner, attr, inner_rem)
			if (nla_type(inner) == KBROKER_A_CONFIG_NAME && strstr(text, nla_data(inner)))
				return attr;
	}
	return NULL;
}

static const char *kbr_nl_errno_text(int err)
{
	switch (err) {
	case -ENOMEM:	return "out of memory";
	case -ENODEV:	return "the broker is not running";
	case -ENOENT:	return "the object does not exist";
	case -EEXIST:	return "the object already exists";
	case -EBUSY:	return "the object is in use";
	case -EALREADY:	return "this operation is already in progress";
	case -E2BIG:	return "the request exceeds a limit";
	case -EACCES:	return "permission denied";
	case -EROFS:	return "the file system is read-only";
	case -ENOSPC:	return "no space left on the file system";
	default:	return "the broker refused the request";
	}
}

/**
 * kbr_nl_refused() - refuse a request that the broker layer has refused
 * @info: request
 * @err: errno of the broker layer
 * @why: the broker layer's message, which may be empty
 * @attr: attribute to point at if @why has none, or NULL
 * @config_type: attribute type of the configs in this request, or 0
 *
 * Return: @err.
 */
int kbr_nl_refused(struct genl_info *info, int err, const struct kbr_refusal *why,
		   const struct nlattr *attr, int config_type)
{
	const struct nlattr *config = NULL;

	if (why->attr && info->attrs[why->attr])
		attr = info->attrs[why->attr];
	if (!why->text[0])
		return kbr_nl_refuse(info->extack, attr, err, "%s", kbr_nl_errno_text(err));
	if (config_type)
		config = kbr_nl_find_config(info, config_type, why->text);
	return kbr_nl_refuse(info->extack, config ?: attr, err, "%s", why->text);
}

/* Refuses an attribute that is given twice, unless its type is in @multi. */
static int kbr_nl_check_once(const struct nlattr *head, int len, u64 multi,
			     struct netlink_ext_ack *extack)
{
	const struct nlattr *attr;
	u64 seen = 0;
	int rem;

	nla_for_each_attr(attr, head, len, rem) {
		int type = nla_type(attr);

		if (type > 63 || (multi & BIT_ULL(type)))
			continue;
		if (seen & BIT_ULL(type)) {
			NL_SET_ERR_MSG_ATTR(extack, attr, "the attribute is given twice");
			return -EINVAL;
		}
		seen |= BIT_ULL(type);
	}
	return 0;
}

/**
 * kbr_nl_check_unique() - refuse attributes that are given twice
 * @nlh: request, whose attributes the core has checked
 * @multi: attributes that may be given several times, a bit each
 * @extack: out: the error message
 *
 * The netlink core would silently use the last one. Return: 0; -EINVAL.
 */
int kbr_nl_check_unique(const struct nlmsghdr *nlh, u64 multi, struct netlink_ext_ack *extack)
{
	BUILD_BUG_ON(KBROKER_A_PARTITION_MAX > 63 || KBROKER_A_BROKER_MAX > 63);
	return kbr_nl_check_once(nlmsg_attrdata(nlh, GENL_HDRLEN), nlmsg_attrlen(nlh, GENL_HDRLEN),
				 multi, extack);
}

/** kbr_nl_check_text() - -EINVAL if the string @attr, which may be NULL, has bytes after its NUL */
int kbr_nl_check_text(const struct nlattr *attr, struct netlink_ext_ack *extack)
{
	if (!attr || strlen(nla_data(attr)) + 1 == nla_len(attr))
		return 0;
	NL_SET_ERR_MSG_ATTR(extack, attr, "the string has bytes after its terminating NUL byte");
	return -EINVAL;
}

/** kbr_nl_check_filled() - as kbr_nl_check_text(), and refuse an empty string */
int kbr_nl_check_filled(const struct nlattr *attr, struct netlink_ext_ack *extack)
{
	if (!attr || *(const char *)nla_data(attr))
		return kbr_nl_check_text(attr, extack);
	NL_SET_ERR_MSG_ATTR(extack, attr, "the string must not be empty");
	return -EINVAL;
}

/** kbr_nl_check_principal() - as kbr_nl_check_text(), and require the form "User:NAME" */
int kbr_nl_check_principal(const struct nlattr *attr, struct netlink_ext_ack *extack)
{
	if (!attr || (str_has_prefix(nla_data(attr), KBR_USER_PREFIX) &&
		      nla_len(attr) > sizeof(KBR_USER_PREFIX)))
		return kbr_nl_check_text(attr, extack);
	NL_SET_ERR_MSG_ATTR(extack, attr, "a principal is \"User:\" and a name");
	return -EINVAL;
}

/** kbr_nl_require() - -EINVAL, with the constant message @what, if attribute @type is missing */
int kbr_nl_require(struct genl_info *info, int type, const char *what)
{
	if (!GENL_REQ_ATTR_CHECK(info, type))
		return 0;
	info->extack->_msg = what;
	return -EINVAL;
}

/** kbr_nl_get_uid() - read an id of the initial user namespace; @uid stays if @attr is NULL */
int kbr_nl_get_uid(const struct nlattr *attr, kuid_t *uid, struct netlink_ext_ack *extack)
{
	if (!attr)
		return 0;
	*uid = make_kuid(&init_user_ns, kbr_nl_get_u32(attr));
	if (uid_valid(*uid))
		return 0;
	return kbr_nl_refuse(extack, attr, -EINVAL, "4294967295 is not a valid user id");
}

/** kbr_nl_get_gid() - read a group id from a request, as kbr_nl_get_uid() */
int kbr_nl_get_gid(const struct nlattr *attr, kgid_t *gid, struct netlink_ext_ack *extack)
{
	if (!attr)
		return 0;
	*gid = make_kgid(&init_user_ns, kbr_nl_get_u32(attr));
	if (gid_valid(*gid))
		return 0;
	return kbr_nl_refuse(extack, attr, -EINVAL, "4294967295 is not a valid group id");
}

/** kbr_nl_get_owner() - read owner, group and mode from these attributes; 0 or -EINVAL */
int kbr_nl_get_owner(struct genl_info *info, int uid_type, int gid_type, int mode_type,
		     struct kbr_owner *owner)
{
	const struct nlattr *mode = info->attrs[mode_type];

	memset(owner, 0, sizeof(*owner));
	owner->set_uid = info->attrs[uid_type];
	owner->set_gid = info->attrs[gid_type];
	owner->set_mode = mode;
	if (mode)
		owner->mode = kbr_nl_get_u16(mode);
	return kbr_nl_get_uid(info->attrs[uid_type], &owner->uid, info->extack) ?:
	       kbr_nl_get_gid(info->attrs[gid_type], &owner->gid, info->extack);
}

/** kbr_nl_parse_entry() - as nla_parse_nested(), but no attribute may be given twice */
int kbr_nl_parse_entry(struct nlattr **tb, int max, const struct nlattr *nest,
		       const struct nla_policy *policy, struct netlink_ext_ack *extack)
{
	return nla_parse_nested(tb, max, nest, policy, extack) ?:
	       kbr_nl_check_once(nla_data(nest), nla_len(nest), 0, extack);
}

/* Add one config from a request to @set or, if it has no value, to @del. */
static int kbr_nl_get_config(struct netlink_ext_ack *extack, const struct nlattr *attr,
			     struct kbr_config_set *set, struct kbr_config_set *del)
{
	struct nlattr *tb[ARRAY_SIZE(kbroker_config_nl_policy)];
	const char *name;
	int err;

	err = kbr_nl_parse_entry(tb, ARRAY_SIZE(tb) - 1, attr, kbroker_config_nl_policy, extack);
	if (!err)
		err = kbr_nl_check_text(tb[KBROKER_A_CONFIG_NAME], extack);
	if (!err)
		err = kbr_nl_check_text(tb[KBROKER_A_CONFIG_VALUE], extack);
	if (err)
		return err;
	if (!tb[KBROKER_A_CONFIG_NAME]) {
		NL_SET_ERR_ATTR_MISS(extack, attr, KBROKER_A_CONFIG_NAME);
		return kbr_nl_refuse(extack, attr, -EINVAL, "a config entry needs a name");
	}
	name = nla_data(tb[KBROKER_A_CONFIG_NAME]);
	if (!*name)
		return kbr_nl_refuse(extack, tb[KBROKER_A_CONFIG_NAME], -EINVAL,
				     "the config name must not be empty");
	if (kbr_config_set_get(set, name) || (del && kbr_config_set_get(del, name)))
		return kbr_nl_refuse(extack, attr, -EINVAL, "config %s is given twice", name);
	if (tb[KBROKER_A_CONFIG_VALUE])
		err = kbr_config_set_put(set, name, nla_data(tb[KBROKER_A_CONFIG_VALUE]));
	else if (del)
		err = kbr_config_set_put(del, name, "");
	else
		return kbr_nl_refuse(extack, attr, -EINVAL, "config %s needs a value", name);
	if (err == -E2BIG)
		return kbr_nl_refuse(extack, attr, err, "too many configs in one request");
	if (err)
		return kbr_nl_refuse(extack, attr, err, "config %s: %s", name, kbr_nl_errno_text(err));
	return 0;
}

/**
 * kbr_nl_get_configs() - read the configs from a request
 * @info: request
 * @type: attribute type of the configs
 * @set: initially empty; out: the configs with a value
 * @del: initially empty; out: the configs without a value; NULL: every config needs a value
 *
 * The caller frees both, after an error too. Return: 0; -EINVAL, -E2BIG, -ENOMEM.
 */
int kbr_nl_get_configs(struct genl_info *info, int type, struct kbr_config_set *set,
		       struct kbr_config_set *del)
{
	const struct nlattr *attr;
	int err, rem;

	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(attr) != type)
			continue;
		err = kbr_nl_get_config(info->extack, attr, set, del);
		if (err)
			return err;
	}
	return 0;
}

/** kbr_nl_reply() - reply with @obj as @fill puts it; -EMSGSIZE comes with an extack message */
int kbr_nl_reply(struct genl_info *info, kbr_nl_fill fill, void *obj)
{
	size_t size;

	for (size = NLMSG_GOODSIZE; size <= KBR_NL_ANSWER_MAX; size *= 4) {
		struct sk_buff *skb = nlmsg_new(size, GFP_KERNEL);
		void *hdr;

		if (!skb)
			return -ENOMEM;
		hdr = genlmsg_put_reply(skb, info, &kbr_nl_family, 0, info->genlhdr->cmd);
		if (hdr && !fill(skb, obj)) {
			genlmsg_end(skb, hdr);
			return genlmsg_reply(skb, info);
		}
		nlmsg_free(skb);
	}
	NL_SET_ERR_MSG(info->extack, "the reply does not fit into one netlink message");
	return -EMSGSIZE;
}

/**
 * kbr_nl_answer_begin() - allocate the reply to a request that starts an operation
 * @answer: out
 * @info: request
 * @name_type: attribute with the name of the object
 * @name: that name
 *
 * Called before the change, so that an operation that has begun can always be
 * reported. Return: 0; -ENOMEM.
 */
int kbr_nl_answer_begin(struct kbr_nl_answer *answer, struct genl_info *info, int name_type,
			const char *name)
{
	memset(answer, 0, sizeof(*answer));
	answer->skb = nlmsg_new(NLMSG_GOODSIZE, GFP_KERNEL);
	if (!answer->skb)
		return -ENOMEM;
	answer->hdr = genlmsg_put_reply(answer->skb, info, &kbr_nl_family, 0, info->genlhdr->cmd);
	if (answer->hdr && !nla_put_string(answer->skb, name_type, name))
		return 0;
	nlmsg_free(answer->skb);
	return -EMSGSIZE;
}

/**
 * kbr_nl_answer_end() - send the answer, or refuse the request if @err is set
 * @answer: the reply, which is sent or freed; its @why has the reason for @err
 * @info: request
 * @err: 0, or the errno of the broker layer
 * @attr: see kbr_nl_refused()
 * @config_type: see kbr_nl_refused()
 * @op_type: attribute with the id of the operation
 *
 * Return: @err if it is set; else 0 or -errno.
 */
int kbr_nl_answer_end(struct kbr_nl_answer *answer, struct genl_info *info, int err,
		      const struct nlattr *attr, int config_type, int op_type)
{
	if (err) {
		nlmsg_free(answer->skb);
		return kbr_nl_refused(info, err, &answer->why, attr, config_type);
	}
	kbr_nl_audit_request(info, answer->op_id);
	if (answer->op_id && kbr_nl_put_u32(answer->skb, op_type, answer->op_id)) {
		nlmsg_free(answer->skb);
		return -EMSGSIZE;
	}
	genlmsg_end(answer->skb, answer->hdr);
	return genlmsg_reply(answer->skb, info);
}

static const struct genl_multicast_group kbr_nl_groups[] = {
	[KBROKER_NLGRP_EVENTS] = { .name = KBROKER_MCGRP_EVENTS },
	/* Nothing is sent to the daemon group: a process joins it to announce that it is the broker's daemon. */
	[KBROKER_NLGRP_DAEMON] = {
		.name = KBROKER_MCGRP_DAEMON,
		.flags = GENL_MCAST_CAP_NET_ADMIN,
	},
	[KBROKER_NLGRP_AUDIT] = {
		.name = KBROKER_MCGRP_AUDIT,
		.flags = GENL_MCAST_CAP_NET_ADMIN,
	},
	[KBROKER_NLGRP_TLS] = {
		.name = KBROKER_MCGRP_TLS,
		.flags = GENL_MCAST_CAP_NET_ADMIN,
	},
	[KBROKER_NLGRP_LINKS] = {
		.name = KBROKER_MCGRP_LINKS,
		.flags = GENL_MCAST_CAP_NET_ADMIN,
	},
};

struct genl_family kbr_nl_family __ro_after_init = {
	.name = KBROKER_FAMILY_NAME,
	.version = KBROKER_FAMILY_VERSION,
	.netnsok = true,
	.parallel_ops = true,
	.module = THIS_MODULE,
	.pre_doit = kbr_nl_pre_doit,
	.post_doit = kbr_nl_post_doit,
	.ops = kbroker_nl_ops,
	.n_ops = ARRAY_SIZE(kbroker_nl_ops),
	.mcgrps = kbr_nl_groups,
	.n_mcgrps = ARRAY_SIZE(kbr_nl_groups),
};

int __init kbr_netlink_init(void)
{
	int err = kbr_nl_deferred_init();

	if (err)
		return err;
	netlink_register_notifier(&kbr_nl_members_notifier);
	err = genl_register_family(&kbr_nl_family);
	if (err) {
		kbr_nl_members_exit();
		kbr_nl_deferred_exit();
		return err;
	}
	kbr_event_set_listener(kbr_nl_event);
	kbr_event_set_presence(kbr_nl_has_daemon);
	return 0;
}

void kbr_netlink_exit(void)
{
	kbr_event_set_presence(NULL);
	kbr_event_set_listener(NULL);
	genl_unregister_family(&kbr_nl_family);
	kbr_nl_members_exit();
	kbr_nl_deferred_exit();
}

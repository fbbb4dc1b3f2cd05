// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show operations: changes that a request has started
 * and that continue after its reply.
 */
#include "netlink/nl.h"

static_assert((int)KBR_OP_PENDING == (int)KBROKER_OP_STATE_PENDING);
static_assert((int)KBR_OP_RUNNING == (int)KBROKER_OP_STATE_RUNNING);
static_assert((int)KBR_OP_DONE == (int)KBROKER_OP_STATE_DONE);
static_assert((int)KBR_OP_FAILED == (int)KBROKER_OP_STATE_FAILED);
static_assert((int)KBR_OP_BROKER_START == (int)KBROKER_OP_KIND_BROKER_START);
static_assert((int)KBR_OP_BROKER_STOP == (int)KBROKER_OP_KIND_BROKER_STOP);
static_assert((int)KBR_OP_BROKER_ALTER == (int)KBROKER_OP_KIND_BROKER_ALTER);
static_assert((int)KBR_OP_TOPIC_CREATE == (int)KBROKER_OP_KIND_TOPIC_CREATE);
static_assert((int)KBR_OP_TOPIC_DELETE == (int)KBROKER_OP_KIND_TOPIC_DELETE);
static_assert((int)KBR_OP_TOPIC_ALTER == (int)KBROKER_OP_KIND_TOPIC_ALTER);
static_assert((int)KBR_OP_DELETE_RECORDS == (int)KBROKER_OP_KIND_DELETE_RECORDS);
static_assert((int)KBR_OP_GROUP_RESET == (int)KBROKER_OP_KIND_GROUP_RESET);
static_assert((int)KBR_OP_GROUP_DELETE == (int)KBROKER_OP_KIND_GROUP_DELETE);
static_assert((int)KBR_OP_GROUP_FORGET == (int)KBROKER_OP_KIND_GROUP_FORGET);
static_assert((int)KBR_OP_GROUP_ALTER == (int)KBROKER_OP_KIND_GROUP_ALTER);
static_assert((int)KBR_OP_VALIDATE == (int)KBROKER_OP_KIND_VALIDATE);
static_assert((int)KBR_OP_REPLICA_SET == (int)KBROKER_OP_KIND_REPLICA_SET);
static_assert((int)KBR_OP_CLUSTER_JOIN == (int)KBROKER_OP_KIND_CLUSTER_JOIN);
static_assert((int)KBR_OP_TOPIC_UNDELETE == (int)KBROKER_OP_KIND_TOPIC_UNDELETE);
static_assert((int)KBR_OP_TOPIC_PURGE == (int)KBROKER_OP_KIND_TOPIC_PURGE);
static_assert((int)KBR_OP_USER_SET == (int)KBROKER_OP_KIND_USER_SET);
static_assert((int)KBR_OP_USER_DELETE == (int)KBROKER_OP_KIND_USER_DELETE);
static_assert((int)KBR_OP_MAPPING_ALTER == (int)KBROKER_OP_KIND_MAPPING_ALTER);
static_assert((int)KBR_OP_QUOTA_ALTER == (int)KBROKER_OP_KIND_QUOTA_ALTER);
static_assert((int)KBR_OP_ACL_SET == (int)KBROKER_OP_KIND_ACL_SET);
static_assert((int)KBR_OP_ACL_DELETE == (int)KBROKER_OP_KIND_ACL_DELETE);

static int kbr_nl_op_put(struct sk_buff *skb, struct kbr_op *op, bool named)
{
	/* Pairs with the release in kbr_op_end(): error and why were set before. */
	enum kbr_op_state state = smp_load_acquire(&op->state);
	u32 total = READ_ONCE(op->total);

	if (kbr_nl_put_u32(skb, KBROKER_A_OP_ID, op->id) ||
	    nla_put_u8(skb, KBROKER_A_OP_KIND, op->kind) ||
	    nla_put_u8(skb, KBROKER_A_OP_STATE, state) ||
	    nla_put_string(skb, KBROKER_A_OP_OBJECT, named ? op->object : "") ||
	    kbr_nl_put_u32(skb, KBROKER_A_OP_DONE, READ_ONCE(op->done)) ||
	    (total && kbr_nl_put_u32(skb, KBROKER_A_OP_TOTAL, total)))
		return -EMSGSIZE;
	if (state == KBR_OP_FAILED && kbr_nl_put_u32(skb, KBROKER_A_OP_ERROR, abs(op->error)))
		return -EMSGSIZE;
	/* The message may still be written to until the operation has ended. */
	if (named && (state == KBR_OP_FAILED || state == KBR_OP_DONE) && op->why.text[0] &&
	    nla_put_string(skb, KBROKER_A_OP_MESSAGE, op->why.text))
		return -EMSGSIZE;
	return 0;
}

int kbr_nl_op_fill(struct sk_buff *skb, void *obj)
{
	return kbr_nl_op_put(skb, obj, true);
}

/* Put an operation for an unprivileged reader, hiding names and messages that could reveal users. */
static int kbr_nl_op_fill_public(struct sk_buff *skb, void *obj)
{
	struct kbr_op *op = obj;

	return kbr_nl_op_put(skb, op, op->kind != KBR_OP_USER_SET && op->kind != KBR_OP_USER_DELETE &&
				      op->kind != KBR_OP_QUOTA_ALTER && op->kind != KBR_OP_MAPPING_ALTER);
}

/* Choose the fill function by the privileges of @request's sender. */
static kbr_nl_fill kbr_nl_op_fill_for(struct sk_buff *request)
{
	return netlink_capable(request, CAP_NET_ADMIN) ? kbr_nl_op_fill : kbr_nl_op_fill_public;
}

int kbroker_nl_op_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *id = info->attrs[KBROKER_A_OP_ID];
	struct kbr_op *op = kbr_op_lookup(kbr_nl_net(info), kbr_nl_get_u32(id));
	int err;

	if (!op) {
		NL_SET_ERR_MSG_ATTR(info->extack, id, "no operation with this id is running or has ended recently");
		return -ENOENT;
	}
	err = kbr_nl_reply(info, kbr_nl_op_fill_for(skb), op);
	kbr_op_put(op);
	return err;
}

/** kbroker_nl_op_get_dumpit() - operations in the order of their ids */
int kbroker_nl_op_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_op *op;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	while (!err && (op = kbr_op_next(dump->knet, dump->id))) {
		err = kbr_nl_dump_put(skb, cb, kbr_nl_op_fill_for(cb->skb), op);
		if (!err)
			dump->id = op->id;
		kbr_op_put(op);
	}
	return skb->len ?: err;
}

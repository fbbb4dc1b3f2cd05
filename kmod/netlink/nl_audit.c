// SPDX-License-Identifier: GPL-2.0-only
/* Sends the audit trail (auth/audit.h) as netlink messages, and audits netlink requests. */
#include "auth/audit.h"
#include "netlink/nl.h"

static const u8 kbr_nl_audit_texts[KBR_AUDIT_TEXTS] = {
	[KBR_AUDIT_PRINCIPAL] = KBROKER_A_AUDIT_PRINCIPAL,
	[KBR_AUDIT_HOST] = KBROKER_A_AUDIT_HOST,
	[KBR_AUDIT_COMM] = KBROKER_A_AUDIT_COMM,
	[KBR_AUDIT_OPERATION] = KBROKER_A_AUDIT_OPERATION,
	[KBR_AUDIT_RESOURCE] = KBROKER_A_AUDIT_RESOURCE,
	[KBR_AUDIT_NAME] = KBROKER_A_AUDIT_NAME,
	[KBR_AUDIT_VALUE] = KBROKER_A_AUDIT_VALUE,
};

static int kbr_nl_audit_fill(struct sk_buff *skb, const struct kbr_broker *broker,
			     const struct kbr_audit_record *record)
{
	unsigned int i;

	for (i = 0; i < KBR_AUDIT_TEXTS; i++)
		if (record->text[i] && nla_put_string(skb, kbr_nl_audit_texts[i], record->text[i]))
			return -EMSGSIZE;
	if (nla_put_string(skb, KBROKER_A_AUDIT_BROKER, broker->name) ||
	    nla_put_u8(skb, KBROKER_A_AUDIT_KIND, record->kind) ||
	    kbr_nl_put_u64(skb, KBROKER_A_AUDIT_TIME_MS, record->time_ms) ||
	    (record->pid && (kbr_nl_put_u32(skb, KBROKER_A_AUDIT_PID, record->pid) ||
			     kbr_nl_put_u32(skb, KBROKER_A_AUDIT_UID, record->uid))) ||
	    (record->op_id && kbr_nl_put_u32(skb, KBROKER_A_AUDIT_OP_ID, record->op_id)) ||
	    kbr_nl_put_u32(skb, KBROKER_A_AUDIT_TIMES, record->times) ||
	    (record->missed && kbr_nl_put_u32(skb, KBROKER_A_AUDIT_MISSED, record->missed)))
		return -EMSGSIZE;
	return 0;
}

/** kbr_nl_audit_send() - multicast @record to the audit listeners, which get ENOBUFS after a loss */
void kbr_nl_audit_send(struct net *net, const struct kbr_broker *broker,
		       const struct kbr_audit_record *record)
{
	struct sk_buff *skb;
	void *hdr;

	if (!genl_has_listeners(&kbr_nl_family, net, KBROKER_NLGRP_AUDIT))
		return;
	skb = nlmsg_new(NLMSG_GOODSIZE, GFP_KERNEL);
	hdr = skb ? genlmsg_put(skb, 0, 0, &kbr_nl_family, 0, KBROKER_CMD_AUDIT_NTF) : NULL;
	if (!hdr || kbr_nl_audit_fill(skb, broker, record)) {
		nlmsg_free(skb);
		genl_set_err(&kbr_nl_family, net, 0, KBROKER_NLGRP_AUDIT, -ENOBUFS);
		return;
	}
	genlmsg_end(skb, hdr);
	kbr_nl_members_send(net, skb, KBROKER_NLGRP_AUDIT);
}

/* The broker whose rights the request may change, or NULL */
static struct kbr_broker *kbr_nl_audit_broker(struct genl_info *info)
{
	struct nlattr **attrs = info->attrs;

	switch (info->genlhdr->cmd) {
	case KBROKER_CMD_USER_SET:
	case KBROKER_CMD_USER_DEL:
	case KBROKER_CMD_MAPPING_SET:
	case KBROKER_CMD_MAPPING_DEL:
	case KBROKER_CMD_ACL_SET:
	case KBROKER_CMD_ACL_DEL:
	case KBROKER_CMD_QUOTA_SET:
	case KBROKER_CMD_GROUP_CONFIG_SET:
	case KBROKER_CMD_BROKER_SET:
		return kbr_nl_broker(info);
	case KBROKER_CMD_TOPIC_SET:
		/* A request with a topic id carries the controller's decision, not an administrator's request. */
		if (!attrs[KBROKER_A_TOPIC_ID] &&
		    (attrs[KBROKER_A_TOPIC_UID] || attrs[KBROKER_A_TOPIC_GID] || attrs[KBROKER_A_TOPIC_MODE]))
			return kbr_nl_topic(info)->broker;
		return NULL;
	default:
		return NULL;
	}
}

/** kbr_nl_audit_request() - audit that the calling process has started the operation @op_id with @info */
void kbr_nl_audit_request(struct genl_info *info, u32 op_id)
{
	struct kbr_broker *broker = kbr_nl_audit_broker(info);
	struct kbr_op *op = broker ? kbr_op_lookup(broker->knet, op_id) : NULL;

	if (!op)
		return;
	kbr_audit_note_request(broker, op, NULL, NULL);
	kbr_op_put(op);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands for the requests of a broker to the controller of its
 * cluster: the daemon reads the open ones and answers them.
 */
#include <linux/user_namespace.h>

#include "base/clock.h"
#include "netlink/nl.h"

static_assert((int)KBR_REQUEST_ISR == (int)KBROKER_REQUEST_KIND_ISR);
static_assert((int)KBR_REQUEST_TOPIC_NEW == (int)KBROKER_REQUEST_KIND_TOPIC_NEW);
static_assert((int)KBR_REQUEST_TOPIC_SET == (int)KBROKER_REQUEST_KIND_TOPIC_SET);
static_assert((int)KBR_REQUEST_TOPIC_DEL == (int)KBROKER_REQUEST_KIND_TOPIC_DEL);
static_assert((int)KBR_REQUEST_LEAVE == (int)KBROKER_REQUEST_KIND_LEAVE);
static_assert((int)KBR_REQUEST_BROKER_SET == (int)KBROKER_REQUEST_KIND_BROKER_SET);
static_assert((int)KBR_REQUEST_TOPIC_UNDEL == (int)KBROKER_REQUEST_KIND_TOPIC_UNDEL);
static_assert((int)KBR_REQUEST_ELECT == (int)KBROKER_REQUEST_KIND_ELECT);
static_assert((int)KBR_REQUEST_ELECT_UNCLEAN == (int)KBROKER_REQUEST_KIND_ELECT_UNCLEAN);
static_assert((int)KBR_REQUEST_REASSIGN == (int)KBROKER_REQUEST_KIND_REASSIGN);
static_assert((int)KBR_REQUEST_ENTRIES == (int)KBROKER_REQUEST_KIND_ENTRIES);

/* Room in a dump for the largest request: its assignment and its configs */
#define KBR_NL_REQUEST_ROOM	(KBROKER_ASSIGNMENT_MAX + (16u << 10))

/* ---- show ---- */

/** kbr_nl_request_fill_hint() - put a request's id, kind and object, without its parameters */
int kbr_nl_request_fill_hint(struct sk_buff *skb, const struct kbr_cluster_request *request)
{
	const char *topic = kbr_cluster_request_topic(request);

	if (nla_put_string(skb, KBROKER_A_REQUEST_BROKER, request->broker->name) ||
	    kbr_nl_put_u64(skb, KBROKER_A_REQUEST_ID, request->id) ||
	    nla_put_u8(skb, KBROKER_A_REQUEST_KIND, request->kind) ||
	    (topic && nla_put_string(skb, KBROKER_A_REQUEST_TOPIC, topic)) ||
	    (request->kind == KBR_REQUEST_ISR &&
	     kbr_nl_put_u32(skb, KBROKER_A_REQUEST_PARTITION, request->part->index)))
		return -EMSGSIZE;
	return 0;
}

static int kbr_nl_request_fill_isr(struct sk_buff *skb, const struct kbr_cluster_request *request)
{
	const struct kbr_isr_wish *isr = &request->isr;
	const struct kbr_topic *topic = request->part->topic;
	__be32 ids[KBROKER_REPLICAS_MAX];
	__be64 epochs[KBROKER_REPLICAS_MAX];
	unsigned int i;

	for (i = 0; i < isr->count; i++) {
		ids[i] = cpu_to_be32(isr->id[i]);
		epochs[i] = cpu_to_be64(isr->epoch[i]);
	}
	if (nla_put(skb, KBROKER_A_REQUEST_TOPIC_ID, sizeof(topic->id), topic->id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_REQUEST_LEADER_EPOCH, isr->leader_epoch) ||
	    kbr_nl_put_u32(skb, KBROKER_A_REQUEST_PARTITION_EPOCH, isr->partition_epoch) ||
	    (isr->lost && nla_put_u8(skb, KBROKER_A_REQUEST_LOST, 1)) ||
	    nla_put(skb, KBROKER_A_REQUEST_ISR, isr->count * sizeof(ids[0]), ids) ||
	    nla_put(skb, KBROKER_A_REQUEST_ISR_EPOCHS, isr->count * sizeof(epochs[0]), epochs))
		return -EMSGSIZE;
	return 0;
}

static int kbr_nl_request_fill_owner(struct sk_buff *skb, const struct kbr_owner *owner)
{
	if ((owner->set_uid && kbr_nl_put_u32(skb, KBROKER_A_REQUEST_UID,
					      from_kuid(&init_user_ns, owner->uid))) ||
	    (owner->set_gid && kbr_nl_put_u32(skb, KBROKER_A_REQUEST_GID,
					      from_kgid(&init_user_ns, owner->gid))) ||
	    (owner->set_mode && kbr_nl_put_u16(skb, KBROKER_A_REQUEST_MODE, owner->mode)))
		return -EMSGSIZE;
	return 0;
}

/* Names of configs to reset: entries without a value. */
static int kbr_nl_request_fill_resets(struct sk_buff *skb, const struct kbr_config_set *del)
{
	struct nlattr *nest;
	unsigned int i;

	for (i = 0; i < del->count; i++) {
		nest = nla_nest_start(skb, KBROKER_A_REQUEST_CONFIG);
		if (!nest || nla_put_string(skb, KBROKER_A_CONFIG_NAME, del->entries[i].name))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return 0;
}

static int kbr_nl_request_fill_topic(struct sk_buff *skb, const struct kbr_topic_wish *wish)
{
	if ((wish->has_id &&
	     nla_put(skb, KBROKER_A_REQUEST_TOPIC_ID, sizeof(wish->id), wish->id)) ||
	    kbr_nl_put_u32(skb, KBROKER_A_REQUEST_PARTITIONS, wish->partitions) ||
	    kbr_nl_put_u16(skb, KBROKER_A_REQUEST_REPLICATION_FACTOR, wish->replication_factor) ||
	    (wish->assignment_len && nla_put(skb, KBROKER_A_REQUEST_ASSIGNMENT,
					     wish->assignment_len, wish->assignment)) ||
	    kbr_nl_request_fill_owner(skb, &wish->owner) ||
	    kbr_nl_config_set_fill(skb, KBROKER_A_REQUEST_CONFIG, &wish->set) ||
	    kbr_nl_request_fill_resets(skb, &wish->del) ||
	    (wish->as[0] && nla_put_string(skb, KBROKER_A_REQUEST_AS, wish->as)) ||
	    (wish->now && nla_put_u8(skb, KBROKER_A_REQUEST_NOW, 1)))
		return -EMSGSIZE;
	return 0;
}

static int kbr_nl_request_fill_partition(struct sk_buff *skb, const struct kbr_topic_wish *wish)
{
	if ((wish->has_id &&
	     (nla_put(skb, KBROKER_A_REQUEST_TOPIC_ID, sizeof(wish->id), wish->id) ||
	      kbr_nl_put_u32(skb, KBROKER_A_REQUEST_PARTITION, wish->partition))) ||
	    (wish->assignment_len && nla_put(skb, KBROKER_A_REQUEST_ASSIGNMENT,
					     wish->assignment_len, wish->assignment)))
		return -EMSGSIZE;
	return 0;
}

static int kbr_nl_request_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_cluster_request *request = obj;
	s64 age_ms = max_t(s64, kbr_clock_mono_ms() - request->opened_ms, 0);
	int err;

	err = kbr_nl_request_fill_hint(skb, request) ?:
	      kbr_nl_put_u64(skb, KBROKER_A_REQUEST_AGE_MS, age_ms);
	if (!err && request->validate)
		err = nla_put_u8(skb, KBROKER_A_REQUEST_VALIDATE, 1);
	if (err)
		return err;
	switch (request->kind) {
	case KBR_REQUEST_ISR:
		return kbr_nl_request_fill_isr(skb, request);
	case KBR_REQUEST_TOPIC_NEW:
	case KBR_REQUEST_TOPIC_SET:
	case KBR_REQUEST_TOPIC_DEL:
	case KBR_REQUEST_TOPIC_UNDEL:
		return kbr_nl_request_fill_topic(skb, &request->topic);
	case KBR_REQUEST_BROKER_SET:
		return kbr_nl_config_set_fill(skb, KBROKER_A_REQUEST_CONFIG, &request->topic.set) ?:
		       kbr_nl_request_fill_resets(skb, &request->topic.del);
	case KBR_REQUEST_ELECT:
	case KBR_REQUEST_ELECT_UNCLEAN:
	case KBR_REQUEST_REASSIGN:
		return kbr_nl_request_fill_partition(skb, &request->topic);
	case KBR_REQUEST_LEAVE:
	case KBR_REQUEST_ENTRIES:
		break;
	}
	return 0;
}

/* Put a request with its entries, which may contain credentials and so need CAP_NET_ADMIN. */
static int kbr_nl_request_fill_secret(struct sk_buff *skb, void *obj)
{
	const struct kbr_cluster_request *request = obj;
	const struct kbr_entry *entry;
	struct nlattr *nest;
	unsigned int i;
	int err;

	err = kbr_nl_request_fill(skb, obj);
	if (err || request->kind != KBR_REQUEST_ENTRIES)
		return err;
	if (kbr_nl_put_u64(skb, KBROKER_A_REQUEST_ENTRIES, request->entries.base))
		return -EMSGSIZE;
	for (i = 0; i < request->entries.count; i++) {
		entry = &request->entries.entry[i];
		nest = nla_nest_start(skb, KBROKER_A_REQUEST_ENTRY);
		if (!nest || nla_put_string(skb, KBROKER_A_ENTRY_NAME, entry->name) ||
		    (entry->value && nla_put_string(skb, KBROKER_A_ENTRY_VALUE, entry->value)))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return 0;
}

/* Choose the fill function by the privileges of @request's sender. */
static kbr_nl_fill kbr_nl_request_fill_for(struct sk_buff *request)
{
	return netlink_capable(request, CAP_NET_ADMIN) ? kbr_nl_request_fill_secret : kbr_nl_request_fill;
}

int kbroker_nl_request_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *id = info->attrs[KBROKER_A_REQUEST_ID];
	struct kbr_cluster_request *request;
	int err;

	request = kbr_cluster_request_lookup(kbr_nl_broker(info), kbr_nl_get_u64(id));
	if (!request) {
		NL_SET_ERR_MSG_ATTR(info->extack, id, "no controller request with this id is open");
		return -ENOENT;
	}
	err = kbr_nl_reply(info, kbr_nl_request_fill_for(skb), request);
	kbr_cluster_request_put(request);
	return err;
}

int kbroker_nl_request_dump_start(struct netlink_callback *cb)
{
	int err = kbroker_nl_dump_start(cb);

	cb->min_dump_alloc = KBR_NL_REQUEST_ROOM;
	return err;
}

/** kbroker_nl_request_get_dumpit() - open requests in the order of their ids */
int kbroker_nl_request_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_cluster_request *request;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	while (!err && dump->broker) {
		request = kbr_cluster_request_next(dump->broker, dump->connection);
		if (!request)
			break;
		err = kbr_nl_dump_put(skb, cb, kbr_nl_request_fill_for(cb->skb), request);
		if (!err)
			dump->connection = request->id;
		kbr_cluster_request_put(request);
	}
	return skb->len ?: err;
}

/* ---- answer ---- */

static int kbr_nl_request_fill_answered(struct sk_buff *skb, void *obj)
{
	struct genl_info *info = obj;

	return nla_put_string(skb, KBROKER_A_REQUEST_BROKER, kbr_nl_broker(info)->name) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_REQUEST_ID,
			      kbr_nl_get_u64(info->attrs[KBROKER_A_REQUEST_ID]));
}

int kbroker_nl_request_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *factor = info->attrs[KBROKER_A_REQUEST_REPLICATION_FACTOR];
	const struct nlattr *message = info->attrs[KBROKER_A_REQUEST_MESSAGE];
	const struct nlattr *error = info->attrs[KBROKER_A_REQUEST_ERROR];
	u32 code = error ? kbr_nl_get_u32(error) : 0;
	struct kbr_refusal why = {};
	int err;

	err = kbr_nl_check_text(message, info->extack);
	if (err)
		return err;
	if (message && !*(const char *)nla_data(message))
		return kbr_nl_refuse(info->extack, message, -EINVAL, "the error message must not be empty");
	if (code > MAX_ERRNO)
		return kbr_nl_refuse(info->extack, error, -EINVAL,
				     "%u is not an error number (use 0 for success)", code);
	err = kbr_cluster_request_answer(kbr_nl_broker(info),
					 kbr_nl_get_u64(info->attrs[KBROKER_A_REQUEST_ID]),
					 -(int)code, message ? nla_data(message) : NULL,
					 factor ? kbr_nl_get_u16(factor) : 0, &why);
	if (err)
		return kbr_nl_refused(info, err, &why, NULL, 0);
	return kbr_nl_reply(info, kbr_nl_request_fill_answered, info);
}

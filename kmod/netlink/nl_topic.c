// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that create, alter, show and delete topics.
 */
#include <linux/user_namespace.h>

#include "base/clock.h"
#include "control/config_set.h"
#include "netlink/nl.h"
#include "ops/topic_alter.h"
#include "ops/topic_create.h"
#include "ops/topic_delete.h"

static_assert((int)KBR_TOPIC_CREATING == (int)KBROKER_TOPIC_STATE_CREATING);
static_assert((int)KBR_TOPIC_ACTIVE == (int)KBROKER_TOPIC_STATE_ACTIVE);
static_assert((int)KBR_TOPIC_DELETING == (int)KBROKER_TOPIC_STATE_DELETING);
static_assert((int)KBR_TOPIC_DELETED == (int)KBROKER_TOPIC_STATE_DELETED);
static_assert(KBR_TOPIC_NAME_MAX == KBROKER_TOPIC_NAME_MAX);
static_assert(KBR_TOPIC_PARTITIONS_MAX == KBROKER_TOPIC_PARTITIONS_MAX);
static_assert(KBR_TOPIC_PARTITIONS_MAX - 1 == KBROKER_PARTITION_MAX);

static int kbr_nl_topic_fill_mishaps(struct sk_buff *skb, const struct kbr_topic_mishaps *mishaps)
{
	s64 pipe_ms = READ_ONCE(mishaps->pipe_ms), now_ms = kbr_clock_mono_ms();
	int err = READ_ONCE(mishaps->pipe_error);

	if (err && (kbr_nl_put_u32(skb, KBROKER_A_TOPIC_PIPE_ERROR, -err) ||
		    kbr_nl_put_u64(skb, KBROKER_A_TOPIC_PIPE_ERROR_AGE_MS, now_ms - pipe_ms)))
		return -EMSGSIZE;
	return 0;
}

/* Needs topics_sem. */
static int kbr_nl_topic_fill_hold(struct sk_buff *skb, const struct kbr_topic_hold *hold)
{
	if ((hold->state && nla_put_u8(skb, KBROKER_A_TOPIC_HOLD_STATE, hold->state)) ||
	    (hold->group && nla_put_string(skb, KBROKER_A_TOPIC_HOLD_GROUP, hold->group)))
		return -EMSGSIZE;
	if (!hold->overtaken)
		return 0;
	return nla_put_string(skb, KBROKER_A_TOPIC_OVERTAKEN_GROUP, hold->overtaken) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_TOPIC_OVERTAKEN_AGE_MS,
			      kbr_clock_mono_ms() - hold->overtaken_ms);
}

/** kbr_nl_topic_fill() - attributes of a struct kbr_topic; sleeps for its broker's topics_sem */
int kbr_nl_topic_fill(struct sk_buff *skb, void *obj)
{
	struct kbr_topic *topic = obj;
	int err;

	if (nla_put_string(skb, KBROKER_A_TOPIC_BROKER, topic->broker->name) ||
	    nla_put_string(skb, KBROKER_A_TOPIC_NAME, topic->name) ||
	    nla_put(skb, KBROKER_A_TOPIC_ID, sizeof(topic->id), topic->id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_PARTITIONS, kbr_topic_partitions(topic)) ||
	    kbr_nl_put_u16(skb, KBROKER_A_TOPIC_REPLICATION_FACTOR, READ_ONCE(topic->replication_factor)) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_UID, from_kuid(&init_user_ns, READ_ONCE(topic->uid))) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_GID, from_kgid(&init_user_ns, READ_ONCE(topic->gid))) ||
	    kbr_nl_put_u16(skb, KBROKER_A_TOPIC_MODE, READ_ONCE(topic->mode)) ||
	    (topic->internal && nla_put_flag(skb, KBROKER_A_TOPIC_INTERNAL)) ||
	    nla_put_u8(skb, KBROKER_A_TOPIC_STATE, READ_ONCE(topic->state)) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_HANDLES, READ_ONCE(topic->opens.count)) ||
	    kbr_nl_topic_fill_mishaps(skb, &topic->mishaps))
		return -EMSGSIZE;

	down_read(&topic->broker->topics_sem);
	err = kbr_nl_config_set_fill(skb, KBROKER_A_TOPIC_CONFIG, &topic->config_set) ?:
	      kbr_nl_topic_fill_hold(skb, &topic->hold);
	up_read(&topic->broker->topics_sem);
	return err;
}

/* Choose the attribute to blame for @err, in case the broker layer names none. */
static const struct nlattr *kbr_nl_topic_blame(struct genl_info *info, int err)
{
	switch (err) {
	case -EEXIST:
	case -ENOENT:
	case -EROFS:
		return info->attrs[KBROKER_A_TOPIC_NAME];
	case -E2BIG:
		return info->attrs[KBROKER_A_TOPIC_PARTITIONS];
	default:
		return NULL;
	}
}

/* Parse the attributes common to creating and altering. *@partitions is unchanged if its attribute is absent. */
static int kbr_nl_topic_get(struct genl_info *info, struct kbr_owner *owner, s32 *partitions,
			    struct kbr_config_set *set, struct kbr_config_set *del)
{
	const struct nlattr *attr = info->attrs[KBROKER_A_TOPIC_PARTITIONS];
	int err;

	err = kbr_nl_get_owner(info, KBROKER_A_TOPIC_UID, KBROKER_A_TOPIC_GID, KBROKER_A_TOPIC_MODE,
			       owner);
	if (err)
		return err;
	if (attr)
		*partitions = kbr_nl_get_u32(attr);
	return kbr_nl_get_configs(info, KBROKER_A_TOPIC_CONFIG, set, del);
}

static const u8 *kbr_nl_topic_id(struct genl_info *info)
{
	const struct nlattr *id = info->attrs[KBROKER_A_TOPIC_ID];

	return id ? nla_data(id) : NULL;
}

static int kbr_nl_topic_new_params(struct genl_info *info, struct kbr_topic_params *params)
{
	const struct nlattr *factor = info->attrs[KBROKER_A_TOPIC_REPLICATION_FACTOR];
	const struct nlattr *undeleted = info->attrs[KBROKER_A_TOPIC_UNDELETED];
	const struct nlattr *name = info->attrs[KBROKER_A_TOPIC_NAME];
	struct kbr_refusal why = {};
	int err;

	err = kbr_nl_check_text(name, info->extack);
	if (err)
		return err;
	params->name = nla_data(name);
	err = kbr_topic_name_check(params->name, &why);
	if (err)
		return kbr_nl_refused(info, err, &why, name, 0);
	params->id = kbr_nl_topic_id(info);
	if (undeleted && !params->id)
		return kbr_nl_refuse(info->extack, undeleted, -EINVAL,
				     "a request with undeleted also needs the topic's id (id)");
	if (undeleted)
		params->undeleted = kbr_nl_get_u32(undeleted);
	if (factor)
		params->replication_factor = kbr_nl_get_u16(factor);
	return kbr_nl_topic_get(info, &params->owner, &params->partitions, &params->configs, NULL);
}

int kbroker_nl_topic_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_topic_params params = { .partitions = -1, .replication_factor = -1 };
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_topic_new_params(info, &params) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_TOPIC_NAME, params.name);
	if (err)
		goto free;
	err = kbr_topic_create(kbr_nl_broker(info), &params, &answer.op_id, &answer.why);
	err = kbr_nl_answer_end(&answer, info, err, kbr_nl_topic_blame(info, err),
				KBROKER_A_TOPIC_CONFIG, KBROKER_A_TOPIC_OP_ID);
free:
	kbr_config_set_free(&params.configs);
	return err;
}

static int kbr_nl_topic_set_change(struct genl_info *info, struct kbr_topic_change *change)
{
	int err = kbr_nl_topic_get(info, &change->owner, &change->partitions, &change->set,
				   &change->del);

	if (err)
		return err;
	if (!kbr_owner_given(&change->owner) && change->partitions < 0 && !change->set.count &&
	    !change->del.count)
		return kbr_nl_refuse(info->extack, NULL, -EINVAL,
				     "the request changes nothing: give uid, gid, mode, partitions or config");
	return 0;
}

/** kbroker_nl_topic_set_doit() - alter owner, mode, configs; add partitions */
int kbroker_nl_topic_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_topic_change change = { .id = kbr_nl_topic_id(info), .partitions = -1 };
	const struct nlattr *factor = info->attrs[KBROKER_A_TOPIC_REPLICATION_FACTOR];
	struct kbr_topic *topic = kbr_nl_topic(info);
	struct kbr_nl_answer answer;
	int err;

	change.replication_factor = factor ? kbr_nl_get_u16(factor) : 0;
	if (factor && (!change.id || !kbr_cluster_is_member(topic->broker) ||
		       change.replication_factor > KBROKER_REPLICAS_MAX))
		return kbr_nl_refuse(info->extack, factor, -EINVAL,
				     "only the controller of a cluster changes a replication factor");
	err = kbr_nl_topic_set_change(info, &change) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_TOPIC_NAME, topic->name);
	if (err)
		goto free;
	err = kbr_topic_alter(topic->broker, topic->name, &change, &answer.op_id, &answer.why);
	err = kbr_nl_answer_end(&answer, info, err, kbr_nl_topic_blame(info, err),
				KBROKER_A_TOPIC_CONFIG, KBROKER_A_TOPIC_OP_ID);
free:
	kbr_config_set_free(&change.set);
	kbr_config_set_free(&change.del);
	return err;
}

int kbroker_nl_topic_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	bool now = info->attrs[KBROKER_A_TOPIC_NOW];
	struct kbr_topic *topic = kbr_nl_topic(info);
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_answer_begin(&answer, info, KBROKER_A_TOPIC_NAME, topic->name);
	if (err)
		return err;
	err = (now ? kbr_topic_delete_now : kbr_topic_delete)(topic->broker, topic->name,
							      kbr_nl_topic_id(info),
							      &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, kbr_nl_topic_blame(info, err), 0,
				 KBROKER_A_TOPIC_OP_ID);
}

int kbroker_nl_topic_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_reply(info, kbr_nl_topic_fill, kbr_nl_topic(info));
}

/** kbroker_nl_topic_get_dumpit() - topics in the order of their names */
int kbroker_nl_topic_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_topic *topic;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	while (!err && (topic = kbr_nl_dump_topic(dump))) {
		err = kbr_nl_dump_put(skb, cb, kbr_nl_topic_fill, topic);
		if (!err)
			kbr_nl_dump_topic_done(dump);
		kbr_topic_put(topic);
	}
	return skb->len ?: err;
}

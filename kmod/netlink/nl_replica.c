// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands for the partitions of a cluster member. The controller sets
 * the replicas and the leader of a partition; everybody can read them, and a
 * leader also shows how far its followers are.
 */
#include <linux/mm.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/partition_life.h"
#include "broker/readiness.h"
#include "netlink/nl.h"
#include "ops/replica_ops.h"

static_assert(sizeof(__be32) * KBROKER_REPLICAS_MAX == 64);

/* ---- get ---- */

static int kbr_nl_replica_put_ids(struct sk_buff *skb, int type, const struct kbr_id_set *set)
{
	__be32 ids[KBROKER_REPLICAS_MAX];
	unsigned int i;

	for (i = 0; i < set->count; i++)
		ids[i] = cpu_to_be32(set->id[i]);
	return nla_put(skb, type, set->count * sizeof(ids[0]), ids);
}

static int kbr_nl_replica_fill_follower(struct sk_buff *skb, const struct kbr_replica_state *state,
					const struct kbr_replica_progress *progress)
{
	s64 age = max(kbr_clock_mono_ms() - progress->caught_up_ms, 0LL);
	struct nlattr *nest = nla_nest_start(skb, KBROKER_A_REPLICA_FOLLOWER);

	if (!nest || kbr_nl_put_u32(skb, KBROKER_A_FOLLOWER_ID, progress->id) ||
	    nla_put_u8(skb, KBROKER_A_FOLLOWER_IN_SYNC, kbr_id_set_has(&state->isr, progress->id)) ||
	    kbr_nl_put_u64(skb, KBROKER_A_FOLLOWER_LOG_END, progress->end) ||
	    kbr_nl_put_u64(skb, KBROKER_A_FOLLOWER_SYNCED_END, progress->synced) ||
	    kbr_nl_put_u64(skb, KBROKER_A_FOLLOWER_CAUGHT_UP_MS, age))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

static int kbr_nl_replica_fill_state(struct sk_buff *skb, struct kbr_partition *part,
				     const struct kbr_replica_state *state)
{
	struct kbr_replica_progress progress[KBROKER_REPLICAS_MAX];
	unsigned int i, count;

	if (kbr_nl_put_u32(skb, KBROKER_A_REPLICA_LEADER, state->leader) ||
	    kbr_nl_put_u32(skb, KBROKER_A_REPLICA_LEADER_EPOCH, state->leader_epoch) ||
	    kbr_nl_put_u32(skb, KBROKER_A_REPLICA_PARTITION_EPOCH, state->partition_epoch) ||
	    kbr_nl_replica_put_ids(skb, KBROKER_A_REPLICA_REPLICAS, &state->replicas) ||
	    kbr_nl_replica_put_ids(skb, KBROKER_A_REPLICA_ISR, &state->isr) ||
	    kbr_nl_replica_put_ids(skb, KBROKER_A_REPLICA_ELR, &state->elr) ||
	    (state->min_isr &&
	     kbr_nl_put_u32(skb, KBROKER_A_REPLICA_MIN_INSYNC_REPLICAS, state->min_isr)) ||
	    (state->adding && kbr_nl_put_u16(skb, KBROKER_A_REPLICA_ADDING, state->adding)) ||
	    (state->removing && kbr_nl_put_u16(skb, KBROKER_A_REPLICA_REMOVING, state->removing)))
		return -EMSGSIZE;
	count = kbr_replica_get_progress(part, progress);
	for (i = 0; i < count; i++)
		if (kbr_nl_replica_fill_follower(skb, state, &progress[i]))
			return -EMSGSIZE;
	return 0;
}

/* Put the end of the log and its last epochs, for an election that compares the replicas' logs. */
static int kbr_nl_replica_fill_tail(struct sk_buff *skb, struct kbr_partition *part)
{
	struct kbr_partition_tail tail = { .end = -1, .epoch = -1 }, back;
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	__be64 earlier[KBR_EARLIER_EPOCHS][2];
	unsigned int count;

	if (!kbr_topic_gone(part->topic))
		kbr_partition_get_tail(part, &tail);
	back = tail;
	for (count = 0; count < KBR_EARLIER_EPOCHS && kbr_partition_step_back(part, &back); count++) {
		earlier[count][0] = cpu_to_be64(back.epoch);
		earlier[count][1] = cpu_to_be64(back.end);
	}
	srcu_read_unlock(&broker->io, idx);
	return kbr_nl_put_u64(skb, KBROKER_A_REPLICA_LOG_END, tail.end) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_REPLICA_LAST_EPOCH, tail.epoch) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_REPLICA_HIGH_WATERMARK, min(kbr_partition_hw(part), tail.end)) ?:
	       nla_put(skb, KBROKER_A_REPLICA_EARLIER_EPOCHS, count * sizeof(earlier[0]), earlier);
}

static int kbr_nl_replica_fill_awaited(struct sk_buff *skb, struct kbr_partition *part)
{
	enum kbroker_awaited awaited = kbr_readiness_awaits(part);
	s64 lag;

	if (!part->replicas || awaited == KBROKER_AWAITED_NO)
		return 0;
	lag = READ_ONCE(part->replicas->lag);
	return nla_put_u8(skb, KBROKER_A_REPLICA_AWAITED, awaited) ?:
	       lag < 0 ? 0 : kbr_nl_put_u64(skb, KBROKER_A_REPLICA_LAG, lag);
}

static int kbr_nl_replica_fill(struct sk_buff *skb, void *obj)
{
	enum kbroker_replica_role role = KBROKER_REPLICA_ROLE_NONE;
	struct kbr_partition *part = obj;
	struct kbr_topic *topic = part->topic;
	struct kbr_replica_state state;
	bool told = kbr_replica_get(part, &state, &role);

	if (nla_put_string(skb, KBROKER_A_REPLICA_BROKER, topic->broker->name) ||
	    nla_put_string(skb, KBROKER_A_REPLICA_TOPIC, topic->name) ||
	    nla_put(skb, KBROKER_A_REPLICA_TOPIC_ID, sizeof(topic->id), topic->id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_REPLICA_PARTITION, part->index) ||
	    nla_put_u8(skb, KBROKER_A_REPLICA_ROLE, role) ||
	    kbr_nl_replica_fill_awaited(skb, part) ||
	    (role == KBROKER_REPLICA_ROLE_FOLLOWER && state.leader < 0 && kbr_nl_replica_fill_tail(skb, part)))
		return -EMSGSIZE;
	return told ? kbr_nl_replica_fill_state(skb, part, &state) : 0;
}

/** kbroker_nl_replica_get_doit() - show the broker's role and replica state for one partition */
int kbroker_nl_replica_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_reply(info, kbr_nl_replica_fill, kbr_nl_partition(info));
}

/** kbroker_nl_replica_get_dumpit() - all partitions, topic by topic; none of a standalone broker */
int kbroker_nl_replica_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);

	if (dump->broker && !kbr_cluster_is_member(dump->broker))
		return kbr_nl_dump_begin(cb, dump);
	return kbr_nl_dump_partitions(skb, cb, kbr_nl_replica_fill);
}

/* ---- set ---- */

/** kbr_nl_replica_get_ids() - a list of node.ids; empty without @attr */
int kbr_nl_replica_get_ids(const struct nlattr *attr, struct kbr_id_set *set,
			   struct netlink_ext_ack *extack)
{
	__be32 ids[KBROKER_REPLICAS_MAX];
	int i, len;

	set->count = 0;
	if (!attr)
		return 0;
	len = nla_len(attr);
	if (len % sizeof(ids[0]) || len > (int)sizeof(ids))
		return kbr_nl_refuse(extack, attr, -EINVAL,
				     "a list of brokers must be at most %d big-endian 32-bit ids",
				     KBROKER_REPLICAS_MAX);
	memcpy(ids, nla_data(attr), len);
	set->count = len / sizeof(ids[0]);
	for (i = 0; i < set->count; i++)
		set->id[i] = be32_to_cpu(ids[i]);
	return 0;
}

static int kbr_nl_replica_get_item(const struct nlattr *nest, struct kbr_replica_item *item,
				   struct netlink_ext_ack *extack)
{
	static const int needed[] = {
		KBROKER_A_REPLICA_ITEM_TOPIC, KBROKER_A_REPLICA_ITEM_TOPIC_ID, KBROKER_A_REPLICA_ITEM_PARTITION,
		KBROKER_A_REPLICA_ITEM_LEADER, KBROKER_A_REPLICA_ITEM_LEADER_EPOCH,
		KBROKER_A_REPLICA_ITEM_PARTITION_EPOCH, KBROKER_A_REPLICA_ITEM_REPLICAS,
	};
	struct nlattr *tb[KBROKER_A_REPLICA_ITEM_MAX + 1];
	unsigned int i;
	int err;

	err = nla_parse_nested(tb, KBROKER_A_REPLICA_ITEM_MAX, nest, kbroker_replica_item_nl_policy, extack);
	if (err)
		return err;
	for (i = 0; i < ARRAY_SIZE(needed); i++)
		if (!tb[needed[i]]) {
			NL_SET_ERR_ATTR_MISS(extack, nest, needed[i]);
			return kbr_nl_refuse(extack, nest, -EINVAL,
					     "a replica entry needs topic, topic-id, partition, leader, leader-epoch, partition-epoch and replicas");
		}
	err = kbr_nl_check_text(tb[KBROKER_A_REPLICA_ITEM_TOPIC], extack) ?:
	      kbr_nl_replica_get_ids(tb[KBROKER_A_REPLICA_ITEM_REPLICAS], &item->state.replicas, extack) ?:
	      kbr_nl_replica_get_ids(tb[KBROKER_A_REPLICA_ITEM_ISR], &item->state.isr, extack) ?:
	      kbr_nl_replica_get_ids(tb[KBROKER_A_REPLICA_ITEM_ELR], &item->state.elr, extack);
	if (err)
		return err;
	nla_strscpy(item->topic, tb[KBROKER_A_REPLICA_ITEM_TOPIC], sizeof(item->topic));
	nla_memcpy(item->id, tb[KBROKER_A_REPLICA_ITEM_TOPIC_ID], sizeof(item->id));
	item->partition = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_PARTITION]);
	item->state.leader = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_LEADER]);
	item->state.leader_epoch = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_LEADER_EPOCH]);
	item->state.partition_epoch = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_PARTITION_EPOCH]);
	if (tb[KBROKER_A_REPLICA_ITEM_MIN_INSYNC_REPLICAS])
		item->state.min_isr = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_MIN_INSYNC_REPLICAS]);
	if (tb[KBROKER_A_REPLICA_ITEM_ADDING])
		item->state.adding = kbr_nl_get_u16(tb[KBROKER_A_REPLICA_ITEM_ADDING]);
	if (tb[KBROKER_A_REPLICA_ITEM_REMOVING])
		item->state.removing = kbr_nl_get_u16(tb[KBROKER_A_REPLICA_ITEM_REMOVING]);
	if (tb[KBROKER_A_REPLICA_ITEM_ADDED_EPOCH])
		item->state.added_epoch = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_ADDED_EPOCH]);
	if (tb[KBROKER_A_REPLICA_ITEM_UNCLEAN_EPOCH])
		item->state.unclean_epoch = kbr_nl_get_u32(tb[KBROKER_A_REPLICA_ITEM_UNCLEAN_EPOCH]);
	if (tb[KBROKER_A_REPLICA_ITEM_BARRED])
		item->state.barred = kbr_nl_get_u16(tb[KBROKER_A_REPLICA_ITEM_BARRED]);
	if (tb[KBROKER_A_REPLICA_ITEM_MOVE_RATE])
		item->state.move_rate = kbr_nl_get_u64(tb[KBROKER_A_REPLICA_ITEM_MOVE_RATE]);
	return 0;
}

/* Parse the partitions of a request. The caller frees *@items with kvfree(), also on error. */
static int kbr_nl_replica_get_items(struct genl_info *info, struct kbr_replica_item **items,
				    unsigned int *count)
{
	const struct nlattr *nest;
	unsigned int n = 0, at = 0;
	int err, rem;

	nlmsg_for_each_attr(nest, info->nlhdr, GENL_HDRLEN, rem)
		n += nla_type(nest) == KBROKER_A_REPLICA_LIST_REPLICA;
	if (!n || n > KBROKER_REPLICA_SET_MAX)
		return kbr_nl_refuse(info->extack, NULL, n ? -E2BIG : -EINVAL,
				     "the request must have 1 to %d replica entries",
				     KBROKER_REPLICA_SET_MAX);
	*items = kvcalloc(n, sizeof(**items), GFP_KERNEL_ACCOUNT);
	if (!*items)
		return -ENOMEM;
	nlmsg_for_each_attr(nest, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(nest) != KBROKER_A_REPLICA_LIST_REPLICA)
			continue;
		err = kbr_nl_replica_get_item(nest, &(*items)[at++], info->extack);
		if (err)
			return err;
	}
	*count = n;
	return 0;
}

/** kbroker_nl_replica_set_doit() - apply the controller's decisions about leaders and replicas */
int kbroker_nl_replica_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_broker *broker = kbr_nl_broker(info);
	struct kbr_replica_item *items = NULL;
	struct kbr_nl_answer answer;
	unsigned int count;
	int err;

	err = kbr_nl_replica_get_items(info, &items, &count) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_REPLICA_LIST_BROKER, broker->name);
	if (err)
		goto free;
	err = kbr_replica_set(broker, items, count, &answer.op_id, &answer.why);
	if (!err)
		items = NULL;	/* The operation frees them. */
	err = kbr_nl_answer_end(&answer, info, err, NULL, 0, KBROKER_A_REPLICA_LIST_OP_ID);
free:
	kvfree(items);
	return err;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show partitions and delete their oldest records.
 */
#include "base/clock.h"
#include "broker/handle.h"
#include "broker/partition_lag.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/replica_defer.h"
#include "netlink/nl.h"
#include "ops/delete_records.h"

static_assert((int)KBR_PARTITION_OFFLINE == (int)KBROKER_PARTITION_STATE_OFFLINE);
static_assert((int)KBR_PARTITION_LEADER == (int)KBROKER_PARTITION_STATE_LEADER);
static_assert((int)KBR_PARTITION_REPAIRING == (int)KBROKER_PARTITION_STATE_REPAIRING);
static_assert((int)KBR_PARTITION_FAILED == (int)KBROKER_PARTITION_STATE_FAILED);
static_assert((int)KBR_PARTITION_DELETED == (int)KBROKER_PARTITION_STATE_DELETED);

/* Get the leader and replicas as the controller has set them. By default this broker is the only replica. */
static void kbr_nl_partition_replicas(struct kbr_partition *part,
				      const struct kbr_partition_info *info,
				      struct kbr_replica_state *state)
{
	s32 id = READ_ONCE(part->topic->broker->id);

	if (kbr_replica_get(part, state, NULL))
		return;
	memset(state, 0, sizeof(*state));
	state->replicas.count = 1;
	state->replicas.id[0] = id;
	state->leader = -1;
	state->leader_epoch = info->leader_epoch;
	if (info->state == KBR_PARTITION_LEADER) {
		state->leader = id;
		state->isr = state->replicas;
	}
}

/* Put the partition's identity, state and offsets. */
static int kbr_nl_partition_fill_head(struct sk_buff *skb, struct kbr_partition *part,
				      const struct kbr_partition_info *info,
				      const struct kbr_replica_state *state)
{
	struct kbr_topic *topic = part->topic;

	if (nla_put_string(skb, KBROKER_A_PARTITION_BROKER, topic->broker->name) ||
	    nla_put_string(skb, KBROKER_A_PARTITION_TOPIC, topic->name) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_INDEX, part->index) ||
	    nla_put_u8(skb, KBROKER_A_PARTITION_STATE, info->state) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_LEADER, state->leader) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_LEADER_EPOCH, state->leader_epoch) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_LOG_START, info->log_start) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_HIGH_WATERMARK, info->hw) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_LOG_END, info->log_end) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_SYNCED_END, info->synced))
		return -EMSGSIZE;
	if (info->error && info->state != KBR_PARTITION_LEADER &&
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_ERROR, abs(info->error)))
		return -EMSGSIZE;
	if (info->damaged >= 0 &&
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_DAMAGED_OFFSET, info->damaged))
		return -EMSGSIZE;
	return 0;
}

/** kbr_nl_partition_fill_state() - put the attributes of a partition event; 0 or -EMSGSIZE */
int kbr_nl_partition_fill_state(struct sk_buff *skb, struct kbr_partition *part)
{
	struct kbr_partition_info info;
	struct kbr_replica_state state;

	kbr_partition_describe(part, &info);
	kbr_nl_partition_replicas(part, &info, &state);
	return kbr_nl_partition_fill_head(skb, part, &info, &state);
}

static int kbr_nl_partition_put_ids(struct sk_buff *skb, int type, const struct kbr_id_set *set)
{
	unsigned int i;

	for (i = 0; i < set->count; i++)
		if (kbr_nl_put_u32(skb, type, set->id[i]))
			return -EMSGSIZE;
	return 0;
}

/* Put the last stable offset, and the open transaction that holds it back. */
static int kbr_nl_partition_fill_txn(struct sk_buff *skb, const struct kbr_partition_info *info)
{
	if (kbr_nl_put_u64(skb, KBROKER_A_PARTITION_LAST_STABLE_OFFSET, info->stable))
		return -EMSGSIZE;
	if (info->txn.first < 0)
		return 0;
	if (kbr_nl_put_u64(skb, KBROKER_A_PARTITION_TXN_PRODUCER, info->txn.producer) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_TXN_OFFSET, info->txn.first) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_TXN_BEGAN_MS, info->txn.began_ms))
		return -EMSGSIZE;
	return 0;
}

static int kbr_nl_partition_fill_append_error(struct sk_buff *skb, struct kbr_partition *part)
{
	/* Pairs with the release in kbr_partition_note_append_error(). */
	int err = smp_load_acquire(&part->append_error);
	s64 ms = READ_ONCE(part->append_error_ms);

	if (!err)
		return 0;
	if (kbr_nl_put_u32(skb, KBROKER_A_PARTITION_APPEND_ERROR, -err) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_APPEND_ERROR_AGE_MS, kbr_clock_mono_ms() - ms))
		return -EMSGSIZE;
	return 0;
}

static u8 kbr_nl_partition_remote_state(struct kbr_partition *part)
{
	if (!READ_ONCE(part->topic->broker->tier.open))
		return KBROKER_REMOTE_STATE_NO_SERVICE;
	if (kbr_tier_is_late(part))
		return KBROKER_REMOTE_STATE_FAILING;
	return kbr_log_tier_is_current(&part->log) ? READ_ONCE(part->log.tier.state) :
						     KBROKER_REMOTE_STATE_LOADING;
}

/* Put what only the leader knows of the remote storage. */
static int kbr_nl_partition_fill_store(struct sk_buff *skb, struct kbr_partition *part)
{
	const struct kbr_log *log = &part->log;
	s64 lost_end = READ_ONCE(log->tier.lost_end);

	if (nla_put_u8(skb, KBROKER_A_PARTITION_REMOTE_STATE, kbr_nl_partition_remote_state(part)))
		return -EMSGSIZE;
	if (lost_end <= kbr_log_floor(log) || !kbr_log_tier_is_current(log))
		return 0;
	return kbr_nl_put_u64(skb, KBROKER_A_PARTITION_REMOTE_LOST_START,
			      READ_ONCE(log->tier.lost_start)) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_PARTITION_REMOTE_LOST_END, lost_end);
}

static int kbr_nl_partition_fill_tier(struct sk_buff *skb, struct kbr_partition *part)
{
	const struct kbr_log *log = &part->log;
	s64 end = kbr_log_remote_end(log);
	struct kbr_partition_lag lag;

	if (!READ_ONCE(part->topic->config.log.tiered) ||
	    kbr_partition_get_lag(part, end, false, &lag))
		return 0;
	if (kbr_nl_put_u64(skb, KBROKER_A_PARTITION_LOCAL_START, kbr_log_start(log)) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_REMOTE_END, end) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_REMOTE_BYTES, READ_ONCE(log->tier.bytes)) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_REMOTE_LAG_BYTES, lag.bytes))
		return -EMSGSIZE;
	if (lag.records && lag.ms >= 0 &&
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_REMOTE_LAG_MS, lag.ms))
		return -EMSGSIZE;
	if (READ_ONCE(log->tier.active) && READ_ONCE(log->tier.floor) < 0 &&
	    nla_put_flag(skb, KBROKER_A_PARTITION_REMOTE_START_UNKNOWN))
		return -EMSGSIZE;
	return kbr_replica_leads(part) ? kbr_nl_partition_fill_store(skb, part) : 0;
}

static int kbr_nl_partition_put(struct sk_buff *skb, struct kbr_partition *part, bool named)
{
	s64 oldest_ms = kbr_partition_oldest_ms(part, named);
	struct kbr_partition_info info;
	struct kbr_replica_state state;
	struct kbr_handle_counts handles;

	kbr_partition_describe(part, &info);
	kbr_nl_partition_replicas(part, &info, &state);
	kbr_handles_count(part, &handles);
	if (kbr_nl_partition_fill_head(skb, part, &info, &state) ||
	    kbr_nl_partition_put_ids(skb, KBROKER_A_PARTITION_REPLICA, &state.replicas) ||
	    kbr_nl_partition_put_ids(skb, KBROKER_A_PARTITION_ISR, &state.isr) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_SEGMENTS, info.stats.segments) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_BYTES, info.stats.bytes) ||
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_UNSYNCED_BYTES, info.stats.unsynced_bytes) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_READERS, handles.readers) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_WRITERS, handles.writers) ||
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_MINOR, part->minor))
		return -EMSGSIZE;
	if (kbr_nl_partition_fill_txn(skb, &info) || kbr_nl_partition_fill_append_error(skb, part))
		return -EMSGSIZE;
	if (READ_ONCE(part->lost_from) >= 0 &&
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_LOST_OFFSET, READ_ONCE(part->lost_from)))
		return -EMSGSIZE;
	if (oldest_ms >= 0 && kbr_nl_put_u64(skb, KBROKER_A_PARTITION_OLDEST_MS, oldest_ms))
		return -EMSGSIZE;
	if (info.stats.cleaned > 0 &&
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_COMPACTED_END, info.stats.cleaned))
		return -EMSGSIZE;
	if (info.stats.cleaned > 0 && part->replicas &&
	    kbr_nl_put_u64(skb, KBROKER_A_PARTITION_ALL_COMPACTED_END,
			   kbr_replica_tombstones_below(part)))
		return -EMSGSIZE;
	if (info.stats.segments && info.stats.cleaning >= 0 &&
	    kbr_nl_put_u32(skb, KBROKER_A_PARTITION_COMPACTION_PERCENT, info.stats.cleaning))
		return -EMSGSIZE;
	return kbr_nl_partition_fill_tier(skb, part);
}

/* A list of all partitions must not open the files of each. */
static int kbr_nl_partition_fill(struct sk_buff *skb, void *obj)
{
	return kbr_nl_partition_put(skb, obj, false);
}

static int kbr_nl_partition_fill_named(struct sk_buff *skb, void *obj)
{
	return kbr_nl_partition_put(skb, obj, true);
}

/* A history is too large for a dump. */
static int kbr_nl_partition_fill_one(struct sk_buff *skb, void *obj)
{
	struct kbr_partition *part = obj;
	int err = kbr_nl_partition_fill_named(skb, part);
	void *history;
	size_t len;

	if (err || !READ_ONCE(part->topic->config.log.tiered) || !kbr_partition_opened(part))
		return err;
	err = kbr_partition_history(part, &history, &len);
	if (err)
		return err;
	err = nla_put(skb, KBROKER_A_PARTITION_REMOTE_HISTORY, len, history);
	kvfree(history);
	return err;
}

int kbroker_nl_partition_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_partition *part = kbr_nl_partition(info);

	kbr_replica_await_hw(part->topic, part->index);
	return kbr_nl_reply(info, kbr_nl_partition_fill_one, part);
}

/** kbroker_nl_partition_set_doit() - delete records below an offset */
int kbroker_nl_partition_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *attr = info->attrs[KBROKER_A_PARTITION_LOG_START];
	struct kbr_partition *part = kbr_nl_partition(info);
	s64 offset = kbr_nl_get_u64(attr);
	struct kbr_nl_answer answer;
	int err;

	if (offset < -1)
		return kbr_nl_refuse(info->extack, attr, -EINVAL,
				     "the new log start must be an offset, or -1 for the high watermark");
	err = kbr_nl_answer_begin(&answer, info, KBROKER_A_PARTITION_TOPIC, part->topic->name);
	if (err)
		return err;
	err = kbr_nl_put_u32(answer.skb, KBROKER_A_PARTITION_INDEX, part->index) ?:
	      kbr_topic_delete_records(part->topic->broker, part->topic->name, part->index, offset,
				       &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, attr, 0, KBROKER_A_PARTITION_OP_ID);
}

/** kbroker_nl_partition_get_dumpit() - partitions, topic by topic */
int kbroker_nl_partition_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_topic *topic = NULL;

	/* Commands act on the end of a topic that they name, so update it for the first part. */
	if (dump->one_topic && !dump->error && !dump->done &&
	    dump->partition == max(dump->one_partition, 0))
		topic = kbr_topic_lookup(dump->broker, dump->topic);
	if (topic)
		kbr_replica_await_hw(topic, dump->one_partition);
	kbr_topic_put(topic);
	return kbr_nl_dump_partitions(skb, cb, dump->one_topic ? kbr_nl_partition_fill_named :
								 kbr_nl_partition_fill);
}

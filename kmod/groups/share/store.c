// SPDX-License-Identifier: GPL-2.0-only
/* Requests to a share group's coordinator from partition leaders and from brokers with queue devices; see store.h. */
#include <linux/string.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "codec/share_state.h"
#include "groups/group_config.h"
#include "groups/group_memory.h"
#include "groups/share/log.h"
#include "groups/share/pages.h"
#include "groups/share/store.h"

/* Finish a request: append its changes, then unlock the group and drop the reference. */
static s16 kbr_share_store_end(struct kbr_group *group, s16 code, struct kbr_group_wait *wait)
{
	code = kbr_share_log_finish_locked(group, code, wait);
	mutex_unlock(&group->lock);
	kbr_group_put(group);
	return code;
}

/* ---- workers ---- */

static s16 kbr_share_store_lease(struct kbr_group *group, const struct kbr_share_workers *workers)
{
	struct kbr_share_group *share = group->share;
	s64 now = kbr_clock_mono_ms();
	struct kbr_share_lease *lease;

	list_for_each_entry(lease, &share->leases, node)
		if (lease->broker == workers->node &&
		    !memcmp(lease->topic_id, workers->topic_id, sizeof(lease->topic_id)))
			goto found;
	if (!workers->count)
		return 0;
	lease = kbr_group_mem_alloc(group, sizeof(*lease), 0);
	if (!lease)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	lease->broker = workers->node;
	memcpy(lease->topic_id, workers->topic_id, sizeof(lease->topic_id));
	list_add_tail(&lease->node, &share->leases);
found:
	if (lease->count != workers->count)
		kbr_share_group_changed_locked(group);
	share->workers += workers->count - lease->count;
	lease->count = workers->count;
	lease->deadline = now + KBR_SHARE_LEASE_MS;
	/* Arming the timer also processes timeouts, which removes a broker's lease if it has no open devices left. */
	kbr_group_arm_locked(group, now);
	return 0;
}

static s16 kbr_share_store_enter(struct kbr_group *group, const struct kbr_share_workers *workers)
{
	struct kbr_topic *topic = kbr_topic_lookup_id(group->groups->broker, workers->topic_id);
	u8 flags = KBR_SHARE_QUEUE | (workers->flags & KBR_SHARE_OPENERS);
	s16 code;

	if (!kbr_topic_unless_condemned(topic))
		return KBR_KAFKA_UNKNOWN_TOPIC_ID;
	code = kbr_share_group_open_locked(group, KBR_SHARE_QUEUE) ?:
	       kbr_share_group_add_locked(group, topic->id, kbr_topic_partitions(topic), flags);
	kbr_topic_put(topic);
	return code == KBR_KAFKA_GROUP_ID_NOT_FOUND ? KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL : code;
}

s16 kbr_share_store_workers(struct kbr_broker *broker, const struct kbr_share_workers *workers,
			    struct kbr_group_wait *wait)
{
	struct kbr_group *group;
	s16 code;

	if (workers->count)
		kbr_groups_ready(broker, true);
	group = kbr_group_find_for(broker, &workers->group, workers->count, workers->holder, &code);
	if (group) {
		mutex_lock(&group->lock);
		code = workers->count ? kbr_share_store_enter(group, workers) : kbr_share_group_check_locked(group);
		code = kbr_share_store_end(group, code ?: kbr_share_store_lease(group, workers), wait);
	}
	/* A report of zero open devices for a group that does not exist is no error. */
	return code == KBR_KAFKA_GROUP_ID_NOT_FOUND ? 0 : code;
}

/* ---- leaders ---- */

static s16 kbr_share_store_take(struct kbr_group *group, const struct kbr_share_claim *claim,
				struct kbr_wire_writer *answer)
{
	struct kbr_share_entry *entry;
	s16 code;

	if (!kbr_share_entry_find(group, claim->topic_id, 0))
		return KBR_KAFKA_GROUP_ID_NOT_FOUND;
	/* The leader may hear of a new partition before this broker does. */
	code = kbr_share_group_add_locked(group, claim->topic_id, claim->partition + 1, 0);
	if (code)
		return code;
	entry = kbr_share_entry_find(group, claim->topic_id, claim->partition);
	if (entry->value.token != claim->token) {
		if (claim->leader_epoch < entry->value.leader_epoch && kbr_cluster_is_member(group->groups->broker))
			return KBR_KAFKA_FENCED_STATE_EPOCH;
		entry->value.token = claim->token;
		entry->value.leader_epoch = claim->leader_epoch;
		/* Jump to the next multiple of 2^32, so that delayed writes of an earlier leader stay invalid. */
		entry->value.seq = (entry->value.seq | U32_MAX) + 1;
		entry->value.deleted_ms = -1;
		kbr_share_entry_mark(group, entry);
	}
	kbr_put_s8(answer, group->share->self.value.flags | entry->value.flags);
	kbr_share_pages_put(group, entry, answer);
	kbr_put_s64(answer, entry->value.seq);
	if (entry->value.joined.ms > 0) {
		kbr_share_joined_put(answer, &entry->value.joined);
		kbr_put_s64(answer, kbr_clock_now_ms() - entry->value.joined.ms);
	}
	return 0;
}

s16 kbr_share_store_claim(struct kbr_broker *broker, const struct kbr_share_claim *claim,
			  struct kbr_wire_writer *answer, struct kbr_group_wait *wait)
{
	struct kbr_group *group;
	s16 code;

	if (!claim->token || (u32)claim->partition >= KBR_TOPIC_PARTITIONS_MAX)
		return KBR_KAFKA_INVALID_REQUEST;
	group = kbr_group_find(broker, &claim->group, false, &code);
	if (!group)
		return code;
	mutex_lock(&group->lock);
	code = kbr_share_group_check_locked(group) ?: kbr_share_store_take(group, claim, answer);
	return kbr_share_store_end(group, code, wait);
}

static s16 kbr_share_store_replace(struct kbr_group *group, const struct kbr_share_claim *claim,
				   struct kbr_wire_writer *answer)
{
	struct kbr_share_entry *entry = kbr_share_entry_find(group, claim->topic_id, claim->partition);
	struct kbr_share_value value;

	if (!entry || entry->value.token != claim->token || claim->seq < entry->value.seq)
		return KBR_KAFKA_FENCED_STATE_EPOCH;
	value = entry->value;
	kbr_put_s8(answer, group->share->self.value.flags | value.flags);
	if (claim->state.len < 0)
		return 0;
	value.seq = claim->seq;
	value.state = claim->state;
	value.joined.ms = 0;
	return kbr_share_pages_write(group, entry, &value);
}

s16 kbr_share_store_write(struct kbr_broker *broker, const struct kbr_share_claim *claim,
			  struct kbr_wire_writer *answer, struct kbr_group_wait *wait)
{
	struct kbr_share_summary sum;
	struct kbr_group *group;
	s16 code;

	if (!claim->token || (claim->state.len >= 0 && kbr_share_state_check(&claim->state, &sum)))
		return KBR_KAFKA_INVALID_REQUEST;
	group = kbr_group_find(broker, &claim->group, false, &code);
	if (group) {
		mutex_lock(&group->lock);
		code = kbr_share_group_check_locked(group) ?: kbr_share_store_replace(group, claim, answer);
		code = kbr_share_store_end(group, code, wait);
	}
	return code == KBR_KAFKA_GROUP_ID_NOT_FOUND ? KBR_KAFKA_FENCED_STATE_EPOCH : code;
}

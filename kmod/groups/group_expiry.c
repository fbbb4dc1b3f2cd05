// SPDX-License-Identifier: GPL-2.0-only
/*
 * Committed offsets are removed when they expire or their topic is deleted. By default an offset
 * expires only after its record, or else the group would skip or repeat records when it returns.
 *
 * A deleted topic may be undeleted, and its offsets with it. Until then they are kept under a name that no topic
 * can have, a colon and the topic's id, and no client sees them. They get the topic's name again when a topic with
 * that id exists, and otherwise expire together with the topic's records (deleted.topic.retention.ms).
 */
#include <linux/err.h>
#include <linux/overflow.h>
#include <linux/string.h>

#include "base/base64.h"
#include "base/clock.h"
#include "broker/cluster.h"
#include "codec/dead_letter.h"
#include "codec/hold.h"
#include "control/config_set.h"
#include "coord/coord_lead.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_expiry.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_offsets.h"
#include "groups/share/group.h"

#define KBR_GROUP_KEPT_LEN	(1 + KBR_UUID_TEXT_LEN)

/**
 * struct kbr_group_ending - state of a pass that removes or renames a group's offsets
 * @group: the group; locked
 * @now_ms: wall clock
 * @expiry: also remove offsets that have expired
 * @keep: keep the offsets of deleted topics under a hidden name, for a later undelete
 * @deleted: the topic that has just been deleted, or NULL
 * @entries: tombstones, and the offsets under their new names
 * @ended: number of removed offsets, not counting those of deleted topics that were kept for an undelete
 */
struct kbr_group_ending {
	struct kbr_group *group;
	s64 now_ms;
	bool expiry;
	bool keep;
	const struct kbr_topic *deleted;
	struct list_head entries;
	unsigned int ended;
};

/* ---- kept offsets ---- */

static struct kbr_str kbr_group_kept_name(const u8 id[16], char name[KBR_GROUP_KEPT_LEN + 1])
{
	name[0] = KBR_GROUP_KEPT_MARK;
	kbr_uuid_print(id, name + 1);
	return (struct kbr_str) { .at = name, .len = KBR_GROUP_KEPT_LEN };
}

struct kbr_group_entry *kbr_group_kept_locked(struct kbr_group *group, const struct kbr_str *topic,
					      s32 partition)
{
	char name[KBR_TOPIC_NAME_MAX + 1], kept[KBR_GROUP_KEPT_LEN + 1];
	struct kbr_topic *there;
	struct kbr_str key;

	if (RB_EMPTY_ROOT(&group->kept) || kbr_str_copy(topic, name, sizeof(name)))
		return NULL;
	there = kbr_topic_unless_condemned(kbr_topic_lookup(group->groups->broker, name));
	if (!there)
		return NULL;
	key = kbr_group_kept_name(there->id, kept);
	kbr_topic_put(there);
	return kbr_group_entry_find(group, &key, partition);
}

/* @entry is an offset of a deleted topic. Return a reference to that topic if it was undeleted, otherwise NULL. */
static struct kbr_topic *kbr_group_entry_back(struct kbr_group *group,
					      const struct kbr_group_entry *entry)
{
	return kbr_topic_unless_condemned(kbr_topic_lookup_id(group->groups->broker, entry->topic_id));
}

bool kbr_group_any_back_locked(struct kbr_group *group)
{
	struct kbr_group_entry *entry;
	struct rb_node *node;
	struct kbr_topic *topic;

	for (node = rb_first(&group->kept); node; node = rb_next(node)) {
		entry = rb_entry(node, struct kbr_group_entry, node);
		topic = kbr_group_entry_back(group, entry);
		kbr_topic_put(topic);
		if (topic)
			return true;
	}
	return false;
}

/* Add to @ending->entries a copy of the offset @entry, under the topic name @name and the topic id @id. */
static int kbr_group_rename(struct kbr_group_ending *ending, const struct kbr_group_entry *entry,
			    const u8 id[16], const struct kbr_str *name, s64 expire_ms, bool always)
{
	struct kbr_group_offset offset;
	struct kbr_group_entry *copy;

	kbr_group_entry_tell(entry, &offset);
	offset.topic = *name;
	offset.expire_ms = expire_ms;
	memcpy(offset.topic_id, id, sizeof(offset.topic_id));
	copy = kbr_group_entry_new(ending->group, &offset, always);
	if (IS_ERR(copy))
		return PTR_ERR(copy);
	list_add_tail(&copy->list, &ending->entries);
	return 0;
}

/* Does @entry belong to @topic, which may be NULL? Without a stored topic id, the name counts. */
static bool kbr_group_entry_is_of(const struct kbr_group_entry *entry, const struct kbr_topic *topic)
{
	return topic && !strcmp(topic->name, entry->topic->text) &&
	       (!memchr_inv(entry->topic_id, 0, sizeof(entry->topic_id)) ||
		!memcmp(entry->topic_id, topic->id, sizeof(entry->topic_id)));
}

/* Keep a copy of an offset of a deleted topic under its hidden name. Without memory, the offset is lost. */
static void kbr_group_keep(struct kbr_group_ending *ending, const struct kbr_group_entry *entry)
{
	s64 keep_ms = READ_ONCE(ending->group->groups->broker->config.deleted_retention_ms), until;
	char kept[KBR_GROUP_KEPT_LEN + 1];
	const u8 *id = entry->topic_id;
	struct kbr_str name;

	if (!memchr_inv(id, 0, sizeof(entry->topic_id))) {
		if (!kbr_group_entry_is_of(entry, ending->deleted))
			return;
		id = ending->deleted->id;
	}
	if (!ending->keep || !keep_ms)
		return;
	if (keep_ms < 0 || check_add_overflow(ending->now_ms, keep_ms, &until))
		until = -1;
	name = kbr_group_kept_name(id, kept);
	kbr_group_rename(ending, entry, id, &name, until, false);
}

/* Was an offset committed for the undeleted @topic, perhaps still pending, that supersedes the saved @entry? */
static bool kbr_group_has_newer(struct kbr_group *group, const struct kbr_group_entry *entry,
				const struct kbr_str *topic)
{
	struct kbr_group_entry *other = kbr_group_entry_find(group, topic, entry->partition);
	struct kbr_group_pending *pending;
	struct kbr_str name;

	if (other && kbr_group_entry_check_topic(group, other) != -ESTALE)
		return true;
	list_for_each_entry(pending, &group->pending, node) {
		list_for_each_entry(other, &pending->entries, list) {
			name = kbr_group_entry_topic(other);
			if (other->offset >= 0 && other->partition == entry->partition &&
			    kbr_group_str_same(&name, topic))
				return true;
		}
	}
	return false;
}

/* ---- expiry ---- */

/* If the group had members, the retention time starts when the last member left. */
static s64 kbr_group_entry_idle_ms(const struct kbr_group *group,
				   const struct kbr_group_entry *entry)
{
	bool left = group->state == KBR_GROUP_EMPTY && group->protocol_type.len > 0;

	return left ? max(group->state_ms, entry->commit_ms) : entry->commit_ms;
}

static bool kbr_group_entry_due(struct kbr_group *group, const struct kbr_group_entry *entry,
				s64 now_ms)
{
	struct kbr_broker *broker = group->groups->broker;
	s64 since = kbr_group_entry_idle_ms(group, entry);

	if (entry->expire_ms >= 0)
		return now_ms >= entry->expire_ms;
	/* A redrive group resends dead letters, which never expire. Without its offsets it would resend them all. */
	if (group->name.len > strlen(KBR_REDRIVE_GROUP) && str_has_prefix(group->name.at, KBR_REDRIVE_GROUP))
		return false;
	return now_ms - since >= READ_ONCE(broker->config.offsets_retention_minutes) * 60000LL;
}

bool kbr_group_is_listed(const struct kbr_group *group, const struct kbr_topic *topic)
{
	return kbr_config_list_find(kbr_config_set_get(&topic->config_set, KBR_HOLD_GROUPS) ?: "",
				    group->name.at, group->name.len);
}

/* Does @entry, whose time has passed, stay because @topic may still have its record? */
static bool kbr_group_entry_lasts(struct kbr_group *group, const struct kbr_group_entry *entry,
				  struct kbr_topic *topic, s64 now_ms)
{
	struct kbr_partition *part = kbr_topic_partition(topic, entry->partition);
	s64 hold_ms = READ_ONCE(topic->config.log.hold_ms);
	s64 since = kbr_group_entry_idle_ms(group, entry);
	struct kbr_groups *groups = group->groups;

	if (entry->writer && str_has_prefix(group->name.at, KBR_HOLD_MIRROR))
		return true;
	if (entry->expire_ms >= 0 || READ_ONCE(groups->broker->config.offsets_retention_set))
		return false;
	/* An overtaken offset holds the later records, and makes the next read fail. */
	if ((entry->overtaken ||
	     (part && kbr_partition_serves(part) && entry->offset < kbr_log_floor(&part->log))) &&
	    hold_ms >= 0 && div_s64(now_ms - since, 2) >= hold_ms)
		return false;
	if (since < groups->evict_ms) {
		pr_warn_ratelimited("%s: removing idle offsets of group %*pE: %s\n",
				    groups->broker->name, group->name.len, group->name.at,
				    "offsets fill half of group.memory.max.bytes");
		return false;
	}
	groups->oldest_ms = min(groups->oldest_ms, since);
	return true;
}

/* Is @entry still needed? Without it, the group could skip the records that are kept for it. */
static bool kbr_group_entry_holds(struct kbr_group *group, const struct kbr_group_entry *entry,
				  s64 now_ms)
{
	struct kbr_topic *topic = kbr_topic_lookup(group->groups->broker, entry->topic->text);
	bool holds;

	if (!topic)
		return false;
	down_read(&topic->broker->topics_sem);
	holds = kbr_group_is_listed(group, topic);
	up_read(&topic->broker->topics_sem);
	holds = holds || kbr_group_entry_lasts(group, entry, topic, now_ms);
	kbr_topic_put(topic);
	return holds;
}

static bool kbr_group_entry_expired(struct kbr_group *group, const struct kbr_group_entry *entry,
				    s64 now_ms)
{
	if (entry->expire_ms >= 0 && kbr_group_entry_is_kept(entry))
		return now_ms >= entry->expire_ms;
	return !entry->topic->read && kbr_group_entry_due(group, entry, now_ms) &&
	       !kbr_group_entry_holds(group, entry, now_ms);
}

static void kbr_group_set_read(void *ctx, const struct kbr_str *topic)
{
	struct kbr_group *group = ctx;
	struct kbr_group_entry *entry = kbr_group_entry_after(group, topic, -1);
	struct kbr_str name;

	/* Another member's subscription has already marked all entries of this topic. */
	if (entry && entry->topic->read)
		return;
	/* Entries of one commit may each have a copy of the name. */
	for (; entry; entry = kbr_group_entry_walk(group, entry)) {
		name = kbr_group_entry_topic(entry);
		if (!kbr_group_str_same(&name, topic))
			return;
		entry->topic->read = true;
	}
}

/*
 * Mark the topics that the group's members subscribe to. As in Kafka, the offsets of other topics expire even while
 * the group has members, provided that they are consumers and no rebalance is in progress.
 */
static void kbr_group_find_read(struct kbr_group *group, s64 now_ms)
{
	bool empty = group->state == KBR_GROUP_EMPTY && group->kind != KBR_GROUP_DEVICE;
	struct kbr_group_entry *entry = NULL;
	bool due = false, known;

	while ((entry = kbr_group_entry_walk(group, entry))) {
		entry->topic->read = false;
		due |= kbr_group_entry_due(group, entry, now_ms);
	}
	if (empty || !due)
		return;
	known = ((group->state == KBR_GROUP_STABLE && group->kind == KBR_GROUP_CLASSIC) ||
		 group->kind == KBR_GROUP_CONSUMER) &&
		kbr_group_each_subscribed_locked(group, kbr_group_set_read, group);
	while ((entry = kbr_group_entry_walk(group, entry)))
		if (!known || kbr_group_entry_is_kept(entry))
			entry->topic->read = true;
}

static int kbr_group_end_kept(struct kbr_group_ending *ending, const struct kbr_group_entry *entry)
{
	struct kbr_group *group = ending->group;
	struct kbr_topic *topic = kbr_group_entry_back(group, entry);
	struct kbr_str name;
	int err = 0;

	/* Leave the saved offset of a deleted topic alone until the topic is undeleted or the offset expires. */
	if (!topic && !(ending->expiry && kbr_group_entry_expired(group, entry, ending->now_ms)))
		return 0;
	if (topic) {
		name = (struct kbr_str) { .at = topic->name, .len = strlen(topic->name) };
		/* Restore no offsets into a share group, which would then load as a consumer group. */
		if (!group->share && !kbr_group_has_newer(group, entry, &name))
			err = kbr_group_rename(ending, entry, topic->id, &name, -1, true);
		kbr_topic_put(topic);
	}
	if (!err && !kbr_group_entry_bury(group, &ending->entries, entry))
		err = -ENOMEM;
	return err;
}

static int kbr_group_end_one(struct kbr_group_ending *ending, const struct kbr_group_entry *entry)
{
	struct kbr_group *group = ending->group;
	bool lacks_topics = kbr_cluster_lacks_topics(group->groups->broker);
	int err = kbr_group_entry_check_topic(group, entry);

	/* If this broker failed to create some topics, an unknown topic may still exist, so keep its offset. */
	if (err && lacks_topics && !kbr_group_entry_is_of(entry, ending->deleted))
		return 0;
	/* Wait for pending commits: they may be for a new topic of the same name, and a tombstone would erase them. */
	if (err == -ESTALE && !list_empty(&group->pending))
		return 0;
	if (!err && !(ending->expiry && kbr_group_entry_expired(group, entry, ending->now_ms)))
		return 0;
	if (!kbr_group_entry_bury(group, &ending->entries, entry))
		return -ENOMEM;
	ending->ended++;
	if (err)
		kbr_group_keep(ending, entry);
	return 0;
}

static int kbr_group_end_entry(struct kbr_group_ending *ending, const struct kbr_group_entry *entry)
{
	return kbr_group_entry_is_kept(entry) ? kbr_group_end_kept(ending, entry) : kbr_group_end_one(ending, entry);
}

/* Check all offsets of the group. After an allocation failure, the next pass handles the rest. */
static void kbr_group_end_offsets(struct kbr_group_ending *ending)
{
	struct kbr_group_entry *entry = NULL;
	int err = 0;

	INIT_LIST_HEAD(&ending->entries);
	while (!err && (entry = kbr_group_entry_walk(ending->group, entry)))
		err = kbr_group_end_entry(ending, entry);
}

bool kbr_group_expire_locked(struct kbr_group *group, s64 now_ms)
{
	struct kbr_group_ending ending = {
		.group = group,
		.now_ms = now_ms,
		.expiry = true,
		.keep = true,
	};
	bool record, done = false;

	if (group->kind == KBR_GROUP_SHARE)
		kbr_share_group_expire_locked(group, now_ms);
	if (group->state == KBR_GROUP_DEAD || !list_empty(&group->pending) ||
	    !list_empty(&group->txns))
		return false;
	kbr_group_find_read(group, now_ms);
	kbr_group_end_offsets(&ending);
	/* Delete an empty group together with its last offset. */
	record = (group->record >= 0 || group->consumer) &&
		 group->state == KBR_GROUP_EMPTY && group->kind != KBR_GROUP_DEVICE &&
		 ending.ended == group->offsets_count;
	if (record && group->kind == KBR_GROUP_CONSUMER)
		kbr_consumer_end_locked(group);
	if (!list_empty(&ending.entries) || record)
		done = !kbr_group_append_locked(group, &ending.entries,
						record ? KBR_GROUP_PUT_DEAD : KBR_GROUP_PUT_NONE,
						NULL);
	kbr_group_free_entries_locked(group, &ending.entries);
	return done;
}

/* ---- creation and deletion of topics ---- */

/* Remove or rename, as necessary, the offsets that are stored under the topic name @name. */
static void kbr_group_end_named(struct kbr_group_ending *ending, struct kbr_str name)
{
	struct kbr_group_entry *entry = kbr_group_entry_after(ending->group, &name, -1);
	struct kbr_str other;

	for (; entry; entry = kbr_group_entry_walk(ending->group, entry)) {
		other = kbr_group_entry_topic(entry);
		if (!kbr_group_str_same(&other, &name) || kbr_group_end_entry(ending, entry))
			break;
	}
}

static void kbr_group_topics_changed(struct kbr_group *group, const struct kbr_topic *topic,
				     bool deleted, bool keep)
{
	struct kbr_group_ending ending = {
		.group = group,
		.now_ms = kbr_clock_now_ms(),
		.keep = keep,
		.deleted = deleted ? topic : NULL,
		.entries = LIST_HEAD_INIT(ending.entries),
	};
	char kept[KBR_GROUP_KEPT_LEN + 1];

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	if (deleted)
		kbr_share_group_topic_deleted_locked(group, topic, keep);
	/* The next expiry pass handles offsets that fail here or are still being committed. */
	kbr_group_end_named(&ending, (struct kbr_str) { .at = topic->name, .len = strlen(topic->name) });
	if (!deleted)
		kbr_group_end_named(&ending, kbr_group_kept_name(topic->id, kept));
	if (!list_empty(&ending.entries))
		kbr_group_append_locked(group, &ending.entries, KBR_GROUP_PUT_NONE, NULL);
	kbr_group_free_entries_locked(group, &ending.entries);
	if (group->hidden && kbr_group_any_back_locked(group))
		kbr_group_show_locked(group);
	mutex_unlock(&group->lock);
}

static void kbr_groups_topics_changed(struct kbr_groups *groups, const struct kbr_topic *topic,
				      bool deleted, bool keep)
{
	struct kbr_str none = { .len = -1 };
	struct kbr_group *group, *next;

	for (group = kbr_group_next_any(groups, &none); group; group = next) {
		/* Skip a group that is still being loaded: the log may hold a newer commit. */
		if (kbr_coord_is_here(&groups->coord, group->partition))
			kbr_group_topics_changed(group, topic, deleted, keep);
		next = kbr_group_next_any(groups, &group->name);
		kbr_group_put(group);
		cond_resched();
	}
}

void kbr_groups_topic_deleted(struct kbr_broker *broker, const struct kbr_topic *topic, bool keep)
{
	kbr_groups_topic_changed(broker);
	if (kbr_groups_of(broker))
		kbr_groups_topics_changed(broker->groups, topic, true, keep);
}

void kbr_groups_topic_changed(struct kbr_broker *broker)
{
	/* Bump the topic change counter, so that each group's next heartbeat rechecks its assignment. */
	if (kbr_groups_of(broker))
		atomic_inc(&broker->groups->topics);
}

void kbr_groups_topic_added(struct kbr_broker *broker, const struct kbr_topic *topic)
{
	kbr_groups_topic_changed(broker);
	if (kbr_groups_of(broker) && atomic_read(&broker->groups->kept))
		kbr_groups_topics_changed(broker->groups, topic, false, true);
}

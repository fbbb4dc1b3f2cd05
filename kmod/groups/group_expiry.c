// SPDX-License-Identifier: GPL-2.0-only
/*
 * The end of committed offsets: they expire, or their topic is deleted.
 *
 * A deleted topic may be brought back, and its offsets with it. Until then they are
 * kept under a name that no topic can have, a colon and the topic's id, and no client
 * sees them. They get the topic's name again when a topic with that id is there, and
 * end when its records would (deleted.topic.retention.ms).
 */
#include <linux/err.h>
#include <linux/overflow.h>
#include <linux/string.h>

#include "base/base64.h"
#include "base/clock.h"
#include "base/kunit.h"
#include "broker/cluster.h"
#include "codec/dead_letter.h"
#include "coord/coord_lead.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_event.h"
#include "groups/group_expiry.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_offsets.h"
#include "groups/share_group.h"

#define KBR_GROUP_KEPT_LEN	(1 + KBR_UUID_TEXT_LEN)

/**
 * struct kbr_group_ending - offsets of a group that end, or get another name
 * @group: the group; locked
 * @now_ms: wall clock
 * @expiry: look at their age, too
 * @keep: those of deleted topics may be kept
 * @deleted: the topic that was deleted last, NULL: not known
 * @entries: tombstones, and the offsets under their new names
 * @ended: offsets that end, without kept ones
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

/* The topic of a kept offset, if it has come back: a reference, or NULL */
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

/* Add a copy of @entry with another name. */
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

/* @topic: may be NULL. Offsets that an earlier version has stored have no id. */
static bool kbr_group_entry_is_of(const struct kbr_group_entry *entry, const struct kbr_topic *topic)
{
	return topic && !strcmp(topic->name, entry->topic->text) &&
	       (!memchr_inv(entry->topic_id, 0, sizeof(entry->topic_id)) ||
		!memcmp(entry->topic_id, topic->id, sizeof(entry->topic_id)));
}

/* The topic of @entry was deleted. Without memory for a copy, nothing is kept. */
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

/* Is there a newer offset of @topic than the kept @entry, perhaps not on the disk yet? */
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

/* ---- what ends ---- */

static bool kbr_group_entry_due(struct kbr_group *group, const struct kbr_group_entry *entry,
				s64 now_ms)
{
	struct kbr_broker *broker = group->groups->broker;
	s64 since = entry->commit_ms;

	if (entry->expire_ms >= 0)
		return now_ms >= entry->expire_ms;
	/* Dead letters do not expire, so all of them would be redriven again. */
	if (group->name.len > strlen(KBR_REDRIVE_GROUP) && str_has_prefix(group->name.at, KBR_REDRIVE_GROUP))
		return false;
	/* Of a group that had members it is counted from when the last one left. */
	if (group->state == KBR_GROUP_EMPTY && group->protocol_type.len > 0)
		since = max(group->state_ms, since);
	return now_ms - since >= READ_ONCE(broker->config.offsets_retention_minutes) * 60000LL;
}

static bool kbr_group_entry_expired(struct kbr_group *group, const struct kbr_group_entry *entry,
				    s64 now_ms)
{
	if (entry->expire_ms >= 0 && kbr_group_entry_is_kept(entry))
		return now_ms >= entry->expire_ms;
	return !entry->topic->read && kbr_group_entry_due(group, entry, now_ms);
}

static void kbr_group_set_read(void *ctx, const struct kbr_str *topic)
{
	struct kbr_group *group = ctx;
	struct kbr_group_entry *entry = kbr_group_entry_after(group, topic, -1);
	struct kbr_str name;

	/* Another member has named the topic: all its entries are marked. */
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
 * Find out which topics the group's members read. As in Kafka, the offsets of the others expire
 * while there are members, too, if these are consumers and not in the middle of a rebalance.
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

	/* It stays. */
	if (!topic && !(ending->expiry && kbr_group_entry_expired(group, entry, ending->now_ms)))
		return 0;
	if (topic) {
		name = (struct kbr_str) { .at = topic->name, .len = strlen(topic->name) };
		/* With offsets, a share group that has the name now would be loaded as a consumer group. */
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

	/* An earlier coordinator may have known a topic that this broker could not create. */
	if (err && lacks_topics && !kbr_group_entry_is_of(entry, ending->deleted))
		return 0;
	/* What is being committed may be for the topic that has the name now. */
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

/* Look at all offsets. What there is no memory for is found again later. */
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
	/* An empty group whose last offset goes is no more. */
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
KBR_EXPORT_IF_KUNIT(kbr_group_expire_locked);

/* ---- topics that come and go ---- */

/* Look at the offsets that are stored under @name. */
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
	/* What fails, or is being committed, expiry finds later. */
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
		/* Of one that is being loaded a newer commit may come. */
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
	/* Members hear of it in the answers to their next heartbeats. */
	if (kbr_groups_of(broker))
		atomic_inc(&broker->groups->topics);
}

void kbr_groups_topic_added(struct kbr_broker *broker, const struct kbr_topic *topic)
{
	kbr_groups_topic_changed(broker);
	if (kbr_groups_of(broker) && atomic_read(&broker->groups->kept))
		kbr_groups_topics_changed(broker->groups, topic, false, true);
}

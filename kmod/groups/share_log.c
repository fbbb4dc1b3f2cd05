// SPDX-License-Identifier: GPL-2.0-only
/*
 * The records of a share group in memory, and their way to and from __consumer_offsets.
 *
 * An entry that changes is dirty, then appended, then on disk. If its append fails, it is dirty
 * again, and no request of the group succeeds until it has been written.
 */
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "codec/share_state.h"
#include "groups/group_log.h"
#include "groups/group_memory.h"
#include "groups/group_offsets.h"
#include "groups/share_log.h"

/* Most bytes of a key and a value beside the group's name and the state */
#define KBR_SHARE_RECORD_FIXED	64

/* ---- entries ---- */

static struct kbr_share_entry *kbr_share_entry_of(const struct rb_node *node)
{
	return rb_entry_safe(node, struct kbr_share_entry, node);
}

static int kbr_share_entry_cmp(const void *part, const struct rb_node *node)
{
	return kbr_group_part_cmp(part, &kbr_share_entry_of(node)->part);
}

static bool kbr_share_entry_less(struct rb_node *a, const struct rb_node *b)
{
	return kbr_share_entry_cmp(&kbr_share_entry_of(a)->part, b) < 0;
}

/* All entries after @part match. */
static int kbr_share_entry_cmp_after(const void *part, const struct rb_node *node)
{
	return kbr_share_entry_cmp(part, node) >= 0;
}

static struct kbr_group_part kbr_share_entry_key(const u8 *topic_id, s32 partition)
{
	struct kbr_group_part part = { .partition = topic_id ? partition : -1 };

	if (topic_id)
		memcpy(part.topic, topic_id, sizeof(part.topic));
	return part;
}

struct kbr_share_entry *kbr_share_entry_find(struct kbr_group *group, const u8 topic_id[16], s32 partition)
{
	const struct kbr_group_part part = kbr_share_entry_key(topic_id, partition);
	struct kbr_share_entry *entry = kbr_share_entry_of(rb_find(&part, &group->share->entries, kbr_share_entry_cmp));

	return entry && !entry->dead ? entry : NULL;
}

struct kbr_share_entry *kbr_share_entry_after(struct kbr_group *group, const u8 *topic_id, s32 partition)
{
	const struct kbr_group_part part = kbr_share_entry_key(topic_id, partition);
	struct rb_node *node = rb_find_first(&part, &group->share->entries, kbr_share_entry_cmp_after);

	while (node && kbr_share_entry_of(node)->dead)
		node = rb_next(node);
	return kbr_share_entry_of(node);
}

struct kbr_share_entry *kbr_share_entry_step(struct kbr_group *group, const u8 topic_id[16], s32 *at)
{
	struct kbr_share_entry *entry = kbr_share_entry_after(group, topic_id, *at);

	if (!entry || memcmp(entry->part.topic, topic_id, sizeof(entry->part.topic)))
		return NULL;
	*at = entry->part.partition;
	return entry;
}

void kbr_share_entry_mark(struct kbr_group *group, struct kbr_share_entry *entry)
{
	list_move_tail(&entry->list, &group->share->dirty);
}

/* States count as offsets do. A state that does not grow always has room. */
static bool kbr_share_log_charge(struct kbr_group *group, ssize_t bytes)
{
	return (bytes <= 0 || group->loading || kbr_group_offset_fits(group)) && kbr_group_charge(group, bytes);
}

s16 kbr_share_entry_set(struct kbr_group *group, const u8 topic_id[16], s32 partition,
			const struct kbr_share_value *value)
{
	const struct kbr_group_part part = kbr_share_entry_key(topic_id, partition);
	struct kbr_share_entry *entry = kbr_share_entry_of(rb_find(&part, &group->share->entries, kbr_share_entry_cmp));
	ssize_t more = value->state.len + (entry ? -entry->value.state.len : (ssize_t)sizeof(*entry));
	char *state;

	if (!kbr_share_log_charge(group, more))
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	state = kvmalloc(value->state.len, GFP_KERNEL_ACCOUNT);
	if (!state)
		goto out_uncharge;
	if (!entry) {
		entry = kzalloc(sizeof(*entry), GFP_KERNEL_ACCOUNT);
		if (!entry)
			goto out_uncharge;
		entry->part = part;
		entry->dead = true;
		INIT_LIST_HEAD(&entry->list);
		rb_add(&entry->node, &group->share->entries, kbr_share_entry_less);
	}
	if (value->state.len)
		memcpy(state, value->state.at, value->state.len);
	kvfree(entry->value.state.at);
	entry->value = *value;
	entry->value.state.at = state;
	group->share->entries_count += entry->dead;
	entry->dead = false;
	kbr_share_entry_mark(group, entry);
	return 0;

out_uncharge:
	kvfree(state);
	kbr_group_account(group, -more);
	return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

/* The newest record of @entry in the log has @bytes. */
static void kbr_share_entry_logged(struct kbr_group *group, struct kbr_share_entry *entry, u32 bytes)
{
	kbr_group_live(group, (s64)bytes - entry->bytes);
	entry->bytes = bytes;
	entry->stored = true;
	list_del_init(&entry->list);
}

static void kbr_share_entry_free(struct kbr_group *group, struct kbr_share_entry *entry)
{
	kbr_share_entry_logged(group, entry, 0);
	group->share->entries_count -= !entry->dead;
	rb_erase(&entry->node, &group->share->entries);
	kbr_group_account(group, -(ssize_t)(sizeof(*entry) + entry->value.state.len));
	kvfree(entry->value.state.at);
	kfree(entry);
}

void kbr_share_entry_bury(struct kbr_group *group, struct kbr_share_entry *entry)
{
	group->share->entries_count -= !entry->dead;
	entry->dead = true;
	if (entry->stored)
		kbr_share_entry_mark(group, entry);
	else
		kbr_share_entry_free(group, entry);
}

/* ---- a group ---- */

bool kbr_share_log_alloc_locked(struct kbr_group *group)
{
	struct kbr_share_group *share = kzalloc(sizeof(*share), GFP_KERNEL_ACCOUNT);

	if (!share || !kbr_share_log_charge(group, sizeof(*share))) {
		kfree(share);
		return false;
	}
	INIT_LIST_HEAD(&share->self.list);
	INIT_LIST_HEAD(&share->dirty);
	INIT_LIST_HEAD(&share->appended);
	INIT_LIST_HEAD(&share->members);
	INIT_LIST_HEAD(&share->leases);
	group->share = share;
	return true;
}

void kbr_share_log_free_locked(struct kbr_group *group)
{
	struct kbr_share_group *share = group->share;

	if (!share)
		return;
	while (!RB_EMPTY_ROOT(&share->entries)) {
		kbr_share_entry_free(group, kbr_share_entry_of(share->entries.rb_node));
		cond_resched();
	}
	kbr_share_entry_logged(group, &share->self, 0);
	kbr_group_account(group, -(ssize_t)sizeof(*share));
	kfree(share);
	group->share = NULL;
	if (group->kind == KBR_GROUP_SHARE) {
		group->kind = KBR_GROUP_NONE;
		group->generation = 0;
	}
}

void kbr_share_log_bury_locked(struct kbr_group *group)
{
	struct rb_node *node, *next;

	for (node = rb_first(&group->share->entries); node; node = next) {
		next = rb_next(node);
		kbr_share_entry_bury(group, kbr_share_entry_of(node));
	}
	group->share->self.dead = true;
	kbr_share_entry_mark(group, &group->share->self);
}

/* ---- appending ---- */

size_t kbr_share_log_estimate_locked(struct kbr_group *group, size_t max)
{
	struct kbr_share_entry *entry;
	size_t size = 0;

	list_for_each_entry(entry, &group->share->dirty, list) {
		size += KBR_GROUP_FRAMING + KBR_SHARE_RECORD_FIXED + group->name.len + entry->value.state.len;
		if (size >= max)
			return max;
	}
	return size;
}

int kbr_share_log_write_locked(struct kbr_group *group, struct kbr_group_batch *batch)
{
	struct kbr_group_key key = { .group = group->name };
	struct kbr_share_group *share = group->share;
	struct kbr_share_entry *entry, *next;
	int bytes;

	list_for_each_entry_safe(entry, next, &share->dirty, list) {
		key.kind = entry == &share->self ? KBR_GROUP_RECORD_SHARE : KBR_GROUP_RECORD_SHARE_STATE;
		key.partition = entry->part.partition;
		memcpy(key.topic_id, entry->part.topic, sizeof(key.topic_id));
		kbr_share_value_encode(kbr_group_batch_value(batch), key.kind, &entry->value);
		bytes = kbr_group_batch_put_key(batch, &key, entry->dead);
		if (bytes < 0)
			return bytes;
		kbr_share_entry_logged(group, entry, bytes);
		/* the number that the batch gets when it is appended */
		entry->append = group->seq + 1;
		list_add_tail(&entry->list, &share->appended);
		cond_resched();
	}
	return 0;
}

void kbr_share_log_settled_locked(struct kbr_group *group, u32 seq, bool stored)
{
	struct kbr_share_group *share = group->share;
	struct kbr_share_entry *entry, *next;

	if (!stored) {
		/* Writing the entries of other appends again keeps their order. */
		list_splice_init(&share->appended, &share->dirty);
		return;
	}
	list_for_each_entry_safe(entry, next, &share->appended, list) {
		if (entry->append != seq)
			return;
		list_del_init(&entry->list);
		if (entry->dead && entry != &share->self)
			kbr_share_entry_free(group, entry);
	}
	if (share->self.dead && list_empty(&share->dirty))
		kbr_share_log_free_locked(group);
}

static bool kbr_share_log_is_dirty(const struct kbr_group *group)
{
	return group->share && !list_empty(&group->share->dirty);
}

s16 kbr_share_log_finish_locked(struct kbr_group *group, s16 code, struct kbr_group_wait *wait)
{
	LIST_HEAD(none);

	if (code && group->share && !group->share->self.stored && group->state == KBR_GROUP_EMPTY)
		kbr_share_log_free_locked(group);
	if (kbr_share_log_is_dirty(group)) {
		/* The numbers of a busy queue would wrap to 0, which means no append. */
		group->seq &= S32_MAX;
		kbr_group_append_locked(group, &none, KBR_GROUP_PUT_NONE, NULL);
	}
	/* An earlier append that has not failed by now can only fail together with the last one. */
	kbr_group_settle_locked(group);
	if (code || kbr_share_log_is_dirty(group))
		return code ?: KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (wait)
		kbr_group_wait_for_append_locked(group, group->seq, wait);
	return 0;
}

/* ---- loading ---- */

static void kbr_share_log_load_tombstone(struct kbr_group *group, const struct kbr_group_key *key)
{
	struct kbr_share_entry *entry = kbr_share_entry_find(group, key->topic_id, key->partition);

	if (key->kind == KBR_GROUP_RECORD_SHARE)
		kbr_share_log_free_locked(group);
	else if (entry)
		kbr_share_entry_free(group, entry);
}

int kbr_share_log_load_locked(struct kbr_group *group, const struct kbr_group_key *key, const struct kbr_record *rec)
{
	struct kbr_share_summary sum;
	struct kbr_share_entry *entry;
	struct kbr_share_value value;

	if (!rec->value) {
		if (group->share)
			kbr_share_log_load_tombstone(group, key);
		return 0;
	}
	if (kbr_share_value_decode(&value, key->kind, rec->value, rec->value_len) ||
	    kbr_share_state_check(&value.state, &sum) == -EBADMSG || key->partition >= KBR_TOPIC_PARTITIONS_MAX)
		return -EBADMSG;
	if (!group->share && !kbr_share_log_alloc_locked(group))
		return -ENOMEM;
	entry = &group->share->self;
	entry->stored = true;
	if (key->kind == KBR_GROUP_RECORD_SHARE)
		entry->value.flags = value.flags;
	else if (!kbr_share_entry_set(group, key->topic_id, key->partition, &value))
		entry = kbr_share_entry_find(group, key->topic_id, key->partition);
	else
		return -ENOMEM;
	kbr_share_entry_logged(group, entry, rec->key_len + rec->value_len + KBR_GROUP_FRAMING);
	return 0;
}

void kbr_share_log_loaded_locked(struct kbr_group *group)
{
	/* A version without share groups may have given the name to a consumer group. */
	if (group->kind == KBR_GROUP_CONSUMER || group->members_count || group->offsets_count || group->record >= 0)
		kbr_share_log_free_locked(group);
	else if (group->share)
		group->kind = KBR_GROUP_SHARE;
}

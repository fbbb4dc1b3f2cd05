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

#include "base/tree.h"
#include "codec/share_state.h"
#include "groups/group_log.h"
#include "groups/group_memory.h"
#include "groups/group_offsets.h"
#include "groups/share/log.h"

/* Upper bound for the size of a record's key and value, without the group name and the state */
#define KBR_SHARE_RECORD_FIXED	80

/* ---- entries ---- */

static struct kbr_share_entry *kbr_share_entry_of(const struct rb_node *node)
{
	return rb_entry_safe(node, struct kbr_share_entry, node);
}

/** struct kbr_share_place - the key of an entry: a @part, and a @page of it or -1 */
struct kbr_share_place {
	struct kbr_group_part part;
	s64 page;
};

static int kbr_share_entry_cmp(const void *key, const struct rb_node *node)
{
	const struct kbr_share_entry *entry = kbr_share_entry_of(node);
	const struct kbr_share_place *place = key;

	return kbr_group_part_cmp(&place->part, &entry->part) ?:
	       (place->page > entry->page) - (place->page < entry->page);
}

static bool kbr_share_entry_less(struct rb_node *a, const struct rb_node *b)
{
	const struct kbr_share_entry *entry = kbr_share_entry_of(a);

	return kbr_share_entry_cmp(&(struct kbr_share_place) { entry->part, entry->page }, b) < 0;
}

static struct kbr_share_place kbr_share_entry_key(const u8 *topic_id, s32 partition, s64 page)
{
	struct kbr_share_place place = { .part.partition = topic_id ? partition : -1, .page = page };

	if (topic_id)
		memcpy(place.part.topic, topic_id, sizeof(place.part.topic));
	return place;
}

static struct rb_root *kbr_share_entry_tree(struct kbr_group *group, s64 page)
{
	return page < 0 ? &group->share->entries : &group->share->pages;
}

/* Find an entry, which may be dead. */
static struct kbr_share_entry *kbr_share_entry_at(struct kbr_group *group, const u8 *topic_id, s32 partition, s64 page)
{
	const struct kbr_share_place place = kbr_share_entry_key(topic_id, partition, page);

	return kbr_share_entry_of(rb_find(&place, kbr_share_entry_tree(group, page), kbr_share_entry_cmp));
}

struct kbr_share_entry *kbr_share_entry_find(struct kbr_group *group, const u8 topic_id[16], s32 partition)
{
	struct kbr_share_entry *entry = kbr_share_entry_at(group, topic_id, partition, -1);

	return entry && !entry->dead ? entry : NULL;
}

static struct kbr_share_entry *kbr_share_entry_next(struct rb_root *tree, const struct kbr_share_place *place)
{
	struct rb_node *node = kbr_rb_after(place, tree, kbr_share_entry_cmp);

	while (node && kbr_share_entry_of(node)->dead)
		node = rb_next(node);
	return kbr_share_entry_of(node);
}

struct kbr_share_entry *kbr_share_entry_after(struct kbr_group *group, const u8 *topic_id, s32 partition)
{
	const struct kbr_share_place place = kbr_share_entry_key(topic_id, partition, -1);

	return kbr_share_entry_next(&group->share->entries, &place);
}

struct kbr_share_entry *kbr_share_page_find(struct kbr_group *group, const struct kbr_group_part *part, s64 from)
{
	struct kbr_share_entry *page = kbr_share_entry_next(&group->share->pages,
							    &(struct kbr_share_place) { *part, from - 1 });

	return page && !kbr_group_part_cmp(part, &page->part) ? page : NULL;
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

/* Charge @bytes more of partition state to the group's offset memory. Zero or negative @bytes always succeed. */
static bool kbr_share_log_charge(struct kbr_group *group, ssize_t bytes)
{
	return (bytes <= 0 || group->loading || kbr_group_offset_fits(group)) && kbr_group_charge(group, bytes);
}

s16 kbr_share_entry_store(struct kbr_group *group, const u8 topic_id[16], s32 partition, s64 page,
			  const struct kbr_share_value *value)
{
	struct kbr_share_entry *entry = kbr_share_entry_at(group, topic_id, partition, page);
	struct kbr_share_summary sum;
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
		entry->part = kbr_share_entry_key(topic_id, partition, page).part;
		entry->page = page;
		entry->dead = true;
		INIT_LIST_HEAD(&entry->list);
		rb_add(&entry->node, kbr_share_entry_tree(group, page), kbr_share_entry_less);
	}
	if (value->state.len)
		memcpy(state, value->state.at, value->state.len);
	kvfree(entry->value.state.at);
	entry->value = *value;
	entry->value.state.at = state;
	entry->boundary = page < 0 && !kbr_share_state_check(&entry->value.state, &sum) ? sum.boundary : 0;
	group->share->entries_count += entry->dead && page < 0;
	entry->dead = false;
	kbr_share_entry_mark(group, entry);
	/*
	 * A new head makes the pages from its boundary on obsolete. Keep them while the group
	 * loads: pages are logged before their head, so a later head may still need them.
	 */
	if (page < 0 && !group->loading)
		kbr_share_pages_bury(group, &entry->part, entry->boundary, S64_MAX);
	return 0;

out_uncharge:
	kvfree(state);
	kbr_group_account(group, -more);
	return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

void kbr_share_pages_bury(struct kbr_group *group, const struct kbr_group_part *part, s64 from, s64 end)
{
	struct kbr_share_entry *page;

	while (from < end && (page = kbr_share_page_find(group, part, from)) && page->page < end) {
		from = page->page + 1;
		kbr_share_entry_bury(group, page);
		cond_resched();
	}
}

/* Note that the log's newest record for @entry has @bytes bytes, and take the entry off its list. */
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
	group->share->entries_count -= !entry->dead && entry->page < 0;
	rb_erase(&entry->node, kbr_share_entry_tree(group, entry->page));
	kbr_group_account(group, -(ssize_t)(sizeof(*entry) + entry->value.state.len));
	kvfree(entry->value.state.at);
	kfree(entry);
}

void kbr_share_entry_bury(struct kbr_group *group, struct kbr_share_entry *entry)
{
	if (entry->page < 0)
		kbr_share_pages_bury(group, &entry->part, 0, S64_MAX);
	group->share->entries_count -= !entry->dead && entry->page < 0;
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
	share->self.page = -1;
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
	while (share->entries.rb_node || share->pages.rb_node) {
		kbr_share_entry_free(group, kbr_share_entry_of(share->entries.rb_node ?: share->pages.rb_node));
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

/*
 * Sort the dirty entries so that every prefix of them is a safe state, however they have become dirty. The valid pages
 * come before the head that relies on them, and the other pages after the head that has given them up. The
 * group's tombstone stays last: a load forgets the pages in front of it, so nothing would delete those that are left.
 */
static void kbr_share_log_sort_locked(struct kbr_group *group)
{
	struct kbr_share_entry *entry, *next, *head;
	LIST_HEAD(before);
	LIST_HEAD(after);

	list_for_each_entry_safe(entry, next, &group->share->dirty, list) {
		if (entry->page < 0 && !(entry == &group->share->self && entry->dead))
			continue;
		head = kbr_share_entry_find(group, entry->part.topic, entry->part.partition);
		list_move_tail(&entry->list, head && entry->page < head->boundary ? &before : &after);
	}
	list_splice(&before, &group->share->dirty);
	list_splice_tail(&after, &group->share->dirty);
}

int kbr_share_log_write_locked(struct kbr_group *group, struct kbr_group_batch *batch)
{
	struct kbr_group_key key = { .group = group->name };
	struct kbr_share_group *share = group->share;
	struct kbr_share_entry *entry, *next;
	int bytes;

	kbr_share_log_sort_locked(group);
	list_for_each_entry_safe(entry, next, &share->dirty, list) {
		key.kind = entry == &share->self ? KBR_GROUP_RECORD_SHARE :
			   entry->page < 0 ? KBR_GROUP_RECORD_SHARE_STATE : KBR_GROUP_RECORD_SHARE_PAGE;
		key.page = entry->page;
		key.partition = entry->part.partition;
		memcpy(key.topic_id, entry->part.topic, sizeof(key.topic_id));
		kbr_share_value_encode(kbr_group_batch_value(batch), key.kind, &entry->value);
		bytes = kbr_group_batch_put_key(batch, &key, entry->dead);
		if (bytes < 0)
			return bytes;
		kbr_share_entry_logged(group, entry, bytes);
		/* The batch gets this sequence number when it is appended. */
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
		/* Write the entries of all pending appends again, not only the failed one's, to keep their order. */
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
	int err = 0;

	if (code && group->share && !group->share->self.stored && group->state == KBR_GROUP_EMPTY)
		kbr_share_log_free_locked(group);
	if (!code && group->share && !group->share->self.value.payer &&
	    group->holder != KBR_HOLDER_NONE) {
		group->share->self.value.payer = kbr_holder_id(group->holder);
		/* The record of a new group is dirty already, and stays ahead of its states. */
		if (group->share->self.stored)
			kbr_share_entry_mark(group, &group->share->self);
	}
	if (kbr_share_log_is_dirty(group)) {
		/* Keep the sequence number of a busy queue from wrapping to 0, which means "no append". */
		group->seq &= S32_MAX;
		err = kbr_group_append_locked(group, &none, KBR_GROUP_PUT_NONE, NULL);
	}
	/* Waiting for the last append suffices: if an earlier pending append fails, the last append fails too. */
	kbr_group_settle_locked(group);
	if (!code && err == -ENOSPC)
		return KBR_KAFKA_STORAGE_ERROR;
	if (code || kbr_share_log_is_dirty(group))
		return code ?: KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (wait)
		kbr_group_wait_for_append_locked(group, group->seq, wait);
	return 0;
}

/* ---- loading ---- */

int kbr_share_log_load_locked(struct kbr_group *group, const struct kbr_group_key *key, const struct kbr_record *rec)
{
	struct kbr_share_summary sum;
	struct kbr_share_entry *entry;
	struct kbr_share_value value;

	if (!rec->value) {
		entry = group->share ? kbr_share_entry_at(group, key->topic_id, key->partition, key->page) : NULL;
		if (key->kind == KBR_GROUP_RECORD_SHARE)
			kbr_share_log_free_locked(group);
		else if (entry)
			kbr_share_entry_free(group, entry);
		return 0;
	}
	if (kbr_share_value_decode(&value, key->kind, rec->value, rec->value_len) ||
	    key->partition >= KBR_TOPIC_PARTITIONS_MAX ||
	    (key->page < 0 ? kbr_share_state_check(&value.state, &sum) == -EBADMSG || sum.paged.len :
			     kbr_share_page_check(&value.state, key->page) < 0))
		return -EBADMSG;
	if (!group->share && !kbr_share_log_alloc_locked(group))
		return -ENOMEM;
	entry = &group->share->self;
	entry->stored = true;
	if (key->kind == KBR_GROUP_RECORD_SHARE)
		entry->value = value;
	else if (!kbr_share_entry_store(group, key->topic_id, key->partition, key->page, &value))
		entry = kbr_share_entry_at(group, key->topic_id, key->partition, key->page);
	else
		return -ENOMEM;
	kbr_share_entry_logged(group, entry, rec->key_len + rec->value_len + KBR_GROUP_FRAMING);
	return 0;
}

/* Delete the pages that no head relies on, which a crash has left behind. The next append writes the tombstones. */
static void kbr_share_log_sweep_locked(struct kbr_group *group)
{
	struct kbr_share_entry *page, *head;
	struct rb_node *node;

	for (node = rb_first(&group->share->pages); node; node = rb_next(node)) {
		page = kbr_share_entry_of(node);
		head = kbr_share_entry_find(group, page->part.topic, page->part.partition);
		if (!head || page->page >= head->boundary)
			kbr_share_entry_bury(group, page);
	}
}

void kbr_share_log_loaded_locked(struct kbr_group *group)
{
	/* If the log also has a consumer group's records under this name, drop the share state. */
	if (group->kind == KBR_GROUP_CONSUMER || group->members_count || group->offsets_count || group->record >= 0)
		kbr_share_log_free_locked(group);
	else if (group->share)
		group->kind = KBR_GROUP_SHARE;
	if (group->share && group->share->self.value.payer)
		kbr_group_set_holder(group, kbr_holder_of_id(group->share->self.value.payer));
	if (group->share && !group->groups->coord.parts[group->partition].partial)
		kbr_share_log_sweep_locked(group);
}

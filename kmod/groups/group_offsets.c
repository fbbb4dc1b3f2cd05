// SPDX-License-Identifier: GPL-2.0-only
/*
 * Committed offsets, in memory by topic and partition. A commit is appended to __consumer_offsets and stays pending
 * until it is on disk; only then does it become visible. Any thread that holds the group's lock completes pending
 * commits, in order.
 */
#include <linux/bsearch.h>
#include <linux/slab.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "base/clock.h"
#include "base/tree.h"
#include "broker/partition_txn.h"
#include "codec/hold.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_consumer_log.h"
#include "groups/group_expiry.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_memory.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/group_truncation.h"
#include "groups/group_txn.h"
#include "groups/share/log.h"

/* ---- entries ---- */

struct kbr_str kbr_group_entry_topic(const struct kbr_group_entry *entry)
{
	return (struct kbr_str) { .at = entry->topic->text, .len = entry->topic->len };
}

struct kbr_group_entry_key {
	struct kbr_str topic;
	s32 partition;
};

static int kbr_group_entry_order(const void *data, const struct rb_node *node)
{
	const struct kbr_group_entry *entry = rb_entry(node, struct kbr_group_entry, node);
	struct kbr_str topic = kbr_group_entry_topic(entry);
	const struct kbr_group_entry_key *key = data;

	return kbr_str_cmp(&key->topic, &topic) ?:
	       (key->partition > entry->partition) - (key->partition < entry->partition);
}

static bool kbr_group_entry_less(struct rb_node *a, const struct rb_node *b)
{
	const struct kbr_group_entry *entry = rb_entry(a, struct kbr_group_entry, node);
	const struct kbr_group_entry_key key = { kbr_group_entry_topic(entry), entry->partition };

	return kbr_group_entry_order(&key, b) < 0;
}

static bool kbr_group_is_kept_name(const struct kbr_str *topic)
{
	return topic->len > 0 && topic->at[0] == KBR_GROUP_KEPT_MARK;
}

bool kbr_group_entry_is_kept(const struct kbr_group_entry *entry)
{
	return entry->topic->text[0] == KBR_GROUP_KEPT_MARK;
}

/* Select the tree for @topic. Offsets of deleted topics are saved under hidden names, in a separate tree. */
static struct rb_root *kbr_group_root(struct kbr_group *group, const struct kbr_str *topic)
{
	return kbr_group_is_kept_name(topic) ? &group->kept : &group->offsets;
}

struct kbr_group_entry *kbr_group_entry_walk(struct kbr_group *group,
					     const struct kbr_group_entry *entry)
{
	struct rb_node *node = entry ? rb_next(&entry->node) : rb_first(&group->offsets);

	if (!node && !(entry && kbr_group_entry_is_kept(entry)))
		node = rb_first(&group->kept);
	return rb_entry_safe(node, struct kbr_group_entry, node);
}

struct kbr_group_entry *kbr_group_entry_find_in(const struct rb_root *root,
						const struct kbr_str *topic, s32 partition)
{
	const struct kbr_group_entry_key key = { *topic, partition };

	return rb_entry_safe(rb_find(&key, root, kbr_group_entry_order), struct kbr_group_entry, node);
}

struct kbr_group_entry *kbr_group_entry_find(struct kbr_group *group, const struct kbr_str *topic,
					     s32 partition)
{
	return kbr_group_entry_find_in(kbr_group_root(group, topic), topic, partition);
}

struct kbr_group_entry *kbr_group_entry_after(struct kbr_group *group, const struct kbr_str *topic,
					      s32 partition)
{
	const struct kbr_group_entry_key key = { *topic, partition };
	struct rb_node *next = kbr_rb_after(&key, kbr_group_root(group, topic), kbr_group_entry_order);

	return rb_entry_safe(next, struct kbr_group_entry, node);
}

/* Charge @bytes of offset memory. @always ignores the memory limit, for entries such as tombstones that free memory. */
static bool kbr_group_charge_for(struct kbr_group *group, size_t bytes, bool always)
{
	if (!always)
		return kbr_group_charge(group, bytes);
	kbr_group_account(group, bytes);
	return true;
}

static size_t kbr_group_text_size(u32 len)
{
	return sizeof(struct kbr_group_text) + len + 1;
}

/* Get a reference to the shared copy of a topic's name; allocate and charge the copy if there is none. */
static struct kbr_group_text *kbr_group_text_get(struct kbr_group *group,
						 const struct kbr_str *topic, bool always)
{
	struct kbr_group_entry *other = kbr_group_entry_after(group, topic, -1);
	struct kbr_group_text *text;
	struct kbr_str name;

	if (other) {
		name = kbr_group_entry_topic(other);
		if (kbr_group_str_same(&name, topic)) {
			other->topic->refs++;
			return other->topic;
		}
	}
	text = kmalloc(kbr_group_text_size(topic->len), GFP_KERNEL_ACCOUNT);
	if (!text)
		return ERR_PTR(-ENOMEM);
	if (!kbr_group_charge_for(group, kbr_group_text_size(topic->len), always)) {
		kfree(text);
		return ERR_PTR(-EDQUOT);
	}
	text->refs = 1;
	text->read = false;
	text->len = topic->len;
	memcpy(text->text, topic->at, topic->len);
	text->text[topic->len] = '\0';
	return text;
}

static void kbr_group_text_put(struct kbr_group *group, struct kbr_group_text *text)
{
	if (--text->refs)
		return;
	kbr_group_charge(group, -(ssize_t)kbr_group_text_size(text->len));
	kfree(text);
}

struct kbr_group_entry *kbr_group_entry_new(struct kbr_group *group,
					    const struct kbr_group_offset *offset, bool always)
{
	size_t len = max(offset->metadata.len, 0);
	struct kbr_group_entry *entry;
	int err;

	entry = kmalloc(struct_size(entry, metadata, len), GFP_KERNEL_ACCOUNT);
	if (!entry)
		return ERR_PTR(-ENOMEM);
	entry->topic = kbr_group_text_get(group, &offset->topic, always);
	if (IS_ERR(entry->topic)) {
		err = PTR_ERR(entry->topic);
		goto out_free;
	}
	err = -EDQUOT;
	if (!kbr_group_charge_for(group, struct_size(entry, metadata, len), always))
		goto out_text;
	INIT_LIST_HEAD(&entry->list);
	RB_CLEAR_NODE(&entry->node);
	memcpy(entry->topic_id, offset->topic_id, sizeof(entry->topic_id));
	entry->partition = offset->partition;
	entry->offset = offset->offset;
	entry->leader_epoch = offset->leader_epoch;
	entry->next_epoch = offset->next_epoch;
	entry->commit_ms = offset->commit_ms;
	entry->expire_ms = offset->expire_ms;
	entry->writer = offset->writer;
	entry->overtaken = false;
	entry->used_minute = kbr_group_minute();
	entry->record = -1;
	entry->record_bytes = 0;
	entry->metadata_len = len;
	if (len)
		memcpy(entry->metadata, offset->metadata.at, len);
	return entry;

out_text:
	kbr_group_text_put(group, entry->topic);
out_free:
	kfree(entry);
	return ERR_PTR(err);
}

static void kbr_group_entry_free(struct kbr_group *group, struct kbr_group_entry *entry)
{
	kbr_group_charge(group, -(ssize_t)struct_size(entry, metadata, entry->metadata_len));
	kbr_group_text_put(group, entry->topic);
	kfree(entry);
}

void kbr_group_entry_tell(const struct kbr_group_entry *entry, struct kbr_group_offset *to)
{
	*to = (struct kbr_group_offset) {
		.topic = kbr_group_entry_topic(entry),
		.partition = entry->partition,
		.offset = entry->offset,
		.leader_epoch = entry->leader_epoch,
		.next_epoch = entry->next_epoch,
		.metadata = { .at = entry->metadata, .len = entry->metadata_len },
		.commit_ms = entry->commit_ms,
		.expire_ms = entry->expire_ms,
		.writer = entry->writer,
	};
	memcpy(to->topic_id, entry->topic_id, sizeof(to->topic_id));
}

int kbr_group_entry_check_topic(struct kbr_group *group, const struct kbr_group_entry *entry)
{
	struct kbr_topic *topic = kbr_topic_lookup(group->groups->broker, entry->topic->text);
	bool other;
	int err;

	if (!topic)
		return -ENOENT;
	other = memchr_inv(entry->topic_id, 0, sizeof(entry->topic_id)) &&
		memcmp(entry->topic_id, topic->id, sizeof(entry->topic_id));
	/*
	 * A condemned topic was deleted by the cluster but still exists here. A different id in @entry then belongs
	 * to a newer topic of the same name, which this broker does not have yet.
	 */
	if (READ_ONCE(topic->condemned))
		err = other ? -ENOENT : -ESTALE;
	else
		err = other ? -ESTALE : 0;
	kbr_topic_put(topic);
	return err;
}

/* ---- applying completed appends ---- */

void kbr_group_live(struct kbr_group *group, s64 bytes)
{
	if (group->groups->coord.parts)
		atomic64_add(bytes, &group->groups->coord.parts[group->partition].live);
}

static void kbr_group_entry_remove(struct kbr_group *group, struct kbr_group_entry *entry)
{
	if (kbr_group_entry_is_kept(entry)) {
		rb_erase(&entry->node, &group->kept);
		atomic_dec(&group->groups->kept);
	} else {
		rb_erase(&entry->node, &group->offsets);
		group->offsets_count--;
	}
	kbr_group_live(group, -(s64)entry->record_bytes);
	kbr_group_entry_free(group, entry);
}

void kbr_group_entry_link(struct rb_root *root, struct kbr_group_entry *entry)
{
	rb_add(&entry->node, root, kbr_group_entry_less);
}

static void kbr_group_entry_insert(struct kbr_group *group, struct kbr_group_entry *entry)
{
	struct kbr_str topic = kbr_group_entry_topic(entry);
	struct rb_root *root = kbr_group_root(group, &topic);

	kbr_group_entry_link(root, entry);
	if (root == &group->kept)
		atomic_inc(&group->groups->kept);
	else
		group->offsets_count++;
	kbr_group_live(group, entry->record_bytes);
}

void kbr_group_apply_locked(struct kbr_group *group, struct kbr_group_entry *entry)
{
	struct kbr_str topic = kbr_group_entry_topic(entry);
	struct kbr_group_entry *old = kbr_group_entry_find(group, &topic, entry->partition);

	if (old && old->record > entry->record) {
		kbr_group_entry_free(group, entry);
		return;
	}
	if (old)
		kbr_group_entry_remove(group, old);
	if (entry->offset >= 0)
		kbr_group_entry_insert(group, entry);
	else
		kbr_group_entry_free(group, entry);
}

void kbr_group_apply_record_locked(struct kbr_group *group, s64 record, u32 bytes)
{
	if (group->record > record)
		return;
	kbr_group_live(group, (s64)bytes - group->record_bytes);
	group->record = bytes ? record : -1;
	group->record_bytes = bytes;
	/* A deleted group stays in the table for a while, but its successor starts afresh. */
	if (!bytes && group->kind == KBR_GROUP_NONE && !group->promised_count &&
	    list_empty(&group->pending)) {
		group->generation = 0;
		kbr_group_mem_free(group->protocol_type.at);
		group->protocol_type = (struct kbr_str) { .len = -1 };
	}
}

static void kbr_group_pending_free(struct kbr_group *group, struct kbr_group_pending *pending,
				   bool apply)
{
	struct kbr_group_entry *entry, *next;

	list_del(&pending->node);
	if (pending->txn) {
		kbr_group_txn_settle_locked(group, pending, apply);
		return;
	}
	list_for_each_entry_safe(entry, next, &pending->entries, list) {
		list_del_init(&entry->list);
		if (apply)
			kbr_group_apply_locked(group, entry);
		else
			kbr_group_entry_free(group, entry);
	}
	if (apply && pending->has_group)
		kbr_group_apply_record_locked(group, pending->group_record, pending->group_bytes);
	if (pending->has_consumer)
		kbr_consumer_settled_locked(group, pending->seq, apply);
	if (group->share)
		kbr_share_log_settled_locked(group, pending->seq, apply);
	kfree(pending);
}

struct kbr_group_pending *kbr_group_pending_locked(struct kbr_group *group, u32 seq)
{
	struct kbr_group_pending *pending;

	if (!seq || group->state == KBR_GROUP_DEAD)
		return NULL;
	list_for_each_entry(pending, &group->pending, node)
		if (pending->seq == seq)
			return pending;
	return NULL;
}

void kbr_group_settle_locked(struct kbr_group *group)
{
	struct kbr_group_pending *pending;
	struct kbr_partition *part;
	bool storing;
	int fate;

	if (list_empty(&group->pending) || group->state == KBR_GROUP_DEAD)
		return;
	part = kbr_group_log_part(group);
	while ((pending = list_first_entry_or_null(&group->pending, struct kbr_group_pending,
						   node))) {
		fate = kbr_partition_acked(part, pending->last, pending->failures);
		if (!fate)
			return;
		storing = pending->seq == group->storing;
		kbr_group_pending_free(group, pending, fate > 0);
		if (storing)
			kbr_group_stored_locked(group, fate > 0, kbr_clock_mono_ms());
	}
}

void kbr_group_forget_offsets_locked(struct kbr_group *group)
{
	struct kbr_group_pending *pending, *next;
	struct kbr_group_entry *entry;

	list_for_each_entry_safe(pending, next, &group->pending, node)
		kbr_group_pending_free(group, pending, false);
	kbr_group_txn_forget_locked(group);
	while ((entry = kbr_group_entry_walk(group, NULL)))
		kbr_group_entry_remove(group, entry);
}

/* Fill @found with the offset that readers get for @entry. Returns false if @entry is NULL. */
static bool kbr_group_entry_show(struct kbr_group *group, const struct kbr_group_entry *entry,
				 struct kbr_group_offset *found)
{
	if (!entry)
		return false;
	kbr_group_entry_tell(entry, found);
	found->offset = kbr_group_entry_offset_locked(group, entry);
	return true;
}

bool kbr_group_offset_locked(struct kbr_group *group, const struct kbr_str *topic, s32 partition,
			     struct kbr_group_offset *found)
{
	struct kbr_group_entry *entry;

	kbr_group_settle_locked(group);
	entry = kbr_group_entry_find(group, topic, partition);
	if (entry && kbr_group_entry_check_topic(group, entry) == -ESTALE)
		entry = NULL;
	if (!entry)
		entry = kbr_group_kept_locked(group, topic, partition);
	return kbr_group_entry_show(group, entry, found);
}

bool kbr_group_offset_next_locked(struct kbr_group *group, const struct kbr_str *topic,
				  s32 partition, struct kbr_group_offset *found)
{
	struct kbr_group_entry *entry;

	kbr_group_settle_locked(group);
	entry = kbr_group_entry_after(group, topic, partition);
	while (entry && kbr_group_entry_check_topic(group, entry) == -ESTALE)
		entry = rb_entry_safe(rb_next(&entry->node), struct kbr_group_entry, node);
	return kbr_group_entry_show(group, entry, found);
}

/* ---- commits ---- */

void kbr_group_free_entries_locked(struct kbr_group *group, struct list_head *entries)
{
	struct kbr_group_entry *entry, *next;

	list_for_each_entry_safe(entry, next, entries, list)
		kbr_group_entry_free(group, entry);
	INIT_LIST_HEAD(entries);
}

bool kbr_group_offset_claim(struct kbr_group_offset *offset, const struct kbr_topic *topic)
{
	if (memchr_inv(offset->topic_id, 0, sizeof(offset->topic_id)))
		return !memcmp(offset->topic_id, topic->id, sizeof(offset->topic_id));
	memcpy(offset->topic_id, topic->id, sizeof(offset->topic_id));
	return true;
}

/* Validate one offset without the group's state or lock. Returns Kafka's error. */
static s16 kbr_group_check_offset(struct kbr_group *group, struct kbr_group_offset *offset)
{
	struct kbr_broker *broker = group->groups->broker;
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic *topic;
	s16 code = KBR_KAFKA_NONE;

	if (offset->offset < 0)
		return KBR_KAFKA_INVALID_REQUEST;
	if (offset->metadata.len > (s64)READ_ONCE(broker->config.offset_metadata_max))
		return KBR_KAFKA_OFFSET_METADATA_TOO_LARGE;
	if (kbr_str_copy(&offset->topic, name, sizeof(name)))
		return KBR_KAFKA_UNKNOWN_TOPIC;
	topic = kbr_topic_unless_condemned(kbr_topic_lookup(broker, name));
	if (!topic || offset->partition < 0 ||
	    (u32)offset->partition >= kbr_topic_partitions(topic) ||
	    !kbr_group_offset_claim(offset, topic))
		code = KBR_KAFKA_UNKNOWN_TOPIC;
	else
		offset->next_epoch =
			kbr_group_next_epoch(group, kbr_topic_partition(topic, offset->partition),
					     offset->offset);
	kbr_topic_put(topic);
	return code;
}

/* Does @offset replace an entry that is at least as large? Such a commit needs extra memory only briefly. */
static bool kbr_group_replaces(struct kbr_group *group, const struct kbr_group_offset *offset)
{
	struct kbr_group_entry *old = kbr_group_entry_find(group, &offset->topic, offset->partition);

	return old && (s32)old->metadata_len >= offset->metadata.len;
}

/* A reset does not change whose offset it is, or how long it holds its records. */
static void kbr_group_inherit(struct kbr_group *group, struct kbr_group_offset *offset)
{
	struct kbr_group_entry *old = kbr_group_entry_find(group, &offset->topic, offset->partition);

	if (!old || kbr_group_is_hold(&group->name) || kbr_group_entry_check_topic(group, old))
		return;
	offset->writer = old->writer;
	if (old->expire_ms == KBR_GROUP_EXPIRE_NEVER)
		offset->expire_ms = old->expire_ms;
}

/* Allocate an entry for each of @offsets that has no error code. Returns Kafka's error. */
static s16 kbr_group_make_entries(struct kbr_group *group, struct kbr_group_offset *offsets,
				  unsigned int count, bool in_txn, struct list_head *entries)
{
	struct kbr_group_entry *entry;
	unsigned int i;

	for (i = 0; i < count; i++) {
		if (offsets[i].code)
			continue;
		if (offsets[i].reset)
			kbr_group_inherit(group, &offsets[i]);
		entry = kbr_group_offset_fits(group) ? kbr_group_entry_new(group, &offsets[i], false) :
						       ERR_PTR(-EDQUOT);
		if (PTR_ERR_OR_ZERO(entry) == -EDQUOT && kbr_group_replaces(group, &offsets[i]) &&
		    (!in_txn || kbr_group_txn_offset_fits(group)))
			entry = kbr_group_entry_new(group, &offsets[i], true);
		if (IS_ERR(entry))
			return PTR_ERR(entry) == -EDQUOT ? KBR_KAFKA_INVALID_COMMIT_OFFSET_SIZE :
							   KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		list_add_tail(&entry->list, entries);
	}
	return 0;
}

void kbr_group_set_codes(struct kbr_group_offset *offsets, unsigned int count, s16 code)
{
	unsigned int i;

	for (i = 0; i < count; i++)
		if (!offsets[i].code)
			offsets[i].code = code;
}

/* Translate the errno of a failed append into Kafka's error. */
static s16 kbr_group_append_code(int err)
{
	switch (err) {
	case -EKEYEXPIRED:
		return KBR_KAFKA_INVALID_PRODUCER_EPOCH;
	case -EUNATCH:
		return KBR_KAFKA_INVALID_TXN_STATE;
	default:
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	}
}

/*
 * Append the @offsets that have no error code. @producer is NULL outside of a transaction.
 * Returns true if there is nothing to wait for and all codes are final; see kbr_group_commit_txn()
 * for the exception.
 */
static bool kbr_group_commit_locked(struct kbr_group *group, struct kbr_group_offset *offsets,
				    unsigned int count, struct kbr_group_producer *producer,
				    struct kbr_group_wait *wait)
{
	LIST_HEAD(entries);
	s16 code;

	if (group->state == KBR_GROUP_DEAD) {
		wait->err = -ENODEV;
		code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	} else {
		code = kbr_group_make_entries(group, offsets, count, producer, &entries);
		if (code == KBR_KAFKA_COORDINATOR_NOT_AVAILABLE)
			wait->err = -ENOMEM;
	}
	if (!code && list_empty(&entries))
		return true;
	if (!code) {
		wait->err = producer ? kbr_group_append_txn_locked(group, &entries, producer, wait) :
			    kbr_group_append_locked(group, &entries, KBR_GROUP_PUT_NONE, wait);
		if (wait->err)
			code = kbr_group_append_code(wait->err);
	}
	kbr_group_free_entries_locked(group, &entries);
	if (!code)
		return false;
	if (wait->err == -ENOTCONN)
		return true;
	kbr_group_set_codes(offsets, count, code);
	return true;
}

/* Set an error code in each invalid offset. This does not take the group's lock. */
static void kbr_group_check_offsets(struct kbr_group *group, struct kbr_group_offset *offsets,
				    unsigned int count, s64 now_ms)
{
	unsigned int i;

	for (i = 0; i < count; i++) {
		offsets[i].commit_ms = now_ms;
		if (!offsets[i].code)
			offsets[i].code = kbr_group_check_offset(group, &offsets[i]);
	}
}

bool kbr_group_commit_txn(struct kbr_group *group, const struct kbr_group_id *id,
			  struct kbr_group_producer *producer, struct kbr_group_offset *offsets,
			  unsigned int count, s64 now_ms, struct kbr_group_wait *wait)
{
	struct kbr_partition *left = NULL;
	s64 now = kbr_clock_mono_ms();
	s16 code = 0;
	bool done;

	kbr_group_check_offsets(group, offsets, count, now_ms);
	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	if (id)
		code = producer ? kbr_group_txn_check_locked(group, id, now) :
				  kbr_group_check_commit_locked(group, id, now);
	if (id && !code)
		kbr_consumer_check_offsets_locked(group, id, offsets, count);
	kbr_group_set_codes(offsets, count, code);
	done = kbr_group_commit_locked(group, offsets, count, producer, wait);
	if (producer && wait->err == -EOWNERDEAD) {
		left = kbr_group_log_part(group);
		kbr_topic_get(left->topic);
	}
	kbr_group_arm_locked(group, now);
	mutex_unlock(&group->lock);
	/* Abort the transaction that an older epoch of the producer left open, so that the client's retry succeeds. */
	if (unlikely(left)) {
		kbr_partition_abort_older(left, producer->id, producer->epoch);
		kbr_topic_put(left->topic);
	}
	return done || kbr_group_commit_again(wait, offsets, count);
}

bool kbr_group_commit(struct kbr_group *group, const struct kbr_group_id *id,
		      struct kbr_group_offset *offsets, unsigned int count, s64 now_ms,
		      struct kbr_group_wait *wait)
{
	return kbr_group_commit_txn(group, id, NULL, offsets, count, now_ms, wait);
}

bool kbr_group_commit_device(struct kbr_group *group, struct kbr_group_offset *offsets,
			     unsigned int count, s64 now_ms, struct kbr_group_wait *wait)
{
	bool done;

	kbr_group_check_offsets(group, offsets, count, now_ms);
	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	done = kbr_group_commit_locked(group, offsets, count, NULL, wait);
	mutex_unlock(&group->lock);
	return done || kbr_group_commit_again(wait, offsets, count);
}

int kbr_group_wait_fate(struct kbr_group_wait *wait)
{
	int fate = kbr_partition_acked(wait->part, wait->last, wait->failures);

	if (fate) {
		mutex_lock(&wait->group->lock);
		kbr_group_settle_locked(wait->group);
		kbr_group_wake_locked(wait->group);
		mutex_unlock(&wait->group->lock);
	}
	return fate;
}

bool kbr_group_commit_again(struct kbr_group_wait *wait, struct kbr_group_offset *offsets,
			    unsigned int count)
{
	int fate = kbr_group_wait_fate(wait);

	if (!fate)
		return false;
	if (fate < 0)
		kbr_group_set_codes(offsets, count, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	return true;
}

/** struct kbr_group_doomed - the @count offsets of an OffsetDelete request, @sorted by topic */
struct kbr_group_doomed {
	struct kbr_group_offset **sorted;
	unsigned int count;
};

static int kbr_group_doomed_cmp(const void *a, const void *b)
{
	const struct kbr_group_offset * const *x = a, * const *y = b;

	return kbr_str_cmp(&(*x)->topic, &(*y)->topic);
}

/* Refuse to delete the offsets of @topic, because a member subscribes to it. */
static void kbr_group_doomed_spare(void *ctx, const struct kbr_str *topic)
{
	const struct kbr_group_offset wanted = { .topic = *topic }, *key = &wanted;
	const struct kbr_group_doomed *doomed = ctx;
	struct kbr_group_offset **at;

	at = bsearch(&key, doomed->sorted, doomed->count, sizeof(*at), kbr_group_doomed_cmp);
	if (!at || (*at)->code)
		return;
	while (at > doomed->sorted && !kbr_group_doomed_cmp(at - 1, &key))
		at--;
	for (; at < doomed->sorted + doomed->count && !kbr_group_doomed_cmp(at, &key); at++)
		(*at)->code = KBR_KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
}

bool kbr_group_delete_offsets(struct kbr_group *group, struct kbr_group_offset *offsets,
			      unsigned int count, s64 now_ms, struct kbr_group_wait *wait)
{
	struct kbr_group_doomed doomed = {};
	struct kbr_group_offset found;
	unsigned int i;
	bool done, known;

	doomed.sorted = kvmalloc_array(count, sizeof(*doomed.sorted), GFP_KERNEL);
	if (!doomed.sorted) {
		kbr_group_set_codes(offsets, count, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
		return true;
	}
	for (i = 0; i < count; i++)
		if (!offsets[i].code)
			doomed.sorted[doomed.count++] = &offsets[i];
	sort(doomed.sorted, doomed.count, sizeof(*doomed.sorted), kbr_group_doomed_cmp, NULL);
	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	known = kbr_group_each_subscribed_locked(group, kbr_group_doomed_spare, &doomed);
	kvfree(doomed.sorted);
	for (i = 0; i < count; i++) {
		struct kbr_group_offset *offset = &offsets[i];

		if (offset->code)
			continue;
		if (group->kind == KBR_GROUP_SHARE)
			offset->code = KBR_KAFKA_GROUP_ID_NOT_FOUND;
		else if (group->kind == KBR_GROUP_DEVICE ||
			 (group->members_count && !kbr_str_equal(&group->protocol_type, "consumer")))
			offset->code = KBR_KAFKA_NON_EMPTY_GROUP;
		else if (group->members_count && !known)
			offset->code = KBR_KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
		else if (!kbr_group_offset_locked(group, &offset->topic, offset->partition, &found))
			/* A missing offset is no error, but an unknown partition is. */
			offset->code = kbr_group_check_offset(group, offset);
		offset->offset = -1;
		offset->metadata.len = 0;
		offset->commit_ms = now_ms;
		offset->expire_ms = -1;
	}
	done = kbr_group_commit_locked(group, offsets, count, NULL, wait);
	mutex_unlock(&group->lock);
	return done || kbr_group_commit_again(wait, offsets, count);
}

bool kbr_group_entry_bury(struct kbr_group *group, struct list_head *entries,
			  const struct kbr_group_entry *entry)
{
	struct kbr_group_entry *grave;
	struct kbr_group_offset offset;

	kbr_group_entry_tell(entry, &offset);
	offset.offset = -1;
	offset.metadata.len = 0;
	grave = kbr_group_entry_new(group, &offset, true);
	if (IS_ERR(grave))
		return false;
	list_add_tail(&grave->list, entries);
	return true;
}

/* Add tombstones for all offsets of the group, including pending ones. Returns false on -ENOMEM. */
static bool kbr_group_bury_all(struct kbr_group *group, struct list_head *entries)
{
	struct kbr_group_pending *pending;
	struct kbr_group_entry *entry = NULL;

	while ((entry = kbr_group_entry_walk(group, entry)))
		if (!kbr_group_entry_bury(group, entries, entry))
			return false;
	list_for_each_entry(pending, &group->pending, node)
		list_for_each_entry(entry, &pending->entries, list)
			if (entry->offset >= 0 && !kbr_group_entry_bury(group, entries, entry))
				return false;
	return true;
}

bool kbr_group_delete(struct kbr_group *group, s64 now_ms, struct kbr_group_wait *wait, s16 *code)
{
	LIST_HEAD(entries);

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	*code = 0;
	if (group->kind == KBR_GROUP_CONSUMER && group->state == KBR_GROUP_EMPTY &&
	    list_empty(&group->txns))
		kbr_consumer_end_locked(group);
	if (group->kind == KBR_GROUP_SHARE && group->state == KBR_GROUP_EMPTY)
		kbr_share_log_bury_locked(group);
	if (group->state == KBR_GROUP_DEAD)
		*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	else if (group->state != KBR_GROUP_EMPTY || group->kind == KBR_GROUP_DEVICE ||
		 !list_empty(&group->txns))
		*code = KBR_KAFKA_NON_EMPTY_GROUP;
	else if (!kbr_group_bury_all(group, &entries) ||
		 kbr_group_append_locked(group, &entries, KBR_GROUP_PUT_DEAD, wait))
		*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	kbr_group_free_entries_locked(group, &entries);
	mutex_unlock(&group->lock);
	return *code || kbr_group_delete_again(wait, code);
}

bool kbr_group_delete_again(struct kbr_group_wait *wait, s16 *code)
{
	int fate = kbr_group_wait_fate(wait);

	if (fate < 0)
		*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return fate;
}

// SPDX-License-Identifier: GPL-2.0-only
/* Deleted topics and replicas, whose files stay for a time; see trash.h. */
#include <linux/ctype.h>
#include <linux/kernel.h>
#include <linux/math64.h>
#include <linux/printk.h>
#include <linux/random.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/topic.h"
#include "broker/trash.h"
#include "broker/trash_record.h"
#include "control/config_set.h"
#include "kbr_hex.h"
#include "storage/file.h"
#include "storage/log.h"

#define KBR_KEPT_PREFIX		"deleted-"
#define KBR_KEPT_MARK		"." KBR_KEPT_PREFIX
#define KBR_KEPT_SUFFIX		"-stray"
#define KBR_KEPT_DIGITS		16
/* This empty file marks a directory as a complete copy made by kbr_trash_copy(). */
#define KBR_KEPT_DIVERGED	"diverged"
/* This one marks a copy that has intact records. */
#define KBR_KEPT_PINNED		"pinned"
/* Length of the part of a directory name that follows "<topic>-<n>" */
#define KBR_KEPT_TAIL		(strlen(KBR_KEPT_MARK) + KBR_KEPT_DIGITS + strlen(KBR_KEPT_SUFFIX))
/* The trash keeps 1/100 of the file system free for other programs. */
#define KBR_TRASH_FREE_PART	100
/* Records that a start sets aside may take the disk's last space, up to this size. */
#define KBR_TRASH_TORN_MAX	(64U << 20)
/* Up to this size they may also take a part of the broker's reserve. */
#define KBR_TRASH_RESERVE_MAX	(256U << 10)
/* Limit of trash entries: one for each partition that a broker may have */
#define KBR_TRASH_COUNT_MAX	KBR_BROKER_PARTITIONS_MAX
/* This many files share one flush of the disk in kbr_trash_sync_ids(). */
#define KBR_TRASH_SYNC_MAX	64

/* ---- names ---- */

void kbr_kept_dir(const struct kbr_kept *kept, u32 index, char name[KBR_KEPT_NAME_SIZE])
{
	char tail[64];
	int len = scnprintf(tail, sizeof(tail), "-%u" KBR_KEPT_MARK "%016llx" KBR_KEPT_SUFFIX,
			    index, kept->key);

	if (kept->stray[0])
		len = scnprintf(tail, sizeof(tail), "-%u%s", index, kept->stray);
	/* A long topic name is truncated. The key keeps the directory name unique. */
	snprintf(name, KBR_KEPT_NAME_SIZE, "%.*s%s", KBR_KEPT_NAME_SIZE - 1 - len, kept->name,
		 tail);
}

/* Parse a key of 16 lowercase hex digits, as kbr_kept_dir() prints it. */
static bool kbr_kept_get_key(const char *text, u64 *key)
{
	unsigned int i;

	*key = 0;
	for (i = 0; i < KBR_KEPT_DIGITS; i++) {
		if (!isxdigit(text[i]) || isupper(text[i]))
			return false;
		*key = *key << 4 | hex_to_bin(text[i]);
	}
	return true;
}

/* Return the part of @name that follows "<topic>-<n>", and store its key or itself in @kept. */
static const char *kbr_kept_get_end(const char *name, struct kbr_kept *kept)
{
	size_t len = strlen(name), end = len - strlen(KBR_KEPT_SUFFIX);
	const char *tail;

	if (len <= strlen(KBR_KEPT_SUFFIX) || len >= KBR_KEPT_NAME_SIZE ||
	    strcmp(name + end, KBR_KEPT_SUFFIX))
		return NULL;
	tail = len > KBR_KEPT_TAIL ? name + len - KBR_KEPT_TAIL : "";
	if (str_has_prefix(tail, KBR_KEPT_MARK) &&
	    kbr_kept_get_key(tail + strlen(KBR_KEPT_MARK), &kept->key))
		return tail;
	while (end && name[end - 1] != '-')
		end--;
	tail = name + end + strcspn(name + end, ".-");
	return strscpy(kept->stray, tail, sizeof(kept->stray)) < 0 ? NULL : tail;
}

/* Parse a directory name into @kept, which must be zeroed. */
static bool kbr_kept_get_dir(const char *name, struct kbr_kept *kept)
{
	const char *tail = kbr_kept_get_end(name, kept), *dash;
	char number[12] = "";
	u32 partition;

	if (!tail || tail == name)
		return false;
	for (dash = tail - 1; dash > name && *dash != '-'; dash--)
		;
	if (dash == name || tail - dash - 1 >= sizeof(number))
		return false;
	memcpy(number, dash + 1, tail - dash - 1);
	if (!isdigit(number[0]) || (number[0] == '0' && number[1]) ||
	    kstrtou32(number, 10, &partition) || partition >= KBR_TOPIC_PARTITIONS_MAX)
		return false;
	kept->partition = partition;
	memcpy(kept->name, name, dash - name);
	return true;
}

bool kbr_trash_is_log(const char *name)
{
	struct kbr_kept *kept = kzalloc(sizeof(*kept), GFP_KERNEL);
	bool is = kept && kbr_kept_get_dir(name, kept);

	kfree(kept);
	return is;
}

bool kbr_trash_is_record(const char *name)
{
	u64 key;

	return !strncmp(name, KBR_KEPT_PREFIX, strlen(KBR_KEPT_PREFIX)) &&
	       kbr_kept_get_key(name + strlen(KBR_KEPT_PREFIX), &key);
}

/* ---- the table ---- */

static int kbr_kept_order(u64 key, s32 partition, const struct kbr_kept *kept)
{
	if (key != kept->key)
		return key < kept->key ? -1 : 1;
	return partition < kept->partition ? -1 : partition > kept->partition;
}

static bool kbr_kept_less(struct rb_node *a, const struct rb_node *b)
{
	const struct kbr_kept *kept = rb_entry(a, struct kbr_kept, node);

	return kbr_kept_order(kept->key, kept->partition, rb_entry(b, struct kbr_kept, node)) < 0;
}

static void kbr_trash_put(struct kbr_trash *trash, struct kbr_kept *kept)
{
	mutex_lock(&trash->lock);
	rb_add(&kept->node, &trash->kept, kbr_kept_less);
	WRITE_ONCE(trash->count, trash->count + 1);
	mutex_unlock(&trash->lock);
}

static void kbr_trash_take_out_locked(struct kbr_trash *trash, struct kbr_kept *kept)
{
	lockdep_assert_held(&trash->lock);
	rb_erase(&kept->node, &trash->kept);
	WRITE_ONCE(trash->count, trash->count - 1);
}

/* Return the first entry after @key and @partition, or NULL. */
static struct kbr_kept *kbr_trash_after_locked(struct kbr_trash *trash, u64 key, s32 partition)
{
	struct rb_node *node = trash->kept.rb_node;
	struct kbr_kept *kept, *found = NULL;

	lockdep_assert_held(&trash->lock);
	while (node) {
		kept = rb_entry(node, struct kbr_kept, node);
		if (kbr_kept_order(key, partition, kept) < 0) {
			found = kept;
			node = node->rb_left;
		} else {
			node = node->rb_right;
		}
	}
	return found;
}

/* Return the entry of the whole deleted topic with @key, or NULL. */
static struct kbr_kept *kbr_trash_topic_locked(struct kbr_trash *trash, u64 key)
{
	struct kbr_kept *kept = kbr_trash_after_locked(trash, key, S32_MIN);

	return kept && kept->key == key && kept->partition < 0 ? kept : NULL;
}

static void kbr_trash_set_transit_locked(struct kbr_trash *trash, const struct kbr_kept *kept)
{
	lockdep_assert_held(&trash->lock);
	if (kept)
		trash->transit = *kept;
	else
		trash->transit.name[0] = '\0';
	trash->transit.measured = false;
}

void kbr_trash_set_transit(struct kbr_broker *broker, const struct kbr_kept *kept)
{
	mutex_lock(&broker->trash.lock);
	kbr_trash_set_transit_locked(&broker->trash, kept);
	mutex_unlock(&broker->trash.lock);
}

bool kbr_trash_next(struct kbr_broker *broker, struct kbr_kept *kept)
{
	struct kbr_trash *trash = &broker->trash;
	struct kbr_kept *next, *transit = &trash->transit;

	mutex_lock(&trash->lock);
	next = kbr_trash_after_locked(trash, kept->key, kept->partition);
	if (transit->name[0] && kbr_kept_order(kept->key, kept->partition, transit) < 0 &&
	    (!next || kbr_kept_less(&transit->node, &next->node)))
		next = transit;
	if (next)
		*kept = *next;
	mutex_unlock(&trash->lock);
	return next;
}

/* Only kbr_trash_pull_dir() finds strays. */
static bool kbr_kept_matches(const struct kbr_kept *kept, const char *name, const u8 *id,
			     bool replicas)
{
	return !kept->stray[0] && (replicas || kept->partition < 0) &&
	       (!name || !strcmp(kept->name, name)) &&
	       (!id || !memcmp(kept->id, id, sizeof(kept->id)));
}

/* Return the entry that kbr_trash_pull() would take. */
static struct kbr_kept *kbr_trash_find_locked(struct kbr_trash *trash, const char *name, const u8 *id,
					      bool replicas)
{
	struct kbr_kept *kept;
	struct rb_node *node;

	lockdep_assert_held(&trash->lock);
	for (node = rb_last(&trash->kept); node; node = rb_prev(node)) {
		kept = rb_entry(node, struct kbr_kept, node);
		if (kbr_kept_matches(kept, name, id, replicas))
			return kept;
	}
	return NULL;
}

bool kbr_trash_has(struct kbr_broker *broker, const char *name, const u8 *id, bool replicas)
{
	struct kbr_trash *trash = &broker->trash;
	bool has;

	mutex_lock(&trash->lock);
	has = (trash->transit.name[0] && kbr_kept_matches(&trash->transit, name, id, replicas)) ||
	      kbr_trash_find_locked(trash, name, id, replicas);
	mutex_unlock(&trash->lock);
	return has;
}

struct kbr_kept *kbr_trash_pull(struct kbr_broker *broker, const char *name, const u8 *id,
				bool replicas)
{
	struct kbr_trash *trash = &broker->trash;
	struct kbr_kept *found;

	mutex_lock(&trash->lock);
	found = kbr_trash_find_locked(trash, name, id, replicas);
	if (found)
		kbr_trash_take_out_locked(trash, found);
	mutex_unlock(&trash->lock);
	return found;
}

struct kbr_kept *kbr_trash_pull_back(struct kbr_broker *broker, const char *name, const u8 *id)
{
	struct kbr_trash *trash = &broker->trash;
	struct kbr_kept *found;

	mutex_lock(&trash->lock);
	found = kbr_trash_find_locked(trash, name, id, false);
	if (found)
		kbr_trash_take_out_locked(trash, found);
	kbr_trash_set_transit_locked(trash, found);
	mutex_unlock(&trash->lock);
	return found;
}

struct kbr_kept *kbr_trash_pull_dir(struct kbr_broker *broker, const char *name,
				    const char *directory)
{
	struct kbr_trash *trash = &broker->trash;
	struct kbr_kept *kept, *found = NULL;
	char own[KBR_KEPT_NAME_SIZE];
	struct rb_node *node;

	mutex_lock(&trash->lock);
	for (node = rb_first(&trash->kept); node && !found; node = rb_next(node)) {
		kept = rb_entry(node, struct kbr_kept, node);
		if (kept->partition < 0 || strcmp(kept->name, name))
			continue;
		kbr_kept_dir(kept, kept->partition, own);
		if (!strcmp(own, directory))
			found = kept;
	}
	if (found)
		kbr_trash_take_out_locked(trash, found);
	mutex_unlock(&trash->lock);
	return found;
}

/* ---- remove ---- */

int kbr_trash_remove(struct kbr_broker *broker, struct kbr_kept *kept)
{
	u32 i = max(kept->partition, 0), end = kept->partition < 0 ? kept->partitions : i + 1;
	char name[KBR_KEPT_NAME_SIZE];
	int err = 0, e;

	for (; i < end; i++) {
		kbr_kept_dir(kept, i, name);
		e = kbr_log_discard_unopened(broker->dir, name);
		err = err ?: e;
		cond_resched();
	}
	/* Remove the topic's file last: without it, a start would take leftover directories for single replicas. */
	if (!err && kept->partition < 0)
		err = kbr_kept_unlink(broker, kept->key);
	/* Some file systems only free the space after the directory is synced. */
	e = kbr_dir_sync(broker->dir, "");
	if (err || e)
		pr_warn_ratelimited("%s: %s: failed to remove the files of the deleted topic or replica (%d); trying again at the next startup\n",
				    broker->name, kept->name, err ?: e);
	kfree(kept);
	return err ?: e;
}

void kbr_trash_purge_journal(struct kbr_broker *broker, const char *topic)
{
	if (!kbr_journal_renew(&broker->env.journal))
		pr_warn("%s: %s: the journal may still contain this topic's records, because a failed log needs the journal\n",
			broker->name, topic);
}

/* Free disk space: remove the oldest trash entry that has files and add its size to @bytes. False if there is none. */
static bool kbr_trash_remove_oldest(struct kbr_broker *broker, u64 *bytes)
{
	struct kbr_trash *trash = &broker->trash;
	struct kbr_kept *kept;
	struct rb_node *node;

	lockdep_assert_held(&trash->emptying);
	mutex_lock(&trash->lock);
	/* On a member of a cluster, some entries have only a name and no files. */
	for (node = rb_first(&trash->kept); node; node = rb_next(node)) {
		kept = rb_entry(node, struct kbr_kept, node);
		if (kept->logs && !kept->pinned)
			break;
	}
	kept = rb_entry_safe(node, struct kbr_kept, node);
	if (kept)
		kbr_trash_take_out_locked(trash, kept);
	mutex_unlock(&trash->lock);
	if (!kept)
		return false;
	pr_warn_ratelimited("%s: %s: removing the files of the deleted topic or replica early: the disk is full\n",
			    broker->name, kept->name);
	*bytes += kept->bytes;
	kbr_trash_remove(broker, kept);
	WRITE_ONCE(broker->env.room, broker->env.room + 1);
	return true;
}

bool kbr_trash_make_room(struct kbr_broker *broker, unsigned int room)
{
	u64 bytes = 0;
	bool made;

	mutex_lock(&broker->trash.emptying);
	made = broker->env.room != room || kbr_trash_remove_oldest(broker, &bytes);
	mutex_unlock(&broker->trash.emptying);
	return made;
}

u64 kbr_trash_spare_bytes(struct kbr_broker *broker)
{
	struct kbr_kept *kept, *next;
	u64 bytes = 0;

	mutex_lock(&broker->trash.lock);
	rbtree_postorder_for_each_entry_safe(kept, next, &broker->trash.kept, node)
		bytes += kept->pinned ? 0 : kept->bytes;
	mutex_unlock(&broker->trash.lock);
	return bytes;
}

/* Return how many bytes must be freed to leave other programs their share of the disk. */
static u64 kbr_trash_lacks(struct kbr_broker *broker)
{
	u64 total, avail;

	if (kbr_dir_stat_space(broker->dir, &total, &avail))
		return 0;
	total = div_u64(total, KBR_TRASH_FREE_PART);
	return avail < total ? total - avail : 0;
}

/*
 * Remove the oldest trash entries until 1/KBR_TRASH_FREE_PART of the disk is free. Their sizes count as free at once,
 * because a file system may release the space later. Return false if the trash ran out of entries first.
 */
static bool kbr_trash_leave_room(struct kbr_broker *broker)
{
	u64 lacks = kbr_trash_lacks(broker), removed = 0;
	bool full, some;

	do {
		mutex_lock(&broker->trash.emptying);
		full = removed < lacks && kbr_trash_lacks(broker);
		some = !full || kbr_trash_remove_oldest(broker, &removed);
		mutex_unlock(&broker->trash.emptying);
	} while (full && some && !READ_ONCE(broker->dead));
	return some;
}

s64 kbr_kept_until_ms(const struct kbr_broker *broker, const struct kbr_kept *kept)
{
	s64 keep_ms = READ_ONCE(broker->config.deleted_retention_ms), until;

	if (kept->pinned)
		return S64_MAX;
	keep_ms = keep_ms < 0 ? kept->max_ms : min(keep_ms, kept->max_ms);
	return check_add_overflow(kbr_kept_since_ms(kept), keep_ms, &until) ? S64_MAX : until;
}

/* Take out an expired entry, or the oldest if there are too many. Return NULL if none is due. */
static struct kbr_kept *kbr_trash_pull_due(struct kbr_broker *broker, s64 now_ms)
{
	struct kbr_trash *trash = &broker->trash;
	struct kbr_kept *kept, *due = NULL;
	struct rb_node *node;

	mutex_lock(&trash->lock);
	for (node = rb_first(&trash->kept); node && !due; node = rb_next(node)) {
		kept = rb_entry(node, struct kbr_kept, node);
		if (kept->pinned)
			continue;
		if (trash->count > KBR_TRASH_COUNT_MAX || now_ms >= kbr_kept_until_ms(broker, kept))
			due = kept;
	}
	if (due)
		kbr_trash_take_out_locked(trash, due);
	mutex_unlock(&trash->lock);
	return due;
}

/* Overwrite @kept with a copy of the next entry whose size is unknown. Return false if there is none. */
static bool kbr_trash_next_unmeasured(struct kbr_trash *trash, struct kbr_kept *kept)
{
	struct kbr_kept *next;

	mutex_lock(&trash->lock);
	next = kbr_trash_after_locked(trash, kept->key, kept->partition);
	while (next && next->measured)
		next = rb_entry_safe(rb_next(&next->node), struct kbr_kept, node);
	if (next)
		*kept = *next;
	mutex_unlock(&trash->lock);
	return next;
}

/* Measure the next entry after @kept whose size is unknown, as after a start. Return false if there is none. */
static bool kbr_trash_measure(struct kbr_broker *broker, struct kbr_kept *kept)
{
	struct kbr_trash *trash = &broker->trash;
	char name[KBR_KEPT_NAME_SIZE];
	struct kbr_kept *found;
	u64 bytes = 0;
	u32 i, end;

	if (!kbr_trash_next_unmeasured(trash, kept))
		return false;
	i = max(kept->partition, 0);
	end = kept->partition < 0 ? kept->partitions : i + 1;
	for (; i < end; i++) {
		kbr_kept_dir(kept, i, name);
		bytes += kbr_log_dir_bytes(broker->dir, name);
		cond_resched();
	}
	mutex_lock(&trash->lock);
	found = kbr_trash_after_locked(trash, kept->key, kept->partition - 1);
	if (found && found->key == kept->key && found->partition == kept->partition) {
		found->bytes = bytes;
		found->measured = true;
	}
	mutex_unlock(&trash->lock);
	return true;
}

static void kbr_trash_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, trash.work);
	/* The clock may have been set back since upkeep last read it. */
	s64 now_ms = min(READ_ONCE(broker->trash.now_ms), kbr_clock_now_ms());
	struct kbr_kept *kept;

	while (!READ_ONCE(broker->dead) && (kept = kbr_trash_pull_due(broker, now_ms)))
		kbr_trash_remove(broker, kept);
	/* Measure first, because kbr_trash_leave_room() adds up the sizes of the entries that it removes. */
	kept = kzalloc(sizeof(*kept), GFP_KERNEL);
	if (kept)
		kept->partition = S32_MIN;
	while (kept && !READ_ONCE(broker->dead) && kbr_trash_measure(broker, kept))
		;
	kfree(kept);
	if (!READ_ONCE(broker->dead))
		kbr_trash_leave_room(broker);
}

static void kbr_trash_look(struct kbr_broker *broker)
{
	if (READ_ONCE(broker->trash.count) && !READ_ONCE(broker->dead))
		queue_work(broker->work_wq, &broker->trash.work);
}

void kbr_trash_tidy(struct kbr_broker *broker, s64 now_ms)
{
	WRITE_ONCE(broker->trash.now_ms, now_ms);
	kbr_trash_look(broker);
}

void kbr_trash_init(struct kbr_broker *broker)
{
	struct kbr_trash *trash = &broker->trash;

	mutex_init(&trash->lock);
	mutex_init(&trash->emptying);
	trash->kept = RB_ROOT;
	trash->turn = get_random_u32();
	INIT_WORK(&trash->work, kbr_trash_work);
}

void kbr_trash_stop(struct kbr_broker *broker)
{
	cancel_work_sync(&broker->trash.work);
}

void kbr_trash_free(struct kbr_broker *broker)
{
	struct kbr_kept *kept, *next;

	rbtree_postorder_for_each_entry_safe(kept, next, &broker->trash.kept, node)
		kfree(kept);
	broker->trash.kept = RB_ROOT;
}

/* ---- keep ---- */

/* Return the topic's own limit for the time that its files may stay in the trash. */
static s64 kbr_trash_max_ms(struct kbr_topic *topic)
{
	const struct kbr_log_config *config = &topic->config.log;
	s64 retention_ms = READ_ONCE(config->retention_ms), max_ms = S64_MAX;

	down_read(&topic->broker->topics_sem);
	if (kbr_config_set_get(&topic->config_set, "file.delete.delay.ms"))
		max_ms = READ_ONCE(config->file_delete_delay_ms);
	up_read(&topic->broker->topics_sem);
	return retention_ms < 0 || !READ_ONCE(config->retain) ? max_ms : min(max_ms, retention_ms);
}

/* Allocate an entry for @partition (-1: the whole topic). Return NULL if it is not to be kept. */
static struct kbr_kept *kbr_kept_alloc(struct kbr_topic *topic, s32 partition)
{
	struct kbr_broker *broker = topic->broker;
	/* After a clock jump use the later of the old and new time, so that the entry cannot expire early. */
	s64 now_ms = max(kbr_clock_now_ms(), READ_ONCE(broker->latest_ms));
	struct kbr_kept *kept;

	kept = kzalloc(sizeof(*kept), GFP_KERNEL);
	if (!kept)
		return NULL;
	mutex_lock(&broker->trash.lock);
	kept->key = (u64)max(now_ms, 0LL) << 16 | broker->trash.turn++;
	mutex_unlock(&broker->trash.lock);
	kept->partition = partition;
	kept->partitions = partition < 0 ? kbr_topic_partitions(topic) : 0;
	kept->measured = true;
	kept->max_ms = kbr_trash_max_ms(topic);
	memcpy(kept->id, topic->id, sizeof(kept->id));
	strscpy(kept->name, topic->name, sizeof(kept->name));
	if (kbr_kept_until_ms(broker, kept) > kbr_kept_since_ms(kept))
		return kept;
	kfree(kept);
	return NULL;
}

/* Like kbr_kept_alloc(), but NULL if the disk is too full to keep anything. */
static struct kbr_kept *kbr_trash_create(struct kbr_topic *topic, s32 partition)
{
	return kbr_trash_leave_room(topic->broker) ? kbr_kept_alloc(topic, partition) : NULL;
}

/*
 * Is the log worth keeping? A log that never had a record is not, except in a deleted topic of a cluster: after an
 * undelete, a replica without its log would count as lost.
 */
static bool kbr_trash_wants(const struct kbr_partition *part, bool open, bool topic)
{
	if (!open)
		return kbr_partition_state(part) == KBR_PARTITION_FAILED;
	return kbr_log_end(&part->log) > 0 || (topic && part->replicas);
}

void kbr_trash_sync_ids(struct kbr_topic *topic)
{
	char path[KBR_PARTITION_NAME_SIZE + sizeof(KBR_LOG_METADATA_FILE)];
	unsigned int i, count = 0, partitions = kbr_topic_partitions(topic);
	struct kbr_file *files[KBR_TRASH_SYNC_MAX];
	struct kbr_dir *dir = topic->broker->dir;
	int errs[KBR_TRASH_SYNC_MAX];

	for (i = 0; i < partitions; i++) {
		snprintf(path, sizeof(path), "%s-%u/" KBR_LOG_METADATA_FILE, topic->name, i);
		count += !kbr_file_open(dir, path, 0, &files[count]);
		if (count < ARRAY_SIZE(files) && i < partitions - 1)
			continue;
		kbr_file_sync_many(dir, files, errs, count);
		while (count)
			kbr_file_close(files[--count]);
	}
}

struct kbr_kept *kbr_trash_begin(struct kbr_topic *topic)
{
	struct kbr_broker *broker = topic->broker;
	struct kbr_partition *part;
	struct kbr_kept *kept;
	unsigned int i, room;
	int err;

	for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
		if (kbr_trash_wants(part, kbr_partition_opened(part), true))
			break;
	/* A cluster member keeps an entry even without logs, so that every broker can list the deleted topics. */
	if (!part && !kbr_cluster_is_member(broker))
		return NULL;
	kept = kbr_trash_create(topic, -1);
	if (!kept)
		return NULL;
	kept->marked = true;
	do {
		room = READ_ONCE(broker->env.room);
		err = kbr_kept_write(kept, topic, false);
	} while (err == -ENOSPC && kbr_trash_make_room(broker, room));
	if (!err)
		return kept;
	if (err != -ENOSPC)
		pr_warn_ratelimited("%s: %s: cannot keep the records of the deleted topic (%d); deleting them now\n",
				    broker->name, topic->name, err);
	kfree(kept);
	return NULL;
}

void kbr_trash_cancel(struct kbr_broker *broker, struct kbr_kept *kept)
{
	/* If the unlink fails, the next start removes the file. */
	if (kept)
		kbr_kept_unlink(broker, kept->key);
	kfree(kept);
}

int kbr_trash_take(struct kbr_kept *kept, struct kbr_partition *part, bool open)
{
	char name[KBR_PARTITION_NAME_SIZE], to[KBR_KEPT_NAME_SIZE];
	struct kbr_dir *dir = part->topic->broker->dir;
	u64 bytes = 0;
	int err;

	kbr_partition_name(part, name);
	if (!kept || !kbr_trash_wants(part, open, kept->partition < 0))
		return open ? kbr_log_discard(&part->log) : kbr_log_discard_unopened(dir, name);
	kbr_kept_dir(kept, part->index, to);
	if (open) {
		bytes = kbr_log_size(&part->log);
		err = kbr_log_set_aside(&part->log, to);
		if (!kbr_log_is_flushed(&part->log))
			pr_warn_ratelimited("%s: %s: its newest records exist only in the journal; the other logs run without a journal until the next startup\n",
					    part->topic->broker->name, name);
	} else {
		err = kbr_dir_rename(dir, name, to);
		if (err == -ENOENT)
			return 0;
		kept->measured = false;
	}
	if (err)
		return err;
	kept->logs++;
	kept->bytes += bytes;
	return 0;
}

void kbr_trash_end(struct kbr_broker *broker, struct kbr_kept *kept)
{
	bool topic = kept && kept->partition < 0;

	if (!kept)
		return;
	/* Free an entry without logs, but keep its file: the next start needs it to move leftover directories. */
	if (kept->logs || (topic && kbr_cluster_is_member(broker)))
		kbr_trash_put(&broker->trash, kept);
	else
		kfree(kept);
	if (topic)
		kbr_trash_set_transit(broker, NULL);
	kbr_trash_look(broker);
}

int kbr_trash_drop(struct kbr_partition *part, bool open)
{
	struct kbr_kept *kept = NULL;
	int err;

	if (kbr_trash_wants(part, open, false))
		kept = kbr_trash_create(part->topic, part->index);
	err = kbr_trash_take(kept, part, open);
	kbr_trash_end(part->topic->broker, kept);
	return err;
}

/* Look for the file @mark in directory @name, or create it. */
static int kbr_kept_open_mark(struct kbr_dir *dir, const char *name, const char *mark,
			      unsigned int flags)
{
	char *path = kasprintf(GFP_KERNEL, "%s/%s", name, mark);
	struct kbr_file *file;
	int err = path ? kbr_file_open(dir, path, flags, &file) : -ENOMEM;

	if (!err)
		kbr_file_close(file);
	kfree(path);
	return err;
}

/* Copy about @bytes to the trash: @rest, or else the log from offset @from on. 1 copied, 0 not kept, or -errno. */
static int kbr_trash_keep_end(struct kbr_partition *part, u64 bytes, s64 from, struct kbr_log_rest *rest)
{
	bool urgent = rest && rest->bytes && bytes <= KBR_TRASH_TORN_MAX;
	bool pinned = !rest || rest->bytes;
	struct kbr_broker *broker = part->topic->broker;
	char name[KBR_KEPT_NAME_SIZE], tmp[KBR_KEPT_NAME_SIZE];
	struct kbr_kept *kept;
	u64 total, avail;
	int err;

	if (!READ_ONCE(broker->config.deleted_retention_ms) || !kbr_trash_max_ms(part->topic))
		return 0;
	if (!urgent && !kbr_dir_stat_space(broker->dir, &total, &avail) &&
	    avail < bytes + 2 * div_u64(total, KBR_TRASH_FREE_PART))
		return -ENOSPC;
	kept = kbr_kept_alloc(part->topic, part->index);
	if (!kept)
		return -ENOMEM;
	kbr_kept_dir(kept, part->index, name);
	/* A start removes "-delete" directories, as Kafka does, so a crash leaves no incomplete copy. */
	snprintf(tmp, sizeof(tmp), "%.200s-%u.%032llx-delete", kept->name, part->index, kept->key);
	err = rest ? kbr_log_copy_rest(&part->log, rest, tmp, part->topic->id) :
		     kbr_log_copy_tail(&part->log, from, tmp, part->topic->id, &broker->dead);
	if (!err && pinned)
		err = kbr_kept_open_mark(broker->dir, tmp, KBR_KEPT_PINNED, KBR_FILE_CREATE);
	err = err ?: kbr_kept_open_mark(broker->dir, tmp, KBR_KEPT_DIVERGED, KBR_FILE_CREATE) ?:
	      kbr_dir_sync(broker->dir, tmp) ?:
	      kbr_dir_rename(broker->dir, tmp, name) ?: kbr_dir_sync(broker->dir, "");
	if (err) {
		kbr_log_discard_unopened(broker->dir, tmp);
		kbr_trash_remove(broker, kept);
		return err;
	}
	kept->logs = 1;
	kept->bytes = kbr_log_dir_bytes(broker->dir, name);
	kept->diverged = true;
	kept->pinned = pinned;
	kbr_trash_put(&broker->trash, kept);
	return 1;
}

int kbr_trash_copy(struct kbr_partition *part, s64 from)
{
	int ret = kbr_trash_keep_end(part, kbr_log_bytes_from(&part->log, from), from, NULL);

	if (ret > 0)
		kbr_trash_look(part->topic->broker);
	return ret;
}

int kbr_trash_copy_rest(struct kbr_partition *part, struct kbr_log_rest *rest)
{
	const char *broker = part->topic->broker->name, *log = part->log.name;
	s64 at = rest->from.offset, first = rest->first, last = rest->last;
	u64 bytes = rest->bytes + rest->damaged;
	bool intact = rest->bytes, full;
	/* A copy counts the bytes again, so one that fails leaves too few in @rest. */
	struct kbr_log_rest retry = *rest;
	int ret;

	if (READ_ONCE(part->topic->broker->give_up))
		return -ECANCELED;
	ret = kbr_trash_keep_end(part, bytes, 0, rest);
	if (ret == -ENOSPC && intact && bytes <= KBR_TRASH_RESERVE_MAX &&
	    kbr_reserve_yield(part->topic->broker))
		ret = kbr_trash_keep_end(part, bytes, 0, &retry);
	full = ret == -ENOSPC || ret == -EDQUOT;
	/* Without an intact batch, a full disk is no reason to stop the partition. */
	if (!intact && (ret >= 0 || full)) {
		pr_warn("%s: %s: the last batch, at offset %lld, is incomplete or corrupt; %s\n",
			broker, log, at, ret > 0 ? "set it aside" : "removed it");
		if (part->topic->replication_factor == 1)
			kbr_partition_note_loss(part, at);
		return 0;
	}
	if (full) {
		pr_warn("%s: %s: no space to set aside records %lld to %lld after the corruption at offset %lld; free %llu MiB and 2 percent of the disk, or set the topic's file.delete.delay.ms to 0 to discard them, and restart the broker\n",
			broker, log, first, last, at, (bytes >> 20) + 1);
		return ret;
	}
	if (ret > 0)
		pr_warn("%s: %s: truncated the log at the corruption at offset %lld, before records %lld to %lld, which may have been acknowledged; set them aside\n",
			broker, log, at, first, last);
	else if (!ret)
		pr_warn("%s: %s: truncated the log at the corruption at offset %lld, before records %lld to %lld, which may have been acknowledged; removed them, since deleted records are not kept\n",
			broker, log, at, first, last);
	return min(ret, 0);
}

int kbr_trash_clear_way(struct kbr_partition *part)
{
	char name[KBR_PARTITION_NAME_SIZE], to[KBR_KEPT_NAME_SIZE];
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_kept *kept = kbr_trash_create(part->topic, part->index);
	int err;

	kbr_partition_name(part, name);
	if (!kept)
		return kbr_log_discard_unopened(broker->dir, name);
	/* The directory may belong to an earlier topic of the same name, so read its id. */
	kbr_log_read_topic_id(broker->dir, name, kept->id);
	kbr_kept_dir(kept, part->index, to);
	err = kbr_dir_rename(broker->dir, name, to);
	kept->logs = !err;
	kept->measured = false;
	kbr_trash_end(broker, kept);
	return err;
}

/* ---- found at a start ---- */

void kbr_trash_found_record(struct kbr_broker *broker, const char *name)
{
	struct kbr_kept_record *record = kzalloc(sizeof(*record), GFP_KERNEL);
	struct kbr_kept *kept = kzalloc(sizeof(*kept), GFP_KERNEL);
	int err = record && kept ? 0 : -ENOMEM;

	if (!err && name[strlen(KBR_KEPT_PREFIX) + KBR_KEPT_DIGITS]) {
		/* This is a temporary file that a crash left before its rename. */
		kbr_dir_unlink(broker->dir, name);
		goto free;
	}
	if (!err) {
		kbr_kept_get_key(name + strlen(KBR_KEPT_PREFIX), &kept->key);
		err = kbr_kept_read(broker, kept->key, record);
	}
	if (!err) {
		kept->partition = -1;
		kept->partitions = record->topic.partitions;
		kept->max_ms = record->max_ms;
		kept->marked = record->marked;
		memcpy(kept->id, record->topic.id, sizeof(kept->id));
		strscpy(kept->name, record->name, sizeof(kept->name));
		kbr_trash_put(&broker->trash, kept);
		kept = NULL;
	} else {
		pr_warn("%s: cannot read %s, which describes a deleted topic (%d)\n", broker->name,
			name, err);
	}
	if (record)
		kbr_kept_record_free(record);
free:
	kfree(record);
	kfree(kept);
}

void kbr_trash_found_log(struct kbr_broker *broker, const char *name)
{
	struct kbr_kept *kept = kzalloc(sizeof(*kept), GFP_KERNEL), *topic, *known;
	struct kbr_topic *live;

	if (!kept || !kbr_kept_get_dir(name, kept))
		goto free;
	mutex_lock(&broker->trash.lock);
	/* A stray directory's name has no time. */
	if (kept->stray[0])
		kept->key = broker->trash.turn++ % U16_MAX + 1;
	topic = kbr_trash_topic_locked(&broker->trash, kept->key);
	if (topic)
		topic->logs++;
	/* The entry may exist already, if recovery created it during this start. */
	known = kbr_trash_after_locked(&broker->trash, kept->key, kept->partition - 1);
	if (known && kbr_kept_order(kept->key, kept->partition, known))
		known = NULL;
	mutex_unlock(&broker->trash.lock);
	if (topic || known)
		goto free;
	kept->logs = 1;
	kept->max_ms = S64_MAX;
	kept->diverged = !kbr_kept_open_mark(broker->dir, name, KBR_KEPT_DIVERGED, KBR_FILE_RDONLY);
	/* A stray or diverged copy counts as pinned even if it was stored without that mark. */
	kept->pinned = kept->stray[0] || (kept->diverged && kbr_log_dir_bytes(broker->dir, name)) ||
		       !kbr_kept_open_mark(broker->dir, name, KBR_KEPT_PINNED, KBR_FILE_RDONLY);
	kbr_log_read_topic_id(broker->dir, name, kept->id);
	live = kept->pinned ? NULL : kbr_topic_lookup(broker, kept->name);
	if (live)
		kept->max_ms = kbr_trash_max_ms(live);
	kbr_topic_put(live);
	kbr_trash_put(&broker->trash, kept);
	return;
free:
	kfree(kept);
}

bool kbr_trash_adopt(struct kbr_broker *broker, const char *name, u32 partition, const u8 id[16])
{
	struct kbr_trash *trash = &broker->trash;
	char to[KBR_KEPT_NAME_SIZE];
	struct kbr_kept *kept, *found = NULL;
	struct rb_node *node;

	mutex_lock(&trash->lock);
	for (node = rb_last(&trash->kept); node && !found; node = rb_prev(node)) {
		kept = rb_entry(node, struct kbr_kept, node);
		if (kept->partition < 0 && partition < kept->partitions &&
		    !memcmp(kept->id, id, sizeof(kept->id)))
			found = kept;
	}
	mutex_unlock(&trash->lock);
	/* The entry stays valid without the lock, because nothing is removed from the trash while the broker starts. */
	if (!found)
		return false;
	kbr_kept_dir(found, partition, to);
	if (kbr_dir_rename(broker->dir, name, to))
		return false;
	found->logs++;
	return true;
}

void kbr_trash_found_all(struct kbr_broker *broker)
{
	struct kbr_trash *trash = &broker->trash;
	struct rb_node *node, *next;
	struct kbr_kept *kept;

	for (node = rb_first(&trash->kept); node; node = next) {
		next = rb_next(node);
		kept = rb_entry(node, struct kbr_kept, node);
		if (kept->logs || kbr_cluster_is_member(broker))
			continue;
		mutex_lock(&trash->lock);
		kbr_trash_take_out_locked(trash, kept);
		mutex_unlock(&trash->lock);
		kbr_trash_cancel(broker, kept);
	}
}

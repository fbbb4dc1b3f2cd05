// SPDX-License-Identifier: GPL-2.0-only
/* The reserve for a full disk; see disk_reserve.h. */
#include <linux/mm.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/sizes.h>

#include "broker/broker.h"
#include "broker/disk_reserve.h"
#include "broker/partition.h"
#include "broker/topic.h"
#include "storage/file.h"

#define KBR_RESERVE_BYTES	(1u << 20)
/* Size of the reserve after a clean stop has used its share */
#define KBR_RESERVE_BYTES_MIN	(KBR_RESERVE_BYTES / 2)
/* The additional part for the records of groups */
#define KBR_RESERVE_GROUP_BYTES	(4u << 20)
/* The reserve is only recreated if this much space remains free afterwards. */
#define KBR_RESERVE_MARGIN	(4u << 20)

/* Let @file grow by zeros to @size, because only that reserves the blocks on every file system. */
static void kbr_reserve_grow(struct kbr_file *file, u32 size)
{
	void *zeroes = kvzalloc(SZ_64K, GFP_KERNEL);
	loff_t had = kbr_file_size(file), pos;
	int err = zeroes ? 0 : -ENOMEM;

	for (pos = had; pos < size && !err; pos += SZ_64K)
		err = kbr_file_write(file, zeroes, min_t(u32, size - pos, SZ_64K), pos);
	if (err || kbr_file_sync(file))
		kbr_file_truncate(file, had);
	kvfree(zeroes);
}

void kbr_reserve_make(struct kbr_broker *broker)
{
	u32 wanted = KBR_RESERVE_BYTES + (broker->small_reserve ? 0 : KBR_RESERVE_GROUP_BYTES);
	struct kbr_file *file;
	u64 total, avail;
	loff_t size = 0;
	bool room;

	if (READ_ONCE(broker->reserve) >= wanted)
		return;
	mutex_lock(&broker->trash.emptying);
	room = !kbr_dir_stat_space(broker->dir, &total, &avail) && avail >= KBR_RESERVE_BYTES + KBR_RESERVE_MARGIN;
	if (!kbr_file_open(broker->dir, KBR_RESERVE_FILE, room ? KBR_FILE_CREATE : KBR_FILE_RDONLY, &file)) {
		if (room && kbr_file_size(file) < wanted)
			kbr_reserve_grow(file, min_t(u64, wanted, kbr_file_size(file) + avail - KBR_RESERVE_MARGIN));
		size = min_t(loff_t, kbr_file_size(file), KBR_RESERVE_BYTES + KBR_RESERVE_GROUP_BYTES);
		kbr_file_close(file);
	}
	WRITE_ONCE(broker->reserve, size >= KBR_RESERVE_BYTES_MIN ? size : 0);
	mutex_unlock(&broker->trash.emptying);
}

/* Some file systems only release the space once the truncation is on disk. */
static bool kbr_reserve_shrink(struct kbr_file *file, u32 size)
{
	return kbr_file_size(file) > size && !kbr_file_truncate(file, size) && !kbr_file_sync(file);
}

/* Free up to @bytes of the reserve, but leave at least @keep. Returns false if nothing was freed. */
static bool kbr_reserve_free(struct kbr_broker *broker, u32 bytes, u32 keep)
{
	struct kbr_file *file;
	bool freed = false;
	u32 size;

	mutex_lock(&broker->trash.emptying);
	size = READ_ONCE(broker->reserve);
	if (size > keep && !kbr_file_open(broker->dir, KBR_RESERVE_FILE, 0, &file)) {
		size -= min(bytes, size - keep);
		freed = kbr_reserve_shrink(file, size);
		kbr_file_close(file);
		WRITE_ONCE(broker->reserve, size);
	}
	mutex_unlock(&broker->trash.emptying);
	return freed;
}

bool kbr_reserve_lend(struct kbr_broker *broker, u32 bytes)
{
	return kbr_reserve_free(broker, bytes, KBR_RESERVE_BYTES);
}

bool kbr_reserve_retry(struct kbr_broker *broker, const char *topic, int err)
{
	return err == -ENOSPC && !strcmp(topic, KBR_OFFSETS_TOPIC) &&
	       kbr_reserve_lend(broker, SZ_64K);
}

int kbr_reserve_append(struct kbr_partition *part, struct kbr_append *append)
{
	u32 bytes = round_up(append->len, SZ_4K);
	int err = -ENOSPC;

	if (strcmp(part->topic->name, KBR_OFFSETS_TOPIC))
		return err;
	/* Free only what the append needs, because producers would take the rest. */
	append->privileged = true;
	for (; err == -ENOSPC && kbr_reserve_lend(part->topic->broker, bytes); bytes *= 2)
		err = kbr_log_append(&part->log, append, false);
	return err;
}

void kbr_reserve_ease_stop(struct kbr_broker *broker)
{
	u64 total, avail;

	if (READ_ONCE(broker->reserve) && !kbr_dir_stat_space(broker->dir, &total, &avail) &&
	    avail < KBR_RESERVE_BYTES_MIN)
		kbr_reserve_free(broker, KBR_RESERVE_BYTES - KBR_RESERVE_BYTES_MIN, KBR_RESERVE_BYTES_MIN);
}

static bool kbr_reserve_cut(struct kbr_broker *broker, u32 size)
{
	struct kbr_file *file;
	bool freed;

	if (kbr_file_open(broker->dir, KBR_RESERVE_FILE, 0, &file))
		return false;
	freed = kbr_reserve_shrink(file, size);
	kbr_file_close(file);
	return freed;
}

bool kbr_reserve_ease_replay(struct kbr_broker *broker)
{
	return kbr_reserve_cut(broker, KBR_RESERVE_BYTES_MIN);
}

/* Truncate first: a worker's close is deferred, and an unlinked file keeps its space until then. */
static bool kbr_reserve_remove(struct kbr_broker *broker)
{
	kbr_reserve_cut(broker, 0);
	return !kbr_dir_unlink(broker->dir, KBR_RESERVE_FILE) && !kbr_dir_sync(broker->dir, "");
}

bool kbr_reserve_spend(struct kbr_broker *broker)
{
	/* Remove the files of deleted topics before giving up the reserve. */
	if (kbr_trash_make_room(broker, READ_ONCE(broker->env.room)))
		return true;
	if (!READ_ONCE(broker->reserve))
		return false;
	WRITE_ONCE(broker->reserve, 0);
	pr_warn_ratelimited("%s: the disk is full; using the reserve for retention and metadata\n",
			    broker->name);
	return kbr_reserve_remove(broker);
}

bool kbr_reserve_yield(struct kbr_broker *broker)
{
	return !READ_ONCE(broker->reserve) && kbr_reserve_remove(broker);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * The offset checkpoints of a broker. They are read into a table when
 * the broker starts, and written from its partitions. storage/checkpoint.c has
 * the file format.
 *
 * kbr_broker_write_checkpoints() first makes the indexes of all changed logs durable.
 * kbr_broker_save_offsets() skips that step: it is enough, and cheaper, if one offset has
 * to be on the disk.
 *
 * Clients remember the leader epoch of a partition and refuse an older one. In a cluster the controller stores the
 * epochs. A standalone broker saves the highest epoch that any of its partitions ever had, because the logs only record
 * epochs in which records were appended and synced.
 */
#include <linux/bsearch.h>
#include <linux/slab.h>
#include <linux/sort.h>
#include <linux/srcu.h>
#include <linux/stringhash.h>

#include "broker/broker.h"
#include "broker/broker_checkpoint.h"
#include "broker/disk_reserve.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "broker/topic.h"
#include "codec/crc32c.h"
#include "storage/checkpoint.h"

/* One entry of a checkpoint file. Each has its own copy of the topic name, as the table only lives during the start. */
struct kbr_offset_row {
	char *topic;
	u32 partition;
	s64 offset;
};

/*
 * The last entry has the CRC-32C of the entries' lines before it. It names a partition that does
 * not exist, so Kafka ignores it, and drops it when it writes the file.
 */
#define KBR_OFFSET_SUM_PARTITION	1
/* Another such entry counts the writes of the log starts, to tell the newer of their two files. */
#define KBR_OFFSET_SERIAL_PARTITION	2
/* Among the log starts, a tiered partition has its floor in a second entry, with this added. */
#define KBR_OFFSET_FLOOR_PARTITION	1000000000

struct kbr_offset_table {
	u32 crc;
	bool summed;
	unsigned int count;
	unsigned int size;
	struct kbr_offset_row *rows;
};

static int kbr_offset_row_order(const void *a, const void *b)
{
	const struct kbr_offset_row *left = a, *right = b;
	int order = strcmp(left->topic, right->topic);

	return order ?: (int)(left->partition > right->partition) -
			(int)(left->partition < right->partition);
}

static u32 kbr_offset_entry_crc(u32 crc, const struct kbr_offset_entry *ent)
{
	char tail[40];
	int len = scnprintf(tail, sizeof(tail), " %u %lld\n", ent->partition, ent->offset);

	return kbr_crc32c(kbr_crc32c(crc, ent->topic, strlen(ent->topic)), tail, len);
}

bool kbr_offset_table_is_summed(const struct kbr_offset_table *table)
{
	return table->summed;
}

static int kbr_offset_table_add(void *arg, const struct kbr_offset_entry *ent)
{
	struct kbr_offset_table *table = arg;
	struct kbr_offset_row *row;

	/* The metadata log's own entry is the first, so a later one is the checksum. */
	table->summed = table->count && !strcmp(ent->topic, KBR_METADATA_TOPIC) &&
			ent->partition != KBR_OFFSET_SERIAL_PARTITION;
	if (table->summed)
		return ent->offset == table->crc ? 0 : -EBADMSG;
	table->crc = kbr_offset_entry_crc(table->crc, ent);
	if (table->count == table->size) {
		unsigned int size = max(64u, table->size * 2);
		struct kbr_offset_row *rows = kvmalloc_array(size, sizeof(*rows), GFP_KERNEL);

		if (!rows)
			return -ENOMEM;
		if (table->count)
			memcpy(rows, table->rows, table->count * sizeof(*rows));
		kvfree(table->rows);
		table->rows = rows;
		table->size = size;
	}
	row = &table->rows[table->count];
	row->topic = kstrdup(ent->topic, GFP_KERNEL);
	if (!row->topic)
		return -ENOMEM;
	row->partition = ent->partition;
	row->offset = ent->offset;
	table->count++;
	return 0;
}

bool kbr_offset_table_is_empty(const struct kbr_offset_table *table)
{
	return !table || !table->count;
}

void kbr_offset_table_free(struct kbr_offset_table *table)
{
	unsigned int i;

	if (!table)
		return;
	for (i = 0; i < table->count; i++)
		kfree(table->rows[i].topic);
	kvfree(table->rows);
	kfree(table);
}

/**
 * kbr_offset_table_read() - read a checkpoint
 * @dir: broker directory
 * @path: checkpoint
 * @out: result; kbr_offset_table_free() it
 *
 * A file that is missing or damaged gives an empty table: recovery then has to scan more of each log. Return: 0;
 * -ENOMEM; -EBADMSG the file is there but unusable, and @out is such an empty table.
 */
int kbr_offset_table_read(struct kbr_dir *dir, const char *path, struct kbr_offset_table **out)
{
	struct kbr_offset_table *table = kzalloc(sizeof(*table), GFP_KERNEL);
	unsigned int i;
	int err;

	if (!table)
		return -ENOMEM;
	err = kbr_checkpoint_read_offsets(dir, path, kbr_offset_table_add, table);
	if (err == -ENOMEM) {
		kbr_offset_table_free(table);
		return err;
	}
	if (err) {
		for (i = 0; i < table->count; i++)
			kfree(table->rows[i].topic);
		table->count = 0;
		table->summed = false;
	}
	if (table->count)
		sort(table->rows, table->count, sizeof(*table->rows), kbr_offset_row_order, NULL);
	*out = table;
	return err && err != -ENOENT ? -EBADMSG : 0;
}

static const struct kbr_offset_row *kbr_offset_table_row(const struct kbr_offset_table *table,
							 const char *topic, u32 partition)
{
	struct kbr_offset_row key = { .topic = (char *)topic, .partition = partition };

	if (kbr_offset_table_is_empty(table))
		return NULL;
	return bsearch(&key, table->rows, table->count, sizeof(key), kbr_offset_row_order);
}

/* A readable file lists at least the metadata log, so an empty table means that the file could not be read. */
bool kbr_offset_table_lacks(const struct kbr_offset_table *table, const char *topic, u32 partition)
{
	return !kbr_offset_table_is_empty(table) && !kbr_offset_table_row(table, topic, partition);
}

s64 kbr_offset_table_find(const struct kbr_offset_table *table, const char *topic, u32 partition)
{
	const struct kbr_offset_row *row = kbr_offset_table_row(table, topic, partition);

	return row ? max(row->offset, 0LL) : 0;
}

s64 kbr_offset_table_floor(const struct kbr_offset_table *table, const char *topic, u32 partition)
{
	const struct kbr_offset_row *row;

	row = kbr_offset_table_row(table, topic, partition + KBR_OFFSET_FLOOR_PARTITION);
	return row ? row->offset : -1;
}

s64 kbr_offset_table_serial(const struct kbr_offset_table *table)
{
	return kbr_offset_table_find(table, KBR_METADATA_TOPIC, KBR_OFFSET_SERIAL_PARTITION);
}

/* ---- write ---- */

/* A walk over all partitions, the metadata log first */
struct kbr_offset_walk {
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	unsigned int index;
	bool begun;
	bool ended;
	bool floors;	/* each partition has a second entry, for its floor */
	bool at_floor;
	u32 crc;
	u32 logs_crc;	/* without the serial number */
	s64 serial;	/* 0: the file gets none, or has it already */
	s64 (*offset)(struct kbr_partition *part);
	s64 (*of_log)(struct kbr_log *log);
};

/* Has @part no log to checkpoint? An earlier replica's offsets must not apply to a new copy. */
static bool kbr_offset_is_void(const struct kbr_partition *part)
{
	switch (kbr_partition_state(part)) {
	case KBR_PARTITION_OFFLINE:
	case KBR_PARTITION_REMOTE:
		return true;
	default:
		return false;
	}
}

/* The floor to checkpoint, or -1 if the partition is not tiered, or has lost its floor */
static s64 kbr_offset_floor(struct kbr_partition *part)
{
	struct kbr_log *log = &part->log;

	if (kbr_offset_is_void(part))
		return -1;
	if (READ_ONCE(log->tier.active))
		return READ_ONCE(log->tier.floor) < 0 ? -1 : kbr_log_floor(log);
	return READ_ONCE(part->topic->config.log.tiered) ? kbr_log_floor(log) : -1;
}

static int kbr_offset_walk_next(struct kbr_offset_walk *walk, struct kbr_offset_entry *ent)
{
	struct kbr_partition *part;

	if (!walk->begun) {
		walk->begun = true;
		walk->topic = kbr_topic_next(walk->broker, NULL);
		if (walk->broker->metadata_log) {
			ent->topic = KBR_METADATA_TOPIC;
			ent->partition = 0;
			ent->offset = walk->of_log(walk->broker->metadata_log);
			return 1;
		}
	}
	while (walk->topic) {
		part = kbr_topic_partition(walk->topic, walk->index);
		if (!part || READ_ONCE(walk->topic->state) >= KBR_TOPIC_DELETING) {
			walk->topic = kbr_topic_walk_next(walk->broker, walk->topic);
			walk->index = 0;
			walk->at_floor = false;
			continue;
		}
		ent->topic = walk->topic->name;
		ent->partition = part->index + (walk->at_floor ? KBR_OFFSET_FLOOR_PARTITION : 0);
		ent->offset = walk->at_floor ? kbr_offset_floor(part) : walk->offset(part);
		walk->at_floor = walk->floors && !walk->at_floor;
		walk->index += !walk->at_floor;
		if (ent->offset >= 0)
			return 1;
	}
	return 0;
}

static int kbr_offset_walk_summed(void *arg, struct kbr_offset_entry *ent)
{
	struct kbr_offset_walk *walk = arg;

	if (walk->ended)
		return 0;
	if (kbr_offset_walk_next(walk, ent)) {
		walk->crc = kbr_offset_entry_crc(walk->crc, ent);
		walk->logs_crc = walk->crc;
		return 1;
	}
	ent->topic = KBR_METADATA_TOPIC;
	ent->partition = walk->serial ? KBR_OFFSET_SERIAL_PARTITION : KBR_OFFSET_SUM_PARTITION;
	ent->offset = walk->serial ?: walk->crc;
	walk->ended = !walk->serial;
	walk->serial = 0;
	walk->crc = kbr_offset_entry_crc(walk->crc, ent);
	return 1;
}

static int kbr_offsets_write(struct kbr_broker *broker, const char *path,
			     s64 (*offset)(struct kbr_partition *part),
			     s64 (*of_log)(struct kbr_log *log))
{
	struct kbr_offset_walk walk = {
		.broker = broker,
		.offset = offset,
		.of_log = of_log,
	};
	int err = kbr_checkpoint_write_offsets(broker->dir, path, kbr_offset_walk_summed, &walk);

	kbr_topic_put(walk.topic);
	return err;
}

struct kbr_starts_digest {
	u32 logs_crc;
	s64 serial;
};

static int kbr_starts_digest_add(void *arg, const struct kbr_offset_entry *ent)
{
	struct kbr_starts_digest *digest = arg;

	if (!ent->partition || strcmp(ent->topic, KBR_METADATA_TOPIC))
		digest->logs_crc = kbr_offset_entry_crc(digest->logs_crc, ent);
	else if (ent->partition == KBR_OFFSET_SERIAL_PARTITION)
		digest->serial = clamp(ent->offset, 0LL, S64_MAX - 1);
	return 0;
}

/* The logs do not show which of their records were deleted, so this checkpoint has a copy. */
static int kbr_starts_write(struct kbr_broker *broker, s64 (*offset)(struct kbr_partition *part),
			    s64 (*of_log)(struct kbr_log *log))
{
	struct kbr_offset_walk walk = {
		.broker = broker, .offset = offset, .of_log = of_log, .floors = true,
	};
	struct kbr_starts_digest old = {}, copy = {};
	struct kbr_dir *dir = broker->dir;
	bool has_copy;
	int err;

	kbr_checkpoint_read_offsets(dir, KBR_START_CHECKPOINT, kbr_starts_digest_add, &old);
	has_copy = !kbr_checkpoint_read_offsets(dir, KBR_START_COPY, kbr_starts_digest_add, &copy);
	walk.serial = max(old.serial, copy.serial) + 1;
	err = kbr_checkpoint_write_offsets(dir, KBR_START_CHECKPOINT, kbr_offset_walk_summed,
					   &walk);
	kbr_topic_put(walk.topic);
	if (err || (has_copy && copy.logs_crc == walk.logs_crc))
		return err;
	if (!kbr_checkpoint_copy(dir, KBR_START_CHECKPOINT, KBR_START_COPY))
		return 0;
	/* A full disk does without the copy, but an outdated one must not stay. */
	err = kbr_dir_unlink(dir, KBR_START_COPY) ?: kbr_dir_sync(dir, "");
	return err == -ENOENT ? 0 : err;
}

/* Make the indexes of all changed logs durable, so that their recovery points rise. */
static void kbr_offsets_sync(struct kbr_broker *broker)
{
	struct kbr_log *logs[KBR_CHECKPOINT_LOGS_MAX];
	unsigned int i, count = 0;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int idx;

	if (broker->metadata_log)
		kbr_log_checkpoint(broker->metadata_log);
	/* Logs that were open in this I/O section stay open until it ends. */
	idx = srcu_read_lock(&broker->io);
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
			if (!kbr_partition_opened(part) || kbr_topic_gone(topic) ||
			    !kbr_log_needs_checkpoint(&part->log))
				continue;
			logs[count++] = &part->log;
			if (count < ARRAY_SIZE(logs))
				continue;
			kbr_log_checkpoint_many(logs, count);
			count = 0;
			srcu_read_unlock(&broker->io, idx);
			idx = srcu_read_lock(&broker->io);
		}
		cond_resched();
	}
	kbr_log_checkpoint_many(logs, count);
	srcu_read_unlock(&broker->io, idx);
}

/*
 * Return the log start to checkpoint, or -1 to omit it: as in Kafka, only starts that delete-records or retention moved
 * are listed. If @point is set, this function also samples the recovery point, before the log start. Otherwise the log
 * start could advance between the writes of the two files, and the recovery point would vouch for records that were
 * never synced.
 */
static s64 kbr_offset_note_start(struct kbr_partition *part, bool point)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 start = -1;
	int idx;

	/* The SRCU section keeps a new log from replacing this one while its offsets are sampled. */
	idx = srcu_read_lock(&broker->io);
	if (!kbr_offset_is_void(part)) {
		if (point)
			kbr_log_note_checkpoint(&part->log);
		start = kbr_log_start_checkpoint(&part->log);
		part->log.start_noted = start;
	}
	srcu_read_unlock(&broker->io, idx);
	return start > 0 ? start : -1;
}

static s64 kbr_offset_start(struct kbr_partition *part)
{
	return kbr_offset_note_start(part, true);
}

static s64 kbr_offset_start_alone(struct kbr_partition *part)
{
	return kbr_offset_note_start(part, false);
}

/*
 * A log that is closed or failed to open keeps its recovery point, or the next start would mistake damage for a torn
 * tail.
 */
static s64 kbr_offset_recovery(struct kbr_partition *part)
{
	return kbr_offset_is_void(part) ? -1 : part->log.checkpoint_noted;
}

static s64 kbr_offset_hw(struct kbr_partition *part)
{
	/* Read checkpoint_max before the high watermark: a truncation lowers the watermark, then resets the cap. */
	s64 most = smp_load_acquire(&part->log.checkpoint_max);	/* pairs with kbr_log_limit_checkpoint() */

	/* A missing log stays listed, so that the next start also notices that it is missing. */
	if (kbr_offset_is_void(part))
		return part->replicas && READ_ONCE(part->replicas->absent) ? 0 : -1;
	/* Records that are appended after a truncation are not committed yet. */
	part->hw_noted = min(kbr_partition_hw(part), most);
	return part->hw_noted;
}

static s64 kbr_offset_log_start(struct kbr_log *log)
{
	kbr_log_note_checkpoint(log);
	return kbr_log_start(log);
}

static s64 kbr_offset_log_start_alone(struct kbr_log *log)
{
	return kbr_log_start(log);
}

static s64 kbr_offset_log_recovery(struct kbr_log *log)
{
	return log->checkpoint_noted;
}

static s64 kbr_offset_log_synced(struct kbr_log *log)
{
	return kbr_log_synced(log);
}

static s64 kbr_offset_cleaned(struct kbr_partition *part)
{
	s64 offset = kbr_offset_is_void(part) ? 0 : kbr_log_note_cleaned(&part->log);

	return offset > 0 ? offset : -1;
}

static s64 kbr_offset_log_cleaned(struct kbr_log *log)
{
	return kbr_log_cleaned(log);
}

/* Tell each log that its sampled recovery point is now on disk. */
static void kbr_offsets_note_saved(struct kbr_broker *broker)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	unsigned int i;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
			kbr_log_note_saved(&part->log);
}

/* The cleaner checkpoint is only written once a log was compacted, which most brokers never do. */
static int kbr_offsets_write_cleaned(struct kbr_broker *broker)
{
	if (!READ_ONCE(broker->compacts))
		return 0;
	return kbr_offsets_write(broker, KBR_CLEANER_CHECKPOINT, kbr_offset_cleaned,
				 kbr_offset_log_cleaned);
}

int kbr_broker_save_cleaned(struct kbr_broker *broker)
{
	int err;

	mutex_lock(&broker->checkpoint_lock);
	err = kbr_offsets_write_cleaned(broker);
	WRITE_ONCE(broker->compacts, false);
	mutex_unlock(&broker->checkpoint_lock);
	return err;
}

int kbr_broker_save_starts(struct kbr_broker *broker)
{
	int err;

	mutex_lock(&broker->checkpoint_lock);
	err = kbr_starts_write(broker, kbr_offset_start_alone, kbr_offset_log_start_alone);
	if (err)
		WRITE_ONCE(broker->checkpoints_unknown, true);
	atomic_set(&broker->checkpoints_due, 1);
	mutex_unlock(&broker->checkpoint_lock);
	return err;
}

int kbr_broker_save_logs(struct kbr_broker *broker)
{
	int err = kbr_dir_sync(broker->dir, "");

	if (err)
		return err;
	mutex_lock(&broker->checkpoint_lock);
	err = kbr_offsets_write(broker, KBR_HW_CHECKPOINT, kbr_offset_hw, kbr_offset_log_synced);
	if (err)
		WRITE_ONCE(broker->checkpoints_unknown, true);
	mutex_unlock(&broker->checkpoint_lock);
	return err;
}

int kbr_broker_save_offsets(struct kbr_broker *broker)
{
	int err;

	mutex_lock(&broker->checkpoint_lock);
	/* Clear the stale bits before writing, so that the bit of a topic deleted during the write survives. */
	bitmap_zero(broker->checkpoints_stale, KBR_STALE_BITS);
	/* Write the log starts first, so that no recovery point vouches for unsynced records below a start. */
	err = kbr_starts_write(broker, kbr_offset_start, kbr_offset_log_start);
	if (!err)
		err = kbr_offsets_write(broker, KBR_RECOVERY_CHECKPOINT, kbr_offset_recovery,
					kbr_offset_log_recovery);
	if (!err)
		kbr_offsets_note_saved(broker);
	if (!err)
		err = kbr_offsets_write(broker, KBR_HW_CHECKPOINT, kbr_offset_hw,
					kbr_offset_log_synced);
	if (!err)
		err = kbr_offsets_write_cleaned(broker);
	WRITE_ONCE(broker->checkpoints_unknown, err);
	if (err)
		atomic_set(&broker->checkpoints_due, 1);
	mutex_unlock(&broker->checkpoint_lock);
	return err;
}

int kbr_broker_save_cut(struct kbr_broker *broker, struct kbr_log *log)
{
	bool saved;

	/* Taking the lock waits for a checkpoint write that began before log->checkpoint_max was lowered. */
	mutex_lock(&broker->checkpoint_lock);
	saved = !READ_ONCE(broker->checkpoints_unknown) &&
		log->checkpoint_noted <= log->checkpoint_max && log->start_noted >= log->start_min &&
		kbr_partition_of(log)->hw_noted <= log->checkpoint_max &&
		kbr_log_noted_cleaned(log) <= log->checkpoint_max;
	mutex_unlock(&broker->checkpoint_lock);
	return saved ? 0 : kbr_broker_save_offsets(broker);
}

static bool kbr_broker_has_failed_log(struct kbr_broker *broker)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	bool failed = false;
	unsigned int i;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
			failed |= kbr_partition_state(part) == KBR_PARTITION_FAILED;
	return failed;
}

int kbr_broker_write_checkpoints(struct kbr_broker *broker)
{
	bool markers;

	/* Clear checkpoints_due first, so that a log that changes during the sync causes another checkpoint. */
	atomic_set(&broker->checkpoints_due, 0);
	if (READ_ONCE(broker->env.journal.kept) && !kbr_broker_has_failed_log(broker))
		kbr_journal_dismiss(&broker->env.journal);
	markers = kbr_journal_checkpoint(&broker->env.journal);
	kbr_offsets_sync(broker);
	/* The next checkpoint must find out whether logs that use the journal or preallocation have become idle. */
	if (markers || atomic64_read(&broker->env.preallocated))
		atomic_set(&broker->checkpoints_due, 1);
	return kbr_broker_save_offsets(broker);
}

static unsigned int kbr_offsets_stale_bit(const char *topic)
{
	return full_name_hash(NULL, topic, strlen(topic)) % KBR_STALE_BITS;
}

void kbr_broker_stale_checkpoints(struct kbr_broker *broker, const char *topic)
{
	set_bit(kbr_offsets_stale_bit(topic), broker->checkpoints_stale);
}

int kbr_broker_refresh_checkpoints(struct kbr_broker *broker, const char *topic)
{
	int err;

	if (!READ_ONCE(broker->checkpoints_unknown) &&
	    !test_bit(kbr_offsets_stale_bit(topic), broker->checkpoints_stale))
		return 0;
	do {
		err = kbr_broker_save_offsets(broker);
	} while (kbr_reserve_retry(broker, topic, err));
	return err;
}

/* ---- the highest leader epoch ---- */

/* The epoch file has Kafka's offset checkpoint format, with a single entry under the metadata log's name. */
static int kbr_highest_epoch_read(void *arg, const struct kbr_offset_entry *ent)
{
	s32 *epoch = arg;

	*epoch = clamp(ent->offset, 0LL, (s64)S32_MAX - 1);
	return 0;
}

int kbr_broker_load_epoch(struct kbr_broker *broker)
{
	s32 epoch = 0;
	int err;

	err = kbr_checkpoint_read_offsets(broker->dir, KBR_HIGHEST_EPOCH, kbr_highest_epoch_read,
					  &epoch);
	if (err == -ENOMEM)
		return err;
	broker->epoch_saved = epoch;
	atomic_set(&broker->epoch_highest, epoch);
	return 0;
}

void kbr_broker_note_epoch(struct kbr_broker *broker, s32 epoch)
{
	int highest = atomic_read(&broker->epoch_highest);

	while (epoch > highest && !atomic_try_cmpxchg(&broker->epoch_highest, &highest, epoch))
		;
}

struct kbr_highest_epoch {
	s32 epoch;
	bool done;
};

static int kbr_highest_epoch_next(void *arg, struct kbr_offset_entry *ent)
{
	struct kbr_highest_epoch *entry = arg;

	if (entry->done)
		return 0;
	entry->done = true;
	*ent = (struct kbr_offset_entry) { .topic = KBR_METADATA_TOPIC, .offset = entry->epoch };
	return 1;
}

int kbr_broker_save_epoch(struct kbr_broker *broker)
{
	struct kbr_highest_epoch entry = {};
	int err = 0;

	mutex_lock(&broker->checkpoint_lock);
	entry.epoch = atomic_read(&broker->epoch_highest);
	if (entry.epoch > broker->epoch_saved) {
		err = kbr_checkpoint_write_offsets(broker->dir, KBR_HIGHEST_EPOCH,
						   kbr_highest_epoch_next, &entry);
		if (!err)
			broker->epoch_saved = entry.epoch;
	}
	mutex_unlock(&broker->checkpoint_lock);
	return err;
}

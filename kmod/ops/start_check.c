// SPDX-License-Identifier: GPL-2.0-only
/*
 * A start compares files with what other files say of them, because a file that is missing or
 * outdated looks valid by itself.
 */
#include <linux/printk.h>

#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "metadata/broker_dir.h"
#include "ops/broker_start.h"
#include "ops/start_check.h"
#include "storage/checkpoint.h"
#include "storage/log_gaps.h"

/* Replace the log starts by their copy if that is newer. Return: 1 if so; 0; -ENOMEM. */
static int kbr_start_take_copy(struct kbr_broker *broker)
{
	struct kbr_start *start = broker->start;
	struct kbr_offset_table *last = start->starts, *copy;
	bool newer;

	if (kbr_offset_table_is_empty(last))
		last = start->recovery;
	/* Beside a checkpoint without a checksum, such as Kafka's, the copy may be old. */
	if (!kbr_offset_table_is_empty(last) && !kbr_offset_table_is_summed(last))
		return 0;
	if (kbr_offset_table_read(broker->dir, KBR_START_COPY, &copy) == -ENOMEM)
		return -ENOMEM;
	newer = kbr_offset_table_serial(copy) > kbr_offset_table_serial(start->starts);
	if (newer) {
		pr_warn("%s: %s is corrupt, missing or outdated; using its copy\n", broker->name,
			KBR_START_CHECKPOINT);
		swap(start->starts, copy);
	}
	kbr_offset_table_free(copy);
	return newer;
}

int kbr_start_read_table(struct kbr_broker *broker, const char *path,
			 struct kbr_offset_table **table)
{
	int err = kbr_offset_table_read(broker->dir, path, table);

	if (err != -ENOMEM && table == &broker->start->starts) {
		int taken = kbr_start_take_copy(broker);

		if (taken)
			return min(taken, 0);
		/* The log starts are written before the recovery points, and at each stop. */
		if (kbr_offset_table_is_empty(*table) &&
		    (broker->start->clean || kbr_offset_table_is_summed(broker->start->recovery)))
			err = -EBADMSG;
	}
	if (err != -EBADMSG)
		return err;
	pr_warn("%s: %s is corrupt or missing; rebuilding its offsets from the logs\n", broker->name,
		path);
	return 0;
}

void kbr_start_check_segments(struct kbr_partition *part, const struct kbr_log_report *report,
			      bool swept)
{
	struct kbr_topic *topic = part->topic;
	const struct kbr_start *start = topic->broker->start;
	s64 first = kbr_offset_table_find(start->starts, topic->name, part->index);
	bool known = kbr_offset_table_is_summed(start->recovery) &&
		     kbr_offset_table_find(start->recovery, topic->name, part->index);
	s64 missing = report->missing_segment;
	struct kbr_log *log = &part->log;
	struct kbr_log_damage gap;
	bool beheaded;

	if (!kbr_partition_opened(part))
		return;
	kbr_log_settle_gaps(log, known);
	swept |= missing >= 0 && missing < kbr_log_start(log);
	/* After a crash, retention may have been ahead of the checkpoint. */
	beheaded = known && (start->clean || swept) && kbr_offset_table_is_summed(start->starts) &&
		   first < kbr_log_start(log);
	if (!beheaded && missing < 0)
		return;
	pr_warn("%s: %s: the segment with offset %lld is missing or empty; the log begins at %lld and ends at %lld\n",
		topic->broker->name, log->name, beheaded ? first : missing, kbr_log_start(log),
		kbr_log_end(log));
	if (!log->may_gap && kbr_log_find_gap(log, &gap) > 0)
		kbr_partition_damaged(part, gap.offset, gap.end);
	else if (beheaded && (topic->replication_factor > 1 || start->guessed))
		kbr_partition_damaged(part, first, kbr_log_start(log));
	else if (topic->replication_factor == 1)
		kbr_partition_note_loss(part, beheaded ? first : missing);
}

int kbr_start_check_topics(struct kbr_broker *broker, struct kbr_refusal *why)
{
	/* The log also says whether ACLs apply. A node gets that from its cluster. */
	if (kbr_log_size(broker->metadata_log) || kbr_cluster_is_member(broker) ||
	    !kbr_broker_dir_has_partitions(broker))
		return 0;
	return kbr_refuse(why, -EBADMSG, 0, "%s-0 is corrupt: it is empty, but partitions exist",
			  KBR_METADATA_TOPIC);
}

int kbr_start_check_rights(struct kbr_broker *broker, struct kbr_refusal *why)
{
	static const char * const files[] = { ".acls", ".users", ".entries" };
	/* Beside a checkpoint without a checksum, the checksums of these files may be old. */
	bool strict = broker->start->clean && kbr_offset_table_is_summed(broker->start->recovery);
	int i, err = 0;

	for (i = 0; i < ARRAY_SIZE(files) && !err && !kbr_cluster_is_member(broker); i++) {
		err = kbr_checkpoint_private_check(broker->dir, files[i], strict);
		if (err == -EBADMSG)
			kbr_refuse(why, err, 0,
				   "%s is corrupt or outdated: see kbroker-repair(8)",
				   files[i]);
	}
	return err;
}

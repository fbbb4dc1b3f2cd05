/* SPDX-License-Identifier: GPL-2.0-only */
/* The steps of a broker's start. Only broker_start.c and broker_stray.c use struct kbr_start. */
#ifndef _KBR_OPS_START_H
#define _KBR_OPS_START_H

#include <linux/atomic.h>
#include <linux/list.h>

#include "broker/broker.h"
#include "metadata/metadata.h"

/* A topic that the metadata log says was deleted */
struct kbr_deleted {
	struct list_head node;
	u8 id[16];
	char name[];
};

/**
 * struct kbr_start - the state of one start
 * @op: the operation
 * @clean: the broker stopped cleanly before
 * @recovery: recovery points as checkpointed
 * @starts: log starts as checkpointed
 * @hws: high watermarks as checkpointed; only for a broker in a cluster
 * @cleaned: offsets up to which the logs were compacted, as checkpointed
 * @has_kept: the metadata log had a record for the broker (@kept), and this start changes none of its configs
 * @guessed: the topics were taken from the directories, so their replication factors are unknown
 * @kept: the broker's owner and mode as stored in the metadata log, without configs
 * @deleted: topics that were deleted
 * @parts: all partitions
 * @count: entries of @parts
 * @next: next of @parts to open
 * @done: number of partitions processed
 * @failed: number of partitions that failed to open or are damaged
 * @scanned_bytes: bytes that recovery has read
 * @cut_bytes: bytes of torn batches that recovery has truncated
 */
struct kbr_start {
	struct kbr_op *op;
	bool clean;
	struct kbr_offset_table *recovery;
	struct kbr_offset_table *starts;
	struct kbr_offset_table *hws;
	struct kbr_offset_table *cleaned;
	bool has_kept;
	bool guessed;
	struct kbr_metadata_broker kept;
	struct list_head deleted;
	struct kbr_partition **parts;
	unsigned int count;
	atomic_t next;
	atomic_t done;
	atomic_t failed;
	atomic64_t scanned_bytes;
	atomic64_t cut_bytes;
};

/** kbr_broker_configure_env() - pass the broker configs that apply to all logs to the storage layer */
void kbr_broker_configure_env(struct kbr_broker *broker);
/** kbr_broker_directory_id() - copy directory.id, also during a start; false and zeroes: the broker has none yet */
bool kbr_broker_directory_id(struct kbr_broker *broker, u8 id[16]);
/** kbr_broker_check_membership() - is @config valid for @broker, as a standalone broker or a member? 0, -EINVAL */
int kbr_broker_check_membership(struct kbr_broker *broker, const struct kbr_broker_config *config,
				struct kbr_refusal *why);
/** kbr_start_found_topic() - add a topic whose logs the start is to open; takes its configs */
int kbr_start_found_topic(struct kbr_broker *broker, struct kbr_topic_record *found,
			  struct kbr_refusal *why);
/** kbr_broker_bring_up() - run all steps of a start up to the state RUNNING; undoes them on error */
int kbr_broker_bring_up(struct kbr_broker *broker, struct kbr_op *op, struct kbr_refusal *why);

#endif /* _KBR_OPS_START_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The checkpoint files of a broker: for each partition the offset up to which
 * it is synced, the log start, the high watermark, and the offset up to which it
 * was compacted. Names and format are Kafka's. Another file has the highest leader epoch
 * of a standalone broker.
 */
#ifndef _KBR_BROKER_BROKER_CHECKPOINT_H
#define _KBR_BROKER_BROKER_CHECKPOINT_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_dir;
struct kbr_log;
struct kbr_offset_table;

#define KBR_RECOVERY_CHECKPOINT	"recovery-point-offset-checkpoint"
#define KBR_START_CHECKPOINT	"log-start-offset-checkpoint"
#define KBR_START_COPY		"log-start-copy-checkpoint"
#define KBR_HW_CHECKPOINT	"replication-offset-checkpoint"
#define KBR_HIGHEST_EPOCH	"highest-leader-epoch"
#define KBR_CLEANER_CHECKPOINT	"cleaner-offset-checkpoint"

int kbr_offset_table_read(struct kbr_dir *dir, const char *path, struct kbr_offset_table **table);
/** kbr_offset_table_find() - return a partition's checkpointed offset; 0 if it has none or @table is NULL */
s64 kbr_offset_table_find(const struct kbr_offset_table *table, const char *topic, u32 partition);
/** kbr_offset_table_floor() - a tiered partition's floor in a table of log starts; -1 if none */
s64 kbr_offset_table_floor(const struct kbr_offset_table *table, const char *topic, u32 partition);
bool kbr_offset_table_is_empty(const struct kbr_offset_table *table);
/** kbr_offset_table_is_summed() - had the file a checksum? Then its writer kept the others too */
bool kbr_offset_table_is_summed(const struct kbr_offset_table *table);
/** kbr_offset_table_serial() - of two tables of log starts, the newer has the higher number */
s64 kbr_offset_table_serial(const struct kbr_offset_table *table);
/** kbr_offset_table_lacks() - was the checkpoint file readable, but without an entry for this partition? */
bool kbr_offset_table_lacks(const struct kbr_offset_table *table, const char *topic, u32 partition);
void kbr_offset_table_free(struct kbr_offset_table *table);
/** kbr_broker_write_checkpoints() - sync the indexes of all changed logs, then write the checkpoint files */
int kbr_broker_write_checkpoints(struct kbr_broker *broker);
/** kbr_broker_save_offsets() - write the checkpoint files with the current recovery points; syncs no log */
int kbr_broker_save_offsets(struct kbr_broker *broker);
/** kbr_broker_save_starts() - write only the log start checkpoint, which omits logs that start at 0 */
int kbr_broker_save_starts(struct kbr_broker *broker);
/**
 * kbr_broker_save_logs() - make a cluster member's new logs durable before it leads or follows with them
 *
 * Afterwards the high watermark checkpoint lists them. A missing log that is not listed there was never created, and
 * does not count as lost.
 */
int kbr_broker_save_logs(struct kbr_broker *broker);
/** kbr_broker_save_cleaned() - write the cleaner checkpoint a last time, before closing the logs loses its offsets */
int kbr_broker_save_cleaned(struct kbr_broker *broker);
/**
 * kbr_broker_save_cut() - lower the checkpointed offsets before @log is truncated
 *
 * kbr_log_limit_checkpoint() and kbr_log.start_min give the bounds. Nothing is written if the files are within them
 * already, for example because the truncations of several logs were saved together.
 */
int kbr_broker_save_cut(struct kbr_broker *broker, struct kbr_log *log);
/** kbr_broker_stale_checkpoints() - note that the checkpoint files may still list a deleted log of @topic */
void kbr_broker_stale_checkpoints(struct kbr_broker *broker, const char *topic);
/**
 * kbr_broker_refresh_checkpoints() - remove deleted logs from the checkpoint files before a log of @topic is created
 *
 * Otherwise the next start would check the new log against the offsets of the old one. The files are only written if a
 * log of this topic, or of one with the same hash, was deleted since the last write.
 */
int kbr_broker_refresh_checkpoints(struct kbr_broker *broker, const char *topic);

/** kbr_broker_load_epoch() - read @broker->epoch_highest; 0 or -ENOMEM */
int kbr_broker_load_epoch(struct kbr_broker *broker);
/** kbr_broker_note_epoch() - raise the standalone broker's highest leader epoch to @epoch; any context */
void kbr_broker_note_epoch(struct kbr_broker *broker, s32 epoch);
/** kbr_broker_save_epoch() - make the highest leader epoch durable; call it before clients learn of the epoch */
int kbr_broker_save_epoch(struct kbr_broker *broker);

#endif /* _KBR_BROKER_BROKER_CHECKPOINT_H */

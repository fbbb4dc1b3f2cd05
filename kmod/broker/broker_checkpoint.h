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
#define KBR_HW_CHECKPOINT	"replication-offset-checkpoint"
#define KBR_HIGHEST_EPOCH	"highest-leader-epoch"
#define KBR_CLEANER_CHECKPOINT	"cleaner-offset-checkpoint"

/** kbr_offset_table_read() - read the checkpoint file @path; 0 or -errno */
int kbr_offset_table_read(struct kbr_dir *dir, const char *path, struct kbr_offset_table **table);
/** kbr_offset_table_find() - a partition's offset as checkpointed; 0: none, or @table is NULL */
s64 kbr_offset_table_find(const struct kbr_offset_table *table, const char *topic, u32 partition);
bool kbr_offset_table_is_empty(const struct kbr_offset_table *table);
/** kbr_offset_table_lacks() - was the file read, and has no offset for that partition? */
bool kbr_offset_table_lacks(const struct kbr_offset_table *table, const char *topic, u32 partition);
void kbr_offset_table_free(struct kbr_offset_table *table);
/** kbr_broker_write_checkpoints() - sync the indexes of all logs, and write the files */
int kbr_broker_write_checkpoints(struct kbr_broker *broker);
/** kbr_broker_save_offsets() - write the files, with the recovery points reached so far */
int kbr_broker_save_offsets(struct kbr_broker *broker);
/** kbr_broker_save_starts() - write only the file of log starts, which lists no log that begins at 0 */
int kbr_broker_save_starts(struct kbr_broker *broker);
/**
 * kbr_broker_save_logs() - make the new logs of a member durable, before it leads or follows with them
 *
 * The file of high watermarks lists them then. A log that it does not list was never made, and is not lost.
 */
int kbr_broker_save_logs(struct kbr_broker *broker);
/** kbr_broker_save_cleaned() - write for good how far logs were compacted: once closed they forget it */
int kbr_broker_save_cleaned(struct kbr_broker *broker);
/**
 * kbr_broker_save_cut() - @log is about to be cut: the files must not promise more than will be left
 *
 * kbr_log_limit_checkpoint() and kbr_log.start_min say what that is. Writes nothing if the
 * files say so already, for example because those of several logs were saved at once.
 */
int kbr_broker_save_cut(struct kbr_broker *broker, struct kbr_log *log);
/** kbr_broker_stale_checkpoints() - a log of @topic was deleted, which the files may still list */
void kbr_broker_stale_checkpoints(struct kbr_broker *broker, const char *topic);
/**
 * kbr_broker_refresh_checkpoints() - before a log of @topic is made: the files list no older one
 *
 * Else the next start would measure the new log by the offsets of the old one. Writes them only if
 * logs of that name, or of one with the same hash, were deleted since they were written.
 */
int kbr_broker_refresh_checkpoints(struct kbr_broker *broker, const char *topic);

/** kbr_broker_load_epoch() - read @broker->epoch_highest; 0, -ENOMEM, -EPROTONOSUPPORT */
int kbr_broker_load_epoch(struct kbr_broker *broker);
/** kbr_broker_note_epoch() - a partition of a standalone broker goes on with @epoch; any context */
void kbr_broker_note_epoch(struct kbr_broker *broker, s32 epoch);
/** kbr_broker_save_epoch() - make the highest of these durable, before a client learns of it */
int kbr_broker_save_epoch(struct kbr_broker *broker);

#endif /* _KBR_BROKER_BROKER_CHECKPOINT_H */

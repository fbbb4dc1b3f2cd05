/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The files in a broker's directory that are not logs: meta.properties, the
 * lock file and the marker of a clean stop.
 */
#ifndef _KBR_METADATA_BROKER_DIR_H
#define _KBR_METADATA_BROKER_DIR_H

#include <linux/types.h>

#define KBR_META_PROPERTIES	"meta.properties"

struct kbr_broker;
struct kbr_journal_start;
struct kbr_refusal;

int kbr_broker_dir_check(struct kbr_broker *broker, s32 wanted_id, bool *fresh,
			 struct kbr_journal_start *journal, struct kbr_refusal *why);
/** kbr_broker_dir_lock() - take the ".lock" file as Kafka does; closing broker->lock_file releases it */
int kbr_broker_dir_lock(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_dir_claim() - write meta.properties, with a new directory id if needed; the directory must be locked */
int kbr_broker_dir_claim(struct kbr_broker *broker, struct kbr_refusal *why);
/**
 * kbr_broker_dir_check_hidden() - refuse to start if the directory's files of ACLs, users or quotas have gone missing
 */
int kbr_broker_dir_check_hidden(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_dir_has_partitions() - is any directory named like a topic's partition? */
bool kbr_broker_dir_has_partitions(struct kbr_broker *broker);
/** kbr_broker_dir_rewrite() - write meta.properties again */
int kbr_broker_dir_rewrite(struct kbr_broker *broker);
/** kbr_broker_dir_join() - record durably that the directory belongs to cluster @id */
int kbr_broker_dir_join(struct kbr_broker *broker, const u8 id[16], struct kbr_refusal *why);
/**
 * kbr_broker_dir_announce_journal() - note in meta.properties if a journal @exists
 * @id: the journal that a start must find and may replay; 0: any
 */
int kbr_broker_dir_announce_journal(struct kbr_broker *broker, bool exists, u32 id);
/** kbr_broker_dir_take_marker() - read and durably remove the clean-shutdown marker; sets @clean and previous_epoch */
int kbr_broker_dir_take_marker(struct kbr_broker *broker, bool *clean);
/** kbr_broker_dir_put_marker() - write the clean-shutdown marker with the last broker epoch, or -1 */
int kbr_broker_dir_put_marker(struct kbr_broker *broker, s64 epoch);
/** kbr_broker_dir_load_epoch() - at a start: read kbr_broker.stored_epoch */
void kbr_broker_dir_load_epoch(struct kbr_broker *broker);
/**
 * kbr_broker_dir_store_epoch() - store the broker epoch on disk if it has changed; call it from a queued operation
 *
 * A broker with a full disk must go on following its controller, so after an error the next call tries again.
 */
void kbr_broker_dir_store_epoch(struct kbr_broker *broker);

#endif /* _KBR_METADATA_BROKER_DIR_H */

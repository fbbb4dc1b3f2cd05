/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The files in a broker's directory that are not logs: meta.properties, the
 * lock file and the marker of a clean stop.
 */
#ifndef _KBR_METADATA_BROKER_DIR_H
#define _KBR_METADATA_BROKER_DIR_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_refusal;

/** kbr_broker_dir_check() - does the directory suit the broker? */
int kbr_broker_dir_check(struct kbr_broker *broker, s32 wanted_id, bool *fresh, bool *journal,
			 struct kbr_refusal *why);
/** kbr_broker_dir_lock() - keep other programs out as Kafka's brokers do; released with broker->lock_file */
int kbr_broker_dir_lock(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_dir_claim() - write meta.properties, with a new id if the directory has none; it is locked */
int kbr_broker_dir_claim(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_dir_check_hidden() - refuse a directory that has lost its ACLs, users or quotas; it is locked */
int kbr_broker_dir_check_hidden(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_dir_join() - the directory belongs to cluster @id from now on, durably */
int kbr_broker_dir_join(struct kbr_broker *broker, const u8 id[16], struct kbr_refusal *why);
/** kbr_broker_dir_announce_journal() - older versions and Kafka refuse the directory from now on, or no longer */
int kbr_broker_dir_announce_journal(struct kbr_broker *broker, bool exists);
/** kbr_broker_dir_take_marker() - was it stopped cleanly, at which epoch? The marker is durably gone afterwards. */
int kbr_broker_dir_take_marker(struct kbr_broker *broker, bool *clean);
/** kbr_broker_dir_put_marker() - it stops cleanly, and had broker epoch @epoch last, -1 none */
int kbr_broker_dir_put_marker(struct kbr_broker *broker, s64 epoch);
/** kbr_broker_dir_load_epoch() - at a start: read kbr_broker.stored_epoch */
void kbr_broker_dir_load_epoch(struct kbr_broker *broker);
/**
 * kbr_broker_dir_store_epoch() - in an operation: store the broker epoch, unless that was done
 *
 * A broker with a full disk must go on following its controller, so after an error the next call tries again.
 */
void kbr_broker_dir_store_epoch(struct kbr_broker *broker);

#endif /* _KBR_METADATA_BROKER_DIR_H */

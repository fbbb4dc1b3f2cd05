/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The reserve file holds back some disk space for the writes that must succeed on a full disk: retention, metadata and
 * a clean stop. A second part is for __consumer_offsets, so that readers and workers go on.
 */
#ifndef _KBR_BROKER_DISK_RESERVE_H
#define _KBR_BROKER_DISK_RESERVE_H

#include <linux/types.h>

struct kbr_append;
struct kbr_broker;
struct kbr_partition;

#define KBR_RESERVE_FILE	".reserve"

/** kbr_reserve_make() - create or refill the reserve file if the disk has room */
void kbr_reserve_make(struct kbr_broker *broker);
/**
 * kbr_reserve_ease_stop() - if the disk is full, free a part of the reserve for the writes of a clean stop
 *
 * The rest stays for the next start.
 */
void kbr_reserve_ease_stop(struct kbr_broker *broker);
/**
 * kbr_reserve_ease_replay() - free most of the reserve for the journal's replay; false if it cannot
 *
 * The rest stays, so that records can be deleted if the replay still lacks space.
 */
bool kbr_reserve_ease_replay(struct kbr_broker *broker);
/** kbr_reserve_spend() - on a full disk, remove a deleted topic or else the reserve; false if neither exists */
bool kbr_reserve_spend(struct kbr_broker *broker);
/** kbr_reserve_lend() - free up to @bytes of the groups' part of the reserve; false if that is used up */
bool kbr_reserve_lend(struct kbr_broker *broker, u32 bytes);
/** kbr_reserve_retry() - a step of creating @topic has returned @err; has it got space to retry? */
bool kbr_reserve_retry(struct kbr_broker *broker, const char *topic, int err);
/** kbr_reserve_append() - repeat an append that has got -ENOSPC, if @part may use the reserve; as kbr_log_append() */
int kbr_reserve_append(struct kbr_partition *part, struct kbr_append *append);
/** kbr_reserve_yield() - give the reserve's space to the recovery of a start; false if none */
bool kbr_reserve_yield(struct kbr_broker *broker);

#endif /* _KBR_BROKER_DISK_RESERVE_H */

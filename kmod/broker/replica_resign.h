/* SPDX-License-Identifier: GPL-2.0-only */
/* How a leader steps down; see replica_resign.c. */
#ifndef _KBR_BROKER_REPLICA_RESIGN_H
#define _KBR_BROKER_REPLICA_RESIGN_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_partition;
struct kbr_replica_state;

/**
 * kbr_replica_resign() - step down, and ask the controller for another leader
 *
 * This is used after a repair, when followers may have records of this leadership that the log lacks, or when the disk
 * hangs. Context: process, may sleep.
 */
void kbr_replica_resign(struct kbr_partition *part);
/**
 * kbr_replica_resign_again() - step down again, because @state names this broker leader in the epoch that it gave up
 *
 * The controller decided that before it knew of the request to step down. Context: process,
 * may sleep.
 */
void kbr_replica_resign_again(struct kbr_partition *part, const struct kbr_replica_state *state);
/**
 * kbr_replica_abdicate() - step down, since neither kbrokerd nor a follower is active
 *
 * Another broker has probably been elected, and this one cannot learn of it. Records that this broker still accepted
 * would be truncated, and clients would not look for the new leader. If there is no new leader, this log has all
 * committed records; so the broker asks to stay in sync, because the others may never return. Context: process, may
 * sleep.
 */
void kbr_replica_abdicate(struct kbr_partition *part);
/** kbr_replica_hand_over() - kbr_replica_resign() before a repair, if other replicas are in sync */
void kbr_replica_hand_over(struct kbr_partition *part);
/**
 * kbr_replica_check_room() - find out whether the disk is still full
 *
 * If so, note it in the broker, and step down as leader if another replica is in sync.
 *
 * Context: upkeep, after retention, inside an I/O section.
 */
void kbr_replica_check_room(struct kbr_partition *part);
/**
 * kbr_replicas_hand_over_txns() - kbr_replica_hand_over() for all of __transaction_state
 *
 * On a disk that has become full, each partition would otherwise fail transactions until the upkeep
 * after its first write. Context: process, may sleep.
 */
void kbr_replicas_hand_over_txns(struct kbr_broker *broker);
/** kbr_replicas_withdraw() - set kbr_broker.withdrawn and act on it; may sleep, but does no I/O */
void kbr_replicas_withdraw(struct kbr_broker *broker, u8 withdrawn);

#endif /* _KBR_BROKER_REPLICA_RESIGN_H */

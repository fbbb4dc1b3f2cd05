/* SPDX-License-Identifier: GPL-2.0-only */
/* Partition directories that belong to no topic, found by a start; see broker_stray.c. */
#ifndef _KBR_OPS_BROKER_STRAY_H
#define _KBR_OPS_BROKER_STRAY_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_refusal;

/** kbr_start_delete_leftovers() - remove the directories of deleted logs; a failure is only logged */
void kbr_start_delete_leftovers(struct kbr_broker *broker);
/** kbr_start_find_trash() - list the deleted topics, so that recovery can use their space */
int kbr_start_find_trash(struct kbr_broker *broker);
/**
 * kbr_start_guess_topics() - make a member's topics from its directories, without a metadata log
 *
 * They belong to root alone and delete no records, until the daemon corrects or deletes them.
 */
int kbr_start_guess_topics(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_start_tidy() - at a start, move to the trash, remove or rename partition directories that no topic owns */
int kbr_start_tidy(struct kbr_broker *broker);

#endif /* _KBR_OPS_BROKER_STRAY_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* The partitions of a consumer group's device readers, if the group also has Kafka clients; see devgroup_mixed.c. */
#ifndef _KBR_DEVGROUPS_DEVGROUP_MIXED_H
#define _KBR_DEVGROUPS_DEVGROUP_MIXED_H

#include "devgroups/devgroup.h"

/** kbr_devgroup_mixed_init() - initialize the device set of @dg, before @dg is attached to a group */
void kbr_devgroup_mixed_init(struct kbr_devgroup *dg);
/**
 * kbr_devgroup_mixed_join() - prepare to add members; the caller holds commit_lock until they are added
 * @devices: the number to add to the group's device count
 *
 * Return: 0, or an error of kbr_devset_take_locked().
 */
int kbr_devgroup_mixed_join(struct kbr_devgroup *dg, unsigned int devices);
/** kbr_devgroup_mixed_settled() - continue any handover to clients after a rebalance; kbr_devgroup.lock held */
void kbr_devgroup_mixed_settled(struct kbr_devgroup *dg);
/**
 * kbr_devgroup_mixed_step() - give partitions to the group's clients, and take others from them
 *
 * The caller holds commit_lock. Return: the delay in ms until the next call, or 0 to wait for a change.
 */
unsigned int kbr_devgroup_mixed_step(struct kbr_devgroup *dg);

#endif /* _KBR_DEVGROUPS_DEVGROUP_MIXED_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* The partitions that a device group has in a group with Kafka clients; see devgroup_mixed.c. */
#ifndef _KBR_DEVGROUPS_DEVGROUP_MIXED_H
#define _KBR_DEVGROUPS_DEVGROUP_MIXED_H

#include "devgroups/devgroup.h"

/** kbr_devgroup_mixed_init() - before @dg has a group */
void kbr_devgroup_mixed_init(struct kbr_devgroup *dg);
/**
 * kbr_devgroup_mixed_join() - members are about to be added; commit_lock is held until they are
 * @devices: by how many the group grows now
 *
 * Return: 0, or an error of kbr_devset_take_locked().
 */
int kbr_devgroup_mixed_join(struct kbr_devgroup *dg, unsigned int devices);
/** kbr_devgroup_mixed_settled() - partitions may have moved among its members; kbr_devgroup.lock held */
void kbr_devgroup_mixed_settled(struct kbr_devgroup *dg);
/**
 * kbr_devgroup_mixed_step() - give partitions to the group's clients, and take others from them
 *
 * commit_lock held. Return: in how many ms to call it again, 0: when something changes.
 */
unsigned int kbr_devgroup_mixed_step(struct kbr_devgroup *dg);

#endif /* _KBR_DEVGROUPS_DEVGROUP_MIXED_H */

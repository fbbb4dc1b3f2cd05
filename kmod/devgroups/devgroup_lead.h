/* SPDX-License-Identifier: GPL-2.0-only */
/* The coordinator's side of a device group in a cluster; see devgroup_cluster.h. */
#ifndef _KBR_DEVGROUPS_DEVGROUP_LEAD_H
#define _KBR_DEVGROUPS_DEVGROUP_LEAD_H

#include <linux/types.h>

#include "devgroups/devgroup_cluster.h"

s16 kbr_devgroup_lead_receive(struct kbr_broker *broker, s32 from, s64 epoch,
			      const struct kbr_devgroup_message *message, struct kbr_wire_reader *r);
/** kbr_devgroup_lead_ask() - ask all nodes which partitions they hold, after @dg was created */
void kbr_devgroup_lead_ask(struct kbr_devgroup *dg);
/** kbr_devgroup_lead_waits() - is the coordinator still waiting for nodes to report their partitions? */
bool kbr_devgroup_lead_waits(const struct kbr_devgroup *dg);
/** kbr_devgroup_node_has_replica() - does the node that @member stands for have a replica of @part? */
bool kbr_devgroup_node_has_replica(const struct kbr_devgroup_member *member,
				   struct kbr_partition *part);
/**
 * kbr_devgroup_lead_avoid_lagging() - plan @sp for another node if its target's replica is out of
 * sync, even above that node's quota; kbr_devgroup.lock held
 */
void kbr_devgroup_lead_avoid_lagging(struct kbr_devgroup_part *sp);
/** kbr_devgroup_node_readers() - number of devices that the node has listed; kbr_devgroup.lock held */
unsigned int kbr_devgroup_node_readers(const struct kbr_devgroup_member *member);
/** kbr_devgroup_node_describe() - describe the node's @nth device in @info; kbr_devgroup.lock held */
void kbr_devgroup_node_describe(const struct kbr_devgroup_member *member, unsigned int nth,
				struct kbr_devgroup_member_info *info);
/**
 * kbr_devgroup_lead_stored() - notify the nodes whose offsets are now on disk; @first is the number of the oldest
 * commit that is not on disk yet, or 0
 */
void kbr_devgroup_lead_stored(struct kbr_devgroup *dg, u64 first);
/** kbr_devgroup_lead_end() - drop all nodes, without notifying them, when this broker stops coordinating @dg */
void kbr_devgroup_lead_end(struct kbr_devgroup *dg);
/** kbr_devgroup_lead_free() - free the coordinator's state when @dg itself is freed */
void kbr_devgroup_lead_free(struct kbr_devgroup *dg);
/** kbr_devgroup_node_id() - the node.id of the node that @member represents */
s32 kbr_devgroup_node_id(const struct kbr_devgroup_member *member);

#endif /* _KBR_DEVGROUPS_DEVGROUP_LEAD_H */

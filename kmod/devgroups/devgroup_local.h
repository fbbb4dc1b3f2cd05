/* SPDX-License-Identifier: GPL-2.0-only */
/* A node's side of a device group in a cluster; see devgroup_cluster.h. */
#ifndef _KBR_DEVGROUPS_DEVGROUP_LOCAL_H
#define _KBR_DEVGROUPS_DEVGROUP_LOCAL_H

#include <linux/types.h>

#include "devgroups/devgroup_cluster.h"

s16 kbr_devgroup_local_receive(struct kbr_broker *broker, s32 from,
			       const struct kbr_devgroup_message *message, struct kbr_wire_reader *r);
int kbr_devgroup_local_join(struct kbr_devgroup_member *member, struct kbr_topic *topic,
			    const struct kbr_str *name);
void kbr_devgroup_local_leave(struct kbr_devgroup_member *member);
int kbr_devgroup_local_commit(struct kbr_devgroup *dg);
/** kbr_devgroup_local_unstored() - is @dg a local group with positions that may not be on disk? */
bool kbr_devgroup_local_unstored(struct kbr_devgroup *dg);
/** kbr_devgroup_local_free() - free a local group after its last reference was dropped */
void kbr_devgroup_local_free(struct kbr_devgroup *dg);
/** kbr_devgroup_locals_moved() - look up the coordinators again after a leadership change */
void kbr_devgroup_locals_moved(struct kbr_broker *broker);
/** kbr_devgroup_locals_stop() - at broker shutdown, give readers end of file and send the final positions */
void kbr_devgroup_locals_stop(struct kbr_broker *broker);
/** kbr_devgroup_locals_free() - drop the list's references to all local groups, once no update is in flight */
void kbr_devgroup_locals_free(struct kbr_broker *broker);

#endif /* _KBR_DEVGROUPS_DEVGROUP_LOCAL_H */

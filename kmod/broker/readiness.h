/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A broker's readiness, which tells an operator that the next node may be restarted or replaced.
 *
 * A standalone broker is ready while it runs. A member becomes ready when it has a controller and
 * is in sync in all its partitions that have a leader. It then stays ready whatever happens to
 * other nodes, because a restart of this one would not help.
 */
#ifndef _KBR_BROKER_READINESS_H
#define _KBR_BROKER_READINESS_H

#include <linux/kbroker_netlink.h>

#include "broker/partition.h"

/** kbr_readiness_of() - return whether @broker is ready, or why not. Any context but interrupts */
enum kbroker_readiness kbr_readiness_of(struct kbr_broker *broker);
/** kbr_readiness_awaits() - return why @part of a cluster member would keep it from being ready */
enum kbroker_awaited kbr_readiness_awaits(struct kbr_partition *part);
/**
 * kbr_readiness_check() - make the cluster member @broker ready if it waits for nothing
 *
 * Call this only when the daemon confirms that the broker has the controller's whole state. Between
 * two of its updates, topics may be missing, and partitions may lack a leader that they have.
 *
 * Context: process, may sleep.
 */
void kbr_readiness_check(struct kbr_broker *broker);

#endif /* _KBR_BROKER_READINESS_H */

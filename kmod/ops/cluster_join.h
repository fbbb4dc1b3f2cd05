/* SPDX-License-Identifier: GPL-2.0-only */
/* Joins a broker to a cluster, and updates the membership state of a broker that is already in one. */
#ifndef _KBR_OPS_CLUSTER_JOIN_H
#define _KBR_OPS_CLUSTER_JOIN_H

#include "broker/cluster.h"

/**
 * kbr_cluster_set() - apply membership settings from the controller or an administrator
 * @op_id: out: 0 if @change is applied; for a standalone broker, the operation that joins the cluster and applies it
 *
 * Context: process, may sleep.
 * Return: 0; -EINVAL invalid settings, or a wrong or missing cluster id; -ENOTEMPTY a joining broker has topics, users
 * or the like; -ESTALE an older broker epoch, or another incarnation; -ENODEV not running;
 * -EOPNOTSUPP a level below KBR_CLUSTER_LEVEL_MIN.
 */
int kbr_cluster_set(struct kbr_broker *broker, const struct kbr_cluster_change *change,
		    u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_OPS_CLUSTER_JOIN_H */

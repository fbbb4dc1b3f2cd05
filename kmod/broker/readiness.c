// SPDX-License-Identifier: GPL-2.0-only
/*
 * A broker's readiness; see readiness.h.
 *
 * An in-sync set is never from an earlier start. A registration fences the broker, which removes
 * it from all these sets, and the daemon sends no state from before the registration.
 */
#include <linux/printk.h>

#include "broker/cluster_internal.h"
#include "broker/readiness.h"
#include "broker/replica.h"
#include "broker/topic.h"

enum kbroker_readiness kbr_readiness_of(struct kbr_broker *broker)
{
	enum kbr_broker_state state = kbr_broker_state(broker);
	struct kbr_cluster *cluster = kbr_cluster_of(broker);
	struct kbr_cluster_info info;

	if (state > KBR_BROKER_RUNNING || READ_ONCE(broker->stop_op))
		return KBROKER_READINESS_STOPPING;
	if (state == KBR_BROKER_STARTING)
		return KBROKER_READINESS_STARTING;
	if (kbr_cluster_is_outcast(broker))
		return KBROKER_READINESS_OUTCAST;
	if (!cluster || READ_ONCE(cluster->ready))
		return KBROKER_READINESS_READY;
	kbr_cluster_describe(broker, &info);
	if (info.state != KBR_CLUSTER_ACTIVE || info.controller_lost)
		return KBROKER_READINESS_NO_CONTROLLER;
	return KBROKER_READINESS_CATCHING_UP;
}

/* A leader that has stepped down or lost its log notes no leader, but may get a successor. */
static bool kbr_readiness_is_led(const struct kbr_replica_state *state)
{
	return state->leader >= 0 || (state->isr.count && state->isr.count + state->elr.count > 1);
}

enum kbroker_awaited kbr_readiness_awaits(struct kbr_partition *part)
{
	s32 me = READ_ONCE(part->topic->broker->id);
	struct kbr_replica_state state;
	enum kbroker_replica_role role;
	unsigned int i;

	if (!kbr_replica_get(part, &state, &role))
		return KBROKER_AWAITED_STATE;
	if (role == KBROKER_REPLICA_ROLE_NONE || !kbr_readiness_is_led(&state))
		return KBROKER_AWAITED_NO;
	/* A move keeps the old replicas until the new ones are in sync, which can take hours. */
	for (i = 0; i < state.replicas.count; i++)
		if (state.replicas.id[i] == me && state.adding & BIT(i))
			return KBROKER_AWAITED_NO;
	if (!kbr_partition_serves(part))
		return KBROKER_AWAITED_LOG;
	if (state.leader < 0 || !kbr_id_set_has(&state.isr, me))
		return KBROKER_AWAITED_ISR;
	return KBROKER_AWAITED_NO;
}

void kbr_readiness_check(struct kbr_broker *broker)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	unsigned int i;

	if (kbr_readiness_of(broker) != KBROKER_READINESS_CATCHING_UP)
		return;
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
			if (kbr_readiness_awaits(part) != KBROKER_AWAITED_NO) {
				kbr_topic_put(topic);
				return;
			}
		}
		cond_resched();
	}
	WRITE_ONCE(kbr_cluster_of(broker)->ready, true);
	pr_info("%s: ready: in sync in all partitions that have a leader\n", broker->name);
}

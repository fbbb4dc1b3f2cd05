// SPDX-License-Identifier: GPL-2.0-or-later
/* The commands that change in-sync sets, leaders and replicas. Like apply.c, they must be deterministic. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apply.h"
#include "forecast.h"
#include "goals.h"
#include "recover.h"

/* ---- in-sync sets ---- */

static bool isr_change_read(struct kbd_applying *apply, const struct kbd_attr *attr,
			    struct kbd_isr_change *change)
{
	const struct kbd_attr *epochs = &attr[KBROKER_A_REQUEST_ISR_EPOCHS];
	unsigned int i;

	change->leader_epoch = kbd_u32(&attr[KBROKER_A_REQUEST_LEADER_EPOCH]);
	change->partition_epoch = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITION_EPOCH]);
	if (!kbd_ids(&attr[KBROKER_A_REQUEST_ISR], &change->isr) ||
	    (epochs->data && epochs->len != 8 * change->isr.count)) {
		kbd_refuse_decision(apply, KBD_INVALID);
		return false;
	}
	for (i = 0; i < change->isr.count; i++)
		change->epochs[i] = epochs->data ? (s64)kbd_get_be64(epochs->data + 8 * i) : -1;
	return true;
}

static enum kbd_refusal lose(struct kbd_applying *apply, struct kbd_partition *part,
			     const struct kbd_isr_change *change)
{
	const struct kbd_loss loss = {
		.id = change->leader,
		.broker_epoch = change->broker_epoch,
		.partition_epoch = change->partition_epoch,
	};

	return kbd_partition_lose(part, &apply->state->brokers, &loss);
}

/* Change the in-sync set of the partition in @attr. */
void kbd_apply_isr(struct kbd_applying *apply, const struct kbd_attr *attr, struct kbd_isr_change *change)
{
	u32 number = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITION]);
	struct kbd_topic *topic = kbd_request_topic(apply, attr);
	enum kbd_refusal refusal;
	struct kbd_set before;

	if (!topic)
		return;
	if (number >= topic->partitions)
		return kbd_refuse(apply, ENOENT, "topic '%.100s' has no partition %u", topic->name,
				  number);
	if (!isr_change_read(apply, attr, change))
		return;
	before = topic->partition[number].replicas;
	if (kbd_u8(&attr[KBROKER_A_REQUEST_LOST])) {
		refusal = lose(apply, &topic->partition[number], change);
		if (refusal == KBD_INELIGIBLE)
			return kbd_refuse(apply, ENOLINK, KBD_WHY_LOST);
		if (refusal == KBD_OK)
			apply->state->touched.lost = change->leader;
	} else {
		refusal = kbd_partition_change_isr(&topic->partition[number],
						   &apply->state->brokers, change);
	}
	/* KBD_INELIGIBLE also changes the partition: it raises the partition epoch. */
	if (refusal == KBD_OK || refusal == KBD_INELIGIBLE)
		kbd_state_touch(apply->state, topic, number, &before);
	kbd_refuse_decision(apply, refusal);
}

bool kbd_apply_lost(const struct kbd_state *state, const struct kbd_message *msg,
		    struct kbd_ref *ref, s32 *id)
{
	struct kbd_result result;
	struct kbd_applying apply = { .state = (struct kbd_state *)state, .msg = msg, .result = &result };
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_isr_change change = { 0 };
	struct kbd_partition part;
	enum kbd_refusal refusal;

	if (!kbd_u8(&msg->attr[KBROKER_A_REQUEST_LOST]) || !msg->attr[KBD_A_PEER].data ||
	    kbd_u8(&msg->attr[KBROKER_A_REQUEST_KIND]) != KBROKER_REQUEST_KIND_ISR)
		return false;
	ref->topic = kbd_request_topic(&apply, msg->attr);
	ref->partition = kbd_u32(&msg->attr[KBROKER_A_REQUEST_PARTITION]);
	if (!ref->topic || ref->partition >= ref->topic->partitions)
		return false;
	kbd_open(&msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	*id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	change.leader = *id;
	change.broker_epoch = kbd_u64(&peer[KBROKER_A_PEER_EPOCH]);
	change.partition_epoch = kbd_u32(&msg->attr[KBROKER_A_REQUEST_PARTITION_EPOCH]);
	/* Dry run on a copy of the partition. */
	part = ref->topic->partition[ref->partition];
	refusal = lose(&apply, &part, &change);
	return refusal == KBD_OK || refusal == KBD_INELIGIBLE;
}

/* Change the in-sync sets of several partitions with a single Raft log entry (level 2). */
void kbd_apply_isrs(struct kbd_applying *apply)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1], item[KBROKER_A_REQUEST_MAX + 1];
	struct kbd_isr_change change = { 0 };
	const struct kbd_broker *broker;
	size_t pos = 0;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	change.leader = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	change.broker_epoch = kbd_u64(&peer[KBROKER_A_PEER_EPOCH]);
	broker = kbd_broker_find(&apply->state->brokers, change.leader);
	if (!broker || broker->epoch != change.broker_epoch)
		return kbd_refuse(apply, ESTALE, "the broker has registered again in the meantime");
	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_ISR)
			continue;
		kbd_open(&attr, item, KBROKER_A_REQUEST_MAX + 1);
		kbd_apply_isr(apply, item, &change);
	}
	/* Report success even if some changes were refused: their leader learns that from the partition state. */
	apply->result->err = 0;
	*apply->result->text = '\0';
}

bool kbd_isr_moves_leader(const struct kbd_state *state, const struct kbd_attr *nest,
			  struct kbd_ref *ref)
{
	struct kbd_result result;
	struct kbd_applying apply = { .state = (struct kbd_state *)state, .result = &result };
	struct kbd_attr item[KBROKER_A_REQUEST_MAX + 1];
	const struct kbd_broker *leader;
	struct kbd_isr_change change;
	struct kbd_partition next;
	int i;

	kbd_open(nest, item, KBROKER_A_REQUEST_MAX + 1);
	ref->topic = kbd_request_topic(&apply, item);
	ref->partition = kbd_u32(&item[KBROKER_A_REQUEST_PARTITION]);
	if (!ref->topic || ref->partition >= ref->topic->partitions ||
	    !isr_change_read(&apply, item, &change))
		return false;
	next = ref->topic->partition[ref->partition];
	leader = kbd_broker_find(&apply.state->brokers, next.leader);
	/* A leader that resigns cannot wait, nor can writers that need the new replica. */
	if (!leader || !kbd_set_has(&change.isr, leader->id) ||
	    next.isr.count < kbd_partition_minimum(&next))
		return false;
	for (i = 0; i < change.isr.count; i++)
		if (kbd_goals_flags(state, change.isr.id[i]) & KBD_NODE_IS_SICK)
			return false;
	change.leader = leader->id;
	change.broker_epoch = leader->epoch;
	kbd_partition_change_isr(&next, &state->brokers, &change);
	return next.leader != leader->id;
}

/* ---- leaders and replicas ---- */

/* Find the partition that the attributes @replica name. If there is none, refuse the command and return NULL. */
static struct kbd_topic *replica_partition(struct kbd_applying *apply, const struct kbd_attr *replica,
					   u32 *number)
{
	const char *name = kbd_text(&replica[KBROKER_A_REPLICA_TOPIC]);
	const u8 *id = replica[KBROKER_A_REPLICA_TOPIC_ID].data;
	struct kbd_topic *topic = id ? kbd_topic_by_id(apply->state, id) :
				  kbd_topic_find(apply->state, name);

	*number = kbd_u32(&replica[KBROKER_A_REPLICA_PARTITION]);
	if (topic && *number < topic->partitions)
		return topic;
	if (topic)
		kbd_refuse(apply, ENOENT, "topic '%.100s' has no partition %u", topic->name, *number);
	else
		kbd_refuse(apply, ENOENT, "topic '%.100s' does not exist", name);
	return NULL;
}

static void elect(struct kbd_applying *apply, struct kbd_topic *topic, u32 number, bool unclean)
{
	struct kbd_partition *part = &topic->partition[number];
	struct kbd_brokers *brokers = &apply->state->brokers;
	struct kbd_set before = part->replicas;
	bool allowed = part->unclean;
	s32 preferred;

	if (unclean) {
		part->unclean = true;
		kbd_update(apply, topic, number);
		part->unclean = allowed;
		return;
	}
	preferred = kbd_partition_preferred(part, brokers);
	if (preferred != KBD_NO_BROKER &&
	    kbd_partition_move_leader(part, brokers, part->leader, preferred) == KBD_OK)
		kbd_state_touch(apply->state, topic, number, &before);
}

/* From level 10 on, the controller names the best log of an unclean election (compare.h). */
static void elect_named(struct kbd_applying *apply, struct kbd_topic *topic, u32 number,
			const struct kbd_attr *leader)
{
	struct kbd_partition *part = &topic->partition[number];
	struct kbd_set before = part->replicas;

	if (apply->state->level >= KBD_GENERATIONS_LEVEL && leader->data &&
	    kbd_partition_force(part, &apply->state->brokers, kbd_u32(leader)))
		kbd_state_touch(apply->state, topic, number, &before);
}

void kbd_apply_preferred(struct kbd_state *state, const struct kbd_ref *ref)
{
	elect(&(struct kbd_applying) { .state = state }, ref->topic, ref->partition, false);
}

static const char *why_not_leader(u32 flags)
{
	if (flags & KBD_NODE_IS_MAINTAINED)
		return "in maintenance";
	if (flags & KBD_NODE_IS_UNREACHED)
		return "not reachable";
	return flags & KBD_NODE_IS_SICK ? "unhealthy, or was recently" :
					  "not active or not in sync";
}

/* Refuse the command if the election did not give @part the requested leader. */
static void check_elected(struct kbd_applying *apply, const struct kbd_partition *part, bool unclean)
{
	if (kbd_partition_waits(part, &apply->state->brokers))
		kbd_refuse(apply, EAGAIN,
			   "the controller is waiting for the logs of other replicas: start their brokers, or try again later");
	else if (part->leader == KBD_NO_BROKER)
		kbd_refuse(apply, EHOSTUNREACH, "no active broker has a replica%s",
			   unclean ? "" : " with all committed records");
	else if (!unclean && part->target.count)
		kbd_refuse(apply, EBUSY, "the partition is being reassigned");
	else if (!unclean && part->leader != part->replicas.id[0])
		kbd_refuse(apply, EHOSTUNREACH, "the preferred leader, broker %d, is %s", part->replicas.id[0],
			   why_not_leader(kbd_goals_flags(apply->state, part->replicas.id[0])));
}

void kbd_apply_elect(struct kbd_applying *apply)
{
	bool unclean = kbd_u8(&apply->msg->attr[KBD_A_UNCLEAN]);
	struct kbd_attr attr, replica[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_topic *topic;
	unsigned int i;
	size_t pos = 0;
	u32 number;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_REPLICA)
			continue;
		kbd_open(&attr, replica, KBROKER_A_REPLICA_MAX + 1);
		topic = replica_partition(apply, replica, &number);
		if (!topic)
			continue;
		if (unclean)
			elect_named(apply, topic, number, &replica[KBROKER_A_REPLICA_LEADER]);
		elect(apply, topic, number, unclean);
		check_elected(apply, &topic->partition[number], unclean);
	}
	if (apply->msg->attr[KBD_A_REPLICA].data)
		return;
	/* No partition is named: elect for all. An unclean election must name them, since it loses records. */
	if (unclean)
		return kbd_refuse(apply, EINVAL, "name the partitions: an unclean election can lose records");
	for (i = 0; i < apply->state->topics; i++)
		for (number = 0; number < apply->state->by_name[i]->partitions; number++)
			elect(apply, apply->state->by_name[i], number, false);
}

/* Make the replica with the best log the leader, unless leader epoch or broker epoch changed since the comparison. */
static void appoint(struct kbd_applying *apply, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_A_END], replica[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_brokers *brokers = &apply->state->brokers;
	const struct kbd_broker *broker;
	struct kbd_partition *part;
	struct kbd_topic *topic;
	struct kbd_set before;
	u32 number;

	kbd_open(nest, attr, KBD_A_END);
	kbd_open(&attr[KBD_A_REPLICA], replica, KBROKER_A_REPLICA_MAX + 1);
	topic = replica_partition(apply, replica, &number);
	broker = kbd_broker_find(brokers, kbd_u32(&replica[KBROKER_A_REPLICA_LEADER]));
	if (!topic || !broker || broker->epoch != (s64)kbd_u64(&attr[KBD_A_EPOCH]))
		return;
	part = &topic->partition[number];
	before = part->replicas;
	if (part->leader_epoch == (s32)kbd_u32(&replica[KBROKER_A_REPLICA_LEADER_EPOCH]) &&
	    kbd_partition_appoint(part, brokers, broker->id, kbd_u8(&attr[KBD_A_UNCLEAN])))
		kbd_state_touch(apply->state, topic, number, &before);
}

void kbd_apply_appoint(struct kbd_applying *apply)
{
	struct kbd_attr attr;
	size_t pos = 0;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr))
		if (attr.type == KBD_A_PARTITION)
			appoint(apply, &attr);
}

/* Redirecting a reassignment to @target drops replicas that it was adding. Refuse if the ISR depends on them. */
static bool refuse_drop(struct kbd_applying *apply, const struct kbd_partition *part, const struct kbd_set *target)
{
	struct kbd_partition next = *part;
	int i;

	if (kbd_partition_reassign(&next, &apply->state->brokers, target, apply->state->level) != KBD_OK ||
	    next.isr.count >= part->isr.count || next.isr.count >= target->count)
		return false;
	for (i = 0; kbd_set_has(&next.isr, part->isr.id[i]);)
		i++;
	kbd_refuse(apply, EBUSY,
		   "this would remove broker %d, which is in sync, while other brokers in the list are not: wait for them, or keep broker %d in the list",
		   part->isr.id[i], part->isr.id[i]);
	return true;
}

void kbd_apply_reassign(struct kbd_applying *apply)
{
	struct kbd_attr replica[KBROKER_A_REPLICA_MAX + 1];
	enum kbd_refusal refusal;
	struct kbd_set target, before;
	struct kbd_topic *topic;
	u32 number;

	kbd_open(&apply->msg->attr[KBD_A_REPLICA], replica, KBROKER_A_REPLICA_MAX + 1);
	topic = replica_partition(apply, replica, &number);
	if (!topic)
		return;
	if (!kbd_ids(&replica[KBROKER_A_REPLICA_REPLICAS], &target))
		return kbd_refuse_decision(apply, KBD_INVALID);
	if (!kbd_all_known(apply, &target, &topic->partition[number].replicas))
		return;
	if (apply->state->level >= KBD_SAFE_MOVES_LEVEL && refuse_drop(apply, &topic->partition[number], &target))
		return;
	before = topic->partition[number].replicas;
	refusal = kbd_partition_reassign(&topic->partition[number], &apply->state->brokers,
					 &target, apply->state->level);
	if (refusal == KBD_OK)
		topic->partition[number].flags = 0;
	if ((refusal == KBD_OK || refusal == KBD_NOTHING) && apply->state->level >= KBD_GOALS_LEVEL) {
		topic->partition[number].flags |= KBD_PART_PINNED;
		topic->partition[number].wanted.count = 0;
	}
	if (refusal == KBD_OK)
		kbd_state_touch(apply->state, topic, number, &before);
	kbd_refuse_decision(apply, refusal);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tries commands on copies; see forecast.h. Those that name their partitions come by the thousand,
 * so they get no copy of the whole state.
 */
#include "forecast.h"

static void try_on_state(const struct kbd_state *state, const struct kbd_message *msg,
			 struct kbd_refs *refs)
{
	const struct kbd_partition *part;
	const struct kbd_topic *after = NULL;
	struct kbd_walk walk = { 0 };
	struct kbd_buf saved = { 0 };
	struct kbd_result result;
	struct kbd_state *copy;

	kbd_state_save(state, &saved);
	copy = kbd_state_load(saved.data, saved.len, result.text);
	kbd_buf_free(&saved);
	if (!copy)
		return;
	kbd_apply(copy, state->index + 1, msg, &result);
	while ((part = kbd_state_walk(state, &walk))) {
		u32 number = walk.ref.partition;

		if (!number)
			after = kbd_topic_by_id(copy, walk.ref.topic->id);
		if (after && after->partition[number].leader_epoch != part->leader_epoch)
			kbd_refs_add(refs, walk.ref.topic, number);
	}
	kbd_state_free(copy);
}

/* Try the election or the reassignment of the KBD_A_REPLICA @nest. */
static bool try_on_partition(const struct kbd_state *state, enum kbd_kind kind,
			     const struct kbd_attr *nest, struct kbd_ref *ref)
{
	struct kbd_attr attr[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_partition next;
	struct kbd_set target;
	const u8 *id;

	kbd_open(nest, attr, KBROKER_A_REPLICA_MAX + 1);
	id = attr[KBROKER_A_REPLICA_TOPIC_ID].data;
	ref->topic = id ? kbd_topic_by_id(state, id) :
			  kbd_topic_find(state, kbd_text(&attr[KBROKER_A_REPLICA_TOPIC]));
	ref->partition = kbd_u32(&attr[KBROKER_A_REPLICA_PARTITION]);
	if (!ref->topic || ref->partition >= ref->topic->partitions)
		return false;
	next = ref->topic->partition[ref->partition];
	if (kind == KBD_ELECT)
		return kbd_partition_preferred(&next, &state->brokers) != KBD_NO_BROKER;
	if (kbd_ids(&attr[KBROKER_A_REPLICA_REPLICAS], &target))
		kbd_partition_reassign(&next, &state->brokers, &target, state->level);
	return next.leader_epoch != ref->topic->partition[ref->partition].leader_epoch;
}

void kbd_forecast(const struct kbd_state *state, const struct kbd_message *msg,
		  struct kbd_refs *refs)
{
	bool elects = msg->kind == KBD_ELECT && !kbd_u8(&msg->attr[KBD_A_UNCLEAN]);
	struct kbd_attr attr;
	struct kbd_ref ref;
	size_t pos = 0;

	/* Only the last step of a round has planned moves. */
	if (msg->kind == KBD_GOAL || (msg->kind == KBD_STEP && kbd_u8(&msg->attr[KBD_A_LAST])) ||
	    (elects && !msg->attr[KBD_A_REPLICA].data)) {
		try_on_state(state, msg, refs);
		return;
	}
	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		bool moves = false;

		if (attr.type == KBD_A_ISR && msg->kind == KBD_ISR)
			moves = kbd_isr_moves_leader(state, &attr, &ref);
		else if (attr.type == KBD_A_REPLICA && (elects || msg->kind == KBD_REASSIGN))
			moves = try_on_partition(state, msg->kind, &attr, &ref);
		if (moves)
			kbd_refs_add(refs, ref.topic, ref.partition);
	}
}

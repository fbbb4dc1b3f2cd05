// SPDX-License-Identifier: GPL-2.0-or-later
/* The state with which the surviving nodes of a cluster continue; see rescue.h. */
#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "recover.h"
#include "rescue.h"

#define SEPARATORS	", \t\r\n"

bool kbd_survivors_has(const struct kbd_survivors *survivors, s32 id)
{
	unsigned int i;

	for (i = 0; i < survivors->count; i++)
		if (survivors->id[i] == id)
			return true;
	return false;
}

bool kbd_survivors_add(struct kbd_survivors *survivors, s32 id)
{
	if (kbd_survivors_has(survivors, id))
		return true;
	if (survivors->count == KBD_BROKERS_MAX)
		return false;
	survivors->id[survivors->count++] = id;
	return true;
}

bool kbd_survivors_parse(struct kbd_survivors *survivors, const char *text)
{
	unsigned long id;
	char *end;

	for (text += strspn(text, SEPARATORS); *text; text = end + strspn(end, SEPARATORS)) {
		id = strtoul(text, &end, 10);
		if (!isdigit((unsigned char)*text) || id > KBROKER_ID_MAX || !kbd_survivors_add(survivors, id))
			return false;
	}
	return true;
}

enum kbd_risk kbd_rescue_risk(const struct kbd_partition *part, const struct kbd_survivors *survivors)
{
	enum kbd_risk risk = KBD_RISK_GONE;
	unsigned int i;

	for (i = 0; i < part->replicas.count; i++) {
		s32 id = part->replicas.id[i];

		if (!kbd_survivors_has(survivors, id))
			continue;
		if (kbd_set_has(&part->isr, id) || kbd_set_has(&part->elr, id))
			return KBD_RISK_NONE;
		risk = KBD_RISK_BEHIND;
	}
	return risk;
}

/* The lost nodes may have raised the level without this one, and a level must never fall. */
static void raise_level(struct kbd_state *state)
{
	struct kbd_buf buf = { 0 };
	struct kbd_result result;
	struct kbd_message msg;

	kbd_begin(&buf, KBD_UPGRADE);
	kbd_put_u32(&buf, KBD_A_LEVEL, KBD_LEVEL);
	if (kbd_decode(&msg, buf.data, buf.len, result.text))
		abort();
	kbd_apply(state, state->index, &msg, &result);
	kbd_buf_free(&buf);
}

/* Add a report of @topic from the old Raft log, because a broker that was stopped may have missed the topic. */
static void report_topic(struct kbd_state *state, const struct kbd_topic *topic, bool deleted)
{
	struct kbd_buf buf = { 0 };
	struct kbd_attr nest;

	kbd_begin(&buf, KBD_FOUND);
	kbd_topic_save(topic, &buf);
	if (deleted)
		kbd_put(&buf, KBROKER_A_TOPIC_DELETED, "", 0);
	nest = (struct kbd_attr) { .data = buf.data + KBD_HEADER_SIZE, .len = buf.len - KBD_HEADER_SIZE };
	kbd_state_add_found(state, KBD_NO_BROKER, 0, &nest);
	kbd_buf_free(&buf);
}

void kbd_rescue_begin(struct kbd_state *state, u64 last, const struct kbd_survivors *survivors)
{
	struct kbd_brokers *brokers = &state->brokers;
	unsigned int i;

	raise_level(state);
	state->index = last + KBD_RESCUE_INDEXES;
	state->entries.index = state->index;
	for (i = 0; i < state->topics; i++)
		report_topic(state, state->by_name[i], false);
	for (i = 0; i < state->deletions; i++)
		report_topic(state, state->deleted[i].topic, true);
	kbd_recover_begin(state);
	state->rescuing = true;
	if (state->epoch_floor < KBD_RECOVER_EPOCH_MAX)
		state->epoch_floor += KBD_RESCUE_EPOCHS;
	/*
	 * Skip broker epochs that lost nodes may have used. The new epochs also invalidate the
	 * brokers' reports from an earlier recovery.
	 */
	state->next_epoch += KBD_RESCUE_EPOCHS;
	for (i = 0; i < brokers->count; i++) {
		brokers->broker[i].epoch = state->next_epoch++;
		brokers->broker[i].fenced = true;
		brokers->broker[i].flags = 0;
	}
	for (i = brokers->count; i--;)
		if (!kbd_survivors_has(survivors, brokers->broker[i].id))
			kbd_apply_remove(state, brokers->broker[i].id);
	for (i = 0; i < brokers->count; i++)
		assert(kbd_survivors_has(survivors, brokers->broker[i].id));
}

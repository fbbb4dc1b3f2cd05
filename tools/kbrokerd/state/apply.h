/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Private to the files that carry out commands; state.h has kbd_apply(). */
#ifndef _KBROKERD_STATE_APPLY_H
#define _KBROKERD_STATE_APPLY_H

#include "state.h"

/**
 * struct kbd_applying - a command that is being carried out
 * @state: the state that it changes
 * @msg: the command
 * @result: its result
 * @dry: stop after the checks, and leave @state as it is
 */
struct kbd_applying {
	struct kbd_state *state;
	const struct kbd_message *msg;
	struct kbd_result *result;
	bool dry;
};

/* apply.c */
void kbd_refuse(struct kbd_applying *apply, int err, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
void kbd_refuse_decision(struct kbd_applying *apply, enum kbd_refusal refusal);
bool kbd_all_known(struct kbd_applying *apply, const struct kbd_set *replicas, const struct kbd_set *had);
void kbd_touched_topic(struct kbd_applying *apply, const struct kbd_topic *topic);
void kbd_update(struct kbd_applying *apply, struct kbd_topic *topic, u32 number);
bool kbd_compact_offsets(const struct kbd_state *state, struct kbd_topic *topic);

/* apply_topics.c */
struct kbd_topic *kbd_request_topic(struct kbd_applying *apply, const struct kbd_attr *attr);
int kbd_configs_check(struct kbd_applying *apply);
void kbd_configs_set(struct kbd_applying *apply, struct kbd_topic *topic);
void kbd_apply_topic_new(struct kbd_applying *apply);
void kbd_apply_topic_set(struct kbd_applying *apply);
void kbd_apply_topic_del(struct kbd_applying *apply);
void kbd_apply_topic_undel(struct kbd_applying *apply);
void kbd_apply_forget(struct kbd_applying *apply);

/* apply_leaders.c */
void kbd_apply_isr(struct kbd_applying *apply, const struct kbd_attr *attr, struct kbd_isr_change *change);
void kbd_apply_isrs(struct kbd_applying *apply);
void kbd_apply_elect(struct kbd_applying *apply);
void kbd_apply_appoint(struct kbd_applying *apply);
void kbd_apply_reassign(struct kbd_applying *apply);

#endif /* _KBROKERD_STATE_APPLY_H */

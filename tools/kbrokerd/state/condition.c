// SPDX-License-Identifier: GPL-2.0-or-later
/* A node's condition and its encoding; see condition.h. */
#include <stdio.h>

#include "condition.h"

const char *kbd_probe_kind_name(enum kbd_probe_kind kind)
{
	switch (kind) {
	case KBD_PROBE_DISK:
		return "disk";
	case KBD_PROBE_LISTENER:
		return "listener";
	case KBD_PROBE_PEER:
		return "peer";
	case KBD_PROBE_TOKENS:
		return "tokens";
	case KBD_PROBE_KEYS:
		return "keys";
	case KBD_PROBE_FOLLOWER:
		return "follower";
	}
	return NULL;
}

void kbd_condition_add(struct kbd_condition *condition, const struct kbd_probe *probe)
{
	unsigned int at = condition->count;

	if (at < KBD_PROBES_MAX) {
		condition->probe[condition->count++] = *probe;
		return;
	}
	while (probe->result == KBD_PROBE_FAILED && at--) {
		struct kbd_probe *old = &condition->probe[at];

		if (old->kind != KBD_PROBE_DISK && old->result != KBD_PROBE_FAILED) {
			*old = *probe;
			return;
		}
	}
}

const struct kbd_probe *kbd_condition_find(const struct kbd_condition *condition,
					   enum kbd_probe_kind kind, s32 id)
{
	unsigned int i;

	for (i = 0; i < condition->count; i++)
		if (condition->probe[i].kind == kind && condition->probe[i].id == id)
			return &condition->probe[i];
	return NULL;
}

static void put_probe(struct kbd_buf *buf, const struct kbd_probe *probe)
{
	size_t nest = kbd_nest(buf, KBD_CONDITION_PROBE);

	kbd_put_u8(buf, KBD_PROBE_A_KIND, probe->kind);
	kbd_put_u8(buf, KBD_PROBE_A_RESULT, probe->result);
	kbd_put_u32(buf, KBD_PROBE_A_ID, probe->id);
	kbd_put_u32(buf, KBD_PROBE_A_TRIES, probe->tries);
	kbd_put_u32(buf, KBD_PROBE_A_FOR, probe->for_ms);
	if (probe->waiting_ms)
		kbd_put_u32(buf, KBD_PROBE_A_WAITING, probe->waiting_ms);
	kbd_put_u32(buf, KBD_PROBE_A_LATENCY, probe->latency_us);
	kbd_put_text(buf, KBD_PROBE_A_NAME, probe->name);
	if (*probe->error)
		kbd_put_text(buf, KBD_PROBE_A_ERROR, probe->error);
	kbd_nest_end(buf, nest);
}

void kbd_condition_put(struct kbd_buf *buf, const struct kbd_condition *condition)
{
	size_t nest = kbd_nest(buf, KBD_A_CONDITION);
	unsigned int i;

	for (i = 0; i < condition->count; i++)
		put_probe(buf, &condition->probe[i]);
	kbd_nest_end(buf, nest);
}

static void read_probe(struct kbd_condition *condition, const struct kbd_attr *nest)
{
	struct kbd_attr attrs[KBD_PROBE_A_END];
	struct kbd_probe probe;

	kbd_open(nest, attrs, KBD_PROBE_A_END);
	probe = (struct kbd_probe) {
		.kind = kbd_u8(&attrs[KBD_PROBE_A_KIND]),
		.result = kbd_u8(&attrs[KBD_PROBE_A_RESULT]),
		.id = kbd_u32(&attrs[KBD_PROBE_A_ID]),
		.tries = kbd_u32(&attrs[KBD_PROBE_A_TRIES]),
		.for_ms = kbd_u32(&attrs[KBD_PROBE_A_FOR]),
		.waiting_ms = kbd_u32(&attrs[KBD_PROBE_A_WAITING]),
		.latency_us = kbd_u32(&attrs[KBD_PROBE_A_LATENCY]),
	};
	snprintf(probe.name, sizeof(probe.name), "%s", kbd_text(&attrs[KBD_PROBE_A_NAME]));
	snprintf(probe.error, sizeof(probe.error), "%s", kbd_text(&attrs[KBD_PROBE_A_ERROR]));
	if (kbd_probe_kind_name(probe.kind) && probe.result <= KBD_PROBE_FAILED)
		kbd_condition_add(condition, &probe);
}

void kbd_condition_read(struct kbd_condition *condition, const struct kbd_attr *nest)
{
	struct kbd_attr attr;
	size_t pos = 0;

	condition->count = 0;
	while (kbd_each(nest->data, nest->len, &pos, &attr))
		if (attr.type == KBD_CONDITION_PROBE)
			read_probe(condition, &attr);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* A running checksum of the applied entries; see history.h. */
#include "history.h"

void kbd_history_note(struct kbd_history *history, const struct kbd_state *state)
{
	unsigned int at = history->count % KBD_HISTORY_KEPT;

	if (state->level < KBD_HISTORY_LEVEL)
		return;
	history->after[at].index = state->index;
	history->after[at].sum = state->history;
	history->count++;
}

void kbd_history_put(struct kbd_buf *buf, const struct kbd_state *state)
{
	kbd_put_u64(buf, KBD_A_INDEX, state->index);
	if (state->level >= KBD_HISTORY_LEVEL)
		kbd_put_u64(buf, KBD_A_HISTORY, state->history);
}

bool kbd_history_differs(const struct kbd_history *history, const struct kbd_message *heartbeat)
{
	u64 index = kbd_u64(&heartbeat->attr[KBD_A_INDEX]), back;

	if (!heartbeat->attr[KBD_A_HISTORY].data)
		return false;
	for (back = 1; back <= history->count && back <= KBD_HISTORY_KEPT; back++) {
		unsigned int at = (history->count - back) % KBD_HISTORY_KEPT;

		if (history->after[at].index == index)
			return history->after[at].sum != kbd_u64(&heartbeat->attr[KBD_A_HISTORY]);
		/* The index is unknown: either the sender is ahead, or it applied a command that this log lacks. */
		if (history->after[at].index < index)
			return back > 1;
	}
	return false;
}

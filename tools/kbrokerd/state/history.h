/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A running checksum of the applied entries (level 7). Raft identifies an entry by index and term, but daemons that
 * restarted from old copies of their directories can write different entries with the same index and term. So
 * heartbeats carry the checksum, and the controller compares it with its own checksum at that index.
 */
#ifndef _KBROKERD_STATE_HISTORY_H
#define _KBROKERD_STATE_HISTORY_H

#include "state.h"

/* Number of checksums kept. A daemon that lags by more entries is checked once it has caught up. */
#define KBD_HISTORY_KEPT	1024

/**
 * struct kbd_history - the checksums after the last entries
 * @count: number of entries that were ever noted
 * @after: index and checksum of each; the oldest is replaced
 */
struct kbd_history {
	u64 count;
	struct {
		u64 index;
		u64 sum;
	} after[KBD_HISTORY_KEPT];
};

/** kbd_history_note() - note the checksum of @state, which has just changed */
void kbd_history_note(struct kbd_history *history, const struct kbd_state *state);
/** kbd_history_put() - append the index of @state, and its checksum if it has one, to a heartbeat */
void kbd_history_put(struct kbd_buf *buf, const struct kbd_state *state);
/** kbd_history_differs() - whether the sender of a heartbeat has applied other entries; false if that is not known */
bool kbd_history_differs(const struct kbd_history *history, const struct kbd_message *heartbeat);

#endif /* _KBROKERD_STATE_HISTORY_H */

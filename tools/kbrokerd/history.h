/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A running checksum of the applied entries (level 7). Raft tells entries apart by index and term, but daemons that
 * have gone on from old copies of their directories can write other entries with the same ones. So heartbeats carry
 * the checksum, and the controller compares it with its own at that index.
 */
#ifndef _KBROKERD_HISTORY_H
#define _KBROKERD_HISTORY_H

#include "state.h"

/* A daemon that lags by more entries is compared when it has caught up. */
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

#endif /* _KBROKERD_HISTORY_H */

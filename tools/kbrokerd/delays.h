/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the followers that keep delaying this broker's commits. A slow or lossy link passes the
 * probes, so this uses the kernel's measurement of real replication.
 */
#ifndef _KBROKERD_DELAYS_H
#define _KBROKERD_DELAYS_H

#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/election.h"

/**
 * struct kbd_delay - the recent waits for one follower
 * @id: node.id
 * @second: the time of the last reading; 0 if the entry is unused
 * @total_ms: the kernel's counter at that time
 * @ms: a ring with the counter's growth in each second
 */
struct kbd_delay {
	s32 id;
	u64 second;
	u64 total_ms;
	u16 ms[KBD_DELAY_SECONDS];
};

/**
 * struct kbd_delays - the recent waits for all followers; all zero at first
 * @follower: the entries, in no order
 */
struct kbd_delays {
	struct kbd_delay follower[KBD_BROKERS_MAX];
};

/** kbd_delays_note() - take a reading of peer @id's late-ms; call this about once a second */
void kbd_delays_note(struct kbd_delays *delays, s32 id, u64 total_ms, u64 second);
/** kbd_delays_report() - add a KBD_PROBE_FOLLOWER for followers that keep being late */
void kbd_delays_report(const struct kbd_delays *delays, u64 second,
		       struct kbd_condition *condition);

#endif /* _KBROKERD_DELAYS_H */

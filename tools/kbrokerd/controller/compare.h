/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The controller's elections after an outage. If all active replicas that may lead a partition have stopped uncleanly,
 * their brokers report where their logs end, and election.c compares the reports.
 *
 * The brokers report every leaderless partition, so that an unclean election gets the best log that
 * is left, and not an old copy that happens to be the first replica.
 *
 * Reports and times are not part of the replicated state: brokers repeat their reports, and a new controller starts the
 * wait again.
 */
#ifndef _KBROKERD_CONTROLLER_COMPARE_H
#define _KBROKERD_CONTROLLER_COMPARE_H

#include "kbrokerd/state/state.h"

/**
 * struct kbd_contests - the partitions that wait for a comparison; all zeros if there are none
 * @count: number of partitions
 * @contest: the partitions, sorted by topic UUID and number
 * @current: false if the state has changed since the list was built
 * @patience_ms: until when unclean elections wait for missing reports
 */
struct kbd_contests {
	unsigned int count;
	struct kbd_contest *contest;
	bool current;
	u64 patience_ms;
};

void kbd_contests_clear(struct kbd_contests *all);
/** kbd_contests_hear() - note a broker's message of kind KBD_TAILS */
void kbd_contests_hear(struct kbd_contests *all, const struct kbd_state *state, const struct kbd_message *msg,
		       u64 now_ms);

/**
 * kbd_contests_decide() - choose leaders for partitions whose reports are complete, or that have waited @wait_ms
 * @buf: set to an entry of kind KBD_APPOINT
 * @late: set to the number of partitions in it for which reports are missing
 *
 * Return: the number of partitions in @buf.
 */
unsigned int kbd_contests_decide(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms,
				 u64 wait_ms, struct kbd_buf *buf, unsigned int *late);

/** kbd_contests_is_unclean() - whether @msg is an unclean election, which compares the logs */
bool kbd_contests_is_unclean(const struct kbd_message *msg);
/** kbd_contests_delay() - whether that election should wait for the report of an active broker */
bool kbd_contests_delay(struct kbd_contests *all, const struct kbd_state *state,
			const struct kbd_message *msg, u64 now_ms);
/** kbd_contests_name_leaders() - set @buf to that election, with the broker of each best log */
void kbd_contests_name_leaders(struct kbd_contests *all, const struct kbd_state *state,
			       const struct kbd_message *msg, u64 now_ms, struct kbd_buf *buf);

/** kbd_contests_describe() - append a KBD_A_MESSAGE that says which brokers are awaited, if any are */
void kbd_contests_describe(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms, u64 wait_ms,
			   struct kbd_buf *buf);

#endif /* _KBROKERD_CONTROLLER_COMPARE_H */

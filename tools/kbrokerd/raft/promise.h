/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A promise is the state that Raft requires a daemon to remember: its vote, and the log entries that it has
 * acknowledged. If its directory is replaced by an old copy, the daemon has forgotten promises that other members rely
 * on, and a committed decision could be lost.
 */
#ifndef _KBROKERD_RAFT_PROMISE_H
#define _KBROKERD_RAFT_PROMISE_H

#include <linux/types.h>

/**
 * struct kbd_promise - a daemon's latest promise, or the corresponding state of its Raft log
 * @term: the latest Raft term that the daemon knows
 * @vote: the member that it voted for in this term, or 0
 * @index: the last entry stored in this term, or 0; for a log, its last entry
 */
struct kbd_promise {
	u64 term;
	u64 vote;
	u64 index;
};

/**
 * kbd_promise_kept() - whether a daemon with @log still has everything that it promised
 *
 * Entries that were stored in an earlier term may have been replaced since. Those of the
 * present term come from its leader, and stay.
 */
static inline bool kbd_promise_kept(const struct kbd_promise *promise, const struct kbd_promise *log)
{
	if (log->term != promise->term)
		return log->term > promise->term;
	return log->index >= promise->index && (!promise->vote || log->vote == promise->vote);
}

#endif /* _KBROKERD_RAFT_PROMISE_H */

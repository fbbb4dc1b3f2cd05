/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The bulletin in which kbroker-tokend tells its state. */
#ifndef KBROKER_COMMON_TOKENS_H
#define KBROKER_COMMON_TOKENS_H

#include <stdbool.h>
#include <stdlib.h>

#include "bulletin.h"

#define KT_BULLETIN_TOKENS	"tokens"
#define KT_PROBLEM_SIZE		512

/**
 * struct kt_tokens_state - the state of kbroker-tokend
 * @pid: its process id
 * @keys: number of keys that tokens are checked with; with 0, nobody can log in
 * @posted_ms: the time of this state on CLOCK_MONOTONIC; it is posted at least every ten seconds
 * @fetched_ms: when the keys were last fetched, since the epoch; 0 if never
 * @valid_until_ms: when they become too old, since the epoch
 * @accepted: number of accepted tokens since the daemon's start
 * @refused: that of refused ones
 * @undecided: that of tokens for which keys or configs were missing
 * @problem: the fault of the configs or of the last fetch, or ""
 */
struct kt_tokens_state {
	int32_t pid;
	uint32_t keys;
	int64_t posted_ms;
	int64_t fetched_ms;
	int64_t valid_until_ms;
	uint64_t accepted;
	uint64_t refused;
	uint64_t undecided;
	char problem[KT_PROBLEM_SIZE];
};

/** kt_tokens_read() - get the state; false, and all zeros, if the daemon is not running */
static inline bool kt_tokens_read(struct kt_tokens_state *state)
{
	size_t len;
	struct kt_tokens_state *posted = kt_bulletin_read(KT_BULLETIN_TOKENS, &len);
	bool runs = len >= sizeof(*state);

	*state = runs ? *posted : (struct kt_tokens_state){ 0 };
	state->problem[sizeof(state->problem) - 1] = '\0';
	free(posted);
	return runs;
}

#endif /* KBROKER_COMMON_TOKENS_H */

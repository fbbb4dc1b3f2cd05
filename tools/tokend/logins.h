/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers the module's jobs. Clients give up after a refusal, so a token of an unknown key is
 * refused only if a fetch that began after its arrival lacks the key, too. It waits for that fetch.
 */
#ifndef KBROKER_TOKEND_LOGINS_H
#define KBROKER_TOKEND_LOGINS_H

#include <linux/kbroker_verifier.h>

#include "common/tokens.h"
#include "settings.h"

/* Further tokens of unknown keys stay undecided, and their clients try again. */
#define KT_WAITING_MAX	64

/**
 * struct kt_logins - the logins of a broker
 * @file: the module's file of jobs
 * @settings: the broker's configs
 * @problem: why no token can be checked with them, or NULL
 * @state: counts the verdicts
 * @fetch: the number of the last fetch whose keys the waiting jobs have tried
 * @waiting: copies of the jobs that wait for a fetch, with its number and their deadlines
 */
struct kt_logins {
	int file;
	struct kt_settings settings;
	const char *problem;
	struct kt_tokens_state state;
	uint64_t fetch;
	struct kt_waiting {
		struct kbroker_token_job *job;
		uint64_t fetch;
		int64_t end_ms;
	} waiting[KT_WAITING_MAX];
};

/** kt_logins_take() - answer a job, or let it wait */
void kt_logins_take(struct kt_logins *logins, const struct kbroker_token_job *job);
/** kt_logins_resume() - answer the jobs whose wait is over; returns the next deadline */
int64_t kt_logins_resume(struct kt_logins *logins);

#endif /* KBROKER_TOKEND_LOGINS_H */

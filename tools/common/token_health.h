/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether clients can log in with tokens at the broker of this network namespace. */
#ifndef KBROKER_COMMON_TOKEN_HEALTH_H
#define KBROKER_COMMON_TOKEN_HEALTH_H

#include <stdio.h>

#include "clock.h"
#include "tokens.h"

#define KT_TOKENS_NEED_RIGHTS "ACLs (authorizer.class.name=StandardAuthorizer) or --listener-user"
/* A daemon that has not posted its state for this many seconds hangs. */
#define KT_TOKENS_SILENT_S	25

enum kt_token_trouble {
	KT_TOKENS_FINE,
	KT_TOKENS_STALE,	/* the last fetch has failed, but older keys are still valid */
	KT_TOKENS_UNUSABLE,
};

/**
 * struct kt_token_health - the state of a broker that offers OAUTHBEARER
 * @trouble: the verdict
 * @lacks_keys: tokens are unusable only for lack of keys, which may be the provider's fault
 * @why: its reason, or ""
 * @daemon: the state of kbroker-tokend
 */
struct kt_token_health {
	enum kt_token_trouble trouble;
	bool lacks_keys;
	char why[KT_PROBLEM_SIZE];
	struct kt_tokens_state daemon;
};

/** kt_token_health_read() - judge this broker, whose set-up lacks @needs unless that is NULL */
static inline void kt_token_health_read(struct kt_token_health *health, const char *needs)
{
	bool runs = kt_tokens_read(&health->daemon);

	health->trouble = KT_TOKENS_UNUSABLE;
	health->lacks_keys = false;
	if (needs) {
		snprintf(health->why, sizeof(health->why), "OAUTHBEARER needs %s", needs);
	} else if (!runs) {
		snprintf(health->why, sizeof(health->why), "kbroker-tokend is not running; %s",
			 "start its unit, or run 'kbroker-tokend --daemon'");
	} else if (kt_now_ms() / 1000 - health->daemon.posted_ms / 1000 > KT_TOKENS_SILENT_S) {
		snprintf(health->why, sizeof(health->why),
			 "kbroker-tokend is not responding; "
			 "kill process %d, and start the daemon again", health->daemon.pid);
	} else {
		snprintf(health->why, sizeof(health->why), "%s", health->daemon.problem);
		if (!health->why[0])
			health->trouble = KT_TOKENS_FINE;
		else if (health->daemon.keys)
			health->trouble = KT_TOKENS_STALE;
		else
			health->lacks_keys = true;
	}
}

/** kt_token_health_effect() - the effect of the trouble, as the beginning of a sentence */
static inline const char *kt_token_health_effect(const struct kt_token_health *health)
{
	return health->trouble == KT_TOKENS_STALE ? "Tokens are checked with old keys" :
						    "Clients cannot log in with tokens";
}

#endif /* KBROKER_COMMON_TOKEN_HEALTH_H */

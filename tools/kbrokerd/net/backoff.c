// SPDX-License-Identifier: GPL-2.0-or-later
/* Backoff after TLS has failed with another daemon; see backoff.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "backoff.h"

/* The first pause is short, because a daemon that stops during a handshake also seems to refuse. */
#define PAUSE_FIRST_MS	125
#define PAUSE_MAX_MS	4000

static struct kbd_failure *find(struct kbd_backoff *backoff, const char *address, bool plain)
{
	struct kbd_failure *at;

	for (at = backoff->failures; at < backoff->failures + KBD_FAILURES_MAX; at++)
		if (at->plain == plain && !strcmp(at->address, address))
			return at;
	return NULL;
}

static struct kbd_failure *add(struct kbd_backoff *backoff, const char *address, bool plain)
{
	struct kbd_failure *at, *first = backoff->failures;

	for (at = backoff->failures; at < backoff->failures + KBD_FAILURES_MAX; at++)
		if (at->due_ms < first->due_ms)
			first = at;
	*first = (struct kbd_failure) { .plain = plain, .pause_ms = PAUSE_FIRST_MS };
	snprintf(first->address, sizeof(first->address), "%s", address);
	return first;
}

const struct kbd_failure *kbd_backoff_begin(struct kbd_backoff *backoff, const char *address,
					    bool plain, u64 now_ms)
{
	struct kbd_failure *failure = find(backoff, address, plain);

	if (!failure || now_ms < failure->due_ms)
		return failure;
	if (failure->pause_ms < PAUSE_MAX_MS)
		failure->pause_ms *= 2;
	failure->due_ms = now_ms + failure->pause_ms;
	return NULL;
}

void kbd_backoff_end(struct kbd_backoff *backoff, const char *address, bool plain, int status,
		     const char *why, u64 now_ms)
{
	struct kbd_failure *failure = find(backoff, address, plain);
	bool refused = status == -EKEYREJECTED || status == -EACCES;

	if (!failure && refused)
		failure = add(backoff, address, plain);
	if (!failure)
		return;
	if (!refused && status != -ETIMEDOUT) {
		memset(failure, 0, sizeof(*failure));
		return;
	}
	failure->status = status;
	snprintf(failure->why, sizeof(failure->why), "%s", why);
	failure->due_ms = now_ms + failure->pause_ms;
}

void kbd_backoff_forget(struct kbd_backoff *backoff, const char *address)
{
	struct kbd_failure *at;

	for (at = backoff->failures; at < backoff->failures + KBD_FAILURES_MAX; at++)
		if (!address || !strcmp(at->address, address))
			memset(at, 0, sizeof(*at));
}

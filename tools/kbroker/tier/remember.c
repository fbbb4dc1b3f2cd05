// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeping the history of a session's log (history.h), so that its readers never get the records of
 * a clone, of a leader that was replaced uncleanly, or of the time before a rollback.
 *
 * Two invariants hold:
 *
 * - The broker has a history that names an object before it is told a remote end that covers it.
 * - Below the local start, a known branch is never replaced, since there is no log to compare it
 *   with. Only unknown offsets, as those of an attached log, get the objects that count in the
 *   folder at that time.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>

#include "kbroker.h"
#include "tier/session.h"

static int tell_broker(const struct kb_session *s, const struct kb_tier_history *history)
{
	size_t len;
	void *data = kb_tier_history_encode(history, &len);
	struct kbroker_tier_history request = {
		.partition = (uint32_t)s->folder.partition,
		.leader_epoch = s->epoch,
		.data = (uintptr_t)data,
		.len = (uint32_t)len,
	};
	int err;

	memcpy(request.topic_id, s->topic.id, sizeof(request.topic_id));
	err = ioctl(s->service->fd, KBROKER_TIER_IOC_HISTORY, &request) ? -errno : 0;
	free(data);
	if (err == -ESTALE || err == -ENOENT)
		return KB_TURN_LATER;
	return err ? kb_store_fail(err, "the broker cannot store its history: %s", strerror(-err)) :
		     0;
}

/* Makes @next the history up to @end, and frees it. Each change costs all replicas a sync. */
static int replace(struct kb_turn *turn, struct kb_tier_history *next, int64_t end)
{
	struct kb_session *s = turn->session;
	struct kb_tier_history old = s->index.history;
	bool same;
	int err;

	kb_tier_history_limit(next);
	same = kb_tier_history_agrees(next, &old, turn->log.start, end);
	err = same ? 0 : tell_broker(s, next);
	if (!err) {
		pthread_mutex_lock(&s->lock);
		if (!same) {
			s->index.history = *next;
			*next = old;
		}
		s->index.history_end = end;
		kb_tier_index_build(&s->index);
		pthread_mutex_unlock(&s->lock);
	}
	kb_tier_history_free(next);
	return err;
}

int kb_turn_remember(struct kb_turn *turn, int64_t end)
{
	struct kb_tier_history next;

	kb_tier_index_history(&turn->session->index, turn->log.start, end, &next);
	return replace(turn, &next, end);
}

int kb_turn_remember_branch(struct kb_turn *turn)
{
	const struct kb_session *s = turn->session;
	struct kb_tier_history next;

	if (s->index.history_end == INT64_MAX)
		return 0;
	assert(s->branch.first <= s->index.history_end);
	kb_tier_index_history(&s->index, turn->log.start, s->index.history_end, &next);
	kb_tier_history_set(&next, s->index.history_end, s->branch.id);
	return replace(turn, &next, INT64_MAX);
}

int kb_tier_branch_begin(struct kb_tier_branch *branch, int64_t first)
{
	if (getrandom(&branch->id, sizeof(branch->id), 0) != sizeof(branch->id))
		return kb_store_fail(-errno, "cannot get random bytes: %s", strerror(errno));
	branch->id |= KB_TIER_BRANCH_BIT;
	branch->first = first;
	return 0;
}

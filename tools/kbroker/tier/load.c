// SPDX-License-Identifier: GPL-2.0-or-later
/* Listing a session's folder, and finding out how much of the log it has. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker.h"
#include "tier/session.h"

/* Up to the remote end that the broker was told, only the log's own objects count. */
static int list(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	struct kb_tier_index index, old;
	int err;

	if (!s->listed)
		s->folder.store = s->service->store;
	err = kb_tier_index_load(&s->folder, &index);
	if (!err && kb_survey_history(turn->nl, s->topic.name, s->folder.partition, &index.history))
		err = KB_TURN_LATER;
	err = err ?: kb_turn_look(turn);
	if (!err) {
		pthread_mutex_lock(&s->lock);
		index.history_end = MAX(turn->log.local_start, s->end);
		if (index.history.count)
			kb_tier_index_follow(&index);
		old = s->index;
		s->index = index;
		s->listed = true;
		pthread_mutex_unlock(&s->lock);
		index = old;
	}
	kb_tier_index_free(&index);
	return err;
}

/* The offset to which the store raises the log start, or -1 */
static int64_t stored_start(const struct kb_turn *turn, bool attaches, bool owns)
{
	const struct kb_tier_index *index = &turn->session->index;
	const struct kb_tier_marker *marker = kb_tier_index_marker(index);

	/* A restore may need records that only its backup has kept, and trims the log itself. */
	if (marker && attaches)
		return turn->rules.is_mirror ? marker->kept : marker->start;
	if (marker)
		return turn->log.start_unknown ? marker->start : marker->kept;
	if (index->count)
		return 0;
	/* Nothing was ever uploaded, unless this is another broker's place. */
	return turn->log.start_unknown && owns ? turn->log.local_start : -1;
}

static int settle_start(struct kb_turn *turn, bool owns)
{
	struct kb_session *s = turn->session;
	int64_t attach_end = turn->log.end ? 0 : kb_tier_index_end(&s->index);
	int64_t start = stored_start(turn, attach_end, owns);
	int err;

	/* A marker above the local start is from a log whose offsets are being used again. */
	if (!attach_end && start > turn->log.local_start)
		start = turn->log.local_start;
	if (!attach_end && (start < 0 || (start <= turn->log.start && !turn->log.start_unknown)))
		return 0;
	err = attach_end ? kb_turn_remember(turn, attach_end) : 0;
	if (err)
		return err;
	pthread_mutex_lock(&s->lock);
	err = kb_session_announce(s, start, attach_end);
	pthread_mutex_unlock(&s->lock);
	if (err == -ESTALE || err == -ENOENT || err == -EEXIST)
		return KB_TURN_LATER;
	if (err)
		return kb_store_fail(err, "the broker refuses the offsets in the store: %s",
				     strerror(-err));
	return kb_turn_look(turn);
}

/**
 * struct comparison - the argument of check_object()
 * @turn: the turn
 * @verified: the session has read back what it has written or found up to this offset
 * @last: the last good object
 * @foreign: an object has another last batch than the log
 */
struct comparison {
	struct kb_turn *turn;
	int64_t verified;
	struct kb_tier_object last;
	bool foreign;
};

static int check_object(void *arg, const struct kb_tier_object *object)
{
	struct comparison *c = arg;
	struct kb_session *s = c->turn->session;
	int ret = kb_turn_log_has(c->turn, object);

	c->foreign |= !ret && object->last_batch >= c->turn->log.local_start &&
		      object->last_batch < object->end;
	if (ret <= 0)
		return ret;
	if (object->end > c->verified || object->writer.epoch != s->epoch ||
	    object->writer.generation < s->first_generation ||
	    object->writer.generation > s->writer.generation) {
		ret = kb_tier_object_read(&s->folder, object, &c->turn->buffer);
		if (ret)
			return kb_run_is_lost(s->folder.store, ret) ? 0 : ret;
	}
	c->last = *object;
	return 1;
}

/* Returns 1 if the store has records above @end that must not be replaced, 0, or an error. */
static int check_foreign(const struct comparison *c, int64_t end)
{
	struct kb_session *s = c->turn->session;
	int64_t stored_end = kb_tier_index_end(&s->index);
	int pauses;

	if (stored_end <= end || (!c->foreign && stored_end <= c->turn->log.end))
		return 0;
	pauses = kb_tier_owner_has_rejoined(s->service->owner);
	if (pauses < 0 || (!pauses && s->told_foreign))
		return pauses;
	s->told_foreign = !pauses;
	kb_warn("the remote storage has records of %s partition %" PRId32
		" between offsets %" PRId64 " and %" PRId64 " that the log lacks; %s",
		s->topic.name, s->folder.partition, end, stored_end - 1,
		pauses ? "a node was restored or moved, so uploads wait for 'kbroker tier own'" :
		"the log's own records replace them, so produce them again if you need them");
	return pauses;
}

/* A branch continues after a failed write, unless the log or the folder has changed otherwise. */
static int choose_branch(const struct comparison *c, int64_t end, struct kb_tier_branch *branch)
{
	*branch = c->turn->session->branch;
	if (branch->id && c->verified &&
	    (end == c->verified || (end > c->verified && c->last.branch.id == branch->id)))
		return 0;
	return kb_tier_branch_begin(branch, end);
}

static int compare(struct kb_turn *turn, int term)
{
	struct kb_session *s = turn->session;
	struct comparison c = { .turn = turn };
	uint32_t highest = s->used_generation;
	int64_t end = turn->log.local_start;
	struct kb_tier_branch branch;
	int err = 0, pauses;

	pthread_mutex_lock(&s->lock);
	c.verified = s->end;
	pthread_mutex_unlock(&s->lock);
	if (term)
		err = kb_tier_saved_end(&s->index, &turn->log, check_object, &c, &end);
	err = err ?: kb_turn_look(turn);
	if (err)
		return err;
	/* Only a new term ends a pause, since the log can lose the batches that show its cause. */
	pauses = !term ? 0 : s->paused && s->term == term ? 1 : check_foreign(&c, end);
	if (pauses < 0)
		return pauses;
	/* The local start can have risen meanwhile, over the objects that the history names. */
	end = MAX(end, turn->log.local_start);
	err = kb_turn_remember(turn, end) ?: choose_branch(&c, end, &branch);
	if (err)
		return err;
	if (s->index.generation > highest)
		highest = s->index.generation;
	if (highest == UINT32_MAX)
		return kb_store_fail(-EOVERFLOW,
				     "its folder has an object with the highest possible generation");
	pthread_mutex_lock(&s->lock);
	if (s->doubts == turn->doubts) {
		s->writer = (struct kb_tier_writer) { highest + 1, s->epoch };
		s->first_generation = s->first_generation ?: s->writer.generation;
		s->branch = branch;
		s->term = term;
		s->paused = pauses;
		s->end = end;
		s->last = c.last;
		s->compared = true;
		s->reload = false;
		s->loaded_ms = kb_mono_ms();
		kb_session_see(s, &s->log);
	}
	pthread_mutex_unlock(&s->lock);
	return 0;
}

/* Readers need only the objects, also if the owner's file is @lost. Those may be mounted later. */
static void load_for_readers(struct kb_turn *turn, bool lost)
{
	struct kb_session *s = turn->session;
	bool needs_start = lost && turn->log.start_unknown && turn->log.end;

	if (s->listed && !needs_start && (!lost || s->index.count))
		return;
	if (!list(turn) && needs_start && kb_survey_in_touch(turn->nl) && !kb_turn_look(turn))
		settle_start(turn, false);
}

/*
 * Readers can use a listing in any case. But only a place that is known to be the right one shows
 * what is lost, and only a broker that is known to lead may choose a generation.
 */
int kb_turn_load(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	struct kb_tier_service *service = s->service;
	int term, err, admitted = 0;

	/* A reader that misses an object must not rely on an old look at the place. */
	term = kb_tier_service_term(service, s->listed ? KB_TIER_TO_DELETE : KB_TIER_TO_WRITE);
	if (term > 0 && turn->rules.conflict)
		term = 0;
	if (term > 0)
		admitted = kb_janitor_admit(service->janitor, s->folder.id);
	if (admitted == -EAGAIN || admitted == -ESTALE)
		admitted = KB_TURN_LATER;
	err = term < 0 ? term : admitted;
	if (err) {
		char *cause = kb_strdup(kb_store_error());

		load_for_readers(turn, err == -ENOMEDIUM || err == -EBADMSG);
		kb_store_fail(err, "%s", cause);
		free(cause);
		return err;
	}
	err = list(turn);
	if (!err && !kb_survey_in_touch(turn->nl))
		err = KB_TURN_LATER;
	return err ?: kb_turn_look(turn) ?: settle_start(turn, term) ?: compare(turn, term);
}

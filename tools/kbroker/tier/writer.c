// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The threads that change the store. A session has at most one of them at a time. After a turn,
 * which uploads at most one object, it goes to the end of the queue.
 */
#include <errno.h>
#include <sched.h>
#include <unistd.h>

#include "kbroker.h"
#include "tier/session.h"

/* The pause after a deletion that has failed, or that a backup has prevented */
#define DELETE_PAUSE_MS	10000

static bool has_enough_bytes(const struct kb_session *s)
{
	return s->log.lag_bytes >= (uint64_t)s->rules.upload_bytes;
}

static bool wants_upload(const struct kb_session *s, int64_t now)
{
	return s->rules.copies && s->unsaved_ms &&
	       (has_enough_bytes(s) || now - s->unsaved_ms >= s->rules.upload_ms);
}

static bool wants_marker(const struct kb_session *s)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(&s->index);

	return marker ? marker->start != s->log.start : s->index.count > 0;
}

static bool wants_deletion(const struct kb_session *s, int64_t now)
{
	return now >= s->delete_ms &&
	       (s->index.marker_count > 1 || s->index.leftover_count ||
		s->troubles[KB_SESSION_DELETE] || kb_tier_has_below(&s->index, s->log.start));
}

static bool has_work(const struct kb_session *s)
{
	int64_t now = kb_mono_ms();

	if (s->over || !s->service->opened || now < s->retry_ms)
		return false;
	if (s->reload)
		return s->service->in_touch || !s->listed;
	return kb_session_may_change(s) && !s->log.start_unknown && s->service->in_touch &&
	       (wants_upload(s, now) || wants_marker(s) || wants_deletion(s, now) ||
		s->troubles[KB_SESSION_SAVE]);
}

void kb_tier_schedule(struct kb_session *s)
{
	struct kb_tier_service *service = s->service;

	if (s->scheduled || !has_work(s))
		return;
	s->scheduled = true;
	s->users++;
	pthread_mutex_lock(&service->lock);
	s->next = NULL;
	*(service->first ? &service->last->next : &service->first) = s;
	service->last = s;
	pthread_cond_signal(&service->work);
	pthread_mutex_unlock(&service->lock);
}

int kb_turn_look(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	bool valid;

	if (kb_survey_log(turn->nl, &s->topic, s->folder.partition, &turn->log) ||
	    turn->log.epoch != s->epoch)
		return KB_TURN_LATER;
	pthread_mutex_lock(&s->lock);
	kb_session_see(s, &turn->log);
	turn->rules = s->rules;
	valid = !s->over && s->doubts == turn->doubts;
	pthread_mutex_unlock(&s->lock);
	return valid ? 0 : KB_TURN_LATER;
}

int kb_turn_check_owner(struct kb_turn *turn, enum kb_tier_intent intent)
{
	int term = kb_tier_service_term(turn->session->service, intent);

	if (term < 0)
		return term;
	if (!term || term != turn->session->term || turn->rules.conflict)
		return KB_TURN_LATER;
	/* A node that is cut off may have a successor, whose keys it must not supersede. */
	return kb_survey_in_touch(turn->nl) ? 0 : KB_TURN_LATER;
}

/* A store that refuses deletions still gets uploads. Returns whether more can be deleted now. */
static bool delete_some(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	int ret = kb_turn_delete(turn);

	pthread_mutex_lock(&s->lock);
	if (ret != KB_TURN_LATER)
		kb_session_note(s, KB_SESSION_DELETE, ret < 0 ? ret : 0);
	if (ret <= 0)
		s->delete_ms = kb_mono_ms() + DELETE_PAUSE_MS;
	pthread_mutex_unlock(&s->lock);
	return ret > 0;
}

/* Returns 1 if the next turn need not wait for the main thread, 0, or a negative errno. */
static int take_turn(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	bool may_change, upload, more;
	int ret = kb_turn_look(turn);

	if (ret)
		return ret;
	pthread_mutex_lock(&s->lock);
	turn->is_load = s->reload;
	may_change = kb_session_may_change(s) && !turn->log.start_unknown;
	upload = wants_upload(s, kb_mono_ms());
	turn->deletes = wants_deletion(s, kb_mono_ms()) ||
			(wants_marker(s) && !s->troubles[KB_SESSION_DELETE]);
	pthread_mutex_unlock(&s->lock);
	if (turn->is_load) {
		ret = kb_turn_load(turn);
		if (ret)
			return ret;
		kb_tier_unpark(s->service, s);
		return 1;
	}
	if (!may_change)
		return KB_TURN_LATER;
	ret = kb_turn_mark(turn, upload);
	if (ret)
		return ret;
	/* Deletions come first, because a full store accepts no upload without them. */
	more = turn->deletes && delete_some(turn);
	ret = (upload ? kb_turn_upload(turn) : 0) ?: more;
	/* The broker's estimate of the lag decides about the next upload. */
	return ret > 0 && kb_turn_look(turn) ? 0 : ret;
}

/*
 * A failed write may have taken effect, or may do so later. The session therefore lists the folder
 * again, and goes on in a new generation. A good listing does not show that writing works again.
 */
static void end_turn(struct kb_session *s, int ret, bool was_load)
{
	if (ret < 0 && ret != KB_TURN_LATER) {
		kb_session_note(s, KB_SESSION_SAVE, ret);
		s->reload = true;
		s->pause_ms = kb_tier_retry_ms(s->pause_ms);
		s->retry_ms = kb_mono_ms() + s->pause_ms;
	} else if (ret >= 0 && (!was_load || !kb_session_may_change(s))) {
		kb_session_note(s, KB_SESSION_SAVE, 0);
		s->pause_ms = 0;
	}
	kb_session_report(s);
	s->scheduled = false;
	if (ret > 0)
		kb_tier_schedule(s);
}

static struct kb_session *next_session(struct kb_tier_service *service)
{
	struct kb_session *s;

	pthread_mutex_lock(&service->lock);
	while (!service->first || kb_interrupted())
		pthread_cond_wait(&service->work, &service->lock);
	s = service->first;
	service->first = s->next;
	service->writing++;
	pthread_mutex_unlock(&service->lock);
	return s;
}

void *kb_tier_writer(void *arg)
{
	struct kb_tier_service *service = arg;
	struct kb_nl nl = { 0 };

	/* A thread of this class gets its share, but does not preempt a producer when it wakes. */
	sched_setscheduler(0, SCHED_BATCH, &(struct sched_param) { 0 });
	for (;;) {
		struct kb_session *s = next_session(service);
		struct kb_turn turn = { .session = s, .nl = &nl, .device = -1 };
		int ret;

		pthread_mutex_lock(&s->lock);
		turn.doubts = s->doubts;
		pthread_mutex_unlock(&s->lock);
		turn.buffer = kb_tier_buffer_borrow(service);
		ret = take_turn(&turn);
		kb_tier_buffer_return(service, turn.buffer);
		if (turn.device >= 0)
			close(turn.device);
		pthread_mutex_lock(&s->lock);
		end_turn(s, ret, turn.is_load);
		pthread_mutex_unlock(&s->lock);
		kb_session_put(s);
		pthread_mutex_lock(&service->lock);
		service->writing--;
		pthread_mutex_unlock(&service->lock);
	}
	return NULL;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* The lives of sessions, and their reports to the broker; see session.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "kbroker.h"
#include "tier/session.h"

/* A failed read counts for so long, unless its reader asks again. */
#define READ_FAILURE_MS	30000
/* A folder that lacks objects is listed this often, so that a repair is noticed. */
#define LOSS_CHECK_MS	(5 * 60 * 1000)

/* ---- reports ---- */

bool kb_session_may_change(const struct kb_session *s)
{
	int term = s->service->term;

	return s->compared && s->term && !s->paused && !s->rules.conflict &&
	       (term < 0 || term == s->term);
}

static enum kbroker_remote_state state_of(const struct kb_session *s)
{
	int work;

	for (work = 0; work < KB_SESSION_WORKS; work++)
		if (s->troubles[work])
			return KBROKER_REMOTE_STATE_FAILING;
	if (s->service->term < 0 || s->service->overdue)
		return KBROKER_REMOTE_STATE_FAILING;
	if (!s->compared)
		return KBROKER_REMOTE_STATE_LOADING;
	if (s->rules.conflict)
		return KBROKER_REMOTE_STATE_CONFLICT;
	if (kb_session_may_change(s))
		return KBROKER_REMOTE_STATE_OK;
	return s->service->denied || s->paused ? KBROKER_REMOTE_STATE_NOT_OWNER :
						 KBROKER_REMOTE_STATE_LOADING;
}

static void find_loss(const struct kb_session *s, struct kbroker_tier_report *report)
{
	struct kb_tier_piece lost;

	if (s->log.start_unknown)
		return;
	if (!kb_tier_index_hole(&s->index, s->log.start, s->log.local_start, &lost) ||
	    (s->damaged.end > s->log.start && s->damaged.first < lost.first))
		lost = s->damaged;
	if (lost.end <= s->log.start)
		return;
	report->lost_start = lost.first > s->log.start ? lost.first : s->log.start;
	report->lost_end = lost.end;
}

/* Keys have only the time of an object's newest record, so this can be late by one object. */
static int64_t oldest_ms(const struct kb_session *s)
{
	const struct kb_tier_index *index = &s->index;
	size_t i = kb_tier_index_seek(index, s->log.start);

	return i < index->piece_count ? index->objects[index->pieces[i].object].newest_ms : 0;
}

static struct kbroker_tier_report bare_report(const struct kb_session *s)
{
	struct kbroker_tier_report report = {
		.partition = (uint32_t)s->folder.partition,
		.leader_epoch = s->epoch,
		.state = state_of(s),
		.start = -1,
		.bytes = s->index.bytes,
	};

	memcpy(report.topic_id, s->topic.id, sizeof(report.topic_id));
	return report;
}

static struct kbroker_tier_age find_newest(const struct kb_session *s)
{
	const struct kb_tier_index *index = &s->index;
	struct kbroker_tier_age newest = { 0 };

	for (size_t i = kb_tier_index_seek(index, s->log.start); i < index->piece_count; i++) {
		int64_t ms = index->objects[index->pieces[i].object].newest_ms;

		if (ms > newest.newest_ms)
			newest = (struct kbroker_tier_age) { index->pieces[i].end, ms };
	}
	return newest;
}

static int send_report(struct kb_session *s, const struct kbroker_tier_report *report)
{
	struct kbroker_tier_report2 full = { *report, find_newest(s) };

	if (ioctl(s->service->fd, KBROKER_TIER_IOC_REPORT2, &full))
		return -errno;
	s->report = *report;
	s->reported_ns = kb_mono_ns();
	return 0;
}

void kb_session_report(struct kb_session *s)
{
	struct kbroker_tier_report report = bare_report(s);

	if (s->over)
		return;
	if (s->compared) {
		kb_tier_expire(&s->index, &s->log, &s->rules, kb_now_ms(), &report);
		find_loss(s, &report);
		report.oldest_ms = oldest_ms(s);
	}
	if (kb_session_may_change(s) && s->rules.copies)
		report.end = s->end;
	if (s->reported_ns && !memcmp(&report, &s->report, sizeof(report)))
		return;
	if (report.lost_end && report.lost_end != s->told_lost)
		kb_warn("offsets %" PRId64 " to %" PRId64 " of %s partition %" PRId32
			" are missing or corrupt in the remote storage; see 'kbroker tier verify'",
			(int64_t)report.lost_start, (int64_t)report.lost_end - 1, s->topic.name,
			s->folder.partition);
	s->told_lost = report.lost_end;
	if (send_report(s, &report) == -ERANGE)
		kb_session_doubt(s);
}

int kb_session_announce(struct kb_session *s, int64_t start, int64_t attach_end)
{
	struct kbroker_tier_report report = bare_report(s);

	report.start = start;
	report.end = attach_end;
	report.flags = attach_end ? KBROKER_TIER_ATTACH : 0;
	return send_report(s, &report);
}

void kb_session_doubt(struct kb_session *s)
{
	s->compared = false;
	s->reload = true;
	s->end = 0;
	s->doubts++;
}

void kb_session_note(struct kb_session *s, enum kb_session_work work, int err)
{
	static const char *const verbs[] = { "save", "delete old records of", "read" };

	if (!s->over)
		kb_tier_service_note(s->service, &s->troubles[work], err,
				     "%s %s partition %" PRId32, verbs[work], s->topic.name,
				     s->folder.partition);
}

void kb_session_see(struct kb_session *s, const struct kb_tier_log *log)
{
	if (log->asked_ns < s->log.asked_ns)
		return;
	if (log->start != s->log.start || !s->start_seen_ms) {
		s->start_seen_ms = kb_mono_ms();
		if (!s->troubles[KB_SESSION_DELETE])
			s->delete_ms = 0;
	}
	s->log = *log;
	/* The broker has opened the log again, or has cut it, without a new epoch. */
	if (s->reported_ns && log->asked_ns > s->reported_ns &&
	    ((!log->has_report && s->report.state != KBROKER_REMOTE_STATE_LOADING) ||
	     log->end < s->report.end)) {
		kb_session_doubt(s);
		s->reported_ns = 0;
	}
	if (log->stable_end <= s->end || log->stable_end <= log->local_start)
		s->unsaved_ms = 0;
	else if (!s->unsaved_ms)
		s->unsaved_ms = kb_mono_ms();
}

/* ---- the list of sessions ---- */

static int compare_sessions(const void *left, const void *right)
{
	const struct kb_session *a = *(struct kb_session *const *)left;
	const struct kb_session *b = *(struct kb_session *const *)right;

	return memcmp(a->topic.id, b->topic.id, sizeof(a->topic.id)) ?:
	       a->folder.partition - b->folder.partition;
}

struct kb_session *kb_session_find(struct kb_tier_service *service, const uint8_t *topic_id,
				   int32_t partition)
{
	struct kb_session wanted = { .folder.partition = partition }, *key = &wanted;
	struct kb_session **found = NULL, *s = NULL;

	memcpy(wanted.topic.id, topic_id, sizeof(wanted.topic.id));
	pthread_mutex_lock(&service->lock);
	if (service->count)
		found = bsearch(&key, service->sessions, service->count, sizeof(key),
				compare_sessions);
	if (found) {
		s = *found;
		s->users++;
	}
	pthread_mutex_unlock(&service->lock);
	return s;
}

void kb_session_put(struct kb_session *s)
{
	if (--s->users)
		return;
	kb_tier_index_free(&s->index);
	pthread_mutex_destroy(&s->lock);
	free(s->topic.name);
	free(s);
}

/**
 * struct update - the sessions that go on
 * @service: the service
 * @topic: the topic whose partitions are being visited
 * @sessions: the result, with a reference to each
 * @count: number of @sessions
 */
struct update {
	struct kb_tier_service *service;
	const struct kb_surveyed_topic *topic;
	struct kb_session **sessions;
	size_t count;
};

static struct kb_session *begin_session(const struct update *u, int32_t partition, int32_t epoch)
{
	struct kb_session *s = kb_alloc(sizeof(*s));

	s->service = u->service;
	s->topic.name = kb_strdup(u->topic->topic.name);
	memcpy(s->topic.id, u->topic->topic.id, sizeof(s->topic.id));
	strcpy(s->folder.id, u->topic->tier_id);
	s->folder.partition = partition;
	s->epoch = epoch;
	s->users = 1;
	s->reload = true;
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

static void end_session(struct kb_session *s)
{
	int work;

	pthread_mutex_lock(&s->lock);
	s->over = true;
	for (work = 0; work < KB_SESSION_WORKS; work++)
		kb_tier_service_forget(s->service, &s->troubles[work]);
	pthread_mutex_unlock(&s->lock);
}

static void tend(struct kb_session *s, const struct kb_tier_rules *rules,
		 const struct kb_tier_log *log)
{
	int term = rules->conflict ? 0 : s->service->term;
	int64_t now = kb_mono_ms();

	pthread_mutex_lock(&s->lock);
	if (rules->conflict && !s->rules.conflict && !s->folder.partition)
		kb_warn("topic %s only reads the remote storage, since another topic also has the remote.storage.id %s; delete one of them",
			s->topic.name, s->folder.id);
	s->rules = *rules;
	kb_session_see(s, log);
	/* Another owner, or the other topic of a conflict, may have changed the folder. */
	if (s->compared && term >= 0 && term != s->term)
		kb_session_doubt(s);
	/* The objects may have gone with the rest of the place, so the disk keeps what it has. */
	if (s->compared && term == -ENOMEDIUM)
		kb_session_doubt(s);
	if (s->report.lost_end && now - s->loaded_ms > LOSS_CHECK_MS)
		s->reload = true;
	if (now - s->read_failed_ms > READ_FAILURE_MS)
		kb_tier_service_forget(s->service, &s->troubles[KB_SESSION_READ]);
	kb_session_report(s);
	kb_tier_schedule(s);
	pthread_mutex_unlock(&s->lock);
}

static void take_partition(void *arg, int32_t partition, const struct kb_tier_log *log)
{
	struct update *u = arg;
	struct kb_session *s = kb_session_find(u->service, u->topic->topic.id, partition);

	if (s && (s->epoch != log->epoch || strcmp(s->folder.id, u->topic->tier_id) ||
		  strcmp(s->topic.name, u->topic->topic.name))) {
		end_session(s);
		kb_session_put(s);
		s = NULL;
	}
	s = s ?: begin_session(u, partition, log->epoch);
	if (u->count % 64 == 0)
		u->sessions = kb_realloc(u->sessions, (u->count + 64) * sizeof(s));
	u->sessions[u->count++] = s;
	tend(s, &u->topic->rules, log);
}

void kb_sessions_update(struct kb_tier_service *service, struct kb_nl *nl,
			const struct kb_survey *survey)
{
	struct kb_session **before = service->sessions;
	struct update u = { .service = service };
	size_t count = service->count, i;

	for (i = 0; i < survey->count; i++) {
		u.topic = &survey->topics[i];
		if (u.topic->tiered)
			kb_survey_logs(nl, u.topic->topic.name, take_partition, &u);
	}
	if (u.count)
		qsort(u.sessions, u.count, sizeof(*u.sessions), compare_sessions);
	pthread_mutex_lock(&service->lock);
	service->sessions = u.sessions;
	service->count = u.count;
	pthread_mutex_unlock(&service->lock);
	for (i = 0; i < count; i++) {
		struct kb_session *s = before[i];
		struct kb_session *now = kb_session_find(service, s->topic.id, s->folder.partition);

		if (now != s)
			end_session(s);
		if (now)
			kb_session_put(now);
		kb_session_put(s);
	}
	free(before);
}

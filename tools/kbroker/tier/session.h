/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A session is the service's work for one partition that this broker leads, in one leader epoch. */
#ifndef KBROKER_TOOL_TIER_SESSION_H
#define KBROKER_TOOL_TIER_SESSION_H

#include "tier/service.h"
#include "tier/survey.h"

/** enum kb_session_work - the kinds of work, each of which can fail while the others go on */
enum kb_session_work {
	KB_SESSION_SAVE,
	KB_SESSION_DELETE,
	KB_SESSION_READ,
	KB_SESSION_WORKS
};

/**
 * struct kb_session - a session
 * @service: the service
 * @topic: the name and the id of its topic
 * @folder: its partition; the store is set before the first listing
 * @epoch: its leader epoch
 * @users: the references to it
 * @next: its successor in the service's queue, under the service's lock
 * @lock: guards the following members
 * @over: the broker no longer leads the partition in that epoch
 * @scheduled: it waits for a writer, or has one. Only that writer changes @index, @writer,
 *	@branch, @last, @term and @paused, and it reads them without the lock
 * @rules: the effect of its topic's configs
 * @log: the partition as it was seen last
 * @start_seen_ms: when the log start was first seen to have its value
 * @index: the folder
 * @listed: @index is set
 * @reload: the folder has to be listed, and compared with the log
 * @compared: that has been done, and @end counts
 * @loaded_ms: when it was done last, or 0
 * @doubts: counts how often the result of a comparison has become void
 * @term: the ownership at that time, as from kb_tier_service_term(); 0 also in a conflict
 * @paused: uploads in that term would replace records that only the store has
 * @writer: for the keys that it writes
 * @branch: for the objects that it writes
 * @used_generation: the last generation in which it has tried to write, or 0
 * @first_generation: the generation after its first load
 * @end: the remote end
 * @last: the last object that was uploaded or compared; its end is 0 if there is none
 * @unsaved_ms: since when there are records above @end, or 0
 * @troubles: the errno of the last attempt at each kind of work, or 0
 * @read_failed_ms: when a read has failed last
 * @pause_ms: the pause after the last failure to save, or 0
 * @retry_ms: when that pause ends
 * @delete_ms: no deletion is tried before this time
 * @damaged: the lowest piece that was found to be damaged; its end is 0 if there is none
 * @told_foreign: it has logged that it supersedes other records
 * @told_lost: the end of the last loss that was logged
 * @report: the last report that the broker has accepted
 * @reported_ns: the kb_mono_ns() after that; 0 if there is none
 */
struct kb_session {
	struct kb_tier_service *service;
	struct kb_topic topic;
	struct kb_tier_folder folder;
	int32_t epoch;
	atomic_int users;
	struct kb_session *next;
	pthread_mutex_t lock;
	bool over;
	bool scheduled;
	struct kb_tier_rules rules;
	struct kb_tier_log log;
	int64_t start_seen_ms;
	struct kb_tier_index index;
	bool listed;
	bool reload;
	bool compared;
	int64_t loaded_ms;
	unsigned int doubts;
	int term;
	bool paused;
	struct kb_tier_writer writer;
	struct kb_tier_branch branch;
	uint32_t used_generation;
	uint32_t first_generation;
	int64_t end;
	struct kb_tier_object last;
	int64_t unsaved_ms;
	int troubles[KB_SESSION_WORKS];
	int64_t read_failed_ms;
	int64_t pause_ms;
	int64_t retry_ms;
	int64_t delete_ms;
	struct kb_tier_piece damaged;
	bool told_foreign;
	int64_t told_lost;
	struct kbroker_tier_report report;
	int64_t reported_ns;
};

/* session.c */

/** kb_sessions_update() - begin and end sessions, and do their regular work; the main thread's */
void kb_sessions_update(struct kb_tier_service *service, struct kb_nl *nl,
			const struct kb_survey *survey);
/** kb_session_find() - get a reference to a session, or NULL */
struct kb_session *kb_session_find(struct kb_tier_service *service, const uint8_t *topic_id,
				   int32_t partition);
void kb_session_put(struct kb_session *session);

/* These need the session's lock. */

/** kb_session_see() - take note of the state of the log, unless a newer one is known */
void kb_session_see(struct kb_session *session, const struct kb_tier_log *log);
/** kb_session_doubt() - withdraw the remote end until the store is compared with the log again */
void kb_session_doubt(struct kb_session *session);
/** kb_session_note() - note the result of some work, as kb_tier_service_note() does */
void kb_session_note(struct kb_session *session, enum kb_session_work work, int err);
/** kb_session_may_change() - did the broker own the folder at the last load, and does it still? */
bool kb_session_may_change(const struct kb_session *session);
/** kb_session_report() - tell the broker the state of the session, if that has changed */
void kb_session_report(struct kb_session *session);
/**
 * kb_session_announce() - tell the broker where the log begins
 * @start: as in struct kbroker_tier_report
 * @attach_end: the end for KBROKER_TIER_ATTACH, or 0
 *
 * Return: 0 or the broker's negative errno.
 */
int kb_session_announce(struct kb_session *session, int64_t start, int64_t attach_end);

/**
 * struct kb_turn - a writer's work for a session
 * @session: the session
 * @nl: the writer's connection
 * @log: the partition, known to be of the session's topic and epoch
 * @rules: a copy of the session's
 * @doubts: the session's at the beginning
 * @is_load: the turn lists the folder, and does nothing else
 * @deletes: the turn is to delete what it can
 * @backups_err: why it is unknown what the backups keep, or 0
 * @backups_cause: the same as text
 * @device: the partition's device, or -1 until it is needed
 * @buffer: for one object
 */
struct kb_turn {
	struct kb_session *session;
	struct kb_nl *nl;
	struct kb_tier_log log;
	struct kb_tier_rules rules;
	unsigned int doubts;
	bool is_load;
	bool deletes;
	int backups_err;
	char backups_cause[512];
	int device;
	struct kb_buffer buffer;
};

/*
 * The following functions take the session's lock themselves. They return 0 or a negative errno,
 * with the cause in kb_store_error(). KB_TURN_LATER is no failure: the leader, the owner or the
 * log has changed, or something has to be waited for.
 */
#define KB_TURN_LATER	(-ECANCELED)

/* writer.c */

/** kb_turn_look() - renew @turn->log */
int kb_turn_look(struct kb_turn *turn);
/** kb_turn_check_owner() - make sure of the last load's term, and of the controller */
int kb_turn_check_owner(struct kb_turn *turn, enum kb_tier_intent intent);

/* load.c */

/** kb_turn_load() - list the folder, and compare it with the log or attach the log to it */
int kb_turn_load(struct kb_turn *turn);

/* remember.c */

/** kb_turn_remember() - let the log's history name the pieces that the index has up to @end */
int kb_turn_remember(struct kb_turn *turn, int64_t end);
/** kb_turn_remember_branch() - add the session's branch to the history, before its first report */
int kb_turn_remember_branch(struct kb_turn *turn);
/** kb_tier_branch_begin() - make a new branch */
int kb_tier_branch_begin(struct kb_tier_branch *branch, int64_t first);

/* upload.c */

/** kb_turn_log_has() - 1 if the local log has the last batch of @object, else 0, or an error */
int kb_turn_log_has(struct kb_turn *turn, const struct kb_tier_object *object);
/** kb_turn_upload() - save the next object; 1 if more records were waiting than it could take */
int kb_turn_upload(struct kb_turn *turn);

/* trim.c */

/** kb_turn_mark() - bring the marker up to date; with @first, also write it to an empty folder */
int kb_turn_mark(struct kb_turn *turn, bool first);
/** kb_turn_delete() - remove some keys that the marker has made obsolete; 1 if there are more */
int kb_turn_delete(struct kb_turn *turn);

#endif /* KBROKER_TOOL_TIER_SESSION_H */

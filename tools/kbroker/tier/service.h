/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state that the threads of "kbroker tier run" share. It serves one run of the broker and one
 * location, and is never freed; see run.c. A session's lock is taken before the service's.
 */
#ifndef KBROKER_TOOL_TIER_SERVICE_H
#define KBROKER_TOOL_TIER_SERVICE_H

#include <pthread.h>

#include "tier/janitor.h"
#include "tier/keep.h"
#include "tier/rules.h"

#define KB_TIER_READERS_MAX	32
#define KB_TIER_WRITERS_MAX	8

struct kb_session;

/**
 * struct kb_parked_job - a job that waits for its answer, which will be EAGAIN
 * @id: its id
 * @session: the session that it waits for, or NULL; only compared
 */
struct kb_parked_job {
	uint64_t id;
	const struct kb_session *session;
};

/**
 * struct kb_tier_service - the service
 * @location: the value of remote.log.storage.location
 * @fd: the file of linux/kbroker_tier.h
 * @ended: an eventfd, which is written to when the service has to start again
 * @opened: the following four members are set
 * @store: the place
 * @owner: says whether this broker may change it
 * @janitor: looks after the topics' folders
 * @keep: says which records the backups in the place need
 * @term: the last result of kb_tier_service_term(); also negative if the store cannot be opened
 * @denied: @term is 0 because the broker is not the owner, and not because it watches its mark
 * @in_touch: the last result of kb_survey_in_touch()
 * @overdue: a thread has been waiting for the store for too long
 * @lock: guards the following members
 * @term_name: the term that the broker has owned last
 * @terms: counts those terms
 * @sessions: sorted by topic id and partition; only the main thread changes them
 * @count: number of @sessions
 * @first: the first session that waits for a writer
 * @last: the last one
 * @work: signalled when a session begins to wait
 * @writing: the number of writers that have a session
 * @parked: the jobs that cannot be done now
 * @parked_count: number of @parked
 * @spares: buffers that no thread uses
 * @spare_count: number of @spares
 * @spared_ms: when the last of them was given back
 * @troubles: how many kinds of work are failing, over all sessions
 * @logged: the errno of the last failure that was logged
 */
struct kb_tier_service {
	char *location;
	int fd;
	int ended;
	atomic_bool opened;
	struct kb_store *store;
	struct kb_tier_owner *owner;
	struct kb_janitor *janitor;
	struct kb_tier_keep *keep;
	atomic_int term;
	atomic_bool denied;
	atomic_bool in_touch;
	atomic_bool overdue;
	pthread_mutex_t lock;
	char term_name[KB_TIER_TERM_SIZE];
	int terms;
	struct kb_session **sessions;
	size_t count;
	struct kb_session *first;
	struct kb_session *last;
	pthread_cond_t work;
	int writing;
	struct kb_parked_job *parked;
	size_t parked_count;
	struct kb_buffer spares[KB_TIER_READERS_MAX + KB_TIER_WRITERS_MAX];
	size_t spare_count;
	int64_t spared_ms;
	int troubles;
	int logged;
};

/* service.c */

/** kb_tier_service_end() - make the main thread start again */
void kb_tier_service_end(struct kb_tier_service *service);
/**
 * kb_tier_service_term() - check the ownership of the open store
 *
 * Return: a positive number that changes with the term; 0 if the broker is not the owner, or still
 * watches its mark; or as kb_tier_owner_check().
 */
int kb_tier_service_term(struct kb_tier_service *service, enum kb_tier_intent intent);
/** kb_tier_service_watch() - the thread that opens the store, and notices changes of its owner */
void *kb_tier_service_watch(void *service);
/**
 * kb_tier_service_note() - note the result of some work, and log a change
 * @trouble: the last result of that work, which is replaced; the caller guards it
 * @err: 0, or a negative errno whose cause is in kb_store_error()
 * @fmt: the work that has failed
 *
 * One outage of the store is logged once, however many partitions it stops.
 */
void kb_tier_service_note(struct kb_tier_service *service, int *trouble, int err, const char *fmt,
			  ...) __attribute__((format(printf, 4, 5)));
/** kb_tier_service_forget() - end a trouble without saying that the store works */
void kb_tier_service_forget(struct kb_tier_service *service, int *trouble);
/** kb_tier_retry_ms() - the pause after the failure that follows a pause of @last_ms, or of 0 */
int64_t kb_tier_retry_ms(int64_t last_ms);

/* Each thread borrows at most one buffer. */
struct kb_buffer kb_tier_buffer_borrow(struct kb_tier_service *service);
void kb_tier_buffer_return(struct kb_tier_service *service, struct kb_buffer buffer);
/** kb_tier_buffers_shrink() - free a spare buffer that was not needed lately */
void kb_tier_buffers_shrink(struct kb_tier_service *service);

/* health.c */

/** kb_tier_health_check() - renew @service->overdue, and log what is new; the main thread's */
void kb_tier_health_check(struct kb_tier_service *service);

/* read.c */

/** kb_tier_reader() - a thread that answers jobs */
void *kb_tier_reader(void *service);
/** kb_tier_unpark() - make the broker ask again for the jobs of @session; NULL: for all */
void kb_tier_unpark(struct kb_tier_service *service, const struct kb_session *session);

/* writer.c */

/** kb_tier_writer() - a thread that loads, uploads and deletes for one session after the other */
void *kb_tier_writer(void *service);
/** kb_tier_schedule() - give a locked session to the writers, if it has work for them */
void kb_tier_schedule(struct kb_session *session);

#endif /* KBROKER_TOOL_TIER_SERVICE_H */

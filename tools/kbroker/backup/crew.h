/* SPDX-License-Identifier: GPL-2.0-only */
/* The threads that copy objects, and the progress line that the main thread shows meanwhile. */
#ifndef KBROKER_TOOL_BACKUP_CREW_H
#define KBROKER_TOOL_BACKUP_CREW_H

#include <pthread.h>
#include <stdatomic.h>

#include "kbroker.h"

#define KB_JOBS_MAX	64
#define KB_OPT_JOBS	{ "jobs", 'j', "N", "objects in flight, each with 8 MiB of memory (default: 4)" }

/**
 * struct kb_crew - threads that run one function
 * @mutex: guards what the threads share, and standard error
 * @changed: for the threads' own use with @mutex
 * @total: units of work
 * @done: units done
 * @bytes: bytes copied
 * @stopped: an error has ended the work of all threads
 * @progress: the line
 * @work: the function
 * @arg: its argument
 */
struct kb_crew {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	uint64_t total;
	atomic_uint_least64_t done;
	atomic_uint_least64_t bytes;
	atomic_bool stopped;
	struct kb_progress progress;
	void (*work)(void *arg);
	void *arg;
};

#define KB_CREW_INIT { .mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER }

/** kb_crew_jobs() - the value of --jobs; KB_OK or KB_USAGE (reported) */
int kb_crew_jobs(int *jobs);

/**
 * kb_crew_run() - run @work in @jobs threads, and show the progress until all have returned
 *
 * Return: KB_OK, or KB_REFUSED (reported) if the crew was stopped or the user has interrupted it.
 */
int kb_crew_run(struct kb_crew *crew, int jobs, const char *what, void (*work)(void *arg), void *arg);

/** kb_crew_goes_on() - false once the threads are to return */
bool kb_crew_goes_on(const struct kb_crew *crew);
/** kb_crew_wait() - wait for @crew->changed with the mutex held, or for a moment at most */
void kb_crew_wait(struct kb_crew *crew);

/** kb_crew_hush() - take the mutex and erase the progress line, to print a message */
void kb_crew_hush(struct kb_crew *crew);

/* Evaluate a call that prints; the caller does not hold the mutex */
#define kb_crew_say(crew, call)					\
	do {							\
		struct kb_crew *saying = (crew);		\
								\
		kb_crew_hush(saying);				\
		(void)(call);					\
		pthread_mutex_unlock(&saying->mutex);		\
	} while (0)

/* Stop the crew. The call reports why, unless it was stopped or interrupted before. */
#define kb_crew_stop(crew, call)						\
	do {									\
		struct kb_crew *stopping = (crew);				\
										\
		if (!kb_interrupted() && !atomic_exchange(&stopping->stopped, true))	\
			kb_crew_say(stopping, call);				\
	} while (0)

#endif /* KBROKER_TOOL_BACKUP_CREW_H */

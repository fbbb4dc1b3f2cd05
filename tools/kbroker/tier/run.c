// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The main thread of "kbroker tier run".
 *
 * When the broker stops or the location changes, other threads may hang in the store, and must
 * neither keep the broker's files open nor finish their work later. So the service executes itself
 * again. That is like a crash, which it has to survive anyway.
 */
#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "backup/store/s3_config.h"
#include "cli/served.h"
#include "kbroker.h"
#include "tier/run.h"
#include "tier/session.h"

#define ROUND_MS		1000
/* The rounds are shorter while the store is being opened. */
#define OPENING_MS		50
/* The file of a service that was just killed can stay open for a moment. */
#define BUSY_ROUNDS		3
/* At the end, uploads get so long to finish. */
#define PARTING_MS		2000
#define S3_ATTEMPTS		3

/* The machine has this much memory for each thread, which uses 4 MiB, or 8 MiB with a key. */
#define MEMORY_PER_READER	(32ULL << 20)
#define MEMORY_PER_WRITER	(64ULL << 20)
#define READERS_MIN		4
#define WRITERS_MIN		2

static void block_signals(int how)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGHUP);
	pthread_sigmask(how, &set, NULL);
}

static const char *lacking(int err, const struct kb_survey *survey)
{
	if (err || !survey->running)
		return "waiting for the broker";
	return survey->location ? NULL : "waiting until the broker has " KB_CONFIG_TIER_LOCATION;
}

/* Sets *@fd unless a signal ends the wait. Returns KB_OK or KB_REFUSED (reported). */
static int await_broker(struct kb_nl *nl, struct kb_survey *survey, int *fd)
{
	const char *told = NULL;
	int busy = 0;

	do {
		const char *lack = lacking(kb_survey_broker(nl, survey), survey);

		if (lack && lack != told)
			kb_remark("%s", lack);
		told = lack;
		if (lack)
			continue;
		*fd = kb_survey_open(nl);
		if (*fd >= 0)
			break;
		if (*fd == -EBUSY && ++busy > BUSY_ROUNDS)
			return kb_fail(EBUSY, kb_is_served() ? "--remote-storage has started it" :
				       "'systemctl status kbroker-tier' may show it",
				       "another 'kbroker tier run' already serves this broker");
		if (*fd != -EBUSY && *fd != -ENODEV && *fd != -EAGAIN && *fd != -ENOENT)
			return kb_nl_refused(nl, *fd, NULL, "cannot serve the remote storage");
	} while (!kb_poll(NULL, 0, ROUND_MS) || !kb_interrupted());
	return KB_OK;
}

static int start_threads(struct kb_tier_service *service, void *(*run)(void *), uint64_t count,
			 uint64_t min, uint64_t max)
{
	pthread_t thread;
	int err = 0;

	for (count = count < min ? min : count > max ? max : count; count && !err; count--)
		err = pthread_create(&thread, NULL, run, service);
	return err;
}

static int start(struct kb_tier_service *service)
{
	uint64_t memory = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
	int err;

	service->ended = eventfd(0, EFD_CLOEXEC);
	if (service->ended < 0)
		return kb_fail_errno(errno, "cannot start the service");
	block_signals(SIG_BLOCK);
	err = start_threads(service, kb_tier_service_watch, 1, 1, 1) ?:
	      start_threads(service, kb_tier_reader, memory / MEMORY_PER_READER, READERS_MIN,
			    KB_TIER_READERS_MAX) ?:
	      start_threads(service, kb_tier_writer, memory / MEMORY_PER_WRITER, WRITERS_MIN,
			    KB_TIER_WRITERS_MAX);
	block_signals(SIG_UNBLOCK);
	return err ? kb_fail(err, NULL, "cannot start a thread: %s", strerror(err)) : KB_OK;
}

/* Returns when the service has to end, or to start again. */
static void serve(struct kb_tier_service *service, struct kb_nl *nl, struct kb_survey *survey)
{
	struct pollfd ended = { .fd = service->ended, .events = POLLIN };
	int waited;

	for (waited = 0; waited < ROUND_MS && !service->opened; waited += OPENING_MS)
		kb_poll(NULL, 0, OPENING_MS);
	do {
		int err = kb_survey_broker(nl, survey);

		if (err == -ENODEV ||
		    (!err && (!survey->location || strcmp(survey->location, service->location))))
			return;
		kb_tier_health_check(service);
		if (!err && !kb_survey_topics(nl, survey)) {
			service->in_touch = kb_survey_in_touch(nl);
			kb_sessions_update(service, nl, survey);
		}
		kb_tier_unpark(service, NULL);
		kb_tier_buffers_shrink(service);
	} while (kb_poll(&ended, 1, ROUND_MS) <= 0 && !kb_interrupted());
}

/* Without this, a directory would keep the files that are being written. */
static void await_writers(struct kb_tier_service *service)
{
	int64_t deadline = kb_mono_ms() + PARTING_MS;
	int writing;

	do {
		pthread_mutex_lock(&service->lock);
		writing = service->writing;
		pthread_mutex_unlock(&service->lock);
	} while (writing && kb_mono_ms() < deadline && !poll(NULL, 0, 20));
}

/* A signal that arrives from now on stays pending until the new program can handle it. */
static int start_again(void)
{
	block_signals(SIG_BLOCK);
	if (kb_interrupted())
		return KB_OK;
	execv("/proc/self/exe", kb.argv);
	return kb_fail(errno, NULL, "cannot restart the service: %s", strerror(errno));
}

int kb_tier_run(int argc, char **argv)
{
	static struct kb_tier_service service = {
		.fd = -1, .lock = PTHREAD_MUTEX_INITIALIZER, .work = PTHREAD_COND_INITIALIZER,
	};
	static struct kb_survey survey;
	struct kb_nl nl = { 0 };
	int ret;

	(void)argc;
	(void)argv;
	prctl(PR_SET_NAME, program_invocation_short_name);
	kb_signals_catch();
	block_signals(SIG_UNBLOCK);
	/* Freed buffers go back to the system, and not to a heap of each thread. */
	mallopt(M_MMAP_THRESHOLD, 1 << 20);
	mallopt(M_ARENA_MAX, 2);
	/* The service tries again by itself, and a failing request must not occupy a thread. */
	kb_s3_attempts_default = S3_ATTEMPTS;
	ret = await_broker(&nl, &survey, &service.fd);
	if (ret != KB_OK || service.fd < 0) {
		kb_nl_close(&nl);
		return ret;
	}
	service.location = kb_strdup(survey.location);
	ret = start(&service);
	if (ret == KB_OK) {
		serve(&service, &nl, &survey);
		if (kb_interrupted())
			await_writers(&service);
		else
			ret = start_again();
	}
	/* The libraries' handlers for exit() would free what the other threads still use. */
	_exit(ret);
}

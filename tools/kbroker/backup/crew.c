// SPDX-License-Identifier: GPL-2.0-only
/* Threads with a progress line; see crew.h. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>

#include "backup/crew.h"

#define JOBS_DEFAULT	4
#define TICK_MS		100

int kb_crew_jobs(int *jobs)
{
	int64_t value = JOBS_DEFAULT;
	int ret = kb_opt_s64("jobs", 1, KB_JOBS_MAX, &value);

	*jobs = value;
	return ret;
}

static struct timespec next_tick(void)
{
	int64_t ns = kb_mono_ns() + TICK_MS * INT64_C(1000000);

	return (struct timespec) { ns / 1000000000, ns % 1000000000 };
}

bool kb_crew_goes_on(const struct kb_crew *crew)
{
	return !crew->stopped && !kb_interrupted();
}

void kb_crew_wait(struct kb_crew *crew)
{
	struct timespec until = next_tick();

	pthread_cond_clockwait(&crew->changed, &crew->mutex, CLOCK_MONOTONIC, &until);
}

void kb_crew_hush(struct kb_crew *crew)
{
	bool on;

	pthread_mutex_lock(&crew->mutex);
	on = crew->progress.on;
	kb_progress_end(&crew->progress);
	crew->progress.on = on;
}

static void show_progress(struct kb_crew *crew)
{
	int64_t ms = kb_mono_ms() - crew->progress.started_ms + 1;
	uint64_t done = crew->done, bytes = crew->bytes;
	char size[16], rate[16], left[24] = "?";

	pthread_mutex_lock(&crew->mutex);
	if (done > crew->total)
		done = crew->total;
	if (done && (double)(crew->total - done) / done * ms < 1e12)
		kb_human_span((int64_t)((double)(crew->total - done) / done * ms / 1000 + 1) * 1000, left);
	kb_progress_update(&crew->progress, done, crew->total, "%s, %s/s, %s left", kb_human_bytes(bytes, size),
			   kb_human_bytes(bytes * 1000 / ms, rate), left);
	pthread_mutex_unlock(&crew->mutex);
}

static void *start(void *arg)
{
	struct kb_crew *crew = arg;

	crew->work(crew->arg);
	return NULL;
}

static void on_wake(int sig)
{
	(void)sig;
}

/* The user's signal has reached one thread. This one ends the system calls in which the others wait. */
static void wake(const pthread_t *threads, int count)
{
	struct sigaction action = { .sa_handler = on_wake };

	sigaction(SIGURG, &action, NULL);
	while (count--)
		pthread_kill(threads[count], SIGURG);
}

int kb_crew_run(struct kb_crew *crew, int jobs, const char *what, void (*work)(void *arg), void *arg)
{
	pthread_t threads[KB_JOBS_MAX];
	int count = 0, err = 0;

	crew->work = work;
	crew->arg = arg;
	kb_signals_catch();
	kb_progress_start(&crew->progress, what);
	while (count < jobs && !(err = pthread_create(&threads[count], NULL, start, crew)))
		count++;
	if (!count)
		return kb_fail(err, NULL, "cannot start a thread: %s", strerror(err));
	while (count) {
		struct timespec until = next_tick();

		if (!pthread_clockjoin_np(threads[count - 1], NULL, CLOCK_MONOTONIC, &until))
			count--;
		else if (kb_crew_goes_on(crew))
			show_progress(crew);
		else
			wake(threads, count);
	}
	kb_progress_end(&crew->progress);
	if (crew->stopped)
		return KB_REFUSED;
	return kb_interrupted() ? kb_fail(EINTR, "run the same command again to continue", "interrupted") : KB_OK;
}

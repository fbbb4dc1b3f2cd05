// SPDX-License-Identifier: GPL-2.0-or-later
/* Threads with a progress line; see workers.h. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>

#include "backup/workers.h"

#define JOBS_DEFAULT	4
#define TICK_MS		100

int kb_workers_jobs(int *jobs)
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

bool kb_workers_go_on(const struct kb_workers *workers)
{
	return !workers->stopped && !kb_interrupted();
}

void kb_workers_wait(struct kb_workers *workers)
{
	struct timespec until = next_tick();

	pthread_cond_clockwait(&workers->changed, &workers->mutex, CLOCK_MONOTONIC, &until);
}

void kb_workers_hush(struct kb_workers *workers)
{
	bool on;

	pthread_mutex_lock(&workers->mutex);
	on = workers->progress.on;
	kb_progress_end(&workers->progress);
	workers->progress.on = on;
}

static void show_progress(struct kb_workers *workers)
{
	int64_t ms = kb_mono_ms() - workers->progress.started_ms + 1;
	uint64_t done = workers->done, bytes = workers->bytes;
	char size[16], rate[16], left[24] = "?";

	pthread_mutex_lock(&workers->mutex);
	if (done > workers->total)
		done = workers->total;
	if (done && (double)(workers->total - done) / done * ms < 1e12)
		kb_human_span((int64_t)((double)(workers->total - done) / done * ms / 1000 + 1) * 1000, left);
	kb_progress_update(&workers->progress, done, workers->total, "%s, %s/s, %s left", kb_human_bytes(bytes, size),
			   kb_human_bytes(bytes * 1000 / ms, rate), left);
	pthread_mutex_unlock(&workers->mutex);
}

static void *start(void *arg)
{
	struct kb_workers *workers = arg;

	workers->work(workers->arg);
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

int kb_workers_run(struct kb_workers *workers, int jobs, const char *what, void (*work)(void *arg), void *arg)
{
	pthread_t threads[KB_JOBS_MAX];
	int count = 0, err = 0;

	workers->work = work;
	workers->arg = arg;
	kb_signals_catch();
	kb_progress_start(&workers->progress, what);
	while (count < jobs && !(err = pthread_create(&threads[count], NULL, start, workers)))
		count++;
	if (!count)
		return kb_fail(err, NULL, "cannot start a thread: %s", strerror(err));
	while (count) {
		struct timespec until = next_tick();

		if (!pthread_clockjoin_np(threads[count - 1], NULL, CLOCK_MONOTONIC, &until))
			count--;
		else if (kb_workers_go_on(workers))
			show_progress(workers);
		else
			wake(threads, count);
	}
	kb_progress_end(&workers->progress);
	if (workers->stopped)
		return KB_REFUSED;
	return kb_interrupted() ? kb_fail(EINTR, "run the same command again to continue", "interrupted") : KB_OK;
}

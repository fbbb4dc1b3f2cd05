// SPDX-License-Identifier: GPL-2.0-or-later
/* The threads that wait for a store; see waits.h. */
#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "backup/store/waits.h"
#include "kbroker.h"

/**
 * struct wait - the wait of one thread
 * @link: its place in the list, while @depth is not 0
 * @depth: the number of calls of kb_wait_begin() that have not ended
 * @since_ms: the time of the last progress
 */
struct wait {
	LIST_ENTRY(wait) link;
	unsigned int depth;
	atomic_int_least64_t since_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, wait) waits;
static __thread struct wait mine;

void kb_wait_progress(void)
{
	mine.since_ms = kb_mono_ms();
}

void kb_wait_begin(void)
{
	kb_wait_progress();
	if (mine.depth++)
		return;
	pthread_mutex_lock(&lock);
	LIST_INSERT_HEAD(&waits, &mine, link);
	pthread_mutex_unlock(&lock);
}

void kb_wait_end(void)
{
	kb_wait_progress();
	if (--mine.depth)
		return;
	pthread_mutex_lock(&lock);
	LIST_REMOVE(&mine, link);
	pthread_mutex_unlock(&lock);
}

int64_t kb_wait_longest_ms(void)
{
	int64_t now = kb_mono_ms(), oldest = now;
	const struct wait *wait;

	pthread_mutex_lock(&lock);
	for (wait = LIST_FIRST(&waits); wait; wait = LIST_NEXT(wait, link)) {
		int64_t since = wait->since_ms;

		if (since < oldest)
			oldest = since;
	}
	pthread_mutex_unlock(&lock);
	return now - oldest;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Locks of a store; see lock.h. A lock's key is "locks/KIND.BOOT-ID.PID-NAMESPACE.PID". A reader's has the kind of a
 * backup, which every version respects, and ends with ".read". A token's key has "held." before the kind.
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "backup/format/archive.h"
#include "backup/format/lock.h"
#include "common/clock.h"
#include "kbroker.h"

#define PREFIX		"locks/"
#define READER		".read"
#define RENEW_S		60
#define STALE_MS	(10 * 60 * 1000)
/* The holder gives up long before others ignore its lock. */
#define LAPSE_MS	(STALE_MS / 2)
/* For a prune to end */
#define WAIT_MS		(60 * 60 * 1000)

/**
 * struct kb_lock - a lock of this process
 * @store: where it is
 * @key: its key
 * @token: the key of its token
 * @machine: the part of the key within which pids mean the same
 * @prune: its kind
 * @thread: renews it
 * @mutex: guards the rest
 * @wake: signals @released
 * @renewed: boot_ms() before its last successful write
 * @lapsed: it was once too old
 * @written: the store has taken it
 * @released: the thread is to end
 */
struct kb_lock {
	struct kb_store *store;
	char *key;
	char *token;
	char *machine;
	bool prune;
	pthread_t thread;
	pthread_mutex_t mutex;
	pthread_cond_t wake;
	int64_t renewed;
	bool lapsed;
	bool written;
	bool released;
};

/**
 * struct survey - the locks in the store
 * @lock: this process's
 * @keys: the others
 * @times: when they were written
 * @count: how many
 * @now: when @lock was written; -1 if it was not listed
 */
struct survey {
	const struct kb_lock *lock;
	char **keys;
	int64_t *times;
	size_t count;
	int64_t now;
};

/* Unlike kb_mono_ms(), it goes on during a suspend. */
static int64_t boot_ms(void)
{
	return kt_clock_ns(CLOCK_BOOTTIME) / 1000000;
}

static char *this_machine(void)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	struct stat pids;
	char boot[40];
	bool known = file && fscanf(file, "%36[0-9a-f-]", boot) == 1 && !stat("/proc/self/ns/pid", &pids);

	if (file)
		fclose(file);
	/* A machine that nobody else takes for its own */
	if (!known)
		return kb_asprintf(".%llx.0.", (unsigned long long)(kb_now_ms() ^ kb_mono_ns() << 20));
	return kb_asprintf(".%s.%llu.", boot, (unsigned long long)pids.st_ino);
}

static char *token_of(const char *key)
{
	return kb_asprintf(PREFIX "held.%s", key + strlen(PREFIX));
}

/* A lock that is too old may have been removed by a command that has left its token. */
static int check_age(struct kb_lock *lock)
{
	bool lapsed;

	pthread_mutex_lock(&lock->mutex);
	lock->lapsed |= boot_ms() - lock->renewed > LAPSE_MS;
	lapsed = lock->lapsed;
	pthread_mutex_unlock(&lock->mutex);
	if (!lapsed)
		return 0;
	return kb_store_fail(-ENOLCK, "the lock in %s was not renewed for five minutes; run the command again",
			     lock->store->location);
}

int kb_lock_check(struct kb_lock *lock)
{
	size_t len;
	char none;
	int err = check_age(lock) ?: lock->store->ops->get(lock->store, lock->token, &none, 0, &len);

	if (err != -ENOENT)
		return err;
	return kb_store_fail(-ENOLCK,
			     "another command has removed the lock in %s, perhaps after a pause or a clock change; "
			     "run the command again",
			     lock->store->location);
}

static int renew(struct kb_lock *lock)
{
	int64_t began = boot_ms();
	int err = lock->store->ops->put(lock->store, lock->key, "", 0);

	if (err)
		return err;
	err = check_age(lock);
	pthread_mutex_lock(&lock->mutex);
	lock->renewed = began;
	pthread_mutex_unlock(&lock->mutex);
	return err;
}

static void *keep(void *arg)
{
	struct kb_lock *lock = arg;
	struct timespec until;

	pthread_mutex_lock(&lock->mutex);
	while (!lock->released) {
		clock_gettime(CLOCK_MONOTONIC, &until);
		until.tv_sec += RENEW_S;
		if (pthread_cond_clockwait(&lock->wake, &lock->mutex, CLOCK_MONOTONIC, &until) != ETIMEDOUT)
			continue;
		pthread_mutex_unlock(&lock->mutex);
		renew(lock);
		pthread_mutex_lock(&lock->mutex);
	}
	pthread_mutex_unlock(&lock->mutex);
	return NULL;
}

static bool is_prune(const char *key)
{
	return !strncmp(key, PREFIX "prune.", strlen(PREFIX "prune."));
}

static int take_lock(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct survey *survey = arg;

	if (!strcmp(key, survey->lock->key)) {
		survey->now = about.modified_ms;
	} else if (!size && (is_prune(key) || !strncmp(key, PREFIX "backup.", strlen(PREFIX "backup.")))) {
		survey->keys = kb_realloc(survey->keys, (survey->count + 1) * sizeof(*survey->keys));
		survey->times = kb_realloc(survey->times, (survey->count + 1) * sizeof(*survey->times));
		survey->keys[survey->count] = kb_strdup(key);
		survey->times[survey->count++] = about.modified_ms;
	}
	return 0;
}

static bool has_ended(const struct survey *survey, size_t i)
{
	const char *machine = strstr(survey->keys[i], survey->lock->machine);
	int pid = machine ? atoi(machine + strlen(survey->lock->machine)) : 0;

	return pid > 0 && kill(pid, 0) && errno == ESRCH;
}

static bool is_stale(const struct survey *survey, size_t i)
{
	return llabs(survey->now - survey->times[i]) > STALE_MS || has_ended(survey, i);
}

int kb_lock_watch_backups(struct kb_store *store, struct kb_lock_watch *watch)
{
	char no_key[] = "";
	struct kb_lock none = { .key = no_key, .machine = this_machine() };
	struct survey survey = { .lock = &none };
	int err = store->ops->list(store, PREFIX, take_lock, &survey);
	uint64_t times = 0;
	size_t i;

	for (i = 0; i < survey.count; i++) {
		const char *key = survey.keys[i];

		if (!is_prune(key) && !strstr(key, READER) && !has_ended(&survey, i))
			times += survey.times[i] + 1;
		free(survey.keys[i]);
	}
	free(survey.keys);
	free(survey.times);
	free(none.machine);
	if (err)
		return err;
	if (times != watch->times)
		*watch = (struct kb_lock_watch) { times, kb_mono_ms() };
	if (!times || kb_mono_ms() - watch->since_ms > STALE_MS)
		return 0;
	return kb_store_fail(-EBUSY, "a backup is running in %s", store->location);
}

static int remove_lock(struct kb_store *store, const char *key)
{
	char *token = token_of(key);
	int err = store->ops->remove(store, token) ?: store->ops->remove(store, key);

	free(token);
	return err;
}

/* Writes the lock, and removes stale ones. Returns 0, -EBUSY if another one is in the way, or an error of the store. */
static int try_lock(struct kb_lock *lock)
{
	struct survey survey = { .lock = lock, .now = -1 };
	struct kb_store *store = lock->store;
	int err = renew(lock) ?: store->ops->put(store, lock->token, "", 0);
	size_t i;

	lock->written = !err;
	err = err ?: store->ops->list(store, PREFIX, take_lock, &survey);
	if (!err && survey.now < 0)
		err = kb_store_fail(-ENOLCK,
				    "%s does not list an object that was just written, so it cannot be used for backups",
				    store->location);
	for (i = 0; i < survey.count; i++) {
		const char *key = survey.keys[i];

		if (!err && is_stale(&survey, i))
			err = remove_lock(store, key);
		else if (!err && (lock->prune || is_prune(key)))
			err = kb_store_fail(-EBUSY, "a %s is running in %s", is_prune(key) ? "prune" :
					    strstr(key, READER) ? "restore or a verify" : "backup", store->location);
		free(survey.keys[i]);
	}
	free(survey.keys);
	free(survey.times);
	return err;
}

static void destroy(struct kb_lock *lock)
{
	remove_lock(lock->store, lock->key);
	free(lock->token);
	free(lock->key);
	free(lock->machine);
	free(lock);
}

static int refuse(const struct kb_lock *lock, int err)
{
	if (err == -EBUSY)
		return kb_fail(err,
			       "try again when it has ended; "
			       "if it was killed on another machine, its lock expires after ten minutes",
			       "%s", kb_store_error());
	if (lock->prune && (err == -ENOSPC || err == -EDQUOT))
		return kb_fail(err,
			       "raise its size limit, or remove the two oldest files in its directory 'backups'",
			       "the destination is too full to write the prune's lock: %s",
			       kb_store_error());
	return kb_archive_refuse(err);
}

int kb_lock_take(struct kb_store *store, enum kb_lock_kind kind, struct kb_lock **result)
{
	struct kb_lock *lock = kb_alloc(sizeof(*lock));
	int64_t deadline = boot_ms() + WAIT_MS;
	bool prune = kind == KB_LOCK_PRUNE;
	int err;

	*result = NULL;
	*lock = (struct kb_lock) {
		.store = store, .prune = prune, .machine = this_machine(), .renewed = boot_ms(),
		.mutex = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER,
	};
	lock->key = kb_asprintf(PREFIX "%s%s%d%s", prune ? "prune" : "backup", lock->machine, getpid(),
				kind == KB_LOCK_READ ? READER : "");
	lock->token = token_of(lock->key);
	err = try_lock(lock);
	if (err == -EBUSY && !prune)
		kb_remark("%s; waiting until it has ended, for an hour at most", kb_store_error());
	while (err == -EBUSY && !prune && boot_ms() < deadline)
		err = kb_poll(NULL, 0, 1000) < 0 && kb_interrupted() ? -EINTR : try_lock(lock);
	if (!err) {
		err = -pthread_create(&lock->thread, NULL, keep, lock);
		if (!err) {
			*result = lock;
			return KB_OK;
		}
		kb_store_fail(err, "cannot start a thread: %s", strerror(-err));
	}
	err = kind == KB_LOCK_READ && !lock->written && err != -EINTR ? KB_OK : refuse(lock, err);
	destroy(lock);
	return err;
}

void kb_lock_release(struct kb_lock *lock)
{
	if (!lock)
		return;
	pthread_mutex_lock(&lock->mutex);
	lock->released = true;
	pthread_cond_signal(&lock->wake);
	pthread_mutex_unlock(&lock->mutex);
	pthread_join(lock->thread, NULL);
	destroy(lock);
}

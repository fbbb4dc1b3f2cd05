// SPDX-License-Identifier: GPL-2.0-or-later
/* The daemon's keys; see keys.h. */
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>

#include "common/clock.h"
#include "common/log.h"
#include "fetch.h"
#include "jwks.h"
#include "keys.h"
#include "saved.h"

/* Strangers can ask for fetches with tokens of unknown keys, so this much time lies between two. */
#define WANTED_PAUSE_MS	3000
/* No config makes a pause shorter than this. */
#define PAUSE_MIN_MS	100
#define FILE_REFRESH_MS	10000
/* While the fetches fail, only one in this time is logged. */
#define LOG_PAUSE_MS	600000

/* While a fetch runs, its thread owns @settings, @keys and @problem. */
static struct {
	bool runs;
	uint64_t number;
	pthread_t thread;
	int ended;
	atomic_bool cancelled;
	struct kt_settings settings;
	json_t *keys;
	char problem[KT_PROBLEM_SIZE];
} fetch;

/**
 * struct ring - the keys and fetches of the present origin
 * @keys: the last keys, however old they are
 * @usable: how many of them can verify signatures
 * @number: the fetch that has brought them, or 0 for the disk
 * @fetched_ms: its time since the epoch
 * @fetched_mono_ms: the same as a kt_now_ms(), like the following times
 * @tried_ms: the end of the last fetch, or 0
 * @logged_ms: the last message about a failure
 * @backoff_ms: the pause after the last fetch if that has failed, else 0
 * @wanted: somebody waits for the next fetch
 * @problem: why the last fetch has failed
 */
static struct ring {
	json_t *keys;
	unsigned int usable;
	uint64_t number;
	int64_t fetched_ms;
	int64_t fetched_mono_ms;
	int64_t tried_ms;
	int64_t logged_ms;
	int64_t backoff_ms;
	bool wanted;
	char problem[KT_PROBLEM_SIZE];
} ring;

static struct kt_settings settings;

int kt_keys_init(void)
{
	fetch.ended = kt_fetch_init() ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
	return fetch.ended;
}

static void set_keys(json_t *keys, int64_t fetched_ms)
{
	json_decref(ring.keys);
	ring.keys = keys;
	ring.usable = kt_jwks_usable(keys);
	ring.fetched_ms = fetched_ms;
	ring.fetched_mono_ms = kt_now_ms() - (kt_wall_ms() - fetched_ms);
}

void kt_keys_configure(const struct kt_settings *changed)
{
	int64_t fetched_ms;
	json_t *saved;

	if (strcmp(settings.origin.url, changed->origin.url) ||
	    strcmp(settings.origin.ca_file, changed->origin.ca_file)) {
		json_decref(ring.keys);
		ring = (struct ring){ 0 };
		fetch.cancelled = true;
	}
	settings = *changed;
	saved = ring.keys ? NULL : kt_saved_read(&settings, &fetched_ms);
	if (saved)
		set_keys(saved, fetched_ms);
}

/* One clock stands still in a suspended machine, and the other can be set back. */
static int64_t time_left_ms(void)
{
	int64_t wall_ms = kt_wall_ms() - ring.fetched_ms;
	int64_t mono_ms = kt_now_ms() - ring.fetched_mono_ms;

	return ring.usable ? settings.max_age_ms - MAX(wall_ms, mono_ms) : 0;
}

/* ---- fetches ---- */

static void *fetch_keys(void *arg)
{
	fetch.keys = kt_fetch(&fetch.settings.origin, &fetch.cancelled, fetch.problem);
	if (fetch.keys && !kt_origin_path(&fetch.settings.origin))
		kt_saved_write(&fetch.settings, fetch.keys);
	eventfd_write(fetch.ended, 1);
	return arg;
}

static void note_failure(const char *problem)
{
	ring.tried_ms = kt_now_ms();
	if (!ring.backoff_ms || ring.tried_ms - ring.logged_ms >= LOG_PAUSE_MS) {
		kt_log("%s; %s", problem, kt_keys_get() ? "logins continue with the last keys" :
		       "nobody can log in with a token");
		ring.logged_ms = ring.tried_ms;
	}
	ring.backoff_ms = MAX(ring.backoff_ms * 2, settings.backoff_ms);
	ring.backoff_ms = MAX(MIN(ring.backoff_ms, settings.backoff_max_ms), PAUSE_MIN_MS);
	snprintf(ring.problem, sizeof(ring.problem), "%s", problem);
}

static void note_keys(json_t *keys)
{
	bool changed = ring.backoff_ms || !json_equal(keys, ring.keys);

	set_keys(keys, kt_wall_ms());
	/* An empty set withdraws all keys, but refuses nobody: the provider may be starting. */
	if (!ring.usable) {
		note_failure(KT_NO_KEYS);
		return;
	}
	if (changed)
		kt_log("fetched the keys from %s: %u for signatures",
		       settings.origin.url, ring.usable);
	ring.number = fetch.number;
	ring.tried_ms = kt_now_ms();
	ring.backoff_ms = 0;
	ring.problem[0] = '\0';
}

static void begin_fetch(void)
{
	ring.wanted = false;
	fetch.number++;
	fetch.settings = settings;
	fetch.cancelled = false;
	fetch.runs = !pthread_create(&fetch.thread, NULL, fetch_keys, NULL);
	if (!fetch.runs)
		note_failure("cannot start the thread that fetches the keys");
}

static void end_fetch(void)
{
	pthread_join(fetch.thread, NULL);
	fetch.runs = false;
	if (fetch.cancelled)
		json_decref(fetch.keys);
	else if (fetch.keys)
		note_keys(fetch.keys);
	else
		note_failure(fetch.problem);
}

static int64_t next_fetch_ms(void)
{
	int64_t pause_ms = MIN(settings.refresh_ms, settings.max_age_ms / 2);

	if (fetch.runs || kt_settings_problem(&settings))
		return INT64_MAX;
	if (!ring.tried_ms)
		return 0;
	if (kt_origin_path(&settings.origin))
		pause_ms = MIN(pause_ms, FILE_REFRESH_MS);
	if (ring.backoff_ms)
		pause_ms = ring.backoff_ms;
	/* A step of the clock can make the keys too old before their refresh. */
	if (ring.wanted || (!ring.backoff_ms && !kt_keys_get()))
		pause_ms = MIN(pause_ms, WANTED_PAUSE_MS);
	return ring.tried_ms + MAX(pause_ms, PAUSE_MIN_MS);
}

int64_t kt_keys_run(void)
{
	int64_t left_ms;
	eventfd_t count;

	if (fetch.runs && !eventfd_read(fetch.ended, &count))
		end_fetch();
	if (next_fetch_ms() <= kt_now_ms())
		begin_fetch();
	left_ms = time_left_ms();
	return MIN(next_fetch_ms(), left_ms > 0 ? kt_now_ms() + left_ms : INT64_MAX);
}

/* ---- using the keys ---- */

const json_t *kt_keys_get(void)
{
	return time_left_ms() > 0 ? ring.keys : NULL;
}

bool kt_keys_are_failing(void)
{
	return ring.backoff_ms;
}

uint64_t kt_keys_want(void)
{
	ring.wanted = true;
	return fetch.number + 1;
}

uint64_t kt_keys_fetch_number(void)
{
	return ring.number;
}

void kt_keys_describe(struct kt_tokens_state *state)
{
	const char *problem = kt_settings_problem(&settings);

	state->keys = !problem && kt_keys_get() ? ring.usable : 0;
	state->fetched_ms = ring.fetched_ms;
	state->valid_until_ms = ring.keys ? ring.fetched_ms + settings.max_age_ms : 0;
	snprintf(state->problem, sizeof(state->problem), "%s", problem ?: ring.problem);
}

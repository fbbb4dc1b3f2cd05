// SPDX-License-Identifier: GPL-2.0-or-later
/* Deleting a topic's folder; see sweep.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "kbroker.h"
#include "tier/index.h"
#include "tier/sweep.h"
#include "tier/topic_file.h"
#include "transfer/catch_up.h"

/* How long deletions go on after a check */
#define WINDOW_MS	5000
#define ROUNDS_MAX	3

/**
 * struct listing - the keys to delete
 * @prefix: the folder
 * @keys: the keys
 * @count: their number
 */
struct listing {
	char prefix[KB_TIER_KEY_SIZE];
	char **keys;
	size_t count;
};

static int take_key(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct listing *listing = arg;
	const char *name = key + strlen(listing->prefix);

	(void)size;
	(void)about;
	if (!strcmp(name, KB_TOPIC_FILE_NAME) || !strcmp(name, KB_TOMBSTONE_NAME))
		return 0;
	if (listing->count % 1024 == 0)
		listing->keys = kb_realloc(listing->keys,
					   (listing->count + 1024) * sizeof(*listing->keys));
	listing->keys[listing->count++] = kb_strdup(key);
	return 0;
}

static int check_unused(const struct kb_sweep *sweep)
{
	struct kb_topics_view topics = { 0 };
	const struct kb_topic *user;
	enum kb_tier_use use;
	int err = kb_topics_view_load(sweep->nl, &topics);

	use = kb_topics_view_use(&topics, sweep->tier_id, sweep->topic_id, &user);
	if (!err && use == KB_TIER_DELETED)
		err = kb_store_fail(-EBUSY, "its topic %s can still be undeleted; %s %s' purges it",
				    user->name, "'kbroker topic delete --now", user->name);
	else if (!err && use >= KB_TIER_IN_USE)
		err = kb_store_fail(-EBUSY, "the topic %s uses it; %s", user->name,
				    "delete that topic, or set its remote.storage.enable to false");
	kb_topics_view_free(&topics);
	return err;
}

int kb_sweep_check(const struct kb_sweep *sweep)
{
	int owns = kb_tier_owner_check(sweep->owner, KB_TIER_TO_DELETE);
	struct kb_broker_view broker;
	int err;

	if (!owns)
		return kb_store_fail(-EPERM, "this broker does not own %s: %s",
				     sweep->store->location, kb_store_error());
	err = owns < 0 ? owns : kb_broker_view_load(sweep->nl, &broker) ?:
	      kb_broker_view_check_touch(&broker);
	if (!err && broker.clustered && kb_catch_up(sweep->nl, NULL))
		err = kb_store_fail(-EHOSTDOWN, "this node cannot catch up with its controller");
	/* A topic that is undeleted during one look can be in neither of its lists. */
	return err ?: check_unused(sweep) ?: check_unused(sweep);
}

static int check_again(const struct kb_sweep *sweep)
{
	struct kb_tombstone stone;
	int err = kb_tombstone_read(sweep->store, sweep->tier_id, &stone);

	if (err == -ENOENT || (!err && !stone.freeing))
		return kb_store_fail(-EBUSY, "another process has changed its tombstone");
	return err ?: kb_sweep_check(sweep);
}

static int64_t boot_ms(void)
{
	return kt_clock_ns(CLOCK_BOOTTIME) / 1000000;
}

static int remove_keys(const struct kb_sweep *sweep, const struct listing *listing)
{
	size_t done = 0;
	int err = 0, slow = 0;

	while (!err && done < listing->count) {
		int64_t end_ms = boot_ms() + WINDOW_MS;
		size_t before = done;

		err = check_again(sweep);
		while (!err && done < listing->count && boot_ms() < end_ms) {
			if (kb_interrupted() || (sweep->stop && *sweep->stop))
				return kb_store_fail(-EINTR, "interrupted");
			err = sweep->store->ops->remove(sweep->store, listing->keys[done++]);
		}
		slow = done == before ? slow + 1 : 0;
		if (!err && slow == ROUNDS_MAX)
			err = kb_store_fail(-ETIMEDOUT, "the store or the controller is too slow");
	}
	return err;
}

int kb_sweep_records(const struct kb_sweep *sweep)
{
	struct kb_tombstone stone = { .until_ms = kb_now_ms(), .freeing = true };
	struct kb_store *store = sweep->store;
	struct listing listing = { 0 };
	int err;

	snprintf(listing.prefix, sizeof(listing.prefix), KB_TIER_TOPICS "%s/", sweep->tier_id);
	err = store->ops->list(store, listing.prefix, take_key, &listing) ?:
	      kb_sweep_check(sweep) ?: kb_tombstone_write(store, sweep->tier_id, &stone) ?:
	      remove_keys(sweep, &listing);
	while (listing.count)
		free(listing.keys[--listing.count]);
	free(listing.keys);
	return err;
}

/* The file "topic" goes last, because a janitor leaves a folder without it alone. */
int kb_sweep_finish(const struct kb_sweep *sweep)
{
	return kb_sweep_check(sweep) ?: kb_tombstone_remove(sweep->store, sweep->tier_id) ?:
	       kb_topic_file_remove(sweep->store, sweep->tier_id);
}

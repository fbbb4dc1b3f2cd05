// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The janitor; see janitor.h. Each node of the owner has one. It lists the store when it starts and
 * once a day, and otherwise makes requests only when the topics or their retention change.
 *
 * It frees a folder if all of this is true:
 *
 * - The file "topic" was written in the current term. Other folders may be all that is left of
 *   topics that a restore has skipped.
 * - No tiered topic uses the folder, and its last topic cannot be undeleted. A node can lack a
 *   deleted topic that another one keeps, so each node that keeps it leaves a key below "trash/".
 * - If that topic exists, it has remote.log.delete.on.disable=true. Without that it may only have
 *   lost its configs in a repair.
 * - No backup refers to it.
 * - The time in its tombstone has passed. That is soon if a janitor has seen the topic go. If none
 *   has, the broker may have lost the topic by accident, so it is deleted.topic.retention.ms.
 *
 * sweep.h explains how the deletion keeps clear of a topic that comes back.
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "tier/index.h"
#include "tier/janitor.h"
#include "tier/keep.h"
#include "tier/sweep.h"
#include "tier/topic_file.h"

#define LOOK_S		2
/* While a topic is deleted or undeleted, it is briefly in no list. */
#define DOUBT_MS	3000
/* Time for the other nodes to say that they keep a deleted topic */
#define GRACE_MS	10000
/* The tombstone stays for this long, since the janitors of other nodes may still be deleting. */
#define LINGER_MS	(KB_SWEEP_SETTLE_MS / 2)
#define RETRY_MS	10000
#define RETRY_MS_MAX	600000
#define HOUR_MS		3600000
#define DAY_MS		(24 * HOUR_MS)
#define NEVER		INT64_MAX

#define TRASH		"trash/"

/**
 * struct ward - a folder in the janitor's care
 * @next: the next one
 * @id: its tier id
 * @use: its use at the last look
 * @since_ms: when that changed
 * @due_ms: when to deal with it again, or NEVER
 * @pause_ms: the pause after the last failure, or 0
 * @topic_id: the topic that has last used it, if @is_ours
 * @is_ours: its file "topic" was read after its last use, and has the current term
 * @witnessed: this janitor has seen its topic
 * @emptied: only the file "topic" and the tombstone are left
 * @finished: the janitor has no more to do with it
 */
struct ward {
	struct ward *next;
	char id[KB_TIER_ID_SIZE];
	enum kb_tier_use use;
	int64_t since_ms;
	int64_t due_ms;
	int64_t pause_ms;
	uint8_t topic_id[16];
	bool is_ours;
	bool witnessed;
	bool emptied;
	bool finished;
};

/**
 * struct waiting - a sweep that was found in a folder that is in use again
 * @next: the next one
 * @id: the folder
 * @until_ms: the time in the tombstone, which differs for each sweep
 * @seen_ms: when it was found
 */
struct waiting {
	struct waiting *next;
	char id[KB_TIER_ID_SIZE];
	int64_t until_ms;
	int64_t seen_ms;
};

/**
 * struct kb_janitor - the janitor; only its thread uses the members from @nl on
 * @store: the place
 * @owner: its owner
 * @thread: the thread
 * @mutex: guards @waiting, @admitted, and the wait for @woken
 * @woken: signalled when @stop is set
 * @stop: the thread must end
 * @waiting: the sweeps that sessions wait for
 * @admitted: the folders that sessions have entered since the last look
 * @nl: connection to the module
 * @keep: the backups in the place
 * @term: the term to which @wards belong
 * @broker: the broker at the last look
 * @topics: its topics at the last complete look
 * @retention: its defaults then
 * @has_looked: there was such a look
 * @wards: the folders
 * @list_ms: when to list the store again
 */
struct kb_janitor {
	struct kb_store *store;
	struct kb_tier_owner *owner;
	pthread_t thread;
	pthread_mutex_t mutex;
	pthread_cond_t woken;
	atomic_bool stop;
	struct waiting *waiting;
	struct kb_topic_folders admitted;
	struct kb_nl nl;
	struct kb_tier_keep *keep;
	char term[KB_TIER_TERM_SIZE];
	struct kb_broker_view broker;
	struct kb_topics_view topics;
	struct kb_retention retention;
	bool has_looked;
	struct ward *wards;
	int64_t list_ms;
};

/* ---- folders in use ---- */

static bool has_settled(struct kb_janitor *janitor, const char *id, int64_t until_ms)
{
	struct waiting *waiting;
	bool settled;

	pthread_mutex_lock(&janitor->mutex);
	for (waiting = janitor->waiting; waiting && strcmp(waiting->id, id);)
		waiting = waiting->next;
	if (!waiting) {
		waiting = kb_alloc(sizeof(*waiting));
		*waiting = (struct waiting) { .next = janitor->waiting, .until_ms = -1 };
		snprintf(waiting->id, sizeof(waiting->id), "%s", id);
		janitor->waiting = waiting;
	}
	if (waiting->until_ms != until_ms) {
		waiting->until_ms = until_ms;
		waiting->seen_ms = kb_mono_ms();
	}
	settled = kb_mono_ms() - waiting->seen_ms >= KB_SWEEP_SETTLE_MS;
	pthread_mutex_unlock(&janitor->mutex);
	return settled;
}

static int remove_tombstone(struct kb_janitor *janitor, const char *id)
{
	struct kb_tombstone stone;
	int err = kb_tombstone_read(janitor->store, id, &stone);

	if (err && err != -EBADMSG)
		return err == -ENOENT ? 0 : err;
	if ((err || stone.freeing) && !has_settled(janitor, id, err ? 0 : stone.until_ms))
		return kb_store_fail(-EAGAIN, "waiting until the deletion of tier %s has stopped",
				     id);
	return kb_tombstone_remove(janitor->store, id);
}

static int admit(struct kb_janitor *janitor, const struct kb_broker_view *broker,
		 const struct kb_topics_view *topics, const char *id)
{
	const struct kb_topic *topic;
	enum kb_tier_use use = kb_topics_view_use(topics, id, NULL, &topic);
	char term[KB_TIER_TERM_SIZE];
	int ret;

	if (use < KB_TIER_IN_USE)
		return kb_store_fail(-ESTALE, "the tier %s is no longer used by any topic", id);
	ret = kb_tier_owner_term(janitor->owner, KB_TIER_TO_WRITE, term);
	if (ret <= 0)
		return ret;
	ret = remove_tombstone(janitor, id);
	if (ret || use == KB_TIER_CONFLICT)
		return ret;
	return kb_topic_file_write(janitor->store, id, topic, &broker->retention, term);
}

int kb_janitor_admit(struct kb_janitor *janitor, const char *tier_id)
{
	struct kb_topics_view topics = { 0 };
	struct kb_broker_view broker;
	struct kb_nl nl = { 0 };
	int err = kb_broker_view_load(&nl, &broker) ?: kb_topics_view_load(&nl, &topics);

	kb_nl_close(&nl);
	err = err ?: admit(janitor, &broker, &topics, tier_id);
	kb_topics_view_free(&topics);
	if (err)
		return err;
	pthread_mutex_lock(&janitor->mutex);
	kb_topic_folders_add(&janitor->admitted, tier_id);
	pthread_mutex_unlock(&janitor->mutex);
	return 0;
}

/* ---- other folders ---- */

static int may_write(struct kb_janitor *janitor)
{
	int owns = kb_tier_owner_check(janitor->owner, KB_TIER_TO_WRITE);

	return owns > 0 ? 0 : owns ?: -EPERM;
}

/* Say whether this node can undelete the folder's topic. */
static int note_trash(struct kb_janitor *janitor, const struct ward *ward, bool has)
{
	struct kb_store *store = janitor->store;
	char key[KB_TIER_KEY_SIZE];

	if (!janitor->broker.clustered)
		return 0;
	snprintf(key, sizeof(key), KB_TIER_TOPICS "%s/" TRASH "%s", ward->id,
		 janitor->broker.directory_id);
	return may_write(janitor) ?:
	       has ? store->ops->put(store, key, "", 0) : store->ops->remove(store, key);
}

/* The key of a node that is lost expires with the topic. */
static int stop_at_trash(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct kb_broker_view *broker = arg;

	(void)key;
	(void)size;
	return broker->deleted_retention_ms < 0 ||
	       kb_now_ms() - about.modified_ms < broker->deleted_retention_ms;
}

/* Returns 1, 0 or a negative errno. */
static int is_in_other_trash(struct kb_janitor *janitor, const struct ward *ward)
{
	char prefix[KB_TIER_KEY_SIZE];

	if (!janitor->broker.clustered)
		return 0;
	snprintf(prefix, sizeof(prefix), KB_TIER_TOPICS "%s/" TRASH, ward->id);
	return janitor->store->ops->list(janitor->store, prefix, stop_at_trash, &janitor->broker);
}

static int place_tombstone(struct kb_janitor *janitor, const struct ward *ward,
			   struct kb_tombstone *stone)
{
	int64_t now = kb_now_ms(), kept_ms = janitor->broker.deleted_retention_ms;
	int64_t until_ms = ward->witnessed ? now + GRACE_MS :
			   kept_ms < 0 || kept_ms > NEVER / 2 ? NEVER : now + GRACE_MS + kept_ms;
	int err = kb_tombstone_read(janitor->store, ward->id, stone);

	if (!err && (stone->freeing || stone->until_ms <= until_ms))
		return 0;
	if (err && err != -ENOENT && err != -EBADMSG)
		return err;
	*stone = (struct kb_tombstone) { .until_ms = until_ms };
	err = may_write(janitor) ?: kb_tombstone_write(janitor->store, ward->id, stone);
	if (!err && !ward->witnessed)
		kb_warn("no topic uses the tier %s, so it is freed after deleted.topic.retention.ms; "
			"'kbroker tier attach' keeps its records, and 'kbroker tier delete' frees it now",
			ward->id);
	return err;
}

static int postpone(struct ward *ward, int64_t ms)
{
	ward->due_ms = kb_mono_ms() + (ms < HOUR_MS ? ms : HOUR_MS);
	return 0;
}

static int sweep_folder(struct kb_janitor *janitor, struct ward *ward)
{
	struct kb_sweep sweep = {
		.store = janitor->store, .owner = janitor->owner, .nl = &janitor->nl,
		.tier_id = ward->id, .topic_id = ward->topic_id, .stop = &janitor->stop,
	};
	int err;

	if (!ward->emptied) {
		err = kb_sweep_records(&sweep);
		if (err)
			return err;
		ward->emptied = true;
		kb_remark("freed the tier %s, which is no longer used by any topic", ward->id);
		if (janitor->broker.clustered)
			return postpone(ward, LINGER_MS);
	}
	err = kb_sweep_finish(&sweep);
	ward->finished = !err;
	return err;
}

/* A janitor leaves the folder alone if its file "topic" is missing, damaged or of another term. */
static int read_topic(struct kb_janitor *janitor, struct ward *ward)
{
	struct kb_topic_file file;
	int err = kb_topic_file_read(janitor->store, ward->id, &file);

	ward->is_ours = !err && !strcmp(file.term, janitor->term);
	ward->finished = err ? err == -ENOENT || err == -EBADMSG : !ward->is_ours;
	memcpy(ward->topic_id, file.topic.id, sizeof(ward->topic_id));
	kb_topic_file_free(&file);
	return err;
}

static int tend_unused(struct kb_janitor *janitor, struct ward *ward)
{
	struct kb_tombstone stone;
	int64_t lowest;
	int ret;

	if (ward->emptied)
		return sweep_folder(janitor, ward);
	ret = kb_tier_keep_lowest(janitor->keep, ward->id, KB_TIER_KEEP_ANY, ward->since_ms,
				  &lowest);
	if (ret == -EBUSY || (!ret && lowest != KB_TIER_KEEP_NOTHING))
		return postpone(ward, RETRY_MS);
	ret = ret ?: note_trash(janitor, ward, false) ?: read_topic(janitor, ward);
	/* Another node has freed the folder, perhaps just before this one wrote its tombstone. */
	if (ret == -ENOENT && ward->finished)
		return may_write(janitor) ?: kb_tombstone_remove(janitor->store, ward->id);
	if (ret || ward->finished)
		return ret;
	ret = place_tombstone(janitor, ward, &stone);
	if (ret)
		return ret;
	if (!stone.freeing && stone.until_ms > kb_now_ms())
		return postpone(ward, stone.until_ms - kb_now_ms());
	ret = is_in_other_trash(janitor, ward);
	if (ret)
		return ret < 0 ? ret : postpone(ward, HOUR_MS);
	return sweep_folder(janitor, ward);
}

/* ---- the thread ---- */

static void change_use(struct ward *ward, enum kb_tier_use use)
{
	ward->use = use;
	ward->since_ms = kb_mono_ms();
	ward->due_ms = ward->since_ms + (use < KB_TIER_DELETED ? DOUBT_MS : 0);
	ward->witnessed |= use != KB_TIER_UNUSED;
	ward->is_ours &= use < KB_TIER_IN_USE;
	ward->emptied = false;
}

static void note_use(struct kb_janitor *janitor, struct ward *ward)
{
	enum kb_tier_use use = kb_topics_view_use(&janitor->topics, ward->id,
						  ward->is_ours ? ward->topic_id : NULL, NULL);

	if (use != ward->use)
		change_use(ward, use);
}

static int tend(struct kb_janitor *janitor, struct ward *ward)
{
	int err;

	if (ward->use >= KB_TIER_IN_USE)
		return admit(janitor, &janitor->broker, &janitor->topics, ward->id);
	/* Only the file tells which topic a restored folder belongs to, so look again. */
	if (!ward->is_ours)
		return read_topic(janitor, ward) ?: postpone(ward, 0);
	if (ward->use == KB_TIER_DELETED)
		return note_trash(janitor, ward, true);
	if (ward->use == KB_TIER_LAPSED) {
		kb_warn("the tier %s is kept although its topic is not tiered; "
			"set remote.log.delete.on.disable=true to free it, or remote.storage.enable=true to use it",
			ward->id);
		return 0;
	}
	err = tend_unused(janitor, ward);
	/* A topic has come back, or another node was faster. */
	return err == -EBUSY ? postpone(ward, RETRY_MS) : err;
}

static void tend_if_due(struct kb_janitor *janitor, struct ward *ward)
{
	int err;

	if (kb_mono_ms() < ward->due_ms)
		return;
	ward->due_ms = NEVER;
	err = tend(janitor, ward);
	if (!err || err == -EAGAIN || err == -EINTR || ward->finished) {
		ward->pause_ms = 0;
	} else {
		if (!ward->pause_ms)
			kb_warn("cannot maintain the tier %s, and will try again: %s", ward->id,
				kb_store_error());
		ward->pause_ms = ward->pause_ms < RETRY_MS_MAX ? ward->pause_ms + RETRY_MS :
								 RETRY_MS_MAX;
	}
	if (err)
		postpone(ward, ward->pause_ms ?: RETRY_MS);
}

static struct ward *add_ward(struct kb_janitor *janitor, const char *id)
{
	struct ward *ward;

	for (ward = janitor->wards; ward; ward = ward->next)
		if (!strcmp(ward->id, id))
			return ward;
	ward = kb_alloc(sizeof(*ward));
	*ward = (struct ward) { .next = janitor->wards, .since_ms = kb_mono_ms() };
	ward->due_ms = ward->since_ms + DOUBT_MS;
	snprintf(ward->id, sizeof(ward->id), "%s", id);
	janitor->wards = ward;
	return ward;
}

static void drop_wards(struct kb_janitor *janitor, bool all)
{
	for (struct ward **link = &janitor->wards, *ward; (ward = *link);) {
		if (all || ward->finished) {
			*link = ward->next;
			free(ward);
		} else {
			link = &ward->next;
		}
	}
}

/* The sessions report a store that fails. */
static void add_listed(struct kb_janitor *janitor)
{
	struct kb_topic_folders folders;
	int err = kb_topic_folders_list(janitor->store, &folders);

	for (size_t i = 0; i < folders.count; i++)
		add_ward(janitor, folders.list[i].id);
	kb_topic_folders_free(&folders);
	janitor->list_ms = kb_mono_ms() + (err ? RETRY_MS : DAY_MS);
}

/* A topic can come, upload and go between two looks. */
static void add_admitted(struct kb_janitor *janitor)
{
	pthread_mutex_lock(&janitor->mutex);
	for (size_t i = 0; i < janitor->admitted.count; i++) {
		struct ward *ward = add_ward(janitor, janitor->admitted.list[i].id);

		if (ward->use < KB_TIER_IN_USE)
			change_use(ward, KB_TIER_IN_USE);
	}
	kb_topic_folders_free(&janitor->admitted);
	pthread_mutex_unlock(&janitor->mutex);
}

static bool is_same(const struct kb_topic *a, const struct kb_topic *b)
{
	if (!b || memcmp(a->id, b->id, sizeof(a->id)) || strcmp(a->name, b->name) ||
	    a->partitions != b->partitions || a->replication_factor != b->replication_factor ||
	    a->uid != b->uid || a->gid != b->gid || a->mode != b->mode ||
	    a->configs.count != b->configs.count)
		return false;
	for (size_t i = 0; i < a->configs.count; i++)
		if (strcmp(a->configs.list[i].name, b->configs.list[i].name) ||
		    strcmp(a->configs.list[i].value, b->configs.list[i].value))
			return false;
	return true;
}

static bool is_same_retention(const struct kb_retention *a, const struct kb_retention *b)
{
	return a->ms == b->ms && a->bytes == b->bytes && a->deletes == b->deletes;
}

/* A topic that was deleted since the last look may have been tiered in between, on any node. */
static void add_unseen(struct kb_janitor *janitor, const struct kb_catalog *deleted)
{
	const struct kb_catalog *before = &janitor->topics.deleted;
	char id[KB_TIER_ID_SIZE];

	/* The newest come last. */
	for (size_t i = deleted->count; i--;) {
		const struct kb_topic *topic = &deleted->list[i];

		if (before->count &&
		    !memcmp(topic->id, before->list[before->count - 1].id, sizeof(topic->id)))
			break;
		add_ward(janitor, kb_tier_id_of(topic, id));
	}
}

static int load_topics(struct kb_janitor *janitor)
{
	struct kb_topics_view topics = { 0 };
	char id[KB_TIER_ID_SIZE];
	int err = kb_broker_view_load(&janitor->nl, &janitor->broker) ?:
		  kb_broker_view_check_touch(&janitor->broker) ?:
		  kb_topics_view_load(&janitor->nl, &topics);

	for (size_t i = 0; !err && i < topics.live.count; i++) {
		const struct kb_topic *topic = &topics.live.list[i];

		if (kb_tier_is_enabled(topic) &&
		    (!is_same_retention(&janitor->broker.retention, &janitor->retention) ||
		     !is_same(topic, kb_catalog_find(&janitor->topics.live, topic->name))))
			add_ward(janitor, kb_tier_id_of(topic, id))->due_ms = 0;
	}
	if (!err && janitor->broker.clustered && janitor->has_looked)
		add_unseen(janitor, &topics.deleted);
	janitor->has_looked |= !err;
	kb_topics_view_free(err ? &topics : &janitor->topics);
	if (err)
		return err;
	janitor->topics = topics;
	janitor->retention = janitor->broker.retention;
	return 0;
}

static void look(struct kb_janitor *janitor)
{
	char term[KB_TIER_TERM_SIZE];
	struct ward *ward;

	if (kb_tier_owner_term(janitor->owner, KB_TIER_TO_LOOK, term) <= 0)
		return;
	if (strcmp(term, janitor->term)) {
		strcpy(janitor->term, term);
		drop_wards(janitor, true);
		kb_topics_view_free(&janitor->topics);
		janitor->has_looked = false;
		janitor->list_ms = 0;
	}
	if (kb_mono_ms() >= janitor->list_ms)
		add_listed(janitor);
	add_admitted(janitor);
	if (load_topics(janitor))
		return;
	for (ward = janitor->wards; ward; ward = ward->next)
		note_use(janitor, ward);
	for (ward = janitor->wards; ward && !janitor->stop; ward = ward->next)
		tend_if_due(janitor, ward);
	drop_wards(janitor, false);
}

static void *work(void *arg)
{
	struct kb_janitor *janitor = arg;
	struct timespec until;

	while (!janitor->stop) {
		look(janitor);
		clock_gettime(CLOCK_MONOTONIC, &until);
		until.tv_sec += LOOK_S;
		pthread_mutex_lock(&janitor->mutex);
		if (!janitor->stop)
			pthread_cond_clockwait(&janitor->woken, &janitor->mutex, CLOCK_MONOTONIC,
					       &until);
		pthread_mutex_unlock(&janitor->mutex);
	}
	return NULL;
}

static void release(struct kb_janitor *janitor)
{
	for (struct waiting *waiting; (waiting = janitor->waiting); free(waiting))
		janitor->waiting = waiting->next;
	kb_topic_folders_free(&janitor->admitted);
	drop_wards(janitor, true);
	kb_topics_view_free(&janitor->topics);
	kb_tier_keep_free(janitor->keep);
	kb_nl_close(&janitor->nl);
	pthread_cond_destroy(&janitor->woken);
	pthread_mutex_destroy(&janitor->mutex);
	free(janitor);
}

struct kb_janitor *kb_janitor_start(struct kb_store *store, struct kb_tier_owner *owner)
{
	struct kb_janitor *janitor = kb_alloc(sizeof(*janitor));
	sigset_t all, old;
	int err;

	janitor->store = store;
	janitor->owner = owner;
	janitor->keep = kb_tier_keep_new(store);
	pthread_mutex_init(&janitor->mutex, NULL);
	pthread_cond_init(&janitor->woken, NULL);
	/* Signals must wake the main thread. */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &old);
	err = pthread_create(&janitor->thread, NULL, work, janitor);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (!err)
		return janitor;
	release(janitor);
	errno = err;
	return NULL;
}

void kb_janitor_stop(struct kb_janitor *janitor)
{
	if (!janitor)
		return;
	pthread_mutex_lock(&janitor->mutex);
	janitor->stop = true;
	pthread_cond_signal(&janitor->woken);
	pthread_mutex_unlock(&janitor->mutex);
	pthread_join(janitor->thread, NULL);
	release(janitor);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Findings about tiered storage. Only a partition's leader knows the state of the store, but the
 * records that are not uploaded fill the disk of every replica.
 *
 * Only lost records fail a health check. During the other troubles, readers and uploads just wait.
 */
#include <inttypes.h>
#include <stdlib.h>

#include <linux/kbroker_tier.h>

#include "watch/watch.h"

/* The service uploads a record after an hour at the latest. */
#define LAG_MS		(2 * 3600 * 1000ULL)
/* Up to this many bytes of a partition may just be waiting for their object to fill. */
#define USUAL_LAG_BYTES	(2 * KBROKER_TIER_CHUNK_BYTES)

#define SERVICE_LOG	"journalctl -e -u kbroker-tier"
#define OWN_ADVICE \
	"If the disk was only moved, or the owner is permanently gone, run 'kbroker tier own'."

/* @words are a subcommand of kbroker; without them, the finding points to the service's log. */
static const struct trouble {
	uint8_t state;
	const char *kind;
	enum kb_notice_level level;
	const char *cause;
	const char *effect;
	const char *words;
} troubles[] = {
	{ KBROKER_REMOTE_STATE_NO_SERVICE, "tier_service_down", KB_NOTICE_ERROR,
	  "The service 'kbroker tier run' is not running",
	  "Nothing is uploaded, and readers of old records wait. Start the service." },
	{ KBROKER_REMOTE_STATE_FAILING, "tier_store_failing", KB_NOTICE_ERROR,
	  "Requests to the remote storage are failing",
	  "New records stay on the disk, and readers of old ones may wait." },
	{ KBROKER_REMOTE_STATE_NOT_OWNER, "tier_not_owner", KB_NOTICE_WARNING,
	  "This broker does not own the remote storage",
	  "Uploads are paused, so new records stay on the disk. " OWN_ADVICE, "tier own --help" },
	{ KBROKER_REMOTE_STATE_CONFLICT, "tier_conflict", KB_NOTICE_ERROR,
	  "Two topics use the same records in the remote storage",
	  "New records stay on the disk until one of the topics is deleted.", "tier list" },
};

/** struct affected - the partitions that a finding is about; @first is the one that it names */
struct affected {
	const struct kb_snap_part *first;
	size_t count;
};

static void put(struct kb_watch *watch, const char *kind, enum kb_notice_level level,
		const char *words, char *text)
{
	char *command = words ? kb_notice_command(words) :
			kb.via ? kb_notice_command("tier list") : kb_strdup(SERVICE_LOG);

	kb_notices_put(&watch->notices,
		       &(struct kb_notice){ level, text, command, kind, watch->now.broker.id });
}

/* "orders/0 and 2 more partitions", to be freed */
static char *name_of(const struct kb_snap *now, struct affected all)
{
	const char *topic = now->topics[all.first->topic].name;

	if (all.count == 1)
		return kb_asprintf("%s/%" PRId32, topic, all.first->index);
	return kb_asprintf("%s/%" PRId32 " and %zu more partition%s", topic, all.first->index,
			   all.count - 1, all.count > 2 ? "s" : "");
}

/* A name that begins with a dash would be taken for an option. */
static char *describe_words(const struct kb_snap *now, const struct kb_snap_part *part)
{
	const char *topic = now->topics[part->topic].name;

	return kb_asprintf("topic describe %s%s", *topic == '-' ? "-- " : "", topic);
}

static void check_state(struct kb_watch *watch, const struct trouble *trouble)
{
	const struct kb_snap *now = &watch->now;
	struct affected all = { 0 };
	char *name;

	for (size_t i = 0; i < now->parts_count; i++) {
		const struct kb_remote *remote = &now->parts[i].remote;

		if (remote->has_state && remote->state == trouble->state && !all.count++)
			all.first = &now->parts[i];
	}
	if (!all.count)
		return;
	name = name_of(now, all);
	put(watch, trouble->kind, trouble->level, trouble->words,
	    kb_asprintf("%s, which affects %s. %s", trouble->cause, name, trouble->effect));
	free(name);
}

static void check_losses(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	struct affected all = { 0 };
	char more[64] = "";

	for (size_t i = 0; i < now->parts_count; i++)
		if (now->parts[i].remote.lost_end && !all.count++)
			all.first = &now->parts[i];
	if (!all.count)
		return;
	if (all.count > 1)
		snprintf(more, sizeof(more), " %zu partitions have such losses.", all.count);
	put(watch, "tier_records_lost", KB_NOTICE_PROBLEM, "tier verify",
	    kb_asprintf("Offsets %" PRId64 " to %" PRId64 " of %s/%" PRId32
			" are missing or corrupt in the remote storage.%s",
			all.first->remote.lost_start, all.first->remote.lost_end - 1,
			now->topics[all.first->topic].name, all.first->index, more));
}

static bool is_uploaded(const struct kb_snap *now, const struct kb_snap_part *part)
{
	return part->remote.tiered && !now->topics[part->topic].copy_disabled;
}

static void check_lag(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	struct affected all = { 0 };
	char span[24], *name, *words;

	for (size_t i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];

		if (!is_uploaded(now, part) || part->remote.lag_ms < LAG_MS)
			continue;
		if (!all.count++ || part->remote.lag_ms > all.first->remote.lag_ms)
			all.first = part;
	}
	if (!all.count)
		return;
	name = name_of(now, all);
	words = describe_words(now, all.first);
	put(watch, "tier_lag", KB_NOTICE_WARNING, words,
	    kb_asprintf("The upload of %s is %s behind. Check the service on the leader.", name,
			kb_human_span((int64_t)all.first->remote.lag_ms, span)));
	free(words);
	free(name);
}

static bool has_backlog(const struct kb_remote *remote)
{
	bool stopped = remote->has_state && remote->state != KBROKER_REMOTE_STATE_OK;

	return remote->lag_bytes > (stopped ? 0 : USUAL_LAG_BYTES);
}

/* At a steady rate, the warning leaves four times as long as the backlog has taken to grow. */
static void check_backlog(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	char size[16], left[16], *name, *words;
	struct affected all = { 0 };
	uint64_t bytes = 0;

	for (size_t i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];

		if (!is_uploaded(now, part) || !has_backlog(&part->remote))
			continue;
		bytes += part->remote.lag_bytes;
		if (!all.count++ || part->remote.lag_bytes > all.first->remote.lag_bytes)
			all.first = part;
	}
	if (!now->disk.sized || bytes <= now->disk.free / 4)
		return;
	name = name_of(now, all);
	words = describe_words(now, all.first);
	put(watch, "tier_backlog", bytes > now->disk.free ? KB_NOTICE_ERROR : KB_NOTICE_WARNING,
	    words, kb_asprintf("%s of %s cannot be removed from the disk until uploaded, and %s has %s left.",
			       kb_human_bytes(bytes, size), name, now->disk.device,
			       kb_human_bytes(now->disk.free, left)));
	free(words);
	free(name);
}

void kb_notices_find_tier(struct kb_watch *watch)
{
	for (size_t i = 0; i < ARRAY_SIZE(troubles); i++)
		check_state(watch, &troubles[i]);
	check_losses(watch);
	check_backlog(watch);
	check_lag(watch);
}

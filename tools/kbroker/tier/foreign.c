// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A broker that becomes the owner of a store uploads its logs over whatever the store has. That
 * must not happen unnoticed to records that exist nowhere else.
 *
 * Comparing the ends is not enough: a log that was rolled back from 2000 to 1000 soon ends at 2200
 * again, with other records. So the last batch in the store is compared with the log's batch at
 * that offset. If they are the same, the log descends from the one that has filled the folder.
 * Devices reach a partition's leader from any node.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/source.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "tier/foreign.h"
#include "tier/lineage.h"
#include "tier/rules.h"

/**
 * struct comparing - a partition
 * @topic: its topic, with all its configs
 * @folder: it in the store
 * @index: the content of @folder
 * @replica: it on this node
 * @device: its device
 * @at: the offsets of its log
 * @buffer: for a batch or an object
 */
struct comparing {
	const struct kb_topic *topic;
	struct kb_tier_folder folder;
	struct kb_tier_index index;
	struct kb_tier_replica replica;
	int device;
	struct kbroker_position at;
	struct kb_buffer buffer;
};

static bool has_expired(const struct comparing *c, const struct kb_tier_object *object)
{
	int64_t retention_ms = kb_tier_rules_of(&c->topic->configs).retention_ms;

	return retention_ms >= 0 && kb_tier_object_time(object) < kb_now_ms() - retention_ms;
}

/*
 * Returns 1 if owning the store gives up nothing up to the end of the piece @i, 0, or an error. A
 * piece without a last batch of its own, or with a lost one, counts as the piece before it does.
 */
static int log_has(struct comparing *c, size_t i)
{
	do {
		const struct kb_tier_piece *piece = &c->index.pieces[i];
		const struct kb_tier_object *object = &c->index.objects[piece->object];
		int ret;

		if (piece->end > c->at.log_end || (object->last_batch < object->end &&
						   object->last_batch >= c->at.high_watermark))
			return 0;
		if (piece->end <= c->at.log_start)
			return has_expired(c, object);
		if (object->last_batch >= piece->end)
			continue;
		if (kb_tier_replica_reads(&c->replica, object, piece->end - 1, piece->end))
			return 1;
		if (object->last_batch < c->at.log_start)
			return has_expired(c, object);
		ret = kb_tier_device_has(c->device, &c->folder, object, &c->buffer);
		if (!kb_run_is_lost(c->folder.store, ret))
			return ret;
	} while (i--);
	return 1;
}

/* Sets *@first to the offset from which the log lacks the store's records, or to @end. */
static int find_fork(struct comparing *c, int64_t end, int64_t *first)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(&c->index);
	int64_t start = marker ? marker->start : 0;
	size_t low = kb_tier_index_seek(&c->index, start);
	size_t high = kb_tier_index_seek(&c->index, end);
	int ret = low < high ? log_has(c, --high) : 1;

	*first = MIN(c->at.log_end, end);
	if (ret)
		return MIN(ret, 0);
	/* Only the message needs the exact place, so an error just makes its range wider. */
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (log_has(c, middle) > 0)
			low = middle + 1;
		else
			high = middle;
	}
	*first = MIN(*first, MAX(c->index.pieces[low].first, start));
	return 0;
}

static int open_log(struct comparing *c)
{
	char *root = kb_device_root();
	int err;

	c->device = kb_source_open(root, c->topic, c->folder.partition);
	free(root);
	err = c->device < 0 ? c->device : kb_source_position(c->device, &c->at);
	return err ? kb_store_fail(err, "cannot use its device: %s", strerror(-err)) : 0;
}

/* The end of the last piece of the newest writer, which older objects can continue */
static int64_t newest_end(const struct kb_tier_index *index)
{
	struct kb_tier_writer newest = { 0 };
	int64_t end = 0;

	for (size_t i = 0; i < index->piece_count; i++) {
		struct kb_tier_writer writer = index->objects[index->pieces[i].object].writer;

		if (kb_tier_writer_compare(writer, newest) < 0)
			continue;
		newest = writer;
		end = index->pieces[i].end;
	}
	return end;
}

/* A store that lacks a log's records may be the wrong one, or may not be mounted. */
static void warn_of_hole(const struct comparing *c)
{
	struct kb_tier_piece hole;

	if (c->replica.start >= 0 &&
	    kb_tier_index_hole(&c->index, c->replica.start, c->replica.local_start, &hole))
		kb_warn_hint("check that the store is mounted; "
			     "if the objects return, run 'kbroker tier own' again",
			     "the store lacks offsets %" PRId64 " to %" PRId64
			     " of %s partition %" PRId32, hole.first, hole.end - 1, c->topic->name,
			     c->folder.partition);
}

/* Sets @own to the offsets that would be lost if the topic were deleted and attached again. */
static void compare(struct comparing *c, struct kb_tier_foreign *result, struct kb_tier_piece *own)
{
	int64_t end = kb_tier_index_end(&c->index), first = end;
	int err = open_log(c) ?: find_fork(c, end, &first);

	if (!err && first == end && newest_end(&c->index) < end) {
		int64_t newest = newest_end(&c->index), fork;

		err = find_fork(c, newest, &fork);
		if (fork < newest) {
			first = fork;
			end = newest;
		}
	}
	*own = (struct kb_tier_piece) { MAX(first, c->at.log_start), c->at.log_end };
	warn_of_hole(c);
	if (!end)
		return;
	if (err)
		kb_warn_hint("start any missing nodes and their kbroker-tier.service, and try again",
			     "cannot compare %s partition %" PRId32 " with the store: %s",
			     c->topic->name, c->folder.partition, kb_store_error());
	else if (first < end)
		kb_warn("only the store has offsets %" PRId64 " to %" PRId64 " of %s partition %"
			PRId32, first, end - 1, c->topic->name, c->folder.partition);
	result->unknown |= err != 0;
	result->found += !err && first < end;
}

static int check_partition(struct kb_tiers *tiers, const struct kb_topic *topic, int32_t partition,
			   struct kb_tier_foreign *result, struct kb_tier_piece *own)
{
	struct comparing c = {
		.topic = topic,
		.folder = { .store = tiers->store, .partition = partition },
		.device = -1,
	};
	int ret;

	kb_tier_id_of(topic, c.folder.id);
	ret = kb_tier_index_load(&c.folder, &c.index);
	ret = ret ? kb_tiers_refuse(ret) :
	      kb_tier_replica_load(&tiers->nl, topic->name, partition, &c.replica);
	if (ret == KB_OK)
		compare(&c, result, own);
	if (c.device >= 0)
		close(c.device);
	free(c.buffer.data);
	kb_tier_history_free(&c.replica.history);
	kb_tier_index_free(&c.index);
	return ret;
}

/* The remedy replaces the whole topic, so the user must know what each partition would lose. */
static int check_topic(struct kb_tiers *tiers, struct kb_topic *topic,
		       struct kb_tier_foreign *result)
{
	struct kb_tier_piece *own;
	size_t before = result->found;
	int32_t p;
	int ret;

	kb_config_list_free(&topic->configs);
	ret = kb_topic_load_configs(&tiers->nl, topic);
	own = kb_alloc((topic->partitions + 1) * sizeof(*own));
	for (p = 0; p < topic->partitions && ret == KB_OK; p++)
		ret = check_partition(tiers, topic, p, result, &own[p]);
	for (p = 0; p < topic->partitions && result->found > before && !kb_opt_has("discard"); p++)
		if (own[p].first < own[p].end)
			kb_warn("only the log has offsets %" PRId64 " to %" PRId64
				" of %s partition %" PRId32, own[p].first, own[p].end - 1, topic->name, p);
	free(own);
	return ret;
}

int kb_tiers_find_foreign(struct kb_tiers *tiers, struct kb_tier_foreign *result)
{
	struct kb_topics_view topics = { 0 };
	int ret = kb_topics_view_load(&tiers->nl, &topics);

	ret = ret ? kb_tiers_refuse(ret) : KB_OK;
	for (size_t i = 0; i < topics.live.count && ret == KB_OK; i++)
		if (kb_tier_is_enabled(&topics.live.list[i]))
			ret = check_topic(tiers, &topics.live.list[i], result);
	kb_topics_view_free(&topics);
	return ret;
}

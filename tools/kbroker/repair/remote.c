// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Consults the remote storage about a tiered log that has lost records. The log must go on behind
 * the offsets that the store has. And if the store has the lost records, the local start moves
 * behind them, so that readers get them from there. The log start stays where it is.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "repair/repair.h"
#include "tier/index.h"
#include "tier/topic_file.h"

/**
 * struct saved - a partition in the store
 * @folder: its place
 * @index: its content
 * @end: the store has the log's records from the local start up to here
 */
struct saved {
	struct kb_tier_folder folder;
	struct kb_tier_index index;
	int64_t end;
};

static void find_folder(const struct kb_repair *r, const struct kb_log *log,
			struct kb_tier_folder *folder)
{
	const char *id = kb_metadata_config(kb_metadata_find(&r->inv.metadata, log->topic),
					    KB_CONFIG_TIER_ID);
	struct kb_topic topic = KB_TOPIC_INIT(log->topic);

	memcpy(topic.id, log->id, sizeof(topic.id));
	if (id)
		kb_config_list_put(&topic.configs, KB_CONFIG_TIER_ID, id, false);
	kb_tier_id_of(&topic, folder->id);
	folder->partition = log->partition;
	kb_config_list_free(&topic.configs);
}

/* The end of the last lost offsets below @limit, or 0 */
static int64_t losses_end(const struct kb_scan *scan, int64_t limit)
{
	int64_t end = 0;

	for (size_t i = 0; i < scan->count; i++)
		if (kb_scan_is_loss(scan, &scan->flaws[i]) && scan->flaws[i].first < limit)
			end = MIN(scan->flaws[i].end, limit);
	return end;
}

static bool is_lost(const struct kb_scan *scan, int64_t first, int64_t end)
{
	for (size_t i = 0; i < scan->count; i++)
		if (scan->flaws[i].kind == KB_FLAW_LOST && scan->flaws[i].first <= first &&
		    scan->flaws[i].end >= end)
			return true;
	return false;
}

/* After an unclean election or a crash, the store can have other records than the log. */
static void compare_batch(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct saved *saved = scan->arg;
	const struct kb_tier_index *index = &saved->index;
	int64_t base = seg->batch.base_offset, last = kbr_batch_last_offset(&seg->batch);
	uint8_t found[KB_TIER_FINGERPRINT_LEN];

	if (last < scan->log->offset[KB_LOG_STARTS])
		return;
	for (size_t i = kb_tier_index_seek(index, base);
	     i < index->piece_count && index->pieces[i].first <= last; i++) {
		const struct kb_tier_object *object = &index->objects[index->pieces[i].object];

		/* The last batch from another log can begin within this one. */
		if (object->last_batch < base || object->last_batch > last ||
		    object->last_batch == object->end)
			continue;
		kb_tier_fingerprint(saved->folder.store, seg->data, found);
		if (memcmp(found, object->fingerprint, sizeof(found)))
			saved->end = MIN(saved->end, index->pieces[i].first);
	}
}

/*
 * Intact records may leave the disk only after they were read back from the store. Returns 0, or an
 * error of the store that does not mean a lost object.
 */
static int read_back(const struct kb_scan *scan, int64_t start, struct saved *saved)
{
	const struct kb_tier_index *index = &saved->index;
	struct kb_buffer buffer = { 0 };
	int err = 0;

	for (size_t i = kb_tier_index_seek(index, start); !err && i < index->piece_count; i++) {
		const struct kb_tier_piece *piece = &index->pieces[i];

		if (piece->first >= losses_end(scan, saved->end))
			break;
		if (is_lost(scan, MAX(piece->first, start), piece->end))
			continue;
		err = kb_tier_object_read(&saved->folder, &index->objects[piece->object], &buffer);
		if (err)
			saved->end = piece->first;
	}
	free(buffer.data);
	return kb_run_is_lost(saved->folder.store, err) ? 0 : err;
}

static void do_without(struct kb_repair *r, struct kb_log_plan *plan, const char *why)
{
	const struct kb_log *log = plan->log;

	plan->left = !kb_accepts_log(log);
	if (plan->left)
		kb_repair_wont(r, kb_log_name(log), "%s (%s); fix that, or add --accept-loss %s/%d",
			       "the remote storage may have the lost records, but cannot be read",
			       why, log->topic, log->partition);
	else
		kb_repair_will(r, kb_log_name(log), "%s (%s), which may replace records there",
			       "continue without reading the remote storage", why);
}

static int move_local_start(struct kb_repair *r, struct kb_log_plan *plan, struct saved *saved)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(&saved->index);
	struct kb_scan again = { .log = plan->log, .batch = compare_batch, .arg = saved };
	int64_t *local_start = &r->inv.logs[plan->log - r->inv.logs].offset[KB_LOG_STARTS];
	int64_t start = *local_start, end;
	struct kb_tier_piece hole;
	int ret;

	/* The store need not have records that were deleted, if the disk has lost them, too. */
	if (marker && marker->start > start && is_lost(&plan->found.scan, start, marker->start))
		start = marker->start;
	if (start < saved->end && kb_tier_index_hole(&saved->index, start, saved->end, &hole))
		saved->end = hole.first;
	ret = kb_scan_open(&again) ?: kb_scan_run(&again);
	kb_scan_release(&again);
	if (ret)
		return ret;
	if (read_back(&plan->found.scan, start, saved)) {
		do_without(r, plan, kb_store_error());
		return KB_OK;
	}
	end = losses_end(&plan->found.scan, saved->end);
	if (end <= *local_start)
		return KB_OK;
	kb_repair_will(r, kb_log_name(plan->log),
		       "read the offsets below %" PRId64 " from the remote storage", end);
	*local_start = end;
	r->moves_starts = true;
	return KB_OK;
}

/* A listing needs no key, but with a wrong one no fingerprint would match the log. */
static int check_key(const struct kb_tier_folder *folder)
{
	struct kb_topic_file file;
	int err = kb_topic_file_read(folder->store, folder->id, &file);

	kb_topic_file_free(&file);
	return kb_run_is_lost(folder->store, err) ? 0 : err;
}

static int consult(struct kb_repair *r, struct kb_log_plan *plan, struct kb_store *store)
{
	struct saved saved = { .folder.store = store };
	struct kb_scan *scan = &plan->found.scan;
	int ret = KB_OK;

	find_folder(r, plan->log, &saved.folder);
	if (check_key(&saved.folder) || kb_tier_index_load(&saved.folder, &saved.index)) {
		do_without(r, plan, kb_store_error());
	} else if (!saved.index.count && !saved.index.marker_count) {
		/* So does an unmounted disk look. */
		do_without(r, plan, "it has no trace of this partition");
	} else {
		saved.end = kb_tier_index_end(&saved.index);
		if (scan->open_end)
			kb_scan_extend(scan, saved.end);
		ret = move_local_start(r, plan, &saved);
	}
	kb_tier_index_free(&saved.index);
	return ret;
}

/** kb_plan_remote() - change the plans of the tiered logs that have lost records */
int kb_plan_remote(struct kb_repair *r)
{
	const char *location = kb_metadata_config(kb_metadata_find(&r->inv.metadata, ""),
						  KB_CONFIG_TIER_LOCATION);
	const char *why = location && *location ? NULL : KB_CONFIG_TIER_LOCATION " is not set";
	struct kb_store *store = NULL;
	int ret = KB_OK;

	for (size_t i = 0; i < r->count && ret == KB_OK; i++) {
		struct kb_log_plan *plan = &r->plans[i];

		if (!plan->log->tiered || plan->left || !kb_scan_has_loss(&plan->found.scan))
			continue;
		if (!why && !store && kb_tier_open(location, false, &store))
			why = "it cannot be opened";
		if (why)
			do_without(r, plan, why);
		else
			ret = consult(r, plan, store);
	}
	if (store && !why)
		store->ops->close(store);
	return ret;
}

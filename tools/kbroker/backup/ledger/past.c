// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reading the past of a topic; see past.h. Its extents are those of the ledger, and the partitions
 * of all backups that are not in the ledger, so a place without one has a past too.
 *
 * A reader can run for ever, so it takes no lock that would hold up prunes. When it misses records
 * it reads the place again, since backups add and merge objects, and fails only if that is in vain.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include "backup/format/batches.h"
#include "backup/ledger/chain.h"
#include "backup/ledger/losses.h"
#include "backup/ledger/past.h"
#include "backup/source.h"
#include "backup/tiered.h"
#include "lib/comeback.h"

#define RELOADS_MAX	2

/**
 * struct reader - a partition
 * @index: its number
 * @fd: its device, or -1
 * @linked: @chain is valid
 * @chain: its history
 * @cursor: in the link that was read last
 */
struct reader {
	int32_t index;
	int fd;
	bool linked;
	struct kb_chain chain;
	struct kb_cursor cursor;
};

/**
 * struct kb_past - the state
 * @topic: its name
 * @backup: the number of --backup, or 0
 * @id: with --backup, the id that the topic had in it
 * @archive: the place
 * @ledger: its ledger, to which the extents of other backups are added
 * @losses: its known losses
 * @listings: the tiers that the other backups refer to
 * @kin: the topics of this name
 * @unread: the number of the oldest other backup whose manifest is lost, or 0
 * @readers: by partition
 * @count: number of @readers
 * @buffer: one object
 * @spare: the object from which a hole was filled last
 * @spare_run: its description
 * @warned: the user knows that the place has records which are not read
 * @hint: for the last failure, or empty
 */
struct kb_past {
	const char *topic;
	int64_t backup;
	uint8_t id[16];
	struct kb_archive archive;
	struct kb_ledger ledger;
	struct kb_losses losses;
	struct kb_listings listings;
	struct kb_kin kin;
	int64_t unread;
	struct reader *readers;
	int32_t count;
	struct kb_buffer buffer;
	struct kb_buffer spare;
	struct kb_run spare_run;
	bool warned;
	char hint[128];
};

/* ---- the place ---- */

/* Takes over the runs of @saved. */
static void add_topic(struct kb_past *past, struct kb_saved_topic *saved, int64_t number)
{
	struct kb_tree tree = { past->archive.store, saved };
	struct kb_extent *extent;

	for (past->ledger.serial++; tree.index < saved->topic.partitions; tree.index++) {
		if (saved->lacks && !saved->parts[tree.index].end)
			continue;
		extent = kb_extent_alloc(&tree, 0);
		extent->part = saved->parts[tree.index];
		saved->parts[tree.index].runs = NULL;
		extent->first_backup = number;
		extent->last_backup = number;
		extent->serial = past->ledger.serial;
		kb_extents_add(&past->ledger.extents, extent);
	}
}

static int load(struct kb_past *past)
{
	struct kb_archive *archive = &past->archive;
	struct kb_saved_topic *saved;
	struct kb_manifest manifest;
	int err, ret;
	size_t i;

	if (kb_ledger_load(archive, &past->ledger))
		return KB_REFUSED;
	for (i = 0; i < archive->count && !kb_interrupted(); i++) {
		if (kb_ledger_has_backup(&past->ledger, archive->ids[i]))
			continue;
		err = kb_archive_read(archive, i, true, &manifest);
		if (err && !kb_run_is_lost(archive->store, err))
			return kb_archive_refuse(err);
		if (err && !past->unread)
			past->unread = atoll(archive->ids[i]);
		saved = kb_manifest_find(&manifest, past->topic);
		ret = saved ? kb_topic_add_tier(&past->listings, archive->store, saved, 1) : KB_OK;
		if (ret == KB_OK && saved && !kb_saved_topic_compacted(saved))
			add_topic(past, saved, atoll(manifest.id));
		kb_manifest_free(&manifest);
		if (ret != KB_OK)
			return ret;
	}
	kb_extents_sort(&past->ledger.extents);
	past->kin = (struct kb_kin) { &past->ledger, past->topic };
	err = kb_losses_load(&past->losses, &past->ledger);
	return err && !kb_interrupted() ? kb_archive_refuse(err) : KB_OK;
}

static void unlink_reader(struct reader *r)
{
	kb_chain_free(&r->chain);
	kb_cursor_release(&r->cursor);
	r->linked = false;
}

static void unload(struct kb_past *past)
{
	int32_t i;

	for (i = 0; i < past->count; i++)
		unlink_reader(&past->readers[i]);
	kb_kin_free(&past->kin);
	kb_losses_free(&past->losses);
	kb_ledger_free(&past->ledger);
	kb_listings_clear(&past->listings);
	past->spare_run = (struct kb_run) { 0 };
	past->unread = 0;
}

static struct kb_extents extents_of(const struct kb_past *past, int32_t partition)
{
	return kb_extents_find(&past->ledger.extents, past->topic, partition);
}

/* ---- a topic without its log ---- */

/* Brokers that share a place take turns, so the extent that ends nearest to --backup is its own. */
static bool is_nearer(const struct kb_past *past, const struct kb_extent *extent,
		      const struct kb_extent *best)
{
	return extent->last_backup >= past->backup &&
	       (!best || extent->last_backup < best->last_backup);
}

static int choose_topic(struct kb_past *past)
{
	const struct kb_extent *best = NULL;
	size_t i;

	for (i = 0; i < past->ledger.extents.count; i++) {
		const struct kb_extent *extent = past->ledger.extents.list[i];

		if (!strcmp(extent->saved.topic.name, past->topic) &&
		    extent->first_backup <= past->backup && is_nearer(past, extent, best))
			best = extent;
	}
	if (!best)
		return kb_fail(ENOENT, "'kbroker backup list --history' shows topics and backups",
			       "%s has no history of topic %s from backup %" PRId64,
			       past->archive.store->location, past->topic, past->backup);
	memcpy(past->id, best->saved.topic.id, sizeof(past->id));
	return KB_OK;
}

static const struct kb_extent *last_extent(const struct kb_past *past, int32_t partition)
{
	struct kb_extents all = extents_of(past, partition);
	const struct kb_extent *best = NULL;
	size_t i;

	for (i = 0; i < all.count; i++)
		if (kb_extent_has_id(all.list[i], past->id) &&
		    (!best || is_nearer(past, all.list[i], best)))
			best = all.list[i];
	return best;
}

uint32_t kb_past_partitions(const struct kb_past *past)
{
	const struct kb_extents *all = &past->ledger.extents;
	int32_t last = 0;
	size_t i;

	for (i = 0; i < all->count; i++)
		if (kb_extent_has_id(all->list[i], past->id))
			last = MAX(last, all->list[i]->index);
	return last + 1;
}

int64_t kb_past_end(const struct kb_past *past, int32_t partition)
{
	const struct kb_extent *last = last_extent(past, partition);

	return last ? last->part.end : 0;
}

/* ---- one partition; these return 0 or a negative errno with kb_store_error() ---- */

static int link_reader(struct kb_past *past, struct reader *r)
{
	const struct kb_extent *last = past->backup ? last_extent(past, r->index) : NULL;
	int err;

	unlink_reader(r);
	if (past->backup && !last)
		return kb_store_fail(-ENODATA, "no backup has it");
	err = last ? kb_chain_to_extent(&r->chain, &past->kin, last, &past->buffer) :
	      kb_chain_to_log(&r->chain, &past->kin, r->index, r->fd, &past->buffer);
	r->linked = !err;
	return err;
}

static int log_failed(int err)
{
	return kb_store_fail(err, "its log cannot be read: %s", kb_errno_cause(err));
}

/* Returns 1 if the log has @offset or has yet to reach it. */
static int is_in_log(const struct reader *r, int64_t offset)
{
	struct kbroker_position at;
	int err;

	if (r->fd < 0)
		return 0;
	err = kb_source_position(r->fd, &at);
	return err ? log_failed(err) : offset >= at.log_start;
}

static void hint_offset(struct kb_past *past, const struct reader *r, int64_t offset)
{
	snprintf(past->hint, sizeof(past->hint),
		 "'--partition %" PRId32 " --offset %" PRId64 "' reads the later records", r->index,
		 offset);
}

static bool has_id(const struct reader *r, const struct kb_extent *extent)
{
	struct kbroker_info info = { .size = sizeof(info) };
	size_t i;

	for (i = 0; i < r->chain.count; i++)
		if (kb_extent_has_id(extent, r->chain.links[i].extent->saved.topic.id))
			return true;
	return !ioctl(r->fd, KBROKER_IOC_GET_INFO, &info) &&
	       kb_extent_has_id(extent, info.topic_id);
}

/* Were the first records deleted before they were saved, and is that unacknowledged? */
static bool has_lost_start(const struct kb_past *past, const struct reader *r)
{
	struct kb_extents all = extents_of(past, r->index);
	size_t i;

	for (i = 0; i < all.count; i++) {
		struct kb_loss gap = kb_loss_of(all.list[i], 0, r->chain.start);

		if (kb_losses_state(&past->losses, gap) == KB_LOSS_OPEN &&
		    all.list[i]->base == gap.end && has_id(r, all.list[i]))
			return true;
	}
	return false;
}

/* Fails if there may be older records than the chain has. */
static int check_start(struct kb_past *past, const struct reader *r)
{
	const struct kb_chain *chain = &r->chain;
	const struct kb_link *oldest = chain->count ? &chain->links[chain->count - 1] : NULL;
	int err = 0;

	if (chain->rival)
		err = kb_store_fail(-ENODATA,
				    "records in the log were replaced: backup %" PRId64
				    " has a different record at offset %" PRId64,
				    chain->rival->last_backup, chain->start);
	else if (chain->start && past->unread &&
		 (!oldest || past->unread <= oldest->extent->first_backup))
		err = kb_store_fail(-ENODATA, "the manifest of backup %" PRId64 " is corrupt",
				    past->unread);
	else if (chain->start && !chain->known)
		err = kb_store_fail(-ENODATA, "%s has no backup of this topic, or it is compacted",
				    past->archive.store->location);
	else if (has_lost_start(past, r))
		err = kb_store_fail(-ENODATA, "offsets 0 to %" PRId64 " were never saved",
				    chain->start - 1);
	if (err)
		hint_offset(past, r, chain->start);
	return err;
}

static void enter_link(struct reader *r, const struct kb_link *link)
{
	if (r->cursor.part == &link->extent->part)
		return;
	kb_cursor_release(&r->cursor);
	r->cursor = KB_CURSOR_OF(link->extent);
}

/* The backups may still have an object that the history has lost. */
static int read_object(struct kb_past *past, const struct reader *r, const struct kb_run *run)
{
	const struct kb_tree *tree = &r->cursor.tree;
	struct kb_tree other = { past->archive.store, tree->saved, tree->index };
	int err = kb_tree_read_object(tree, run, &past->buffer);
	char *cause;

	if (kb_run_is_archived(tree->store, err))
		cause = kb_strdup(kb_store_error());
	else if (kb_run_is_lost(tree->store, err))
		cause = kb_asprintf("offsets %" PRId64 " to %" PRId64 " are lost: %s", run->first,
				    run->end - 1, kb_store_error());
	else
		return err;
	if (tree->store == other.store || kb_tree_read_object(&other, run, &past->buffer)) {
		hint_offset(past, r, run->end);
		kb_store_fail(err, "%s", cause);
	} else {
		err = 0;
	}
	free(cause);
	return err;
}

static int read_link(struct kb_past *past, struct reader *r, const struct kb_link *link,
		     int64_t offset, struct kb_past_piece *piece)
{
	struct kb_run run;
	size_t at;
	int err;

	enter_link(r, link);
	err = kb_cursor_find(&r->cursor, offset, &run);
	if (err)
		return err;
	if (!run.bytes || run.first >= link->end) {
		piece->end = link->end;
		return 0;
	}
	err = read_object(past, r, &run);
	if (err)
		return err;
	at = kb_object_seek(&run, past->buffer.data, offset);
	*piece = (struct kb_past_piece) {
		past->buffer.data + at, run.bytes - at, MIN(run.end, link->end),
	};
	return 0;
}

static int read_piece(struct kb_past *past, struct reader *r, int64_t offset,
		      struct kb_past_piece *piece)
{
	const struct kb_chain *chain = &r->chain;
	int64_t next;
	size_t i;
	int ret;

	if (!r->linked || offset >= chain->end) {
		ret = is_in_log(r, offset) ?: link_reader(past, r);
		if (ret || (offset >= chain->end && r->fd >= 0))
			return MIN(ret, 0);
	}
	next = chain->end;
	for (i = 0; i < chain->count && offset < chain->links[i].end; i++) {
		next = chain->links[i].extent->part.start;
		if (offset >= next)
			return read_link(past, r, &chain->links[i], offset, piece);
	}
	hint_offset(past, r, next);
	return (offset < chain->start ? check_start(past, r) : 0) ?:
	       kb_store_fail(-ENODATA, "offsets %" PRId64 " to %" PRId64 " are not in %s", offset,
			     next - 1, past->archive.store->location);
}

/**
 * struct search - the search for the first record of a time
 * @ms: that time
 * @after: the offset after the last older record; a gap from there on may have had the first one
 */
struct search {
	int64_t ms;
	int64_t after;
};

static int pass_older(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	struct search *search = arg;

	(void)batch;
	if (rec->timestamp >= search->ms)
		return 1;
	search->after = rec->offset + 1;
	return 0;
}

/* Returns 1 if @link has such a record. */
static int search_link(struct kb_past *past, struct reader *r, const struct kb_link *link,
		       struct search *search)
{
	int64_t start = link->extent->part.start;
	struct kb_run run = { .end = start };
	int ret = 0;

	enter_link(r, link);
	while (!ret && run.end < link->end) {
		ret = kb_cursor_find_time(&r->cursor, run.end, search->ms, &run);
		if (ret || !run.bytes || run.first >= link->end)
			break;
		if (run.newest < search->ms) {
			search->after = run.records ? MIN(run.end, link->end) : search->after;
			continue;
		}
		/* The reader reports a malformed batch when it gets there. */
		ret = read_object(past, r, &run) ?:
		      !!kb_batches_walk(past->buffer.data, run.bytes, start, link->end, pass_older,
					search);
	}
	return ret;
}

static int search_time(struct kb_past *past, struct reader *r, int64_t ms, int64_t *offset)
{
	struct kbroker_seek_time in_log = { .timestamp = ms, .partition = -1 };
	struct search search = { ms, r->chain.start };
	size_t i = r->chain.count;
	int ret = 0;

	while (!ret && i--)
		ret = search_link(past, r, &r->chain.links[i], &search);
	*offset = search.after;
	if (ret || r->fd < 0)
		return MIN(ret, 0);
	if (ioctl(r->fd, KBROKER_IOC_SEEK_TIME, &in_log))
		return log_failed(-errno);
	if (in_log.offset > r->chain.end)
		*offset = in_log.offset;
	ret = is_in_log(r, r->chain.end);
	return ret ? MIN(ret, 0) : kb_store_fail(-ENODATA,
						 "retention deleted records during the search");
}

static void warn_of_namesake(struct kb_past *past, const struct reader *r)
{
	struct kb_extents all = extents_of(past, r->index);
	size_t i;

	for (i = 0; i < all.count && !past->warned && !past->backup; i++) {
		past->warned = all.list[i]->part.count && !has_id(r, all.list[i]) &&
			       !kb_kin_has_original(&past->kin, all.list[i]);
		if (past->warned)
			kb_warn("the destination also has another topic named %s; "
				"'--backup %" PRId64 "' reads that one", past->topic,
				all.list[i]->last_backup);
	}
}

static int seek(struct kb_past *past, struct reader *r, const struct kb_start *start, int64_t end,
		int64_t *offset)
{
	int ret;

	*offset = start->kind == KB_START_OFFSET ? start->value :
		  start->kind == KB_START_BACK ? end - start->value :
		  start->kind == KB_START_END ? end : -1;
	if (start->kind == KB_START_OFFSET || start->kind == KB_START_END)
		return 0;
	ret = is_in_log(r, *offset) ?: link_reader(past, r);
	if (!ret && start->kind == KB_START_TIME)
		ret = search_time(past, r, start->value, offset);
	if (ret || *offset > r->chain.start)
		return MIN(ret, 0);
	*offset = r->chain.start;
	warn_of_namesake(past, r);
	return check_start(past, r);
}

/* ---- holes ---- */

static int read_spare(struct kb_past *past, const struct kb_extent *extent, int64_t offset)
{
	struct kb_cursor cursor = KB_CURSOR_OF(extent);
	struct kb_run run;
	int err = kb_cursor_find(&cursor, offset, &run);

	if (!err && run.bytes && !kb_runs_equal(&run, &past->spare_run))
		err = kb_tree_read_object(&cursor.tree, &run, &past->spare);
	past->spare_run = err ? (struct kb_run) { 0 } : run;
	kb_cursor_release(&cursor);
	return err;
}

/* Returns 1 if @extent knows what was at @offset. A batch of an older epoch is of another log. */
static int fill_from(struct kb_past *past, const struct kb_extent *extent,
		     const struct kbr_batch *hole, int64_t offset, struct kb_past_piece *piece)
{
	int64_t end = MIN(kbr_batch_last_offset(hole) + 1, extent->part.end);
	const struct kb_run *run = &past->spare_run;
	int err = read_spare(past, extent, offset);
	struct kbr_batch batch;
	size_t at, len;

	if (err)
		return err;
	at = kb_object_seek(run, past->spare.data, offset);
	*piece = (struct kb_past_piece) { .end = offset };
	for (len = 0; at + len < run->bytes; len += batch.size) {
		if (kbr_batch_decode(&batch, past->spare.data + at + len, run->bytes - at - len) ||
		    batch.base_offset >= end)
			break;
		if (kb_batch_is_hole(&batch) || batch.leader_epoch < hole->leader_epoch ||
		    kbr_batch_last_offset(&batch) >= end)
			return len > 0;
		*piece = (struct kb_past_piece) {
			past->spare.data + at, len + batch.size, kbr_batch_last_offset(&batch) + 1,
		};
	}
	/* Only aborted records were there. */
	if (!len)
		piece->end = end;
	return 1;
}

static int fill(struct kb_past *past, const struct reader *r, const struct kbr_batch *hole,
		int64_t offset, struct kb_past_piece *piece)
{
	struct kb_extents all = extents_of(past, r->index);
	int64_t last = kbr_batch_last_offset(hole);
	int ret = 0;
	size_t i;

	for (i = 0; i < all.count && !ret; i++) {
		const struct kb_extent *extent = all.list[i];

		if (extent->part.start <= offset && offset < extent->part.end && has_id(r, extent))
			ret = fill_from(past, extent, hole, offset, piece);
	}
	if (ret)
		return MIN(ret, 0);
	hint_offset(past, r, last + 1);
	return kb_store_fail(-ENODATA, "offsets %" PRId64 " to %" PRId64
			     " are neither in the log nor in %s", offset, last,
			     past->archive.store->location);
}

/* ---- the interface ---- */

static struct reader *reader_of(struct kb_past *past, int32_t partition, int fd)
{
	if (partition >= past->count)
		past->readers = kb_realloc(past->readers, (partition + 1) * sizeof(*past->readers));
	for (; past->count <= partition; past->count++)
		past->readers[past->count] = (struct reader) { past->count };
	past->readers[partition].fd = fd;
	return &past->readers[partition];
}

/* Returns whether the call that ended with @err is to be repeated; if not, *@ret is the result. */
static bool retry(struct kb_past *past, const struct reader *r, int err, int reloads, int *ret)
{
	*ret = KB_OK;
	if (!err || kb_interrupted())
		return false;
	if (kb_opt_has("wait") && kbl_device_ended(r->fd))
		return false;
	if ((err != -ENODATA && err != -ENOENT && err != -EBADMSG) || reloads == RELOADS_MAX) {
		*ret = kb_fail(err, *past->hint ? past->hint : NULL,
			       "cannot read the history of %s partition %" PRId32 ": %s",
			       past->topic, r->index, kb_store_error());
		return false;
	}
	*past->hint = '\0';
	unload(past);
	*ret = kb_archive_refresh(&past->archive) ?: load(past);
	return *ret == KB_OK;
}

int kb_past_seek(struct kb_past *past, int32_t partition, int fd, const struct kb_start *start,
		 int64_t end, int64_t *offset)
{
	struct reader *r = reader_of(past, partition, fd);
	int reloads = 0, ret;

	while (retry(past, r, seek(past, r, start, end, offset), reloads, &ret))
		reloads++;
	return ret;
}

int kb_past_read(struct kb_past *past, int32_t partition, int fd, int64_t offset,
		 struct kb_past_piece *piece)
{
	struct reader *r = reader_of(past, partition, fd);
	int reloads = 0, ret;

	*piece = (struct kb_past_piece) { .end = offset };
	while (retry(past, r, read_piece(past, r, offset, piece), reloads, &ret))
		reloads++;
	return ret;
}

int kb_past_fill(struct kb_past *past, int32_t partition, int fd, const struct kbr_batch *hole,
		 int64_t offset, struct kb_past_piece *piece)
{
	struct reader *r = reader_of(past, partition, fd);
	int reloads = 0, ret;

	*piece = (struct kb_past_piece) { .end = offset };
	while (retry(past, r, fill(past, r, hole, offset, piece), reloads, &ret))
		reloads++;
	return ret;
}

int kb_past_check_options(void)
{
	static const struct kb_opt opts[] = { KB_OPTS_PAST };
	size_t i;

	for (i = 0; i < ARRAY_SIZE(opts) && !kb_opt_has("history"); i++)
		if (kb_opt_has(opts[i].name))
			return kb_usage("--%s needs --history", opts[i].name);
	return KB_OK;
}

int kb_past_open(const char *topic, struct kb_past **result)
{
	const char *id = kb_opt_get("backup");
	struct kb_archive archive;
	struct kb_past *past;
	int64_t backup = 0;
	int ret = KB_OK;

	if (id && kb_backup_id_length(id))
		backup = atoll(id);
	else
		ret = kb_opt_s64("backup", 1, INT64_MAX, &backup);
	ret = ret ?: kb_archive_open(kb_opt_get("history"), KB_NEEDS_PLACE, &archive);
	if (ret != KB_OK)
		return ret;
	past = kb_alloc(sizeof(*past));
	*past = (struct kb_past) { topic, backup, .archive = archive,
				   .listings = KB_LISTINGS_INIT };
	*result = past;
	ret = load(past);
	if (ret == KB_OK && !archive.count && !past->ledger.span_ms)
		return kb_fail(ENOENT, "specify the destination that was given to 'kbroker backup'",
			       "there is no backup in %s", archive.store->location);
	return ret ?: backup ? choose_topic(past) : KB_OK;
}

void kb_past_close(struct kb_past *past)
{
	if (!past)
		return;
	unload(past);
	kb_archive_close(&past->archive);
	free(past->readers);
	free(past->buffer.data);
	free(past->spare.data);
	free(past);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Linking extents by their records; see chain.h. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/format/batches.h"
#include "backup/ledger/chain.h"
#include "backup/source.h"
#include "kbroker.h"
#include "kernel/device.h"

#define READ_BYTES	(64 << 10)
#define NO_RECORD	INT64_MAX

enum verdict { DIFFERENT, SAME, UNKNOWN };

/* The first record at or after some offset */
struct sample {
	int64_t offset;			/* NO_RECORD if there is no such record */
	uint8_t digest[KB_DIGEST_LEN];	/* kb_record_digest() */
};

/* The log or extent whose predecessor is sought */
struct seam {
	const struct kb_extent *extent;	/* NULL for the log */
	const void *id;			/* the topic id */
	int64_t start;			/* the offset at which a predecessor must join it */
	int64_t end;			/* exclusive; for the log, its high watermark */
	struct sample first;		/* only for the log; an extent is sampled on demand */
};

/* A restore changes the headers of batches, but no record. */
static int take_sample(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	struct sample *sample = arg;

	(void)batch;
	sample->offset = rec->offset;
	kb_record_digest(rec, sample->digest);
	return 1;
}

static int sample_extent(const struct kb_extent *extent, int64_t offset, struct kb_buffer *buffer,
			 struct sample *sample)
{
	struct kb_cursor cursor = KB_CURSOR_OF(extent);
	struct kb_run run = { .end = offset };
	int err = 0;

	*sample = (struct sample) { NO_RECORD };
	while (!err && sample->offset == NO_RECORD) {
		err = kb_cursor_find(&cursor, run.end, &run);
		if (err || !run.bytes)
			break;
		err = kb_tree_read_object(&cursor.tree, &run, buffer);
		if (!err && kb_batches_walk(buffer->data, run.bytes, offset, run.end, take_sample,
					    sample) < 0)
			err = kb_store_fail(-EBADMSG, "a saved batch is malformed");
	}
	kb_cursor_release(&cursor);
	return err;
}

/*
 * A log that starts at 0 has no predecessor, and is read only with @always. Returns -EPIPE if
 * retention has moved the log's start meanwhile.
 */
static int sample_log(int fd, bool always, struct kb_buffer *buffer, struct seam *seam)
{
	struct kbroker_position at;
	int err = kb_source_position(fd, &at);
	ssize_t n;

	if (err || lseek(fd, at.log_start, SEEK_SET) < 0)
		return err ?: -errno;
	*seam = (struct seam) { NULL, seam->id, at.log_start, at.high_watermark, { NO_RECORD } };
	while (!err && (always || seam->start) && seam->start < seam->end) {
		n = kb_source_read(fd, buffer, 0, READ_BYTES, seam->end);
		if (!n)
			break;
		err = n < 0 ? n : kb_batches_walk(buffer->data, n, seam->start, INT64_MAX,
						  take_sample, &seam->first);
	}
	err = err < 0 ? err : kb_source_position(fd, &at);
	return err ?: at.log_start == seam->start ? 0 : -EPIPE;
}

/* Backups share most objects, and then none needs to be read. */
static bool share_object(const struct kb_extent *a, const struct kb_extent *b, int64_t offset)
{
	struct kb_cursor left = KB_CURSOR_OF(a), right = KB_CURSOR_OF(b);
	struct kb_run x, y;
	bool same = !kb_cursor_find(&left, offset, &x) && !kb_cursor_find(&right, offset, &y) &&
		    x.bytes && kb_runs_equal(&x, &y);

	kb_cursor_release(&left);
	kb_cursor_release(&right);
	return same;
}

/*
 * Compares the first record of @seam with the first record that @extent has from the same offset
 * on. The verdict is UNKNOWN if neither has a record in the range that both cover, for example
 * because @extent ends exactly where @seam starts. It is also UNKNOWN if @extent belongs to the
 * same topic and a needed object is lost or archived.
 *
 * Return: an enum verdict or a negative errno.
 */
static int compare(const struct seam *seam, const struct kb_extent *extent,
		   struct kb_buffer *buffer)
{
	struct sample own = seam->first, other;
	int err = 0;

	if (seam->extent && share_object(seam->extent, extent, seam->start))
		return SAME;
	if (seam->extent)
		err = sample_extent(seam->extent, seam->start, buffer, &own);
	err = err ?: sample_extent(extent, seam->start, buffer, &other);
	/* The reader reports a lost object when it gets there, after the records before it. */
	if ((kb_run_is_lost(extent->store, err) || kb_run_is_archived(extent->store, err)) &&
	    kb_extent_has_id(extent, seam->id))
		return UNKNOWN;
	if (err)
		return err;
	if (MIN(own.offset, other.offset) >= MIN(seam->end, extent->part.end))
		return UNKNOWN;
	return memcmp(own.digest, other.digest, KB_DIGEST_LEN) ? DIFFERENT : SAME;
}

static struct seam seam_of(const struct kb_extent *extent)
{
	return (struct seam) {
		extent, extent->saved.topic.id, extent->part.start, extent->part.end,
	};
}

/* ---- restored topics ---- */

/* Looks for an older topic in @extents that has the first record of @seam. */
static int match(struct kb_descent *descent, const struct seam *seam,
		 const struct kb_extents *extents, struct kb_buffer *buffer)
{
	int verdict;
	size_t i;

	for (i = 0; i < extents->count && !descent->restored; i++) {
		const struct kb_extent *other = extents->list[i];

		if (kb_extent_has_id(other, seam->id) || other->part.start > seam->start ||
		    other->part.end <= seam->start ||
		    (seam->extent && other->first_backup > seam->extent->first_backup))
			continue;
		verdict = compare(seam, other, buffer);
		if (verdict < 0 && !kb_run_is_lost(other->store, verdict) &&
		    !kb_run_is_archived(other->store, verdict))
			return verdict;
		descent->restored = verdict == SAME;
		memcpy(descent->original.id, other->saved.topic.id, sizeof(descent->original.id));
	}
	return 0;
}

/* A log that is gone or cannot be read proves nothing. */
static int match_partition(struct kb_descent *descent, const struct kb_extents *extents,
			   struct kb_buffer *buffer)
{
	const struct kb_extent *any = extents->list[0], *oldest = NULL;
	struct seam seam = { .id = descent->id };
	int fd, err;
	char *root;
	size_t i;

	for (i = 0; i < extents->count; i++)
		if (kb_extent_has_id(extents->list[i], descent->id))
			oldest = extents->list[i];
	if (oldest) {
		seam = seam_of(oldest);
		return match(descent, &seam, extents, buffer);
	}
	root = kb_device_root();
	fd = kb_batches_open(root, any->saved.topic.name, descent->id, any->index);
	free(root);
	if (fd < 0)
		return 0;
	err = sample_log(fd, true, buffer, &seam) ? 0 : match(descent, &seam, extents, buffer);
	close(fd);
	return err;
}

/* A restore may have left no note, as when it could not write to the place. */
static int trace(const struct kb_kin *kin, struct kb_descent *descent,
		 struct kb_buffer *buffer)
{
	int err = kb_original_load(kin->ledger->store, descent->id, &descent->original);
	struct kb_extents extents;
	int32_t p;

	descent->restored = !err;
	if (err != -ENOENT)
		return err;
	descent->original.backup = INT64_MAX;
	for (p = 0, err = 0; p < KBROKER_TOPIC_PARTITIONS_MAX && !err && !descent->restored; p++) {
		extents = kb_extents_find(&kin->ledger->extents, kin->name, p);
		if (extents.count)
			err = match_partition(descent, &extents, buffer);
	}
	return err;
}

static int find_descent(struct kb_kin *kin, const void *id, struct kb_buffer *buffer,
			struct kb_descent *descent)
{
	size_t i;
	int err;

	for (i = 0; i < kin->count; i++) {
		*descent = kin->list[i];
		if (!memcmp(descent->id, id, sizeof(descent->id)))
			return 0;
	}
	memcpy(descent->id, id, sizeof(descent->id));
	err = trace(kin, descent, buffer);
	if (err)
		return err;
	kin->list = kb_realloc(kin->list, (kin->count + 1) * sizeof(*descent));
	kin->list[kin->count++] = *descent;
	return 0;
}

bool kb_kin_has_original(const struct kb_kin *kin, const struct kb_extent *extent)
{
	size_t i;

	for (i = 0; i < kin->count; i++)
		if (kin->list[i].restored &&
		    kb_extent_has_id(extent, kin->list[i].original.id))
			return true;
	return false;
}

void kb_kin_free(struct kb_kin *kin)
{
	while (kin->count)
		free(kin->list[--kin->count].original.ends);
	free(kin->list);
	kin->list = NULL;
}

/* The original may have continued with other records, so @link ends where the restore did. */
static int link_original(struct kb_chain *chain, const struct kb_extents *extents,
			 const struct seam *seam, const struct kb_original *original,
			 struct kb_buffer *buffer, struct kb_link *link)
{
	int verdict;
	size_t i;

	for (i = 0; i < extents->count && !link->extent; i++) {
		const struct kb_extent *extent = extents->list[i];

		if (!kb_extent_has_id(extent, original->id) ||
		    extent->first_backup > original->backup)
			continue;
		/* The link ends no later than the restore did. */
		assert(link->end <= kb_original_end(original, extent->index));
		chain->known = true;
		if (extent->part.start >= seam->start || extent->part.start > link->end)
			continue;
		verdict = MIN(link->end, extent->part.end) > seam->start ?
			  compare(seam, extent, buffer) : UNKNOWN;
		if (verdict < 0)
			return verdict;
		chain->rival = verdict == DIFFERENT ? extent : NULL;
		link->extent = verdict == DIFFERENT ? NULL : extent;
	}
	return 0;
}

/* ---- the chain ---- */

/*
 * Searches @extents, newest first, for one that starts before @seam and has its first record. The
 * topic's id does not matter for such a match.
 *
 * Without a record to compare, only the newest earlier extent of the same topic qualifies, even if
 * a gap follows it. If that extent has a different record and no other one matches, it becomes the
 * chain's rival, and the chain ends here.
 */
static int find_predecessor(struct kb_chain *chain, const struct kb_extents *extents,
			    const struct seam *seam, struct kb_buffer *buffer,
			    const struct kb_extent **found)
{
	const struct kb_extent *newest = NULL;
	int verdict;
	size_t i;

	for (i = 0; i < extents->count; i++) {
		const struct kb_extent *extent = extents->list[i];

		chain->known |= kb_extent_has_id(extent, seam->id);
		if (extent->part.start >= seam->start)
			continue;
		if (!newest && kb_extent_has_id(extent, seam->id))
			newest = extent;
		if (extent->part.end < seam->start)
			continue;
		verdict = compare(seam, extent, buffer);
		*found = extent;
		if (verdict < 0 || verdict == SAME || (verdict == UNKNOWN && extent == newest))
			return MIN(verdict, 0);
	}
	*found = newest && newest->part.end < seam->start ? newest : NULL;
	chain->rival = *found ? NULL : newest;
	return 0;
}

/* A quiet partition can pass through several restores without a new record. */
static int find_link(struct kb_chain *chain, struct kb_kin *kin, int32_t index,
		     const struct seam *seam, struct kb_buffer *buffer, struct kb_link *link)
{
	struct kb_extents all = kb_extents_find(&kin->ledger->extents, kin->name, index);
	int err = find_predecessor(chain, &all, seam, buffer, &link->extent);
	struct kb_descent descent;
	size_t foreign = 0, i;
	uint8_t id[16];

	link->end = INT64_MAX;
	for (i = 0; i < all.count; i++) {
		const struct kb_extent *extent = all.list[i];

		/* Once records of the topic itself have expired, so have those of its original. */
		if (!kb_extent_has_id(extent, seam->id))
			foreign++;
		else if (extent->store != kin->ledger->place &&
			 extent->part.start > extent->base)
			return err;
	}
	memcpy(id, seam->id, sizeof(id));
	while (!err && !link->extent && !chain->rival && foreign--) {
		err = find_descent(kin, id, buffer, &descent);
		if (err || !descent.restored)
			break;
		link->end = MIN(link->end, kb_original_end(&descent.original, index));
		err = link_original(chain, &all, seam, &descent.original, buffer, link);
		memcpy(id, descent.original.id, sizeof(id));
	}
	return err;
}

static int follow(struct kb_chain *chain, struct kb_kin *kin, struct kb_link link,
		  struct kb_buffer *buffer)
{
	int err = 0;

	chain->start = chain->end;
	while (!err && link.extent) {
		struct seam seam = seam_of(link.extent);

		/* Each link starts below the previous one, so this loop ends. */
		assert(!chain->count || seam.start < chain->start);
		link.end = MIN(link.end, MIN(seam.end, chain->start));
		chain->links = kb_realloc(chain->links, (chain->count + 1) * sizeof(*chain->links));
		chain->links[chain->count++] = link;
		chain->start = seam.start;
		err = find_link(chain, kin, link.extent->index, &seam, buffer, &link);
	}
	return err;
}

int kb_chain_to_extent(struct kb_chain *chain, struct kb_kin *kin,
		       const struct kb_extent *last, struct kb_buffer *buffer)
{
	chain->end = last->part.end;
	return follow(chain, kin, (struct kb_link) { last, chain->end }, buffer);
}

int kb_chain_to_log(struct kb_chain *chain, struct kb_kin *kin, int32_t index, int fd,
		    struct kb_buffer *buffer)
{
	struct kbroker_info info = { .size = sizeof(info) };
	struct seam seam = { .id = info.topic_id };
	struct kb_link link;
	int err;

	do {
		err = ioctl(fd, KBROKER_IOC_GET_INFO, &info) ? -errno : 0;
		err = err ?: sample_log(fd, false, buffer, &seam);
	} while (err == -EPIPE && !kb_interrupted());
	if (err)
		return kb_store_fail(err, "its log cannot be read: %s", kb_errno_cause(err));
	chain->end = seam.start;
	return find_link(chain, kin, index, &seam, buffer, &link) ?:
	       follow(chain, kin, link, buffer);
}

void kb_chain_free(struct kb_chain *chain)
{
	free(chain->links);
	*chain = (struct kb_chain) { 0 };
}

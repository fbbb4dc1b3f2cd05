// SPDX-License-Identifier: GPL-2.0-or-later
/* The ends of the restored partitions: where --until cuts them, and whether an existing topic ends alike. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/format/batches.h"
#include "backup/restore/restoring.h"
#include "backup/source.h"
#include "kbroker.h"

/**
 * struct reading - a partition in the backup
 * @r: the restore
 * @saved: its topic
 * @index: its number
 * @buffer: for its objects
 */
struct reading {
	struct kb_restoring *r;
	const struct kb_saved_topic *saved;
	int32_t index;
	struct kb_buffer buffer;
};

/* kb_batches_walk() over an object; an error has its cause in kb_store_error() */
static int walk_run(struct reading *in, const struct kb_run *run, int64_t from, int64_t to, kb_record_visit visit,
		    void *arg)
{
	struct kb_store *store = in->r->archive.store;
	char key[KB_KEY_SIZE];
	int ret = kb_run_read(store, kb_run_key(in->saved, in->index, run, key), run, &in->buffer);

	if (ret)
		return ret;
	ret = kb_batches_walk(in->buffer.data, run->bytes, from, to, visit, arg);
	return ret < 0 ? kb_store_fail(-EBADMSG, "%s/%s has records that cannot be read", store->location, key) : ret;
}

/* ---- --until ---- */

/**
 * struct cut - the search for the first record of a time or later
 * @until: the time
 * @settled: see struct kb_saved_partition
 * @offset: result
 * @records: number of records before @offset
 */
struct cut {
	int64_t until;
	int64_t settled;
	int64_t offset;
	int64_t records;
};

static int stop_at_time(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	struct cut *cut = arg;

	(void)batch;
	if (rec->timestamp >= cut->until && rec->offset >= cut->settled) {
		cut->offset = rec->offset;
		return 1;
	}
	cut->records++;
	return 0;
}

static int cut_partition(struct reading *in, struct cut *cut)
{
	const struct kb_saved_partition *part = &in->saved->parts[in->index];
	int ret = 0;
	size_t i;

	cut->offset = part->end;
	cut->settled = part->settled;
	for (i = 0; i < part->count && !ret; i++) {
		const struct kb_run *run = &part->runs[i];
		/* A run can begin before the log's start, and one of the next backup before the end of this one. */
		int64_t from = i ? part->runs[i - 1].end : part->start;

		if (run->newest < cut->until || run->end <= cut->settled) {
			cut->records += run->records < run->end - from ? run->records : run->end - from;
			continue;
		}
		ret = kb_interrupted() ? -EINTR : walk_run(in, run, from, part->end, stop_at_time, cut);
		if (!kb_run_is_lost(in->r->archive.store, ret))
			continue;
		if (!kb_opt_has("skip-damaged"))
			return kb_fail(ret, "--skip-damaged ends the partition before that object",
				       "cannot find where --until cuts %s partition %" PRId32 ": %s",
				       in->saved->topic.name,
				       in->index, kb_store_error());
		cut->offset = run->first > from ? run->first : from;
		kb_warn_hint("another backup may have the remaining records",
			     "%s partition %" PRId32 " ends early, at offset %" PRId64 ": %s",
			     in->saved->topic.name, in->index, cut->offset, kb_store_error());
		return KB_OK;
	}
	return ret < 0 ? kb_archive_refuse(ret) : KB_OK;
}

int kb_restore_find_ends(struct kb_restoring *r, struct kb_restore_target *target)
{
	struct reading in = { .r = r, .saved = target->saved };
	struct cut cut = { .until = r->until };
	int ret = KB_OK;

	target->ends = kb_alloc(in.saved->topic.partitions * sizeof(*target->ends));
	for (; in.index < in.saved->topic.partitions && ret == KB_OK; in.index++) {
		cut.offset = in.saved->parts[in.index].end;
		if (r->until != KB_UNTIL_NONE)
			ret = cut_partition(&in, &cut);
		target->ends[in.index] = cut.offset;
	}
	target->records = r->until == KB_UNTIL_NONE ? in.saved->records : cut.records;
	free(in.buffer.data);
	return ret;
}

/* ---- an existing topic ---- */

/**
 * struct sample - a record
 * @offset: its offset; -1 if none was found
 * @digest: its kb_record_digest()
 */
struct sample {
	int64_t offset;
	uint8_t digest[KB_DIGEST_LEN];
};

static int take_sample(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	struct sample *sample = arg;

	(void)batch;
	sample->offset = rec->offset;
	kb_record_digest(rec, sample->digest);
	return 0;
}

/* The last record of @part from @from up to @to. One in a lost object counts as none. */
static int sample_backup(struct reading *in, const struct kb_saved_partition *part, int64_t from,
			 int64_t to, struct sample *sample)
{
	size_t i = part->count;
	int err = 0;

	sample->offset = -1;
	while (i-- && sample->offset < 0 && !err)
		if (part->runs[i].records && part->runs[i].first < to && part->runs[i].end > from)
			err = walk_run(in, &part->runs[i], from, to, take_sample, sample);
	return !err || kb_run_is_lost(in->r->archive.store, err) ? KB_OK : kb_archive_refuse(err);
}

int kb_restore_same_end(struct kb_restoring *r, const struct kb_saved_topic *saved, int32_t index,
			const struct kb_saved_partition *other, bool *same)
{
	struct reading in = { r, saved, index };
	struct sample a, b;
	int ret = sample_backup(&in, &saved->parts[index], other->start, other->end, &a) ?:
		  sample_backup(&in, other, other->start, other->end, &b);

	if (ret == KB_OK && a.offset >= 0 && b.offset >= 0)
		*same = a.offset == b.offset && !memcmp(a.digest, b.digest, sizeof(a.digest));
	free(in.buffer.data);
	return ret;
}

/* Returns 1 if the log has that record, -1 if it has another one at its offset, and 0 if it has none. */
static int find_sample(struct reading *in, int fd, const struct sample *wanted)
{
	struct sample found = { .offset = -1 };
	ssize_t n;

	if (wanted->offset < 0 || lseek(fd, wanted->offset, SEEK_SET) < 0)
		return 0;
	n = kb_source_read(fd, &in->buffer, 0, KBR_BATCH_HEADER_LEN, wanted->offset + 1);
	if (n > 0)
		kb_batches_walk(in->buffer.data, n, wanted->offset, wanted->offset + 1, take_sample, &found);
	if (found.offset < 0)
		return 0;
	return memcmp(found.digest, wanted->digest, sizeof(found.digest)) ? -1 : 1;
}

static int compare_partition(struct reading *in, int fd, struct kb_restore_target *target, int *verdict)
{
	const struct kb_saved_partition *part = &in->saved->parts[in->index];
	int64_t end = target->ends[in->index];
	struct kbroker_position at;
	struct sample last, next;

	*verdict = -1;
	if (kb_source_position(fd, &at) || at.log_end < end)
		return KB_OK;
	target->beyond |= at.log_end > end;
	if (at.log_start > part->start)
		target->deleted += (at.log_start < end ? at.log_start : end) - part->start;
	if (sample_backup(in, part, part->start, end, &last) ||
	    sample_backup(in, part, end, end + 1, &next))
		return KB_REFUSED;
	/* A topic that has the record at which --until cuts was not restored with it. */
	if (at.log_end == end || find_sample(in, fd, &next) <= 0)
		*verdict = find_sample(in, fd, &last);
	return KB_OK;
}

int kb_restore_compare(struct kb_restoring *r, struct kb_restore_target *target, const struct kb_topic *there,
		       int *verdict)
{
	struct reading in = { .r = r, .saved = target->saved };
	int ret = KB_OK;

	*verdict = 0;
	for (; in.index < in.saved->topic.partitions && ret == KB_OK && *verdict >= 0; in.index++) {
		int one = -1, fd = kb_source_open(r->root, there, in.index);

		if (fd >= 0) {
			ret = compare_partition(&in, fd, target, &one);
			close(fd);
		}
		*verdict = one ?: *verdict;
	}
	free(in.buffer.data);
	return ret;
}

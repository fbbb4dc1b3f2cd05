// SPDX-License-Identifier: GPL-2.0-or-later
/* Linking extents by their records; see chain.h. */
#include <errno.h>
#include <nettle/sha2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/batches.h"
#include "backup/ledger/chain.h"
#include "backup/source.h"
#include "kbroker.h"

#define READ_BYTES	(64 << 10)
#define NO_RECORD	INT64_MAX

enum verdict { DIFFERENT, SAME, UNKNOWN };

/** struct sample - the first record from some offset on: its @offset or NO_RECORD, and @digest */
struct sample {
	int64_t offset;
	uint8_t digest[KB_DIGEST_LEN];
};

/**
 * struct seam - the log or extent whose predecessor is sought
 * @extent: NULL for the log
 * @id: of its topic
 * @start: its start
 * @end: its end
 * @first: for the log, its first record
 */
struct seam {
	const struct kb_extent *extent;
	const void *id;
	int64_t start;
	int64_t end;
	struct sample first;
};

/* A restore changes the headers of batches, but no record. */
static int take_sample(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	const int64_t numbers[] = { rec->offset, rec->timestamp, rec->key_len, rec->value_len };
	struct sample *sample = arg;
	struct sha256_ctx sha;

	(void)batch;
	sample->offset = rec->offset;
	sha256_init(&sha);
	sha256_update(&sha, sizeof(numbers), (const uint8_t *)numbers);
	if (rec->key_len > 0)
		sha256_update(&sha, rec->key_len, rec->key);
	if (rec->value_len > 0)
		sha256_update(&sha, rec->value_len, rec->value);
	sha256_digest(&sha, KB_DIGEST_LEN, sample->digest);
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

/* Returns -EPIPE if retention has moved the log's start meanwhile. */
static int sample_log(int fd, struct kb_buffer *buffer, struct seam *seam)
{
	struct kbroker_position at;
	int err = kb_source_position(fd, &at);
	ssize_t n;

	if (err || lseek(fd, at.log_start, SEEK_SET) < 0)
		return err ?: -errno;
	*seam = (struct seam) { NULL, seam->id, at.log_start, at.high_watermark, { NO_RECORD } };
	while (!err && seam->start && seam->start < seam->end) {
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

/* Returns an enum verdict or a negative errno. */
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
	if (kb_run_is_lost(extent->store, err) && kb_extent_has_id(extent, seam->id))
		return UNKNOWN;
	if (err)
		return err;
	if (MIN(own.offset, other.offset) >= MIN(seam->end, extent->part.end))
		return UNKNOWN;
	return memcmp(own.digest, other.digest, KB_DIGEST_LEN) ? DIFFERENT : SAME;
}

/* Without a common record, only the newest older extent of the same topic can be the one. */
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

int kb_chain_to_extent(struct kb_chain *chain, const struct kb_extents *extents,
		       const struct kb_extent *last, struct kb_buffer *buffer)
{
	int err = 0;

	chain->end = chain->end ?: last->part.end;
	chain->start = chain->end;
	while (!err && last) {
		struct seam seam = { last, last->saved.topic.id, last->part.start, last->part.end };

		chain->links = kb_realloc(chain->links, (chain->count + 1) * sizeof(*chain->links));
		chain->links[chain->count++] =
			(struct kb_link) { last, MIN(seam.end, chain->start) };
		chain->start = seam.start;
		err = find_predecessor(chain, extents, &seam, buffer, &last);
	}
	return err;
}

int kb_chain_to_log(struct kb_chain *chain, const struct kb_extents *extents, int fd,
		    struct kb_buffer *buffer)
{
	struct kbroker_info info = { .size = sizeof(info) };
	struct seam seam = { .id = info.topic_id };
	const struct kb_extent *last;
	int err;

	do {
		err = ioctl(fd, KBROKER_IOC_GET_INFO, &info) ? -errno : 0;
		err = err ?: sample_log(fd, buffer, &seam);
	} while (err == -EPIPE && !kb_interrupted());
	if (err)
		return kb_store_fail(err, "its log cannot be read: %s", kb_errno_cause(err));
	chain->start = seam.start;
	chain->end = seam.start;
	err = find_predecessor(chain, extents, &seam, buffer, &last);
	return err || !last ? err : kb_chain_to_extent(chain, extents, last, buffer);
}

void kb_chain_free(struct kb_chain *chain)
{
	free(chain->links);
	*chain = (struct kb_chain) { 0 };
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* The evidence about transactions in a log's gaps; see witness.h. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>

#include "codec/crc32c.h"
#include "log/array.h"
#include "log/salvage.h"
#include "repair/witness.h"

static int is_numbered(const struct dirent *ent)
{
	return strspn(ent->d_name, "0123456789") == 20;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

int64_t *kb_witness_bases(const char *path, size_t *count)
{
	struct dirent **list = NULL;
	int n = scandir(path, &list, is_numbered, by_name), i;
	int64_t *bases = NULL, base;

	*count = 0;
	for (i = 0; i < n; i++) {
		base = strtoll(list[i]->d_name, NULL, 10);
		if (!*count || bases[*count - 1] != base)
			*kb_push(bases, *count) = base;
		free(list[i]);
	}
	free(list);
	return bases;
}

static char *read_file(const struct kb_witness *w, int64_t base, const char *suffix, size_t *len)
{
	char *path = kb_logdir_file(&w->scan->dir, base, suffix);
	char *retired = kb_asprintf("%s" KB_RETIRED, path);
	char *data = kb_file_read(path, KB_SMALL_FILE_MAX, len);

	if (!data && errno == ENOENT)
		data = kb_file_read(retired, KB_SMALL_FILE_MAX, len);
	free(retired);
	free(path);
	return data;
}

static bool lacks(const struct kb_witness *w, int64_t base, const char *suffix)
{
	size_t len;
	char *data = read_file(w, base, suffix, &len);
	bool missing = !data && errno == ENOENT;

	free(data);
	return missing;
}

/* The .txnindex of a segment, if it matches its checksum */
static char *read_aborts(const struct kb_witness *w, int64_t base, size_t *len)
{
	size_t size;
	char *index = read_file(w, base, ".txnindex", len);
	char *sum = read_file(w, base, ".abortsum", &size);

	if (index && (!sum || size != 8 ||
		      (uint32_t)kb_be(sum + 4, 4) != kbr_crc32c(0, index, *len))) {
		free(index);
		index = NULL;
	}
	free(sum);
	return index;
}

void kb_witness_open(struct kb_witness *w, const struct kb_scan *scan)
{
	size_t i, len;
	char *index, *at;

	*w = (struct kb_witness){ .scan = scan };
	if (!scan->log->absent)
		w->bases = kb_witness_bases(scan->dir.path, &w->bases_count);
	for (i = 0; i < w->bases_count; i++) {
		index = read_aborts(w, w->bases[i], &len);
		for (at = index; at && len >= KB_TXNINDEX_ENTRY; len -= KB_TXNINDEX_ENTRY) {
			*kb_push(w->aborted, w->count) = (struct kb_aborted){
				kb_be(at + 2, 8), kb_be(at + 10, 8), kb_be(at + 18, 8),
			};
			at += KB_TXNINDEX_ENTRY;
		}
		free(index);
	}
}

const struct kb_aborted *kb_witness_next_abort(const struct kb_witness *w, int64_t producer,
					       int64_t offset)
{
	size_t i;

	for (i = 0; i < w->count; i++)
		if (w->aborted[i].producer == producer && w->aborted[i].last > offset)
			return &w->aborted[i];
	return NULL;
}

static bool knows_segment(const struct kb_witness *w, int64_t base)
{
	size_t len;
	char *index = read_aborts(w, base, &len);
	bool knows = index || (lacks(w, base, ".txnindex") && lacks(w, base, ".abortsum") &&
			       !lacks(w, base, ".committed"));

	free(index);
	return knows;
}

/* Aborts reach their index with a checkpoint. */
bool kb_witness_knows_aborts(const struct kb_witness *w, const struct kb_flaw *gap)
{
	size_t i;

	if (gap->end > w->scan->log->offset[KB_RECOVERY_POINTS])
		return false;
	for (i = 0; gap->home < 0 && i < w->bases_count && w->bases[i] < gap->end; i++)
		if (w->bases[i] > gap->first && !knows_segment(w, w->bases[i]))
			return false;
	return knows_segment(w, gap->home < 0 ? gap->first : gap->home);
}

static bool has_only_data(struct kb_journal *journal, const struct kb_journal_entry *entry)
{
	const char *bytes = kb_journal_bytes(journal, entry);
	struct kbr_batch batch;
	uint32_t at = 0;

	while (bytes && at < entry->len && !kbr_batch_decode(&batch, bytes + at, entry->len - at) &&
	       kb_salvage_is_data(&batch))
		at += batch.size;
	return at == entry->len;
}

bool kb_witness_only_data(const struct kb_witness *w, const struct kb_flaw *gap)
{
	const struct kb_markers *markers = &w->scan->dir.markers;
	const struct kb_journal_entry *entry = markers->journal->torn;
	size_t left = markers->journal->torn_count, i;

	for (; left--; entry++)
		for (i = 0; i < markers->claims_count; i++)
			if (entry->token == markers->claims[i].token &&
			    entry->first == gap->first && entry->end == gap->end)
				return has_only_data(markers->journal, entry);
	return gap->only_data;
}

int64_t kb_witness_snapshot(const struct kb_witness *w, int64_t from, int64_t producer,
			    int64_t *open)
{
	size_t i, len, at;
	bool intact;
	char *data;

	*open = INT64_MAX;
	for (i = 0; i < w->bases_count; i++) {
		data = w->bases[i] < from ? NULL : read_file(w, w->bases[i], ".snapshot", &len);
		intact = data && len >= KB_SNAPSHOT_HEADER && kb_be(data, 2) == 1 &&
			 (uint32_t)kb_be(data + 2, 4) == kbr_crc32c(0, data + 6, len - 6);
		for (at = KB_SNAPSHOT_HEADER; intact && at + KB_SNAPSHOT_ENTRY <= len;
		     at += KB_SNAPSHOT_ENTRY)
			if (kb_be(data + at, 8) == producer && kb_be(data + at + 38, 8) >= 0)
				*open = kb_be(data + at + 38, 8);
		free(data);
		if (intact)
			return w->bases[i];
	}
	return INT64_MAX;
}

void kb_witness_release(struct kb_witness *w)
{
	free(w->bases);
	free(w->aborted);
}

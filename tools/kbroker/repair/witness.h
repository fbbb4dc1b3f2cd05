/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The evidence that a log's other files have about transactions in its gaps. */
#ifndef KBROKER_TOOL_REPAIR_WITNESS_H
#define KBROKER_TOOL_REPAIR_WITNESS_H

#include "log/scan.h"

/* A repair gives outdated files this suffix until it has finished. A start removes them. */
#define KB_RETIRED	".deleted"

/** struct kb_aborted - an entry of a .txnindex; @last is the offset of the marker */
struct kb_aborted {
	int64_t producer;
	int64_t first;
	int64_t last;
};

/**
 * struct kb_witness - the evidence about one log
 * @scan: the log
 * @bases: the offsets in the names of its files, rising
 * @bases_count: number of @bases
 * @aborted: the entries of all indexes that match their checksums, in the order of the log
 * @count: number of @aborted
 */
struct kb_witness {
	const struct kb_scan *scan;
	int64_t *bases;
	size_t bases_count;
	struct kb_aborted *aborted;
	size_t count;
};

/** kb_witness_bases() - get the offsets in the names of the files of @path, rising; to be freed */
int64_t *kb_witness_bases(const char *path, size_t *count);
void kb_witness_open(struct kb_witness *witness, const struct kb_scan *scan);
/** kb_witness_next_abort() - the first known abort of @producer behind @offset, or NULL */
const struct kb_aborted *kb_witness_next_abort(const struct kb_witness *witness, int64_t producer,
					       int64_t offset);
/** kb_witness_knows_aborts() - are all aborts within @gap known? */
bool kb_witness_knows_aborts(const struct kb_witness *witness, const struct kb_flaw *gap);
/** kb_witness_only_data() - do the remains of @gap show that it had no marker? */
bool kb_witness_only_data(const struct kb_witness *witness, const struct kb_flaw *gap);
/**
 * kb_witness_snapshot() - ask the first intact producer snapshot from the offset @from on
 * @open: gets the first offset of the open transaction of @producer, or INT64_MAX
 *
 * Return: the snapshot's offset, or INT64_MAX if there is none.
 */
int64_t kb_witness_snapshot(const struct kb_witness *witness, int64_t from, int64_t producer,
			    int64_t *open);
void kb_witness_release(struct kb_witness *witness);

#endif /* KBROKER_TOOL_REPAIR_WITNESS_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The check of one log, for "kbroker log check" and "kbroker repair". */
#ifndef KBROKER_TOOL_LOG_CHECK_H
#define KBROKER_TOOL_LOG_CHECK_H

#include "log/problems.h"
#include "log/scan.h"

/**
 * struct kb_checked - the result of a check
 * @scan: the log's files and flaws
 * @problems: all findings
 * @batches: number of intact batches
 * @records: their records
 * @bytes: their size
 * @start: their first offset; -1 if there are none
 * @transactional: some belong to transactions
 * @malformed: a batch has a right checksum but wrong records
 * @bad_indexes: segments with a wrong index that a start would believe
 * @bad_indexes_count: number of @bad_indexes
 * @bad_snapshot: offset of the first wrong snapshot, or INT64_MAX
 * @bad_epochs: leader-epoch-checkpoint is wrong
 * @bad_id: partition.metadata is wrong
 */
struct kb_checked {
	struct kb_scan scan;
	struct kb_problems problems;
	uint64_t batches;
	uint64_t records;
	uint64_t bytes;
	int64_t start;
	bool transactional;
	bool malformed;
	int64_t *bad_indexes;
	size_t bad_indexes_count;
	int64_t bad_snapshot;
	bool bad_epochs;
	bool bad_id;
};

/** kb_check_log() - KB_OK if the check ran to its end, or KB_REFUSED (reported); release @result */
int kb_check_log(const struct kb_log *log, struct kb_checked *result);
void kb_checked_release(struct kb_checked *result);

#endif /* KBROKER_TOOL_LOG_CHECK_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines which batches of a segment are committed. A marker may be in any later segment, so the first
 * transactional batch triggers a scan of the whole directory.
 */
#ifndef KBROKER_TOOL_LOG_COMMITTED_H
#define KBROKER_TOOL_LOG_COMMITTED_H

#include "log/dir.h"
#include "log/txns.h"

/**
 * struct kb_committed - the transaction state of the current log; zero it to start
 * @source: the directory, or the file if it is not named like a segment; NULL none yet
 * @txns: its transactions
 * @end: offset after its last batch
 * @open: number of records in open transactions among the batches passed to kb_committed_has(), over all logs
 */
struct kb_committed {
	char *source;
	struct kb_txns txns;
	int64_t end;
	uint64_t open;
};

/** kb_committed_has() - is the current batch of @seg in no transaction, or in a committed one? */
bool kb_committed_has(struct kb_committed *known, const struct kb_seg *seg);
void kb_committed_release(struct kb_committed *known);

#endif /* KBROKER_TOOL_LOG_COMMITTED_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the extents that hold the earlier records of a log.
 *
 * Topic ids and offsets are not enough for that. Suppose that backups have saved offsets 0 to 999,
 * and the log then loses the records from offset 800 on and writes others there. When retention has
 * moved the log's start to 900, the old extent still covers offset 899, but with a record that
 * never preceded this log. Conversely, a restored topic has the same records as its original under
 * another id. So the records decide: an extent precedes a log, or another extent, if it has the
 * record with which that one begins.
 *
 * If there is no record to compare, the newest extent of the same topic that starts earlier is
 * taken. Failing that, the partition follows the original of its topic. A note from the restore
 * names the original, or else a matching record in any partition does.
 *
 * A chain keeps these invariants:
 *
 * - Each link starts at a lower offset than the one before it, and ends no later than that one
 *   starts. So no offset is supplied twice, although there can be gaps.
 * - A link that was found through a restore's note ends no later than the restore did.
 *
 * The functions return 0 or a negative errno, and leave the cause in kb_store_error().
 */
#ifndef KBROKER_TOOL_BACKUP_LEDGER_CHAIN_H
#define KBROKER_TOOL_BACKUP_LEDGER_CHAIN_H

#include "backup/ledger/original.h"

/** struct kb_descent - the @original of the topic @id, if it was @restored */
struct kb_descent {
	uint8_t id[16];
	bool restored;
	struct kb_original original;
};

/**
 * struct kb_kin - the topics of one name; set the first two members to start
 * @ledger: has their extents
 * @name: the topic name that they share
 * @list: the topics whose descent was looked up
 * @count: number of @list
 */
struct kb_kin {
	const struct kb_ledger *ledger;
	const char *name;
	struct kb_descent *list;
	size_t count;
};

/** kb_kin_has_original() - is @extent of a topic that was found to be another's original? */
bool kb_kin_has_original(const struct kb_kin *kin, const struct kb_extent *extent);
void kb_kin_free(struct kb_kin *kin);

/** struct kb_link - @extent supplies the offsets from its start up to @end; a gap can follow */
struct kb_link {
	const struct kb_extent *extent;
	int64_t end;
};

/**
 * struct kb_chain - the history of one partition; zero it to start
 * @links: the newest first
 * @count: number of @links
 * @start: the oldest offset
 * @end: the start of the log, or without a log the end of the first link
 * @known: the place has this log, or a predecessor
 * @rival: an extent with older offsets of the same topic that has another record at @start, or NULL
 */
struct kb_chain {
	struct kb_link *links;
	size_t count;
	int64_t start;
	int64_t end;
	bool known;
	const struct kb_extent *rival;
};

/** kb_chain_to_log() - link partition @index to its device @fd, whose position it moves */
int kb_chain_to_log(struct kb_chain *chain, struct kb_kin *kin, int32_t index, int fd,
		    struct kb_buffer *buffer);
/** kb_chain_to_extent() - link a partition to @last, which becomes the first link */
int kb_chain_to_extent(struct kb_chain *chain, struct kb_kin *kin,
		       const struct kb_extent *last, struct kb_buffer *buffer);
void kb_chain_free(struct kb_chain *chain);

#endif /* KBROKER_TOOL_BACKUP_LEDGER_CHAIN_H */

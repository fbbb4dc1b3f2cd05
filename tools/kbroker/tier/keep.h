/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The records of a tier that the backups in the same place refer to. Such a backup has no copy of
 * them, so their objects must stay as long as it exists. A history has its own copies.
 *
 * Several threads can use one struct kb_tier_keep. Nothing here prints.
 */
#ifndef KBROKER_TOOL_TIER_KEEP_H
#define KBROKER_TOOL_TIER_KEEP_H

#include "backup/store/store.h"

/* No backup refers to the partition. */
#define KB_TIER_KEEP_NOTHING	INT64_MAX
/* In place of a partition's number: the lowest offset of all partitions */
#define KB_TIER_KEEP_ANY	(-1)

struct kb_tier_keep;

/**
 * kb_tier_keep_new() - prepare to read the backups in a place; makes no request
 * @place: the store whose keys include "backups/" and "_tier/"; it must outlive the result
 */
struct kb_tier_keep *kb_tier_keep_new(struct kb_store *place);
void kb_tier_keep_free(struct kb_tier_keep *keep);

/**
 * kb_tier_keep_lowest() - find the lowest offset of a partition that a backup refers to
 * @tier_id: the name of the topic's folder
 * @partition: its number, or KB_TIER_KEEP_ANY
 * @seen_ms: the kb_mono_ms() at which the caller first saw that the records have left the log. An
 *	earlier look at the place can lack a backup that has them, so the place is then read again.
 *	It is also read again after half an hour, to notice a prune
 * @lowest: result: the offset or KB_TIER_KEEP_NOTHING; 0 after a failure, which keeps everything
 *
 * Call it only if there is something to delete. A failure is remembered for a few seconds.
 * Return: 0; -EBUSY a backup is being made, so ask again later; or an error of the store. The
 * cause is in kb_store_error().
 */
int kb_tier_keep_lowest(struct kb_tier_keep *keep, const char *tier_id, int32_t partition,
			int64_t seen_ms, int64_t *lowest);

#endif /* KBROKER_TOOL_TIER_KEEP_H */

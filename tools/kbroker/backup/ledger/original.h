/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restored topic has a new id, so the restore leaves a note in the history that names the
 * original. The functions take the history's store, and return 0 or one of its errors.
 */
#ifndef KBROKER_TOOL_BACKUP_LEDGER_ORIGINAL_H
#define KBROKER_TOOL_BACKUP_LEDGER_ORIGINAL_H

#include "backup/ledger/ledger.h"

/**
 * struct kb_original - the topic from which another one was restored
 * @id: its id
 * @backup: the number of the backup that was restored
 * @ends: for each partition, the offset up to which both have the same records; NULL if unknown
 * @count: number of @ends
 */
struct kb_original {
	uint8_t id[16];
	int64_t backup;
	int64_t *ends;
	int32_t count;
};

static inline int64_t kb_original_end(const struct kb_original *original, int32_t index)
{
	return !original->ends ? INT64_MAX : index < original->count ? original->ends[index] : 0;
}

int kb_original_save(struct kb_store *store, const void *id, const struct kb_original *original);
/** kb_original_load() - -ENOENT if the topic @id has no intact note; free @original->ends */
int kb_original_load(struct kb_store *store, const void *id, struct kb_original *original);
/** kb_original_is_unused() - is @key a note beyond the span whose topic has no extent? */
bool kb_original_is_unused(const struct kb_ledger *ledger, const char *key, int64_t modified_ms);

#endif /* KBROKER_TOOL_BACKUP_LEDGER_ORIGINAL_H */

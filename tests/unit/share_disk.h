/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of one partition's state, as a coordinator's log has them after compaction, and a table's memory. */
#ifndef _KBR_UNIT_SHARE_DISK_H
#define _KBR_UNIT_SHARE_DISK_H

#include "share_model.h"

#define DISK_PAGES	(MODEL_OFFSETS / KBR_SHARE_PAGE + 1)
#define DISK_RECORD_MAX	(128 + 21 * MODEL_OFFSETS)

/* A record without bytes is a tombstone. */
struct disk_record {
	s32 len;
	char at[DISK_RECORD_MAX];
};

/* The first of @page begins at offset @base. */
struct disk {
	s64 base;
	struct disk_record head;
	struct disk_record page[DISK_PAGES];
};

/* The stored form of each offset from @first on: a run of one job, or of none if it is finished or new */
struct disk_view {
	s64 first;
	struct kbr_share_summary sum;
	struct kbr_share_run job[MODEL_OFFSETS];
};

/* Append the first @records records of the valid @write. Returns the number that it has. */
int disk_write(struct disk *disk, const struct kbr_str *write, int records);
/* Fill @view from the response to a claim, to which @view->sum refers until the next call. */
void disk_read(const struct disk *disk, s64 first, struct disk_view *view);

/* Give @t at least @spares spare entries. */
void table_reserve(struct kbr_share_table *t, u32 spares);
void table_free(struct kbr_share_table *t);

#endif /* _KBR_UNIT_SHARE_DISK_H */

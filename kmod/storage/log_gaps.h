/* SPDX-License-Identifier: GPL-2.0-only */
/* Missing segments, and gaps between the segments of a log; see log_gaps.c. */
#ifndef _KBR_STORAGE_LOG_GAPS_H
#define _KBR_STORAGE_LOG_GAPS_H

#include "storage/log.h"

/** kbr_log_lacks_segment() - has another program removed the segment with @offset? At any time */
bool kbr_log_lacks_segment(struct kbr_log *log, s64 offset, struct kbr_log_damage *gap);
/** kbr_log_lacks_bytes() - is any segment's file missing or too short? It opens each of them */
bool kbr_log_lacks_bytes(struct kbr_log *log);
/** kbr_log_recreate() - continue at the end of @log in new files; it must have no running append */
int kbr_log_recreate(struct kbr_log *log, const u8 topic_id[16]);
/** kbr_log_find_gap() - read the end of each closed segment; 1 with the first @gap, 0 or -errno */
int kbr_log_find_gap(struct kbr_log *log, struct kbr_log_damage *gap);
/**
 * kbr_log_settle_gaps() - clear kbr_log.may_gap, unless the log came with gaps
 * @known: an earlier start has done so for this log
 */
void kbr_log_settle_gaps(struct kbr_log *log, bool known);
/** kbr_log_save_gaps() - write the mark that kbr_log_settle_gaps() could not, if any */
void kbr_log_save_gaps(struct kbr_log *log);
/** kbr_log_mark_gaps() - durably mark the log in directory @name as one that came with gaps */
int kbr_log_mark_gaps(struct kbr_dir *dir, const char *name);
/** kbr_log_has_gaps() - has @log that mark? */
bool kbr_log_has_gaps(struct kbr_log *log);

#endif /* _KBR_STORAGE_LOG_GAPS_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Kafka's sparse indexes of a segment: from an offset to a file position, and
 * from a timestamp to an offset. Here are the formats, lookups, checks of the
 * files, and the entries that wait to be written. segment.c decides when an
 * entry is due.
 */
#ifndef _KBR_STORAGE_INDEX_H
#define _KBR_STORAGE_INDEX_H

#include <linux/build_bug.h>
#include <linux/types.h>

#include "storage/file.h"

/** struct kbr_index_disk - entry of .index: relative offset, file position */
struct kbr_index_disk {
	__be32 offset;
	__be32 pos;
} __packed;
static_assert(sizeof(struct kbr_index_disk) == 8);

/** struct kbr_time_disk - entry of .timeindex: timestamp, relative offset */
struct kbr_time_disk {
	__be64 timestamp;
	__be32 offset;
} __packed;
static_assert(sizeof(struct kbr_time_disk) == 12);

/**
 * struct kbr_index_entry - an offset index entry in host order
 * @offset: last offset of a batch, minus the segment's base
 * @pos: file position where that batch begins
 */
struct kbr_index_entry {
	u32 offset;
	u32 pos;
};

/**
 * struct kbr_time_entry - a time index entry in host order
 * @timestamp: largest timestamp of the segment up to there
 * @offset: last offset of the batch that holds it, minus the segment's base
 */
struct kbr_time_entry {
	s64 timestamp;
	u32 offset;
};

/* Index entries are buffered up to this number, to make fewer and larger writes. */
#define KBR_INDEX_TAIL	24

/**
 * struct kbr_index_tail - entries of the active segment not yet in its files
 * @offsets: entries in use in @offset
 * @times: entries in use in @time
 * @offset: .index entries in disk format
 * @time: .timeindex entries in disk format
 *
 * Lookups ignore these entries: they find an earlier entry and scan the segment from there.
 */
struct kbr_index_tail {
	u16 offsets;
	u16 times;
	struct kbr_index_disk offset[KBR_INDEX_TAIL];
	struct kbr_time_disk time[KBR_INDEX_TAIL];
};

/**
 * kbr_index_floor() - find the last index entry that exceeds neither @offset_max nor @pos_max
 * @count: entries in @file
 * @offset_max: largest relative offset wanted
 * @pos_max: largest position wanted
 * @guess: index of the entry at which the search begins; only a hint, so any value is safe
 * @entry: result
 *
 * Return: 1 with @entry; 0 if there is none; negative errno.
 */
int kbr_index_floor(struct kbr_file *file, u32 count, u32 offset_max, u32 pos_max, u32 guess,
		    struct kbr_index_entry *entry);

/**
 * kbr_time_index_floor() - last entry with a timestamp <= @timestamp
 *
 * Returns as kbr_index_floor().
 */
int kbr_time_index_floor(struct kbr_file *file, u32 count, s64 timestamp,
			 struct kbr_time_entry *entry);

/** kbr_time_index_read() - entry number @slot; 0, or -EBADMSG if the file is shorter */
int kbr_time_index_read(struct kbr_file *file, u32 slot, struct kbr_time_entry *entry);

/**
 * kbr_index_check() - count the valid entries at the start of an index
 * @offset_end: relative offsets from this one on are invalid
 * @pos_end: positions from this one on are invalid
 * @last: out: the last valid entry, zero if none
 *
 * Entries must rise strictly. A zero tail (preallocated by another program, or
 * never written back) ends them.
 * Return: the number, or a negative errno.
 */
s64 kbr_index_check(struct kbr_file *file, u64 offset_end, u32 pos_end,
		    struct kbr_index_entry *last);

/** kbr_time_index_check() - kbr_index_check() for a .timeindex; @last's timestamp is -1 if no entry is valid */
s64 kbr_time_index_check(struct kbr_file *file, u64 offset_end, struct kbr_time_entry *last);

#endif /* _KBR_STORAGE_INDEX_H */

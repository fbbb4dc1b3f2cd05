/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The files in a log's directory whose names are those of a segment's files,
 * and leftovers of deletion and cleaning. Private to kmod/storage.
 */
#ifndef _KBR_STORAGE_DIR_SCAN_H
#define _KBR_STORAGE_DIR_SCAN_H

#include <linux/types.h>

struct kbr_log;

enum kbr_found_kind {
	KBR_FOUND_LOG,
	KBR_FOUND_INDEX,
	KBR_FOUND_TIME,
	KBR_FOUND_TXN,
	KBR_FOUND_SUM,
	KBR_FOUND_COMMITTED,
	KBR_FOUND_SNAPSHOT,
	KBR_FOUND_ASIDE,
	KBR_FOUND_KINDS
};

/** enum kbr_found_state - a file's pending operation, given by the last suffix of its name */
enum kbr_found_state {
	KBR_FOUND_LIVE,
	KBR_FOUND_DELETED,
	KBR_FOUND_CLEANED,
	KBR_FOUND_SWAP,
	KBR_FOUND_STATES
};

/**
 * struct kbr_found - a segment file that was found in a log's directory
 * @base: number in the name
 * @kind: enum kbr_found_kind
 * @state: enum kbr_found_state
 */
struct kbr_found {
	s64 base;
	u8 kind;
	u8 state;
};

/**
 * struct kbr_found_all - all segment files of a directory, sorted by base, kind and state
 * @file: the files; kvfree() it
 * @count: how many
 * @room: entries that fit @file
 * @marker: the directory has a marker file, which shows that the log uses the broker's journal
 */
struct kbr_found_all {
	struct kbr_found *file;
	size_t count;
	size_t room;
	bool marker;
};

/** kbr_found_parse() - fill @f from a file's @name; false if that is no file of a segment */
bool kbr_found_parse(const char *name, struct kbr_found *f);
/** kbr_found_list() - read the directory of @log into @all, whose old contents are freed */
int kbr_found_list(struct kbr_log *log, struct kbr_found_all *all);
/** kbr_found_has() - does the listing @all have a segment file of this @base and @kind without a temporary suffix? */
bool kbr_found_has(const struct kbr_found_all *all, s64 base, u8 kind);
/** kbr_found_path() - the path of @f with @state's suffix; kfree() it. Returns NULL if out of memory. */
char *kbr_found_path(struct kbr_log *log, const struct kbr_found *f, unsigned int state);
/** kbr_found_rename() - change the suffix of @f from that of state @from to that of state @to */
int kbr_found_rename(struct kbr_log *log, const struct kbr_found *f, unsigned int from,
		     unsigned int to);
/** kbr_found_unlink() - remove @f; a missing file is no error */
int kbr_found_unlink(struct kbr_log *log, const struct kbr_found *f);

/**
 * kbr_found_replace() - complete a compaction by renaming the ".swap" files over the old segments
 * @all: the directory
 * @from: first offset of the replaced segments
 * @to: end offset of the replaced segments
 *
 * The call can be repeated after an error or a power failure.
 */
int kbr_found_replace(struct kbr_log *log, const struct kbr_found_all *all, s64 from, s64 to);

/**
 * kbr_found_tidy() - deal with leftovers of deletion and cleaning, and indexes without a log
 * @all: the directory listing, which is read again if the directory changed
 *
 * Context: while the log is being opened.
 */
int kbr_found_tidy(struct kbr_log *log, struct kbr_found_all *all);

/** kbr_found_missing() - the lowest base in @all that has an index but no segment, or -1 */
s64 kbr_found_missing(const struct kbr_found_all *all);
/**
 * kbr_found_drop_unreadable() - remove one unreadable file that recovery can do without
 *
 * Only one goes, because the whole disk may be failing. Return: true if there was one.
 */
bool kbr_found_drop_unreadable(struct kbr_log *log, struct kbr_found_all *all);

#endif /* _KBR_STORAGE_DIR_SCAN_H */

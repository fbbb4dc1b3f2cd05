/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Shows a segment as the next start would restore it: the journal's entries are laid over the
 * bytes that are read from its file.
 */
#ifndef KBROKER_TOOL_LOG_OVERLAY_H
#define KBROKER_TOOL_LOG_OVERLAY_H

#include "log/journal.h"

/**
 * struct kb_markers - the marker files that link a directory to journal entries; zero it to start
 * @dir: the directory
 * @tokens: the names of its marker files. There are several only if the directory was copied over an older copy
 * @count: number of @tokens
 * @journal: the journal above the directory; NULL without a marker
 * @problem: why the log may lack acknowledged records, or NULL
 * @unrestored: path of the marker that @problem is about
 */
struct kb_markers {
	const char *dir;
	uint64_t *tokens;
	size_t count;
	struct kb_journal *journal;
	char *problem;
	char *unrestored;
};

/**
 * kb_markers_note() - add the file @name to @markers if it is a marker file, which links a log to its journal entries
 */
void kb_markers_note(struct kb_markers *markers, const char *name);
/**
 * kb_markers_resolve() - load the journal in the parent of the partition directory @dir, and check that it can restore
 *     the log
 *
 * Call this after the last kb_markers_note(). @dir must stay valid until kb_markers_release().
 */
void kb_markers_resolve(struct kb_markers *markers, const char *dir);
/** kb_markers_next_segment() - return the base offset of the first segment after @base with journal entries, or -1 */
int64_t kb_markers_next_segment(const struct kb_markers *markers, int64_t base);
void kb_markers_release(struct kb_markers *markers);

/**
 * struct kb_overlay - the journal entries that a segment's file lacks; zeros are an empty overlay
 * @journal: the journal with these entries
 * @entries: the journal entries; both their start and end positions ascend
 * @count: number of @entries
 * @bytes: their bytes together
 * @end: position after the last entry
 */
struct kb_overlay {
	struct kb_journal *journal;
	const struct kb_journal_entry **entries;
	size_t count;
	uint64_t bytes;
	off_t end;
};

/**
 * kb_overlay_init() - collect the journal entries whose bytes the file of segment @base lacks
 * @markers: must stay valid until the release
 * @fd: the segment's file; -1: it is missing
 */
void kb_overlay_init(struct kb_overlay *overlay, const struct kb_markers *markers, int64_t base, int fd);
/** kb_overlay_read() - like kb_read_at(), but with the journal's bytes */
ssize_t kb_overlay_read(const struct kb_overlay *overlay, int fd, char *buf, size_t len, off_t pos);
void kb_overlay_release(struct kb_overlay *overlay);

#endif /* KBROKER_TOOL_LOG_OVERLAY_H */

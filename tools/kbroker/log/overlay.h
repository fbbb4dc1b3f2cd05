/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Shows a segment as the next start would restore it: the journal's entries are laid over the
 * bytes that are read from its file.
 */
#ifndef KBROKER_TOOL_LOG_OVERLAY_H
#define KBROKER_TOOL_LOG_OVERLAY_H

#include "log/journal.h"

/**
 * struct kb_markers - the claim of a directory to entries of the journal; zero it to start
 * @dir: the directory
 * @tokens: the names of its markers. Only a copy over an older copy has more than one
 * @count: how many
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

/** kb_markers_note() - the directory has a file with this @name */
void kb_markers_note(struct kb_markers *markers, const char *name);
/** kb_markers_resolve() - find the journal, after the last name. @dir must stay until the release. */
void kb_markers_resolve(struct kb_markers *markers, const char *dir);
/** kb_markers_next_segment() - the first segment behind @base that has entries; -1: there is none */
int64_t kb_markers_next_segment(const struct kb_markers *markers, int64_t base);
void kb_markers_release(struct kb_markers *markers);

/**
 * struct kb_overlay - the entries whose bytes the file of one segment lacks; zeros are an empty overlay
 * @journal: has them
 * @entries: with rising positions, and rising ends
 * @count: how many
 * @bytes: their bytes together
 * @end: position behind the last one
 */
struct kb_overlay {
	struct kb_journal *journal;
	const struct kb_journal_entry **entries;
	size_t count;
	uint64_t bytes;
	off_t end;
};

/**
 * kb_overlay_init() - compare segment @base with its entries
 * @markers: must stay until the release
 * @fd: the segment's file; -1: it is missing
 */
void kb_overlay_init(struct kb_overlay *overlay, const struct kb_markers *markers, int64_t base, int fd);
/** kb_overlay_read() - like kb_read_at(), but with the journal's bytes */
ssize_t kb_overlay_read(const struct kb_overlay *overlay, int fd, char *buf, size_t len, off_t pos);
void kb_overlay_release(struct kb_overlay *overlay);

#endif /* KBROKER_TOOL_LOG_OVERLAY_H */

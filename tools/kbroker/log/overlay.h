/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shows a segment as the next start would restore it: the journal's entries are laid over the
 * bytes that are read from its file.
 */
#ifndef KBROKER_TOOL_LOG_OVERLAY_H
#define KBROKER_TOOL_LOG_OVERLAY_H

#include "log/journal.h"

/**
 * struct kb_claim - a token whose entries were written for a log
 * @token: a marker file or a receipt links it to the log
 * @usable: its batches below this offset are known to belong there still
 */
struct kb_claim {
	uint64_t token;
	int64_t usable;
};

/**
 * struct kb_markers - the marker files that link a directory to journal entries; zero it to start
 * @dir: the directory
 * @tokens: the names of its marker files. There are several only if the directory was copied over an older copy
 * @files: number of @tokens
 * @count: the first this many are not stale, so a start replays their entries
 * @claims: the log's tokens, with or without a marker file
 * @claims_count: number of @claims
 * @journal: the journal above the directory, which may be missing
 * @settled: a clean stop has withdrawn the journal, so that requires nothing
 * @required: the journal shows that the log had reached this offset
 * @problem: why the log's end is unknown, so that it may lack acknowledged records; or NULL
 * @unrestored: path of the marker that @problem is about
 */
struct kb_markers {
	const char *dir;
	uint64_t *tokens;
	size_t files;
	size_t count;
	struct kb_claim *claims;
	size_t claims_count;
	struct kb_journal *journal;
	bool settled;
	int64_t required;
	char *problem;
	char *unrestored;
};

/**
 * kb_markers_note() - add the file @name to @markers if it is a marker file, which links a log to its journal entries
 */
void kb_markers_note(struct kb_markers *markers, const char *name);
/**
 * kb_markers_resolve() - judge the log in @dir by the journal, as a start does
 * @top: the broker's directory
 * @owner: kbr_journal_owner() of the log; 0 if its topic's id is unknown
 *
 * Call this after the last kb_markers_note(). @dir must stay valid until kb_markers_release().
 */
void kb_markers_resolve(struct kb_markers *markers, const char *dir, const char *top,
			uint64_t owner);
/** kb_markers_next_segment() - return the base offset of the first segment after @base with journal entries, or -1 */
int64_t kb_markers_next_segment(const struct kb_markers *markers, int64_t base);
/** kb_markers_is_torn() - has a round with a wrong checksum an entry that begins at @offset? */
bool kb_markers_is_torn(const struct kb_markers *markers, int64_t offset);
void kb_markers_release(struct kb_markers *markers);

/**
 * struct kb_overlay - the journal entries that a segment's file lacks; zeros are an empty overlay
 * @journal: the journal with these entries
 * @entries: the journal entries; both their start and end positions ascend
 * @count: number of @entries
 * @bytes: their bytes together
 * @end: position after the last entry
 * @tolerant: blocks that the disk cannot read count as zeros
 * @unreadable: there was such a block
 */
struct kb_overlay {
	struct kb_journal *journal;
	const struct kb_journal_entry **entries;
	size_t count;
	uint64_t bytes;
	off_t end;
	bool tolerant;
	bool unreadable;
};

/**
 * kb_overlay_init() - collect the journal entries whose bytes the file of segment @base lacks
 * @markers: must stay valid until the release
 * @fd: the segment's file; -1: it is missing
 */
void kb_overlay_init(struct kb_overlay *overlay, const struct kb_markers *markers, int64_t base, int fd);
/** kb_overlay_read() - like kb_read_at(), but with the journal's bytes */
ssize_t kb_overlay_read(struct kb_overlay *overlay, int fd, char *buf, size_t len, off_t pos);
void kb_overlay_release(struct kb_overlay *overlay);

#endif /* KBROKER_TOOL_LOG_OVERLAY_H */

// SPDX-License-Identifier: GPL-2.0-or-later
/* Shows a segment as the next start would restore it; see overlay.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "codec/crc32c.h"
#include "kbroker.h"
#include "log/array.h"
#include "log/dir.h"
#include "log/meta.h"
#include "log/overlay.h"

#define BLOCK	4096

/* ---- a directory ---- */

void kb_markers_note(struct kb_markers *markers, const char *name)
{
	uint64_t token = kbr_journal_marker_parse(name);

	if (token)
		*kb_push(markers->tokens, markers->files) = token;
}

static char *marker_path(const struct kb_markers *markers, uint64_t token)
{
	return kb_asprintf("%s/" KBR_JOURNAL_MARKER, markers->dir, (unsigned long long)token);
}

/* A running broker removes a marker before it cuts the log, and before it removes the journal. */
static bool is_gone(const struct kb_markers *markers, uint64_t token)
{
	char *path = marker_path(markers, token);
	bool gone = faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) && errno == ENOENT;

	free(path);
	return gone;
}

static bool is_foreign(const struct kb_markers *markers, uint64_t token, uint64_t owner)
{
	size_t len;
	char *path = marker_path(markers, token);
	char *content = kb_file_read(path, KBR_JOURNAL_MARKER_LEN, &len);
	bool foreign = owner && content && kbr_journal_marker_is_foreign(owner, content, len);

	free(content);
	free(path);
	return foreign;
}

static void claim(struct kb_markers *markers, uint64_t token, int64_t usable, int64_t required)
{
	size_t i = 0;

	while (i < markers->claims_count && markers->claims[i].token != token)
		i++;
	if (i == markers->claims_count)
		kb_push(markers->claims, markers->claims_count)->token = token;
	markers->claims[i].usable = MAX(markers->claims[i].usable, usable);
	if (!markers->settled)
		markers->required = MAX(markers->required, required);
}

static void judge_marker(struct kb_markers *markers, size_t i, const struct kb_meta *meta)
{
	uint64_t token = markers->tokens[i];
	struct kb_journal_token sum = kb_journal_token(markers->journal, token);
	bool stale = !meta->announced || (meta->journal && token >> 32 != meta->journal);

	claim(markers, token, stale ? 0 : INT64_MAX, MAX(sum.synced, stale ? sum.end : sum.begun));
	if (!stale) {
		markers->tokens[i] = markers->tokens[markers->count];
		markers->tokens[markers->count++] = token;
	}
	if (markers->settled || markers->problem)
		return;
	markers->problem = kb_journal_problem(markers->journal, token);
	if (markers->problem)
		markers->unrestored = marker_path(markers, token);
}

/* The last round has no receipt yet. Under an older token, such a round may have been cut off. */
static void judge_receipts(struct kb_markers *markers, uint64_t owner)
{
	const struct kb_journal *journal = markers->journal;
	size_t i = journal->tokens_count;
	bool newest = !markers->count;

	while (owner && i--) {
		const struct kb_journal_token *sum = &journal->tokens[i];

		if (sum->owner != owner)
			continue;
		newest &= sum->owned == sum->synced;
		claim(markers, sum->token, newest ? INT64_MAX : sum->owned, sum->owned);
		newest = false;
	}
}

void kb_markers_resolve(struct kb_markers *markers, const char *dir, const char *top,
			uint64_t owner)
{
	struct kb_meta meta;
	size_t i;

	markers->dir = dir;
	kb_meta_read(top, &meta);
	markers->settled = !meta.announced && kb_file_exists(top, KB_CLEAN_FILE);
	markers->journal = kb_journal_get(top, markers->files ? markers->tokens[0] : 0);
	for (i = 0; i < markers->files; i++)
		if (!is_gone(markers, markers->tokens[i]) &&
		    !is_foreign(markers, markers->tokens[i], owner))
			judge_marker(markers, i, &meta);
	judge_receipts(markers, owner);
}

int64_t kb_markers_next_segment(const struct kb_markers *markers, int64_t base)
{
	const struct kb_journal *journal = markers->journal;
	int64_t next = -1;
	size_t i, at;

	for (i = 0; i < markers->count && base < INT64_MAX; i++) {
		at = kb_journal_find(journal, markers->tokens[i], base + 1);
		if (at < journal->count && journal->entries[at].token == markers->tokens[i] &&
		    (next < 0 || journal->entries[at].base < next))
			next = journal->entries[at].base;
	}
	return next;
}

bool kb_markers_is_torn(const struct kb_markers *markers, int64_t offset)
{
	const struct kb_journal *journal = markers->journal;
	size_t i, at;

	for (i = 0; i < markers->count; i++)
		for (at = 0; at < journal->torn_count; at++)
			if (journal->torn[at].token == markers->tokens[i] &&
			    journal->torn[at].first == offset)
				return true;
	return false;
}

void kb_markers_release(struct kb_markers *markers)
{
	kb_journal_put(markers->journal);
	free(markers->tokens);
	free(markers->claims);
	free(markers->problem);
	free(markers->unrestored);
}

/* ---- a segment ---- */

static off_t end_of(const struct kb_journal_entry *entry)
{
	return (off_t)entry->pos + entry->len;
}

static bool file_has(int fd, const struct kb_journal_entry *entry)
{
	uint32_t done, part, crc = 0;
	char buf[65536];

	for (done = 0; done < entry->len; done += part) {
		part = MIN(entry->len - done, sizeof(buf));
		if (kb_read_at(fd, buf, part, (off_t)entry->pos + done) != (ssize_t)part)
			return false;
		crc = kbr_crc32c(crc, buf, part);
	}
	return crc == entry->crc;
}

static void add_lacking(struct kb_overlay *overlay, const struct kb_markers *markers, uint64_t token, int64_t base,
			int fd)
{
	const struct kb_journal *journal = overlay->journal;
	const struct kb_journal_entry *entries = journal->entries;
	size_t first = kb_journal_find(journal, token, base), end = first, count = overlay->count;

	while (end < journal->count && entries[end].token == token && entries[end].base == base)
		end++;
	overlay->entries = kb_realloc(overlay->entries, (count + end - first) * sizeof(*overlay->entries));
	for (; first < end; first++)
		if (!file_has(fd, &entries[first]))
			overlay->entries[count++] = &entries[first];
	/* This comes last, so that the entries were valid while they were compared. */
	if (count > overlay->count && !is_gone(markers, token))
		overlay->count = count;
}

static int by_position(const void *left, const void *right)
{
	const struct kb_journal_entry *const *a = left, *const *b = right;

	return (*a)->pos < (*b)->pos ? -1 : (*a)->pos > (*b)->pos;
}

void kb_overlay_init(struct kb_overlay *overlay, const struct kb_markers *markers, int64_t base, int fd)
{
	const struct kb_journal_entry *entry;
	size_t i, kept = 0;

	*overlay = (struct kb_overlay){ .journal = markers->journal };
	for (i = 0; i < markers->count; i++)
		add_lacking(overlay, markers, markers->tokens[i], base, fd);
	if (markers->count > 1)
		qsort(overlay->entries, overlay->count, sizeof(*overlay->entries), by_position);
	/* Entries that overlap, as after a failed round, have the same bytes there. */
	for (i = 0; i < overlay->count; i++) {
		entry = overlay->entries[i];
		if (end_of(entry) <= overlay->end)
			continue;
		overlay->bytes += (uint64_t)(end_of(entry) - MAX(overlay->end, (off_t)entry->pos));
		overlay->end = end_of(entry);
		overlay->entries[kept++] = entry;
	}
	overlay->count = kept;
}

/* The index of the first entry that ends behind @pos */
static size_t find_entry(const struct kb_overlay *overlay, off_t pos)
{
	size_t lo = 0, hi = overlay->count;

	while (lo < hi) {
		size_t mid = (lo + hi) / 2;

		if (end_of(overlay->entries[mid]) <= pos)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

static ssize_t read_file(struct kb_overlay *overlay, int fd, char *buf, size_t len, off_t pos)
{
	ssize_t got = kb_read_at(fd, buf, len, pos);
	size_t done, part;
	off_t size;

	if (got >= 0 || errno != EIO || !overlay->tolerant)
		return got;
	size = lseek(fd, 0, SEEK_END);
	len = (size_t)MIN((off_t)len, MAX(size - pos, 0));
	for (done = 0; done < len; done += part) {
		part = MIN(len - done, BLOCK - ((size_t)pos + done) % BLOCK);
		if (kb_read_at(fd, buf + done, part, pos + (off_t)done) == (ssize_t)part)
			continue;
		memset(buf + done, 0, part);
		overlay->unreadable = true;
	}
	return (ssize_t)len;
}

ssize_t kb_overlay_read(struct kb_overlay *overlay, int fd, char *buf, size_t len, off_t pos)
{
	ssize_t got = read_file(overlay, fd, buf, len, pos);
	off_t end = MIN(pos + (off_t)len, overlay->end), from, to;
	const struct kb_journal_entry *entry;
	const char *bytes;
	size_t i;

	if (got < 0 || end <= pos)
		return got;
	/* A start would leave a hole between the file's end and an entry. */
	if (pos + got < end) {
		memset(buf + got, 0, (size_t)(end - pos - got));
		got = end - pos;
	}
	for (i = find_entry(overlay, pos); i < overlay->count && overlay->entries[i]->pos < end; i++) {
		entry = overlay->entries[i];
		from = MAX(pos, (off_t)entry->pos);
		to = MIN(end, end_of(entry));
		bytes = kb_journal_bytes(overlay->journal, entry);
		if (bytes)
			memcpy(buf + (from - pos), bytes + (from - entry->pos), (size_t)(to - from));
		else if (errno != ESTALE)
			return -1;
	}
	return got;
}

void kb_overlay_release(struct kb_overlay *overlay)
{
	free(overlay->entries);
}

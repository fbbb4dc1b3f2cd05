// SPDX-License-Identifier: GPL-2.0-or-later
/* Writes the journal's entries to a log's segments, as a start does. No byte changes its place. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "repair/repair.h"

/* As at a start, an entry is at most this much newer than its segment or its marker file. */
#define ENTRY_LAG_S	3600

static time_t time_of(const char *path)
{
	struct stat st;

	return stat(path, &st) ? time(NULL) : st.st_mtime;
}

/* The latest time at which the entries for the segment @path can have arrived */
static time_t arrival_of(const struct kb_logdir *dir, const char *path)
{
	time_t latest = time_of(path);
	size_t i;

	for (i = 0; i < dir->markers.files; i++) {
		char *marker = kb_asprintf("%s/" KBR_JOURNAL_MARKER, dir->path,
					   (unsigned long long)dir->markers.tokens[i]);

		latest = MAX(latest, time_of(marker));
		free(marker);
	}
	return latest + ENTRY_LAG_S;
}

/* Entries that the file seems to have are written, too: after a failed sync only the cache has. */
static void write_entries(struct kb_disk *disk, const struct kb_markers *markers, int64_t base,
			  const char *path, time_t arrival)
{
	struct kb_journal *journal = markers->journal;
	const struct kb_journal_entry *entry, *end = journal->entries + journal->count;
	int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	bool ok = fd >= 0;
	const char *bytes;
	size_t i;

	for (i = 0; i < markers->count; i++) {
		entry = &journal->entries[kb_journal_find(journal, markers->tokens[i], base)];
		for (; ok && entry < end && entry->token == markers->tokens[i] &&
		     entry->base == base; entry++) {
			errno = ENOSPC;
			bytes = kb_journal_bytes(journal, entry);
			ok = bytes && pwrite(fd, bytes, entry->len, entry->pos) == entry->len;
		}
	}
	if (ok && arrival < time(NULL))
		kb_disk_set_time(fd, (struct timespec) { .tv_sec = arrival });
	kb_disk_check(disk, ok && !fsync(fd), "replay the journal to", path);
	if (fd >= 0)
		close(fd);
}

/* The copy has zeros in the place of unreadable blocks. */
static void copy_segment(struct kb_disk *disk, const struct kb_scan *scan, int64_t base)
{
	char name[KB_SEGMENT_NAME_SIZE];
	struct kb_seg seg;
	FILE *out;

	disk->failed = disk->failed || kb_scan_open_segment(scan, base, &seg);
	if (disk->failed)
		return;
	kb_aside_segment(disk, scan, base);
	out = kb_disk_begin(disk, scan->dir.path, KB_FILE_MODE);
	kb_disk_copy(disk, out, &seg, 0, seg.size);
	kb_disk_end_copy(disk, out, scan->dir.path, kb_segment_name(base, name), &seg);
	kb_seg_close(&seg);
}

/** kb_replay_log() - make the files of the segments what @scan has read */
void kb_replay_log(struct kb_disk *disk, const struct kb_scan *scan)
{
	const struct kb_logdir *dir = &scan->dir;
	int64_t base = -1;
	char *path;
	size_t i;

	for (i = 0; i < scan->unreadable_count; i++)
		copy_segment(disk, scan, scan->unreadable[i]);
	while (!disk->failed && (base = kb_markers_next_segment(&dir->markers, base)) >= 0) {
		path = kb_logdir_file(dir, base, ".log");
		if (kb_logdir_has(dir, base, ".log"))
			write_entries(disk, &dir->markers, base, path, arrival_of(dir, path));
		else
			copy_segment(disk, scan, base);
		free(path);
	}
}

/** kb_replay_unmark() - make the log's entries in the journal void */
void kb_replay_unmark(struct kb_disk *disk, const struct kb_scan *scan)
{
	const struct kb_markers *markers = &scan->dir.markers;
	char name[32];
	size_t i;

	for (i = 0; i < markers->files; i++) {
		sprintf(name, KBR_JOURNAL_MARKER, (unsigned long long)markers->tokens[i]);
		kb_disk_remove(disk, scan->dir.path, name);
	}
}

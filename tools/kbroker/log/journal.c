// SPDX-License-Identifier: GPL-2.0-only
/* An index of a broker's journal; see journal.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "codec/crc32c.h"
#include "kbroker.h"
#include "log/dir.h"
#include "log/journal.h"

/* If this many readings each find different damage, the journal is being written. */
#define READINGS_MAX	5

static struct kb_journal *journal_of(struct kbr_journal_reader *reader)
{
	return (struct kb_journal *)((char *)reader - offsetof(struct kb_journal, reader));
}

static ssize_t read_file(struct kbr_journal_reader *reader, unsigned int file, void *buf, size_t len, u32 pos)
{
	ssize_t got = kb_read_at(journal_of(reader)->fd[file], buf, len, pos);

	return got < 0 ? -errno : got;
}

static int add_entry(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	struct kb_journal *journal = journal_of(reader);

	if (journal->count == journal->room) {
		journal->room = journal->room ? journal->room * 2 : 1024;
		journal->entries = kb_realloc(journal->entries, journal->room * sizeof(*journal->entries));
	}
	journal->entries[journal->count++] = (struct kb_journal_entry){
		.token = entry->token, .base = entry->base, .pos = entry->pos, .len = entry->len,
		.crc = kbr_crc32c(0, entry->bytes, entry->len), .file = reader->file,
		.at = reader->pos + (uint32_t)((const char *)entry->bytes - (const char *)reader->buf),
	};
	return 0;
}

static struct kb_journal *open_files(const char *dir)
{
	struct kb_journal *journal = kb_alloc(sizeof(*journal));
	unsigned int i;
	char *path;

	journal->reader = (struct kbr_journal_reader){ .read = read_file, .entry = add_entry };
	journal->dir = kb_strdup(dir);
	journal->users = 1;
	for (i = 0; i < 2; i++) {
		path = kb_asprintf("%s/" KBR_JOURNAL_PREFIX "%u", dir, i);
		journal->fd[i] = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		if (journal->fd[i] < 0 && errno != ENOENT)
			journal->error = errno;
		free(path);
	}
	return journal;
}

void kb_journal_put(struct kb_journal *journal)
{
	unsigned int i;

	if (!journal || --journal->users)
		return;
	for (i = 0; i < 2; i++)
		if (journal->fd[i] >= 0)
			close(journal->fd[i]);
	free(journal->reader.buf);
	free(journal->entries);
	free(journal->dir);
	free(journal);
}

static bool same_headers(const struct kbr_journal_reader *a, const struct kbr_journal_reader *b)
{
	return !memcmp(a->header, b->header, sizeof(a->header));
}

/*
 * A broker that adds rounds or begins a lap during a reading makes holes appear. The next reading
 * finds a round in each of these places, or another header. So only damage that stays is real.
 */
struct kb_journal *kb_journal_load(const char *dir)
{
	struct kbr_journal_reader before = { 0 }, *reader;
	struct kb_journal *journal;
	int readings;

	for (readings = 1; ; readings++) {
		journal = open_files(dir);
		reader = &journal->reader;
		reader->buf = kb_alloc(KBR_JOURNAL_ROUND_MAX);
		journal->error = -kbr_journal_read(reader) ?: journal->error;
		if (journal->error || !reader->damaged ||
		    (before.damaged && same_headers(&before, reader) &&
		     !memcmp(before.hole, reader->hole, sizeof(before.hole))))
			return journal;
		if (readings == READINGS_MAX)
			break;
		before = *reader;
		kb_journal_put(journal);
	}
	reader->damaged = false;
	memset(reader->hole, 0, sizeof(reader->hole));
	return journal;
}

static bool restores(const struct kb_journal *journal, uint64_t token)
{
	return !journal->error && !journal->reader.damaged && token >> 32 == journal->reader.id;
}

/* Has a broker created or reused a file since @journal was read? */
static bool is_outdated(const struct kb_journal *journal)
{
	struct kb_journal *now = open_files(journal->dir);
	bool outdated = !kbr_journal_read_headers(&now->reader) && !same_headers(&now->reader, &journal->reader);

	kb_journal_put(now);
	return outdated;
}

static int by_place(const void *left, const void *right)
{
	const struct kb_journal_entry *a = left, *b = right;

	if (a->token != b->token)
		return a->token < b->token ? -1 : 1;
	if (a->base != b->base)
		return a->base < b->base ? -1 : 1;
	return a->pos < b->pos ? -1 : a->pos > b->pos;
}

/* The entries that a running broker adds later do not matter: a reader of its segments gets these bytes, too. */
struct kb_journal *kb_journal_get(const char *dir, uint64_t token)
{
	static struct kb_journal *last;

	if (!last || strcmp(last->dir, dir) || (!restores(last, token) && is_outdated(last))) {
		kb_journal_put(last);
		last = kb_journal_load(dir);
		if (last->count)
			qsort(last->entries, last->count, sizeof(*last->entries), by_place);
	}
	last->users++;
	return last;
}

char *kb_journal_problem(const struct kb_journal *journal, uint64_t token)
{
	bool files = journal->fd[0] >= 0 || journal->fd[1] >= 0;
	bool other = journal->reader.id && token >> 32 != journal->reader.id;

	if (restores(journal, token))
		return NULL;
	if (journal->error)
		return kb_asprintf("its journal in %s cannot be read (%s)", journal->dir, strerror(journal->error));
	return kb_asprintf("its journal in %s is %s", journal->dir, files && !other ? "damaged" : "missing");
}

size_t kb_journal_find(const struct kb_journal *journal, uint64_t token, int64_t base)
{
	const struct kb_journal_entry key = { .token = token, .base = base };
	size_t lo = 0, hi = journal->count;

	while (lo < hi) {
		size_t mid = (lo + hi) / 2;

		if (by_place(&journal->entries[mid], &key) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

const char *kb_journal_bytes(struct kb_journal *journal, const struct kb_journal_entry *entry)
{
	char *buf = journal->reader.buf;
	ssize_t got;

	if (journal->buffered == entry)
		return buf;
	journal->buffered = NULL;
	got = kb_read_at(journal->fd[entry->file], buf, entry->len, entry->at);
	if (got < 0)
		return NULL;
	if (got < (ssize_t)entry->len || kbr_crc32c(0, buf, entry->len) != entry->crc) {
		errno = ESTALE;
		return NULL;
	}
	journal->buffered = entry;
	return buf;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* An index of a broker's journal; see journal.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "codec/crc32c.h"
#include "kbroker.h"
#include "log/array.h"
#include "log/dir.h"
#include "log/journal.h"
#include "log/meta.h"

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

/* The index at which @token is or belongs */
static size_t find_token(const struct kb_journal *journal, uint64_t token)
{
	size_t lo = 0, hi = journal->tokens_count;

	while (lo < hi) {
		size_t mid = (lo + hi) / 2;

		if (journal->tokens[mid].token < token)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

struct kb_journal_token kb_journal_token(const struct kb_journal *journal, uint64_t token)
{
	size_t at = find_token(journal, token);

	if (at < journal->tokens_count && journal->tokens[at].token == token)
		return journal->tokens[at];
	return (struct kb_journal_token){ .token = token, .begun = -1 };
}

static struct kb_journal_token *note_token(struct kb_journal *journal, uint64_t token)
{
	size_t at = find_token(journal, token), later = journal->tokens_count - at;
	struct kb_journal_token *sum;

	if (!later || journal->tokens[at].token != token) {
		sum = kb_push(journal->tokens, journal->tokens_count) - later;
		memmove(sum + 1, sum, later * sizeof(*sum));
		*sum = (struct kb_journal_token){ .token = token, .begun = -1 };
	}
	journal->tokens[at].gaps = journal->reader.gaps;
	return &journal->tokens[at];
}

static struct kb_journal_round *note_round(struct kb_journal *journal)
{
	const struct kbr_journal_reader *reader = &journal->reader;
	struct kb_journal_round *round = NULL;

	if (journal->rounds_count)
		round = &journal->rounds[journal->rounds_count - 1];
	if (round && round->file == reader->file && round->pos == reader->pos)
		return round;
	round = kb_push(journal->rounds, journal->rounds_count);
	*round = (struct kb_journal_round){
		.file = reader->file, .pos = reader->pos,
		.len = (uint32_t)kb_be((const char *)reader->buf + 4, 4),
		.entry = journal->count, .receipt = journal->receipts_count,
	};
	return round;
}

static struct kb_journal_entry index_entry(const struct kbr_journal_reader *reader,
					   const struct kbr_journal_entry *entry)
{
	const char *bytes = entry->bytes;
	struct kb_journal_entry place = {
		.token = entry->token, .base = entry->base, .pos = entry->pos, .len = entry->len,
		.first = kbr_journal_entry_offset(entry), .crc = kbr_crc32c(0, bytes, entry->len),
		.file = reader->file, .at = reader->pos + (uint32_t)(bytes - (char *)reader->buf),
	};
	struct kbr_batch batch;
	uint32_t at = 0;

	while (at < entry->len && !kbr_batch_decode(&batch, bytes + at, entry->len - at)) {
		place.end = kbr_batch_last_offset(&batch) + 1;
		at += batch.size;
	}
	return place;
}

static int add_entry(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	struct kb_journal *journal = journal_of(reader);
	struct kb_journal_token *sum = note_token(journal, entry->token);
	struct kb_journal_entry place = index_entry(reader, entry);

	note_round(journal)->entries++;
	sum->begun = MAX(sum->begun, place.first);
	sum->end = MAX(sum->end, place.end);
	*kb_push(journal->entries, journal->count) = place;
	return 0;
}

static int add_receipt(struct kbr_journal_reader *reader, const struct kbr_journal_receipt *receipt)
{
	struct kb_journal *journal = journal_of(reader);
	struct kb_journal_token *sum = note_token(journal, receipt->token);

	note_round(journal)->receipts++;
	sum->synced = MAX(sum->synced, receipt->end);
	if (receipt->owner) {
		sum->owner = receipt->owner;
		sum->owned = MAX(sum->owned, receipt->end);
	}
	*kb_push(journal->receipts, journal->receipts_count) = *receipt;
	return 0;
}

static int add_torn(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	struct kb_journal *journal = journal_of(reader);

	*kb_push(journal->torn, journal->torn_count) = index_entry(reader, entry);
	return 0;
}

/* Behind the first bad round of a file, the others are known by the lap's salt. */
static void read_torn(struct kb_journal *journal, unsigned int file)
{
	struct kbr_journal_reader *reader = &journal->reader;
	const struct kbr_journal_header *header = &reader->header[file];
	const struct kb_journal_round *rounds = journal->rounds;
	uint32_t first = reader->hole[file] ?: reader->torn[file], pos = first;
	char head[KBR_JOURNAL_ROUND_LEN];
	size_t at = 0;

	reader->entry = add_torn;
	for (; pos && pos < KBR_JOURNAL_FILE_MAX; pos += header->block) {
		while (at < journal->rounds_count &&
		       (rounds[at].file != file || rounds[at].pos + rounds[at].len <= pos))
			at++;
		if (at < journal->rounds_count && rounds[at].pos <= pos)
			continue;
		if (read_file(reader, file, head, sizeof(head), pos) != sizeof(head))
			break;
		if (pos == first || (uint64_t)kb_be(head + 8, 8) == header->salt)
			kbr_journal_read_damaged(reader, file, pos);
	}
}

bool kb_journal_exists(const struct kb_journal *journal)
{
	return journal->fd[0] >= 0 || journal->fd[1] >= 0 || journal->error;
}

static bool is_blind(const struct kb_journal *journal)
{
	char *pattern, *to;
	struct kb_meta meta;
	const char *from;
	glob_t found;
	bool blind;

	kb_meta_read(journal->dir, &meta);
	if (kb_journal_exists(journal) || !meta.journal || meta.cluster[0] ||
	    kb_file_exists(journal->dir, KB_CLEAN_FILE))
		return false;
	pattern = kb_alloc(2 * strlen(journal->dir) + 32);
	for (from = journal->dir, to = pattern; *from; *to++ = *from++)
		if (strchr("\\*?[", *from))
			*to++ = '\\';
	sprintf(to, "/*/" KBR_JOURNAL_PREFIX "%08x*", meta.journal);
	blind = glob(pattern, GLOB_NOSORT, NULL, &found) == GLOB_NOMATCH;
	globfree(&found);
	free(pattern);
	return blind;
}

static struct kb_journal *open_files(const char *dir)
{
	struct kb_journal *journal = kb_alloc(sizeof(*journal));
	unsigned int i;
	char *path;

	journal->reader = (struct kbr_journal_reader){ .read = read_file, .entry = add_entry };
	journal->reader.receipt = add_receipt;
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
	free(journal->torn);
	free(journal->rounds);
	free(journal->receipts);
	free(journal->tokens);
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
	size_t i;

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
	reader->gaps = 0;
	for (i = 0; i < journal->tokens_count; i++)
		journal->tokens[i].gaps = 0;
	memset(reader->hole, 0, sizeof(reader->hole));
	return journal;
}

static bool restores(const struct kb_journal *journal, uint64_t token)
{
	return !journal->error && token >> 32 == journal->reader.id &&
	       kb_journal_token(journal, token).gaps == journal->reader.gaps;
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

	if (!last || strcmp(last->dir, dir) ||
	    (token && !restores(last, token) && is_outdated(last))) {
		kb_journal_put(last);
		last = kb_journal_load(dir);
		last->blind = is_blind(last);
		read_torn(last, 0);
		read_torn(last, 1);
		if (last->count)
			qsort(last->entries, last->count, sizeof(*last->entries), by_place);
	}
	last->users++;
	return last;
}

char *kb_journal_problem(const struct kb_journal *journal, uint64_t token)
{
	bool files = kb_journal_exists(journal);
	bool other = journal->reader.id && token >> 32 != journal->reader.id;

	if (restores(journal, token))
		return NULL;
	if (journal->error)
		return kb_asprintf("its journal in %s cannot be read (%s)", journal->dir, strerror(journal->error));
	return kb_asprintf("its journal in %s is %s", journal->dir, files && !other ? "corrupt" :
			   "missing");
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

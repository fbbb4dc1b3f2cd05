/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An index of a broker's journal. The bytes of the entries stay in the files, which a running
 * broker may overwrite at any time.
 */
#ifndef KBROKER_TOOL_LOG_JOURNAL_H
#define KBROKER_TOOL_LOG_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "codec/journal.h"

struct kb_json;

/**
 * struct kb_journal_entry - the place of some bytes of a segment
 * @token: identifies the log; a marker file in the log's directory is named after this number
 * @base: first offset of the segment
 * @first: first offset of the batches in the bytes
 * @end: offset behind these
 * @pos: position of the bytes in the segment
 * @len: their number
 * @crc: their CRC-32C
 * @file: the journal's file that has them
 * @at: their position there
 */
struct kb_journal_entry {
	uint64_t token;
	int64_t base;
	int64_t first;
	int64_t end;
	uint32_t pos;
	uint32_t len;
	uint32_t crc;
	uint32_t file : 1;
	uint32_t at : 31;
};

/**
 * struct kb_journal_round - a round with a right checksum
 * @file: the journal's file that has it
 * @pos: its position there
 * @len: its length
 * @entry: index of its first entry, until kb_journal_get() sorts these
 * @entries: number of its entries
 * @receipt: index of its first receipt
 * @receipts: number of its receipts
 */
struct kb_journal_round {
	unsigned int file;
	uint32_t pos;
	uint32_t len;
	size_t entry;
	size_t entries;
	size_t receipt;
	size_t receipts;
};

/**
 * struct kb_journal_token - the sum of the entries and receipts with one token
 * @token: the token
 * @owner: the log that its receipts name, or 0
 * @owned: the highest offset in the receipts that name it
 * @synced: the highest offset in any receipt
 * @begun: the first offset of its last entry, or -1
 * @end: the offset behind that entry
 * @gaps: kbr_journal_reader.gaps at its last entry or receipt
 */
struct kb_journal_token {
	uint64_t token;
	uint64_t owner;
	int64_t owned;
	int64_t synced;
	int64_t begun;
	int64_t end;
	uint32_t gaps;
};

/**
 * struct kb_journal - the journal's two files, as they were when they were read
 * @reader: holds the files' headers and the result of validating the journal
 * @dir: the broker's directory
 * @fd: the files; -1: missing
 * @error: errno if a file could not be read
 * @entries: all valid journal entries, oldest first; sorted by token, segment and position after kb_journal_get()
 * @count: number of @entries
 * @torn: the apparent entries of rounds with a wrong checksum, which must never be replayed
 * @torn_count: number of @torn
 * @rounds: the other rounds, oldest first
 * @rounds_count: number of @rounds
 * @receipts: their receipts
 * @receipts_count: number of @receipts
 * @tokens: sorted
 * @tokens_count: number of @tokens
 * @blind: meta.properties names a journal that is missing with all its marker files
 * @buffered: the entry whose bytes are in the buffer of @reader, or NULL
 * @users: reference count
 */
struct kb_journal {
	struct kbr_journal_reader reader;
	char *dir;
	int fd[2];
	int error;
	struct kb_journal_entry *entries;
	size_t count;
	struct kb_journal_entry *torn;
	size_t torn_count;
	struct kb_journal_round *rounds;
	size_t rounds_count;
	struct kbr_journal_receipt *receipts;
	size_t receipts_count;
	struct kb_journal_token *tokens;
	size_t tokens_count;
	bool blind;
	const struct kb_journal_entry *buffered;
	unsigned int users;
};

/** kb_journal_load() - read the journal in @dir, which may be missing or damaged; kb_journal_put() the result */
struct kb_journal *kb_journal_load(const char *dir);
/**
 * kb_journal_get() - like kb_journal_load(), but with sorted entries, and cached between calls
 *
 * The journal is read again if the cached copy is outdated and cannot restore the log that @token identifies.
 */
struct kb_journal *kb_journal_get(const char *dir, uint64_t token);
void kb_journal_put(struct kb_journal *journal);

/** kb_journal_exists() - is at least one of its files there? */
bool kb_journal_exists(const struct kb_journal *journal);
/** kb_journal_token() - sum up what @journal says of @token */
struct kb_journal_token kb_journal_token(const struct kb_journal *journal, uint64_t token);
/** kb_journal_problem() - why the end of the log with @token is unknown, to be freed; or NULL */
char *kb_journal_problem(const struct kb_journal *journal, uint64_t token);
/** kb_journal_find() - binary search for the first journal entry at or after segment @base of the log @token */
size_t kb_journal_find(const struct kb_journal *journal, uint64_t token, int64_t base);
/**
 * kb_journal_bytes() - the bytes of @entry, until the next call
 *
 * Return: NULL with errno set. ESTALE: the broker has reused that part of the journal, so the segment has the bytes.
 */
const char *kb_journal_bytes(struct kb_journal *journal, const struct kb_journal_entry *entry);

/* dump_journal.c */
int kb_journal_dump(const char *path, unsigned int file, struct kb_json *js);

#endif /* KBROKER_TOOL_LOG_JOURNAL_H */

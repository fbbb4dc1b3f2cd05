/* SPDX-License-Identifier: GPL-2.0-only */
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
 * @pos: position of the bytes in the segment
 * @len: their number
 * @crc: their CRC-32C
 * @file: the journal's file that has them
 * @at: their position there
 */
struct kb_journal_entry {
	uint64_t token;
	int64_t base;
	uint32_t pos;
	uint32_t len;
	uint32_t crc;
	uint32_t file : 1;
	uint32_t at : 31;
};

/**
 * struct kb_journal - the journal's two files, as they were when they were read
 * @reader: holds the files' headers and the result of validating the journal
 * @dir: the broker's directory
 * @fd: the files; -1: missing
 * @error: errno if a file could not be read
 * @entries: all valid journal entries, oldest first; sorted by token, segment and position after kb_journal_get()
 * @count: number of @entries
 * @room: capacity of @entries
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
	size_t room;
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

/** kb_journal_problem() - why @journal cannot restore the log with @token, to be freed; NULL if it can */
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

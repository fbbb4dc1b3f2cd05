/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The format of a broker's journal, which Documentation/disk-format.rst describes. The module
 * and the command read it with the same code.
 */
#ifndef _KBR_CODEC_JOURNAL_H
#define _KBR_CODEC_JOURNAL_H

#include <linux/types.h>

/* The journal's files are this prefix and 0 or 1; a log's marker is the prefix and its token. */
#define KBR_JOURNAL_PREFIX	"journal."
#define KBR_JOURNAL_MARKER	KBR_JOURNAL_PREFIX "%016llx"

#define KBR_JOURNAL_HEADER_LEN	32
#define KBR_JOURNAL_ROUND_LEN	20
#define KBR_JOURNAL_ENTRY_LEN	24
#define KBR_JOURNAL_BLOCK_MIN	4096U
#define KBR_JOURNAL_BLOCK_MAX	65536U
#define KBR_JOURNAL_ROUND_MAX	(2U << 20)
#define KBR_JOURNAL_FILE_MAX	(128U << 20)

/**
 * struct kbr_journal_header - the beginning of a file
 * @id: identifies the journal, and is the upper half of its tokens; 0: the header is not valid
 * @block: rounds begin at multiples of this size
 * @lap: number of this use of the file
 * @salt: the rounds of this lap repeat it
 */
struct kbr_journal_header {
	u32 id;
	u32 block;
	u64 lap;
	u64 salt;
};

/**
 * struct kbr_journal_entry - bytes of a segment
 * @token: names the log's marker
 * @base: first offset of the segment
 * @pos: position of the bytes in its file
 * @len: their number
 * @bytes: the bytes
 */
struct kbr_journal_entry {
	u64 token;
	s64 base;
	u32 pos;
	u32 len;
	const void *bytes;
};

/**
 * struct kbr_journal_reader - reads the two files
 * @read: reads from file 0 or 1. Returns bytes, which are fewer only at its end, 0 for a missing file, or -errno
 * @entry: takes an entry, whose bytes are valid during the call. Returns 0, or -errno to end the reading
 * @buf: KBR_JOURNAL_ROUND_MAX bytes
 * @file: out: the file of the round in @buf
 * @pos: out: its position
 * @header: out: those of the files
 * @hole: out: for each file, the first position that lacks a valid round and must have one; or 0
 * @id: out: the id of the journal; 0: no header is valid
 * @damaged: out: rounds may be missing that had been synced
 */
struct kbr_journal_reader {
	ssize_t (*read)(struct kbr_journal_reader *reader, unsigned int file, void *buf, size_t len, u32 pos);
	int (*entry)(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry);
	void *buf;
	unsigned int file;
	u32 pos;
	struct kbr_journal_header header[2];
	u32 hole[2];
	u32 id;
	bool damaged;
};

/** kbr_journal_marker_parse() - the token in the name of a marker; 0 for any other name */
u64 kbr_journal_marker_parse(const char *name);
/** kbr_journal_header_encode() - fill KBR_JOURNAL_HEADER_LEN bytes */
void kbr_journal_header_encode(const struct kbr_journal_header *header, void *buf);
/** kbr_journal_entry_encode() - fill the KBR_JOURNAL_ENTRY_LEN bytes in front of the entry's own */
void kbr_journal_entry_encode(const struct kbr_journal_entry *entry, void *buf);
/**
 * kbr_journal_round_seal() - fill the first KBR_JOURNAL_ROUND_LEN of a round's @len bytes
 * @previous: position at which the lap before ended
 */
void kbr_journal_round_seal(void *buf, u32 len, u64 salt, u32 previous);

/** kbr_journal_read_headers() - fill @reader->header. Return: 0, or an error of the callback. */
int kbr_journal_read_headers(struct kbr_journal_reader *reader);
/**
 * kbr_journal_read_lap() - pass the entries of a lap that is known to end at @end to @reader->entry
 *
 * Return: 0; -EBADMSG a round before @end is not valid; an error of a callback.
 */
int kbr_journal_read_lap(struct kbr_journal_reader *reader, const struct kbr_journal_header *header, u32 end);
/**
 * kbr_journal_read() - pass the entries of all valid rounds to @reader->entry, oldest first
 *
 * Return: 0, also if the journal is damaged or missing; an error of a callback.
 */
int kbr_journal_read(struct kbr_journal_reader *reader);

#endif /* _KBR_CODEC_JOURNAL_H */

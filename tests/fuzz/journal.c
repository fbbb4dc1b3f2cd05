// SPDX-License-Identifier: GPL-2.0-only
/*
 * The two files of a journal. The input has the beginnings of their blocks in turn, each with a byte for its length
 * in front; the rest of a block is zeros. If the first byte is odd, all checksums are made right.
 */
#include <string.h>

#include "codec/crc32c.h"
#include "codec/journal.h"
#include "fuzz.h"

#define BLOCK	KBR_JOURNAL_BLOCK_MIN
#define BLOCKS	20

static u8 files[2][BLOCKS * BLOCK];
static u32 sizes[2];
/* For each file: the position behind its last entry, and the number of its entries */
static u32 ends[2], counts[2];

static ssize_t read_file(struct kbr_journal_reader *reader, unsigned int file, void *buf, size_t len, u32 pos)
{
	(void)reader;
	FUZZ_HOLDS(file < 2 && len <= KBR_JOURNAL_ROUND_MAX);
	if (pos >= sizes[file])
		return 0;
	len = len < sizes[file] - pos ? len : sizes[file] - pos;
	memcpy(buf, files[file] + pos, len);
	return len;
}

/* An entry lies within its file, behind the one before, and fits into a segment. */
static int take_entry(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	u64 at = reader->pos + ((const u8 *)entry->bytes - (const u8 *)reader->buf);
	unsigned int file = reader->file;

	FUZZ_HOLDS(at > ends[file] && at + entry->len <= sizes[file]);
	FUZZ_HOLDS(!memcmp(entry->bytes, files[file] + at, entry->len));
	FUZZ_HOLDS(entry->base >= 0 && (u64)entry->pos + entry->len <= INT32_MAX);
	FUZZ_HOLDS(reader->header[file].id && reader->pos % reader->header[file].block == 0);
	ends[file] = at + entry->len;
	counts[file]++;
	return 0;
}

/* The last block comes first, since a round may cover later ones. */
static void seal(u8 *file, u32 size)
{
	u32 pos, len, crc;
	u8 *at;

	for (pos = size; pos;) {
		pos -= BLOCK;
		at = file + pos;
		len = pos ? (u32)at[4] << 24 | at[5] << 16 | at[6] << 8 | at[7] : KBR_JOURNAL_HEADER_LEN;
		if (len < sizeof(crc) || len > size - pos)
			continue;
		crc = kbr_crc32c(0, at + sizeof(crc), len - sizeof(crc));
		memcpy(at, (u8[]) { crc >> 24, crc >> 16, crc >> 8, crc }, sizeof(crc));
	}
}

static void make_files(const u8 *data, size_t size)
{
	unsigned int n, file;
	size_t at, len;

	memset(sizes, 0, sizeof(sizes));
	for (at = 1, n = 0; at < size && n < 2 * BLOCKS; at += 1 + len, n++) {
		file = n % 2;
		len = data[at] < size - at ? data[at] : size - at - 1;
		memset(files[file] + sizes[file], 0, BLOCK);
		memcpy(files[file] + sizes[file], data + at + 1, len);
		sizes[file] += BLOCK;
	}
	for (file = 0; file < 2 && size && data[0] % 2; file++)
		seal(files[file], sizes[file]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static u8 buf[KBR_JOURNAL_ROUND_MAX];
	struct kbr_journal_reader reader = { .read = read_file, .entry = take_entry, .buf = buf };
	unsigned int file;
	u32 count, end;

	make_files(data, size);
	memset(ends, 0, sizeof(ends));
	memset(counts, 0, sizeof(counts));
	FUZZ_HOLDS(!kbr_journal_read(&reader));
	if (reader.damaged)
		return 0;
	/* The repair of a log gets the same entries from a journal that a start accepts. */
	for (file = 0; file < 2; file++) {
		FUZZ_HOLDS(reader.id && reader.header[file].id == reader.id && !reader.hole[file]);
		count = counts[file];
		end = ends[file];
		counts[file] = 0;
		ends[file] = 0;
		FUZZ_HOLDS(!kbr_journal_read_lap(&reader, &reader.header[file], end) && counts[file] == count);
	}
	return 0;
}

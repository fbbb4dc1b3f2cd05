// SPDX-License-Identifier: GPL-2.0-only
/* The journal's format: its bytes, the order of its entries, and which faults count as damage. */
#include <errno.h>
#include <string.h>

#include "codec/crc32c.h"
#include "codec/journal.h"
#include "tap.h"

#define BLOCK	KBR_JOURNAL_BLOCK_MIN
#define BLOCKS	8
#define ID	0x11223344
#define TOKEN	0x1122334400000007ull
#define FIRST	(KBR_JOURNAL_ROUND_LEN + KBR_JOURNAL_ENTRY_LEN)

static u8 files[2][BLOCKS * BLOCK];
static u32 sizes[2];
static struct kbr_journal_header headers[2];
static struct kbr_journal_reader reader;
/* The first byte of each entry that was passed on */
static char seen[16];
/* The callback with this number fails; 0: none does */
static int failing;
/* The disk cannot read this block of file 0; -1: it reads all */
static int unreadable = -1;
/* What each lap adds to the salt; with 1, neither header follows from the other, as in 0.4.0 */
static u64 step = 1;

static ssize_t read_file(struct kbr_journal_reader *from, unsigned int file, void *buf, size_t len, u32 pos)
{
	(void)from;
	if (failing && !--failing)
		return -ENOMEM;
	if (!file && (int)(pos / BLOCK) == unreadable)
		return -EIO;
	if (pos >= sizes[file])
		return 0;
	len = len < sizes[file] - pos ? len : sizes[file] - pos;
	memcpy(buf, files[file] + pos, len);
	return len;
}

static int take_entry(struct kbr_journal_reader *from, const struct kbr_journal_entry *entry)
{
	const u8 *bytes = entry->bytes;

	if (failing && !--failing)
		return -ENOMEM;
	expect(entry->token == TOKEN && entry->base == 1LL << 40 && entry->pos == 0x01020304);
	expect(!memcmp(bytes, files[from->file] + from->pos + (bytes - (u8 *)from->buf), entry->len));
	seen[strlen(seen)] = *bytes;
	return 0;
}

static void put_header(u64 lap, u32 id, u32 block)
{
	headers[lap % 2] = (struct kbr_journal_header) { id, block, lap, 0xa0b0c0d0e0f00000 };
	headers[lap % 2].salt += lap * step;
	kbr_journal_header_encode(&headers[lap % 2], files[lap % 2]);
}

/* A round with an entry for each of the @letters, which has @len times that letter */
static void put_round(u64 lap, u32 block, const char *letters, u32 len, u32 previous)
{
	const struct kbr_journal_entry entry = { TOKEN, 1LL << 40, 0x01020304, len, NULL };
	u8 *round = files[lap % 2] + block * BLOCK, *at = round + KBR_JOURNAL_ROUND_LEN;

	for (; *letters; letters++, at += KBR_JOURNAL_ENTRY_LEN + len) {
		kbr_journal_entry_encode(&entry, at);
		memset(at + KBR_JOURNAL_ENTRY_LEN, *letters, len);
	}
	kbr_journal_round_seal(round, at - round, headers[lap % 2].salt, previous);
}

/* Lap 5 has rounds in the blocks 1, 2 to 3, and 4. Lap 6 has them in 1 and 2. */
static void put_journal(void)
{
	static u8 buf[KBR_JOURNAL_ROUND_MAX];

	memset(files, 0, sizeof(files));
	sizes[0] = sizeof(files[0]);
	sizes[1] = sizeof(files[1]);
	put_header(5, ID, BLOCK);
	put_round(5, 1, "ab", 100, 0);
	put_round(5, 2, "c", BLOCK, 0);
	put_round(5, 4, "d", BLOCK - FIRST, 0);
	put_header(6, ID, BLOCK);
	put_round(6, 1, "e", 1, 5 * BLOCK);
	put_round(6, 2, "f", 100, 5 * BLOCK);
	reader = (struct kbr_journal_reader) { .read = read_file, .entry = take_entry, .buf = buf };
	memset(seen, 0, sizeof(seen));
}

/* Read the journal, and put a sound one in its place. The holes are in blocks. */
static void expect_read(const char *what, const char *entries, bool damaged, u32 older_hole, u32 newer_hole)
{
	tap_context("%s", what);
	expect_eq(kbr_journal_read(&reader), 0);
	expect_bytes(seen, strlen(seen), entries, strlen(entries));
	expect_eq(reader.damaged, damaged);
	expect_eq(reader.hole[1], older_hole * BLOCK);
	expect_eq(reader.hole[0], newer_hole * BLOCK);
	expect_eq(reader.id, *entries ? ID : 0);
	put_journal();
}

static u32 be32_at(const u8 *at)
{
	return (u32)at[0] << 24 | at[1] << 16 | at[2] << 8 | at[3];
}

static void journal_bytes(void)
{
	static const char header[] = "KBJ1\x11\x22\x33\x44\0\0\x10\0\0\0\0\0\0\0\0\x06\xa0\xb0\xc0\xd0\xe0\xf0\0\x06";
	static const char round[] = "\0\0\0\x2d\xa0\xb0\xc0\xd0\xe0\xf0\0\x06\0\0\x50\0";
	static const char entry[] = "\x11\x22\x33\x44\0\0\0\x07\0\0\x01\0\0\0\0\0\x01\x02\x03\x04\0\0\0\001e";

	put_journal();
	expect_bytes(files[0] + 4, KBR_JOURNAL_HEADER_LEN - 4, header, sizeof(header) - 1);
	expect_eq(be32_at(files[0]), kbr_crc32c(0, header, sizeof(header) - 1));
	expect_bytes(files[0] + BLOCK + 4, KBR_JOURNAL_ROUND_LEN - 4, round, sizeof(round) - 1);
	expect_bytes(files[0] + BLOCK + KBR_JOURNAL_ROUND_LEN, KBR_JOURNAL_ENTRY_LEN + 1, entry, sizeof(entry) - 1);
	expect_eq(be32_at(files[0] + BLOCK), kbr_crc32c(0, files[0] + BLOCK + 4, FIRST + 1 - 4));
}

static void journal_markers(void)
{
	static const char *const others[] = {
		"", "journal.", "journal.0", "journal.112233440000007", "journal.11223344000000007",
		"journal.112233440000000A", "journal.112233440000000g", "Journal.1122334400000007",
	};
	unsigned int i;

	expect(kbr_journal_marker_parse("journal.1122334400000007") == TOKEN);
	expect(kbr_journal_marker_parse("journal.fedcba9876543210") == 0xfedcba9876543210);
	for (i = 0; i < sizeof(others) / sizeof(*others); i++) {
		tap_context("%s", others[i]);
		expect_eq(kbr_journal_marker_parse(others[i]), 0);
	}
}

static void journal_sound(void)
{
	put_journal();
	expect_read("two laps", "abcdef", false, 0, 0);
	put_header(7, ID, BLOCK);
	expect_read("a spare file with the rounds of an earlier lap", "ef", false, 0, 0);
	files[0][2 * BLOCK + FIRST] ^= 1;
	expect_read("a torn last round", "abcde", false, 0, 0);
	sizes[0] = 4 * BLOCK;
	expect_read("one block behind the last round", "abcdef", false, 0, 0);
	sizes[0] = BLOCK;
	expect_read("a file that has only its header", "abcd", false, 0, 0);
	put_round(5, 5, "x", 10, 0);
	expect_read("a failed round that has reached the disk", "abcdxef", false, 0, 0);
	memset(files[0] + 2 * BLOCK + 4, 0xff, 4);
	expect_read("a length beyond the buffer", "abcde", false, 0, 0);
	memset(files[0] + 2 * BLOCK + 4, 0, 4);
	expect_read("a length of 0", "abcde", false, 0, 0);
}

static void journal_holes(void)
{
	put_journal();
	files[1][3 * BLOCK] ^= 1;
	expect_read("a round within the older lap", "abdef", true, 2, 0);
	files[0][BLOCK + FIRST] ^= 1;
	expect_read("a round within the newer lap", "abcdf", true, 0, 1);
	files[1][5 * BLOCK - 1] ^= 1;
	expect_read("the last round of the older lap", "abcef", true, 4, 0);
	sizes[1] = 2 * BLOCK;
	expect_read("a short file", "abef", true, 2, 0);
	sizes[0] = 2 * BLOCK;
	expect_read("a file that ends with a round", "abcde", true, 0, 2);
	sizes[0] = 2 * BLOCK + FIRST + 99;
	expect_read("a file that ends in a round", "abcde", true, 0, 2);
	sizes[0] = BLOCK + FIRST;
	expect_read("a file that ends in its first round", "abcd", true, 0, 1);
}

static void journal_headers(void)
{
	static const u32 blocks[] = { 0, BLOCK / 2, 3 * BLOCK, 2 * KBR_JOURNAL_BLOCK_MAX };
	unsigned int i;

	put_journal();
	for (i = 0; i < KBR_JOURNAL_HEADER_LEN; i++) {
		files[0][i] ^= 0x10;
		expect_read("a bit of the header", "abcd", true, 0, 0);
	}
	for (i = 0; i < sizeof(blocks) / sizeof(*blocks); i++) {
		put_header(6, ID, blocks[i]);
		expect_read("a block size", "abcd", true, 0, 0);
	}
	sizes[0] = 0;
	expect_read("a missing file", "abcd", true, 0, 0);
	sizes[0] = 0;
	sizes[1] = 0;
	expect_read("no files", "", true, 0, 0);
	memcpy(files[0], files[1], sizeof(files[0]));
	expect_read("a lap in the wrong file", "abcd", true, 0, 0);
	put_header(8, ID, BLOCK);
	expect_read("laps that do not follow each other", "abcd", true, 0, 0);
	put_header(5, ID + 1, BLOCK);
	expect_read("the file of another journal", "abcdef", true, 0, 0);
}

static void journal_derived_headers(void)
{
	unsigned int i;

	step = KBR_JOURNAL_SALT_STEP;
	put_journal();
	for (i = 0; i < 2 * KBR_JOURNAL_HEADER_LEN; i++) {
		files[i % 2][i / 2] ^= 0x10;
		expect_read("a bit of a header", "abcdef", false, 0, 0);
	}
	put_header(7, ID, BLOCK);
	files[1][0] ^= 1;
	expect_read("a spare file is taken for its earlier lap", "abcdef", false, 0, 0);
	sizes[0] = BLOCK;
	files[0][0] ^= 1;
	expect_read("a file without rounds", "abcd", false, 0, 0);
	sizes[0] = BLOCK - 1;
	expect_read("a file that ends in its first block", "abcd", true, 0, 1);
	memset(files[0], 0, sizeof(files[0]));
	expect_read("a file of zeros", "abcd", true, 0, 0);
	unreadable = 0;
	expect_read("an unreadable header", "abcdef", false, 0, 0);
	unreadable = 1;
	expect_read("an unreadable round", "abcdf", true, 0, 1);
	unreadable = 3;
	expect_read("an unreadable block behind the last round", "abcdef", true, 0, 3);
	unreadable = 4;
	expect_read("an unreadable block further on", "abcdef", false, 0, 0);
	unreadable = -1;
	step = 1;
}

static int take_receipt(struct kbr_journal_reader *from, const struct kbr_journal_receipt *receipt)
{
	(void)from;
	expect(receipt->token == TOKEN && receipt->owner == 77 && receipt->end == 1LL << 41);
	seen[strlen(seen)] = '+';
	return 0;
}

/* Block 3 of lap 6 confirms block 2. Each bit of @wrong damages the block with its number. */
static void expect_gaps(unsigned int wrong, const char *entries, u32 gaps, u32 torn)
{
	const struct kbr_journal_entry entry = { 0, 6, 2 * BLOCK, KBR_JOURNAL_RECEIPT_LEN, NULL };
	const struct kbr_journal_receipt receipt = { TOKEN, 77, 1LL << 41 };
	u8 *round = files[0] + 3 * BLOCK;
	unsigned int i;

	tap_context("blocks %#x", wrong);
	put_journal();
	kbr_journal_entry_encode(&entry, round + KBR_JOURNAL_ROUND_LEN);
	kbr_journal_receipt_encode(&receipt, round + FIRST);
	kbr_journal_round_seal(round, FIRST + entry.len, headers[0].salt, 5 * BLOCK);
	for (i = 0; i < BLOCKS; i++)
		files[0][i * BLOCK] ^= wrong >> i & 1;
	reader.receipt = take_receipt;
	expect_eq(kbr_journal_read(&reader), 0);
	expect_bytes(seen, strlen(seen), entries, strlen(entries));
	expect_eq(reader.gaps, gaps);
	expect_eq(reader.torn[0], torn * BLOCK);
}

static void journal_receipts(void)
{
	expect_gaps(0, "abcdef+", 0, 0);
	expect_gaps(4, "abcde+", 0, 0);
	expect_gaps(2 | 4, "abcd+", 1, 0);
	/* Block 2 has no receipts. */
	expect_gaps(2, "abcdf+", 1, 0);
	expect_gaps(8, "abcdef", 0, 3);
	expect_gaps(4 | 8, "abcde", 1, 2);
	expect_eq(kbr_journal_read_damaged(&reader, 0, 2 * BLOCK), 0);
	expect(!strcmp(seen, "abcdef"));
}

static void journal_marker_contents(void)
{
	static const u8 one[16] = { 1 }, two[16] = { 2 };
	u8 marker[KBR_JOURNAL_MARKER_LEN];
	u64 other = kbr_journal_owner(two, "t-0");

	kbr_journal_marker_encode(kbr_journal_owner(one, "t-0"), marker);
	expect(!kbr_journal_marker_is_foreign(kbr_journal_owner(one, "u-0"), marker, 8));
	expect(kbr_journal_marker_is_foreign(other, marker, 8));
	expect(!kbr_journal_marker_is_foreign(other, marker, 0));
	marker[0] ^= 1;
	expect(!kbr_journal_marker_is_foreign(other, marker, 8));
}

static void journal_entries(void)
{
	static const struct kbr_journal_entry wrong[] = {
		{ TOKEN, -1, 0, 100, NULL }, { TOKEN, 0, 0, 101, NULL }, { TOKEN, 0, 0, UINT32_MAX, NULL },
		{ TOKEN, 0, INT32_MAX - 99, 100, NULL },
	};
	unsigned int i;

	put_journal();
	for (i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
		kbr_journal_entry_encode(&wrong[i], files[0] + 2 * BLOCK + KBR_JOURNAL_ROUND_LEN);
		kbr_journal_round_seal(files[0] + 2 * BLOCK, FIRST + 100, headers[0].salt, 5 * BLOCK);
		expect_read("an entry that no broker writes", "abcde", true, 0, 2);
	}
	kbr_journal_round_seal(files[0] + 2 * BLOCK, FIRST + 101, headers[0].salt, 5 * BLOCK);
	expect_read("a byte behind the last entry", "abcdef", true, 0, 2);
}

static void journal_lap(void)
{
	put_journal();
	expect_eq(kbr_journal_read_lap(&reader, &headers[1], 4 * BLOCK), 0);
	expect(!strcmp(seen, "abc"));
	expect_eq(kbr_journal_read_lap(&reader, &headers[1], 6 * BLOCK), -EBADMSG);
	files[1][BLOCK] ^= 1;
	expect_eq(kbr_journal_read_lap(&reader, &headers[1], 5 * BLOCK), -EBADMSG);
}

static void journal_errors(void)
{
	int n, err, left = 0;

	for (n = 1; !left; n++) {
		put_journal();
		failing = n;
		err = kbr_journal_read(&reader);
		left = failing;
		expect_eq(err, left ? 0 : -ENOMEM);
	}
	failing = 0;
	expect(n > 20);
}

const struct tap_case journal_cases[] = {
	{ "journal: the bytes of headers, rounds and entries", journal_bytes },
	{ "journal: names of markers", journal_markers },
	{ "journal: a power cut leaves no damage", journal_sound },
	{ "journal: missing rounds", journal_holes },
	{ "journal: wrong headers", journal_headers },
	{ "journal: derived headers and unreadable blocks", journal_derived_headers },
	{ "journal: receipts tell what one missing round had", journal_receipts },
	{ "journal: a marker names its topic", journal_marker_contents },
	{ "journal: wrong entries with a right checksum", journal_entries },
	{ "journal: a lap with a known end", journal_lap },
	{ "journal: each error of a callback ends the reading", journal_errors },
	{ NULL, NULL }
};

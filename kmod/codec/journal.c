// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* The format of the journal; see journal.h. */
#include <asm/byteorder.h>
#include <linux/errno.h>
#include <linux/string.h>

#include "codec/crc32c.h"
#include "codec/journal.h"

#define KBR_JOURNAL_MAGIC	0x4b424a31	/* "KBJ1" */
/* A failing disk takes long for each read, so a file is given up after this many errors. */
#define KBR_JOURNAL_READ_ERRORS	64

struct kbr_journal_disk_header {
	__be32 crc;
	__be32 magic;
	__be32 id;
	__be32 block;
	__be64 lap;
	__be64 salt;
} __packed;

struct kbr_journal_disk_round {
	__be32 crc;
	__be32 len;
	__be64 salt;
	__be32 previous;
} __packed;

struct kbr_journal_disk_entry {
	__be64 token;
	__be64 base;
	__be32 pos;
	__be32 len;
} __packed;

struct kbr_journal_disk_receipt {
	__be64 token;
	__be64 owner;
	__be64 end;
} __packed;

/**
 * struct kbr_journal_walk - the state of a reading
 * @reader: gets the results
 * @end: for each file, the position behind its last valid round
 * @older: the header of the lap before, until a round has told where that ended; or NULL
 * @unreadable: number of failed reads in the present lap
 * @missing: rounds are missing since the last valid one
 * @lap: the lap of the first of these
 * @pos: its position
 */
struct kbr_journal_walk {
	struct kbr_journal_reader *reader;
	u32 end[2];
	const struct kbr_journal_header *older;
	unsigned int unreadable;
	bool missing;
	u64 lap;
	u32 pos;
};

u64 kbr_journal_marker_parse(const char *name)
{
	const size_t prefix = sizeof(KBR_JOURNAL_PREFIX) - 1;
	u64 token = 0;

	if (strlen(name) != prefix + 16 || memcmp(name, KBR_JOURNAL_PREFIX, prefix))
		return 0;
	for (name += prefix; *name; name++) {
		if (*name >= '0' && *name <= '9')
			token = token << 4 | (u64)(*name - '0');
		else if (*name >= 'a' && *name <= 'f')
			token = token << 4 | (u64)(*name - 'a' + 10);
		else
			return 0;
	}
	return token;
}

u64 kbr_journal_owner(const u8 topic_id[16], const char *name)
{
	return ((u64)kbr_crc32c(0, topic_id, 16) << 32 | kbr_crc32c(0, name, strlen(name))) ?: 1;
}

/* A marker file names only the topic, since it moves along when its directory is renamed. */
void kbr_journal_marker_encode(u64 owner, void *buf)
{
	const __be32 topic = cpu_to_be32((u32)(owner >> 32)), disk[] = { topic, ~topic };

	memcpy(buf, disk, sizeof(disk));
}

bool kbr_journal_marker_is_foreign(u64 owner, const void *buf, size_t len)
{
	__be32 disk[2];

	if (len != sizeof(disk))
		return false;
	memcpy(disk, buf, len);
	return be32_to_cpu(disk[0]) == (u32)~be32_to_cpu(disk[1]) &&
	       be32_to_cpu(disk[0]) != owner >> 32;
}

/* Headers and rounds begin with the checksum of their other bytes. */
static __be32 kbr_journal_crc(const void *buf, u32 len)
{
	return cpu_to_be32(kbr_crc32c(0, (const u8 *)buf + sizeof(__be32), len - sizeof(__be32)));
}

void kbr_journal_header_encode(const struct kbr_journal_header *header, void *buf)
{
	struct kbr_journal_disk_header *disk = buf;

	disk->magic = cpu_to_be32(KBR_JOURNAL_MAGIC);
	disk->id = cpu_to_be32(header->id);
	disk->block = cpu_to_be32(header->block);
	disk->lap = cpu_to_be64(header->lap);
	disk->salt = cpu_to_be64(header->salt);
	disk->crc = kbr_journal_crc(disk, sizeof(*disk));
}

void kbr_journal_entry_encode(const struct kbr_journal_entry *entry, void *buf)
{
	struct kbr_journal_disk_entry *disk = buf;

	disk->token = cpu_to_be64(entry->token);
	disk->base = cpu_to_be64((u64)entry->base);
	disk->pos = cpu_to_be32(entry->pos);
	disk->len = cpu_to_be32(entry->len);
}

s64 kbr_journal_entry_offset(const struct kbr_journal_entry *entry)
{
	__be64 offset;

	if (entry->len < sizeof(offset))
		return entry->base;
	memcpy(&offset, entry->bytes, sizeof(offset));
	return (s64)be64_to_cpu(offset);
}

void kbr_journal_receipt_encode(const struct kbr_journal_receipt *receipt, void *buf)
{
	struct kbr_journal_disk_receipt *disk = buf;

	disk->token = cpu_to_be64(receipt->token);
	disk->owner = cpu_to_be64(receipt->owner);
	disk->end = cpu_to_be64((u64)receipt->end);
}

void kbr_journal_round_seal(void *buf, u32 len, u64 salt, u32 previous)
{
	struct kbr_journal_disk_round *disk = buf;

	disk->len = cpu_to_be32(len);
	disk->salt = cpu_to_be64(salt);
	disk->previous = cpu_to_be32(previous);
	disk->crc = kbr_journal_crc(disk, len);
}

static int kbr_journal_read_header(struct kbr_journal_reader *reader, unsigned int file)
{
	struct kbr_journal_header *header = &reader->header[file];
	struct kbr_journal_disk_header disk;
	ssize_t got = reader->read(reader, file, &disk, sizeof(disk), 0);

	memset(header, 0, sizeof(*header));
	if (got < (ssize_t)sizeof(disk))
		return got < 0 && got != -EIO ? (int)got : 0;
	header->block = be32_to_cpu(disk.block);
	header->lap = be64_to_cpu(disk.lap);
	header->salt = be64_to_cpu(disk.salt);
	if (disk.crc == kbr_journal_crc(&disk, sizeof(disk)) && be32_to_cpu(disk.magic) == KBR_JOURNAL_MAGIC &&
	    header->block >= KBR_JOURNAL_BLOCK_MIN && header->block <= KBR_JOURNAL_BLOCK_MAX &&
	    !(header->block & (header->block - 1)) && header->lap % 2 == file)
		header->id = be32_to_cpu(disk.id);
	return 0;
}

/*
 * Derive the damaged header of @file from the other one. Its lap is the next one if it has a round
 * with that salt, or nothing but its header. Otherwise a round must show that it is the one before.
 */
static int kbr_journal_derive_header(struct kbr_journal_reader *reader, unsigned int file)
{
	const struct kbr_journal_header *other = &reader->header[!file];
	struct kbr_journal_disk_round round;
	unsigned int errors = 0;
	s64 step = 0;
	ssize_t got;
	u32 pos;

	if (reader->header[file].id || !other->id)
		return 0;
	for (pos = 0; pos < KBR_JOURNAL_FILE_MAX && step <= 0; pos += other->block) {
		got = reader->read(reader, file, &round, sizeof(round), pos);
		if (got == -EIO && ++errors < KBR_JOURNAL_READ_ERRORS)
			continue;
		if (got < 0)
			return got == -EIO ? 0 : (int)got;
		if (got < (ssize_t)sizeof(round)) {
			step = pos == other->block ? 1 : step;
			break;
		}
		if (be64_to_cpu(round.salt) == other->salt + KBR_JOURNAL_SALT_STEP)
			step = 1;
		/* Only the first block proves that the next lap has had no round. */
		else if (be64_to_cpu(round.salt) == other->salt - KBR_JOURNAL_SALT_STEP &&
			 pos == other->block && other->lap)
			step = -1;
	}
	if (!step)
		return 0;
	reader->header[file] = *other;
	reader->header[file].lap += (u64)step;
	reader->header[file].salt += (u64)step * KBR_JOURNAL_SALT_STEP;
	reader->derived[file] = true;
	return 0;
}

int kbr_journal_read_headers(struct kbr_journal_reader *reader)
{
	memset(reader->derived, 0, sizeof(reader->derived));
	return kbr_journal_read_header(reader, 0) ?: kbr_journal_read_header(reader, 1) ?:
	       kbr_journal_derive_header(reader, 0) ?: kbr_journal_derive_header(reader, 1);
}

/*
 * Read the round at @pos. Returns its length; 0 if no round of this lap begins there; -EBADMSG if a
 * damaged one does; -ENODATA if the file ends at @pos; -ERANGE if the file ends within the round;
 * or another error.
 */
static ssize_t kbr_journal_read_round(struct kbr_journal_reader *reader, const struct kbr_journal_header *header,
				      u32 pos, bool due)
{
	const struct kbr_journal_disk_round *round = reader->buf;
	ssize_t got = reader->read(reader, header->lap % 2, reader->buf, sizeof(*round), pos);
	u64 wrong;
	u32 len;

	if (got < (ssize_t)sizeof(*round))
		return got < 0 ? got : got ? -ERANGE : -ENODATA;
	len = be32_to_cpu(round->len);
	/* Where a round is @due, half of the salt is enough to recognise a damaged one. */
	wrong = be64_to_cpu(round->salt) ^ header->salt;
	if (wrong && (!due || ((u32)wrong && wrong >> 32)))
		return 0;
	if (wrong || len < sizeof(*round) || len > KBR_JOURNAL_ROUND_MAX)
		return -EBADMSG;
	got = reader->read(reader, header->lap % 2, reader->buf, len, pos);
	if (got < (ssize_t)len)
		return got < 0 ? got : -ERANGE;
	return round->crc == kbr_journal_crc(round, len) ? got : -EBADMSG;
}

/* Parse the entry at @at in the buffered round of @len bytes, and move @at behind it. */
static bool kbr_journal_next_entry(const struct kbr_journal_reader *reader, u32 len, u32 *at,
				   struct kbr_journal_entry *entry)
{
	const struct kbr_journal_disk_entry *disk = (const void *)((const u8 *)reader->buf + *at);

	if (len < *at + sizeof(*disk))
		return false;
	entry->token = be64_to_cpu(disk->token);
	entry->base = (s64)be64_to_cpu(disk->base);
	entry->pos = be32_to_cpu(disk->pos);
	entry->len = be32_to_cpu(disk->len);
	entry->bytes = disk + 1;
	if (entry->base < 0 || entry->len > len - *at - sizeof(*disk) ||
	    entry->pos > 0x7fffffff - entry->len)
		return false;
	*at += sizeof(*disk) + entry->len;
	return true;
}

static int kbr_journal_read_receipts(struct kbr_journal_reader *reader,
				     const struct kbr_journal_entry *entry)
{
	const struct kbr_journal_disk_receipt *disk = entry->bytes;
	struct kbr_journal_receipt receipt;
	int err = 0;
	u32 i;

	for (i = 0; reader->receipt && i < entry->len / sizeof(*disk) && !err; i++) {
		receipt.token = be64_to_cpu(disk[i].token);
		receipt.owner = be64_to_cpu(disk[i].owner);
		receipt.end = (s64)be64_to_cpu(disk[i].end);
		err = reader->receipt(reader, &receipt);
	}
	return err;
}

/* Note that a round is missing behind the last valid one of @lap. */
static void kbr_journal_note_hole(struct kbr_journal_walk *walk, u64 lap)
{
	u32 pos = walk->end[lap % 2];

	walk->reader->hole[lap % 2] = walk->reader->hole[lap % 2] ?: pos;
	if (walk->missing && walk->lap <= lap)
		return;
	walk->missing = true;
	walk->lap = lap;
	walk->pos = pos;
}

/* Does the buffered round have the receipts of all rounds that are missing before it? */
static bool kbr_journal_explains_hole(const struct kbr_journal_walk *walk, u32 len)
{
	struct kbr_journal_entry first;
	u32 at = KBR_JOURNAL_ROUND_LEN;

	if (!kbr_journal_next_entry(walk->reader, len, &at, &first) || first.token)
		return false;
	return (u64)first.base == walk->lap ? first.pos <= walk->pos : (u64)first.base < walk->lap;
}

/* Pass the buffered round to the callbacks. A malformed entry counts as a hole. */
static int kbr_journal_take_round(struct kbr_journal_walk *walk, u64 lap, u32 pos, u32 len)
{
	struct kbr_journal_reader *reader = walk->reader;
	const struct kbr_journal_disk_round *round = reader->buf;
	struct kbr_journal_entry entry;
	u32 at = KBR_JOURNAL_ROUND_LEN;
	int err = 0;

	if (walk->older && be32_to_cpu(round->previous) > walk->end[walk->older->lap % 2])
		kbr_journal_note_hole(walk, walk->older->lap);
	if (pos != walk->end[lap % 2])
		kbr_journal_note_hole(walk, lap);
	reader->gaps += walk->missing && !kbr_journal_explains_hole(walk, len);
	walk->missing = false;
	walk->older = NULL;
	walk->end[lap % 2] = pos;
	memset(reader->torn, 0, sizeof(reader->torn));
	reader->file = lap % 2;
	reader->pos = pos;
	while (!err && kbr_journal_next_entry(reader, len, &at, &entry))
		err = entry.token ? reader->entry(reader, &entry) :
				    kbr_journal_read_receipts(reader, &entry);
	if (at != len)
		kbr_journal_note_hole(walk, lap);
	return err;
}

static int kbr_journal_walk_lap(struct kbr_journal_walk *walk,
				const struct kbr_journal_header *header, u32 until)
{
	struct kbr_journal_reader *reader = walk->reader;
	unsigned int file = header->lap % 2;
	u32 pos = header->block;
	bool due;
	ssize_t len;
	int err;

	if (!header->id)
		return 0;
	walk->end[file] = pos;
	walk->unreadable = 0;
	while (pos < until && walk->unreadable < KBR_JOURNAL_READ_ERRORS) {
		due = pos == walk->end[file];
		len = kbr_journal_read_round(reader, header, pos, due);
		if (len > 0) {
			err = kbr_journal_take_round(walk, header->lap, pos, (u32)len);
			if (err)
				return err;
			pos += ((u32)len + header->block - 1) & ~(header->block - 1);
			walk->end[file] = pos;
			continue;
		}
		/* A file grows ahead of its rounds, so it may end only before the first one. */
		if (len == -ENODATA && pos == header->block) {
			len = reader->read(reader, file, reader->buf, 1, pos - 1) ?: -ERANGE;
			if (len > 0 || len == -EIO)
				break;
		}
		if (len && len != -EBADMSG && len != -EIO && len != -ERANGE && len != -ENODATA)
			return (int)len;
		/* A power cut tears only the last round, so a second bad one is damage. */
		if (len == -EBADMSG && due)
			reader->torn[file] = pos;
		else if (len == -EBADMSG || (len && due))
			kbr_journal_note_hole(walk, header->lap);
		if (len == -ENODATA)
			break;
		walk->unreadable += len == -EIO;
		pos += header->block;
	}
	return 0;
}

int kbr_journal_read_lap(struct kbr_journal_reader *reader, const struct kbr_journal_header *header, u32 end)
{
	struct kbr_journal_walk walk = { .reader = reader };
	int err;

	memset(reader->hole, 0, sizeof(reader->hole));
	err = kbr_journal_walk_lap(&walk, header, end);
	if (err)
		return err;
	if (!reader->hole[header->lap % 2] && walk.end[header->lap % 2] >= end)
		return 0;
	return walk.unreadable ? -EIO : -EBADMSG;
}

int kbr_journal_read(struct kbr_journal_reader *reader)
{
	struct kbr_journal_header *header = reader->header, *older, *newer;
	struct kbr_journal_walk walk = { .reader = reader };
	bool paired;
	int err;

	err = kbr_journal_read_headers(reader);
	if (err)
		return err;
	older = &header[header[1].lap < header[0].lap];
	newer = &header[older == header];
	paired = older->id && older->id == newer->id && older->lap + 1 == newer->lap;
	reader->id = newer->id ? newer->id : older->id;
	reader->gaps = 0;
	memset(reader->hole, 0, sizeof(reader->hole));
	memset(reader->torn, 0, sizeof(reader->torn));
	err = kbr_journal_walk_lap(&walk, older, KBR_JOURNAL_FILE_MAX);
	walk.older = paired ? older : NULL;
	err = err ?: kbr_journal_walk_lap(&walk, newer, KBR_JOURNAL_FILE_MAX);
	/* A file that is missing or of another time may have had the newest rounds. */
	reader->gaps += walk.missing || !paired;
	reader->damaged = !paired || reader->hole[0] || reader->hole[1];
	return err;
}

int kbr_journal_read_damaged(struct kbr_journal_reader *reader, unsigned int file, u32 pos)
{
	ssize_t len = reader->read(reader, file, reader->buf, KBR_JOURNAL_ROUND_MAX, pos);
	struct kbr_journal_entry entry;
	u32 at = KBR_JOURNAL_ROUND_LEN;
	int err = len < 0 && len != -EIO ? (int)len : 0;

	reader->file = file;
	reader->pos = pos;
	/* The round's length may be wrong, too. It ends at its padding, which is an empty entry. */
	while (len > 0 && !err && kbr_journal_next_entry(reader, (u32)len, &at, &entry) &&
	       (entry.len || at == KBR_JOURNAL_ROUND_LEN + KBR_JOURNAL_ENTRY_LEN))
		err = entry.token ? reader->entry(reader, &entry) : 0;
	return err;
}

// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* The format of the journal; see journal.h. */
#include <asm/byteorder.h>
#include <linux/errno.h>
#include <linux/string.h>

#include "codec/crc32c.h"
#include "codec/journal.h"

#define KBR_JOURNAL_MAGIC	0x4b424a31	/* "KBJ1" */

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

/**
 * struct kbr_journal_extent - the result of scanning a lap
 * @end: position after the lap's last valid round
 * @previous: end of the previous lap, as this lap's rounds record it; 0 if this lap has no round
 * @hole: position of the first invalid round before @end, or 0
 */
struct kbr_journal_extent {
	u32 end;
	u32 previous;
	u32 hole;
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
		return got < 0 ? (int)got : 0;
	header->block = be32_to_cpu(disk.block);
	header->lap = be64_to_cpu(disk.lap);
	header->salt = be64_to_cpu(disk.salt);
	if (disk.crc == kbr_journal_crc(&disk, sizeof(disk)) && be32_to_cpu(disk.magic) == KBR_JOURNAL_MAGIC &&
	    header->block >= KBR_JOURNAL_BLOCK_MIN && header->block <= KBR_JOURNAL_BLOCK_MAX &&
	    !(header->block & (header->block - 1)) && header->lap % 2 == file)
		header->id = be32_to_cpu(disk.id);
	return 0;
}

int kbr_journal_read_headers(struct kbr_journal_reader *reader)
{
	return kbr_journal_read_header(reader, 0) ?: kbr_journal_read_header(reader, 1);
}

/*
 * Read the round at @pos. Returns its length; 0 if no valid round begins there; -ENODATA if the file ends at
 * @pos; -ERANGE if the file ends within the round; or another error.
 */
static ssize_t kbr_journal_read_round(struct kbr_journal_reader *reader, const struct kbr_journal_header *header,
				      u32 pos)
{
	const struct kbr_journal_disk_round *round = reader->buf;
	ssize_t got = reader->read(reader, header->lap % 2, reader->buf, sizeof(*round), pos);
	u32 len;

	if (got < (ssize_t)sizeof(*round))
		return got < 0 ? got : -ENODATA;
	len = be32_to_cpu(round->len);
	if (be64_to_cpu(round->salt) != header->salt || len < sizeof(*round) || len > KBR_JOURNAL_ROUND_MAX)
		return 0;
	got = reader->read(reader, header->lap % 2, reader->buf, len, pos);
	if (got < (ssize_t)len)
		return got < 0 ? got : -ERANGE;
	return round->crc == kbr_journal_crc(round, len) ? got : 0;
}

/* Pass the entries of the buffered round to the callback. A malformed entry counts as a hole. */
static int kbr_journal_read_entries(struct kbr_journal_reader *reader, u32 len, struct kbr_journal_extent *extent)
{
	const struct kbr_journal_disk_entry *disk;
	struct kbr_journal_entry entry;
	u32 at = KBR_JOURNAL_ROUND_LEN;
	int err;

	while (len - at >= sizeof(*disk)) {
		disk = (const void *)((const u8 *)reader->buf + at);
		entry.token = be64_to_cpu(disk->token);
		entry.base = (s64)be64_to_cpu(disk->base);
		entry.pos = be32_to_cpu(disk->pos);
		entry.len = be32_to_cpu(disk->len);
		entry.bytes = disk + 1;
		if (entry.base < 0 || entry.len > len - at - sizeof(*disk) || entry.pos > 0x7fffffff - entry.len)
			break;
		err = reader->entry(reader, &entry);
		if (err)
			return err;
		at += sizeof(*disk) + entry.len;
	}
	if (at != len && !extent->hole)
		extent->hole = reader->pos;
	return 0;
}

static int kbr_journal_walk(struct kbr_journal_reader *reader, const struct kbr_journal_header *header, u32 until,
			    struct kbr_journal_extent *extent)
{
	const struct kbr_journal_disk_round *round = reader->buf;
	u32 pos = header->block;
	ssize_t len;
	int err;

	*extent = (struct kbr_journal_extent) { .end = pos };
	while (header->id && pos < until) {
		len = kbr_journal_read_round(reader, header, pos);
		/* The broker extends a file before it writes a round, so a file that ends here was truncated. */
		if (!extent->hole && (len == -ERANGE || (len == -ENODATA && pos == extent->end && pos > header->block)))
			extent->hole = extent->end;
		if (len < 0)
			return len == -ENODATA || len == -ERANGE ? 0 : (int)len;
		if (!len) {
			pos += header->block;
			continue;
		}
		if (pos != extent->end && !extent->hole)
			extent->hole = extent->end;
		reader->file = header->lap % 2;
		reader->pos = pos;
		extent->previous = be32_to_cpu(round->previous);
		err = kbr_journal_read_entries(reader, (u32)len, extent);
		if (err)
			return err;
		pos += ((u32)len + header->block - 1) & ~(header->block - 1);
		extent->end = pos;
	}
	return 0;
}

int kbr_journal_read_lap(struct kbr_journal_reader *reader, const struct kbr_journal_header *header, u32 end)
{
	struct kbr_journal_extent extent;
	int err = kbr_journal_walk(reader, header, end, &extent);

	if (err)
		return err;
	return extent.hole || extent.end < end ? -EBADMSG : 0;
}

int kbr_journal_read(struct kbr_journal_reader *reader)
{
	struct kbr_journal_header *header = reader->header, *older, *newer;
	struct kbr_journal_extent first, second;
	int err;

	err = kbr_journal_read_headers(reader);
	if (err)
		return err;
	older = &header[header[1].lap < header[0].lap];
	newer = &header[older == header];
	reader->id = newer->id ? newer->id : older->id;
	err = kbr_journal_walk(reader, older, KBR_JOURNAL_FILE_MAX, &first);
	if (!err)
		err = kbr_journal_walk(reader, newer, KBR_JOURNAL_FILE_MAX, &second);
	if (err)
		return err;
	reader->hole[older - header] = first.hole ?: second.previous > first.end ? first.end : 0;
	reader->hole[newer - header] = second.hole;
	reader->damaged = !older->id || older->id != newer->id || older->lap + 1 != newer->lap ||
			  reader->hole[0] || reader->hole[1];
	return 0;
}

// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * LZ4 frames and their blocks.
 *
 * Sources: "LZ4 Frame Format Description" 1.6, and the block format. A batch has one
 * frame; skippable frames, the legacy frame and dictionaries are refused.
 *
 * A frame may omit its decompressed size. A small frame gets a buffer for the most that its blocks can expand
 * to. For a large frame, a first pass adds up the sizes of the sequences, and the allocation is exact.
 *
 * The kernel's LZ4 library accepts a match at offset 0, on which some consumers fail. The decoder here refuses
 * such a match without an additional pass.
 */
#include <linux/compiler.h>
#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/string.h>

#include "base/limits.h"
#include "codec/compress/unpack_internal.h"

#define KBR_LZ4_MAGIC		0x184d2204
#define KBR_LZ4_VERSION		0x40
#define KBR_LZ4_VERSION_MASK	0xc0
#define KBR_LZ4_INDEPENDENT	0x20
#define KBR_LZ4_BLOCK_CHECKSUM	0x10
#define KBR_LZ4_CONTENT_SIZE	0x08
#define KBR_LZ4_CONTENT_CHECKSUM 0x04
#define KBR_LZ4_FLG_FORBIDDEN	0x03	/* reserved, dictionary */
#define KBR_LZ4_BD_RESERVED	0x8f
#define KBR_LZ4_UNCOMPRESSED	0x80000000u
#define KBR_LZ4_MATCH_MIN	4
/* A block ends with at least 5 literals, and a frame's last match starts at least 12 bytes before its end. */
#define KBR_LZ4_LAST_LITERALS	5
#define KBR_LZ4_LAST_MATCH	12
/* One compressed byte expands to at most this many bytes. */
#define KBR_LZ4_RATIO_MAX	255
/* While this many bytes are left to read and to write, short literals and matches use fixed-size copies. */
#define KBR_LZ4_SLACK		32

/**
 * struct kbr_lz4_frame - a walk over the blocks of one frame
 * @pos: next byte
 * @end: end of the frame
 * @flags: FLG byte of the descriptor
 * @block_max: maximum decompressed size of a block
 * @content_size: decompressed size from the descriptor, or -1
 * @block: bytes of the current block
 * @block_len: number of bytes at @block
 * @compressed: whether @block is compressed
 */
struct kbr_lz4_frame {
	const u8 *pos;
	const u8 *end;
	u8 flags;
	u32 block_max;
	s64 content_size;
	const u8 *block;
	u32 block_len;
	bool compressed;
};

static int kbr_lz4_frame_init(struct kbr_lz4_frame *f, const u8 *src, size_t len)
{
	const u8 *descriptor = src + 4, *p = src + 6;
	u8 bd;

	/* The shortest header has the magic, FLG, BD and the header checksum. */
	if (len < 7 || kbr_get_le32(src) != KBR_LZ4_MAGIC)
		return -EBADMSG;
	f->flags = descriptor[0];
	bd = descriptor[1];
	if ((f->flags & KBR_LZ4_VERSION_MASK) != KBR_LZ4_VERSION ||
	    f->flags & KBR_LZ4_FLG_FORBIDDEN || bd & KBR_LZ4_BD_RESERVED || bd >> 4 < 4)
		return -EBADMSG;
	f->block_max = 1u << (2 * (bd >> 4) + 8);
	f->end = src + len;
	f->content_size = -1;
	if (f->flags & KBR_LZ4_CONTENT_SIZE) {
		if (f->end - p < 8)
			return -EBADMSG;
		f->content_size = (s64)(kbr_get_le32(p) | (u64)kbr_get_le32(p + 4) << 32);
		if (f->content_size < 0)
			return -EBADMSG;
		p += 8;
	}
	if (p == f->end || *p != ((kbr_lib_xxh32(descriptor, p - descriptor) >> 8) & 0xff))
		return -EBADMSG;
	f->pos = p + 1;
	return 0;
}

/* Step to the next block: 1, 0 at the end mark, -EBADMSG */
static int kbr_lz4_frame_next(struct kbr_lz4_frame *f)
{
	u32 word;

	if (f->end - f->pos < 4)
		return -EBADMSG;
	word = kbr_get_le32(f->pos);
	f->pos += 4;
	if (!word)
		return 0;
	f->compressed = !(word & KBR_LZ4_UNCOMPRESSED);
	f->block_len = word & ~KBR_LZ4_UNCOMPRESSED;
	if (f->block_len > f->block_max || f->block_len > f->end - f->pos)
		return -EBADMSG;
	f->block = f->pos;
	f->pos += f->block_len;
	if (f->flags & KBR_LZ4_BLOCK_CHECKSUM) {
		/* kbr_lz4_expand() verifies the block checksum. */
		if (f->end - f->pos < 4)
			return -EBADMSG;
		f->pos += 4;
	}
	return 1;
}

/* A length of 15 or more continues in additional bytes, up to the first byte below 255. */
static const u8 *kbr_lz4_extend(const u8 *p, const u8 *end, size_t *len)
{
	u8 byte;

	do {
		if (p == end)
			return NULL;
		byte = *p++;
		*len += byte;
	} while (byte == 255);
	return p;
}

/* Returns the decompressed size of a block, or -EBADMSG. */
static ssize_t kbr_lz4_block_size(const u8 *p, size_t src_len, size_t block_max)
{
	const u8 *end = p + src_len;
	size_t total = 0;

	while (p < end) {
		u8 token = *p++;
		size_t len = token >> 4;

		if (len == 15)
			p = kbr_lz4_extend(p, end, &len);
		if (!p || len > end - p)
			return -EBADMSG;
		p += len;
		total += len;
		/* The last sequence has only literals. */
		if (p == end)
			return total <= block_max ? (ssize_t)total : -EBADMSG;

		if (end - p < 2)
			return -EBADMSG;
		p += 2;
		len = token & 15;
		if (len == 15)
			p = kbr_lz4_extend(p, end, &len);
		if (!p)
			return -EBADMSG;
		total += len + KBR_LZ4_MATCH_MIN;
		if (total > block_max)
			return -EBADMSG;
	}
	return -EBADMSG;
}

/* A match that overlaps its own bytes repeats them, so each copy can be twice as long as the last. */
static void kbr_lz4_match(u8 *out, const u8 *from, size_t len)
{
	while (len) {
		size_t piece = min_t(size_t, len, out - from);

		memcpy(out, from, piece);
		out += piece;
		len -= piece;
	}
}

/* Expand one block, perhaps the @last of its frame, to @dst; matches may begin at @first. Return: bytes, -EBADMSG. */
static ssize_t kbr_lz4_block(const u8 *p, size_t src_len, u8 *dst, size_t room, const u8 *first, bool last)
{
	const u8 *end = p + src_len, *quick = end - min_t(size_t, src_len, KBR_LZ4_SLACK), *from, *match = NULL;
	u8 *out = dst, *out_end = dst + room, *out_quick = out_end - min_t(size_t, room, KBR_LZ4_SLACK);
	size_t len, offset, token;

	for (;;) {
		if (unlikely(p == end))
			return -EBADMSG;
		token = *p++;
		len = token >> 4;
		if (likely(len < 15 && p < quick && out < out_quick)) {
			__builtin_memcpy(out, p, 16);
		} else {
			if (len == 15)
				p = kbr_lz4_extend(p, end, &len);
			if (!p || len > end - p || len > out_end - out)
				return -EBADMSG;
			memcpy(out, p, len);
			if (end - p - len < 2)
				break;
		}
		out += len;
		p += len;
		offset = p[0] | p[1] << 8;
		p += 2;
		if (unlikely(offset - 1 >= out - first))
			return -EBADMSG;
		match = out;
		from = out - offset;
		len = (token & 15) + KBR_LZ4_MATCH_MIN;
		if (likely(len < 15 + KBR_LZ4_MATCH_MIN && offset >= 8 && out < out_quick)) {
			__builtin_memcpy(out, from, 8);
			__builtin_memcpy(out + 8, from + 8, 8);
			__builtin_memcpy(out + 16, from + 16, 2);
		} else {
			if (len == 15 + KBR_LZ4_MATCH_MIN)
				p = kbr_lz4_extend(p, end, &len);
			if (!p || len > out_end - out)
				return -EBADMSG;
			kbr_lz4_match(out, from, len);
		}
		out += len;
	}
	out += len;
	if (p + len != end || (out == dst && token) ||
	    (match && (len < KBR_LZ4_LAST_LITERALS || (last && out - match < KBR_LZ4_LAST_MATCH))))
		return -EBADMSG;
	return out - dst;
}

/* Returns the frame's decompressed size if @exact, and otherwise an upper bound from the block lengths. */
static ssize_t kbr_lz4_sum(const u8 *src, size_t len, size_t max, bool exact)
{
	struct kbr_lz4_frame f;
	size_t total = 0;
	int ret;

	ret = kbr_lz4_frame_init(&f, src, len);
	if (ret)
		return ret;
	while ((ret = kbr_lz4_frame_next(&f)) > 0) {
		ssize_t size = f.block_len;

		if (f.compressed)
			size = exact ? kbr_lz4_block_size(f.block, f.block_len, f.block_max) :
				       min_t(ssize_t, size * KBR_LZ4_RATIO_MAX, f.block_max);
		if (size < 0)
			return size;
		if (size > max - total)
			return -EFBIG;
		total += size;
	}
	return ret < 0 ? ret : (ssize_t)total;
}

static ssize_t kbr_lz4_size(const u8 *src, size_t len, size_t max)
{
	ssize_t size = kbr_lz4_sum(src, len, min_t(size_t, max, KBR_UNPACKED_SMALL), false);

	return size == -EFBIG ? kbr_lz4_sum(src, len, max, true) : size;
}

static ssize_t kbr_lz4_expand(const u8 *src, size_t len, u8 *dst, size_t dst_size)
{
	struct kbr_lz4_frame f;
	size_t total = 0;
	int ret;

	ret = kbr_lz4_frame_init(&f, src, len);
	if (ret)
		return ret;
	while ((ret = kbr_lz4_frame_next(&f)) > 0) {
		ssize_t size;

		if (f.flags & KBR_LZ4_BLOCK_CHECKSUM &&
		    kbr_get_le32(f.pos - 4) != kbr_lib_xxh32(f.block, f.block_len))
			return -EBADMSG;
		if (!f.compressed) {
			if (f.block_len > dst_size - total)
				return -EFBIG;
			memcpy(dst + total, f.block, f.block_len);
			total += f.block_len;
			continue;
		}
		size = kbr_lz4_block(f.block, f.block_len, dst + total, min_t(size_t, dst_size - total, f.block_max),
				     f.flags & KBR_LZ4_INDEPENDENT ? dst + total : dst,
				     f.end - f.pos < 4 || !kbr_get_le32(f.pos));
		if (size < 0)
			return size;
		total += size;
	}
	if (ret < 0)
		return ret;
	if (f.flags & KBR_LZ4_CONTENT_CHECKSUM) {
		if (f.end - f.pos < 4 || kbr_get_le32(f.pos) != kbr_lib_xxh32(dst, total))
			return -EBADMSG;
		f.pos += 4;
	}
	return f.pos == f.end && (f.content_size < 0 || f.content_size == total) ? (ssize_t)total : -EBADMSG;
}

const struct kbr_unpacker kbr_lz4_unpacker = {
	.size = kbr_lz4_size,
	.expand = kbr_lz4_expand,
};

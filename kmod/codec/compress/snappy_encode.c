// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * A snappy encoder: the kernel has none, and the snappy library is in C++.
 *
 * It follows snappy's format description. The input is split into fragments of
 * 64 KiB, so that every copy reaches back less than 64 KiB.
 */
#include <linux/bitops.h>
#include <linux/minmax.h>
#include <linux/string.h>
#include <linux/types.h>
#include <asm/byteorder.h>

#include "codec/compress/pack.h"

#define KBR_SNAPPY_FRAGMENT	65536u
/* The last bytes of a fragment are not searched, because the search reads 4 bytes at a time. */
#define KBR_SNAPPY_MARGIN	15
#define KBR_SNAPPY_BITS_MIN	8

size_t kbr_snappy_bound(size_t len)
{
	return 32 + len + len / 6;
}

/* The load is little-endian, because its hash selects the matches and all machines must produce the same output. */
static u32 kbr_snappy_load32(const u8 *p)
{
	__le32 word;

	memcpy(&word, p, sizeof(word));
	return le32_to_cpu(word);
}

static u64 kbr_snappy_load64(const u8 *p)
{
	u64 word;

	memcpy(&word, p, sizeof(word));
	return word;
}

static u8 *kbr_snappy_literal(u8 *dst, const u8 *src, size_t len)
{
	size_t n = len - 1;

	if (!len)
		return dst;
	if (n < 60) {
		*dst++ = (u8)(n << 2);
	} else if (n < 256) {
		*dst++ = 60 << 2;
		*dst++ = (u8)n;
	} else {
		/* Two length bytes suffice, because a fragment has at most 64 KiB. */
		*dst++ = 61 << 2;
		*dst++ = (u8)n;
		*dst++ = (u8)(n >> 8);
	}
	memcpy(dst, src, len);
	return dst + len;
}

static u8 *kbr_snappy_copy_64(u8 *dst, size_t offset, size_t len)
{
	if (len >= 4 && len < 12 && offset < 2048) {
		*dst++ = (u8)(1 | (len - 4) << 2 | (offset >> 8) << 5);
		*dst++ = (u8)offset;
	} else {
		*dst++ = (u8)(2 | (len - 1) << 2);
		*dst++ = (u8)offset;
		*dst++ = (u8)(offset >> 8);
	}
	return dst;
}

static u8 *kbr_snappy_copies(u8 *dst, size_t offset, size_t len)
{
	while (len > 64) {
		/* Leave at least 4 bytes for the last copy, so that it can use the two-byte encoding. */
		size_t n = len - 64 < 4 ? 60 : 64;

		dst = kbr_snappy_copy_64(dst, offset, n);
		len -= n;
	}
	return kbr_snappy_copy_64(dst, offset, len);
}

/* Returns the length of the common prefix of @a and @b, where @b is limited by @end. */
static size_t kbr_snappy_match(const u8 *a, const u8 *b, const u8 *end)
{
	const u8 *start = b;

	while (end - b >= 8 && kbr_snappy_load64(a) == kbr_snappy_load64(b)) {
		a += 8;
		b += 8;
	}
	while (b < end && *a == *b) {
		a++;
		b++;
	}
	return b - start;
}

static u8 *kbr_snappy_fragment(u16 *table, const u8 *src, size_t len, u8 *dst)
{
	/* Scale the hash table to the fragment, or a small batch would spend its time on clearing the table. */
	const unsigned int bits = min_t(unsigned int, KBR_SNAPPY_TABLE_BITS,
					max_t(unsigned int, KBR_SNAPPY_BITS_MIN, fls(len)));
	const u8 *p = src, *end = src + len, *pending = src;

	memset(table, 0, sizeof(*table) << bits);
	while (len > KBR_SNAPPY_MARGIN && p < end - KBR_SNAPPY_MARGIN) {
		u32 word = kbr_snappy_load32(p), hash = word * 0x1e35a7bdu >> (32 - bits);
		const u8 *seen = src + table[hash];
		size_t match;

		table[hash] = (u16)(p - src);
		if (seen >= p || kbr_snappy_load32(seen) != word) {
			/* Skip ahead faster the longer no match was found. */
			p += 1 + ((p - pending) >> 5);
			continue;
		}
		match = 4 + kbr_snappy_match(seen + 4, p + 4, end);
		dst = kbr_snappy_literal(dst, pending, p - pending);
		dst = kbr_snappy_copies(dst, p - seen, match);
		p += match;
		pending = p;
	}
	return kbr_snappy_literal(dst, pending, end - pending);
}

size_t kbr_snappy_encode(u16 *table, const u8 *src, size_t len, u8 *dst)
{
	u8 *start = dst;
	size_t left = len;

	while (left >= 0x80) {
		*dst++ = (u8)left | 0x80;
		left >>= 7;
	}
	*dst++ = (u8)left;
	while (len) {
		size_t n = min_t(size_t, len, KBR_SNAPPY_FRAGMENT);

		dst = kbr_snappy_fragment(table, src, n, dst);
		src += n;
		len -= n;
	}
	return dst - start;
}

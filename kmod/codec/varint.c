// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Variable-length integers of the record format: the functions that are too
 * large to be inlined (see varint.h).
 */
#include <linux/bitops.h>
#include <linux/limits.h>

#include "codec/varint.h"

/*
 * Decode a varint of up to eight bytes without a loop, by joining its 7-bit groups into groups of 14, 28 and 56
 * bits. @last has bit 7 set in each byte without a continuation bit, and is not 0; the first such byte ends the
 * varint.
 */
static struct kbr_varint_raw kbr_varint_join(const u8 *p, u64 word, u64 last)
{
	word &= (last ^ (last - 1)) & ~KBR_VARINT_MORE;
	word = (word & 0x007f007f007f007full) | (word & 0x7f007f007f007f00ull) >> 1;
	word = (word & 0x00003fff00003fffull) | (word & 0x3fff00003fff0000ull) >> 2;
	word = (word & 0x000000000fffffffull) | (word & 0x0fffffff00000000ull) >> 4;
	return (struct kbr_varint_raw){ .next = p + __ffs64(last) / 8 + 1, .raw = word };
}

/** kbr_varint_read_long() - kbr_varlong_read() for any number of bytes */
struct kbr_varint_raw kbr_varint_read_long(const u8 *p, const u8 *end, unsigned int bits)
{
	struct kbr_varint_raw v = { .next = NULL };
	unsigned int shift;
	u64 word, last;

	if (end - p >= (ptrdiff_t)sizeof(word)) {
		word = kbr_varint_load64(p);
		last = ~word & KBR_VARINT_MORE;
		if (likely(last)) {
			v = kbr_varint_join(p, word, last);
			if (bits == 32 && (v.next - p > KBR_VARINT_MAX || v.raw > U32_MAX))
				v.next = NULL;
			return v;
		}
	}
	for (shift = 0; shift < bits && p < end; shift += 7) {
		u8 byte = *p++;

		/* the last group may hold only the bits that are left */
		if (bits - shift < 7 && byte >> (bits - shift))
			break;
		v.raw |= (u64)(byte & 0x7f) << shift;
		if (byte < 0x80) {
			v.next = p;
			break;
		}
	}
	return v;
}

/** kbr_varint_write_long() - kbr_varint_write() for any number of bytes */
u8 *kbr_varint_write_long(u8 *p, u64 raw)
{
	while (raw >= 0x80) {
		*p++ = (u8)raw | 0x80;
		raw >>= 7;
	}
	*p++ = (u8)raw;
	return p;
}

unsigned int kbr_varlong_size(s64 val)
{
	return (fls64(kbr_varlong_zigzag(val) | 1) + 6) / 7;
}

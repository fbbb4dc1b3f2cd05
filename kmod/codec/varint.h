/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Variable-length integers of Kafka's record format (zig-zag, base 128).
 *
 * Source: Kafka protocol guide, "Record" (message format v2). Decoders are
 * bounds-checked and refuse encodings longer than 5 (int) or 10 (long) bytes
 * and values that overflow.
 */
#ifndef _KBR_CODEC_VARINT_H
#define _KBR_CODEC_VARINT_H

#include <linux/compiler.h>
#include <linux/string.h>
#include <linux/types.h>
#include <asm/byteorder.h>

#define KBR_VARINT_MAX	5
#define KBR_VARLONG_MAX	10
/* The continuation bits of eight bytes */
#define KBR_VARINT_MORE	0x8080808080808080ull

/* The slow path returns this struct in registers, so that its callers need not keep variables on the stack. */
struct kbr_varint_raw {
	const u8 *next;		/* NULL if there is no varint */
	u64 raw;
};

/* The slow paths, for varints of three or more bytes and for those near the end of the buffer */
struct kbr_varint_raw kbr_varint_read_long(const u8 *p, const u8 *end, unsigned int bits);
u8 *kbr_varint_write_long(u8 *p, u64 raw);

/* Unaligned loads and stores. The user-mode kernel is built with -fno-builtin, where memcpy() is a real call. */
static __always_inline u16 kbr_varint_load16(const u8 *p)
{
	__le16 word;

	__builtin_memcpy(&word, p, sizeof(word));
	return le16_to_cpu(word);
}

static __always_inline u64 kbr_varint_load64(const u8 *p)
{
	__le64 word;

	__builtin_memcpy(&word, p, sizeof(word));
	return le64_to_cpu(word);
}

static __always_inline void kbr_varint_store64(u8 *p, u64 val)
{
	__le64 word = cpu_to_le64(val);

	__builtin_memcpy(p, &word, sizeof(word));
}

static inline s32 kbr_varint_unzigzag(u32 raw)
{
	return (s32)((raw >> 1) ^ (0 - (raw & 1)));
}

static inline s64 kbr_varlong_unzigzag(u64 raw)
{
	return (s64)((raw >> 1) ^ (0 - (raw & 1)));
}

static inline u32 kbr_varint_zigzag(s32 val)
{
	return (u32)val << 1 ^ (u32)(val >> 31);
}

static inline u64 kbr_varlong_zigzag(s64 val)
{
	return (u64)val << 1 ^ (u64)(val >> 63);
}

/**
 * kbr_varlong_read() - read one varlong, still in zig-zag form
 * @pos: first byte; the byte after the varlong if it was read
 * @end: first byte that may not be read
 * @bits: most bits of the value: 32 for a varint, 64
 * @raw: result: even for 0, 1, 2, ..., odd for -1, -2, ...
 *
 * Values of one or two bytes, which include nearly all lengths in a record, are read inline.
 *
 * Return: false if the varlong is truncated, too long or overflows.
 */
static __always_inline bool kbr_varlong_read(const u8 **pos, const u8 *end, unsigned int bits,
					     u64 *raw)
{
	const u8 *p = *pos;
	struct kbr_varint_raw v;

	/* At least two bytes are readable. */
	if (likely(p < end - 1)) {
		if (p[0] < 0x80) {
			*raw = p[0];
			*pos = p + 1;
			return true;
		}
		if (likely(p[1] < 0x80)) {
			*raw = p[0] - 0x80 + ((u32)p[1] << 7);
			*pos = p + 2;
			return true;
		}
	}
	v = kbr_varint_read_long(p, end, bits);
	if (!v.next)
		return false;
	*raw = v.raw;
	*pos = v.next;
	return true;
}

/** kbr_varint_read() - kbr_varlong_read() for a 32-bit varint */
static __always_inline bool kbr_varint_read(const u8 **pos, const u8 *end, u32 *raw)
{
	u64 val;

	if (unlikely(!kbr_varlong_read(pos, end, 32, &val)))
		return false;
	*raw = (u32)val;
	return true;
}

/**
 * kbr_varint_peek() - read a varint of at most 3 bytes; the caller ensures that 3 bytes are readable
 * @pos: first byte; the byte after the varint if it was read
 * @raw: result, in zig-zag form
 *
 * Return: false if it is longer.
 */
static __always_inline bool kbr_varint_peek(const u8 **pos, u32 *raw)
{
	const u8 *p = *pos;

	if (p[0] < 0x80) {
		*raw = p[0];
		*pos = p + 1;
		return true;
	}
	if (likely(p[1] < 0x80)) {
		*raw = p[0] - 0x80 + ((u32)p[1] << 7);
		*pos = p + 2;
		return true;
	}
	*raw = p[0] - 0x80 + ((p[1] - 0x80u) << 7) + ((u32)p[2] << 14);
	*pos = p + 3;
	return likely(p[2] < 0x80);
}

/** kbr_varint_peek_len() - kbr_varint_peek() for a length; a negative length becomes larger than any buffer */
static __always_inline bool kbr_varint_peek_len(const u8 **pos, u32 *len)
{
	u32 raw;

	if (unlikely(!kbr_varint_peek(pos, &raw)))
		return false;
	*len = raw >> 1 | raw << 31;
	return true;
}

/* Encode a two-byte varint: shift the upper seven bits into the second byte, and set the continuation bit. */
static __always_inline u16 kbr_varint_pair(u32 raw)
{
	return (u16)(raw + (raw & 0x3f80) + 0x80);
}

/** kbr_varint_is() - do the two bytes at @p encode @raw, which must be a two-byte varint? */
static __always_inline bool kbr_varint_is(const u8 *p, u32 raw)
{
	return kbr_varint_load16(p) == kbr_varint_pair(raw);
}

/** kbr_varint_store() - write @raw, which takes two bytes, at @p */
static __always_inline void kbr_varint_store(u8 *p, u32 raw)
{
	__le16 word = cpu_to_le16(kbr_varint_pair(raw));

	__builtin_memcpy(p, &word, sizeof(word));
}

/* Write a value that is already in zig-zag form. One and two bytes are written inline. */
static __always_inline u8 *kbr_varint_write(u8 *p, u64 raw)
{
	if (raw < 0x80) {
		*p = (u8)raw;
		return p + 1;
	}
	if (unlikely(raw >= 0x4000))
		return kbr_varint_write_long(p, raw);
	kbr_varint_store(p, (u32)raw);
	return p + 2;
}

/** kbr_varint_encode() - write @val at @p, which has room for KBR_VARINT_MAX bytes; returns the end */
static inline u8 *kbr_varint_encode(u8 *p, s32 val)
{
	return kbr_varint_write(p, kbr_varint_zigzag(val));
}

/** kbr_varlong_encode() - write @val at @p, which has room for KBR_VARLONG_MAX bytes; returns the end */
static inline u8 *kbr_varlong_encode(u8 *p, s64 val)
{
	return kbr_varint_write(p, kbr_varlong_zigzag(val));
}

/** kbr_varlong_size() - bytes kbr_varlong_encode() will take */
unsigned int kbr_varlong_size(s64 val);

/** kbr_varint_size() - bytes kbr_varint_encode() will take */
static inline unsigned int kbr_varint_size(s32 val)
{
	u32 raw = kbr_varint_zigzag(val);

	if (likely(raw < 0x4000))
		return raw < 0x80 ? 1 : 2;
	return kbr_varlong_size(val);
}

#endif /* _KBR_CODEC_VARINT_H */

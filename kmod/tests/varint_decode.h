/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* Reads signed varints for the tests of codec/varint.h, in the kernel and in user space. */
#ifndef _KBR_TESTS_VARINT_DECODE_H
#define _KBR_TESTS_VARINT_DECODE_H

#include "codec/varint.h"

/**
 * kbr_varint_decode() - read one zig-zag varint
 * @p: first byte
 * @end: first byte that may not be read
 * @val: result, written on success only
 *
 * Return: the byte after the varint; NULL if the varint is truncated, too long or overflows.
 */
static inline const u8 *kbr_varint_decode(const u8 *p, const u8 *end, s32 *val)
{
	u32 raw;

	if (unlikely(!kbr_varint_read(&p, end, &raw)))
		return NULL;
	*val = kbr_varint_unzigzag(raw);
	return p;
}

/** kbr_varlong_decode() - kbr_varint_decode() for a 64-bit varlong */
static inline const u8 *kbr_varlong_decode(const u8 *p, const u8 *end, s64 *val)
{
	u64 raw;

	if (unlikely(!kbr_varlong_read(&p, end, 64, &raw)))
		return NULL;
	*val = kbr_varlong_unzigzag(raw);
	return p;
}

#endif /* _KBR_TESTS_VARINT_DECODE_H */

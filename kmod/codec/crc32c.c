// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * CRC-32C in the form in which Kafka stores it, computed by the kernel's
 * function or, in user space, by its replacement.
 */
#include <linux/limits.h>
#include <linux/minmax.h>

#include "codec/crc32c.h"
#include "kbr_crc32c.h"

/* The kernel's function takes the length as an unsigned int. */
static noinline u32 kbr_crc32c_huge(u32 crc, const void *data, size_t len)
{
	size_t part;

	for (; len; data += part, len -= part) {
		part = min_t(size_t, len, INT_MAX);
		crc = ~kbr_crc32c_update(~crc, data, part);
	}
	return crc;
}

u32 kbr_crc32c(u32 crc, const void *data, size_t len)
{
	if (unlikely(len > INT_MAX))
		return kbr_crc32c_huge(crc, data, len);
	/* The kernel's crc32c() does not invert its input and output. */
	return ~kbr_crc32c_update(~crc, data, len);
}

/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* The 32-bit MurmurHash2 with which Kafka's Java client chooses the partition of a key. */
#ifndef _KBR_CODEC_MURMUR2_H
#define _KBR_CODEC_MURMUR2_H

#include <linux/types.h>

static inline u32 kbr_murmur2(const u8 *key, size_t len)
{
	const u32 m = 0x5bd1e995;
	u32 hash = 0x9747b28c ^ (u32)len, word, i;

	for (; len >= 4; len -= 4, key += 4) {
		word = (key[0] | key[1] << 8 | key[2] << 16 | (u32)key[3] << 24) * m;
		hash = hash * m ^ (word ^ word >> 24) * m;
	}
	for (i = 0; i < len; i++)
		hash ^= key[i] << 8 * i;
	if (len)
		hash *= m;
	hash = (hash ^ hash >> 13) * m;
	return hash ^ hash >> 15;
}

#endif /* _KBR_CODEC_MURMUR2_H */

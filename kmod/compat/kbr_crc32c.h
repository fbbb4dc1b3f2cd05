/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Since 6.14, crc32c() uses the CPU's instruction directly. Older kernels go through the crypto API, which
 * costs more than the checksum of one record, so short buffers use the instruction here.
 */
#ifndef _KBR_COMPAT_CRC32C_H
#define _KBR_COMPAT_CRC32C_H

#include <linux/crc32c.h>
#include <linux/version.h>

#if LINUX_VERSION_CODE < KERNEL_VERSION(6, 14, 0) && defined(CONFIG_X86_64)

#include <asm/cpufeature.h>

/* From this many bytes on, the kernel's crc32c() is faster, because it computes three streams at once. */
#define KBR_CRC32C_LONG		512u

static __always_inline u64 kbr_crc32c_word(u64 crc, const u64 *word)
{
	asm("crc32q %1, %0" : "+r" (crc) : "m" (*word));
	return crc;
}

static inline u32 kbr_crc32c_update(u32 seed, const u8 *p, unsigned int len)
{
	const u8 *end = p + (len & ~31u);
	u64 crc = seed;

	if (len >= KBR_CRC32C_LONG || !boot_cpu_has(X86_FEATURE_XMM4_2))
		return crc32c(seed, p, len);
	for (; p < end; p += 32) {
		crc = kbr_crc32c_word(crc, (const u64 *)p);
		crc = kbr_crc32c_word(crc, (const u64 *)(p + 8));
		crc = kbr_crc32c_word(crc, (const u64 *)(p + 16));
		crc = kbr_crc32c_word(crc, (const u64 *)(p + 24));
	}
	if (len & 16) {
		crc = kbr_crc32c_word(crc, (const u64 *)p);
		crc = kbr_crc32c_word(crc, (const u64 *)(p + 8));
		p += 16;
	}
	if (len & 8) {
		crc = kbr_crc32c_word(crc, (const u64 *)p);
		p += 8;
	}
	if (len & 4) {
		asm("crc32l %1, %k0" : "+r" (crc) : "m" (*(const u32 *)p));
		p += 4;
	}
	if (len & 2) {
		asm("crc32w %1, %k0" : "+r" (crc) : "m" (*(const u16 *)p));
		p += 2;
	}
	if (len & 1)
		asm("crc32b %1, %k0" : "+r" (crc) : "m" (*p));
	return crc;
}

#else

#define kbr_crc32c_update(seed, p, len)	crc32c(seed, p, len)

#endif

#endif /* _KBR_COMPAT_CRC32C_H */

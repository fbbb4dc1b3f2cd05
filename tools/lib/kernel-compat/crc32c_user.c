// SPDX-License-Identifier: LGPL-2.1-or-later
/* CRC-32C for user space: with the processor's instruction if it has one, else with eight tables. */
#include <endian.h>
#include <linux/crc32c.h>
#include <linux/types.h>
#include <string.h>

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <sys/auxv.h>
#endif

#define KBR_CRC32C_POLY	0x82f63b78u	/* reflected */

static u32 kbr_crc32c_tables[8][256];

static void kbr_crc32c_fill_tables(void)
{
	unsigned int i, j;

	for (i = 0; i < 256; i++) {
		u32 crc = i;

		for (j = 0; j < 8; j++)
			crc = crc & 1 ? crc >> 1 ^ KBR_CRC32C_POLY : crc >> 1;
		kbr_crc32c_tables[0][i] = crc;
	}
	for (i = 0; i < 256; i++)
		for (j = 1; j < 8; j++) {
			u32 crc = kbr_crc32c_tables[j - 1][i];

			kbr_crc32c_tables[j][i] = crc >> 8 ^ kbr_crc32c_tables[0][crc & 0xff];
		}
}

u32 kbr_user_crc32c_table(u32 crc, const void *data, size_t len)
{
	const u8 *p = data;

	for (; len >= 8; len -= 8, p += 8) {
		crc ^= p[0] | (u32)p[1] << 8 | (u32)p[2] << 16 | (u32)p[3] << 24;
		crc = kbr_crc32c_tables[7][crc & 0xff] ^
		      kbr_crc32c_tables[6][crc >> 8 & 0xff] ^
		      kbr_crc32c_tables[5][crc >> 16 & 0xff] ^
		      kbr_crc32c_tables[4][crc >> 24] ^
		      kbr_crc32c_tables[3][p[4]] ^ kbr_crc32c_tables[2][p[5]] ^
		      kbr_crc32c_tables[1][p[6]] ^ kbr_crc32c_tables[0][p[7]];
	}
	while (len--)
		crc = crc >> 8 ^ kbr_crc32c_tables[0][(crc ^ *p++) & 0xff];
	return crc;
}

#if defined(__x86_64__)
#define KBR_CRC32C_TARGET		__attribute__((target("sse4.2")))
#define kbr_crc32c_word(crc, word)	_mm_crc32_u64(crc, word)
#define kbr_crc32c_byte(crc, byte)	_mm_crc32_u8(crc, byte)

static bool kbr_crc32c_find_instruction(void)
{
	__builtin_cpu_init();
	return __builtin_cpu_supports("sse4.2");
}
#elif defined(__aarch64__)
/* Assembly, because gcc and clang switch on the intrinsics of <arm_acle.h> in different ways */
#define KBR_CRC32C_TARGET

static inline u64 kbr_crc32c_word(u64 crc, u64 word)
{
	__asm__(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r" (crc) : "r" (word));
	return crc;
}

static inline u32 kbr_crc32c_byte(u32 crc, u32 byte)
{
	__asm__(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r" (crc) : "r" (byte));
	return crc;
}

static bool kbr_crc32c_find_instruction(void)
{
	return getauxval(AT_HWCAP) & HWCAP_CRC32;
}
#endif

#ifdef KBR_CRC32C_TARGET
static bool kbr_crc32c_has_instruction;

static inline u64 kbr_load64(const u8 *p)
{
	u64 word;

	memcpy(&word, p, sizeof(word));
	return le64toh(word);
}

KBR_CRC32C_TARGET __attribute__((always_inline))
static inline u64 kbr_crc32c_64(u64 wide, const u8 *p)
{
	wide = kbr_crc32c_word(wide, kbr_load64(p));
	wide = kbr_crc32c_word(wide, kbr_load64(p + 8));
	wide = kbr_crc32c_word(wide, kbr_load64(p + 16));
	wide = kbr_crc32c_word(wide, kbr_load64(p + 24));
	wide = kbr_crc32c_word(wide, kbr_load64(p + 32));
	wide = kbr_crc32c_word(wide, kbr_load64(p + 40));
	wide = kbr_crc32c_word(wide, kbr_load64(p + 48));
	return kbr_crc32c_word(wide, kbr_load64(p + 56));
}

KBR_CRC32C_TARGET
static u32 kbr_user_crc32c_instruction(u32 crc, const u8 *p, size_t len)
{
	u64 wide = crc;

	for (; len >= 256; len -= 256, p += 256) {
		wide = kbr_crc32c_64(wide, p);
		wide = kbr_crc32c_64(wide, p + 64);
		wide = kbr_crc32c_64(wide, p + 128);
		wide = kbr_crc32c_64(wide, p + 192);
	}
	for (; len >= 8; len -= 8, p += 8)
		wide = kbr_crc32c_word(wide, kbr_load64(p));
	crc = (u32)wide;
	while (len--)
		crc = kbr_crc32c_byte(crc, *p++);
	return crc;
}
#endif

u32 kbr_user_crc32c(u32 crc, const void *data, size_t len)
{
#ifdef KBR_CRC32C_TARGET
	if (likely(kbr_crc32c_has_instruction))
		return kbr_user_crc32c_instruction(crc, data, len);
#endif
	return kbr_user_crc32c_table(crc, data, len);
}

__attribute__((constructor))
static void kbr_crc32c_init(void)
{
	kbr_crc32c_fill_tables();
#ifdef KBR_CRC32C_TARGET
	kbr_crc32c_has_instruction = kbr_crc32c_find_instruction();
#endif
}

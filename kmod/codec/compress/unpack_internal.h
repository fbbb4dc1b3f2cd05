/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Private to kmod/codec: the functions of a compression format, and the
 * interface to the decompressors that they use.
 *
 * Each format has two functions. _size() reads only the framing and returns
 * the room that the decompressed records need, so one allocation is enough and a
 * decompression bomb is refused before anything is allocated for it. _expand()
 * then decompresses into that buffer. It does not rely on _size(): it never
 * writes beyond the buffer. The buffer may hold another client's records, so
 * _expand() writes each byte that it returns, and copies only from those.
 *
 * The kbr_lib_*() functions call the decompressors: unpack_lib.c those of the
 * kernel, tools/lib/kernel-compat/unpack_user.c the libraries of user space.
 */
#ifndef _KBR_CODEC_COMPRESS_UNPACK_INTERNAL_H
#define _KBR_CODEC_COMPRESS_UNPACK_INTERNAL_H

#include <linux/types.h>

struct kbr_spare;

/**
 * struct kbr_unpacker - one compression format
 * @size: returns an upper bound, at most @max, on the expanded size of the @len bytes at @src; -EBADMSG;
 *	-EFBIG if they certainly expand to more than @max
 * @expand: decompress into the @dst_size bytes at @dst; returns bytes written,
 *	-EBADMSG, -EFBIG if they don't fit, -ENOMEM
 */
struct kbr_unpacker {
	ssize_t (*size)(const u8 *src, size_t len, size_t max);
	ssize_t (*expand)(const u8 *src, size_t len, u8 *dst, size_t dst_size);
};

extern const struct kbr_unpacker kbr_gzip_unpacker;
extern const struct kbr_unpacker kbr_snappy_unpacker;
extern const struct kbr_unpacker kbr_lz4_unpacker;
extern const struct kbr_unpacker kbr_zstd_unpacker;

static inline u32 kbr_get_le32(const u8 *p)
{
	return p[0] | (u32)p[1] << 8 | (u32)p[2] << 16 | (u32)p[3] << 24;
}

static inline u32 kbr_get_be32(const u8 *p)
{
	return p[3] | (u32)p[2] << 8 | (u32)p[1] << 16 | (u32)p[0] << 24;
}

/**
 * kbr_lib_inflate() - decompress one raw deflate stream from @src into @dst
 *
 * Return: 0 if all @src_len bytes became exactly @dst_len bytes; -EBADMSG;
 * -ENOMEM.
 */
int kbr_lib_inflate(const u8 *src, size_t src_len, u8 *dst, size_t dst_len);

/**
 * kbr_lib_zstd() - decompress the Zstandard frames at @src into @dst
 *
 * Return: bytes written; -EBADMSG; -EFBIG if @dst_size is too small; -ENOMEM.
 */
ssize_t kbr_lib_zstd(const u8 *src, size_t src_len, u8 *dst, size_t dst_size);

/** kbr_lib_alloc() - allocate a buffer for records, or return NULL; pass @spare to kbr_lib_free() */
void *kbr_lib_alloc(size_t size, struct kbr_spare **spare);
void kbr_lib_free(void *data, struct kbr_spare *spare);

/** kbr_lib_begin_large() - wait for one of the few slots for decompressing large batches; false: no slot is needed */
bool kbr_lib_begin_large(void);
void kbr_lib_end_large(void);

/** kbr_lib_crc32() - CRC-32 as in gzip (zlib's crc32() of one piece) */
u32 kbr_lib_crc32(const u8 *data, size_t len);

/** kbr_lib_xxh32() - xxHash32 with seed 0 */
u32 kbr_lib_xxh32(const u8 *data, size_t len);

#endif /* _KBR_CODEC_COMPRESS_UNPACK_INTERNAL_H */

/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Compression of records, for batches that compaction writes again. Each codec
 * has the form that Java clients write: a gzip member, framed snappy blocks, an
 * LZ4 frame of independent blocks, a Zstandard frame.
 *
 * The kbr_lib_*() functions call the compressors: pack_lib.c those of the
 * kernel, tools/lib/kernel-compat/pack_user.c the libraries of user space.
 */
#ifndef _KBR_CODEC_COMPRESS_PACK_H
#define _KBR_CODEC_COMPRESS_PACK_H

#include <linux/types.h>
#include "codec/batch.h"
#include "codec/compress/scratch.h"

/** kbr_pack_bound() - room that @len bytes may need at most when compressed */
size_t kbr_pack_bound(enum kbr_codec codec, size_t len);

/**
 * kbr_pack() - compress the records of a batch
 * @codec: not KBR_CODEC_NONE
 * @src: the records
 * @len: bytes at @src, at most KBR_UNPACKED_BYTES_MAX
 * @dst: room for kbr_pack_bound() bytes
 * @work: memory for the compressor
 *
 * Context: may sleep.
 * Return: bytes written; -EOPNOTSUPP if the kernel lacks the compressor, or for an
 * unknown codec; -ENOMEM.
 */
ssize_t kbr_pack(enum kbr_codec codec, const u8 *src, size_t len, u8 *dst, struct kbr_scratch *work);

/* log2 of the entries in the table of kbr_snappy_encode() */
#define KBR_SNAPPY_TABLE_BITS	14
#define KBR_SNAPPY_TABLE_SIZE	(sizeof(u16) << KBR_SNAPPY_TABLE_BITS)

/** kbr_snappy_bound() - room that a snappy block of @len bytes may need */
size_t kbr_snappy_bound(size_t len);

/**
 * kbr_snappy_encode() - one bare snappy block
 * @table: KBR_SNAPPY_TABLE_SIZE bytes of work memory, which need no initialisation
 * @src: bytes to compress
 * @len: number of bytes, at most U32_MAX
 * @dst: room for kbr_snappy_bound() bytes
 *
 * Return: bytes written.
 */
size_t kbr_snappy_encode(u16 *table, const u8 *src, size_t len, u8 *dst);

/**
 * kbr_lib_pack_deflate() - compress the @len bytes at @src into one raw deflate stream at @dst
 *
 * Return: bytes written; -EOPNOTSUPP; -ENOMEM.
 */
ssize_t kbr_lib_pack_deflate(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			     struct kbr_scratch *work);

/** kbr_lib_pack_zstd() - write one Zstandard frame with its content size; returns as kbr_lib_pack_deflate() */
ssize_t kbr_lib_pack_zstd(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			  struct kbr_scratch *work);

/** kbr_lib_pack_lz4() - write one LZ4 block; returns as kbr_lib_pack_deflate(), or 0 if @dst_size is too small */
ssize_t kbr_lib_pack_lz4(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			 struct kbr_scratch *work);

#endif /* _KBR_CODEC_COMPRESS_PACK_H */

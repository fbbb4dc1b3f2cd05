// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Compresses the records of a batch: the framing of each codec around what the
 * compressors produce.
 */
#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/sizes.h>
#include <linux/string.h>
#include <asm/byteorder.h>

#include "codec/compress/pack.h"
#include "codec/compress/unpack_internal.h"

#define KBR_GZIP_TRAILER_LEN	8

/* Java's library frames blocks of 32 KiB each */
#define KBR_XERIAL_BLOCK	SZ_32K

#define KBR_LZ4_BLOCK		SZ_64K
#define KBR_LZ4_UNCOMPRESSED	0x80000000u

/* A gzip header without a file name or time, from an unknown operating system */
static const u8 kbr_gzip_header[] = { 0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255 };

/* The xerial header: magic, version, and the oldest version that can read the stream */
static const u8 kbr_xerial_header[] = { 0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1 };

/* An LZ4 frame header: magic, independent blocks without checksums, 64 KiB block size, header checksum */
static const u8 kbr_lz4_header[] = { 0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82 };

static u8 *kbr_put_le32(u8 *p, u32 val)
{
	p[0] = (u8)val;
	p[1] = (u8)(val >> 8);
	p[2] = (u8)(val >> 16);
	p[3] = (u8)(val >> 24);
	return p + 4;
}

size_t kbr_pack_bound(enum kbr_codec codec, size_t len)
{
	switch (codec) {
	case KBR_CODEC_GZIP:
		/* This is zlib's bound for any settings. */
		return sizeof(kbr_gzip_header) + KBR_GZIP_TRAILER_LEN +
		       len + (len >> 5) + (len >> 7) + (len >> 11) + 7;
	case KBR_CODEC_SNAPPY:
		return sizeof(kbr_xerial_header) +
		       (len / KBR_XERIAL_BLOCK + 1) * (4 + kbr_snappy_bound(KBR_XERIAL_BLOCK));
	case KBR_CODEC_LZ4:
		/* Incompressible blocks are stored as they are. Each block header, and the end mark, takes 4 bytes. */
		return sizeof(kbr_lz4_header) + len + 4 * (len / KBR_LZ4_BLOCK + 1) + 4;
	default:
		/* ZSTD_compressBound() or a little more */
		return len + (len >> 8) + 64;
	}
}

static ssize_t kbr_pack_gzip(const u8 *src, size_t len, u8 *dst, struct kbr_scratch *work)
{
	size_t room = kbr_pack_bound(KBR_CODEC_GZIP, len) - sizeof(kbr_gzip_header) -
		      KBR_GZIP_TRAILER_LEN;
	u8 *p = dst + sizeof(kbr_gzip_header);
	ssize_t size;

	memcpy(dst, kbr_gzip_header, sizeof(kbr_gzip_header));
	size = kbr_lib_pack_deflate(src, len, p, room, work);
	if (size < 0)
		return size;
	p = kbr_put_le32(p + size, kbr_lib_crc32(src, len));
	return kbr_put_le32(p, (u32)len) - dst;
}

static ssize_t kbr_pack_snappy(const u8 *src, size_t len, u8 *dst, struct kbr_scratch *work)
{
	u8 *p = dst + sizeof(kbr_xerial_header);
	int err;

	err = kbr_scratch_reserve(work, KBR_SNAPPY_TABLE_SIZE);
	if (err)
		return err;
	memcpy(dst, kbr_xerial_header, sizeof(kbr_xerial_header));
	while (len) {
		size_t n = min_t(size_t, len, KBR_XERIAL_BLOCK), size;
		__be32 head;

		size = kbr_snappy_encode(work->data, src, n, p + 4);
		head = cpu_to_be32((u32)size);
		memcpy(p, &head, sizeof(head));
		p += sizeof(head) + size;
		src += n;
		len -= n;
	}
	return p - dst;
}

static ssize_t kbr_pack_lz4(const u8 *src, size_t len, u8 *dst, struct kbr_scratch *work)
{
	u8 *p = dst + sizeof(kbr_lz4_header);

	memcpy(dst, kbr_lz4_header, sizeof(kbr_lz4_header));
	while (len) {
		size_t n = min_t(size_t, len, KBR_LZ4_BLOCK);
		ssize_t size = kbr_lib_pack_lz4(src, n, p + 4, n - 1, work);

		if (size < 0)
			return size;
		if (size) {
			p = kbr_put_le32(p, (u32)size) + size;
		} else {
			p = kbr_put_le32(p, (u32)n | KBR_LZ4_UNCOMPRESSED);
			memcpy(p, src, n);
			p += n;
		}
		src += n;
		len -= n;
	}
	return kbr_put_le32(p, 0) - dst;
}

ssize_t kbr_pack(enum kbr_codec codec, const u8 *src, size_t len, u8 *dst, struct kbr_scratch *work)
{
	switch (codec) {
	case KBR_CODEC_GZIP:
		return kbr_pack_gzip(src, len, dst, work);
	case KBR_CODEC_SNAPPY:
		return kbr_pack_snappy(src, len, dst, work);
	case KBR_CODEC_LZ4:
		return kbr_pack_lz4(src, len, dst, work);
	case KBR_CODEC_ZSTD:
		return kbr_lib_pack_zstd(src, len, dst, kbr_pack_bound(codec, len), work);
	default:
		return -EOPNOTSUPP;
	}
}

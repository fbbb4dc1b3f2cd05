// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * The kbr_lib_*() functions of unpack_internal.h for the kernel, with its own
 * decompressors and checksums. User space uses another file instead.
 *
 * Work memory is kept per CPU (base/spare.h), so it does not grow with the number of partitions.
 */
#include <linux/crc32.h>
#include <linux/errno.h>
#include <linux/xxhash.h>
#include <linux/zlib.h>
#include <linux/zstd.h>

#include "base/spare.h"
#include "base/unpack_turn.h"
#include "codec/compress/unpack_internal.h"

bool kbr_lib_begin_large(void)
{
	return kbr_unpack_turn_begin();
}

void kbr_lib_end_large(void)
{
	kbr_unpack_turn_end();
}

void *kbr_lib_alloc(size_t size, struct kbr_spare **spare)
{
	return kbr_spare_alloc(KBR_SPARE_RECORDS, size, spare);
}

void kbr_lib_free(void *data, struct kbr_spare *spare)
{
	kbr_spare_free(data, spare);
}

int kbr_lib_inflate(const u8 *src, size_t src_len, u8 *dst, size_t dst_len)
{
	struct z_stream_s stream = {
		.next_in = src,
		.avail_in = src_len,
		.next_out = dst,
		.avail_out = dst_len,
	};
	struct kbr_spare *spare;
	int ret;

	stream.workspace = kbr_spare_alloc(KBR_SPARE_GZIP, zlib_inflate_workspacesize(), &spare);
	if (!stream.workspace)
		return -ENOMEM;
	/* a negative window size means raw deflate */
	ret = zlib_inflateInit2(&stream, -MAX_WBITS);
	if (ret == Z_OK)
		ret = zlib_inflate(&stream, Z_FINISH);
	kbr_spare_free(stream.workspace, spare);
	return ret == Z_STREAM_END && !stream.avail_in && !stream.avail_out ? 0 : -EBADMSG;
}

ssize_t kbr_lib_zstd(const u8 *src, size_t src_len, u8 *dst, size_t dst_size)
{
	size_t size = zstd_dctx_workspace_bound(), ret;
	struct kbr_spare *spare;
	void *workspace = kbr_spare_alloc(KBR_SPARE_ZSTD, size, &spare);
	zstd_dctx *dctx;

	if (!workspace)
		return -ENOMEM;
	/* Reuse the context, which each frame resets. Creating one executes CPUID, which a hypervisor traps. */
	dctx = spare && spare->state ? spare->state : zstd_init_dctx(workspace, size);
	if (spare)
		spare->state = dctx;
	ret = dctx ? zstd_decompress_dctx(dctx, dst, dst_size, src, src_len) : 0;
	kbr_spare_free(workspace, spare);
	if (!dctx)
		return -ENOMEM;
	if (!zstd_is_error(ret))
		return ret;
	return zstd_get_error_code(ret) == ZSTD_error_dstSize_tooSmall ? -EFBIG : -EBADMSG;
}

u32 kbr_lib_crc32(const u8 *data, size_t len)
{
	return ~crc32_le(~0, data, len);
}

u32 kbr_lib_xxh32(const u8 *data, size_t len)
{
	return xxh32(data, len, 0);
}

// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * The user-space implementation of the kbr_lib_pack_*() functions of kmod/codec/compress/pack.h, with
 * zlib, liblz4 and libzstd, which allocate their own memory.
 */
#include <errno.h>
#include <linux/types.h>
#include <lz4.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "codec/compress/pack.h"

ssize_t kbr_lib_pack_deflate(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			     struct kbr_scratch *work)
{
	z_stream stream = {
		.next_in = (Bytef *)src,
		.avail_in = len,
		.next_out = dst,
		.avail_out = dst_size,
	};
	int ret;

	(void)work;
	if (deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, -MAX_WBITS, 8,
			 Z_DEFAULT_STRATEGY) != Z_OK)
		return -ENOMEM;
	ret = deflate(&stream, Z_FINISH);
	deflateEnd(&stream);
	return ret == Z_STREAM_END ? (ssize_t)stream.total_out : -EOPNOTSUPP;
}

ssize_t kbr_lib_pack_zstd(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			  struct kbr_scratch *work)
{
	size_t ret = ZSTD_compress(dst, dst_size, src, len, ZSTD_CLEVEL_DEFAULT);

	(void)work;
	if (!ZSTD_isError(ret))
		return ret;
	return ZSTD_getErrorCode(ret) == ZSTD_error_memory_allocation ? -ENOMEM : -EOPNOTSUPP;
}

ssize_t kbr_lib_pack_lz4(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			 struct kbr_scratch *work)
{
	(void)work;
	return LZ4_compress_default((const char *)src, (char *)dst, len, dst_size);
}

// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * The kbr_lib_pack_*() functions of pack.h for the kernel. The kernel's compressors are Kconfig options without
 * a prompt, so they exist only if other code selects them. If one is missing, compaction stores the batches of
 * that codec uncompressed.
 */
#include <linux/errno.h>
#include <linux/lz4.h>
#include <linux/printk.h>
#include <linux/types.h>
#include <linux/zlib.h>
#include <linux/zstd.h>

#include "codec/compress/pack.h"

#define KBR_DEFLATE_MEM_LEVEL	8
#define KBR_ZSTD_LEVEL		3

#define kbr_lib_lacks(name, option) ({							\
	pr_warn_once("the kernel cannot compress with %s (%s); compaction stores such batches uncompressed\n", \
		     name, option);							\
	-EOPNOTSUPP; })

ssize_t kbr_lib_pack_deflate(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			     struct kbr_scratch *work)
{
#if IS_ENABLED(CONFIG_ZLIB_DEFLATE)
	struct z_stream_s stream = {
		.next_in = src,
		.avail_in = len,
		.next_out = dst,
		.avail_out = dst_size,
	};
	int ret;

	ret = kbr_scratch_reserve(work, zlib_deflate_workspacesize(MAX_WBITS, KBR_DEFLATE_MEM_LEVEL));
	if (ret)
		return ret;
	stream.workspace = work->data;
	/* a negative window size means raw deflate */
	ret = zlib_deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, -MAX_WBITS,
				KBR_DEFLATE_MEM_LEVEL, Z_DEFAULT_STRATEGY);
	if (ret == Z_OK)
		ret = zlib_deflate(&stream, Z_FINISH);
	return ret == Z_STREAM_END ? (ssize_t)stream.total_out : -EOPNOTSUPP;
#else
	return kbr_lib_lacks("gzip", "CONFIG_ZLIB_DEFLATE");
#endif
}

ssize_t kbr_lib_pack_zstd(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			  struct kbr_scratch *work)
{
#if IS_ENABLED(CONFIG_ZSTD_COMPRESS)
	const zstd_parameters params = zstd_get_params(KBR_ZSTD_LEVEL, len);
	zstd_cctx *cctx;
	size_t ret;
	int err;

	err = kbr_scratch_reserve(work, zstd_cctx_workspace_bound(&params.cParams));
	if (err)
		return err;
	cctx = zstd_init_cctx(work->data, work->size);
	if (!cctx)
		return -EOPNOTSUPP;
	ret = zstd_compress_cctx(cctx, dst, dst_size, src, len, &params);
	return zstd_is_error(ret) ? -EOPNOTSUPP : (ssize_t)ret;
#else
	return kbr_lib_lacks("zstd", "CONFIG_ZSTD_COMPRESS");
#endif
}

ssize_t kbr_lib_pack_lz4(const u8 *src, size_t len, u8 *dst, size_t dst_size,
			 struct kbr_scratch *work)
{
#if IS_ENABLED(CONFIG_LZ4_COMPRESS)
	int err;

	err = kbr_scratch_reserve(work, LZ4_MEM_COMPRESS);
	if (err)
		return err;
	return LZ4_compress_default(src, dst, len, dst_size, work->data);
#else
	return kbr_lib_lacks("LZ4", "CONFIG_LZ4_COMPRESS");
#endif
}

// SPDX-License-Identifier: GPL-2.0-only
/* Compression: what the packers write, other libraries and our decompressors read. */
#include <errno.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>

#include "base/limits.h"
#include "codec/compress/pack.h"
#include "codec/compress/unpack.h"
#include "tap.h"
#include "unit.h"

/* Bytes that repeat what was @period before, with so many percent of noise between */
static void some_bytes(u8 *bytes, size_t len, unsigned int period, unsigned int noise)
{
	size_t i;

	for (i = 0; i < len; i++)
		bytes[i] = i >= period && tap_random_below(100) >= noise ? bytes[i - period] :
									   (u8)tap_random();
}

static bool gunzip(const u8 *packed, size_t packed_len, u8 *out, size_t len)
{
	z_stream stream = { .next_in = (Bytef *)packed, .avail_in = packed_len, .next_out = out,
			    .avail_out = len };
	bool ok;

	/* gzip's wrapper, and no other */
	ok = inflateInit2(&stream, MAX_WBITS + 16) == Z_OK && inflate(&stream, Z_FINISH) == Z_STREAM_END;
	inflateEnd(&stream);
	return ok && !stream.avail_in && !stream.avail_out;
}

/* The stream of Java's library, whose first 16 bytes are fixed */
static bool unframe(const u8 *packed, size_t packed_len, u8 *out, size_t len)
{
	const u8 *p = packed + 16, *end = packed + packed_len;

	if (packed_len < 16 || memcmp(packed, "\x82SNAPPY\0\0\0\0\1\0\0\0\1", 16))
		return false;
	while (end - p >= 4) {
		size_t block = (size_t)p[0] << 24 | p[1] << 16 | p[2] << 8 | p[3], size = len;

		p += 4;
		if (block > end - p || snappy_uncompress((const char *)p, block, (char *)out, &size) ||
		    size > 32768)
			return false;
		p += block;
		out += size;
		len -= size;
	}
	return p == end && !len;
}

static bool unlz4(const u8 *packed, size_t packed_len, u8 *out, size_t len)
{
	size_t left = packed_len, size = len, ret;
	LZ4F_dctx *dctx;

	if (LZ4F_isError(LZ4F_createDecompressionContext(&dctx, LZ4F_VERSION)))
		return false;
	ret = LZ4F_decompress(dctx, out, &size, packed, &left, NULL);
	LZ4F_freeDecompressionContext(dctx);
	return !ret && size == len && left == packed_len;
}

static bool unzstd(const u8 *packed, size_t packed_len, u8 *out, size_t len)
{
	return ZSTD_getFrameContentSize(packed, packed_len) == len &&
	       ZSTD_decompress(out, len, packed, packed_len) == len;
}

static bool (* const decoders[])(const u8 *packed, size_t packed_len, u8 *out, size_t len) = {
	[KBR_CODEC_GZIP] = gunzip,
	[KBR_CODEC_SNAPPY] = unframe,
	[KBR_CODEC_LZ4] = unlz4,
	[KBR_CODEC_ZSTD] = unzstd,
};

static void test_codecs(void)
{
	const size_t max = 300000;
	u8 *plain = malloc(max), *out = malloc(max), *dst;
	struct kbr_scratch work = { 0 };
	struct kbr_unpacked u;
	struct kbr_batch b;
	enum kbr_codec codec;
	size_t len, size;
	ssize_t packed;
	int round;
	u8 *buf;

	for (round = 0; round < 150; round++) {
		unsigned int noise = tap_random_below(101), period = 1 + tap_random_below(3000);

		/* around the sizes of blocks, too */
		len = round < 20 ? (size_t)round : tap_random_below(max);
		if (round % 10 == 9)
			len = 32768 * (1 + tap_random_below(8)) + tap_random_below(3) - 1;
		some_bytes(plain, len, period, noise);
		for (codec = KBR_CODEC_GZIP; codec <= KBR_CODEC_ZSTD; codec++) {
			tap_context("codec %d, %zu bytes, period %u, noise %u", codec, len, period,
				    noise);
			dst = malloc(kbr_pack_bound(codec, len));
			packed = kbr_pack(codec, plain, len, dst, &work);
			if (!expect(packed > 0 && packed <= kbr_pack_bound(codec, len)))
				continue;
			memset(out, 0xee, max);
			if (expect(decoders[codec](dst, packed, out, len)))
				expect_bytes(out, len, plain, len);
			buf = unit_batch(codec, 1, dst, packed, &size);
			kbr_batch_decode(&b, buf, size);
			if (expect_eq(kbr_unpack(&b, buf, len, &u), 0)) {
				expect_bytes(u.data, u.len, plain, len);
				kbr_unpacked_release(&u);
			}
			free(buf);
			free(dst);
		}
	}
	expect_eq(kbr_pack(5, plain, 10, out, &work), -EOPNOTSUPP);
	kbr_scratch_release(&work);
	free(out);
	free(plain);
}

/* Blocks without framing, as libkbroker's producers write them: fragments of 64 KiB */
static void test_snappy(void)
{
	u16 *table = malloc(KBR_SNAPPY_TABLE_SIZE);
	size_t size = 200000, len, packed, out_len;
	u8 *plain = malloc(size), *out = malloc(size), *dst = malloc(kbr_snappy_bound(size));
	int round;

	for (round = 0; round < 300; round++) {
		unsigned int noise = tap_random_below(100), period = 1 + tap_random_below(3000);

		len = round < 40 ? (size_t)round : tap_random_below(size);
		tap_context("%zu bytes, period %u, noise %u", len, period, noise);
		some_bytes(plain, len, period, noise);
		packed = kbr_snappy_encode(table, plain, len, dst);
		expect(packed <= kbr_snappy_bound(len));
		out_len = size;
		if (expect_eq(snappy_uncompress((char *)dst, packed, (char *)out, &out_len),
			      SNAPPY_OK))
			expect_bytes(out, out_len, plain, len);
		memset(out, 0xee, size);
		expect_eq(kbr_snappy_decode(dst, packed, out, size), len);
		expect_bytes(out, len, plain, len);
	}
	free(dst);
	free(out);
	free(plain);
	free(table);
}

const struct tap_case pack_cases[] = {
	{ "pack: every codec can be read by its own library", test_codecs },
	{ "pack: bare snappy blocks", test_snappy },
	{ NULL, NULL }
};

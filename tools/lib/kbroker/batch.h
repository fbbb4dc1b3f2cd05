/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: building and reading record batches (Kafka's message format v2) in
 * memory. Producer and consumer use these functions; a program needs them only if it
 * transfers batches itself.
 */
#ifndef _KBROKER_BATCH_H
#define _KBROKER_BATCH_H

#include <kbroker/message.h>

#ifdef __cplusplus
extern "C" {
#endif

/** enum kbroker_codec - how a batch is compressed (Kafka's codec ids) */
enum kbroker_codec {
	KBROKER_CODEC_NONE = 0,
	KBROKER_CODEC_GZIP = 1,
	KBROKER_CODEC_SNAPPY = 2,
	KBROKER_CODEC_LZ4 = 3,
	KBROKER_CODEC_ZSTD = 4,
};

/** KBROKER_LEVEL_DEFAULT - the compression library's own choice of level */
#define KBROKER_LEVEL_DEFAULT	INT32_MIN

/** kbroker_codec_find() - codec with Kafka's name "none", "gzip", "snappy", "lz4" or "zstd"; else -EINVAL */
int kbroker_codec_find(const char *name);
/** kbroker_codec_name() - Kafka's name for @codec, NULL for an unknown one */
const char *kbroker_codec_name(int codec);

/** struct kbroker_batch - a batch being built */
struct kbroker_batch;

/**
 * kbroker_batch_new() - create an empty batch
 * @batch: result
 * @size: largest size of the finished batch with its header, before compression
 *	(62 bytes to 100 MiB)
 * @codec: enum kbroker_codec
 * @level: the library's compression level, or KBROKER_LEVEL_DEFAULT
 *
 * Return: 0; -EINVAL; -ENOMEM.
 */
int kbroker_batch_new(struct kbroker_batch **batch, size_t size, int codec, int level);
/** kbroker_batch_free() - free a batch, which may be NULL */
void kbroker_batch_free(struct kbroker_batch *batch);
/** kbroker_batch_reset() - empty a batch, keeping its memory */
void kbroker_batch_reset(struct kbroker_batch *batch);

/**
 * kbroker_batch_add() - append one record, which is copied
 * @batch: the batch
 * @message: the record; partition, offset and leader epoch are ignored
 *
 * Return: 0; -ENOSPC if it does not fit (finish the batch, add to the next);
 * -EMSGSIZE if it does not fit an empty batch either; -EINVAL for lengths
 * beyond the format's.
 */
int kbroker_batch_add(struct kbroker_batch *batch, const struct kbroker_message *message);

/** kbroker_batch_count() - number of records in a batch */
uint32_t kbroker_batch_count(const struct kbroker_batch *batch);
/** kbroker_batch_length() - current size of a batch in bytes, before compression */
size_t kbroker_batch_length(const struct kbroker_batch *batch);

/**
 * kbroker_batch_finish() - compress a batch and write its header with the checksum
 * @batch: a batch with at least one record; reset it before you use it again
 * @data: result: the batch, owned by @batch and valid until that is reset or freed
 * @len: result: its size in bytes
 *
 * A batch that compression would make larger stays uncompressed.
 *
 * Return: 0; -EINVAL if it is empty; -ENOMEM.
 */
int kbroker_batch_finish(struct kbroker_batch *batch, const void **data, size_t *len);

/** struct kbroker_reader - reads the records of batches in memory */
struct kbroker_reader;

/** kbroker_reader_new() - create a reader without data; 0 or -ENOMEM */
int kbroker_reader_new(struct kbroker_reader **reader);
/** kbroker_reader_free() - free a reader, which may be NULL */
void kbroker_reader_free(struct kbroker_reader *reader);

/**
 * kbroker_reader_set() - set the batches to read
 * @reader: the reader
 * @data: one batch after the other; must stay valid while they are read
 * @len: size of @data in bytes
 * @offset: skip the records below this offset; 0 for none
 */
void kbroker_reader_set(struct kbroker_reader *reader, const void *data, size_t len, int64_t offset);

/**
 * kbroker_reader_next() - read the next record
 * @reader: the reader
 * @message: result, valid until the next call; its partition is not set
 *
 * Verifies checksums, decompresses all codecs and skips control batches.
 *
 * Return: 1; 0 at the end; -EBADMSG if a batch is damaged or incomplete, also at
 * each further call; -EFBIG if a batch expands to more than 32 MiB; -EOPNOTSUPP
 * for an unknown codec; -ENOMEM.
 */
int kbroker_reader_next(struct kbroker_reader *reader, struct kbroker_message *message);

/** kbroker_reader_position() - offset after the last record or batch that was read or skipped */
int64_t kbroker_reader_position(const struct kbroker_reader *reader);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_BATCH_H */

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* libkbroker: a record and its headers. */
#ifndef _KBROKER_MESSAGE_H
#define _KBROKER_MESSAGE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#ifdef __cplusplus
extern "C" {
#endif

/** KBROKER_PARTITION_ANY - for producing: the partitioner chooses the partition */
#define KBROKER_PARTITION_ANY	(-1)
/**
 * KBROKER_TIME_NOW - for producing: use the current time
 *
 * The first record of a batch gets the exact time, the others the time of the clock's
 * last tick, but never an earlier one than the first.
 */
#define KBROKER_TIME_NOW	INT64_MIN
/**
 * KBROKER_TIME_SAME - for producing: the record has come together with the one before it
 *
 * This is KBROKER_TIME_NOW, but a producer does not read the clock again while its batches fill.
 * It needs version 0.5 of the library.
 */
#define KBROKER_TIME_SAME	(INT64_MIN + 1)

/**
 * struct kbroker_message - one record
 * @key: its key; NULL for a null key
 * @key_len: bytes of @key
 * @value: its value; NULL for a null value (a tombstone on compacted topics)
 * @value_len: bytes of @value
 * @headers: its headers, encoded (kbroker_header_encode(), kbroker_header_next());
 *	those of a consumed record can be produced unchanged
 * @headers_len: bytes of @headers
 * @headers_count: number of headers
 * @partition: its partition, or KBROKER_PARTITION_ANY
 * @offset: its offset; ignored when producing
 * @timestamp: ms since 1970, -1 for none; KBROKER_TIME_NOW when producing
 * @leader_epoch: leader epoch of its batch; ignored when producing
 *
 * The code that fills the structure owns the memory that it points to.
 */
struct kbroker_message {
	const void *key;
	size_t key_len;
	const void *value;
	size_t value_len;
	const void *headers;
	size_t headers_len;
	uint32_t headers_count;
	int32_t partition;
	int64_t offset;
	int64_t timestamp;
	int32_t leader_epoch;
};

/** KBROKER_MESSAGE_INIT - a message without key and value, for any partition, with the current time */
#define KBROKER_MESSAGE_INIT \
	{ .partition = KBROKER_PARTITION_ANY, .offset = -1, .timestamp = KBROKER_TIME_NOW, .leader_epoch = -1 }

/**
 * struct kbroker_message_header - one header, decoded
 * @key: its name in UTF-8, not NUL-terminated
 * @key_len: bytes of @key
 * @value: its value; NULL for null
 * @value_len: bytes of @value
 */
struct kbroker_message_header {
	const char *key;
	size_t key_len;
	const void *value;
	size_t value_len;
};

/**
 * kbroker_header_next() - decode the next header of a message
 * @message: the message
 * @pos: position in the headers; set it to 0 before the first call
 * @header: result, pointing into the message
 *
 * Return: 1; 0 after the last one; -EBADMSG.
 */
int kbroker_header_next(const struct kbroker_message *message, size_t *pos,
			struct kbroker_message_header *header);

/**
 * kbroker_header_encode() - append a header to a buffer for message->headers
 * @buf: buffer; NULL only computes the size
 * @size: size of @buf
 * @header: the header
 *
 * Return: bytes written (or needed, if @buf is NULL); -ENOSPC; -EINVAL for a
 * NULL key or lengths beyond 100 MiB.
 */
ssize_t kbroker_header_encode(void *buf, size_t size, const struct kbroker_message_header *header);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_MESSAGE_H */

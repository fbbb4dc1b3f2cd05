/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The records of both sides of a following mirror in one form, so that they can be stored and compared. */
#ifndef KBROKER_MIRROR_RECORD_H
#define KBROKER_MIRROR_RECORD_H

#include "codec/record.h"
#include "mirror.h"

/* A buffer for the encoded headers of one record */
struct kb_headers {
	uint8_t *bytes;
	size_t room;
};

/**
 * kb_record_from() - convert librdkafka's message @msg to @rec, with @headers as the buffer for the encoded headers
 *
 * Return: NULL, or why the record cannot be converted unchanged.
 */
const char *kb_record_from(struct kb_headers *headers, const rd_kafka_message_t *msg,
			   struct kbr_record *rec, bool *append_time);
uint64_t kb_record_hash(const struct kbr_record *rec);

/**
 * struct kb_reader - a reader of a range of a local partition; all zeros means closed
 * @consumer: the libkbroker consumer that reads the partition
 * @partition: the partition's number
 * @to: the offset after the range
 * @rec: the current record; its offset is @to after the last record
 */
struct kb_reader {
	struct kbroker_consumer *consumer;
	int32_t partition;
	int64_t to;
	struct kbr_record rec;
};

/* These return 0 or -errno. */
int kb_reader_open(struct kb_reader *reader, const char *root, const char *topic, int32_t partition);
/** kb_reader_seek() - start reading the range from @from up to @to, and read its first record */
int kb_reader_seek(struct kb_reader *reader, int64_t from, int64_t to);
int kb_reader_next(struct kb_reader *reader);
void kb_reader_close(struct kb_reader *reader);

/** kb_local_has_record() - does a local partition have a record below @end? 1, 0 or -errno */
int kb_local_has_record(const char *root, const char *topic, int32_t partition, int64_t end);

#endif /* KBROKER_MIRROR_RECORD_H */

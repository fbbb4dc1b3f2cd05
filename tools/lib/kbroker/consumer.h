/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: consuming a topic through its devices.
 *
 * A consumer reads any number of partitions of one topic, and has its own position in
 * each. Only one thread may use it at a time.
 *
 *	struct kbroker_consumer *consumer;
 *	struct kbroker_message message;
 *
 *	err = kbroker_consumer_open(&consumer, "orders", NULL);
 *	err = kbroker_consumer_assign(consumer, KBROKER_PARTITION_ALL, KBROKER_OFFSET_BEGIN);
 *	while (kbroker_consumer_poll(consumer, &message, 1000) == 1)
 *		fwrite(message.value, 1, message.value_len, stdout);
 *	kbroker_consumer_close(consumer);
 */
#ifndef _KBROKER_CONSUMER_H
#define _KBROKER_CONSUMER_H

#include <kbroker/message.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kbroker_consumer;
struct kbroker_position;

/** KBROKER_PARTITION_ALL - every partition of the topic */
#define KBROKER_PARTITION_ALL	(-1)

/** KBROKER_OFFSET_BEGIN - the oldest record */
#define KBROKER_OFFSET_BEGIN	(-2)
/** KBROKER_OFFSET_END - the end of the partition: only new records */
#define KBROKER_OFFSET_END	(-1)

/**
 * struct kbroker_consumer_config - settings; initialize them with KBROKER_CONSUMER_CONFIG_INIT
 * @size: sizeof(struct kbroker_consumer_config)
 * @mount: directory of the broker's devices; NULL for $KBROKER_DEVICES or "/dev/kbroker"
 * @read_bytes: size of a read from one partition; grows for a larger batch
 */
struct kbroker_consumer_config {
	size_t size;
	const char *mount;
	size_t read_bytes;
};

#define KBROKER_CONSUMER_CONFIG_INIT {					\
	.size = sizeof(struct kbroker_consumer_config),			\
	.read_bytes = 1024 * 1024,					\
}

/**
 * kbroker_consumer_open() - open a topic for consuming, without reading yet
 * @consumer: result
 * @topic: its name
 * @config: settings; NULL for the defaults
 *
 * Return: 0; -EINVAL; -ENOMEM; or an error of open(2) for the topic's devices.
 */
int kbroker_consumer_open(struct kbroker_consumer **consumer, const char *topic,
			  const struct kbroker_consumer_config *config);
/** kbroker_consumer_close() - close a consumer, which may be NULL */
void kbroker_consumer_close(struct kbroker_consumer *consumer);

/** kbroker_consumer_partitions() - number of partitions of the topic */
uint32_t kbroker_consumer_partitions(const struct kbroker_consumer *consumer);

/**
 * kbroker_consumer_assign() - start reading a partition
 * @consumer: the consumer
 * @partition: its number, or KBROKER_PARTITION_ALL
 * @offset: where to start: an offset, KBROKER_OFFSET_BEGIN or KBROKER_OFFSET_END
 *
 * A partition that is already being read continues at @offset.
 *
 * Return: 0; -ERANGE if the partition does not exist; -ENOMEM; or an error of the
 * device.
 */
int kbroker_consumer_assign(struct kbroker_consumer *consumer, int32_t partition, int64_t offset);

/** kbroker_consumer_unassign() - stop reading a partition */
int kbroker_consumer_unassign(struct kbroker_consumer *consumer, int32_t partition);

/**
 * kbroker_consumer_assign_time() - start reading a partition at a time
 * @consumer: the consumer
 * @partition: its number, or KBROKER_PARTITION_ALL
 * @timestamp: start at the first record of this time or later, in ms since 1970
 *
 * Return: like kbroker_consumer_assign().
 */
int kbroker_consumer_assign_time(struct kbroker_consumer *consumer, int32_t partition,
				 int64_t timestamp);

/**
 * kbroker_consumer_poll() - read the next record of any assigned partition
 * @consumer: the consumer
 * @message: result, valid until the next call for this consumer
 * @timeout_ms: how long to wait for a record; 0 does not wait, -1 waits for ever
 *
 * An error applies only to message->partition, and is reported once:
 * -EPIPE: retention has removed the next records; the consumer continues after them.
 * -EBADMSG, -EFBIG: the batch at message->offset is damaged.
 * -ENODEV: the topic was deleted.
 * After each error but -EPIPE, the partition is not read until it is assigned again.
 *
 * Return: 1; 0 if no record arrived in time; -EINTR after a signal, and -EINVAL if
 * no partition is left to read, both with message->partition -1; or one of the above.
 */
int kbroker_consumer_poll(struct kbroker_consumer *consumer, struct kbroker_message *message,
			  int timeout_ms);

/**
 * kbroker_consumer_fd() - descriptor for poll(2), readable when there may be new records
 *
 * It does not cover records that were read ahead: call kbroker_consumer_poll() with
 * timeout 0 until it returns 0 before you wait.
 */
int kbroker_consumer_fd(const struct kbroker_consumer *consumer);

/**
 * kbroker_consumer_position() - get the position and the offsets of a partition
 * @consumer: the consumer
 * @partition: an assigned partition
 * @position: result (see <linux/kbroker.h>); its position is the offset of the record
 *	that kbroker_consumer_poll() returns next
 *
 * Return: 0; -ERANGE if the partition is not assigned; or an error of the device.
 */
int kbroker_consumer_position(struct kbroker_consumer *consumer, int32_t partition,
			      struct kbroker_position *position);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_CONSUMER_H */

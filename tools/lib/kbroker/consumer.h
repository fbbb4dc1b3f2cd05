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

#include <kbroker/flags.h>
#include <kbroker/message.h>
#include <kbroker/state.h>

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
 * @flags: KBROKER_OPEN_WAIT and KBROKER_OPEN_FOLLOW
 */
struct kbroker_consumer_config {
	size_t size;
	const char *mount;
	size_t read_bytes;
	uint64_t flags;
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

/** kbroker_consumer_partitions() - number of partitions; it grows only with KBROKER_OPEN_FOLLOW */
uint32_t kbroker_consumer_partitions(const struct kbroker_consumer *consumer);

/**
 * kbroker_consumer_assign() - start reading a partition
 * @consumer: the consumer
 * @partition: its number, or KBROKER_PARTITION_ALL
 * @offset: where to start: an offset, KBROKER_OFFSET_BEGIN or KBROKER_OFFSET_END
 *
 * A partition that is already being read continues at @offset.
 * With KBROKER_OPEN_WAIT, the call waits while the broker is away (-EINTR).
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
 * -ENODEV: the topic was deleted, or the broker has stopped.
 * After each error but -EPIPE, the partition is not read until it is assigned again.
 *
 * With KBROKER_OPEN_WAIT, a topic that cannot be opened again gives -ENODEV or an error of open(2),
 * with message->partition -1. -EPIPE also reports a log that has come back without the last
 * batch that the consumer had passed. The consumer then goes back to message->offset.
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

/** kbroker_consumer_away() - 1 if it waits for a stopped broker, otherwise 0 */
int kbroker_consumer_away(struct kbroker_consumer *consumer);

/**
 * kbroker_consumer_rejoin() - try to open the devices again after a stop
 *
 * kbroker_consumer_poll() does that itself, and may then wait whatever its timeout is. An event
 * loop avoids that by making this call in another thread while the consumer is away.
 *
 * Return: 0; -EAGAIN if the broker is still away; or an error of kbroker_consumer_poll().
 */
int kbroker_consumer_rejoin(struct kbroker_consumer *consumer);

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

/**
 * kbroker_consumer_state() - find out why the consumer gets nothing
 * @consumer: the consumer
 * @why: gets the explanation, which is empty for KBROKER_STATE_IDLE
 * @size: bytes of @why; may be 0
 *
 * The call asks the leaders of the partitions that this broker lacks, and waits for one that is
 * down for up to delivery.timeout.ms.
 *
 * Return: an enum kbroker_state; -EINTR; -ENODEV; -ENOMEM.
 */
int kbroker_consumer_state(struct kbroker_consumer *consumer, char *why, size_t size);

/**
 * kbroker_consumer_stop() - end the consumer's loop, from a signal handler or from any thread
 *
 * kbroker_consumer_poll() stops waiting, and returns -ECANCELED from then on. It may first return
 * the rest of a batch that it has begun.
 */
void kbroker_consumer_stop(struct kbroker_consumer *consumer);

/**
 * kbroker_consumer_abandon() - in a child after fork(), close the inherited descriptors
 *
 * This has no effect on the parent, and frees no memory. The child must not use @consumer again.
 */
void kbroker_consumer_abandon(struct kbroker_consumer *consumer);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_CONSUMER_H */

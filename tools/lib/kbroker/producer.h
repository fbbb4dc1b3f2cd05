/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: producing to a topic through its devices.
 *
 * The producer collects records in a batch for each partition. Its thread writes a batch
 * when it is full, or after linger_ms. Several threads may use a producer at the same
 * time.
 *
 *	struct kbroker_producer *producer;
 *	struct kbroker_message message = KBROKER_MESSAGE_INIT;
 *
 *	err = kbroker_producer_open(&producer, "orders", NULL);
 *	message.value = "hello";
 *	message.value_len = 5;
 *	err = kbroker_producer_send(producer, &message, NULL);
 *	err = kbroker_producer_flush(producer, -1);
 *	kbroker_producer_close(producer);
 */
#ifndef _KBROKER_PRODUCER_H
#define _KBROKER_PRODUCER_H

#include <kbroker/batch.h>
#include <kbroker/flags.h>
#include <kbroker/message.h>
#include <kbroker/partitioner.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kbroker_producer;

/**
 * struct kbroker_delivery - the result for one record
 * @opaque: the argument of kbroker_producer_send()
 * @error: 0, or a negative errno if the record was not acknowledged.
 *	-EAGAIN: for two minutes, whatever delivery.timeout.ms says,
 *	the partition had no leader, too few replicas in sync or no room
 * @partition: its partition
 * @offset: its offset, -1 if unknown
 * @perhaps_stored: after an error, 0 if the record is not stored; 1 if it is perhaps stored, so
 *	that sending it again can store it twice
 */
struct kbroker_delivery {
	void *opaque;
	int error;
	int32_t partition;
	int64_t offset;
	int perhaps_stored;
};

/**
 * struct kbroker_producer_config - settings; initialize them with KBROKER_PRODUCER_CONFIG_INIT
 * @size: sizeof(struct kbroker_producer_config)
 * @mount: directory of the broker's devices; NULL for $KBROKER_DEVICES or "/dev/kbroker"
 * @acks: -1 (all: committed, the default), 1 (appended) or 0; in a cluster, 1 is the same as -1
 *	unless the topic has flush.policy=async
 * @codec: enum kbroker_codec
 * @level: compression level or KBROKER_LEVEL_DEFAULT
 * @partitioner: enum kbroker_partitioner
 * @linger_ms: how long a record may wait for its batch to fill; with 0 it waits only
 *	while the producer's thread is busy
 * @batch_bytes: size of a full batch, limited by the topic's max.message.bytes
 * @buffer_bytes: limit for all waiting batches; kbroker_producer_send() waits when it is
 *	reached
 * @delivered: called by the producer's thread once for each record, in order within a
 *	partition; must not call kbroker_producer_flush() or kbroker_producer_close().
 *	May be NULL.
 * @arg: first argument of @delivered
 * @flags: KBROKER_OPEN_WAIT: records wait through a stop or an upgrade of the broker, however long
 *	it takes, and so does kbroker_producer_open(). KBROKER_OPEN_FOLLOW: use added
 *	partitions although there is a callback.
 */
struct kbroker_producer_config {
	size_t size;
	const char *mount;
	int acks;
	int codec;
	int level;
	int partitioner;
	int linger_ms;
	size_t batch_bytes;
	size_t buffer_bytes;
	void (*delivered)(void *arg, const struct kbroker_delivery *delivery);
	void *arg;
	uint64_t flags;
};

#define KBROKER_PRODUCER_CONFIG_INIT {					\
	.size = sizeof(struct kbroker_producer_config),			\
	.acks = -1,							\
	.level = KBROKER_LEVEL_DEFAULT,					\
	.linger_ms = 5,							\
	.batch_bytes = 256 * 1024,					\
	.buffer_bytes = 32 * 1024 * 1024,				\
}

/**
 * kbroker_producer_open() - open a topic for producing
 * @producer: result
 * @topic: its name
 * @config: settings; NULL for the defaults
 *
 * Return: 0; -EINVAL for invalid settings; -ENOMEM; or an error of open(2) for the
 * topic's devices, such as -ENOENT if the topic does not exist, -EACCES or -EROFS;
 * -EINTR if a signal has ended the wait of KBROKER_OPEN_WAIT.
 */
int kbroker_producer_open(struct kbroker_producer **producer, const char *topic,
			  const struct kbroker_producer_config *config);

/**
 * kbroker_producer_set_gapless() - leave no gap in a partition; call it before the first record
 * @producer: the producer
 *
 * Once a record has failed, all later records for its partition fail with the same error.
 * If partitions are added then, keys move, so all records fail.
 * By default they are written, and the failed records may be missing between them.
 */
void kbroker_producer_set_gapless(struct kbroker_producer *producer);

/**
 * kbroker_producer_resume() - let a gapless producer write again after a failure
 * @producer: the producer
 *
 * This holds for the records that are sent after the call. It does not wait.
 */
void kbroker_producer_resume(struct kbroker_producer *producer);

/**
 * kbroker_producer_send() - produce one record, which is copied
 * @producer: the producer
 * @message: the record, with a partition or KBROKER_PARTITION_ANY
 * @opaque: passed to the @delivered callback
 *
 * Waits only if buffer_bytes are already waiting.
 *
 * Return: 0; -EMSGSIZE if the record is too large for a batch of this topic; -EINVAL;
 * -ENOMEM; -ERANGE if the partition does not exist; -EPIPE after
 * kbroker_producer_close(). Without a @delivered callback it also returns the error of an
 * earlier record, once.
 */
int kbroker_producer_send(struct kbroker_producer *producer, const struct kbroker_message *message,
			  void *opaque);

/**
 * kbroker_producer_send_at() - produce a job that queues deliver no earlier than a given time
 * @producer: the producer
 * @message: the record, which gets the header KBROKER_HEADER_DELIVER_AT
 * @due_ms: the time, in ms since 1970
 * @opaque: passed to the @delivered callback
 *
 * A group whose share.delay.max.ms is shorter makes the job a dead letter.
 *
 * Return: like kbroker_producer_send(); -ETIME if the topic's retention could delete the job first,
 * or the time is more than 366 days ahead.
 */
int kbroker_producer_send_at(struct kbroker_producer *producer,
			     const struct kbroker_message *message, int64_t due_ms, void *opaque);

/**
 * kbroker_producer_flush() - send all waiting records, and wait for their results
 * @producer: the producer
 * @timeout_ms: how long to wait, -1 for ever
 *
 * Return: 0; -ETIMEDOUT. Without a @delivered callback it also returns the error of a
 * record since the last call, once.
 */
int kbroker_producer_flush(struct kbroker_producer *producer, int timeout_ms);

/**
 * kbroker_producer_close() - flush a producer and free it
 *
 * Return: like kbroker_producer_flush(). The producer is freed in any case.
 */
int kbroker_producer_close(struct kbroker_producer *producer);

/**
 * kbroker_producer_stop_waiting() - end the waits of KBROKER_OPEN_WAIT for records, for good
 * @producer: the producer
 *
 * While the broker is away, records now fail with -ENODEV, and are not stored. So a program can
 * end during a stop. Any thread or signal handler may call this.
 */
void kbroker_producer_stop_waiting(struct kbroker_producer *producer);

/**
 * kbroker_producer_abandon() - in a child of fork(), close the device of the parent's producer
 * @producer: the producer, which the child must not use or close; the parent is not affected
 */
void kbroker_producer_abandon(struct kbroker_producer *producer);

/**
 * kbroker_producer_partitions() - number of partitions that the producer writes to
 * @producer: the producer
 *
 * The number grows with the first record that is sent after partitions were added to the topic.
 * With a @delivered callback, that needs KBROKER_OPEN_FOLLOW.
 */
uint32_t kbroker_producer_partitions(const struct kbroker_producer *producer);

/**
 * struct kbroker_producer_stats - counters since the producer was opened
 * @records: records delivered
 * @batches: batches delivered
 * @bytes: bytes of these batches as written
 * @failed: records whose delivery failed
 * @waiting: records not yet delivered
 */
struct kbroker_producer_stats {
	uint64_t records;
	uint64_t batches;
	uint64_t bytes;
	uint64_t failed;
	uint64_t waiting;
};

/** kbroker_producer_stats() - read the counters */
void kbroker_producer_stats(struct kbroker_producer *producer, struct kbroker_producer_stats *stats);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_PRODUCER_H */

/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The device interface of kbroker: /dev/kbroker/<topic>/<partition>,
 * /dev/kbroker/<topic>/all, /dev/kbroker/<topic>/@<group> and /dev/kbroker/<topic>/+<group>.
 * The contract is Documentation/ABI/testing/dev-kbroker.
 *
 * Integers of the device interface are in the byte order of the machine;
 * batches are Kafka's and big-endian.
 */
#ifndef _UAPI_LINUX_KBROKER_H
#define _UAPI_LINUX_KBROKER_H

#include <linux/types.h>
#include <linux/ioctl.h>

/**
 * enum kbroker_format - the data format of read() and write() on one open file
 * @KBROKER_FORMAT_LINES: values, each ended by a newline (the default)
 * @KBROKER_FORMAT_RECORD: one struct kbroker_record per call
 * @KBROKER_FORMAT_BATCH: whole Kafka v2 record batches, one or many per call
 */
enum kbroker_format {
	KBROKER_FORMAT_LINES = 0,
	KBROKER_FORMAT_RECORD = 1,
	KBROKER_FORMAT_BATCH = 2,
};

/**
 * enum kbroker_isolation - which records an open file reads
 * @KBROKER_READ_UNCOMMITTED: all records, including those of open and aborted transactions
 * @KBROKER_READ_COMMITTED: only records below the last stable offset that were not aborted (the default)
 */
enum kbroker_isolation {
	KBROKER_READ_UNCOMMITTED = 0,
	KBROKER_READ_COMMITTED = 1,
};

#define KBROKER_RECORD_NULL_KEY		(1u << 0)
#define KBROKER_RECORD_NULL_VALUE	(1u << 1)
/* In a write to "all", the hash of the key selects the partition. */
#define KBROKER_RECORD_BY_KEY		(1u << 2)
#define KBROKER_RECORD_FLAGS		(KBROKER_RECORD_NULL_KEY | KBROKER_RECORD_NULL_VALUE | KBROKER_RECORD_BY_KEY)
/* When a worker reads a job, the upper bits of the flags hold its delivery count, starting at 1. */
#define KBROKER_RECORD_ATTEMPT_SHIFT	16
#define KBROKER_RECORD_ATTEMPT(flags)	((flags) >> KBROKER_RECORD_ATTEMPT_SHIFT)

/**
 * struct kbroker_record - one record in record format
 * @size: bytes of this struct, key, value and headers together; on write it
 *	must equal the length of the write
 * @flags: KBROKER_RECORD_*; unknown bits are refused
 * @partition: read: the record's partition. Write to "all": the target partition, or -1 to let the kernel
 *	choose (round-robin, or by key with KBROKER_RECORD_BY_KEY). Write to a partition's device: -1 or that
 *	partition
 * @headers_count: number of headers
 * @offset: read: the record's offset; write: must be 0
 * @timestamp: ms since the epoch; write: -1 lets the kernel stamp it
 * @key_len: bytes of key
 * @value_len: bytes of value
 * @headers_len: bytes of headers
 * @leader_epoch: read: leader epoch of the record's batch; write: must be 0
 *
 * The key, the value and the headers follow the struct, without padding. Each header is a struct
 * kbroker_header, followed by the header's key and value.
 */
struct kbroker_record {
	__u32 size;
	__u32 flags;
	__s32 partition;
	__u32 headers_count;
	__s64 offset;
	__s64 timestamp;
	__u32 key_len;
	__u32 value_len;
	__u32 headers_len;
	__s32 leader_epoch;
};

/**
 * struct kbroker_header - one record header, followed by key and value
 * @key_len: bytes of the name
 * @value_len: bytes of the value; -1 for a null value
 */
struct kbroker_header {
	__u32 key_len;
	__s32 value_len;
};

/**
 * struct kbroker_info - KBROKER_IOC_GET_INFO: the properties of an open file
 * @size: in: size of the caller's struct; out: bytes filled
 * @format: enum kbroker_format
 * @partition: partition, or -1 for "all"
 * @partitions: partitions of the topic
 * @acks: 0, 1 or -1 (all)
 * @flags: KBROKER_INFO_*
 * @batch_bytes_max: max.message.bytes of the topic
 * @lost: records that retention deleted before this reader read them
 * @features: KBROKER_FEATURE_* of this module
 * @topic_id: the topic's UUID
 */
struct kbroker_info {
	__u32 size;
	__u32 format;
	__s32 partition;
	__u32 partitions;
	__s32 acks;
	__u32 flags;
	__u64 batch_bytes_max;
	__u64 lost;
	__u64 features;
	__u8 topic_id[16];
};

/* The broker is restarting, and the open file will continue afterwards. */
#define KBROKER_INFO_PAUSED	(1u << 0)

#define KBROKER_FEATURE_LINES	(1ull << 0)
#define KBROKER_FEATURE_RECORD	(1ull << 1)
#define KBROKER_FEATURE_BATCH	(1ull << 2)
#define KBROKER_FEATURE_GZIP	(1ull << 3)
#define KBROKER_FEATURE_SNAPPY	(1ull << 4)
#define KBROKER_FEATURE_LZ4	(1ull << 5)
#define KBROKER_FEATURE_ZSTD	(1ull << 6)
#define KBROKER_FEATURE_GROUP	(1ull << 7)
#define KBROKER_FEATURE_TXN	(1ull << 8)
#define KBROKER_FEATURE_QUEUE	(1ull << 9)
#define KBROKER_FEATURE_MIRROR	(1ull << 10)
#define KBROKER_FEATURE_BY_KEY	(1ull << 11)
#define KBROKER_FEATURE_ANSWER	(1ull << 12)
#define KBROKER_FEATURE_ROUND	(1ull << 13)
#define KBROKER_FEATURE_PAUSE	(1ull << 14)
#define KBROKER_FEATURE_TXN_MEMBER	(1ull << 15)

/**
 * struct kbroker_position - KBROKER_IOC_GET_POSITION: offsets of one partition
 * @partition: in: which partition ("all" only; a partition's device accepts its own number or -1)
 * @leader_epoch: out: current leader epoch
 * @position: out: offset of the next record that read() returns
 * @log_start: out: first offset that exists
 * @high_watermark: out: first offset that this open file cannot read yet
 * @log_end: out: offset of the next append
 * @synced_end: out: first offset not known to be on stable storage
 * @written_end: out: offset after the last record that this open file wrote to the partition while this broker led it,
 *	or -1
 */
struct kbroker_position {
	__s32 partition;
	__s32 leader_epoch;
	__s64 position;
	__s64 log_start;
	__s64 high_watermark;
	__s64 log_end;
	__s64 synced_end;
	__s64 written_end;
};

/**
 * struct kbroker_seek_time - KBROKER_IOC_SEEK_TIME: seek to a timestamp
 * @timestamp: in: ms since the epoch; seek to the first record at or after this time
 * @partition: in: which partition ("all": -1 means every partition)
 * @flags: must be 0
 * @offset: out: offset reached (high watermark if there is no such record; 0
 *	for partition -1 on "all")
 * @found: out: timestamp of the record found, -1 if none
 */
struct kbroker_seek_time {
	__s64 timestamp;
	__s32 partition;
	__u32 flags;
	__s64 offset;
	__s64 found;
};

/**
 * struct kbroker_next - KBROKER_IOC_NEXT: what the next read() would return
 * @partition: out: partition of the next record; -1 if there is nothing to read
 * @flags: out: 0
 * @offset: out: offset of the next record
 * @size: out: bytes that read() needs in this open file's format (batch: the whole
 *	batch; record: the whole struct; lines: the value and its newline)
 */
struct kbroker_next {
	__s32 partition;
	__u32 flags;
	__s64 offset;
	__u64 size;
};

/**
 * struct kbroker_result - KBROKER_IOC_LAST_WRITE: the result of the last write() on this open file
 * @partition: partition; -1 if nothing was written yet
 * @records: records of that write
 * @base_offset: offset of its first record
 * @log_append_time: ms, -1 unless message.timestamp.type=LogAppendTime
 */
struct kbroker_result {
	__s32 partition;
	__u32 records;
	__s64 base_offset;
	__s64 log_append_time;
};

/**
 * struct kbroker_target - KBROKER_IOC_SET_TARGET: the partition for writes to "all"
 * @partition: a partition, or -1 for round-robin (the default)
 * @flags: must be 0
 */
struct kbroker_target {
	__s32 partition;
	__u32 flags;
};

/**
 * struct kbroker_write - one write of a round
 * @iov: in: address of an array of struct iovec, each with one batch
 * @iov_count: in: entries of that array
 * @partition: in: the partition
 * @base_offset: out: offset of the first record, or -1
 * @bytes: out: bytes that are stored or, after an error, perhaps stored; the rest is not stored
 * @error: out: 0, or an errno
 */
struct kbroker_write {
	__u64 iov;
	__u32 iov_count;
	__u32 partition;
	__s64 base_offset;
	__u32 bytes;
	__s32 error;
};

#define KBROKER_ROUND_MAX		1024
/* Do not wait for a broker that is not running. */
#define KBROKER_ROUND_NOWAIT		(1u << 0)

/**
 * struct kbroker_round - KBROKER_IOC_WRITE_ROUND: writes to many partitions that share one sync
 * @writes: address of an array of struct kbroker_write
 * @count: entries of that array, 1 to KBROKER_ROUND_MAX
 * @flags: KBROKER_ROUND_NOWAIT
 */
struct kbroker_round {
	__u64 writes;
	__u32 count;
	__u32 flags;
};

/**
 * struct kbroker_retention - KBROKER_IOC_GET_RETENTION: how long the topic can keep a job
 * @ms: the time from a record's timestamp on, or -1 without a limit
 * @append_time: 1 if the topic replaces timestamps by the time of the append, else 0
 * @flags: 0
 */
struct kbroker_retention {
	__s64 ms;
	__u32 append_time;
	__u32 flags;
};

/**
 * struct kbroker_group - KBROKER_IOC_JOIN_GROUP: make this open file of "all" a member of a group
 * @name: pointer to the name of the group, in user memory
 * @len: length of the name in bytes, 1 to 249
 * @flags: must be 0
 */
struct kbroker_group {
	__u64 name;
	__u32 len;
	__u32 flags;
};

/**
 * struct kbroker_share - KBROKER_IOC_GET_SHARE: the partitions that are assigned to this group member
 * @partitions: pointer to an array of __u32 for the partitions' numbers, in user memory
 * @room: in: entries of that array
 * @count: out: number of assigned partitions; if it exceeds @room, only @room entries are filled
 * @members: out: members of the group on this topic
 * @flags: must be 0
 * @generation: out: changes whenever the assignment changes
 */
struct kbroker_share {
	__u64 partitions;
	__u32 room;
	__u32 count;
	__u32 members;
	__u32 flags;
	__u64 generation;
};

/**
 * struct kbroker_progress - a member's progress in the batches of its last read(); mapped with
 * KBROKER_IOC_OPEN_PROGRESS
 * @consumed: records below this offset count as consumed; read() sets it, and the member raises it
 * @partition: the partition of those batches
 * @recalled: if not 0, the member should call read() again before it begins another record
 */
struct kbroker_progress {
	__s64 consumed;
	__s32 partition;
	__u32 recalled;
};

/**
 * struct kbroker_txn - KBROKER_IOC_TXN_BEGIN: begin a transaction, which this open file joins
 * @timeout_ms: the transaction is aborted unless it commits within this time of its first write; 0: 60 seconds
 * @flags: must be 0
 *
 * The ioctl returns a file descriptor for the transaction. KBROKER_IOC_TXN_COMMIT on that descriptor commits
 * the transaction, and its last close() aborts it. Another open file joins by passing the descriptor to
 * KBROKER_IOC_TXN_JOIN, and leaves by passing -1.
 */
struct kbroker_txn {
	__u32 timeout_ms;
	__u32 flags;
};

#define KBROKER_WORKER_EXPLICIT		(1u << 0)	/* not even fsync() accepts a job */
#define KBROKER_WORKER_READ_ACCEPTS	(1u << 1)	/* read() accepts the earlier jobs */
#define KBROKER_WORKER_JOBS_MAX		1024
/* In the buffer of one read(), each job begins at a multiple of this many bytes. */
#define KBROKER_JOB_ALIGN		8

/**
 * struct kbroker_worker_mode - KBROKER_IOC_SET_WORKER: how a worker of a queue takes its jobs
 * @jobs: the maximum number of jobs that it holds, from 1 (the default) to KBROKER_WORKER_JOBS_MAX
 * @flags: 0, KBROKER_WORKER_EXPLICIT or KBROKER_WORKER_READ_ACCEPTS
 */
struct kbroker_worker_mode {
	__u32 jobs;
	__u32 flags;
};

#define KBROKER_QUEUE_ORDERED		(1u << 0)
#define KBROKER_QUEUE_PAUSED		(1u << 1)
#define KBROKER_QUEUE_FIGURES		48
#define KBROKER_QUEUE_ERROR_SIZE	1024

/**
 * struct kbroker_queue - KBROKER_IOC_GET_QUEUE: the state of a worker's queue
 * @partition: in: the partition whose leader is asked, or -1 to get only @flags
 * @flags: KBROKER_QUEUE_ORDERED for share.order.by.key, KBROKER_QUEUE_PAUSED for share.paused
 * @figures: the numbers that netlink shows, indexed by KBROKER_A_QUEUE_*; -1 if absent
 * @dead_error: why dead letters cannot be written, or an empty string
 */
struct kbroker_queue {
	__s32 partition;
	__u32 flags;
	__s64 figures[KBROKER_QUEUE_FIGURES];
	char dead_error[KBROKER_QUEUE_ERROR_SIZE];
};

/**
 * enum kbroker_ack_type - the outcome of a job; the first four values are Kafka's
 * @KBROKER_ACK_ACCEPT: the job is done
 * @KBROKER_ACK_RELEASE: the job has failed, and is retried
 * @KBROKER_ACK_REJECT: the job can never succeed, and becomes a dead letter
 * @KBROKER_ACK_RENEW: restart the job's time limit (KBROKER_IOC_SET_MAX_POLL)
 * @KBROKER_ACK_RETURN: the worker has not begun the job, so this delivery does not count
 * @KBROKER_ACK_REDRIVE: deliver a finished job again
 * @KBROKER_ACK_LATER: deliver the job again after a delay; this delivery does not count
 * @KBROKER_ACK_CANCEL: finish jobs without a dead letter, also held ones, and count them as dropped
 * @KBROKER_ACK_SKIP: like KBROKER_ACK_CANCEL, but the jobs are not counted
 * @KBROKER_ACK_REVOKE: make held or delayed jobs available now; a delivery that this ends does not count
 */
enum kbroker_ack_type {
	KBROKER_ACK_ACCEPT = 1,
	KBROKER_ACK_RELEASE = 2,
	KBROKER_ACK_REJECT = 3,
	KBROKER_ACK_RENEW = 4,
	KBROKER_ACK_RETURN = 5,
	KBROKER_ACK_REDRIVE = 6,
	KBROKER_ACK_LATER = 7,
	KBROKER_ACK_CANCEL = 8,
	KBROKER_ACK_SKIP = 9,
	KBROKER_ACK_REVOKE = 10,
};

#define KBROKER_ACK_DELAY_MS_MAX	(7 * 24 * 3600 * 1000)
/* The maximum size, in bytes, of the reason why a job has failed */
#define KBROKER_REASON_MAX		256
/* A queue delivers a record with this header no earlier than its value: ms since the epoch, in decimal digits. */
#define KBROKER_HEADER_DELIVER_AT	"__kbroker.deliver.at"

/**
 * struct kbroker_ack - KBROKER_IOC_ACK: acknowledge one job
 * @offset: the job's offset; ignored if @partition is -1
 * @partition: the job's partition; -1 selects the most recently read job that the worker holds
 * @type: enum kbroker_ack_type
 * @delay_ms: for a release, the delay before the retry, up to KBROKER_ACK_DELAY_MS_MAX, or 0 for the
 *	group's backoff; for KBROKER_ACK_LATER and _REVOKE, the delay; must be 0 for other types
 * @flags: must be 0
 */
struct kbroker_ack {
	__s64 offset;
	__s32 partition;
	__u32 type;
	__u32 delay_ms;
	__u32 flags;
};

/**
 * struct kbroker_answer - KBROKER_IOC_ANSWER: KBROKER_IOC_ACK with a reason, or for a range of jobs
 * @ack: as for KBROKER_IOC_ACK
 * @last: for KBROKER_ACK_CANCEL, _SKIP and _REVOKE, the last offset of the range that begins at @ack.offset;
 *	must be 0 for other types
 * @reason: address of the text that says why a released or rejected job has failed
 * @reason_len: bytes of @reason, of which KBROKER_REASON_MAX are kept; must be 0 for other types
 * @flags: must be 0
 */
struct kbroker_answer {
	struct kbroker_ack ack;
	__s64 last;
	__u64 reason;
	__u32 reason_len;
	__u32 flags;
};

/**
 * struct kbroker_rewind - argument of KBROKER_IOC_TXN_REWIND
 * @partition: a partition of the member
 * @flags: must be 0
 * @offset: the first record that the transaction is not to consume
 */
struct kbroker_rewind {
	__s32 partition;
	__u32 flags;
	__s64 offset;
};

#define KBROKER_IOC_MAGIC		0xB6
#define KBROKER_IOC_SET_FORMAT		_IOW(KBROKER_IOC_MAGIC, 1, __u32)
#define KBROKER_IOC_SET_ACKS		_IOW(KBROKER_IOC_MAGIC, 2, __s32)
#define KBROKER_IOC_GET_INFO		_IOWR(KBROKER_IOC_MAGIC, 3, struct kbroker_info)
#define KBROKER_IOC_GET_POSITION	_IOWR(KBROKER_IOC_MAGIC, 4, struct kbroker_position)
#define KBROKER_IOC_SEEK_TIME		_IOWR(KBROKER_IOC_MAGIC, 5, struct kbroker_seek_time)
#define KBROKER_IOC_NEXT		_IOR(KBROKER_IOC_MAGIC, 6, struct kbroker_next)
#define KBROKER_IOC_LAST_WRITE		_IOR(KBROKER_IOC_MAGIC, 7, struct kbroker_result)
#define KBROKER_IOC_SET_TARGET		_IOW(KBROKER_IOC_MAGIC, 8, struct kbroker_target)
#define KBROKER_IOC_JOIN_GROUP		_IOW(KBROKER_IOC_MAGIC, 9, struct kbroker_group)
#define KBROKER_IOC_COMMIT		_IO(KBROKER_IOC_MAGIC, 10)
#define KBROKER_IOC_SET_MAX_POLL	_IOW(KBROKER_IOC_MAGIC, 11, __u64)
#define KBROKER_IOC_GET_SHARE		_IOWR(KBROKER_IOC_MAGIC, 12, struct kbroker_share)
#define KBROKER_IOC_SET_ISOLATION	_IOW(KBROKER_IOC_MAGIC, 13, __u32)
#define KBROKER_IOC_TXN_BEGIN		_IOW(KBROKER_IOC_MAGIC, 14, struct kbroker_txn)
#define KBROKER_IOC_TXN_JOIN		_IOW(KBROKER_IOC_MAGIC, 15, __s32)
#define KBROKER_IOC_TXN_COMMIT		_IO(KBROKER_IOC_MAGIC, 16)
#define KBROKER_IOC_TXN_ABORT		_IO(KBROKER_IOC_MAGIC, 17)
#define KBROKER_IOC_OPEN_PROGRESS	_IO(KBROKER_IOC_MAGIC, 18)
#define KBROKER_IOC_SET_WORKER		_IOW(KBROKER_IOC_MAGIC, 19, struct kbroker_worker_mode)
#define KBROKER_IOC_ACK			_IOW(KBROKER_IOC_MAGIC, 20, struct kbroker_ack)
#define KBROKER_IOC_SET_MIRROR		_IO(KBROKER_IOC_MAGIC, 21)
#define KBROKER_IOC_ANSWER		_IOW(KBROKER_IOC_MAGIC, 22, struct kbroker_answer)
#define KBROKER_IOC_WRITE_ROUND		_IOW(KBROKER_IOC_MAGIC, 23, struct kbroker_round)
#define KBROKER_IOC_TXN_FAIL		_IO(KBROKER_IOC_MAGIC, 24)
#define KBROKER_IOC_GET_RETENTION	_IOR(KBROKER_IOC_MAGIC, 25, struct kbroker_retention)
#define KBROKER_IOC_GET_QUEUE		_IOWR(KBROKER_IOC_MAGIC, 26, struct kbroker_queue)
#define KBROKER_IOC_TXN_REWIND		_IOW(KBROKER_IOC_MAGIC, 27, struct kbroker_rewind)

#endif /* _UAPI_LINUX_KBROKER_H */

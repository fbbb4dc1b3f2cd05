/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The file through which "kbroker tier run" connects a broker to its remote storage. The netlink
 * command tier-new opens it. Each broker has one such file, which can be open only once.
 *
 * A tiered partition has these offsets, in ascending order:
 *
 *	log start	the first offset that clients can read
 *	local start	the first offset on the broker's disk
 *	remote end	the offset up to which the store is known to have the log
 *
 * Only a partition's leader uses the store. Its followers adopt its offsets.
 *
 * read() waits until a reader needs the store, and returns one struct kbroker_tier_job. Several
 * threads can wait concurrently. It returns 0 when the broker stops: then close the file. Jobs are
 * held back while the answers to earlier ones have not been read.
 *
 * write() or writev() takes one struct kbroker_tier_answer, and for records the batches after it.
 * Every job needs an answer. The call fails with ENOENT if the job is no longer wanted, and with
 * EINVAL if the answer is malformed; its readers then get EBADMSG. Readers ask again for the jobs
 * of a closed file. A partition is reported as failing while one of its jobs has had no answer, or
 * only EAGAIN, for 10 seconds.
 *
 * Integers are in the byte order of the machine, and times are milliseconds since 1970.
 */
#ifndef _UAPI_LINUX_KBROKER_TIER_H
#define _UAPI_LINUX_KBROKER_TIER_H

#include <linux/ioctl.h>
#include <linux/types.h>

#include <linux/kbroker.h>
#include <linux/kbroker_netlink.h>

/* An answer should have at most this many bytes of batches, unless its first batch is larger. */
#define KBROKER_TIER_CHUNK_BYTES	(4u << 20)
/* The service may round the range of a job out to blocks of at most this size. */
#define KBROKER_TIER_BLOCK_BYTES	(256u << 10)

/* The job asks for the batches from an offset on. */
#define KBROKER_TIER_RECORDS	0
/* The job asks for the first record whose timestamp is at least a given one. */
#define KBROKER_TIER_TIME	1
/* With this timestamp, it asks for the first record that has the largest one. */
#define KBROKER_TIER_NEWEST	0x7fffffffffffffffLL

/**
 * struct kbroker_tier_job - a read of the store
 * @id: identifies the job in its answer
 * @topic_id: the topic
 * @partition: the partition's number
 * @leader_epoch: the epoch in which this broker leads it
 * @kind: KBROKER_TIER_RECORDS or KBROKER_TIER_TIME
 * @max_bytes: for records, how many bytes of batches the broker wants from @key on; 0 stands for
 *	KBROKER_TIER_CHUNK_BYTES. An answer has at least one batch. The broker also accepts a whole
 *	object
 * @key: the offset or the timestamp
 * @start: the log start; a search ignores the records below it
 * @end: the local start; an answer must not have records from here on
 */
struct kbroker_tier_job {
	__u64 id;
	__u8 topic_id[16];
	__u32 partition;
	__s32 leader_epoch;
	__u32 kind;
	__u32 max_bytes;
	__s64 key;
	__s64 start;
	__s64 end;
};

/**
 * struct kbroker_tier_answer - the result of a job
 * @id: the id of the job
 * @error: 0; EAGAIN if the store cannot be read now, so that the reader retries immediately;
 *	EBADMSG if the records from @first up to @end are missing or corrupt
 * @reserved: 0
 * @first: for records, the first offset that the answer covers, at most the job's key. For a
 *	search, the offset that was found, or -1
 * @end: for records, the offset after the last batch, which must be above the job's key
 * @timestamp: for a search, the timestamp of the record that was found
 *
 * The batches are whole, and have ascending offsets. None belongs to an aborted transaction. An
 * empty batch must stand for offsets without records at the end, or clients would not advance.
 * Their leader epochs are -1, because the broker has forgotten those epochs.
 */
struct kbroker_tier_answer {
	__u64 id;
	__s32 error;
	__u32 reserved;
	__s64 first;
	__s64 end;
	__s64 timestamp;
};

/**
 * struct kbroker_tier_age - records in the store that may have expired
 * @end: the offset after them; 0 if there are none
 * @newest_ms: the time of the newest of them
 */
struct kbroker_tier_age {
	__s64 end;
	__s64 newest_ms;
};

/**
 * struct kbroker_tier_report - the state of a partition in the store
 * @topic_id: the topic
 * @partition: the partition's number
 * @leader_epoch: the epoch in which the store was compared with the log
 * @state: enum kbroker_remote_state
 * @flags: KBROKER_TIER_ATTACH, or 0
 * @start: raise the log start to this offset, but not above the local start; -1 leaves it alone
 * @end: the remote end. The records from the local start up to here have been read back from the
 *	store, so that local retention may remove them from the disk; 0 allows nothing
 * @bytes: the size of the partition in the store
 * @oldest_ms: estimated time of the record at the log start, for showing ages; 0 if unknown
 * @expired: the records that are older than retention.ms. The broker checks their age by its own
 *	clock, and waits for the groups in retention.hold.groups, before it raises the log start
 * @overdue: the records for which retention.hold.max.ms has passed as well
 * @lost_start: the first offset that the store is known to lack
 * @lost_end: the end of that range; 0 if nothing is known to be lost
 */
struct kbroker_tier_report {
	__u8 topic_id[16];
	__u32 partition;
	__s32 leader_epoch;
	__u32 state;
	__u32 flags;
	__s64 start;
	__s64 end;
	__u64 bytes;
	__s64 oldest_ms;
	struct kbroker_tier_age expired;
	struct kbroker_tier_age overdue;
	__s64 lost_start;
	__s64 lost_end;
};

/* The log has never had a record. Let it begin at @end, after the records in the store. */
#define KBROKER_TIER_ATTACH	0x1

/**
 * struct kbroker_tier_report2 - a report that spares the store most searches for the newest record
 * @report: as above
 * @newest: the first object that has the store's largest timestamp; zero if that is unknown
 */
struct kbroker_tier_report2 {
	struct kbroker_tier_report report;
	struct kbroker_tier_age newest;
};

/*
 * Replace the last report of a partition. A report is valid until the leader epoch changes. The
 * call fails with ENOENT if there is no such tiered partition, with ESTALE if this broker does not
 * lead it in that epoch, with ERANGE if @end is beyond the last stable offset, with EEXIST if the
 * log of KBROKER_TIER_ATTACH has had records, and with EINVAL for a negative time or a wrong flag.
 */
#define KBROKER_TIER_IOC_REPORT2	_IOW(KBROKER_IOC_MAGIC, 66, struct kbroker_tier_report2)

#define KBROKER_TIER_HISTORY_MAX	32768

/**
 * struct kbroker_tier_history - which objects in the store have a partition's records
 * @topic_id: the topic
 * @partition: the partition's number
 * @leader_epoch: the epoch in which this broker leads it
 * @data: the address of the history, whose format is up to the service
 * @len: its bytes, at most KBROKER_TIER_HISTORY_MAX
 * @reserved: 0
 *
 * The broker stores the history with the log, and each follower stores it before it removes the
 * records that the leader has removed. The netlink command partition-get shows it.
 */
struct kbroker_tier_history {
	__u8 topic_id[16];
	__u32 partition;
	__s32 leader_epoch;
	__u64 data;
	__u32 len;
	__u32 reserved;
};

/*
 * Replace the history of a partition. The call fails with ENOENT, ESTALE and EINVAL as a report
 * does, and with the errors of the disk.
 */
#define KBROKER_TIER_IOC_HISTORY	_IOW(KBROKER_IOC_MAGIC, 65, struct kbroker_tier_history)

#endif /* _UAPI_LINUX_KBROKER_TIER_H */

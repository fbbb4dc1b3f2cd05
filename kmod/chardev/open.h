/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * An open device, for the files of kmod/chardev.
 *
 * An open device (an "open") has a reader, protected by reader.lock, and a writer, protected by writer.lock; neither
 * uses the other. No lock is held while waiting for records or acks, but one may be held while asking a leader for a
 * timestamp or an end offset. User memory is copied under a lock, so both locks are taken interruptibly. Take
 * reader.lock before writer.lock, and both before the locks of the broker layer.
 *
 * After a restart of the broker, reopen.c replaces the open's topic, partition, member and worker.
 * So a call may use them only between kbr_open_enter() and kbr_open_exit().
 *
 * Calls between the files run one way, in this order:
 *
 * 1. chardev.c and queue.c have the file operations of devices and of queues.
 * 2. splice.c, read.c, write.c, seek.c, ioctl.c and round.c serve the system calls.
 * 3. reopen.c moves an open, and open.c frees it.
 * 4. txn.c, member.c, queue_worker.c, snapshot.c and async.c have what only some opens need.
 * 5. lines.c, record.c and batch.c are the formats.
 * 6. reader.c and writer.c read and append batches.
 * 7. pause.c, quota.c and words.c call no other file.
 */
#ifndef _KBR_CHARDEV_OPEN_H
#define _KBR_CHARDEV_OPEN_H

#include <linux/fs.h>
#include <linux/mutex.h>
#include <linux/rcupdate.h>
#include <linux/sched.h>
#include <linux/sched/clock.h>
#include <linux/types.h>
#include <linux/uio.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>
#include <linux/kbroker.h>
#include <linux/poll.h>

#include "auth/quota.h"
#include "broker/devnode.h"
#include "broker/handle.h"
#include "broker/partition.h"
#include "codec/compress/unpack.h"
#include "codec/proto/proto.h"
#include "codec/record.h"
#include "devtxns/devtxn.h"
#include "remote/forward.h"
#include "remote/read.h"

struct kbr_cursors;
struct kbr_open_group;
struct kbr_open_queue;
struct kbr_written;

/* Buffers larger than this are freed after each call, bytes */
#define KBR_OPEN_KEEP_BYTES	(2u << 20)

/**
 * struct kbr_reader - the reading side of an open device
 * @lock: guards the rest, and the entries of @cursors
 * @cursors: RCU; NULL for "all" before its first use
 * @turn: index of the partition to look at next
 * @current_index: index of the partition that @buf came from
 * @part: that partition
 * @urged: this round over the partitions has called kbr_tier_urge()
 * @orphan: the group member has lost @part, but still finishes a partly read line from it
 * @buf: the loaded batches
 * @page: the page that backs @buf, or NULL
 * @size: bytes of @buf
 * @len: bytes loaded
 * @pos: position of the next batch in @buf
 * @batch_last: last offset of the batch that @it walks
 * @unpacked: the uncompressed records of that batch
 * @it: iterator over @unpacked
 * @rec: the record that comes next, if @have
 * @walking: @it and @unpacked are set
 * @have: @rec is set
 * @done: bytes of @rec's line that the user has read
 * @overtaken: retention has deleted unread records, and no read() has reported that yet
 * @wants: &struct kbr_remote_want for partitions read at their leaders, by partition; kept until the last close
 * @ends: for a ".now" node, each partition's end offset at the open; otherwise NULL
 * @ends_count: entries of @ends
 * @damaged: a log in @ends ends at damage, so the read must end with an error instead of end of file
 */
struct kbr_reader {
	struct mutex lock;	/* outer to the writer's; never held while waiting for records */
	struct kbr_cursors __rcu *cursors;
	unsigned int turn;
	unsigned int current_index;
	struct kbr_partition *part;
	bool urged;
	bool orphan;
	u8 *buf;
	struct page *page;
	size_t size;
	size_t len;
	size_t pos;
	s64 batch_last;
	struct kbr_unpacked unpacked;
	struct kbr_record_iter it;
	struct kbr_record rec;
	bool walking;
	bool have;
	size_t done;
	bool overtaken;
	struct xarray wants;
	s64 *ends;
	unsigned int ends_count;
	bool damaged;
};

/**
 * struct kbr_writer - the writing side of an open device
 * @lock: guards the rest
 * @buf: the batch under construction
 * @size: bytes of @buf
 * @page: buffer for the batch of a single short line
 * @stage: staging buffer for the user's bytes; holds the unfinished line between calls
 * @stage_size: bytes of @stage
 * @pending: bytes of the unfinished line
 * @pending_seq: incremented whenever the unfinished line changes
 * @pending_tgid: the process that wrote the last part of the unfinished line
 * @killed_tgid: a writing process that a signal killed, or 0 (READ_ONCE: flush() sets it without the lock)
 * @acks: KBR_ACKS_*
 * @target: partition that "all" writes to; -1 for round-robin
 * @written: one entry per partition for "all"; a single entry for a partition node
 * @written_count: number of entries in @written
 * @unsettled: an entry of @written may have uncommitted records, or write() must report @lost
 * @lost: writes that were not synced may have been lost when the broker died
 * @patient_until: kbr_clock_mono_ms() until which O_NONBLOCK is ignored after a restart (S9)
 * @mirror: the device writes to a mirror topic, which keeps the source's offsets (M2)
 * @pipe: the device is a ".pipe" node (D1)
 * @broken: the first failure of such a device, or 0 (D3; READ_ONCE)
 * @logged: a close() has logged that failure (xchg)
 * @ahead: the bytes that it has written since it last waited, as D6 counts them (READ_ONCE)
 * @last: the result for KBROKER_IOC_LAST_WRITE
 * @last_forwarded: the outcome of the last write, if it was forwarded or has a copy; otherwise NULL
 * @txn_member: membership in a transaction; see txn.c
 */
struct kbr_writer {
	struct mutex lock;	/* never held while waiting for acks */
	u8 *buf;
	size_t size;
	struct page *page;
	u8 *stage;
	size_t stage_size;
	size_t pending;
	unsigned int pending_seq;
	pid_t pending_tgid;
	pid_t killed_tgid;
	s32 acks;
	s32 target;
	struct kbr_written *written;
	unsigned int written_count;
	bool unsettled;
	bool lost;
	s64 patient_until;
	bool mirror;
	bool pipe;
	int broken;
	int logged;
	size_t ahead;
	struct kbroker_result last;
	struct kbr_forwarded *last_forwarded;
	struct kbr_devtxn_member txn_member;
};

/**
 * struct kbr_relay - passes the wake-ups of one of the broker's wait queues on to kbr_open.wait
 * @entry: in @queue, or empty after a wake-up that has found no poller
 * @queue: that wait queue, or NULL (READ_ONCE)
 *
 * epoll joins a wait queue only once, so it has to be one that outlives the broker.
 */
struct kbr_relay {
	wait_queue_entry_t entry;
	wait_queue_head_t *queue;
};

/**
 * struct kbr_reopen - an open's move to the next instance of its broker; see reopen.c
 * @ref: the file and each run of @work hold a reference on the open
 * @node: in the list of all opens, until the file is closed (kbr_reopen_lock)
 * @claims: the open may still have a claim to make (kbr_reopen_lock)
 * @refused: the open never moves (READ_ONCE)
 * @read: a read() has met the pause, so the earlier records count as processed (WRITE_ONCE)
 * @err: why the last try has failed, or 0 (READ_ONCE)
 * @cred: the opener's credentials
 * @memcg: the opener's memory cgroup
 * @work: makes the move; only it uses the following members
 * @tries: how often the present step was tried
 * @topic: the topic for which the move is prepared, a reference; or NULL
 * @group: the open's member in @topic, or NULL
 * @queue: the open's worker in @topic, or NULL
 */
struct kbr_reopen {
	refcount_t ref;
	struct list_head node;
	bool claims;
	bool refused;
	bool read;
	int err;
	const struct cred *cred;
	struct mem_cgroup *memcg;
	struct delayed_work work;
	unsigned int tries;
	struct kbr_topic *topic;
	struct kbr_open_group *group;
	struct kbr_open_queue *queue;
};

/**
 * struct kbr_open - one open device
 * @handle: the open as the broker layer lists it; holds a reference on the topic
 * @part: the partition; NULL for "all" and for a group
 * @joined: NULL unless it is a member of a group; see kbr_open_group()
 * @queue: NULL unless the device reads as a member of a share group; see queue.c
 * @reader: reading side
 * @writer: writing side
 * @calls: the calls that use the open now; negative while reopen.c moves it
 * @wait: pollers, and calls that wait for the broker's return
 * @relay_lock: serializes changes of @readable and @writable
 * @readable: wakes @wait when there may be something to read
 * @writable: wakes @wait when there may be room to write
 * @reopen: the move to the restarted broker
 * @cgroup: cached quotas of the last caller's cgroup; see quota.c
 * @remind: wakes poll() for a caller that waits for a quota
 * @remind_tick: when @remind is due, in the time unit of quota.c (READ_ONCE)
 *
 * @handle.format changes with both locks held.
 */
struct kbr_open {
	struct kbr_handle handle;
	struct kbr_partition *part;
	struct kbr_open_group *joined;
	struct kbr_open_queue *queue;
	struct kbr_reader reader;
	struct kbr_writer writer;
	atomic_t calls;
	wait_queue_head_t wait;
	spinlock_t relay_lock;	/* outer to the locks of all wait queues */
	struct kbr_relay readable;
	struct kbr_relay writable;
	struct kbr_reopen reopen;
	struct kbr_cgroup_hint cgroup;
	struct delayed_work remind;
	u64 remind_tick;
};

static inline struct kbr_topic *kbr_open_topic(const struct kbr_open *open)
{
	return open->handle.topic;
}

/* For flush(): does the caller close its files because a signal has killed it? */
static inline bool kbr_caller_was_killed(void)
{
	return (current->flags & PF_EXITING) && (current->exit_code & 0x7f);
}

/* poll_wait() with a barrier before the caller checks its condition, which not every kernel's version has. */
static inline void kbr_poll_wait(struct file *file, wait_queue_head_t *queue, poll_table *wait)
{
	poll_wait(file, queue, wait);
	if (wait && wait->_qproc)
		smp_mb();	/* pairs with wq_has_sleeper() in the waker of @queue */
}

/* Return the group state, or NULL for a non-member. An open can join once, so NULL is stable only under reader.lock. */
static inline struct kbr_open_group *kbr_open_group(const struct kbr_open *open)
{
	return smp_load_acquire(&open->joined);	/* pairs with the release in kbr_member_join() */
}

/* Map an index of kbr_writer.written to its partition. Partitions live as long as their topic. */
static inline struct kbr_partition *kbr_open_partition(const struct kbr_open *open,
						       unsigned int index)
{
	return open->part ?: kbr_topic_partition(kbr_open_topic(open), index);
}

/* Lock the reader or the writer, interruptibly; with @nowait, fail instead of sleeping. */
static inline int kbr_open_lock(struct mutex *lock, bool nowait)
{
	if (mutex_trylock(lock))
		return 0;
	if (nowait)
		return -EAGAIN;
	return mutex_lock_interruptible(lock) ? -ERESTARTSYS : 0;
}

int kbr_open_check_access(const struct kbr_topic *topic, const struct cred *cred, fmode_t mode);
void kbr_open_detach(struct kbr_open *open);
void kbr_open_free(struct kbr_open *open);

#endif /* _KBR_CHARDEV_OPEN_H */

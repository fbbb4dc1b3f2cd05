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
#include "devgroups/devgroup.h"
#include "devtxns/devtxn.h"
#include "remote/forward.h"
#include "remote/read.h"

struct kbr_async;
struct kbr_open_queue;

/* Buffers larger than this are freed after each call, bytes */
#define KBR_OPEN_KEEP_BYTES	(2u << 20)

/**
 * struct kbr_cursors - a reader's positions, one entry per partition
 * @rcu: for kvfree_rcu()
 * @count: number of entries; a spare entry follows, see kbr_cursors_index()
 * @positions: offset of the next record for the user; -1 if not begun (the log start). The handle points to them
 * @parts: for a group member, its assigned partitions in order; otherwise NULL, and all partitions are read
 * @moves: for a group member, the kbr_devgroup_part.moves of each entry in @parts
 * @pos: position in the log: offset and hints for the next batch to load
 *
 * Entries change under reader.lock and are read with READ_ONCE() elsewhere; the whole struct is replaced under RCU when
 * a topic grows or a member's partitions change.
 */
struct kbr_cursors {
	struct rcu_head rcu;
	unsigned int count;
	s64 *positions;
	struct kbr_devgroup_part **parts;
	u32 *moves;
	struct kbr_log_pos pos[];
};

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
 * @overtaken: retention has deleted unread records, which was noticed outside read(); the next read() reports it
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
 * struct kbr_written - the writes of an open to one partition
 * @end: one past the last record written, or 0
 * @former_end: @end before the broker's restart, or 0
 * @failures: kbr_produce.failures of the first unsettled write, or else of the last write
 * @unsettled: a write returned before its records were committed
 * @kept: the write that ends at @end has a copy, so @forwarded has its outcome
 * @forwarded: the outcome of all writes that were forwarded, or have a copy; or NULL
 *
 * The members other than @forwarded concern only local appends.
 */
struct kbr_written {
	s64 end;
	s64 former_end;
	u32 failures;
	bool unsettled;
	bool kept;
	struct kbr_forwarded *forwarded;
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
 * struct kbr_open_group - the state of an open device that is a member of a consumer group
 * @member: the membership in the group, whose members are open /dev files
 * @node: the group's node, a reference; NULL if the open joined through "all"
 * @progress: the page with the member's &struct kbroker_progress, a reference, or NULL (reader lock)
 * @name: the group's name, in @text
 * @text: the bytes of @name
 */
struct kbr_open_group {
	struct kbr_devgroup_member member;
	struct kbr_devnode_group *node;
	struct page *progress;
	struct kbr_str name;
	char text[];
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

/**
 * struct kbr_write - one write() in progress
 * @nowait: fail rather than wait before the append
 * @at_once: also do not wait for the disk when a partition must be added to the transaction
 * @settled: wait for the acks, but fail with -EAGAIN if the leader or replicas are missing
 * @detached: return before the acks arrive; a later call reports a loss
 * @final: the write comes from the file's last close, so it ignores signals and does not wait for room
 * @defer_sync: the caller asks for the sync, once it has appended to other partitions, too
 * @local_only: fail with -EAGAIN rather than forward the write
 * @probe: this is the first write of a pipe, and waits briefly for another leader's answer (D1a)
 * @appended: this broker has appended the records as their leader
 * @step: the most bytes of batches for one append, which continues the one before it; or 0
 * @held: after -EAGAIN, the partition whose writes are held back; see kbr_writer_wait_held()
 * @began: local_clock() before the append
 * @part: the partition that was written to; NULL if nothing was written
 * @last: offset of the last record
 * @failures: kbr_produce.failures of the append
 * @forwarded: the outcome if the write was forwarded or has a copy, or NULL; see kbr_write_end()
 * @pending_seq: kbr_writer.pending_seq after this write, if @left_pending is set
 * @left_pending: the write ended with an unfinished line
 */
struct kbr_write {
	bool nowait;
	bool at_once;
	bool settled;
	bool detached;
	bool final;
	bool defer_sync;
	bool local_only;
	bool probe;
	bool appended;
	u32 step;
	struct kbr_partition *held;
	u64 began;
	struct kbr_partition *part;
	s64 last;
	u32 failures;
	struct kbr_forwarded *forwarded;
	unsigned int pending_seq;
	bool left_pending;
};

/* Record an acknowledged write's latency. The partition leader records that of a forwarded write. Any context. */
static inline void kbr_write_count(const struct kbr_write *write)
{
	if (write->appended)
		kbr_latency_add(&write->part->topic->latency[KBR_API_PRODUCE],
				local_clock() - write->began);
}

/* Drop @write's reference to the result of a write forwarded to the leader, once the caller is done with @write. */
static inline void kbr_write_end(struct kbr_write *write)
{
	kbr_forwarded_put(write->forwarded);
	write->forwarded = NULL;
}

static inline struct kbr_topic *kbr_open_topic(const struct kbr_open *open)
{
	return open->handle.topic;
}

static inline struct kbr_cursors *kbr_reader_cursors(struct kbr_open *open)
{
	return rcu_dereference_protected(open->reader.cursors,
					 lockdep_is_held(&open->reader.lock));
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

/* Check a cursor index. A partition number passed by mistake yields the spare entry instead of an overrun. */
static inline unsigned int kbr_cursors_index(const struct kbr_cursors *cursors, unsigned int index)
{
	return WARN_ON_ONCE(index >= cursors->count) ? cursors->count : index;
}

static inline s64 *kbr_cursor_position(struct kbr_open *open, unsigned int index)
{
	struct kbr_cursors *cursors = kbr_reader_cursors(open);

	return &cursors->positions[kbr_cursors_index(cursors, index)];
}

static inline struct kbr_log_pos *kbr_cursor_pos(struct kbr_open *open, unsigned int index)
{
	struct kbr_cursors *cursors = kbr_reader_cursors(open);

	return &cursors->pos[kbr_cursors_index(cursors, index)];
}

/* Return the group's state for the partition of cursor @index, or NULL if the open is not a group member. */
static inline struct kbr_devgroup_part *kbr_cursor_share(struct kbr_open *open, unsigned int index)
{
	struct kbr_cursors *cursors = kbr_reader_cursors(open);

	return cursors->parts ? cursors->parts[kbr_cursors_index(cursors, index)] : NULL;
}

static inline struct kbr_partition *kbr_reader_partition(struct kbr_open *open, unsigned int index)
{
	struct kbr_devgroup_part *sp = kbr_cursor_share(open, index);

	return sp ? sp->part : kbr_open_partition(open, index);
}

/* queue.c */
int kbr_jobs_open(struct kbr_open *open, struct kbr_devnode_group *node, struct file *file);
void kbr_jobs_free(struct kbr_open_queue *queue);
int kbr_jobs_prepare(struct kbr_open *open, struct kbr_topic *topic);
void kbr_jobs_move(struct kbr_open *open);

/* Return the wait queue that is woken when the open may have records to read. */
static inline wait_queue_head_t *kbr_open_wait_queue(struct kbr_open *open)
{
	struct kbr_open_group *group = kbr_open_group(open);

	if (group)
		return &group->member.wait;
	return open->part ? &open->part->wait : &kbr_open_topic(open)->wait;
}

/* chardev.c */
int kbr_open_check_access(const struct kbr_topic *topic, const struct cred *cred, fmode_t mode);
void kbr_open_detach(struct kbr_open *open);
void kbr_open_free(struct kbr_open *open);
ssize_t kbr_open_try_read(struct kbr_open *open, struct iov_iter *to, bool nowait, bool again);
int kbr_open_wait_records(struct kbr_open *open);

/* splice.c */
ssize_t kbr_open_splice_read(struct file *file, loff_t *ppos, struct pipe_inode_info *pipe,
			     size_t len, unsigned int flags);
ssize_t kbr_open_splice_write(struct pipe_inode_info *pipe, struct file *file, loff_t *ppos,
			      size_t len, unsigned int flags);

/* quota.c */
void kbr_open_init_quota(struct kbr_open *open);
void kbr_open_end_quota(struct kbr_open *open);
u32 kbr_open_charge(struct kbr_open *open, enum kbr_quota_kind kind, size_t bytes);
bool kbr_open_poll_quota(struct kbr_open *open, enum kbr_quota_kind kind);
int kbr_open_wait_quota(struct kbr_open *open, enum kbr_quota_kind kind, bool nonblock);

/** kbr_open_has_quotas() - true if any cgroup has a quota at this broker; otherwise callers skip quota.c */
static inline bool kbr_open_has_quotas(const struct kbr_open *open)
{
	return unlikely(kbr_cgroup_quotas_used(&kbr_open_topic(open)->broker->quotas->cgroups));
}

/* reader.c */
int kbr_open_init_reader(struct kbr_open *open);
void kbr_open_destroy_reader(struct kbr_open *open);
int kbr_reader_grow(struct kbr_open *open);
int kbr_reader_adopt(struct kbr_open *open);
void kbr_reader_move(struct kbr_open *open, struct kbr_topic *old);
void kbr_reader_move_member(struct kbr_open *open, struct kbr_devgroup_part *begun);
void kbr_reader_given(struct kbr_open *open, unsigned int index, s64 offset);
void kbr_reader_skip(struct kbr_open *open, unsigned int index, s64 offset);
bool kbr_reader_is_remote(const struct kbr_partition *part, s64 offset);
int kbr_reader_look_remote(struct kbr_open *open, unsigned int index,
			   struct kbr_remote_chunk **chunk);
void kbr_reader_took_remote(struct kbr_open *open, unsigned int index,
			    struct kbr_remote_chunk *chunk);
void kbr_reader_look(struct kbr_open *open);
void kbr_reader_forget_remote(struct kbr_open *open);
int kbr_reader_await_controller(const struct kbr_partition *part);
int kbr_reader_get_bounds(struct kbr_partition *part, struct kbr_remote_bounds *bounds);
int kbr_reader_check_start(struct kbr_open *open, unsigned int index);
int kbr_reader_next(struct kbr_open *open);
void kbr_reader_consume(struct kbr_open *open);
ssize_t kbr_reader_read(struct kbr_open *open, struct kbr_partition *part, struct kbr_log_pos *pos,
			struct iov_iter *to, size_t *room, struct kbr_log_committed *committed);
ssize_t kbr_reader_fetch(struct kbr_open *open, unsigned int index, size_t want);
ssize_t kbr_reader_keep_chunk(struct kbr_open *open, const struct kbr_remote_chunk *chunk);
s64 kbr_reader_end(const struct kbr_open *open, struct kbr_partition *part);
size_t kbr_reader_copy(const struct kbr_reader *reader, const void *from, size_t len,
		       struct iov_iter *to);
void kbr_reader_drop(struct kbr_open *open);
bool kbr_reader_ready(struct kbr_open *open);
s64 kbr_reader_position(struct kbr_open *open, unsigned int index);
void kbr_reader_seek(struct kbr_open *open, unsigned int index, s64 offset);
s64 kbr_reader_skip_gap(struct kbr_open *open);

/* snapshot.c */
int kbr_snapshot_open(struct kbr_open *open);
bool kbr_snapshot_is_read(struct kbr_open *open);
int kbr_snapshot_eof(struct kbr_open *open);

/* A ".now" device stops at the end offsets from the time of its open(). Is @offset of partition @index past them? */
static inline bool kbr_snapshot_excludes(const struct kbr_reader *reader, unsigned int index, s64 offset)
{
	return unlikely(reader->ends) && (index >= reader->ends_count || offset >= reader->ends[index]);
}

/* writer.c */
void kbr_open_init_writer(struct kbr_open *open);
void kbr_open_destroy_writer(struct kbr_open *open);
int kbr_writer_reserve(struct kbr_writer *writer, size_t size, size_t keep);
void *kbr_writer_reserve_page(struct kbr_writer *writer);
int kbr_writer_reserve_stage(struct kbr_writer *writer, size_t size, size_t keep);
void kbr_writer_trim(struct kbr_writer *writer);
bool kbr_writer_can_commit(struct kbr_open *open);
size_t kbr_writer_batch_max(const struct kbr_open *open);
struct kbr_partition *kbr_writer_pick(struct kbr_open *open);
int kbr_writer_wait_held(struct kbr_open *open, struct kbr_write *write);
int kbr_writer_append_member(struct kbr_open *open, struct kbr_partition *part,
			     struct kbr_produce *produce, struct kbr_write *write);
int kbr_writer_append_now(struct kbr_open *open, struct kbr_partition *part,
			  struct kbr_produce *produce, struct kbr_write *write);
int kbr_writer_append_one(struct kbr_open *open, void *buf, size_t size, struct kbr_write *write);
int kbr_writer_append_built(struct kbr_open *open, struct kbr_batch_builder *bld,
			    struct kbr_write *write);
int kbr_writer_check_room(struct kbr_open *open, const void *buf, size_t len);
int kbr_writer_fail(struct kbr_writer *writer, int err);
int kbr_writer_check(struct kbr_open *open);
void kbr_writer_drop_pending(struct kbr_open *open, const struct kbr_write *write);
int kbr_writer_settle(struct kbr_open *open, struct kbr_write *write, bool dsync);
int kbr_writer_sync(struct kbr_open *open, bool durable);
int kbr_writer_close(struct kbr_open *open);
s64 kbr_writer_end(struct kbr_open *open, unsigned int index);

/* round.c */
long kbr_ioctl_write_round(struct kbr_open *open, void __user *arg);

/* txn.c */
long kbr_open_begin_txn(struct kbr_open *open, void __user *arg);
long kbr_open_join_txn(struct file *device, s32 fd);
/** kbr_open_fail_txn() - forbid the commit of the open's transaction, if any, after a failed write; any lock */
void kbr_open_fail_txn(struct kbr_open *open, int err);
/** kbr_writer_check_txn() - -ECANCELED if the writer's transaction accepts no writes, else 0; needs writer.lock */
int kbr_writer_check_txn(const struct kbr_writer *writer);
int kbr_writer_append_txn(struct kbr_open *open, struct kbr_partition *part,
			  struct kbr_produce *produce, struct kbr_write *write);

/**
 * kbr_writer_append() - append what @produce holds to @part, in the open's transaction if it has one
 *
 * The arguments, context and return values are those of kbr_writer_append_now().
 */
static inline int kbr_writer_append(struct kbr_open *open, struct kbr_partition *part,
				    struct kbr_produce *produce, struct kbr_write *write)
{
	if (unlikely(part->replicas))
		return kbr_writer_append_member(open, part, produce, write);
	if (unlikely(open->writer.txn_member.txn))
		return kbr_writer_append_txn(open, part, produce, write);
	return kbr_writer_append_now(open, part, produce, write);
}

/* lines.c, record.c, batch.c: under the reader's or the writer's lock */
ssize_t kbr_lines_read(struct kbr_open *open, struct iov_iter *to);
ssize_t kbr_lines_write(struct kbr_open *open, struct iov_iter *from, struct kbr_write *write);
int kbr_lines_finish(struct kbr_open *open, struct kbr_write *write);
void kbr_lines_forget_killed(struct kbr_writer *writer);
ssize_t kbr_record_copy(const struct kbr_record *rec, s32 partition, s32 leader_epoch, u32 flags, struct iov_iter *to);
ssize_t kbr_record_read(struct kbr_open *open, struct iov_iter *to);
ssize_t kbr_record_write(struct kbr_open *open, struct iov_iter *from, struct kbr_write *write);
int kbr_record_user_size(const struct kbr_record *rec, size_t *size, u32 *headers_len);
ssize_t kbr_batch_read(struct kbr_open *open, struct iov_iter *to);
ssize_t kbr_batch_write(struct kbr_open *open, struct kbr_partition *part, struct iov_iter *from,
			struct kbr_write *write);
int kbr_batch_next(struct kbr_open *open, struct kbroker_next *next);

/* member.c: member of a group */
int kbr_member_join(struct kbr_open *open, struct kbr_devnode_group *node, const struct kbr_str *name);
void kbr_member_free(struct kbr_open_group *group);
int kbr_member_prepare(struct kbr_open *open, struct kbr_topic *topic);
bool kbr_member_claim(struct kbr_open *open);
void kbr_member_move(struct kbr_open *open);
int kbr_member_enter(struct kbr_open *open, enum kbr_devgroup_entry how);
void kbr_member_exit(struct kbr_open *open);
void kbr_member_look(struct kbr_open *open);
int kbr_member_commit(struct kbr_open *open);
void kbr_open_drop_line(struct kbr_open *open);
int kbr_member_rewind(struct kbr_open *open, u32 partition, s64 offset);
int kbr_member_open_progress(struct kbr_open *open);

/* reopen.c */
int kbr_reopen_init(void);
void kbr_reopen_exit(void);
void kbr_reopen_add(struct kbr_open *open, const struct cred *cred);
void kbr_reopen_close(struct kbr_open *open);
struct kbr_topic *kbr_reopen_find(const struct kbr_open *open);
s64 kbr_reopen_intact(struct kbr_partition *old, struct kbr_topic *topic);
int kbr_reopen_move(struct kbr_open *open, struct kbr_topic *topic);
void kbr_reopen_wait_claims(const struct kbr_open *open);

/**
 * enum kbr_patience - how a call waits for a broker that does not run
 * @KBR_WAIT_NEVER: not at all
 * @KBR_WAIT_RESTART: through a restart, and then up to delivery.timeout.ms for the open's move
 * @KBR_WAIT_STOP: an open that only writes also waits that long after a plain stop
 * @KBR_WAIT_READ: through a restart, and then for the move without a limit
 */
enum kbr_patience { KBR_WAIT_NEVER, KBR_WAIT_RESTART, KBR_WAIT_STOP, KBR_WAIT_READ };

/* pause.c */
void kbr_open_wait_moved(struct kbr_open *open);
enum kbr_patience kbr_file_patience(const struct file *file, enum kbr_patience least);
int kbr_open_await_return(struct kbr_open *open, enum kbr_patience patience);
bool kbr_open_again(struct kbr_open *open, long *ret);
void kbr_relay_set(struct kbr_open *open, struct kbr_relay *relay, wait_queue_head_t *queue);
__poll_t kbr_open_poll_left(struct kbr_open *open, __poll_t mask, __poll_t paused);

/** kbr_open_enter() - keep @open at its present broker until kbr_open_exit(); returns @open */
static inline struct kbr_open *kbr_open_enter(struct kbr_open *open)
{
	if (unlikely(atomic_add_negative(1, &open->calls)))
		kbr_open_wait_moved(open);
	return open;
}

/** kbr_open_exit() - undo kbr_open_enter(); any context */
static inline void kbr_open_exit(struct kbr_open *open)
{
	smp_mb__before_atomic();	/* pairs with the cmpxchg in kbr_reopen_step() */
	atomic_dec(&open->calls);
}

/** kbr_open_is_left() - true if the topic was deleted or the broker has begun to stop */
static inline bool kbr_open_is_left(const struct kbr_open *open)
{
	const struct kbr_topic *topic = kbr_open_topic(open);

	return unlikely(READ_ONCE(topic->state) >= KBR_TOPIC_DELETING ||
			READ_ONCE(topic->broker->dead) ||
			kbr_broker_state(topic->broker) != KBR_BROKER_RUNNING);
}

/**
 * kbr_open_await() - if the open's broker does not run, wait until the open has moved to the next
 * @open: the open
 * @patience: how long to wait
 *
 * Context: the caller has entered the open once, and holds no lock. The wait exits the open.
 * Return: 0; -ENODATA P12 applies; -EAGAIN with KBR_WAIT_NEVER; -ERESTARTSYS; -ENODEV the time is
 * over; an error of open() that keeps the open from moving.
 */
static inline int kbr_open_await(struct kbr_open *open, enum kbr_patience patience)
{
	return kbr_open_is_left(open) ? kbr_open_await_return(open, patience) : 0;
}

/** kbr_open_await_running() - kbr_open_await() for a call that P12 fails with -ENODEV */
static inline int kbr_open_await_running(struct kbr_open *open, enum kbr_patience patience)
{
	int err = kbr_open_await(open, patience);

	return err == -ENODATA ? -ENODEV : err;
}

/** kbr_relay_poll() - in poll(), make sure that @queue wakes the pollers of @open, if it has any */
static inline void kbr_relay_poll(struct kbr_open *open, struct kbr_relay *relay,
				  wait_queue_head_t *queue)
{
	if (!list_empty(&open->wait.head) &&
	    (READ_ONCE(relay->queue) != queue || list_empty(&relay->entry.entry)))
		kbr_relay_set(open, relay, queue);
}

/* async.c */
int kbr_async_init(void);
void kbr_async_exit(void);
struct kbr_async *kbr_async_alloc(struct kbr_open *open, struct kiocb *iocb);
ssize_t kbr_async_start(struct kbr_async *async, const struct kbr_write *write, ssize_t ret);
/** kbr_async_put() - drop a reference; this frees an @async that was never started */
void kbr_async_put(struct kbr_async *async);

/* ioctl.c */
long kbr_open_ioctl(struct file *file, unsigned int cmd, unsigned long arg);

#endif /* _KBR_CHARDEV_OPEN_H */

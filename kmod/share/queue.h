/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A queue is one topic as one share group sees it. It exists at each broker where workers or
 * Kafka's share consumers use it, and has the jobs of the partitions that this broker leads.
 * README.rst explains how the brokers work together.
 *
 * queue.c	the broker's table of queues, their lifetimes and their work
 * store.c	loads and stores the state of partitions at the coordinator
 * holder.c	holders and their acknowledgements (holder.h)
 * deliver.c	reads the log, and hands out jobs
 * dead.c	writes dead letters
 * worker.c	open devices, whichever broker leads (worker.h)
 * guest.c	the workers of other brokers, at a leader
 * call.c	calls between brokers (call.h)
 * look.c	the view for administrators (look.h)
 */
#ifndef _KBR_SHARE_QUEUE_H
#define _KBR_SHARE_QUEUE_H

#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/timer.h>
#include <linux/xarray.h>

#include "base/backoff.h"
#include "broker/partition.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "codec/share_state.h"
#include "groups/share_config.h"
#include "share/call.h"
#include "share/holder.h"

/* Time between two checks of the claims, and two renewals of the leases, ms */
#define KBR_QUEUE_TICK_MS	2000
/* How long a worker, or a queue without users, waits for the coordinator, ms */
#define KBR_QUEUE_PATIENCE_MS	30000

struct kbr_dead_letters;

/**
 * struct kbr_shares - the queues of a broker
 * @lock: guards @queues, @closed, @stopped and the lists of @lines
 * @queues: by topic and group
 * @lines: &struct kbr_share_line, two for each node.id; they stay until the broker is freed
 * @wq: runs the works of queues and lines; the simulation replaces it
 * @calls: under way
 * @closed: the broker stops: queues store what they have, and end (READ_ONCE)
 * @stopped: no call is sent any longer (READ_ONCE)
 * @idle: woken when a queue or the last call has ended
 * @bytes: memory of all queues, limited by group.memory.max.bytes
 * @holdings: the same by client
 */
struct kbr_shares {
	spinlock_t lock;
	struct rb_root queues;
	struct xarray lines;
	struct workqueue_struct *wq;
	atomic_t calls;
	bool closed;
	bool stopped;
	wait_queue_head_t idle;
	atomic64_t bytes;
	struct kbr_client_memory holdings;
};

/**
 * struct kbr_share_batch - a batch of the log, verified and decompressed
 * @from: the log has no other batch from this offset on
 * @bytes: its memory
 * @header: decoded
 * @jobs: its records are jobs: it is neither a marker nor aborted
 * @records: uncompressed, if @jobs
 * @it: walks them
 * @wanted: the offset that was last looked for
 * @rec: the first record at or above @wanted; its offset is past the batch if there is none
 * @data: as stored
 */
struct kbr_share_batch {
	s64 from;
	size_t bytes;
	struct kbr_batch header;
	bool jobs;
	struct kbr_unpacked records;
	struct kbr_record_iter it;
	s64 wanted;
	struct kbr_record rec;
	u8 data[];
};

/**
 * struct kbr_share_part - a partition of a queue that this broker leads or has led
 * @part: the partition
 * @dead: its dead letters, or NULL; only the queue's work changes it
 * @stuck: why dead letters cannot be written, or NULL
 * @token: of the claim at the coordinator; 0: there is none, and all that follows is zero
 * @origin: the leadership for which @token was made
 * @seq: of the last write
 * @loaded: @table is valid
 * @unpinned: its start is not stored yet, and the next leader could choose a later one: nothing is delivered
 * @calling: a call with @token is under way
 * @backoff: before the next one
 * @store_err: why the last one failed; -ENOENT: the group does not have the topic
 * @read_err: why the log could not be read
 * @paused: the log is not read until the next tick
 * @table: the jobs
 * @room: entries of its array
 * @dirty: kbr_queue.changes of the oldest change that is in no write; 0 none
 * @sent: the same of the write under way
 * @call_at: when the next write or check is due
 * @pos: hint for the next read
 * @batches: the last one read for new jobs, and that for retries; or NULL
 */
struct kbr_share_part {
	struct kbr_partition *part;
	struct kbr_dead_letters *dead;
	const char *stuck;
	u64 token;
	struct kbr_share_origin origin;
	u64 seq;
	bool loaded;
	bool unpinned;
	bool calling;
	struct kbr_backoff backoff;
	int store_err;
	int read_err;
	bool paused;
	struct kbr_share_table table;
	u32 room;
	u64 dirty;
	u64 sent;
	s64 call_at;
	struct kbr_log_pos pos;
	struct kbr_share_batch *batches[2];
};

/**
 * struct kbr_share_holder - see holder.h; guarded by the queue's lock
 * @queue: a reference, and a user
 * @id: in kbr_queue.holders and in the jobs that it holds
 * @who: for descriptions
 * @payer: for whom its memory counts
 * @lease: a worker of another broker: when it is closed; else KBR_SHARE_NEVER
 * @acked: kbr_queue.changes of its last acknowledgement
 * @lost: one may not have reached the disk
 */
struct kbr_share_holder {
	struct kbr_queue *queue;
	u32 id;
	struct kbr_share_who who;
	u16 payer;
	s64 lease;
	u64 acked;
	bool lost;
};

/**
 * struct kbr_queue_peer - another broker, for a queue
 * @leads: it leads a partition of the topic
 * @hints: counts the signs that it may have jobs
 * @drained: @hints before it last had none
 * @hungry: its workers wait for jobs of this broker
 */
struct kbr_queue_peer {
	bool leads;
	u32 hints;
	u32 drained;
	bool hungry;
};

/**
 * struct kbr_queue_report - the coordinator's knowledge of a queue's workers at this broker
 * @workers: their number
 * @wanted: counts the reasons to send a report
 * @answered: @wanted when the last report that got an answer was sent
 * @err: that answer
 * @flags: KBR_SHARE_MAY_CREATE
 * @calling: a report is under way
 * @backoff: before the next one
 */
struct kbr_queue_report {
	u32 workers;
	u64 wanted;
	u64 answered;
	int err;
	u8 flags;
	bool calling;
	struct kbr_backoff backoff;
};

/**
 * struct kbr_queue - see the head of this file
 * @ref: the table, each holder, and each call that reports back
 * @node: in kbr_shares.queues until it has ended
 * @topic: a reference
 * @group: the name in @name
 * @payer: for whom its memory counts
 * @lock: guards the rest, its partitions and its holders; never held during I/O
 * @now: when @lock was taken (kbr_clock_mono_ms())
 * @ended: it has left the table, and has no partitions (READ_ONCE)
 * @end_at: when it ends although not everything is stored; KBR_SHARE_NEVER while it is used
 * @flags: KBR_SHARE_*, as the coordinator has them
 * @config: the group's
 * @config_version: kbr_share_configs_version() of that
 * @parts: &struct kbr_share_part by number; they stay until the queue is freed
 * @layout: kbr_queue_layout() when @parts and @peers were made (READ_ONCE)
 * @turn: the partition that gives the next job
 * @holders: by id
 * @next_id: for a holder, here or at another leader
 * @workers: &struct kbr_worker of this broker
 * @report: of their number
 * @peers: &struct kbr_queue_peer by node.id
 * @hungry: one of them may be (READ_ONCE)
 * @changes: counts the changes of all tables
 * @create_at: when the topic for dead letters may be requested again; 0: it was not requested (@work)
 * @news: counts the wake-ups of @jobs
 * @jobs: woken when there may be a job; workers sleep here exclusively
 * @settled: counts the wake-ups of @stored
 * @stored: woken when the coordinator has answered
 * @watch: in the topic's wait queue
 * @tick_at: when the next tick is due
 * @timer: queues @work
 * @work: does all that nobody waits for, and ends the queue
 * @name: of the group
 */
struct kbr_queue {
	struct kref ref;
	struct rb_node node;
	struct kbr_topic *topic;
	struct kbr_str group;
	u16 payer;
	struct mutex lock;
	s64 now;
	bool ended;
	s64 end_at;
	u8 flags;
	struct kbr_share_config config;
	u32 config_version;
	struct xarray parts;
	u32 layout;
	unsigned long turn;
	struct xarray holders;
	u32 next_id;
	struct list_head workers;
	struct kbr_queue_report report;
	struct xarray peers;
	bool hungry;
	u64 changes;
	s64 create_at;
	atomic_t news;
	wait_queue_head_t jobs;
	atomic_t settled;
	wait_queue_head_t stored;
	wait_queue_entry_t watch;
	s64 tick_at;
	struct timer_list timer;
	struct work_struct work;
	char name[];
};

/**
 * struct kbr_share_take - a worker's request for jobs
 * @jobs_max: at least 1
 * @bytes_max: of all, in the record format; the first job may be larger
 * @lock_ms: how long it may hold them; 0: for ever
 */
struct kbr_share_take {
	u32 jobs_max;
	u32 bytes_max;
	u32 lock_ms;
};

/** struct kbr_job - a record for a worker */
struct kbr_job {
	s32 partition;
	s32 leader_epoch;
	u16 attempt;
	struct kbr_record rec;
};

/** kbr_queue_gone() - has its topic or its broker ended? */
static inline bool kbr_queue_gone(const struct kbr_queue *queue)
{
	return kbr_topic_gone(queue->topic) || READ_ONCE(queue->topic->broker->shares->closed);
}

static inline struct kbr_share_actor kbr_queue_actor(const struct kbr_queue *queue, u32 holder, u32 lock_ms)
{
	return (struct kbr_share_actor) { &queue->config.rules, queue->now, holder, lock_ms };
}

/* queue.c; the functions from kbr_queue_configure() on, and those of other files, need the queue's lock */
void kbr_shares_init(struct kbr_broker *broker);
/** kbr_shares_close() - the broker stops: have the queues store their state, for a few seconds, and end them */
void kbr_shares_close(struct kbr_broker *broker);
void kbr_shares_free(struct kbr_broker *broker);
/** kbr_shares_moved() - @part may have another leader */
void kbr_shares_moved(struct kbr_partition *part);
/** kbr_shares_charge() - count @bytes for @payer, or give them back; false: there is no room */
bool kbr_shares_charge(struct kbr_broker *broker, u16 payer, ssize_t bytes);
/** kbr_share_leader() - node.id of the leader of @part; -1 none */
s32 kbr_share_leader(struct kbr_partition *part);
/**
 * kbr_queue_enter() - the queue of @topic and @group, locked and with a reference; kbr_queue_exit() ends both
 * @payer: for a new queue; -1: create none
 *
 * Return: it, or ERR_PTR: -ENOENT; -ENOMEM; -ENODEV.
 */
struct kbr_queue *kbr_queue_enter(struct kbr_topic *topic, const struct kbr_str *group, int payer);
void kbr_queue_exit(struct kbr_queue *queue);
void kbr_queue_put(struct kbr_queue *queue);
void kbr_queue_lock(struct kbr_queue *queue);
void kbr_queue_unlock(struct kbr_queue *queue);
/** kbr_queue_configure() - read the group's configs again; false: they are not known yet */
bool kbr_queue_configure(struct kbr_queue *queue);
/** kbr_queue_arm() - have the work run at @at, or earlier */
void kbr_queue_arm(struct kbr_queue *queue, s64 at);
/** kbr_queue_wake() - there may be a job */
void kbr_queue_wake(struct kbr_queue *queue);
/** kbr_queue_settle() - wake kbr_queue.stored */
void kbr_queue_settle(struct kbr_queue *queue);
/** kbr_queue_peer() - find or create it; NULL without memory */
struct kbr_queue_peer *kbr_queue_peer(struct kbr_queue *queue, s32 id);
/** kbr_queue_send() - send @call, which may be NULL and is taken over; @end, if any, gets its answer */
int kbr_queue_send(struct kbr_queue *queue, s32 peer, struct kbr_share_call *call,
		   void (*end)(struct kbr_share_call *call));

static inline struct kbr_share_call *kbr_queue_call(struct kbr_queue *queue, enum kbr_share_op op)
{
	return kbr_share_call_new(op, &queue->group, queue->topic->id);
}

/* store.c */
/** kbr_queue_backs_off() - is it too early for another try? Then the work runs when it is time */
bool kbr_queue_backs_off(struct kbr_queue *queue, const struct kbr_backoff *backoff);
/** kbr_share_part_live() - is its table that of the partition's current leadership? */
bool kbr_share_part_live(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_find() - a live one, or ERR_PTR: -EINPROGRESS it is being loaded, or an error of holder.h */
struct kbr_share_part *kbr_share_part_find(struct kbr_queue *queue, s32 partition);
/** kbr_share_part_reserve() - make room for @more jobs, as far as the limits allow */
void kbr_share_part_reserve(struct kbr_queue *queue, struct kbr_share_part *sp, u32 more);
/** kbr_share_part_changed() - its table has changed; @was_ready: kbr_share_part_ready() before that */
void kbr_share_part_changed(struct kbr_queue *queue, struct kbr_share_part *sp, bool was_ready);
/** kbr_share_part_sync() - follow the leadership, and send the claim, write or check that is due */
void kbr_share_part_sync(struct kbr_queue *queue, struct kbr_share_part *sp);
void kbr_share_part_unload(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_queue_loading() - does a partition wait for the first answer to its claim? */
bool kbr_queue_loading(struct kbr_queue *queue);
/** kbr_queue_report() - report the number of workers to the coordinator, if that is due */
void kbr_queue_report(struct kbr_queue *queue);
int kbr_share_serve_store(struct kbr_share_served *call);

/* holder.c */
/** kbr_share_holder_create() - with @id, or any if that is 0; ERR_PTR: -ENOMEM, -EBUSY the id is taken */
struct kbr_share_holder *kbr_share_holder_create(struct kbr_queue *queue, u32 id, const struct kbr_share_who *who,
						 u16 payer);
/** kbr_share_holder_destroy() - the caller has another reference on the queue */
void kbr_share_holder_destroy(struct kbr_share_holder *holder);
/** kbr_share_holder_apply() - a worker's @ack, whose type is an enum kbroker_ack_type; errors of J8 and J16 */
int kbr_share_holder_apply(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *ack,
			   u32 lock_ms);
int kbr_share_holder_stored_locked(struct kbr_share_holder *holder);

/* deliver.c */
bool kbr_share_part_ready(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_trim() - give up the jobs that retention has removed */
void kbr_share_part_trim(struct kbr_queue *queue, struct kbr_share_part *sp);
void kbr_share_part_drop_batches(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_queue_ready() - may a partition of this broker have a job? */
bool kbr_queue_ready(struct kbr_queue *queue);
/**
 * kbr_queue_take() - acquire jobs of one partition for holder @id, and write them to @w
 *
 * Drops the lock while it reads. Return: how many; -EAGAIN call it again; -ENOMEM.
 */
int kbr_queue_take(struct kbr_queue *queue, u32 id, const struct kbr_share_take *take, struct kbr_wire_writer *w);
/** kbr_job_get() - read a job that kbr_queue_take() has written; needs no lock, like the next three */
bool kbr_job_get(struct kbr_wire_reader *r, struct kbr_job *job);
/** kbr_share_batch_read() - the first batch that ends at or above @pos, or ERR_PTR: -ENODATA, errors of the log */
struct kbr_share_batch *kbr_share_batch_read(struct kbr_partition *part, struct kbr_log_pos *pos, bool committed);
/** kbr_share_batch_seek() - set its @rec; 0, -ERANGE @batch is NULL or does not cover @offset, -EBADMSG */
int kbr_share_batch_seek(struct kbr_share_batch *batch, s64 offset);
void kbr_share_batch_free(struct kbr_share_batch *batch);

/* dead.c */
/** kbr_dead_letters_run() - from the queue's work; drops the lock while it writes */
void kbr_dead_letters_run(struct kbr_queue *queue, struct kbr_share_part *sp);
void kbr_dead_letters_free(struct kbr_queue *queue, struct kbr_share_part *sp);

/* worker.c */
/** kbr_workers_hint() - broker @leader may have jobs */
void kbr_workers_hint(struct kbr_queue *queue, s32 leader);
/** kbr_workers_renew() - renew the leases of the workers at other leaders, or end them if the queue is gone */
void kbr_workers_renew(struct kbr_queue *queue);

/* guest.c */
/** kbr_guests_expire() - close those whose lease has ended by @now */
void kbr_guests_expire(struct kbr_queue *queue, s64 now);
/** kbr_guests_wake() - if there are jobs, notify the brokers that wait for some */
void kbr_guests_wake(struct kbr_queue *queue);
int kbr_share_serve_guest(struct kbr_share_served *call);

/* look.c */
int kbr_share_serve_look(struct kbr_share_served *call);

#endif /* _KBR_SHARE_QUEUE_H */

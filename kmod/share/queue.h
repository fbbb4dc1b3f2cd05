/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A queue is one topic as one share group sees it. It exists at each broker where workers or Kafka's share consumers
 * use it, and has the jobs of the partitions that this broker leads. README.rst explains how the brokers work together.
 *
 * queue.c	the broker's table of queues, their lifetimes and their work
 * table.c	the jobs of a partition (table.h)
 * pages.c	converts that table to and from its stored form
 * store.c	loads and stores the state of partitions at the coordinator
 * holder.c	holders and their acknowledgements (holder.h)
 * deliver.c	reads the log, and hands out jobs
 * dead.c	writes dead letters
 * worker.c	open devices, whichever broker leads (worker.h)
 * guest.c	the workers of other brokers, at a leader
 * drain.c	lets planned stops and changes of leaders wait for held jobs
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
#include "base/clock.h"
#include "broker/replica.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "groups/group_config.h"
#include "share/call.h"
#include "share/holder.h"
#include "share/table.h"

/* Interval in ms at which a queue checks its partition claims and renews its workers' leases at other brokers */
#define KBR_QUEUE_TICK_MS	2000
/* How long a worker, or a queue without users, waits for the coordinator, ms */
#define KBR_QUEUE_PATIENCE_MS	30000
/* For each of its entries, a queue whose jobs wait leaves this many bytes to others (J24a). */
#define KBR_SHARE_LEAVE_BYTES	16

struct kbr_dead_letters;
struct kbroker_queue;

/**
 * struct kbr_shares - the queues of a broker
 * @lock: guards @queues, @closed, @stopped and the lists of @lines
 * @queues: by topic and group
 * @lines: &struct kbr_share_line, two for each node.id; they stay until the broker is freed
 * @wq: runs the works of queues and lines; the simulation replaces it
 * @calls: number of pending calls
 * @closed: the broker is stopping, so queues store their state and end (READ_ONCE)
 * @stopped: new calls are refused (READ_ONCE)
 * @used: the broker has had a queue (READ_ONCE)
 * @hold_until: the latest kbr_replicas.hold_until (READ_ONCE)
 * @idle: woken when a queue or the last call has ended
 * @bytes: memory of all queues, limited by group.memory.max.bytes
 * @holdings: @bytes, broken down by client
 * @create_at: when the next dead-letter topic that counts against a limit may be requested
 */
struct kbr_shares {
	spinlock_t lock;
	struct rb_root queues;
	struct xarray lines;
	struct workqueue_struct *wq;
	atomic_t calls;
	bool closed;
	bool stopped;
	bool used;
	s64 hold_until;
	wait_queue_head_t idle;
	atomic64_t bytes;
	struct kbr_client_memory holdings;
	atomic64_t create_at;
};

/**
 * struct kbr_share_batch - a batch of the log, verified and decompressed
 * @from: first offset that the batch covers; the log has no records between @from and the batch
 * @bytes: memory that the batch occupies
 * @header: the decoded batch header
 * @jobs: the records are jobs, because the batch is neither a transaction marker nor aborted
 * @records: the uncompressed records, if @jobs is set
 * @it: iterator over @records
 * @wanted: the offset that was last looked for
 * @rec: the first record at or above @wanted; its offset is past the batch if there is none
 * @data: the batch as stored in the log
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
 * @dead: state of the dead letter writer, or NULL; only the queue's work changes the pointer
 * @stuck: why dead letters cannot be written, or NULL
 * @last_holders: after the stop for a restart, the id of the holder of each held offset
 * @token: identifies this leader's claim, its right to store the partition's state at the coordinator; 0 if there is no
 *	claim, and then all later members are zero
 * @origin: the leader epoch for which @token was made
 * @seq: sequence number of the last state write
 * @loaded: @table is valid
 * @unpinned: the start offset is not stored yet; delivery waits, since the next leader could choose a later start
 * @calling: a call with @token is in flight
 * @backoff: delay before the next call
 * @store_err: error of the last call; -ENOENT if the group does not use the topic
 * @stall_at: when @stalled is set unless a call succeeds; 0 if the last one has succeeded and none is in flight
 * @stalled: delivery waits, because its acknowledgements could not be stored
 * @read_err: why the log could not be read
 * @paused: after a read error, the log is not read until the queue's next periodic check
 * @suspect: an offset that a reader could not deliver, if @suspect_err is set
 * @since: the time that a search for the first job waits for in remote storage; 0 if none does
 * @suspect_err: -EBADMSG if it may be damaged, -ENOMEM if the reader had no memory for it; else 0
 * @table: the jobs
 * @wall_ms: the kbr_share_wall_ms() that the times in @table go by
 * @dirty: kbr_queue.changes of the oldest change that no write includes yet; 0 if there is none
 * @sent: the value of @dirty that the write in flight covers
 * @call_at: when the next write or check is due
 * @pos: hint for the next read of a new job
 * @old_pos: hint for the next read of a job that is in @table
 * @batches: cache of the last batch read for new jobs [0] and for retries [1]; either may be NULL
 */
struct kbr_share_part {
	struct kbr_partition *part;
	struct kbr_dead_letters *dead;
	const char *stuck;
	struct xarray last_holders;
	u64 token;
	struct kbr_share_origin origin;
	u64 seq;
	bool loaded;
	bool unpinned;
	bool calling;
	struct kbr_backoff backoff;
	int store_err;
	s64 stall_at;
	bool stalled;
	int read_err;
	bool paused;
	s64 suspect;
	s64 since;
	int suspect_err;
	struct kbr_share_table table;
	s64 wall_ms;
	u64 dirty;
	u64 sent;
	s64 call_at;
	struct kbr_log_pos pos;
	struct kbr_log_pos old_pos;
	struct kbr_share_batch *batches[2];
};

/**
 * struct kbr_share_holder - see holder.h; guarded by the queue's lock
 * @queue: the queue, which the holder references and keeps in use
 * @id: key in kbr_queue.holders; also stored in each acquired job
 * @who: identity, shown to administrators
 * @payer: the client that is charged for the holder's memory
 * @lease: when a guest (a worker of another broker) expires; KBR_SHARE_NEVER for other holders
 * @acked: kbr_queue.changes at the holder's last acknowledgement
 * @lost: an acknowledgement may not have reached the disk
 * @waiting: in kbr_queue.waiting, or empty
 * @stored: woken when the holder leaves that list
 */
struct kbr_share_holder {
	struct kbr_queue *queue;
	u32 id;
	struct kbr_share_who who;
	u16 payer;
	s64 lease;
	u64 acked;
	bool lost;
	struct list_head waiting;
	wait_queue_head_t stored;
};

/**
 * struct kbr_queue_peer - a queue's state for one other broker
 * @leads: the peer leads a partition of the topic
 * @hints: incremented whenever the peer may have new jobs
 * @drained: value of @hints before the last request that found no job; the peer is asked while the two differ
 * @hungry: the peer's workers wait for jobs from this broker
 */
struct kbr_queue_peer {
	bool leads;
	u32 hints;
	u32 drained;
	bool hungry;
};

/**
 * struct kbr_queue_report - state for reporting a queue's local workers to the coordinator
 * @workers: number of workers (open /dev files of the queue) at this broker
 * @wanted: incremented whenever a new report is needed
 * @answered: value of @wanted when the last answered report was sent
 * @err: the coordinator's response to that report
 * @flags: the bits of KBR_SHARE_OPENERS that apply to a process that has opened the queue's device
 * @calling: a report is in flight
 * @backoff: delay before the next report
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
 * struct kbr_queue - one topic as one share group sees it at this broker
 * @ref: held by the broker's table, each holder, and each call with a completion callback
 * @node: in kbr_shares.queues until the queue has ended
 * @topic: a reference
 * @group: the name in @name
 * @payer: the client that is charged for the queue's memory
 * @lock: guards the members below, the partitions and the holders; never held during I/O
 * @now: when @lock was taken (kbr_clock_mono_ms())
 * @ended: the queue has left the table, and its partitions are unloaded (READ_ONCE)
 * @end_at: when the queue ends even with unstored changes; KBR_SHARE_NEVER while the queue is in use
 * @flags: KBR_SHARE_*, as the coordinator has them
 * @config: the group's configs
 * @config_version: kbr_group_configs_version() when @config was read
 * @parts: &struct kbr_share_part by number; they stay until the queue is freed
 * @layout: kbr_queue_layout() when @parts and @peers were made (READ_ONCE)
 * @turn: the partition that delivered last, for round-robin
 * @holders: by id
 * @next_id: source of ids for holders, here or at another leader
 * @workers: &struct kbr_worker of this broker
 * @report: reports the number of @workers to the coordinator
 * @full: the coordinator's last response was that its disk is full
 * @peers: &struct kbr_queue_peer by node.id
 * @hungry: at least one other broker may be waiting for jobs from this broker (READ_ONCE)
 * @entries: the entries of all partitions' job tables, with the spare ones
 * @changes: counts the changes of all partitions' job tables
 * @create_at: when the topic for dead letters may be requested again; 0: it was not requested (@work)
 * @create_op: the operation of the last such request (@work)
 * @refusal: why that topic was not created or configured, or "" (@work)
 * @news: counts the wake-ups of @jobs
 * @jobs: woken when there may be a job; workers sleep here exclusively
 * @waiting: the holders that wait for a response from the coordinator
 * @watch: entry in the topic's wait queue
 * @tick_at: when the next periodic check (KBR_QUEUE_TICK_MS) is due
 * @timer: queues @work
 * @work: does the background tasks, and ends the queue
 * @name: the group's name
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
	struct kbr_group_config config;
	u32 config_version;
	struct xarray parts;
	u32 layout;
	unsigned long turn;
	struct xarray holders;
	u32 next_id;
	struct list_head workers;
	struct kbr_queue_report report;
	bool full;
	struct xarray peers;
	bool hungry;
	size_t entries;
	u64 changes;
	s64 create_at;
	u32 create_op;
	struct kbr_refusal refusal;
	atomic_t news;
	wait_queue_head_t jobs;
	struct list_head waiting;
	wait_queue_entry_t watch;
	s64 tick_at;
	struct timer_list timer;
	struct work_struct work;
	char name[];
};

/* Whether a job would run beside others in its worker (J11a) */
enum kbr_take_company {
	KBR_TAKE_SINGLE,	/* the worker never holds more, or insists on more */
	KBR_TAKE_IDLE,		/* it holds none now */
	KBR_TAKE_BUSY,
};

/**
 * struct kbr_share_take - a worker's request for jobs
 * @jobs_max: at least 1
 * @bytes_max: limit for the total size in the record format; the first job may be larger
 * @lock_ms: how long the worker may hold the jobs; 0 for no limit
 * @company: enum kbr_take_company
 */
struct kbr_share_take {
	u32 jobs_max;
	u32 bytes_max;
	u32 lock_ms;
	u8 company;
};

/** struct kbr_job - a record for a worker, which may have to run it @alone */
struct kbr_job {
	s32 partition;
	s32 leader_epoch;
	u16 attempt;
	bool alone;
	struct kbr_record rec;
};

/** kbr_share_wall_ms() - the difference between the wall clock and the clock of a queue */
static inline s64 kbr_share_wall_ms(void)
{
	return kbr_clock_now_ms() - kbr_clock_mono_ms();
}

/** kbr_queue_gone() - true if the queue's topic is gone or the broker is stopping */
static inline bool kbr_queue_gone(const struct kbr_queue *queue)
{
	return kbr_topic_gone(queue->topic) || READ_ONCE(queue->topic->broker->shares->closed);
}

/** kbr_share_draining() - true while a planned stop or change of the leader withholds jobs (J21) */
static inline bool kbr_share_draining(const struct kbr_partition *part, s64 now)
{
	const struct kbr_replicas *reps = part->replicas;

	return READ_ONCE(part->topic->broker->draining) ||
	       (reps && now < READ_ONCE(reps->drain_until) &&
		READ_ONCE(reps->drain_epoch) == READ_ONCE(reps->state.leader_epoch));
}

static inline struct kbr_share_actor kbr_queue_actor(const struct kbr_queue *queue, u32 holder, u32 lock_ms)
{
	return (struct kbr_share_actor) { &queue->config.rules, queue->now, holder, lock_ms };
}

/* queue.c. The functions from kbr_queue_configure() to the end of this header need the queue's lock. */
void kbr_shares_init(struct kbr_broker *broker);
/** kbr_shares_close() - at broker stop, give the queues a limited time to store their state, and end them */
void kbr_shares_close(struct kbr_broker *broker);
void kbr_shares_free(struct kbr_broker *broker);
/** kbr_shares_moved() - notify the topic's queues that the leader of @part may have changed */
void kbr_shares_moved(struct kbr_partition *part);
/** kbr_shares_allow() - true if @payer could be charged @bytes more */
bool kbr_shares_allow(struct kbr_broker *broker, u16 payer, ssize_t bytes);
/** kbr_shares_charge() - charge @bytes to @payer, or uncharge if negative; false if a memory limit is exceeded */
bool kbr_shares_charge(struct kbr_broker *broker, u16 payer, ssize_t bytes);
/** kbr_share_leader() - node.id of the leader of @part, or -1 if there is no leader */
s32 kbr_share_leader(struct kbr_partition *part);
/**
 * kbr_queue_enter() - look up the queue of @topic and @group, take a reference and lock it; see kbr_queue_exit()
 * @payer: the client that is charged if a queue is created; -1 to create none
 *
 * Return: the queue, or ERR_PTR: -ENOENT; -ENOMEM; -ENODEV.
 */
struct kbr_queue *kbr_queue_enter(struct kbr_topic *topic, const struct kbr_str *group, int payer);
void kbr_queue_exit(struct kbr_queue *queue);
void kbr_queue_put(struct kbr_queue *queue);
void kbr_queue_lock(struct kbr_queue *queue);
void kbr_queue_unlock(struct kbr_queue *queue);
/** kbr_queue_configure() - read the group's configs again; false: they are not known yet */
bool kbr_queue_configure(struct kbr_queue *queue);
/** kbr_queue_arm() - schedule the queue's work to run no later than @at */
void kbr_queue_arm(struct kbr_queue *queue, s64 at);
/** kbr_queue_wake() - wake a waiter, because a job may be available */
void kbr_queue_wake(struct kbr_queue *queue);
/** kbr_queue_settle() - wake the waiting holders, except those that need the change @unstored, if that is not 0 */
void kbr_queue_settle(struct kbr_queue *queue, u64 unstored);
/** kbr_queue_peer() - find or create the state for broker @id; NULL without memory */
struct kbr_queue_peer *kbr_queue_peer(struct kbr_queue *queue, s32 id);
/** kbr_queue_send() - send @call, which may be NULL, and consume its reference; @end, if set, handles the response */
int kbr_queue_send(struct kbr_queue *queue, s32 peer, struct kbr_share_call *call,
		   void (*end)(struct kbr_share_call *call));

static inline struct kbr_share_call *kbr_queue_call(struct kbr_queue *queue, enum kbr_share_op op)
{
	return kbr_share_call_new(op, &queue->group, queue->topic->id);
}

/* store.c */
/** kbr_queue_backs_off() - true if it is too early to retry; the queue's work is then scheduled for the retry */
bool kbr_queue_backs_off(struct kbr_queue *queue, const struct kbr_backoff *backoff);
/** kbr_share_part_live() - true if the job table of @sp is loaded and belongs to the current leader epoch */
bool kbr_share_part_live(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_find() - look up a live partition; ERR_PTR: -EINPROGRESS while loading, or an error of holder.h */
struct kbr_share_part *kbr_share_part_find(struct kbr_queue *queue, s32 partition);
/** kbr_share_part_reserve() - allocate entries for @more additional jobs and one to spare; false without memory */
bool kbr_share_part_reserve(struct kbr_queue *queue, struct kbr_share_part *sp, u32 more);
/** kbr_share_part_shrink() - free the stale reasons of @sp's table, and all but @keep of its spare entries */
void kbr_share_part_shrink(struct kbr_queue *queue, struct kbr_share_part *sp, u32 keep);
/** kbr_share_part_configure() - apply the group's configs to the table of @sp, if that is loaded */
void kbr_share_part_configure(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_changed() - schedule a write and wake-ups; @was_ready is kbr_share_part_ready() before the change */
void kbr_share_part_changed(struct kbr_queue *queue, struct kbr_share_part *sp, bool was_ready);
/** kbr_share_part_sync() - handle a change of leader, and send the claim, write or check that is due */
void kbr_share_part_sync(struct kbr_queue *queue, struct kbr_share_part *sp);
void kbr_share_part_unload(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_follow_clock() - adjust the times of jobs if the wall clock has been set */
void kbr_share_part_follow_clock(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_queue_loading() - true if a partition still waits for the coordinator's first response to its claim */
bool kbr_queue_loading(struct kbr_queue *queue);
/** kbr_queue_report() - report the number of workers to the coordinator, if that is due */
void kbr_queue_report(struct kbr_queue *queue);
int kbr_share_serve_store(struct kbr_share_served *call);

/* holder.c */
/** kbr_share_holder_create() - create a holder with @id, or any id if 0; ERR_PTR: -ENOMEM, -EBUSY if @id is taken */
struct kbr_share_holder *kbr_share_holder_create(struct kbr_queue *queue, u32 id, const struct kbr_share_who *who,
						 u16 payer);
/** kbr_share_holder_destroy() - release the jobs and free @holder; the caller needs its own queue reference */
void kbr_share_holder_destroy(struct kbr_share_holder *holder);
/** kbr_share_holder_apply() - apply a worker's @ack, whose type is an enum kbroker_ack_type; errors as in the ABI */
int kbr_share_holder_apply(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *ack,
			   u32 lock_ms);
/** kbr_share_part_explain() - keep @text, if memory allows, for the dead letter that the job at @offset may wait for */
void kbr_share_part_explain(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset, const struct kbr_str *text);
int kbr_share_holder_stored_locked(struct kbr_share_holder *holder);

/* deliver.c */
bool kbr_share_part_ready(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_trim() - give up the jobs that retention has removed */
void kbr_share_part_trim(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_share_part_recover() - get past @sp->suspect, from the queue's work; drops the lock meanwhile */
void kbr_share_part_recover(struct kbr_queue *queue, struct kbr_share_part *sp);
void kbr_share_part_drop_batches(struct kbr_queue *queue, struct kbr_share_part *sp);
/** kbr_queue_ready() - true if a partition that this broker leads may have a job */
bool kbr_queue_ready(struct kbr_queue *queue);
/**
 * kbr_queue_take() - acquire jobs of one partition for holder @id, and write them to @w
 *
 * Drops the lock while reading. Return: the number of jobs; -EAGAIN if the caller should retry;
 * -ENOMEM; -EBUSY if the next job has to run alone, and the worker holds others.
 */
int kbr_queue_take(struct kbr_queue *queue, u32 id, const struct kbr_share_take *take, struct kbr_wire_writer *w);
/** kbr_job_get() - decode a job written by kbr_queue_take(); this and the kbr_share_batch_*() calls need no lock */
bool kbr_job_get(struct kbr_wire_reader *r, struct kbr_job *job);
/**
 * kbr_share_batch_read() - read the first batch that ends at or above @pos; ERR_PTR: -ENODATA, or a log error
 *
 * After an error, and unless @committed, @pos has advanced over exactly the offsets that are known to be damaged.
 */
struct kbr_share_batch *kbr_share_batch_read(struct kbr_partition *part, struct kbr_log_pos *pos, bool committed);
/** kbr_share_batch_seek() - move @batch->rec to @offset; 0, -ERANGE if @batch is NULL or lacks @offset, -EBADMSG */
int kbr_share_batch_seek(struct kbr_share_batch *batch, s64 offset);
void kbr_share_batch_free(struct kbr_share_batch *batch);

/* dead.c */
/** kbr_dead_letters_run() - write the pending dead letters of @sp, from the queue's work; drops the lock meanwhile */
void kbr_dead_letters_run(struct kbr_queue *queue, struct kbr_share_part *sp);
void kbr_dead_letters_free(struct kbr_queue *queue, struct kbr_share_part *sp);

/* worker.c */
/** kbr_workers_hint() - note that broker @leader may have jobs, and wake a worker */
void kbr_workers_hint(struct kbr_queue *queue, s32 leader);
/** kbr_workers_renew() - renew the leases of the workers at other leaders, or end them if the queue is gone */
void kbr_workers_renew(struct kbr_queue *queue);

/* guest.c */
/** kbr_guests_expire() - close the holders of other brokers' workers whose lease has expired by @now */
void kbr_guests_expire(struct kbr_queue *queue, s64 now);
/** kbr_guests_wake() - if there are jobs, notify the brokers that wait for some */
void kbr_guests_wake(struct kbr_queue *queue);
int kbr_share_serve_guest(struct kbr_share_served *call);

/* drain.c. These functions need no lock. */
/** kbr_shares_withhold() - hold back the jobs of @part for a few seconds, and perhaps @writes */
void kbr_shares_withhold(struct kbr_partition *part, s32 leader_epoch, bool writes);
/** kbr_shares_busy() - true if the planned stop, or a planned change, would repeat a job now */
bool kbr_shares_busy(struct kbr_broker *broker);
/** kbr_shares_drain() - wait a limited time until a stop would take no job from its holder; takes the queues' locks */
void kbr_shares_drain(struct kbr_broker *broker);

/* look.c */
/** kbr_queue_look() - complete @out, which is zeroed but for its partition (J26); takes the lock */
int kbr_queue_look(struct kbr_queue *queue, struct kbroker_queue *out);
int kbr_share_serve_look(struct kbr_share_served *call);

#endif /* _KBR_SHARE_QUEUE_H */

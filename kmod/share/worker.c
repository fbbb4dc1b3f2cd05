// SPDX-License-Identifier: GPL-2.0-only
/*
 * Workers: processes that consume a share group's records ("jobs") through a /dev file; see worker.h. At a remote
 * leader, a proxy called a "guest" holds the worker's jobs. If a call to that leader fails, it is unknown which jobs
 * the guest holds. The worker then closes the guest, which releases its jobs, and opens a new guest.
 */
#include <linux/ctype.h>
#include <linux/delay.h>
#include <linux/kbroker.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "groups/share/store.h"
#include "share/positions.h"
#include "share/worker.h"

/* The longest pause when polling a leader that is still loading or storing its state, ms */
#define KBR_WORKER_ASK_MS	64u
/* How long a worker's first request to a remote leader waits for that leader to load the group's state, ms */
#define KBR_WORKER_LOAD_MS	5000

static s32 kbr_worker_node(const struct kbr_worker *worker)
{
	return worker->holder->who.node;
}

/* Return the worker's holder id at broker @leader, or 0 if it has none. */
static u32 kbr_worker_id(struct kbr_worker *worker, s32 leader)
{
	return leader == kbr_worker_node(worker) ? worker->holder->id : xa_to_value(xa_load(&worker->guests, leader));
}

/* Sleep before a retry, with exponential backoff. Returns false if the deadline @until has passed. */
static bool kbr_worker_pause(unsigned int tries, unsigned long until)
{
	if (time_after(jiffies, until))
		return false;
	schedule_timeout_killable(msecs_to_jiffies(min(1u << min(tries, 16u), KBR_WORKER_ASK_MS)));
	return true;
}

/* ---- guests ---- */

void kbr_workers_hint(struct kbr_queue *queue, s32 leader)
{
	struct kbr_queue_peer *peer = xa_load(&queue->peers, leader);

	if (peer) {
		peer->hints++;
		kbr_queue_wake(queue);
	}
}

static struct kbr_share_call *kbr_worker_call(struct kbr_worker *worker, s32 leader, enum kbr_share_op op)
{
	struct kbr_share_call *call = kbr_queue_call(worker->queue, op);

	if (call)
		kbr_put_s32(&call->body, kbr_worker_id(worker, leader));
	return call;
}

static void kbr_worker_leave_locked(struct kbr_worker *worker, s32 leader)
{
	/* If this call is lost, the leader closes the guest when its lease expires. */
	kbr_queue_send(worker->queue, leader, kbr_worker_call(worker, leader, KBR_SHARE_OP_CLOSE), NULL);
	xa_erase(&worker->guests, leader);
}

static void kbr_worker_leave(struct kbr_worker *worker, s32 leader)
{
	worker->lost |= xa_get_mark(&worker->guests, leader, XA_MARK_0);
	kbr_queue_lock(worker->queue);
	kbr_worker_leave_locked(worker, leader);
	kbr_queue_unlock(worker->queue);
}

static void kbr_worker_leave_all_locked(struct kbr_worker *worker)
{
	unsigned long leader;
	void *id;

	worker->holder->lost |= xa_marked(&worker->guests, XA_MARK_0);
	xa_for_each(&worker->guests, leader, id) {
		kbr_worker_leave_locked(worker, leader);
		/* The leader may no longer notify this broker of new jobs, so make the other workers ask it again. */
		kbr_workers_hint(worker->queue, leader);
	}
}

/* Send @call, which may be NULL, and wait for its result. On -ESTALE and -ECONNRESET, close the guest at @leader. */
static int kbr_worker_ask(struct kbr_worker *worker, s32 leader, struct kbr_share_call *call)
{
	int err = -ECONNRESET;

	if (call && !kbr_share_call_send(worker->queue->topic->broker, leader, call))
		err = kbr_share_call_wait(call);
	if (err == -EINTR || err == -EPROTO)
		err = -ECONNRESET;
	if (err == -ESTALE || err == -ECONNRESET)
		kbr_worker_leave(worker, leader);
	return err;
}

/* Create the worker's remote holder (its guest) at broker @leader. Returns 0, -ENOMEM or -ECONNRESET. */
static int kbr_worker_visit(struct kbr_worker *worker, s32 leader)
{
	struct kbr_queue *queue = worker->queue;
	struct kbr_share_call *call;
	int err;

	kbr_queue_lock(queue);
	err = xa_insert(&worker->guests, leader, xa_mk_value(++queue->next_id ?: 1), GFP_KERNEL_ACCOUNT);
	kbr_queue_unlock(queue);
	if (err)
		return -ENOMEM;
	call = kbr_worker_call(worker, leader, KBR_SHARE_OP_OPEN);
	if (call) {
		kbr_put_s32(&call->body, worker->holder->who.pid);
		kbr_put_string(&call->body, worker->holder->who.name);
	}
	err = kbr_worker_ask(worker, leader, call);
	kbr_share_call_put(call);
	if (err)
		xa_erase(&worker->guests, leader);
	return !err || err == -ENOMEM ? err : -ECONNRESET;
}

static void kbr_workers_renewed(struct kbr_share_call *call)
{
	/* The leader has forgotten this broker's workers and will not announce new jobs, so make a worker ask. */
	if (call->err == -ESTALE)
		kbr_workers_hint(call->queue, call->token);
}

void kbr_workers_renew(struct kbr_queue *queue)
{
	struct kbr_share_call *call;
	struct kbr_queue_peer *peer;
	struct kbr_worker *worker;
	unsigned long leader;

	if (kbr_queue_gone(queue)) {
		list_for_each_entry(worker, &queue->workers, node)
			kbr_worker_leave_all_locked(worker);
		return;
	}
	list_for_each_entry(worker, &queue->workers, node)
		if (READ_ONCE(worker->alone) && !kbr_worker_alone(worker))
			kbr_queue_wake(queue);
	xa_for_each(&queue->peers, leader, peer) {
		call = peer->leads && queue->report.workers ? kbr_queue_call(queue, KBR_SHARE_OP_RENEW) : NULL;
		if (!call)
			continue;
		call->token = leader;
		list_for_each_entry(worker, &queue->workers, node)
			kbr_put_s32(&call->body, kbr_worker_id(worker, leader));
		kbr_queue_send(queue, leader, call, kbr_workers_renewed);
	}
}

/* Ask the remote leaders to store the worker's acknowledgements. Returns 0, or -EINPROGRESS or -ENOSPC to ask again. */
static int kbr_worker_sync_there(struct kbr_worker *worker)
{
	struct kbr_share_call *call;
	unsigned long leader;
	int err, pending = 0;
	void *id;

	xa_for_each_marked(&worker->guests, leader, id, XA_MARK_0) {
		call = kbr_worker_call(worker, leader, KBR_SHARE_OP_SYNC);
		err = kbr_worker_ask(worker, leader, call);
		kbr_share_call_put(call);
		if (err == -EINPROGRESS || err == -ENOSPC) {
			pending = err;
			continue;
		}
		worker->lost |= !!err;
		xa_clear_mark(&worker->guests, leader, XA_MARK_0);
	}
	return pending;
}

static void kbr_worker_settled(struct kbr_share_call *call)
{
	s32 leader = upper_32_bits(call->token);
	struct kbr_worker *worker;

	list_for_each_entry(worker, &call->queue->workers, node) {
		if (worker->holder->id != lower_32_bits(call->token))
			continue;
		worker->syncing = false;
		if (call->err == -EINPROGRESS)
			return;
		worker->holder->lost |= !!call->err;
		xa_clear_mark(&worker->guests, leader, XA_MARK_0);
	}
}

/* The caller holds the queue's lock. The worker holds no job, and gets none because of a stop. */
bool kbr_worker_settle(struct kbr_worker *worker)
{
	struct kbr_share_call *call;
	unsigned long leader = 0;

	if (!worker->syncing && xa_find(&worker->guests, &leader, S32_MAX, XA_MARK_0)) {
		call = kbr_worker_call(worker, leader, KBR_SHARE_OP_SYNC);
		if (call)
			call->token = (u64)leader << 32 | worker->holder->id;
		worker->syncing = !kbr_queue_send(worker->queue, leader, call, kbr_worker_settled);
	}
	return !worker->syncing;
}

/* ---- open and close ---- */

/* Wait until the broker has its cluster's state and the groups are loaded. */
static int kbr_worker_await_groups(struct kbr_topic *topic, unsigned long until)
{
	struct kbr_broker *broker = topic->broker;
	unsigned int tries = 0;
	int err;

	do {
		if (kbr_topic_gone(topic))
			return -ENODEV;
		err = kbr_cluster_is_informed(broker) ? kbr_groups_ready(broker, true) : -EAGAIN;
		if (err != -EAGAIN)
			return err;
		if (signal_pending(current))
			return -ERESTARTSYS;
	} while (kbr_worker_pause(tries++, until));
	return -ETIMEDOUT;
}

/* Wait for the coordinator's next response. Called with the queue's lock, which is dropped meanwhile. */
static int kbr_worker_await(struct kbr_share_holder *holder, unsigned long until, bool killable)
{
	long left = max_t(long, until - jiffies, 0);
	struct kbr_queue *queue = holder->queue;

	if (kbr_queue_gone(queue))
		return -ENODEV;
	list_move_tail(&holder->waiting, &queue->waiting);
	kbr_queue_unlock(queue);
	if (left && killable)
		left = wait_event_killable_timeout(holder->stored, list_empty_careful(&holder->waiting), left);
	else if (left)
		left = wait_event_interruptible_timeout(holder->stored, list_empty_careful(&holder->waiting), left);
	kbr_queue_lock(queue);
	/* In a cluster a coordinator with a full disk steps down, so its successor is worth waiting for. */
	if (queue->full && (!left || !kbr_cluster_is_member(queue->topic->broker)))
		return -ENOSPC;
	return left > 0 ? 0 : left ?: -ETIMEDOUT;
}

/*
 * Let the other leaders choose their start offsets before open() returns, if these depend on the time. A leader that
 * does not answer chooses later, by struct kbr_share_joined. Called with the queue's lock, which is dropped meanwhile.
 */
static void kbr_worker_pin(struct kbr_worker *worker)
{
	unsigned long until = jiffies + msecs_to_jiffies(KBR_WORKER_LOAD_MS), leader;
	struct kbr_queue *queue = worker->queue;
	struct kbr_group_config config;
	struct kbr_queue_peer *peer;
	unsigned int tries = 0;

	kbr_group_config_get(queue->topic->broker, &queue->group, KBR_SHARE_QUEUE, &config);
	xa_for_each(&queue->peers, leader, peer) {
		if (!peer->leads || config.reset == KBR_SHARE_EARLIEST)
			continue;
		kbr_queue_unlock(queue);
		if (!kbr_worker_visit(worker, leader))
			xa_set_mark(&worker->guests, leader, XA_MARK_0);
		while (kbr_worker_sync_there(worker) && kbr_worker_pause(tries++, until))
			;
		kbr_queue_lock(queue);
		xa_clear_mark(&worker->guests, leader, XA_MARK_0);
	}
	worker->lost = false;
}

int kbr_worker_find_group(struct kbr_topic *topic, const struct kbr_str *group)
{
	unsigned long until = jiffies + msecs_to_jiffies(KBR_QUEUE_PATIENCE_MS);
	int err = kbr_worker_await_groups(topic, until);
	unsigned int tries = 0;

	while (!err) {
		err = kbr_positions_probe(topic, group);
		if (!err || err == -ENOENT)
			break;
		err = signal_pending(current) ? -ERESTARTSYS : kbr_topic_gone(topic) ? -ENODEV :
		      kbr_worker_pause(tries++, until) ? 0 : -ETIMEDOUT;
	}
	return err;
}

int kbr_worker_open(struct kbr_worker *worker, struct kbr_topic *topic, const struct kbr_str *group,
		    const struct kbr_handle *opener, u8 flags)
{
	struct kbr_share_who who = { .node = READ_ONCE(topic->broker->id), .pid = opener->pid };
	unsigned long until = jiffies + msecs_to_jiffies(KBR_QUEUE_PATIENCE_MS);
	struct kbr_queue *queue;
	u64 ticket;
	int err;

	err = kbr_worker_await_groups(topic, until);
	if (err)
		return err;
	strscpy(who.name, opener->comm, sizeof(who.name));
	/* Keep the lock until the report is due, so that no partition begins with a share consumer's defaults. */
	queue = kbr_queue_enter(topic, group, kbr_holder_of_current());
	if (IS_ERR(queue))
		return PTR_ERR(queue);
	worker->holder = kbr_share_holder_create(queue, 0, &who, kbr_holder_of_current());
	if (IS_ERR(worker->holder)) {
		kbr_queue_exit(queue);
		return PTR_ERR(worker->holder);
	}
	worker->queue = queue;
	xa_init(&worker->guests);
	kbr_wire_writer_init(&worker->buf, 2 * KBR_BATCH_BYTES_MAX, false);
	err = kbr_worker_resize(worker, 1);

	list_add_tail(&worker->node, &queue->workers);
	queue->report.workers++;
	if (flags & ~queue->report.flags) {
		queue->report.flags |= flags;
		queue->tick_at = 0;
	}
	ticket = ++queue->report.wanted;
	kbr_queue_report(queue);
	while (!err && queue->report.answered < ticket)
		err = kbr_worker_await(worker->holder, until, false);
	err = err ?: queue->report.err;
	while (!err && kbr_queue_loading(queue))
		err = kbr_worker_await(worker->holder, until, false);
	if (!err)
		kbr_worker_pin(worker);
	kbr_queue_exit(queue);
	if (err)
		kbr_worker_close(worker);
	return err;
}

void kbr_worker_close(struct kbr_worker *worker)
{
	struct kbr_queue *queue = worker->queue;

	kref_get(&queue->ref);
	kbr_queue_lock(queue);
	kbr_worker_leave_all_locked(worker);
	list_del(&worker->node);
	kbr_share_holder_destroy(worker->holder);
	queue->report.workers--;
	queue->report.wanted++;
	/*
	 * Normally the queue's work reports the lower worker count to the coordinator 1 ms later, so that a worker that
	 * opens right after this close is counted first. A queue that has ended runs no work, so its last worker
	 * reports here.
	 */
	if (queue->ended && !queue->report.workers) {
		queue->report.calling = false;
		kbr_queue_report(queue);
	}
	kbr_queue_arm(queue, queue->now + 1);
	kbr_queue_exit(queue);
	xa_destroy(&worker->guests);
	kbr_wire_writer_free(&worker->buf);
	kvfree(worker->held);
}

void kbr_worker_succeed(struct kbr_worker *worker, struct kbr_worker *old, bool begun)
{
	u32 count = old->count;

	/* A lost job that was read stays, so that its answer cannot apply to another job. */
	while (count > old->read + begun && !old->held[count - 1].holder)
		count--;
	swap(worker->held, old->held);
	swap(worker->buf, old->buf);
	worker->rest = old->rest;
	worker->next = old->next;
	worker->room = old->room;
	worker->read = old->read;
	worker->alone = old->alone && count;
	worker->alone_at = old->alone_at;
	worker->lock_ms = old->lock_ms;
	worker->lost = old->lost || old->holder->lost || xa_marked(&old->guests, XA_MARK_0);
	WRITE_ONCE(old->count, 0);
	WRITE_ONCE(worker->count, count);
}

int kbr_worker_resize(struct kbr_worker *worker, u32 jobs)
{
	struct kbr_worker_job *held;

	if (worker->count)
		return -EBUSY;
	held = kvmalloc_array(jobs, sizeof(*held), GFP_KERNEL_ACCOUNT);
	if (!held)
		return -ENOMEM;
	kvfree(worker->held);
	worker->held = held;
	WRITE_ONCE(worker->room, jobs);
	return 0;
}

/* ---- acknowledging ---- */

/* Apply @ack at the leader that delivered @job. Drops the queue's lock if that leader is another broker. */
static int kbr_worker_apply_locked(struct kbr_worker *worker, const struct kbr_worker_job *job,
				   const struct kbr_share_ack *ack)
{
	struct kbr_share_call *call;
	int err;

	if (unlikely(READ_ONCE(worker->queue->ended)))
		return -ENODEV;
	if (!job->holder || job->holder != kbr_worker_id(worker, job->leader))
		return -ESTALE;
	if (job->leader == kbr_worker_node(worker)) {
		err = kbr_share_holder_apply(worker->holder, job->partition, ack, worker->lock_ms);
		return err == -ENOLCK ? -ESTALE : err;
	}
	kbr_queue_unlock(worker->queue);
	call = kbr_worker_call(worker, job->leader, KBR_SHARE_OP_ACK);
	if (call) {
		kbr_put_s32(&call->body, job->partition);
		kbr_put_s64(&call->body, ack->first);
		kbr_put_s64(&call->body, ack->last);
		kbr_put_s8(&call->body, ack->type);
		kbr_put_s32(&call->body, ack->delay_ms);
		kbr_put_s32(&call->body, worker->lock_ms);
		if (ack->reason.len)
			kbr_put_str(&call->body, &ack->reason);
	}
	err = kbr_worker_ask(worker, job->leader, call);
	kbr_share_call_put(call);
	xa_set_mark(&worker->guests, job->leader, XA_MARK_0);
	kbr_queue_lock(worker->queue);
	return err == -ENOLCK || err == -ECONNRESET ? -ESTALE : err;
}

/* Remove @n jobs that user space has read from @worker->held, starting at index @at. */
static void kbr_worker_forget(struct kbr_worker *worker, u32 at, u32 n)
{
	memmove(worker->held + at, worker->held + at + n, (worker->count - at - n) * sizeof(*worker->held));
	WRITE_ONCE(worker->count, worker->count - n);
	WRITE_ONCE(worker->read, worker->read - n);
	if (kbr_worker_alone(worker))
		WRITE_ONCE(worker->alone_at, jiffies);
	if (unlikely(worker->alone) && !worker->count) {
		WRITE_ONCE(worker->alone, false);
		atomic_inc(&worker->queue->news);
		wake_up(&worker->queue->jobs);
	}
}

void kbr_worker_accept(struct kbr_worker *worker)
{
	struct kbr_share_ack ack = { .type = KBR_SHARE_ACCEPT };
	const struct kbr_worker_job *job;
	u32 i, n;

	if (!worker->read)
		return;
	kbr_queue_lock(worker->queue);
	for (i = 0; i < worker->read; i += n) {
		job = &worker->held[i];
		/* Consecutive offsets from one partition and holder are accepted as a range. */
		for (n = 1; i + n < worker->read && job[n].offset - n == job->offset &&
		     job[n].partition == job->partition && job[n].leader == job->leader &&
		     job[n].holder == job->holder; n++)
			;
		ack.first = job->offset;
		ack.last = job[n - 1].offset;
		if (!kbr_worker_apply_locked(worker, job, &ack))
			continue;
		/* The restarted broker may still take the acceptance. */
		if (kbr_queue_gone(worker->queue))
			break;
		worker->lost = true;
	}
	if (i)
		kbr_worker_forget(worker, 0, i);
	kbr_queue_unlock(worker->queue);
}

/* Apply @ack to jobs that the worker need not hold. */
static int kbr_worker_administer(struct kbr_worker *worker, s32 partition, const struct kbr_share_ack *ack)
{
	struct kbr_partition *part = kbr_topic_partition(worker->queue->topic, partition);
	struct kbr_worker_job job = { .partition = partition };
	int err;

	if (!part)
		return -EINVAL;
	job.leader = kbr_share_leader(part);
	if (job.leader < 0 || (!kbr_worker_id(worker, job.leader) && kbr_worker_visit(worker, job.leader)))
		return -EAGAIN;
	job.holder = kbr_worker_id(worker, job.leader);
	kbr_queue_lock(worker->queue);
	err = kbr_worker_apply_locked(worker, &job, ack);
	kbr_queue_unlock(worker->queue);
	return err == -ESTALE ? -EAGAIN : err;
}

/* Free a large buffer if no job needs it any more. */
static void kbr_worker_trim(struct kbr_worker *worker)
{
	if (worker->buf.size > KBR_WORKER_BYTES_MAX && worker->count == (worker->rewinds ? 0 : worker->read))
		kbr_wire_writer_free(&worker->buf);
}

/* Is the value of @rec only white space from byte @at on? Most files end with a newline. */
static bool kbr_job_rest_is_blank(const struct kbr_record *rec, size_t at)
{
	while (at < rec->value_len && isascii(rec->value[at]) && isspace(rec->value[at]))
		at++;
	return at >= rec->value_len;
}

int kbr_worker_ack(struct kbr_worker *worker, s32 partition, struct kbr_share_ack *ack,
		   size_t begun)
{
	u32 known = worker->read + !!begun, i = known - 1;
	int err;

	if (kbr_queue_gone(worker->queue))
		return -ENODEV;
	if (kbr_share_ack_is_admin(ack->type))
		return kbr_worker_administer(worker, partition, ack);
	if (partition != -1)
		for (i = 0; i < known; i++)
			if (worker->held[i].partition == partition && worker->held[i].offset == ack->first)
				break;
	if (i >= known)
		return -ENOENT;
	if (i == worker->read && ack->type == KBR_SHARE_ACCEPT &&
	    !kbr_job_rest_is_blank(&worker->next.rec, begun))
		return -EBUSY;
	ack->first = worker->held[i].offset;
	ack->last = ack->first;
	kbr_queue_lock(worker->queue);
	err = kbr_worker_apply_locked(worker, &worker->held[i], ack);
	kbr_queue_unlock(worker->queue);
	if (err && kbr_queue_gone(worker->queue))
		return -ENODEV;
	if (!err && ack->type == KBR_SHARE_RENEW)
		return err;
	if (i == worker->read)
		kbr_worker_advance(worker);
	kbr_worker_forget(worker, i, 1);
	kbr_worker_trim(worker);
	return err;
}

int kbr_worker_sync(struct kbr_worker *worker)
{
	unsigned long until = jiffies + msecs_to_jiffies(KBR_QUEUE_PATIENCE_MS);
	struct kbr_queue *queue = worker->queue;
	unsigned int tries = 0;
	int ret;

	while ((ret = kbr_worker_sync_there(worker)))
		if (!kbr_worker_pause(tries++, until))
			return ret == -ENOSPC ? ret : -ETIMEDOUT;
	kbr_queue_lock(queue);
	do {
		ret = kbr_share_holder_stored_locked(worker->holder) ?: kbr_worker_await(worker->holder, until, true);
	} while (!ret);
	kbr_queue_unlock(queue);
	if (ret == -ESTALE || (ret > 0 && worker->lost)) {
		worker->lost = false;
		return -ESTALE;
	}
	return min(ret, 0);
}

/* ---- taking ---- */

/* Pick the next leader that may have a job, round-robin after broker @after. Returns -1 if there is none. */
static s32 kbr_worker_pick_locked(struct kbr_worker *worker, s32 after)
{
	s32 best = kbr_queue_ready(worker->queue) ? kbr_worker_node(worker) : -1;
	struct kbr_queue_peer *peer;
	unsigned long id;

	if (READ_ONCE(worker->queue->topic->broker->draining))
		return -1;
	xa_for_each(&worker->queue->peers, id, peer)
		if (peer->leads && peer->hints != peer->drained &&
		    (best < 0 || (u32)id - after - 1 < (u32)best - after - 1))
			best = id;
	return best;
}

bool kbr_worker_ready(struct kbr_worker *worker)
{
	bool ready;

	if (kbr_worker_alone(worker))
		return false;
	kbr_queue_lock(worker->queue);
	ready = kbr_worker_pick_locked(worker, 0) >= 0;
	kbr_queue_unlock(worker->queue);
	return ready;
}

void kbr_worker_pass(struct kbr_worker *worker)
{
	kbr_queue_lock(worker->queue);
	if (kbr_worker_pick_locked(worker, 0) >= 0)
		kbr_queue_wake(worker->queue);
	kbr_queue_unlock(worker->queue);
}

/* Run kbr_queue_take() at another leader. An unreachable leader counts as having no jobs. */
static int kbr_worker_take_there(struct kbr_worker *worker, s32 leader, const struct kbr_share_take *take)
{
	unsigned long until = jiffies + msecs_to_jiffies(KBR_WORKER_LOAD_MS);
	bool new = !kbr_worker_id(worker, leader);
	struct kbr_share_call *call;
	unsigned int tries = 0;
	int err;

	err = new ? kbr_worker_visit(worker, leader) : 0;
	if (err)
		return err == -ENOMEM ? err : 0;
	do {
		call = kbr_worker_call(worker, leader, KBR_SHARE_OP_TAKE);
		if (call) {
			kbr_put_s32(&call->body, take->jobs_max);
			kbr_put_s32(&call->body, take->bytes_max);
			kbr_put_s32(&call->body, take->lock_ms);
			kbr_put_s8(&call->body, take->company);
		}
		err = kbr_worker_ask(worker, leader, call);
		/* Copy the jobs in the reader's context, so that its cgroup is charged for the memory. */
		if (!err)
			kbr_put_raw(&worker->buf, call->buf, kbr_wire_reader_left(&call->answer));
		kbr_share_call_put(call);
	} while (err == -EINPROGRESS && new && kbr_worker_pause(tries++, until));
	if (worker->buf.err) {
		worker->buf.err = 0;
		kbr_worker_leave(worker, leader);
		return -ENOMEM;
	}
	if (err == -EBUSY && take->company == KBR_TAKE_BUSY)
		return err;
	return err == -EAGAIN || (err == -ESTALE && !new) ? -EAGAIN : !!worker->buf.len;
}

static void kbr_worker_isolate(struct kbr_worker *worker)
{
	WRITE_ONCE(worker->alone_at, jiffies);
	WRITE_ONCE(worker->alone, true);
}

/* Add the jobs that @leader has put into the buffer to @worker->held. Returns false if they are malformed. */
static bool kbr_worker_hold(struct kbr_worker *worker, s32 leader)
{
	u32 id = kbr_worker_id(worker, leader), count = worker->count, i;
	struct kbr_wire_reader r;
	struct kbr_job job;

	kbr_wire_reader_init(&r, worker->buf.buf, worker->buf.len, false);
	do {
		if (count == worker->room || !kbr_job_get(&r, &job))
			return false;
		if (count == worker->count) {
			worker->next = job;
			worker->rest = r;
		}
		/* Mark an earlier delivery of this job as lost, so that its ack cannot apply to the new delivery. */
		for (i = 0; i < worker->count; i++)
			if (worker->held[i].offset == job.rec.offset && worker->held[i].partition == job.partition)
				worker->held[i].holder = 0;
		worker->held[count] = (struct kbr_worker_job) { job.rec.offset, job.partition, leader, id };
		worker->held[count++].attempt = job.attempt;
	} while (kbr_wire_reader_left(&r));
	WRITE_ONCE(worker->count, count);
	if (job.alone)
		kbr_worker_isolate(worker);
	return true;
}

/* Ask the next leader that may have a job. Return: as kbr_queue_take(). */
static int kbr_worker_take_locked(struct kbr_worker *worker, const struct kbr_share_take *take)
{
	struct kbr_queue *queue = worker->queue;
	s32 leader = xa_empty(&queue->peers) ? kbr_worker_node(worker) : kbr_worker_pick_locked(worker, worker->turn);
	struct kbr_queue_peer *peer;
	u32 hints;
	int ret;

	if (leader < 0)
		return 0;
	worker->turn = leader;
	if (leader == kbr_worker_node(worker))
		return kbr_queue_take(queue, worker->holder->id, take, &worker->buf);
	peer = xa_load(&queue->peers, leader);
	hints = peer->hints;
	worker->asking = true;
	kbr_queue_unlock(queue);
	ret = kbr_worker_take_there(worker, leader, take);
	kbr_queue_lock(queue);
	worker->asking = ret > 0;
	if (!ret && !fatal_signal_pending(current))
		peer->drained = hints;
	return ret ?: -EAGAIN;
}

int kbr_worker_take(struct kbr_worker *worker, size_t bytes)
{
	u32 room = worker->room - worker->count;
	const struct kbr_share_take take = {
		.jobs_max = bytes ? room : 1,
		.bytes_max = min_t(size_t, bytes, KBR_WORKER_BYTES_MAX),
		.lock_ms = worker->lock_ms,
		.company = worker->alone ? KBR_TAKE_SINGLE :
			   room < worker->room ? KBR_TAKE_BUSY :
			   room > 1 ? KBR_TAKE_IDLE : KBR_TAKE_SINGLE,
	};
	int ret;

	if (!room)
		return -ENOBUFS;
	if (kbr_worker_alone(worker))
		return -EAGAIN;
	for (;; cond_resched()) {
		worker->buf.len = 0;
		kbr_queue_lock(worker->queue);
		ret = kbr_queue_gone(worker->queue) ? -ENODEV : kbr_worker_take_locked(worker, &take);
		kbr_queue_unlock(worker->queue);
		if (ret != -EAGAIN)
			break;
		if (signal_pending(current))
			return -ERESTARTSYS;
	}
	if (unlikely(ret == -EBUSY)) {
		kbr_worker_isolate(worker);
		kbr_worker_pass(worker);
		return -EAGAIN;
	}
	if (ret <= 0)
		return ret ?: -EAGAIN;
	ret = kbr_worker_hold(worker, worker->turn);
	/* pairs with kbr_queue_busy(), which reads @count after this */
	smp_store_release(&worker->asking, false);
	if (ret)
		return 0;
	kbr_worker_leave(worker, worker->turn);
	return -EPROTO;
}

void kbr_worker_advance(struct kbr_worker *worker)
{
	WRITE_ONCE(worker->read, worker->read + 1);
	if (worker->read < worker->count)
		kbr_job_get(&worker->rest, &worker->next);
	else
		kbr_worker_trim(worker);
}

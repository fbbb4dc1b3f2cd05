// SPDX-License-Identifier: GPL-2.0-only
/*
 * Workers; see worker.h. If a call to a leader fails, nobody knows what the guest there holds. The worker
 * then closes that guest, whose jobs go to others, and opens a new one.
 */
#include <linux/delay.h>
#include <linux/kbroker.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "groups/share_store.h"
#include "share/worker.h"

/* The longest pause before a leader is asked again whether it has loaded or stored, ms */
#define KBR_WORKER_ASK_MS	64u
/* How long a new guest waits for its leader to load, ms */
#define KBR_WORKER_LOAD_MS	5000

static s32 kbr_worker_node(const struct kbr_worker *worker)
{
	return worker->holder->who.node;
}

/* The worker's id at @leader; 0 none */
static u32 kbr_worker_id(struct kbr_worker *worker, s32 leader)
{
	return leader == kbr_worker_node(worker) ? worker->holder->id : xa_to_value(xa_load(&worker->guests, leader));
}

/* Sleep before try number @tries + 1; false if it is too late for one. */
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
	/* If this call is lost, the lease ends the guest. */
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

	xa_for_each(&worker->guests, leader, id) {
		kbr_worker_leave_locked(worker, leader);
		/* That leader calls back only while this broker has a guest there. */
		kbr_workers_hint(worker->queue, leader);
	}
}

/* Make @call, which may be NULL, and return its error. After -ESTALE and -ECONNRESET the guest is closed. */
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

/* Open a guest at @leader; 0, -ENOMEM, -ECONNRESET. */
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
	/* The leader answers, but has no guest of this broker, so it would not call back. */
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

/* ---- open and close ---- */

/* Wait until the cluster's level is known and the groups are loaded. */
static int kbr_worker_await_groups(struct kbr_topic *topic, unsigned long until)
{
	struct kbr_broker *broker = topic->broker;
	unsigned int tries = 0;
	int err;

	do {
		if (kbr_topic_gone(topic))
			return -ENODEV;
		if (kbr_share_groups_enabled(broker))
			err = kbr_groups_ready(broker, true);
		else
			err = kbr_cluster_is_waiting(broker) ? -EAGAIN : -EOPNOTSUPP;
		if (err != -EAGAIN)
			return err;
		if (signal_pending(current))
			return -ERESTARTSYS;
	} while (kbr_worker_pause(tries++, until));
	return -ETIMEDOUT;
}

/* Wait for the coordinator's next answer; with the queue's lock, which is dropped meanwhile. */
static int kbr_worker_await(struct kbr_queue *queue, unsigned long until, bool killable)
{
	long left = max_t(long, until - jiffies, 0);
	int seen = atomic_read(&queue->settled);

	if (kbr_queue_gone(queue))
		return -ENODEV;
	kbr_queue_unlock(queue);
	if (left && killable)
		left = wait_event_killable_timeout(queue->stored, atomic_read(&queue->settled) != seen, left);
	else if (left)
		left = wait_event_interruptible_timeout(queue->stored, atomic_read(&queue->settled) != seen, left);
	kbr_queue_lock(queue);
	return left > 0 ? 0 : left ?: -ETIMEDOUT;
}

int kbr_worker_open(struct kbr_worker *worker, struct kbr_topic *topic, const struct kbr_str *group, bool admin)
{
	struct kbr_share_who who = { .node = READ_ONCE(topic->broker->id), .pid = task_tgid_nr(current) };
	unsigned long until = jiffies + msecs_to_jiffies(KBR_QUEUE_PATIENCE_MS);
	char comm[TASK_COMM_LEN];
	struct kbr_queue *queue;
	u64 ticket;
	int err;

	err = kbr_worker_await_groups(topic, until);
	if (err)
		return err;
	strscpy(who.name, get_task_comm(comm, current), sizeof(who.name));
	worker->holder = kbr_share_holder_open(topic, group, &who, kbr_holder_of_current());
	if (IS_ERR(worker->holder))
		return PTR_ERR(worker->holder);
	queue = worker->holder->queue;
	worker->queue = queue;
	xa_init(&worker->guests);
	kbr_wire_writer_init(&worker->buf, 2 * KBR_BATCH_BYTES_MAX, false);
	err = kbr_worker_resize(worker, 1);

	kbr_queue_lock(queue);
	list_add_tail(&worker->node, &queue->workers);
	queue->report.workers++;
	if (admin && !(queue->report.flags & KBR_SHARE_MAY_CREATE)) {
		queue->report.flags |= KBR_SHARE_MAY_CREATE;
		queue->tick_at = 0;
	}
	ticket = ++queue->report.wanted;
	kbr_queue_report(queue);
	while (!err && queue->report.answered < ticket)
		err = kbr_worker_await(queue, until, false);
	err = err ?: queue->report.err;
	while (!err && kbr_queue_loading(queue))
		err = kbr_worker_await(queue, until, false);
	kbr_queue_unlock(queue);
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
	/* The next worker comes first. A queue that has ended has no work that could report. */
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

/* Drops the queue's lock to call another leader. */
static int kbr_worker_apply_locked(struct kbr_worker *worker, const struct kbr_worker_job *job,
				   const struct kbr_share_ack *ack)
{
	struct kbr_share_call *call;
	int err;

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
	}
	err = kbr_worker_ask(worker, job->leader, call);
	kbr_share_call_put(call);
	xa_set_mark(&worker->guests, job->leader, XA_MARK_0);
	kbr_queue_lock(worker->queue);
	return err == -ENOLCK || err == -ECONNRESET ? -ESTALE : err;
}

static int kbr_worker_apply(struct kbr_worker *worker, const struct kbr_worker_job *job, const struct kbr_share_ack *ack)
{
	int err;

	kbr_queue_lock(worker->queue);
	err = kbr_worker_apply_locked(worker, job, ack);
	kbr_queue_unlock(worker->queue);
	return err;
}

/* Forget @n jobs that were read, from index @at on. */
static void kbr_worker_forget(struct kbr_worker *worker, u32 at, u32 n)
{
	memmove(worker->held + at, worker->held + at + n, (worker->count - at - n) * sizeof(*worker->held));
	WRITE_ONCE(worker->count, worker->count - n);
	WRITE_ONCE(worker->read, worker->read - n);
}

static void kbr_worker_accept_locked(struct kbr_worker *worker)
{
	struct kbr_share_ack ack = { .type = KBR_SHARE_ACCEPT };
	const struct kbr_worker_job *job;
	u32 i, n;

	/* They come from one take, and so from one partition. */
	for (i = 0; i < worker->read; i += n) {
		job = &worker->held[i];
		for (n = 1; i + n < worker->read && job[n].offset - n == job->offset; n++)
			;
		ack.first = job->offset;
		ack.last = job[n - 1].offset;
		if (kbr_worker_apply_locked(worker, job, &ack))
			worker->lost = true;
	}
	if (i)
		kbr_worker_forget(worker, 0, i);
}

void kbr_worker_accept(struct kbr_worker *worker)
{
	if (!worker->read)
		return;
	kbr_queue_lock(worker->queue);
	kbr_worker_accept_locked(worker);
	kbr_queue_unlock(worker->queue);
}

static int kbr_worker_redrive(struct kbr_worker *worker, s32 partition, const struct kbr_share_ack *ack)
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
	err = kbr_worker_apply(worker, &job, ack);
	return err == -ESTALE ? -EAGAIN : err;
}

int kbr_worker_ack(struct kbr_worker *worker, const struct kbroker_ack *user)
{
	struct kbr_share_ack ack = { user->offset, user->offset, NULL, user->type, user->delay_ms };
	u32 i = worker->read - 1;
	int err;

	if (kbr_queue_gone(worker->queue))
		return -ENODEV;
	if (user->type == KBROKER_ACK_REDRIVE)
		return kbr_worker_redrive(worker, user->partition, &ack);
	if (user->partition != -1)
		for (i = 0; i < worker->read; i++)
			if (worker->held[i].partition == user->partition && worker->held[i].offset == user->offset)
				break;
	if (i >= worker->read)
		return -ENOENT;
	ack.first = worker->held[i].offset;
	ack.last = ack.first;
	err = kbr_worker_apply(worker, &worker->held[i], &ack);
	if (err || user->type != KBROKER_ACK_RENEW)
		kbr_worker_forget(worker, i, 1);
	return err;
}

/* Have the other leaders write the worker's acknowledgements; true if none is left to wait for. */
static bool kbr_worker_sync_there(struct kbr_worker *worker)
{
	struct kbr_share_call *call;
	unsigned long leader;
	void *id;
	int err;

	xa_for_each_marked(&worker->guests, leader, id, XA_MARK_0) {
		call = kbr_worker_call(worker, leader, KBR_SHARE_OP_SYNC);
		err = kbr_worker_ask(worker, leader, call);
		kbr_share_call_put(call);
		if (err == -EINPROGRESS)
			continue;
		worker->lost |= !!err;
		xa_clear_mark(&worker->guests, leader, XA_MARK_0);
	}
	return !xa_marked(&worker->guests, XA_MARK_0);
}

int kbr_worker_sync(struct kbr_worker *worker)
{
	unsigned long until = jiffies + msecs_to_jiffies(KBR_QUEUE_PATIENCE_MS);
	struct kbr_queue *queue = worker->queue;
	unsigned int tries = 0;
	int ret;

	while (!kbr_worker_sync_there(worker))
		if (!kbr_worker_pause(tries++, until))
			return -ETIMEDOUT;
	kbr_queue_lock(queue);
	do {
		ret = kbr_share_holder_stored_locked(worker->holder) ?: kbr_worker_await(queue, until, true);
	} while (!ret);
	kbr_queue_unlock(queue);
	if (ret == -ESTALE || (ret > 0 && worker->lost)) {
		worker->lost = false;
		return -ESTALE;
	}
	return min(ret, 0);
}

/* ---- taking ---- */

/* The leader after broker @after, in a circle, that may have a job; -1 none */
static s32 kbr_worker_pick_locked(struct kbr_worker *worker, s32 after)
{
	s32 best = kbr_queue_ready(worker->queue) ? kbr_worker_node(worker) : -1;
	struct kbr_queue_peer *peer;
	unsigned long id;

	xa_for_each(&worker->queue->peers, id, peer)
		if (peer->leads && peer->hints != peer->drained &&
		    (best < 0 || (u32)id - after - 1 < (u32)best - after - 1))
			best = id;
	return best;
}

bool kbr_worker_ready(struct kbr_worker *worker)
{
	bool ready;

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

/* The same as kbr_queue_take() at another leader; one that cannot be reached has no jobs. */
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
		}
		err = kbr_worker_ask(worker, leader, call);
		/* The copy is charged to the reader. */
		if (!err)
			kbr_put_raw(&worker->buf, call->buf, kbr_wire_reader_left(&call->answer));
		kbr_share_call_put(call);
	} while (err == -EINPROGRESS && new && kbr_worker_pause(tries++, until));
	if (worker->buf.err) {
		worker->buf.err = 0;
		kbr_worker_leave(worker, leader);
		return -ENOMEM;
	}
	return err == -EAGAIN || (err == -ESTALE && !new) ? -EAGAIN : !!worker->buf.len;
}

/* Note the jobs that @leader has put into the buffer; false if they are malformed. */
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
		/* An acknowledgement of an earlier delivery must not count for this one. */
		for (i = 0; i < worker->count; i++)
			if (worker->held[i].offset == job.rec.offset && worker->held[i].partition == job.partition)
				worker->held[i].holder = 0;
		worker->held[count++] = (struct kbr_worker_job) { job.rec.offset, job.partition, leader, id };
	} while (kbr_wire_reader_left(&r));
	WRITE_ONCE(worker->count, count);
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
	kbr_queue_unlock(queue);
	ret = kbr_worker_take_there(worker, leader, take);
	kbr_queue_lock(queue);
	if (!ret && !fatal_signal_pending(current))
		peer->drained = hints;
	return ret ?: -EAGAIN;
}

int kbr_worker_take(struct kbr_worker *worker, size_t bytes, bool accept)
{
	u32 room = worker->room - (accept ? 0 : worker->count);
	const struct kbr_share_take take = {
		.jobs_max = bytes ? room : 1,
		.bytes_max = min_t(size_t, bytes, KBR_WORKER_BYTES_MAX),
		.lock_ms = worker->lock_ms,
	};
	int ret;

	if (!room)
		return -ENOBUFS;
	for (;; cond_resched()) {
		worker->buf.len = 0;
		kbr_queue_lock(worker->queue);
		if (accept)
			kbr_worker_accept_locked(worker);
		ret = kbr_queue_gone(worker->queue) ? -ENODEV : kbr_worker_take_locked(worker, &take);
		kbr_queue_unlock(worker->queue);
		if (ret != -EAGAIN)
			break;
		if (signal_pending(current))
			return -ERESTARTSYS;
	}
	if (ret <= 0)
		return ret ?: -EAGAIN;
	if (kbr_worker_hold(worker, worker->turn))
		return 0;
	kbr_worker_leave(worker, worker->turn);
	return -EPROTO;
}

void kbr_worker_advance(struct kbr_worker *worker)
{
	WRITE_ONCE(worker->read, worker->read + 1);
	if (worker->read < worker->count)
		kbr_job_get(&worker->rest, &worker->next);
	else if (worker->buf.size > KBR_WORKER_BYTES_MAX)
		kbr_wire_writer_free(&worker->buf);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Loads the jobs of a partition from the group's coordinator, and stores them there
 * (groups/share/store.h).
 *
 * The partition's leader delivers the jobs, but their state must survive its leadership, and a
 * former leader must not overwrite it. Suppose that node 2 takes over from node 1, and stores that
 * offsets 100 to 109 are done. A delayed write from node 1 still has them as unfinished, and would
 * have them delivered again. So each leader first claims the partition with a random token, and the
 * coordinator refuses writes with any other token.
 *
 * The stored state can also be ahead of the log. If it says that everything below 120 is done, but
 * the new leader's log has kept only the records below 110, new records at 110 to 119 would be
 * skipped. So the state names its leader epoch, and is cut to the part that this log shares when it
 * is loaded.
 *
 * A partition keeps these invariants:
 *
 * - It delivers nothing before its claim is answered, or after the claim's leader epoch has ended.
 * - It has at most one call in flight, apart from a last write when the leadership ends. Writes are
 *   numbered, so that the coordinator can refuse one that was overtaken.
 * - Each write covers all changes since the last one that was confirmed.
 * - If its state is dropped with changes that were not confirmed, each holder whose
 *   acknowledgements may be among them is marked, and learns of the loss when it waits for them.
 * - It stops delivering when its calls have had no success for KBR_SHARE_STALL_MS, or the
 *   coordinator's disk is full, since a restart would repeat all those deliveries.
 */
#include <linux/random.h>
#include <linux/slab.h>

#include "broker/partition_read.h"
#include "broker/replica.h"
#include "codec/kafka_error.h"
#include "codec/proto/group_record.h"
#include "groups/group_lead.h"
#include "groups/share/store.h"
#include "share/positions.h"
#include "share/queue.h"

/* How long the write of a change is delayed if no holder waits for it, ms */
#define KBR_SHARE_WRITE_MS	90
/* The first and the longest pause after a call has failed, ms */
#define KBR_SHARE_RETRY_MS	10
#define KBR_SHARE_RETRY_MS_MAX	500
/* A partition stops delivering when its calls have had no success for this many ms. */
#define KBR_SHARE_STALL_MS	5000
/* How far a record's timestamp may be behind the time at which it was written, ms */
#define KBR_SHARE_SKEW_MS	5000
/* The least step of the wall clock that moves the times of jobs, ms */
#define KBR_SHARE_CLOCK_STEP_MS	100

/* ---- at the coordinator ---- */

static int kbr_share_store_error(s16 code)
{
	switch (code) {
	case 0:
		return 0;
	case KBR_KAFKA_GROUP_ID_NOT_FOUND:
		return -ENOENT;
	case KBR_KAFKA_FENCED_STATE_EPOCH:
		return -ESTALE;
	case KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL:
		return -EBUSY;
	case KBR_KAFKA_GROUP_MAX_SIZE_REACHED:
		return -ENOMEM;
	case KBR_KAFKA_STORAGE_ERROR:
		return -ENOSPC;
	default:
		return -EAGAIN;
	}
}

static int kbr_share_serve_workers(struct kbr_share_served *call)
{
	struct kbr_share_workers workers = { .group = call->group, .node = call->peer };
	u64 payer;

	memcpy(workers.topic_id, call->topic_id, sizeof(workers.topic_id));
	workers.count = kbr_get_s32(&call->args);
	workers.flags = kbr_get_s8(&call->args) & KBR_SHARE_OPENERS;
	workers.holder = kbr_get_s16(&call->args);
	payer = kbr_get_s64(&call->args);
	if (call->peer != READ_ONCE(call->broker->id))
		workers.holder = payer ? kbr_holder_of_id(payer) : kbr_holder_of_broker(call->peer);
	if (call->args.bad || workers.count > KBR_TOPIC_OPENS_MAX || workers.holder >= KBR_HOLDERS)
		return -EPROTO;
	return kbr_share_store_error(kbr_share_store_workers(call->broker, &workers, call->wait));
}

int kbr_share_serve_store(struct kbr_share_served *call)
{
	struct kbr_share_claim claim = { .group = call->group };
	struct kbr_wire_reader *r = &call->args;

	if (call->op == KBR_SHARE_OP_WORKERS)
		return kbr_share_serve_workers(call);
	memcpy(claim.topic_id, call->topic_id, sizeof(claim.topic_id));
	claim.partition = kbr_get_s32(r);
	claim.leader_epoch = kbr_get_s32(r);
	claim.token = kbr_get_s64(r);
	claim.seq = kbr_get_s64(r);
	claim.state = (struct kbr_str) { (const char *)r->at, (s32)kbr_wire_reader_left(r) ?: -1 };
	if (r->bad || !claim.token || claim.partition < 0 || claim.partition >= KBR_TOPIC_PARTITIONS_MAX)
		return -EPROTO;
	if (call->op == KBR_SHARE_OP_CLAIM)
		return kbr_share_store_error(kbr_share_store_claim(call->broker, &claim, call->answer, call->wait));
	return kbr_share_store_error(kbr_share_store_write(call->broker, &claim, call->answer, call->wait));
}

/* ---- calls to the coordinator ---- */

static int kbr_queue_send_coordinator(struct kbr_queue *queue, struct kbr_share_call *call,
				      void (*end)(struct kbr_share_call *call))
{
	s32 id;
	int err = kbr_groups_coordinator(queue->topic->broker, &queue->group, &id);

	if (!err)
		return kbr_queue_send(queue, id, call, end);
	kbr_share_call_put(call);
	return err;
}

bool kbr_queue_backs_off(struct kbr_queue *queue, const struct kbr_backoff *backoff)
{
	if (!kbr_backoff_holds(backoff))
		return false;
	kbr_queue_arm(queue, queue->now + jiffies_to_msecs(kbr_backoff_sooner(backoff, -1)));
	return true;
}

static void kbr_queue_back_off(struct kbr_queue *queue, struct kbr_backoff *backoff)
{
	unsigned int ms = kbr_backoff_fail(backoff, KBR_SHARE_RETRY_MS, KBR_SHARE_RETRY_MS_MAX);

	kbr_backoff_wait(backoff, ms);
	kbr_queue_arm(queue, queue->now + ms);
}

static void kbr_queue_reported(struct kbr_share_call *call)
{
	struct kbr_queue *queue = call->queue;
	struct kbr_share_part *sp;
	unsigned long i;

	queue->report.calling = false;
	queue->full = call->err == -ENOSPC;
	kbr_queue_settle(queue, 0);
	if (call->err && call->err != -EBUSY && call->err != -ENOMEM) {
		kbr_queue_back_off(queue, &queue->report.backoff);
		return;
	}
	kbr_backoff_reset(&queue->report.backoff);
	queue->report.err = call->err;
	queue->report.answered = call->token;
	/* A successful worker report has created the group, so retry the partition claims that found no group. */
	xa_for_each(&queue->parts, i, sp) {
		if (!call->err && !sp->loaded && (sp->store_err == -ENOENT || sp->store_err == -EAGAIN)) {
			kbr_backoff_reset(&sp->backoff);
			sp->store_err = 0;
			sp->call_at = 0;
		}
	}
	kbr_queue_arm(queue, 0);
}

void kbr_queue_report(struct kbr_queue *queue)
{
	struct kbr_queue_report *report = &queue->report;
	struct kbr_share_call *call;

	if (report->calling || report->answered == report->wanted || kbr_queue_backs_off(queue, &report->backoff))
		return;
	call = kbr_queue_call(queue, KBR_SHARE_OP_WORKERS);
	if (call) {
		kbr_put_s32(&call->body, report->workers);
		kbr_put_s8(&call->body, report->flags);
		kbr_put_s16(&call->body, queue->payer);
		kbr_put_s64(&call->body, kbr_holder_id(queue->payer));
		call->token = report->wanted;
	}
	report->calling = !kbr_queue_send_coordinator(queue, call, kbr_queue_reported);
	if (!report->calling)
		kbr_queue_back_off(queue, &report->backoff);
}

/* ---- a partition ---- */

static bool kbr_share_part_leads(const struct kbr_share_part *sp)
{
	return kbr_partition_state(sp->part) == KBR_PARTITION_LEADER && kbr_replica_leads(sp->part);
}

static bool kbr_share_part_current(const struct kbr_share_part *sp)
{
	return kbr_share_part_leads(sp) && kbr_partition_leader_epoch(sp->part) == sp->origin.epoch;
}

bool kbr_share_part_live(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	if (!sp->loaded || likely(kbr_share_part_current(sp)))
		return sp->loaded;
	kbr_queue_arm(queue, 0);
	return false;
}

struct kbr_share_part *kbr_share_part_find(struct kbr_queue *queue, s32 partition)
{
	struct kbr_share_part *sp = xa_load(&queue->parts, (u32)partition);
	struct kbr_partition *part;

	if (kbr_queue_gone(queue))
		return ERR_PTR(-ENODEV);
	if (sp && kbr_share_part_live(queue, sp))
		return sp;
	part = kbr_topic_partition(queue->topic, partition);
	if (part && !kbr_replica_leads(part))
		return ERR_PTR(-EREMOTE);
	if (sp && sp->store_err == -ENOENT) {
		sp->call_at = 0;
		kbr_share_part_sync(queue, sp);
		part = NULL;
	}
	if (!part)
		return ERR_PTR(-ENOENT);
	return ERR_PTR(kbr_partition_is_lost(part) ? -EIO : -EINPROGRESS);
}

bool kbr_queue_loading(struct kbr_queue *queue)
{
	struct kbr_share_part *sp;
	unsigned long i;

	xa_for_each(&queue->parts, i, sp)
		if ((!sp->loaded || sp->unpinned) && !sp->store_err && kbr_share_part_leads(sp))
			return true;
	return false;
}

bool kbr_share_part_reserve(struct kbr_queue *queue, struct kbr_share_part *sp, u32 more)
{
	struct kbr_share_job *job;

	/* The spare entry makes the table look full only at its limits. */
	while (sp->table.spares <= more) {
		if (sp->loaded && (more > 1 || kbr_share_table_waiting(&sp->table)) &&
		    !kbr_shares_allow(queue->topic->broker, queue->payer,
				      queue->entries * KBR_SHARE_LEAVE_BYTES))
			return false;
		job = kmalloc(sizeof(*job), GFP_KERNEL_ACCOUNT);
		if (!job || !kbr_shares_charge(queue->topic->broker, queue->payer, sizeof(*job))) {
			kfree(job);
			return false;
		}
		kbr_share_table_give(&sp->table, job);
		queue->entries++;
		cond_resched();
	}
	return true;
}

void kbr_share_part_shrink(struct kbr_queue *queue, struct kbr_share_part *sp, u32 keep)
{
	struct kbr_share_table *t = &sp->table;
	struct kbr_share_reason *reason;
	ssize_t bytes = 0;

	for (; t->spares > keep; bytes += sizeof(struct kbr_share_job)) {
		kfree(kbr_share_table_take(t));
		queue->entries--;
		cond_resched();
	}
	while ((reason = t->stale)) {
		t->stale = reason->next;
		bytes += struct_size(reason, text, reason->len);
		kfree(reason);
	}
	kbr_shares_charge(queue->topic->broker, queue->payer, -bytes);
}

void kbr_share_part_configure(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	struct kbr_share_table *t = &sp->table;

	if (!sp->loaded)
		return;
	t->limit = queue->config.jobs_max;
	t->waiting_max = queue->config.waiting_max;
	if (kbr_share_table_order(t, queue->config.ordered))
		kbr_share_part_changed(queue, sp, true);
	/* Without order and delays, no new record has to be examined. */
	if (!t->ordered && !queue->config.delay_max_ms)
		t->plain = KBR_SHARE_NEVER;
	else if (t->plain == KBR_SHARE_NEVER)
		t->plain = 0;
}

void kbr_share_part_changed(struct kbr_queue *queue, struct kbr_share_part *sp, bool was_ready)
{
	queue->changes++;
	if (!sp->dirty) {
		sp->dirty = queue->changes;
		sp->call_at = min(sp->call_at, queue->now + KBR_SHARE_WRITE_MS);
		kbr_queue_arm(queue, sp->call_at);
	}
	if (sp->table.urgent && sp->call_at) {
		sp->call_at = 0;
		/* The response to a call in flight sends the next write by itself. */
		if (!sp->calling)
			kbr_queue_arm(queue, 0);
	}
	kbr_queue_arm(queue, sp->table.due);
	if (!sp->dead && kbr_share_table_dying(&sp->table))
		kbr_queue_arm(queue, 0);
	if (!was_ready && kbr_share_part_ready(queue, sp))
		kbr_queue_wake(queue);
}

void kbr_share_part_follow_clock(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	s64 step = kbr_share_wall_ms() - sp->wall_ms;

	if (abs(step) < KBR_SHARE_CLOCK_STEP_MS)
		return;
	sp->wall_ms += step;
	kbr_share_table_shift(&sp->table, step);
	kbr_share_part_changed(queue, sp, true);
}

/*
 * Drop the partition's state and its claim. Changes are numbered throughout the queue, and the
 * oldest unconfirmed one is @sent if a write is in flight, or else @dirty. A holder whose last
 * acknowledgement has that number or a higher one may have lost it. That acknowledgement may have
 * been for another partition, so the holder may learn of a loss that did not happen.
 */
void kbr_share_part_unload(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	u64 unstored = sp->sent ?: sp->dirty;
	struct kbr_share_holder *holder;
	unsigned long id;

	if (unstored)
		xa_for_each(&queue->holders, id, holder)
			holder->lost |= holder->acked >= unstored;
	kbr_share_part_drop_batches(queue, sp);
	if (sp->loaded)
		kbr_share_table_clear(&sp->table);
	kbr_share_part_shrink(queue, sp, 0);
	memset_startat(sp, 0, token);
	kbr_queue_settle(queue, 0);
	kbr_queue_wake(queue);
}

/*
 * Find the first record from the time @since on. Only if the disk has no earlier record is the
 * remote storage searched, so that a new queue starts while that is down.
 */
static int kbr_share_find_time(struct kbr_partition *part, s64 since, s64 *offset)
{
	s64 found;
	int err = kbr_partition_find_local_time(part, since, offset, &found);

	if (err || !kbr_log_has_remote(&part->log) ||
	    (*offset < 0 ? kbr_partition_hw(part) : *offset) > kbr_log_start(&part->log))
		return err;
	return kbr_partition_find_time(part, since, offset, &found);
}

/*
 * Return the start offset that share.auto.offset.reset selects, or an error. @r has the rest of the claim's response.
 * The lowest estimate wins, so that no record is skipped that is newer than the group. May drop the queue's lock.
 */
static s64 kbr_share_part_first(struct kbr_queue *queue, struct kbr_share_part *sp,
				struct kbr_wire_reader *r)
{
	struct kbr_partition *part = sp->part;
	s64 first = queue->config.committed ? kbr_partition_stable(part) : kbr_partition_hw(part);
	s64 since = kbr_clock_now_ms(), age, offset;
	struct kbr_share_joined joined = { .offset = first, .epoch = -1 };
	s32 epoch;
	int err;

	if (queue->config.reset == KBR_SHARE_EARLIEST)
		return kbr_log_floor(&part->log);
	if (kbr_wire_reader_left(r)) {
		kbr_share_joined_get(r, &joined);
		age = kbr_get_s64(r);
		/* Go by the slower of the two brokers' clocks. Only a late choice is worth repeating old records. */
		since = min(joined.ms, since - age);
		if (joined.offset < 0 && age > KBR_SHARE_SKEW_MS)
			since -= KBR_SHARE_SKEW_MS;
	}
	if (!kbr_partition_epoch_end(part, joined.epoch, &epoch, &offset) && offset >= 0)
		first = min(first, offset);
	if (joined.offset >= 0) {
		first = min(first, joined.offset);
		if (queue->config.reset == KBR_SHARE_LATEST)
			return first;
	}
	/* A retry asks for the same time, so that it finds the answer from the remote storage. */
	since = sp->since ?: max_t(s64, since - queue->config.reset_ms, 0);
	kbr_queue_unlock(queue);
	err = kbr_share_find_time(part, since, &offset);
	kbr_queue_lock(queue);
	sp->since = err == -EINPROGRESS ? since : 0;
	return err ? -EIO : offset < 0 ? first : min(first, offset);
}

static int kbr_share_part_load(struct kbr_queue *queue, struct kbr_share_part *sp, struct kbr_share_call *call)
{
	const struct kbr_str state = kbr_get_bytes(&call->answer);
	u64 seq = kbr_get_s64(&call->answer);
	struct kbr_share_summary sum;
	s64 first = 0, end, start = 0;
	s32 found;

	if (call->answer.bad || kbr_share_state_check(&state, &sum) == -EBADMSG)
		return -EBADMSG;
	if (!kbr_queue_configure(queue))
		return -EAGAIN;
	if (!state.len) {
		/* The report of a new worker may still change the defaults. */
		if (!(queue->flags & KBR_SHARE_QUEUE) && queue->report.answered != queue->report.wanted)
			return -EAGAIN;
		sum.origin.epoch = -1;
		first = kbr_share_part_first(queue, sp, &call->answer);
		if (first < 0 || sp->token != call->token)
			return -EIO;
	}
	end = kbr_share_common_end(sp->part, &sum.origin);
	if (kbr_partition_epoch_end(sp->part, sp->origin.epoch - 1, &found, &start) || !kbr_share_part_current(sp))
		return -EAGAIN;
	kbr_share_table_init(&sp->table, first, queue->config.ordered);
	if (!kbr_share_part_reserve(queue, sp, sum.listed)) {
		kbr_share_part_shrink(queue, sp, 0);
		return -ENOMEM;
	}
	sp->origin.start = max_t(s64, start, 0);
	sp->wall_ms = kbr_share_wall_ms();
	if (state.len)
		kbr_share_table_get(&sp->table, &sum, queue->now, sp->wall_ms);
	kbr_share_table_cut(&sp->table, end);
	sp->loaded = true;
	kbr_share_part_configure(queue, sp);
	sp->unpinned = !state.len && queue->config.reset != KBR_SHARE_EARLIEST;
	sp->seq = seq;
	if (sum.origin.epoch != sp->origin.epoch || sum.next != sp->table.next || sum.count != sp->table.count) {
		kbr_share_part_changed(queue, sp, true);
		sp->call_at = 0;
	}
	kbr_queue_arm(queue, 0);
	kbr_queue_wake(queue);
	return 0;
}

/* Stop the deliveries while the state cannot be stored, since a restart would repeat all of them. */
static void kbr_share_part_watch(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	if (sp->stalled || !sp->stall_at || (queue->now < sp->stall_at && sp->store_err != -ENOSPC))
		return;
	sp->stalled = true;
	pr_warn_ratelimited("%s: %s-%u: cannot store the jobs of share group %*pE (%d); delivery is paused until they can be stored\n",
			    queue->topic->broker->name, queue->topic->name, sp->part->index,
			    queue->group.len, queue->group.at, sp->store_err ?: -ETIMEDOUT);
}

static void kbr_share_part_fail(struct kbr_queue *queue, struct kbr_share_part *sp, int err)
{
	if (err == -ENOMEM && sp->store_err != err)
		pr_warn_ratelimited("%s: %s-%u: no memory for the jobs of share group %*pE; raise group.memory.max.bytes\n",
				    queue->topic->broker->name, queue->topic->name, sp->part->index,
				    queue->group.len, queue->group.at);
	if (err == -ENOENT && sp->store_err != err)
		kbr_queue_wake(queue);
	sp->store_err = err;
	if (err == -ENOENT)
		sp->stall_at = 0;
	kbr_share_part_watch(queue, sp);
	sp->dirty = sp->sent ?: sp->dirty;
	sp->sent = 0;
	/* If the group does not exist, ask again at the next tick, or when a consumer asks for the partition. */
	sp->call_at = err == -ENOENT ? KBR_SHARE_NEVER : 0;
	kbr_queue_back_off(queue, &sp->backoff);
	kbr_queue_settle(queue, 0);
}

static void kbr_share_part_answered(struct kbr_share_call *call)
{
	struct kbr_queue *queue = call->queue;
	struct kbr_share_part *sp = xa_load(&queue->parts, call->partition);
	u8 flags = kbr_get_s8(&call->answer);
	int err = call->err;

	if (sp->token != call->token)
		return;
	queue->full = err == -ENOSPC;
	if (!err && flags != queue->flags) {
		queue->flags = flags;
		kbr_queue_configure(queue);
	}
	if (!err && !sp->loaded)
		err = kbr_share_part_load(queue, sp, call);
	if (sp->token != call->token)
		return;
	sp->calling = false;
	if (queue->end_at != KBR_SHARE_NEVER)
		kbr_queue_arm(queue, 0);
	if (err == -ESTALE && sp->loaded) {
		kbr_share_part_unload(queue, sp);
		kbr_queue_arm(queue, 0);
	} else if (err) {
		kbr_share_part_fail(queue, sp, err);
	} else {
		bool ready = kbr_share_part_ready(queue, sp);

		kbr_backoff_reset(&sp->backoff);
		if (sp->sent)
			kbr_share_table_stored(&sp->table);
		sp->unpinned &= !sp->sent;
		sp->stalled = false;
		if (!ready && kbr_share_part_ready(queue, sp))
			kbr_queue_wake(queue);
		sp->stall_at = 0;
		sp->store_err = 0;
		sp->sent = 0;
		kbr_share_part_sync(queue, sp);
		/* The holders that need the write that is now in flight sleep on. */
		kbr_queue_settle(queue, sp->sent);
	}
}

static int kbr_share_part_send(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	struct kbr_share_call *call = kbr_queue_call(queue, sp->loaded ? KBR_SHARE_OP_WRITE : KBR_SHARE_OP_CLAIM);

	if (!call)
		return -ENOMEM;
	call->partition = sp->part->index;
	call->token = sp->token;
	kbr_put_s32(&call->body, call->partition);
	kbr_put_s32(&call->body, sp->origin.epoch);
	kbr_put_s64(&call->body, sp->token);
	kbr_put_s64(&call->body, sp->dirty ? ++sp->seq : sp->seq);
	if (sp->dirty)
		kbr_share_table_put(&sp->table, &call->body, &sp->origin, sp->wall_ms);
	return kbr_queue_send_coordinator(queue, call, kbr_share_part_answered);
}

void kbr_share_part_sync(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	int err;

	if (sp->token && !kbr_share_part_current(sp)) {
		/* Try a last write. The coordinator accepts it if it arrives before the next leader's claim. */
		if (sp->dirty)
			kbr_share_part_send(queue, sp);
		kbr_share_part_unload(queue, sp);
	}
	if (!sp->token) {
		if (!kbr_share_part_leads(sp) || kbr_queue_gone(queue))
			return;
		sp->token = get_random_u64() | 1;
		sp->origin.epoch = kbr_partition_leader_epoch(sp->part);
	}
	kbr_share_part_watch(queue, sp);
	if (sp->calling || kbr_queue_backs_off(queue, &sp->backoff))
		return;
	if (sp->call_at > queue->now) {
		kbr_queue_arm(queue, sp->call_at);
		return;
	}
	sp->stall_at = sp->stall_at ?: queue->now + KBR_SHARE_STALL_MS;
	err = kbr_share_part_send(queue, sp);
	if (err) {
		kbr_share_part_fail(queue, sp, err);
		return;
	}
	WARN_ON_ONCE(sp->sent);
	sp->calling = true;
	sp->call_at = KBR_SHARE_NEVER;
	sp->sent = sp->dirty;
	sp->dirty = 0;
}

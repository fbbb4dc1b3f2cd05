// SPDX-License-Identifier: GPL-2.0-only
/*
 * Loads the jobs of a partition from the group's coordinator, and stores them there
 * (groups/share_store.h). A partition has one call under way at most. A write has the whole table, so all
 * changes that come during a write share the next one.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/log2.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "broker/replica.h"
#include "codec/kafka_error.h"
#include "groups/group_lead.h"
#include "groups/share_store.h"
#include "share/queue.h"

/* How long a change that nobody waits for stays unwritten, ms */
#define KBR_SHARE_WRITE_MS	90
/* The first and the longest pause after a call has failed, ms */
#define KBR_SHARE_RETRY_MS	10
#define KBR_SHARE_RETRY_MS_MAX	500
/* The smallest array of jobs */
#define KBR_SHARE_ROOM_MIN	16u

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
	default:
		return -EAGAIN;
	}
}

static int kbr_share_serve_workers(struct kbr_share_served *call)
{
	struct kbr_share_workers workers = { .group = call->group, .node = call->peer };

	memcpy(workers.topic_id, call->topic_id, sizeof(workers.topic_id));
	workers.count = kbr_get_s32(&call->args);
	workers.flags = kbr_get_s8(&call->args) & KBR_SHARE_MAY_CREATE;
	workers.holder = kbr_get_s16(&call->args);
	if (call->peer != READ_ONCE(call->broker->id))
		workers.holder = kbr_holder_of_broker(call->peer);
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

/* ---- calls to it ---- */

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
	if (call->err && call->err != -EBUSY && call->err != -ENOMEM) {
		kbr_queue_back_off(queue, &queue->report.backoff);
		return;
	}
	kbr_backoff_reset(&queue->report.backoff);
	queue->report.err = call->err;
	queue->report.answered = call->token;
	/* The group exists now. */
	xa_for_each(&queue->parts, i, sp) {
		if (!call->err && !sp->loaded && (sp->store_err == -ENOENT || sp->store_err == -EAGAIN)) {
			kbr_backoff_reset(&sp->backoff);
			sp->store_err = 0;
			sp->call_at = 0;
		}
	}
	kbr_queue_settle(queue);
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

static bool kbr_share_part_resize(struct kbr_queue *queue, struct kbr_share_part *sp, u32 room)
{
	struct kbr_share_job *jobs = room ? kvmalloc_array(room, sizeof(*jobs), GFP_KERNEL_ACCOUNT) : NULL;

	if ((room && !jobs) ||
	    !kbr_shares_charge(queue->topic->broker, queue->payer, ((ssize_t)room - sp->room) * sizeof(*jobs))) {
		kvfree(jobs);
		return false;
	}
	if (room && sp->table.count)
		memcpy(jobs, sp->table.jobs, sp->table.count * sizeof(*jobs));
	kvfree(sp->table.jobs);
	sp->table.jobs = jobs;
	sp->room = room;
	return true;
}

void kbr_share_part_reserve(struct kbr_queue *queue, struct kbr_share_part *sp, u32 more)
{
	u32 most = queue->config.jobs_max;
	/* One entry stays free, so that the table looks full only at the group's limit. */
	u32 need = min(sp->table.count + min(more, most) + 1, most);

	if (need > sp->room)
		kbr_share_part_resize(queue, sp, min_t(u32, roundup_pow_of_two(need), most));
	else if (!more && !sp->table.count && sp->room > KBR_SHARE_ROOM_MIN)
		kbr_share_part_resize(queue, sp, KBR_SHARE_ROOM_MIN);
	sp->table.limit = min(sp->room, most);
}

void kbr_share_part_changed(struct kbr_queue *queue, struct kbr_share_part *sp, bool was_ready)
{
	queue->changes++;
	if (!sp->dirty) {
		sp->dirty = queue->changes;
		sp->call_at = min(sp->call_at, queue->now + KBR_SHARE_WRITE_MS);
		kbr_queue_arm(queue, sp->call_at);
	}
	kbr_queue_arm(queue, sp->table.due);
	if (!sp->dead && kbr_share_table_dying(&sp->table))
		kbr_queue_arm(queue, 0);
	if (!was_ready && kbr_share_part_ready(queue, sp))
		kbr_queue_wake(queue);
}

void kbr_share_part_unload(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	u64 unstored = sp->sent ?: sp->dirty;
	struct kbr_share_holder *holder;
	unsigned long id;

	if (unstored)
		xa_for_each(&queue->holders, id, holder)
			holder->lost |= holder->acked >= unstored;
	kbr_share_part_drop_batches(queue, sp);
	kbr_share_part_resize(queue, sp, 0);
	memset_startat(sp, 0, token);
	kbr_queue_settle(queue);
	kbr_queue_wake(queue);
}

/* The end of what this log has in common with the one that a stored state refers to */
static s64 kbr_share_part_common_end(struct kbr_share_part *sp, const struct kbr_share_origin *origin)
{
	s64 log_end = kbr_log_end(&sp->part->log), end = -1;
	s32 found = -1;

	if (origin->epoch < 0)
		return log_end;
	kbr_partition_epoch_end(sp->part, origin->epoch, &found, &end);
	return found == origin->epoch ? end : min(end < 0 ? log_end : end, origin->start);
}

/* The offset of share.auto.offset.reset, or an error. Drops the lock. */
static s64 kbr_share_part_first(struct kbr_queue *queue, struct kbr_partition *part)
{
	s64 end = queue->config.committed ? kbr_partition_stable(part) : kbr_partition_hw(part);
	s64 since = max_t(s64, kbr_clock_now_ms() - queue->config.reset_ms, 0), offset, found;
	int err;

	if (queue->config.reset != KBR_SHARE_BY_DURATION)
		return queue->config.reset == KBR_SHARE_LATEST ? end : kbr_log_start(&part->log);
	kbr_queue_unlock(queue);
	err = kbr_partition_find_time(part, since, &offset, &found);
	kbr_queue_lock(queue);
	return err ? -EIO : offset < 0 ? end : offset;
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
		sum.origin.epoch = -1;
		first = kbr_share_part_first(queue, sp->part);
		if (first < 0 || sp->token != call->token)
			return -EIO;
	}
	end = kbr_share_part_common_end(sp, &sum.origin);
	if (kbr_partition_epoch_end(sp->part, sp->origin.epoch - 1, &found, &start) || !kbr_share_part_current(sp))
		return -EAGAIN;
	if (!kbr_share_part_resize(queue, sp, max(sum.count, KBR_SHARE_ROOM_MIN)))
		return -ENOMEM;
	sp->origin.start = max_t(s64, start, 0);
	sp->table.next = first;
	if (state.len)
		kbr_share_state_get(&state, &sp->table, queue->now, kbr_clock_now_ms() - queue->now);
	kbr_share_table_cut(&sp->table, end);
	kbr_share_part_reserve(queue, sp, 0);
	sp->loaded = true;
	sp->unpinned = !state.len && queue->config.reset != KBR_SHARE_EARLIEST;
	sp->seq = seq;
	if (sum.origin.epoch != sp->origin.epoch || sum.next != sp->table.next) {
		kbr_share_part_changed(queue, sp, true);
		sp->call_at = 0;
	}
	kbr_queue_arm(queue, 0);
	kbr_queue_wake(queue);
	return 0;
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
	sp->dirty = sp->sent ?: sp->dirty;
	sp->sent = 0;
	/* A group that does not exist is looked for again only when a holder asks. */
	sp->call_at = err == -ENOENT ? KBR_SHARE_NEVER : 0;
	kbr_queue_back_off(queue, &sp->backoff);
	kbr_queue_settle(queue);
}

static void kbr_share_part_answered(struct kbr_share_call *call)
{
	struct kbr_queue *queue = call->queue;
	struct kbr_share_part *sp = xa_load(&queue->parts, call->partition);
	u8 flags = kbr_get_s8(&call->answer);
	int err = call->err;

	if (sp->token != call->token)
		return;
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
		kbr_backoff_reset(&sp->backoff);
		if (sp->sent && sp->unpinned) {
			sp->unpinned = false;
			kbr_queue_wake(queue);
		}
		sp->store_err = 0;
		sp->sent = 0;
		kbr_queue_settle(queue);
		kbr_share_part_sync(queue, sp);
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
		kbr_share_state_put(&call->body, &sp->table, &sp->origin, kbr_clock_now_ms() - queue->now);
	return kbr_queue_send_coordinator(queue, call, kbr_share_part_answered);
}

void kbr_share_part_sync(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	int err;

	if (sp->token && !kbr_share_part_current(sp)) {
		/* This write counts if it arrives before the next leader's claim. */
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
	if (sp->calling || kbr_queue_backs_off(queue, &sp->backoff))
		return;
	if (sp->call_at > queue->now) {
		kbr_queue_arm(queue, sp->call_at);
		return;
	}
	err = kbr_share_part_send(queue, sp);
	if (err) {
		kbr_share_part_fail(queue, sp, err);
		return;
	}
	sp->calling = true;
	sp->call_at = KBR_SHARE_NEVER;
	sp->sent = sp->dirty;
	sp->dirty = 0;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * The view of a share group's partitions; see look.h.
 *
 * The arguments of KBR_SHARE_OP_LOOK are "jobs" (bool) and the coordinator's entry. Its answer is the completed
 * entry, or with "jobs" any number of struct kbr_group_job_told.
 */
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/partition_lag.h"
#include "share/look.h"
#include "share/queue.h"

/* Fewer failures to reach the coordinator are usual while it moves. */
#define KBR_LOOK_FAILURES	5

static void kbr_look_count(struct kbr_group_queue_told *told, s64 start, s64 next, const u32 *in,
			   const struct kbr_share_totals *totals)
{
	KBR_FIGURE(told, START_OFFSET) = start;
	KBR_FIGURE(told, NEXT_OFFSET) = next;
	KBR_FIGURE(told, WAITING) = in[KBR_JOB_AVAILABLE];
	KBR_FIGURE(told, WORKING) = in[KBR_JOB_ACQUIRED];
	KBR_FIGURE(told, DELAYED) = in[KBR_JOB_DELAYED];
	KBR_FIGURE(told, FAILED) = in[KBR_JOB_REJECTED] + in[KBR_JOB_EXHAUSTED];
	KBR_FIGURE(told, ACCEPTED) = totals->accepted;
	KBR_FIGURE(told, RETRIES) = totals->retries;
	KBR_FIGURE(told, DEAD) = totals->dead;
	KBR_FIGURE(told, DROPPED) = totals->dropped;
	KBR_FIGURE(told, REDRIVEN) = totals->redriven;
	KBR_FIGURE(told, LOST) = totals->lost;
}

void kbr_share_look_stored(struct kbr_group_queue_told *told, const struct kbr_str *state)
{
	struct kbr_share_summary sum = {};

	if (state && kbr_share_state_check(state, &sum))
		sum = (struct kbr_share_summary) { .start = -1, .next = -1 };
	memset(told->figures, -1, sizeof(told->figures));
	kbr_look_count(told, sum.start, sum.next, sum.in, &sum.totals);
}

/* ---- at the leader ---- */

static void kbr_look_put_jobs(struct kbr_queue *queue, const struct kbr_share_table *t, struct kbr_wire_writer *w)
{
	const struct kbr_share_holder *holder;
	const struct kbr_share_job *job;
	u32 i, n, ranges = 0;

	for (i = 0; i < t->count && ranges < KBR_GROUP_JOBS_MAX; i += n) {
		job = &t->jobs[i];
		for (n = 1; i + n < t->count; n++)
			if (job[n].offset != job->offset + n || job[n].holder != job->holder ||
			    job[n].deliveries != job->deliveries)
				break;
		holder = job->holder ? xa_load(&queue->holders, job->holder) : NULL;
		if (!holder)
			continue;
		kbr_group_put_job(w, &(struct kbr_group_job_told) {
			.offset = job->offset, .count = n, .deliveries = job->deliveries,
			.node = holder->who.node, .pid = holder->who.pid,
			.name = { holder->who.name, strnlen(holder->who.name, sizeof(holder->who.name)) },
		});
		ranges++;
	}
}

/* Take the figures from the queue, if it is in use. @told->stuck is then a copy, for kfree(). */
static void kbr_look_live(struct kbr_topic *topic, struct kbr_group_queue_told *told, struct kbr_wire_writer *jobs)
{
	struct kbr_queue *queue = kbr_queue_enter(topic, &told->group, -1);
	struct kbr_share_part *sp;

	if (IS_ERR(queue))
		return;
	sp = xa_load(&queue->parts, told->partition);
	if (sp && sp->store_err && sp->store_err != -ENOENT && sp->backoff.failures >= KBR_LOOK_FAILURES)
		KBR_FIGURE(told, STATE_ERROR) = -sp->store_err;
	/* The leader learns of a reset only with its next write. */
	if (sp && sp->token == told->token && kbr_share_part_live(queue, sp)) {
		kbr_share_part_trim(queue, sp);
		kbr_look_count(told, kbr_share_table_start(&sp->table), sp->table.next, sp->table.in,
			       &sp->table.totals);
		KBR_FIGURE(told, LOG_ERROR) = -sp->read_err ?: -1;
		told->stuck.at = kstrdup(sp->stuck, GFP_KERNEL);
		told->stuck.len = told->stuck.at ? strlen(told->stuck.at) : 0;
		if (jobs)
			kbr_look_put_jobs(queue, &sp->table, jobs);
	}
	kbr_queue_exit(queue);
}

/* The estimate of @lag assumes a steady flow of records, which jobs seldom have. */
static s64 kbr_look_age(struct kbr_partition *part, s64 offset, const struct kbr_partition_lag *lag)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	s64 timestamp = -1;

	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part))
		kbr_log_next_readable(&part->log, max(offset, lag->start), lag->hw, &timestamp);
	srcu_read_unlock(&broker->io, idx);
	return timestamp < 0 ? -1 : max(kbr_clock_now_ms() - timestamp, 0LL);
}

/* Where a group without a start would begin now */
static s64 kbr_look_first(struct kbr_partition *part, const struct kbr_share_config *config)
{
	s64 since = max(kbr_clock_now_ms() - config->reset_ms, 0LL), offset, found;

	if (config->reset == KBR_SHARE_EARLIEST)
		return 0;
	if (config->reset == KBR_SHARE_LATEST || kbr_partition_find_time(part, since, &offset, &found) || offset < 0)
		return kbr_partition_hw(part);
	return offset;
}

/* Add the jobs that were never delivered; false: this broker has no log of @part. */
static bool kbr_look_log(struct kbr_partition *part, struct kbr_group_queue_told *told)
{
	s64 idle = KBR_FIGURE(told, WAITING) + KBR_FIGURE(told, DELAYED) + KBR_FIGURE(told, FAILED);
	s64 next = KBR_FIGURE(told, NEXT_OFFSET), count, from;
	struct kbr_share_config config;
	struct kbr_partition_lag lag;

	kbr_share_config_get(part->topic->broker, &told->group, told->flags, &config);
	from = next < 0 ? kbr_look_first(part, &config) : next;
	if (config.committed ? kbr_partition_get_readable_lag(part, from, &lag) :
			       kbr_partition_get_lag(part, from, false, &lag))
		return false;
	/* Nobody trims the state of a queue that is not in use. */
	if (next >= 0 && next <= lag.start) {
		KBR_FIGURE(told, LOST) += lag.start - next + idle;
		KBR_FIGURE(told, WAITING) = 0;
		KBR_FIGURE(told, DELAYED) = 0;
		KBR_FIGURE(told, FAILED) = 0;
		idle = 0;
	}
	count = idle + KBR_FIGURE(told, WORKING);
	KBR_FIGURE(told, ROOM) = max(config.jobs_max - count, 0LL);
	KBR_FIGURE(told, LOG_START) = lag.start;
	KBR_FIGURE(told, HIGH_WATERMARK) = lag.hw;
	KBR_FIGURE(told, WAITING) += lag.records;
	KBR_FIGURE(told, WAITING_BYTES) = lag.bytes;
	KBR_FIGURE(told, HELD_RECORDS) = lag.held;
	from = count ? KBR_FIGURE(told, START_OFFSET) : lag.position;
	KBR_FIGURE(told, OLDEST_MS) = count || lag.records ? kbr_look_age(part, from, &lag) : 0;
	return true;
}

static int kbr_look_answer(struct kbr_topic *topic, struct kbr_group_queue_told *told, bool jobs,
			   struct kbr_wire_writer *w)
{
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, told->partition) : NULL;

	if (!part || kbr_share_leader(part) != READ_ONCE(topic->broker->id))
		return -EREMOTE;
	told->stuck = (struct kbr_str) {};
	kbr_look_live(topic, told, jobs ? w : NULL);
	if (!jobs) {
		if (!kbr_look_log(part, told)) {
			KBR_FIGURE(told, WAITING) = -1;
			KBR_FIGURE(told, LOG_ERROR) = EIO;
		}
		kbr_group_put_queue(w, told);
	}
	kfree(told->stuck.at);
	return 0;
}

int kbr_share_serve_look(struct kbr_share_served *call)
{
	bool jobs = kbr_get_bool(&call->args);
	struct kbr_group_queue_told told;
	struct kbr_topic *topic;
	int err;

	kbr_group_get_queue(&call->args, &told);
	if (call->args.bad)
		return -EPROTO;
	topic = kbr_topic_lookup_id(call->broker, call->topic_id);
	err = kbr_look_answer(topic, &told, jobs, call->answer);
	kbr_topic_put(topic);
	return err;
}

/* ---- at the broker that shows them ---- */

/* The question about one entry. Without @call, it was not sent; @topic and @part may be NULL, too. */
struct kbr_look {
	struct kbr_group_queue_told told;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_share_call *call;
	int err;
};

static int kbr_look_ask(struct kbr_broker *broker, struct kbr_look *look, bool jobs)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	s32 leader;

	if (!kbr_str_copy(&look->told.topic, name, sizeof(name)))
		look->topic = kbr_topic_lookup(broker, name);
	look->part = look->topic ? kbr_topic_partition(look->topic, look->told.partition) : NULL;
	leader = look->part ? kbr_share_leader(look->part) : -1;
	if (leader < 0)
		return -EHOSTUNREACH;
	/* Calls to this broker would wait behind its writes, and hold up the next ones. */
	if (leader == READ_ONCE(broker->id))
		return 0;
	look->call = kbr_share_call_new(KBR_SHARE_OP_LOOK, &look->told.group, look->topic->id);
	if (!look->call)
		return -ENOMEM;
	kbr_put_bool(&look->call->body, jobs);
	kbr_group_put_queue(&look->call->body, &look->told);
	return kbr_share_call_send(broker, leader, look->call);
}

/* Copy the leader's answer at @r to @w; returns the number of entries, or -EPROTO. */
static int kbr_look_copy(struct kbr_group_queue_told *told, bool jobs, struct kbr_wire_reader *r,
			 struct kbr_wire_writer *w)
{
	struct kbr_group_job_told job;
	int count;

	if (!jobs) {
		kbr_group_get_queue(r, told);
		if (r->bad)
			return -EPROTO;
		kbr_group_put_queue(w, told);
		return 1;
	}
	for (count = 0; count < KBR_GROUP_JOBS_MAX && kbr_wire_reader_left(r); count++) {
		kbr_group_get_job(r, &job);
		if (r->bad)
			return -EPROTO;
		kbr_put_str(w, &told->group);
		kbr_put_str(w, &told->topic);
		kbr_put_s32(w, told->partition);
		kbr_group_put_job(w, &job);
	}
	return count;
}

/* The same, once there is an answer. Without one, the stored figures and this broker's replica have to do. */
static int kbr_look_finish(struct kbr_look *look, bool jobs, struct kbr_wire_writer *w)
{
	struct kbr_group_queue_told *told = &look->told;
	struct kbr_wire_writer own;
	struct kbr_wire_reader r;
	int ret = look->err;

	kbr_wire_writer_init(&own, KBR_GROUP_PAGE_MAX, false);
	if (!ret)
		ret = look->call ? kbr_share_call_wait(look->call) : kbr_look_answer(look->topic, told, jobs, &own);
	if (!ret) {
		kbr_wire_reader_init(&r, own.buf, own.len, false);
		ret = own.err ?: kbr_look_copy(told, jobs, look->call ? &look->call->answer : &r, w);
	} else if (jobs) {
		ret = 0;
	} else {
		KBR_FIGURE(told, LEADER_ERROR) = -ret;
		if (!look->part || !kbr_look_log(look->part, told))
			KBR_FIGURE(told, WAITING) = -1;
		kbr_group_put_queue(w, told);
		ret = 1;
	}
	kbr_wire_writer_free(&own);
	return ret;
}

int kbr_share_look(struct kbr_broker *broker, struct kbr_wire_reader *r, u32 count, bool jobs,
		   struct kbr_wire_writer *w)
{
	struct kbr_look *looks;
	int total = 0, ret = 0;
	u32 i;

	if (count > KBR_GROUP_QUEUES_MAX)
		return -EPROTO;
	looks = kvcalloc(count, sizeof(*looks), GFP_KERNEL);
	if (!looks)
		return -ENOMEM;
	for (i = 0; i < count; i++) {
		kbr_group_get_queue(r, &looks[i].told);
		looks[i].err = kbr_look_ask(broker, &looks[i], jobs);
	}
	for (i = 0; i < count; i++) {
		if (ret >= 0)
			ret = kbr_look_finish(&looks[i], jobs, w);
		total += ret;
		kbr_share_call_put(looks[i].call);
		kbr_topic_put(looks[i].topic);
		cond_resched();
	}
	kvfree(looks);
	return ret < 0 ? ret : w->err ?: total;
}

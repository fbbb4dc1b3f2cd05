// SPDX-License-Identifier: GPL-2.0-only
/*
 * Collects the statistics of a share group's partitions; see look.h.
 *
 * The arguments of KBR_SHARE_OP_LOOK are "jobs" (bool) and the coordinator's entry. The response is the completed
 * entry, or with "jobs" any number of struct kbr_group_job_view_entry.
 */
#include <linux/kbroker.h>

#include "base/clock.h"
#include "broker/partition_lag.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "share/look.h"
#include "share/queue.h"

/* Show a coordinator error only after this many failures; a few are normal while the coordinator moves. */
#define KBR_LOOK_FAILURES	5
/* The token of a worker's question, which matches any claim. Those of claims are odd. */
#define KBR_LOOK_ANY_TOKEN	2

static void kbr_look_count(struct kbr_group_queue_view_entry *entry, s64 start, s64 next, const u32 *in,
			   const struct kbr_share_totals *totals)
{
	KBR_FIGURE(entry, START_OFFSET) = start;
	KBR_FIGURE(entry, NEXT_OFFSET) = next;
	KBR_FIGURE(entry, WAITING) = in[KBR_JOB_AVAILABLE] + in[KBR_JOB_UNREAD] + in[KBR_JOB_BLOCKED];
	KBR_FIGURE(entry, WORKING) = in[KBR_JOB_ACQUIRED];
	KBR_FIGURE(entry, DELAYED) = in[KBR_JOB_DELAYED];
	KBR_FIGURE(entry, FAILED) = in[KBR_JOB_REJECTED] + in[KBR_JOB_EXHAUSTED];
	KBR_FIGURE(entry, ACCEPTED) = totals->accepted;
	KBR_FIGURE(entry, RETRIES) = totals->retries;
	KBR_FIGURE(entry, DEAD) = totals->dead;
	KBR_FIGURE(entry, DROPPED) = totals->dropped;
	KBR_FIGURE(entry, REDRIVEN) = totals->redriven;
	KBR_FIGURE(entry, LOST) = totals->lost;
}

void kbr_share_look_stored(struct kbr_group_queue_view_entry *entry, const struct kbr_str *state)
{
	struct kbr_share_summary sum = {};

	if (state && kbr_share_state_check(state, &sum))
		sum = (struct kbr_share_summary) { .start = -1, .next = -1 };
	memset(entry->figures, -1, sizeof(entry->figures));
	kbr_look_count(entry, sum.start, sum.next, sum.in, &sum.totals);
}

/* ---- at the leader ---- */

static void kbr_look_put_jobs(struct kbr_queue *queue, const struct kbr_share_table *t, struct kbr_wire_writer *w)
{
	const struct kbr_share_holder *holder;
	const struct kbr_share_job *job, *next;
	u32 n, ranges = 0;

	for (job = kbr_share_table_find(t, 0); job && ranges < KBR_GROUP_JOBS_MAX; job = next) {
		for (n = 1, next = kbr_share_job_next(job); next; n++, next = kbr_share_job_next(next))
			if (next->offset != job->offset + n || next->holder != job->holder ||
			    next->deliveries != job->deliveries)
				break;
		holder = job->holder ? xa_load(&queue->holders, job->holder) : NULL;
		if (!holder)
			continue;
		kbr_group_put_job(w, &(struct kbr_group_job_view_entry) {
			.offset = job->offset, .count = n, .deliveries = job->deliveries,
			.node = holder->who.node, .pid = holder->who.pid,
			.name = { holder->who.name, strnlen(holder->who.name, sizeof(holder->who.name)) },
		});
		ranges++;
	}
}

/* Update @entry with the live statistics of the queue, if it is in use. The caller must kfree() @entry->stuck. */
static void kbr_look_live(struct kbr_topic *topic, struct kbr_group_queue_view_entry *entry,
			  struct kbr_wire_writer *jobs)
{
	struct kbr_queue *queue = kbr_queue_enter(topic, &entry->group, -1);
	struct kbr_share_part *sp;

	if (IS_ERR(queue))
		return;
	sp = xa_load(&queue->parts, entry->partition);
	if (sp && sp->store_err && sp->store_err != -ENOENT && sp->backoff.failures >= KBR_LOOK_FAILURES)
		KBR_FIGURE(entry, STATE_ERROR) = -sp->store_err;
	/* After an offset reset this leader's job table is stale, and its token differs from the coordinator's. */
	if (sp && (sp->token == entry->token || entry->token == KBR_LOOK_ANY_TOKEN) &&
	    kbr_share_part_live(queue, sp)) {
		const struct kbr_share_table *t = &sp->table;
		s64 ready;
		u16 deliveries;

		kbr_share_part_trim(queue, sp);
		kbr_look_count(entry, kbr_share_table_start(t), t->next, t->in, &t->totals);
		KBR_FIGURE(entry, BLOCKED) = t->in[KBR_JOB_BLOCKED];
		if (!jobs && t->in[KBR_JOB_BLOCKED] &&
		    kbr_share_table_waiting(t) - kbr_share_table_dying(t) > t->waiting_max)
			KBR_FIGURE(entry, BUSY_JOBS) = kbr_share_table_busiest(t, &KBR_FIGURE(entry, BUSY_OFFSET));
		KBR_FIGURE(entry, LOG_ERROR) = -sp->read_err ?: -1;
		ready = kbr_share_table_peek(t, 0, &deliveries);
		if (queue->config.committed && ready < t->next &&
		    ready >= kbr_partition_stable(sp->part))
			KBR_FIGURE(entry, LOG_ERROR) = EINPROGRESS;
		if (!t->spares && t->next < kbr_partition_hw(sp->part))
			KBR_FIGURE(entry, STATE_ERROR) = ENOMEM;
		if (entry->token == KBR_LOOK_ANY_TOKEN)
			entry->flags = queue->flags;
		entry->stuck.at = kstrdup(sp->stuck, GFP_KERNEL);
		entry->stuck.len = entry->stuck.at ? strlen(entry->stuck.at) : 0;
		if (jobs)
			kbr_look_put_jobs(queue, t, jobs);
	}
	kbr_queue_exit(queue);
}

/* Return the age in ms of the job at @offset; -1 if it is unknown, or only in remote storage. */
static s64 kbr_look_age(struct kbr_partition *part, s64 offset)
{
	struct kbr_partition_lag lag;

	return kbr_partition_get_lag(part, offset, false, &lag) || lag.in_store ? -1 : lag.ms;
}

/* Return the offset at which a group without a stored start offset would begin now. */
static s64 kbr_look_first(struct kbr_partition *part, const struct kbr_group_config *config)
{
	s64 since = max(kbr_clock_now_ms() - config->reset_ms, 0LL), offset, found;

	if (config->reset == KBR_SHARE_EARLIEST)
		return 0;
	/* For a figure, the remote storage is not worth a download. */
	if (config->reset == KBR_SHARE_LATEST ||
	    kbr_partition_find_local_time(part, since, &offset, &found) || offset < 0)
		return kbr_partition_hw(part);
	return offset;
}

/* Both the leader and the broker of a worker withhold jobs during their planned stop (J21). */
static void kbr_look_draining(struct kbr_partition *part, struct kbr_group_queue_view_entry *entry)
{
	if (kbr_share_draining(part, kbr_clock_mono_ms()) && KBR_FIGURE(entry, LOG_ERROR) <= 0)
		KBR_FIGURE(entry, LOG_ERROR) = ESHUTDOWN;
}

/* Add the figures that need the log, such as undelivered jobs. Returns false if this broker has no log of @part. */
static bool kbr_look_log(struct kbr_partition *part, struct kbr_group_queue_view_entry *entry)
{
	s64 idle = KBR_FIGURE(entry, WAITING) + KBR_FIGURE(entry, DELAYED) + KBR_FIGURE(entry, FAILED);
	s64 next = KBR_FIGURE(entry, NEXT_OFFSET), count, limit, from;
	struct kbr_group_config config;
	struct kbr_partition_lag lag;

	kbr_group_config_get(part->topic->broker, &entry->group, entry->flags, &config);
	KBR_FIGURE(entry, PAUSED) = config.paused;
	from = next < 0 ? kbr_look_first(part, &config) : next;
	if (config.committed ? kbr_partition_get_readable_lag(part, from, &lag) :
			       kbr_partition_get_lag(part, from, false, &lag))
		return false;
	/* Retention has deleted these jobs. Count them as lost here, because an unused queue's state is not trimmed. */
	if (next >= 0 && next <= lag.start) {
		KBR_FIGURE(entry, LOST) += lag.start - next + idle;
		KBR_FIGURE(entry, WAITING) = 0;
		KBR_FIGURE(entry, DELAYED) = 0;
		KBR_FIGURE(entry, FAILED) = 0;
		idle = 0;
	}
	count = idle + KBR_FIGURE(entry, WORKING);
	limit = min_t(s64, config.waiting_max + KBR_FIGURE(entry, FAILED), KBR_SHARE_WAITING_MAX);
	KBR_FIGURE(entry, ROOM) = max(config.jobs_max - KBR_FIGURE(entry, WORKING), 0LL);
	KBR_FIGURE(entry, WAITING_ROOM) = max(limit + 1 - idle, 0LL);
	KBR_FIGURE(entry, LOG_START) = lag.start;
	KBR_FIGURE(entry, HIGH_WATERMARK) = lag.hw;
	KBR_FIGURE(entry, WAITING) += lag.records;
	KBR_FIGURE(entry, WAITING_BYTES) = lag.bytes;
	KBR_FIGURE(entry, HELD_RECORDS) = lag.held;
	from = count ? KBR_FIGURE(entry, START_OFFSET) : lag.position;
	KBR_FIGURE(entry, OLDEST_MS) = count || lag.records ? kbr_look_age(part, from) : 0;
	/* A delayed job is old on purpose, so it must not make the queue look behind. */
	KBR_FIGURE(entry, BEHIND_MS) = KBR_FIGURE(entry, OLDEST_MS);
	if (KBR_FIGURE(entry, DELAYED))
		KBR_FIGURE(entry, BEHIND_MS) = lag.records ? kbr_look_age(part, lag.position) : 0;
	return true;
}

static int kbr_look_answer(struct kbr_topic *topic, struct kbr_group_queue_view_entry *entry, bool jobs,
			   struct kbr_wire_writer *w)
{
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, entry->partition) : NULL;

	if (!part || kbr_share_leader(part) != READ_ONCE(topic->broker->id))
		return -EREMOTE;
	entry->stuck = (struct kbr_str) {};
	kbr_look_live(topic, entry, jobs ? w : NULL);
	if (!jobs) {
		if (!kbr_look_log(part, entry) || kbr_partition_is_lost(part)) {
			KBR_FIGURE(entry, WAITING) = -1;
			KBR_FIGURE(entry, LOG_ERROR) = EIO;
		}
		kbr_look_draining(part, entry);
		kbr_group_put_queue(w, entry);
	}
	kfree(entry->stuck.at);
	return 0;
}

int kbr_share_serve_look(struct kbr_share_served *call)
{
	bool jobs = kbr_get_bool(&call->args);
	struct kbr_group_queue_view_entry entry;
	struct kbr_topic *topic;
	int err;

	kbr_group_get_queue(&call->args, &entry);
	if (call->args.bad)
		return -EPROTO;
	topic = kbr_topic_lookup_id(call->broker, call->topic_id);
	err = kbr_look_answer(topic, &entry, jobs, call->answer);
	kbr_topic_put(topic);
	return err;
}

/* ---- at the broker that collects the statistics ---- */

/* The query for one partition. @call is NULL if no call was sent; @topic and @part may be NULL, too. */
struct kbr_look {
	struct kbr_group_queue_view_entry entry;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_share_call *call;
	int err;
};

static int kbr_look_ask(struct kbr_broker *broker, struct kbr_look *look, bool jobs)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	s32 leader;

	if (!kbr_str_copy(&look->entry.topic, name, sizeof(name)))
		look->topic = kbr_topic_lookup(broker, name);
	look->part = look->topic ? kbr_topic_partition(look->topic, look->entry.partition) : NULL;
	leader = look->part ? kbr_share_leader(look->part) : -1;
	if (leader < 0)
		return -EHOSTUNREACH;
	/* Answer locally without a call, which would queue up with this broker's other calls and delay them. */
	if (leader == READ_ONCE(broker->id))
		return 0;
	look->call = kbr_share_call_new(KBR_SHARE_OP_LOOK, &look->entry.group, look->topic->id);
	if (!look->call)
		return -ENOMEM;
	kbr_put_bool(&look->call->body, jobs);
	kbr_group_put_queue(&look->call->body, &look->entry);
	return kbr_share_call_send(broker, leader, look->call);
}

/* Copy the leader's answer at @r to @w; returns the number of entries, or -EPROTO. */
static int kbr_look_copy(struct kbr_look *look, bool jobs, struct kbr_wire_reader *r, struct kbr_wire_writer *w)
{
	struct kbr_group_queue_view_entry *entry = &look->entry;
	struct kbr_group_job_view_entry job;
	int count;

	if (!jobs) {
		kbr_group_get_queue(r, entry);
		if (r->bad)
			return -EPROTO;
		kbr_look_draining(look->part, entry);
		kbr_group_put_queue(w, entry);
		return 1;
	}
	for (count = 0; count < KBR_GROUP_JOBS_MAX && kbr_wire_reader_left(r); count++) {
		kbr_group_get_job(r, &job);
		if (r->bad)
			return -EPROTO;
		kbr_put_str(w, &entry->group);
		kbr_put_str(w, &entry->topic);
		kbr_put_s32(w, entry->partition);
		kbr_group_put_job(w, &job);
	}
	return count;
}

/* Wait for the leader's response and copy it to @w. If there is none, use the stored figures and the local replica. */
static int kbr_look_finish(struct kbr_look *look, bool jobs, struct kbr_wire_writer *w)
{
	struct kbr_group_queue_view_entry *entry = &look->entry;
	struct kbr_wire_writer own;
	struct kbr_wire_reader r;
	int ret = look->err;

	kbr_wire_writer_init(&own, KBR_GROUP_PAGE_MAX, false);
	if (!ret)
		ret = look->call ? kbr_share_call_wait(look->call) : kbr_look_answer(look->topic, entry, jobs, &own);
	if (!ret) {
		kbr_wire_reader_init(&r, own.buf, own.len, false);
		ret = own.err ?: kbr_look_copy(look, jobs, look->call ? &look->call->answer : &r, w);
	} else if (jobs) {
		ret = 0;
	} else {
		KBR_FIGURE(entry, LEADER_ERROR) = -ret;
		if (!look->part || !kbr_replica_knows_bounds(look->part) ||
		    !kbr_look_log(look->part, entry))
			KBR_FIGURE(entry, WAITING) = -1;
		kbr_group_put_queue(w, entry);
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
		kbr_group_get_queue(r, &looks[i].entry);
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

int kbr_queue_look(struct kbr_queue *queue, struct kbroker_queue *out)
{
	struct kbr_look look = { .entry = {
		.group = queue->group, .topic = { queue->topic->name, strlen(queue->topic->name) },
		.partition = out->partition, .token = KBR_LOOK_ANY_TOKEN,
		.flags = KBR_SHARE_QUEUE,
	} };
	struct kbr_wire_writer w;
	struct kbr_wire_reader r;
	int err;

	kbr_queue_lock(queue);
	out->flags = (queue->config.ordered ? KBROKER_QUEUE_ORDERED : 0) |
		     (queue->config.paused ? KBROKER_QUEUE_PAUSED : 0);
	kbr_queue_unlock(queue);
	memset(out->figures, -1, sizeof(out->figures));
	if (kbr_queue_gone(queue))
		return -ENODEV;
	if (!kbr_topic_partition(queue->topic, out->partition))
		return out->partition == -1 ? 0 : -EINVAL;
	kbr_share_look_stored(&look.entry, &(struct kbr_str) {});
	kbr_wire_writer_init(&w, KBR_GROUP_PAGE_MAX, false);
	look.err = kbr_look_ask(queue->topic->broker, &look, false);
	err = min(kbr_look_finish(&look, false, &w), 0) ?: w.err;
	if (!err) {
		kbr_wire_reader_init(&r, w.buf, w.len, false);
		kbr_group_get_queue(&r, &look.entry);
		memcpy(out->figures + KBR_FIGURE_FIRST, look.entry.figures,
		       sizeof(look.entry.figures));
		snprintf(out->dead_error, sizeof(out->dead_error), "%.*s", look.entry.stuck.len,
			 look.entry.stuck.at);
	}
	kbr_wire_writer_free(&w);
	kbr_share_call_put(look.call);
	kbr_topic_put(look.topic);
	return err;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes the dead letters of a queue, in rounds through each partition's jobs. A job is finished only
 * when its letter is committed. A letter that fails does not hold up the others, and is tried again in
 * the next round.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/slab.h>

#include "codec/dead_letter.h"
#include "control/config_set.h"
#include "control/hooks.h"
#include "forward/forward.h"
#include "share/queue.h"

/* Letters of a partition that are under way at a time, and the bytes from which no other is read */
#define KBR_DEAD_LETTERS_MAX	64
#define KBR_DEAD_BYTES_MAX	(4u << 20)
/* Time between two looks at them, and the longest pause after a round with failures, ms */
#define KBR_DEAD_LOOK_MS	10
#define KBR_DEAD_PAUSE_MS_MAX	5000
/* How long the creation of their topic may take, ms */
#define KBR_DEAD_CREATE_MS	10000

/**
 * struct kbr_dead_write - one dead letter
 * @job: a copy of its job
 * @err: why it was not written
 * @forwarded: its fate, if another broker leads the target
 * @last: else its offset there
 * @failures: and kbr_produce.failures
 */
struct kbr_dead_write {
	struct kbr_share_job job;
	int err;
	struct kbr_forwarded *forwarded;
	s64 last;
	u32 failures;
};

/**
 * struct kbr_dead_letters - the dead letters of a partition
 * @token: of the table that they come from
 * @from: offset at which the round goes on
 * @failed: a letter of this round has failed
 * @backoff: before the next round
 * @why: kbr_share_part.stuck
 * @name: of their topic
 * @target: partition of that, with a reference on the topic, or NULL
 * @count: entries of @writes
 * @writes: under way
 */
struct kbr_dead_letters {
	u64 token;
	s64 from;
	bool failed;
	struct kbr_backoff backoff;
	char why[400];
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_partition *target;
	u32 count;
	struct kbr_dead_write writes[KBR_DEAD_LETTERS_MAX];
};

/* The widest mode for the letters of @source. ACLs that deny a user its jobs do not cover another name. */
static umode_t kbr_dead_topic_mode(const struct kbr_topic *source)
{
	return READ_ONCE(source->mode) &
	       (READ_ONCE(source->broker->config.acl_enabled) || source->internal ? 0700 : 0777);
}

/* The topic keeps every letter for good, whatever the broker's defaults are. */
static int kbr_dead_topic_create(struct kbr_topic *source, const char *name)
{
	static const char * const configs[][2] = {
		{ "cleanup.policy", "delete" }, { "retention.ms", "-1" }, { "retention.bytes", "-1" },
		{ "flush.policy", "sync" }, { "max.message.bytes", "104857600" }, { "segment.bytes", "134217728" },
		{ "message.timestamp.type", "CreateTime" },
		{ "message.timestamp.before.max.ms", "9223372036854775807" },
		{ "message.timestamp.after.max.ms", "9223372036854775807" },
	};
	struct kbr_topic_params params = {
		.name = name,
		.partitions = 1,
		.replication_factor = READ_ONCE(source->replication_factor),
		.owner = { true, true, true, READ_ONCE(source->uid), READ_ONCE(source->gid),
			   kbr_dead_topic_mode(source) },
	};
	struct kbr_refusal why;
	int err = 0, i;
	u32 op_id;

	for (i = 0; !err && i < ARRAY_SIZE(configs); i++)
		err = kbr_config_set_put(&params.configs, configs[i][0], configs[i][1]);
	err = err ?: kbr_hooks.create_topic(source->broker, &params, &op_id, &why);
	kbr_config_set_free(&params.configs);
	return err;
}

/* Could a user read @target who cannot read @source? */
static bool kbr_dead_topic_leaks(const struct kbr_topic *source, const struct kbr_topic *target)
{
	umode_t mode = READ_ONCE(target->mode), allowed = kbr_dead_topic_mode(source);
	kuid_t uid = READ_ONCE(target->uid);

	if ((allowed & 0044) == 0044)
		return false;
	return (mode & ~allowed & 0044) || ((mode & 0044) && !gid_eq(READ_ONCE(target->gid), READ_ONCE(source->gid))) ||
	       !(uid_eq(uid, READ_ONCE(source->uid)) || uid_eq(uid, GLOBAL_ROOT_UID));
}

static const char *kbr_dead_reason(int err)
{
	switch (err) {
	case -ENOENT:
		return "it does not exist";
	case -EACCES:
		return "its owner, group or mode lets more users read than the jobs' topic does; try mode 0600";
	case -ELOOP:
		return "it is the topic of the jobs";
	case -EOPNOTSUPP:
		return "it needs flush.policy=sync and cleanup.policy=delete";
	case -EMSGSIZE:
	case -EFBIG:
		return "a job exceeds its max.message.bytes or segment.bytes, or has too many headers";
	case -EBADMSG:
		return "the record of a job cannot be read";
	case -EROFS:
		return "it is a mirror";
	case -ETIME:
		return "it refuses the timestamp of a job";
	default:
		return NULL;
	}
}

/* Find the target, and request its topic if it is missing; 0, -EAGAIN, or a kbr_dead_reason(). Without the lock. */
static int kbr_dead_letters_aim(struct kbr_queue *queue, struct kbr_share_part *sp, bool named, bool create)
{
	struct kbr_topic *topic = kbr_topic_lookup(queue->topic->broker, sp->dead->name);
	s64 now = kbr_clock_mono_ms();
	bool again = queue->create_at;

	if (!topic && create && now >= queue->create_at) {
		queue->create_at = now + KBR_DEAD_CREATE_MS;
		kbr_dead_topic_create(queue->topic, sp->dead->name);
		return again ? -ENOENT : -EAGAIN;
	}
	if (!topic)
		return create ? -EAGAIN : -ENOENT;
	queue->create_at = 0;
	sp->dead->target = kbr_topic_partition(topic, sp->part->index % kbr_topic_partitions(topic));
	if (topic == queue->topic)
		return -ELOOP;
	if (READ_ONCE(topic->config.flush_async) || READ_ONCE(topic->config.log.compact))
		return -EOPNOTSUPP;
	/* Only an administrator can name a topic, but others may have taken the default name. */
	return !named && kbr_dead_topic_leaks(queue->topic, topic) ? -EACCES : 0;
}

static int kbr_dead_letter_write(struct kbr_partition *target, struct kbr_dead_write *write,
				 const struct kbr_dead_letter *letter)
{
	struct kbr_produce p = { .acks = KBR_ACKS_ALL, .nowait = true };
	int err;

	p.buf = kbr_dead_letter_build(letter, &p.len);
	if (!p.buf)
		return -ENOMEM;
	if (!p.len || letter->rec.headers_count > KBR_RECORD_HEADERS_MAX - 6)
		err = -EMSGSIZE;
	else if (target->replicas && kbr_forward_due(target))
		err = kbr_forward_submit(target, &p, false, NULL, &write->forwarded);
	else
		err = kbr_partition_produce(target, &p);
	write->last = p.last_offset;
	write->failures = p.failures;
	kvfree(p.buf);
	return err;
}

/* Write the letters that were chosen, or the first of them. Drops the lock. */
static void kbr_dead_letters_write(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	struct kbr_dead_letter letter = {
		.topic = queue->topic->name, .partition = sp->part->index, .group = queue->group,
	};
	bool named = queue->config.dead_topic[0], create = queue->config.dead_create, copy = queue->config.dead_copy;
	struct kbr_dead_letters *dead = sp->dead;
	struct kbr_share_batch *batch = NULL;
	struct kbr_log_pos pos = {};
	size_t bytes = 0;
	int err;
	u32 i;

	if (named)
		strscpy(dead->name, queue->config.dead_topic, sizeof(dead->name));
	else
		kbr_dead_letter_topic(dead->name, queue->topic->name, &queue->group);
	kbr_queue_unlock(queue);
	err = kbr_dead_letters_aim(queue, sp, named, create);
	for (i = 0; i < dead->count && bytes < KBR_DEAD_BYTES_MAX; i++) {
		struct kbr_dead_write *write = &dead->writes[i];
		s64 offset = write->job.offset;

		/* While the topic is being created the round ends, so that later letters do not overtake. */
		dead->from = err == -EAGAIN ? KBR_SHARE_NEVER : offset + 1;
		write->err = err;
		if (err)
			continue;
		if (copy && kbr_share_batch_seek(batch, offset)) {
			kbr_share_batch_free(batch);
			pos.offset = offset;
			batch = kbr_share_batch_read(sp->part, &pos, false);
			if (IS_ERR(batch) || kbr_share_batch_seek(batch, offset)) {
				write->err = -EBADMSG;
				kbr_share_batch_free(batch);
				batch = NULL;
				continue;
			}
			bytes += batch->bytes;
		}
		/* Of a record that compaction has removed, only the headers are left to write. */
		letter.rec = copy && batch->rec.offset == offset ? batch->rec :
			     (struct kbr_record) { .offset = offset, .timestamp = kbr_clock_now_ms() };
		letter.deliveries = write->job.deliveries;
		letter.rejected = write->job.state == KBR_JOB_REJECTED;
		write->err = kbr_dead_letter_write(dead->target, write, &letter);
	}
	dead->count = i;
	kbr_share_batch_free(batch);
	kbr_queue_lock(queue);
}

static void kbr_dead_letters_drop(struct kbr_dead_letters *dead)
{
	while (dead->count)
		kbr_forwarded_put(dead->writes[--dead->count].forwarded);
	if (dead->target)
		kbr_topic_put(dead->target->topic);
	dead->target = NULL;
}

void kbr_dead_letters_free(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	sp->stuck = NULL;
	if (!sp->dead)
		return;
	kbr_dead_letters_drop(sp->dead);
	kbr_shares_charge(queue->topic->broker, queue->payer, -(ssize_t)sizeof(*sp->dead));
	kfree(sp->dead);
	sp->dead = NULL;
}

static int kbr_dead_write_fate(const struct kbr_dead_letters *dead, const struct kbr_dead_write *write)
{
	return write->err ?: write->forwarded ? kbr_forwarded_fate(write->forwarded) :
						kbr_partition_acked(dead->target, write->last, write->failures);
}

static void kbr_dead_letters_stick(struct kbr_queue *queue, struct kbr_share_part *sp, int err)
{
	struct kbr_dead_letters *dead = sp->dead;
	int len;

	dead->failed = true;
	/* A topic that is being created, or changes its leader, is given some seconds. */
	if (!kbr_dead_reason(err) && (sp->stuck || dead->backoff.failures < 9))
		return;
	len = scnprintf(dead->why, sizeof(dead->why), "cannot write dead letters to %s: ", dead->name);
	if (kbr_dead_reason(err))
		strscpy(dead->why + len, kbr_dead_reason(err), sizeof(dead->why) - len);
	else
		scnprintf(dead->why + len, sizeof(dead->why) - len, "it is not available (%d)", err);
	if (!sp->stuck)
		pr_warn_ratelimited("%s: %s-%u: share group %*pE keeps its failed jobs: %s\n",
				    queue->topic->broker->name,
				    queue->topic->name, sp->part->index, queue->group.len, queue->group.at, dead->why);
	sp->stuck = dead->why;
}

/* Apply the results of the letters under way; false if one has none yet. */
static bool kbr_dead_letters_settle(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	const struct kbr_share_actor by = kbr_queue_actor(queue, 0, 0);
	u32 before = kbr_share_table_dying(&sp->table), i;
	struct kbr_dead_letters *dead = sp->dead;
	int fate;

	for (i = 0; i < dead->count; i++)
		if (!kbr_dead_write_fate(dead, &dead->writes[i]))
			return false;
	for (i = 0; i < dead->count; i++) {
		fate = kbr_dead_write_fate(dead, &dead->writes[i]);
		if (fate > 0) {
			kbr_share_table_archive(&sp->table, dead->writes[i].job.offset, true);
			continue;
		}
		kbr_dead_letters_stick(queue, sp, fate);
		if (kbr_dead_reason(fate))
			kbr_share_table_retry(&sp->table, dead->writes[i].job.offset, &by);
	}
	if (before != kbr_share_table_dying(&sp->table))
		kbr_share_part_changed(queue, sp, false);
	kbr_dead_letters_drop(dead);
	return true;
}

/* Choose the next letters of the round. */
static void kbr_dead_letters_choose(struct kbr_dead_letters *dead, const struct kbr_share_table *t)
{
	u32 i;

	for (i = kbr_share_table_find(t, dead->from); i < t->count && dead->count < KBR_DEAD_LETTERS_MAX; i++)
		if (t->jobs[i].state >= KBR_JOB_REJECTED)
			dead->writes[dead->count++] = (struct kbr_dead_write) { .job = t->jobs[i] };
}

/* Is a job being retried in place of its dead letter? The reason stays visible so long. */
static bool kbr_dead_letters_overdue(const struct kbr_queue *queue, const struct kbr_share_table *t)
{
	u32 i;

	for (i = 0; i < t->count; i++)
		if (t->jobs[i].deliveries >= queue->config.rules.delivery_limit)
			return true;
	return false;
}

static bool kbr_dead_letters_alloc(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	struct kbr_dead_letters *dead = kzalloc(sizeof(*dead), GFP_KERNEL);

	if (!dead || !kbr_shares_charge(queue->topic->broker, queue->payer, sizeof(*dead))) {
		kfree(dead);
		sp->stuck = "cannot write dead letters: group.memory.max.bytes is used up";
		return false;
	}
	dead->token = sp->token;
	sp->dead = dead;
	return true;
}

void kbr_dead_letters_run(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	struct kbr_share_table *t = &sp->table;
	struct kbr_dead_letters *dead;

	if (!sp->dead || sp->dead->token != sp->token)
		kbr_dead_letters_free(queue, sp);
	if (!kbr_share_part_live(queue, sp) ||
	    (!sp->dead && (!kbr_share_table_dying(t) || !kbr_dead_letters_alloc(queue, sp))))
		return;
	dead = sp->dead;
	if (!kbr_dead_letters_settle(queue, sp))
		goto look_again;
	if (!kbr_share_table_dying(t)) {
		if (!sp->stuck || !kbr_dead_letters_overdue(queue, t))
			kbr_dead_letters_free(queue, sp);
		return;
	}
	kbr_dead_letters_choose(dead, t);
	if (!dead->count) {
		if (dead->failed)
			kbr_backoff_wait(&dead->backoff,
					 kbr_backoff_fail(&dead->backoff, KBR_DEAD_LOOK_MS, KBR_DEAD_PAUSE_MS_MAX));
		dead->failed = false;
		if (kbr_queue_backs_off(queue, &dead->backoff))
			return;
		dead->from = 0;
		kbr_dead_letters_choose(dead, t);
	}
	if (queue->config.rules.dead_letters) {
		kbr_dead_letters_write(queue, sp);
	} else {
		while (dead->count)
			kbr_share_table_archive(t, dead->writes[--dead->count].job.offset, false);
		kbr_share_part_changed(queue, sp, false);
	}
look_again:
	kbr_queue_arm(queue, queue->now + KBR_DEAD_LOOK_MS);
}

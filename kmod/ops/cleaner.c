// SPDX-License-Identifier: GPL-2.0-only
/*
 * Compacts topics with cleanup.policy=compact. As in Kafka, the cleaner chooses the partition with the highest dirty
 * ratio, and compacts it in short steps with storage/clean.c.
 *
 * Each step is a separate I/O section, so a stop or the deletion of the topic waits for one step at most. Appends and
 * reads never wait for the cleaner.
 */
#include <linux/math64.h>
#include <linux/memcontrol.h>
#include <linux/printk.h>
#include <linux/sched/mm.h>
#include <linux/srcu.h>
#include <linux/string.h>

#include "base/clock.h"
#include "broker/broker.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/topic.h"
#include "ops/cleaner.h"

/* Bytes read, unpacked and written in one step */
#define KBR_CLEANER_STEP_BYTES	(1u << 20)
/* Steps before the cleaner yields to other work on the same queue */
#define KBR_CLEANER_STEPS	16
/* How long a partition is skipped after a failure that is not transient */
#define KBR_CLEANER_GIVE_UP_MS	(3600LL * MSEC_PER_SEC)

static void kbr_cleaner_limits(struct kbr_partition *part, struct kbr_log_clean_limits *limits)
{
	struct kbr_broker *broker = part->topic->broker;

	*limits = (struct kbr_log_clean_limits) {
		/* Stay below the saved recovery point, because recovery rereads the log from there. */
		.end = min(kbr_partition_hw(part), kbr_log_saved_point(&part->log)),
		.now_ms = READ_ONCE(broker->expiry_ms),
		.latest_ms = max(READ_ONCE(broker->latest_ms), kbr_clock_now_ms()),
		.tombstones_below = kbr_replica_tombstones_below(part),
		.map_bytes = READ_ONCE(broker->config.cleaner_map_bytes),
		.keep_epochs = part->replicas,
		.pace = &broker->cleaner_pace,
	};
}

/* May @part be compacted? The caller is in an I/O section. */
static bool kbr_cleaner_may(const struct kbr_partition *part)
{
	u32 state = kbr_partition_state(part);

	/* The broker's default can compact a held topic, and two changes at once a tiered one. */
	return READ_ONCE(part->topic->broker->config.cleaner_enable) && !READ_ONCE(part->topic->config.log.hold) &&
	       READ_ONCE(part->topic->config.log.compact) && !kbr_topic_gone(part->topic) &&
	       kbr_partition_opened(part) && !READ_ONCE(part->topic->config.log.tiered) &&
	       (state == KBR_PARTITION_LEADER || state == KBR_PARTITION_FOLLOWER);
}

/*
 * Return @part's dirty ratio in KBR_RATIO_UNIT, or -1 if the ratio is too low and no record has exceeded the maximum
 * compaction lag. *@behind is set if that lag is exceeded, or if new records have outpaced an earlier compaction.
 */
static s64 kbr_cleaner_ratio(struct kbr_partition *part, bool *behind)
{
	const struct kbr_log_config *config = &part->topic->config.log;
	s64 lag_max = READ_ONCE(config->compaction_lag_ms_max), ratio, ratio_min;
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_clean_limits limits;
	struct kbr_log_dirt dirt;

	if (READ_ONCE(part->cleaner_pause_ms) > kbr_clock_mono_ms())
		return -1;
	/* Request a checkpoint: it advances the saved recovery point, which limits compaction. */
	if (kbr_log_saved_point(&part->log) < kbr_partition_hw(part))
		atomic_set(&broker->checkpoints_due, 1);
	kbr_cleaner_limits(part, &limits);
	if (kbr_log_get_dirt(&part->log, &limits, &dirt) || !dirt.dirty_bytes)
		return -1;
	ratio = mul_u64_u64_div_u64(dirt.dirty_bytes, KBR_RATIO_UNIT,
				    dirt.clean_bytes + dirt.dirty_bytes);
	ratio_min = READ_ONCE(config->dirty_ratio_min);
	*behind = dirt.since_ms < READ_ONCE(broker->expiry_ms) &&
		  READ_ONCE(broker->expiry_ms) - dirt.since_ms > lag_max;
	if (ratio <= ratio_min && !*behind)
		return -1;
	if (dirt.clean_bytes && ratio > (ratio_min + KBR_RATIO_UNIT) / 2)
		*behind = true;
	return ratio;
}

/* Choose the next partition and note it in @broker. Return: false if none needs compaction. */
static bool kbr_cleaner_choose(struct kbr_broker *broker)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	s64 best = -1, ratio;
	bool behind = false;
	unsigned int i;
	int idx;

	broker->cleaner_topic[0] = '\0';
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
			if (!READ_ONCE(topic->config.log.compact))
				break;
			idx = srcu_read_lock(&broker->io);
			ratio = kbr_cleaner_may(part) ? kbr_cleaner_ratio(part, &behind) : -1;
			srcu_read_unlock(&broker->io, idx);
			if (ratio > best) {
				best = ratio;
				broker->cleaner_pace.behind = behind;
				strscpy(broker->cleaner_topic, topic->name,
					sizeof(broker->cleaner_topic));
				broker->cleaner_index = i;
			}
			cond_resched();
		}
		if (READ_ONCE(broker->dead)) {
			kbr_topic_put(topic);
			return false;
		}
	}
	return best >= 0;
}

static void kbr_cleaner_failed(struct kbr_partition *part, int err)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 pause_ms = READ_ONCE(broker->config.cleaner_backoff_ms);

	/* Lack of memory or disk space and I/O errors may be transient, so retry these soon. */
	if (err != -ENOMEM && err != -ENOSPC && err != -EIO)
		pause_ms = KBR_CLEANER_GIVE_UP_MS;
	WRITE_ONCE(part->cleaner_pause_ms, kbr_clock_mono_ms() + max_t(s64, pause_ms, MSEC_PER_SEC));
	pr_warn_ratelimited("%s: %s-%u: compaction failed (%d); trying again later\n", broker->name,
			    part->topic->name, part->index, err);
}

/* Run one compaction step on @part. Return: 1 if work remains, else 0. */
static int kbr_cleaner_step(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_clean_limits limits;
	struct mem_cgroup *old_memcg;
	size_t bytes = 0;
	int idx, ret = 0;

	idx = srcu_read_lock(&broker->io);
	if (kbr_cleaner_may(part)) {
		kbr_cleaner_limits(part, &limits);
		/* Charge the memory to the cgroup that started the broker. */
		old_memcg = set_active_memcg(broker->memcg);
		ret = kbr_log_clean(&part->log, &limits, KBR_CLEANER_STEP_BYTES, &bytes);
		set_active_memcg(old_memcg);
		if (!ret) {
			WRITE_ONCE(broker->compacts, true);
			atomic_set(&broker->checkpoints_due, 1);
			kbr_replica_tell_leader(part);
		}
	} else if (kbr_partition_opened(part) && !kbr_topic_gone(part->topic)) {
		kbr_log_clean_stop(&part->log);
	}
	srcu_read_unlock(&broker->io, idx);
	kbr_throttle_take(&broker->cleaner_throttle, READ_ONCE(broker->config.cleaner_rate), bytes);
	if (ret < 0) {
		kbr_cleaner_failed(part, ret);
		ret = 0;
	}
	return ret;
}

/* Continue with the chosen partition. Return: false if it is finished or was deleted. */
static bool kbr_cleaner_go_on(struct kbr_broker *broker)
{
	struct kbr_topic *topic = kbr_topic_lookup(broker, broker->cleaner_topic);
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, broker->cleaner_index) : NULL;
	bool more = part && kbr_cleaner_step(part);

	kbr_topic_put(topic);
	return more;
}

/* How long the cleaner must pause, because of its rate limit or to leave the disk to writers */
static s64 kbr_cleaner_wait_ms(struct kbr_broker *broker)
{
	s64 ns = kbr_clean_pace_wait_ns(&broker->cleaner_pace, kbr_clock_mono_ns());
	s64 ms = kbr_throttle_wait_ms(&broker->cleaner_throttle,
				      READ_ONCE(broker->config.cleaner_rate), kbr_clock_mono_ms());

	return max_t(s64, ms, DIV_ROUND_UP_ULL(ns, NSEC_PER_MSEC));
}

void kbr_cleaner_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(to_delayed_work(work), struct kbr_broker, cleaner);
	s64 pause_ms = READ_ONCE(broker->config.cleaner_backoff_ms), wait_ms = 0;
	unsigned int steps;

	/* The cleaner is disabled. One more step aborts the pass in progress, because kbr_cleaner_may() is false. */
	if (!READ_ONCE(broker->config.cleaner_enable) &&
	    !(broker->cleaner_topic[0] && kbr_cleaner_go_on(broker))) {
		broker->cleaner_topic[0] = '\0';
		return;
	}
	for (steps = 0; steps < KBR_CLEANER_STEPS && !READ_ONCE(broker->dead); steps++) {
		wait_ms = kbr_cleaner_wait_ms(broker);
		if (wait_ms)
			break;
		if (broker->cleaner_topic[0] && kbr_cleaner_go_on(broker))
			continue;
		if (!kbr_cleaner_choose(broker)) {
			wait_ms = max_t(s64, pause_ms, 1);
			break;
		}
	}
	if (!READ_ONCE(broker->dead))
		queue_delayed_work(broker->work_wq, &broker->cleaner, msecs_to_jiffies(wait_ms));
}

void kbr_cleaner_kick(struct kbr_broker *broker)
{
	mod_delayed_work(broker->work_wq, &broker->cleaner, 0);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Checks the checksums of the logs in the background, a few bytes per
 * second, so that damage is found while a good copy still exists. storage
 * reads the segments.
 */
#include <linux/printk.h>
#include <linux/srcu.h>
#include <linux/string.h>

#include "base/clock.h"
#include "broker/broker.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/topic.h"
#include "ops/scrub.h"
#include "storage/log_gaps.h"

/* Maximum bytes for one run, however long the pause before it was */
#define KBR_SCRUB_BYTES_MAX	(64u << 20)
/* Bytes for one I/O section; small, so that a topic's deletion does not wait long */
#define KBR_SCRUB_STEP_BYTES	(1u << 20)
/* The scrub charges this for opening an active segment, so that one run does not open many small ones. */
#define KBR_SCRUB_OPEN_BYTES	(64u << 10)
/* Partitions looked at in one run when none has anything to read */
#define KBR_SCRUB_PARTITIONS	1000
/* An active segment without a copy is read this often at most, so that an idle disk can rest. */
#define KBR_SCRUB_PAUSE_MS	(3600 * MSEC_PER_SEC)

/* Is another replica in sync? */
static bool kbr_scrub_has_copy(struct kbr_partition *part)
{
	struct kbr_replica_state state;

	return kbr_replica_get(part, &state, NULL) &&
	       state.isr.count > kbr_id_set_has(&state.isr, READ_ONCE(part->topic->broker->id));
}

/* Have a damaged replica copied again. Without a copy, stopping it would only block its writers. */
static void kbr_scrub_heal(struct kbr_partition *part, s64 offset, s64 end)
{
	if (kbr_scrub_has_copy(part))
		kbr_partition_damaged(part, offset, end);
	else
		kbr_partition_note_damage(part, offset);
}

void kbr_scrub_suspect(struct kbr_partition *part)
{
	s64 offset = xchg(&part->suspect, -1);
	struct kbr_log_damage gap;

	if (offset < 0 || !kbr_partition_serves(part))
		return;
	if (kbr_log_lacks_segment(&part->log, offset, &gap))
		kbr_scrub_heal(part, gap.offset, gap.end);
	else if (kbr_log_is_damaged_at(&part->log, offset))
		kbr_scrub_heal(part, offset, kbr_log_end(&part->log));
}

/* Check one step of @part and subtract it from @budget. Return: true once the partition is finished. */
static bool kbr_scrub_step(struct kbr_partition *part, u64 *budget)
{
	u64 step = min_t(u64, *budget, KBR_SCRUB_STEP_BYTES);
	bool active = kbr_clock_mono_ms() >= part->scrub_pause_ms || kbr_scrub_has_copy(part);
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_damage damage = { .offset = -1 };
	bool through = true;
	int idx;

	idx = srcu_read_lock(&broker->io);
	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part) &&
	    kbr_partition_serves(part)) {
		/* A removed file is readable while it is open, so only a copy is worth a stop. */
		bool gone = kbr_scrub_has_copy(part) &&
			    kbr_log_lacks_segment(&part->log, part->scrub.offset, &damage);

		if (!gone && !kbr_log_scrub(&part->log, &part->scrub, step, active, &damage))
			through = part->scrub.offset == S64_MAX;
		if (!through)
			*budget -= step;
		else if (active && kbr_log_size(&part->log))
			*budget -= min(step, kbr_log_size(&part->log) + KBR_SCRUB_OPEN_BYTES);
		/* Ignore damage below the log start: deleted records may still be in the file. */
		if (damage.offset >= 0 && damage.end <= kbr_log_start(&part->log))
			damage.offset = -1;
	}
	srcu_read_unlock(&broker->io, idx);
	/* The step that finishes a partition has read its active segment. */
	if (damage.offset >= 0 && through)
		kbr_scrub_heal(part, damage.offset, damage.end);
	else if (damage.offset >= 0)
		kbr_partition_damaged(part, damage.offset, damage.end);
	if (through && active)
		part->scrub_pause_ms = kbr_clock_mono_ms() + KBR_SCRUB_PAUSE_MS;
	if (through)
		memset(&part->scrub, 0, sizeof(part->scrub));
	return through;
}

/*
 * Return the partition that the scrub is at, or NULL, with a reference to its topic in *@topic. *@laps counts how often
 * the scrub wrapped around to the first topic.
 */
static struct kbr_partition *kbr_scrub_current(struct kbr_broker *broker, struct kbr_topic **topic,
					       unsigned int *laps)
{
	struct kbr_partition *part;

	*topic = kbr_topic_lookup(broker, broker->scrub_topic);
	part = *topic ? kbr_topic_partition(*topic, broker->scrub_index) : NULL;
	if (part)
		return part;
	kbr_topic_put(*topic);
	*topic = kbr_topic_next(broker, broker->scrub_topic);
	if (!*topic) {
		++*laps;
		*topic = kbr_topic_next(broker, NULL);
	}
	if (!*topic)
		return NULL;
	strscpy(broker->scrub_topic, (*topic)->name, sizeof(broker->scrub_topic));
	broker->scrub_index = 0;
	return kbr_topic_partition(*topic, 0);
}

/*
 * Check as many bytes as the rate allows for the time since the last run.
 *
 * Context: upkeep's worker.
 */
void kbr_scrub_run(struct kbr_broker *broker, s64 now_ms)
{
	u64 rate = READ_ONCE(broker->config.scrub_bytes_per_s);
	s64 elapsed_ms = clamp_t(s64, now_ms - broker->scrub_ms, 0, 60 * MSEC_PER_SEC);
	u64 budget = min_t(u64, div_u64(rate * elapsed_ms, MSEC_PER_SEC), KBR_SCRUB_BYTES_MAX);
	unsigned int looked = 0, laps = 0;

	broker->scrub_ms = now_ms;
	while (budget && looked < KBR_SCRUB_PARTITIONS && !READ_ONCE(broker->dead)) {
		struct kbr_partition *part;
		struct kbr_topic *topic;

		part = kbr_scrub_current(broker, &topic, &laps);
		if (!part)
			break;
		/* A second wrap-around means that this run has visited every partition. */
		if (laps > 1) {
			kbr_topic_put(topic);
			break;
		}
		if (kbr_scrub_step(part, &budget)) {
			broker->scrub_index++;
			looked++;
		}
		kbr_topic_put(topic);
		cond_resched();
	}
}

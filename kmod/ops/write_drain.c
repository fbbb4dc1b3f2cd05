// SPDX-License-Identifier: GPL-2.0-only
/*
 * A member of a cluster that stops cannot tell its writers what becomes of records that wait for
 * other brokers. So a planned stop lets these writes finish first (W9c). A standalone broker needs
 * none of this, because its last sync decides (W9a).
 */
#include <linux/delay.h>
#include <linux/printk.h>

#include "broker/broker.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "broker/topic.h"
#include "ops/write_drain.h"
#include "remote/forward.h"

#define KBR_WRITES_DRAIN_MS	10000
#define KBR_WRITES_POLL_MS	10

bool kbr_writes_busy_in(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;

	if (!reps)
		return false;
	/* The acquire pairs with the release in kbr_writer_append_member(). */
	if (atomic_read_acquire(&reps->appending))
		return true;
	return kbr_partition_state(part) == KBR_PARTITION_LEADER &&
	       kbr_partition_hw(part) < min(READ_ONCE(reps->device_end), kbr_log_end(&part->log));
}

static bool kbr_writes_busy(struct kbr_broker *broker)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	bool busy = false;
	unsigned int i;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		for (i = 0; !busy && (part = kbr_topic_partition(topic, i)); i++)
			busy = kbr_writes_busy_in(part);
	return busy || !list_empty(&broker->forwards->streams);
}

void kbr_writes_drain(struct kbr_broker *broker)
{
	s64 ms = min_t(s64, READ_ONCE(broker->config.controlled_shutdown_ms), KBR_WRITES_DRAIN_MS);
	unsigned long until = jiffies + msecs_to_jiffies(ms);

	WRITE_ONCE(broker->writes_held, true);
	smp_mb();	/* pairs with the one in kbr_writer_append_member() */
	while (kbr_broker_state(broker) == KBR_BROKER_RUNNING && kbr_writes_busy(broker)) {
		if (!time_before(jiffies, until)) {
			pr_info("%s: stopping before all writes of devices are committed\n",
				broker->name);
			return;
		}
		msleep(KBR_WRITES_POLL_MS);
	}
}

// SPDX-License-Identifier: GPL-2.0-only
/* Assigns ids to producers; see producer_id.h. */
#include <linux/random.h>

#include "broker/broker.h"
#include "broker/cluster.h"
#include "metadata/producer_id.h"

static int kbr_producer_ids_forked(struct notifier_block *block, unsigned long action, void *data)
{
	atomic64_set(&container_of(block, struct kbr_producer_ids, fork)->last, get_random_u64());
	return NOTIFY_OK;
}

void kbr_producer_ids_init(struct kbr_broker *broker)
{
	/* Early in a boot, the clones of one machine could draw the same number. */
	wait_for_random_bytes();
	broker->producer_ids->fork.notifier_call = kbr_producer_ids_forked;
	register_random_vmfork_notifier(&broker->producer_ids->fork);
	atomic64_set(&broker->producer_ids->last, get_random_u64());
}

void kbr_producer_ids_free(struct kbr_broker *broker)
{
	unregister_random_vmfork_notifier(&broker->producer_ids->fork);
}

s64 kbr_producer_id_take(struct kbr_broker *broker)
{
	u64 place = atomic64_inc_return(&broker->producer_ids->last) & (KBR_PRODUCER_ID_RANGE - 1);

	return (kbr_cluster_is_member(broker) ? 2 : 1) * KBR_PRODUCER_ID_RANGE + place;
}

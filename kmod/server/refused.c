// SPDX-License-Identifier: GPL-2.0-only
/* The partitions for which a connection has refused a batch; see refused.h. */
#include <linux/bitops.h>
#include <linux/jhash.h>
#include <linux/random.h>

#include "server/refused.h"
#include "server/request.h"

static unsigned int kbr_refused_bit(const struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index)
{
	u32 hash = topic->by_id ? jhash(topic->id, sizeof(topic->id), refused->seed) :
				  jhash(topic->name.at, max(topic->name.len, 0), refused->seed);

	return jhash_1word(index, hash) % KBR_REFUSED_BITS;
}

void kbr_refused_add(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index)
{
	if (!refused->seed)
		refused->seed = get_random_u32() | 1;
	__set_bit(kbr_refused_bit(refused, topic, index), refused->bits);
}

bool kbr_refused_has(const struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index)
{
	return refused->seed && test_bit(kbr_refused_bit(refused, topic, index), refused->bits);
}

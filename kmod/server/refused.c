// SPDX-License-Identifier: GPL-2.0-only
/* The partitions for which a connection has refused a batch; see refused.h. */
#include <linux/bitmap.h>
#include <linux/jhash.h>

#include "base/clock.h"
#include "server/refused.h"
#include "server/request.h"

/* How long a refusal is remembered, ms. Clients time out much sooner, so all pipelined batches have arrived by then. */
#define KBR_REFUSED_MS	(5 * 60 * 1000)

static unsigned int kbr_refused_bit(const struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index)
{
	u32 hash = topic->by_id ? jhash(topic->id, sizeof(topic->id), refused->seed) :
				  jhash(topic->name.at, max(topic->name.len, 0), refused->seed);

	return jhash_1word(index, hash) % KBR_REFUSED_BITS;
}

void kbr_refused_add(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index)
{
	refused->until_ms = kbr_clock_mono_ms() + KBR_REFUSED_MS;
	__set_bit(kbr_refused_bit(refused, topic, index), refused->bits);
}

bool kbr_refused_has(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index)
{
	if (likely(!refused->until_ms))
		return false;
	if (kbr_clock_mono_ms() >= refused->until_ms) {
		refused->until_ms = 0;
		bitmap_zero(refused->bits, KBR_REFUSED_BITS);
	}
	return test_bit(kbr_refused_bit(refused, topic, index), refused->bits);
}

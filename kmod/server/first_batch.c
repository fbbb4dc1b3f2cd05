// SPDX-License-Identifier: GPL-2.0-only
/* The first batches of idempotent producers that were refused on a connection; see first_batch.h. */
#include <linux/bitmap.h>
#include <linux/hash.h>

#include "base/clock.h"
#include "codec/batch.h"
#include "server/first_batch.h"

/* What was sent behind a batch has been read by then: clients give up a request much sooner, ms */
#define KBR_FIRST_BATCH_MS	(5 * 60 * 1000)

static unsigned int kbr_first_batch_bit(const struct kbr_batch *batch, s32 index)
{
	return hash_64(batch->producer_id ^ (u64)index << 32, KBR_FIRST_BATCHES_ORDER);
}

void kbr_first_batch_refuse(struct kbr_first_batches *first, const struct kbr_batch *batch, s32 index)
{
	if (batch->producer_id < 0 || batch->base_sequence)
		return;
	__set_bit(kbr_first_batch_bit(batch, index), first->refused);
	first->until_ms = kbr_clock_mono_ms() + KBR_FIRST_BATCH_MS;
}

bool kbr_first_batch_was_refused(struct kbr_first_batches *first, const struct kbr_batch *batch, s32 index)
{
	if (!first->until_ms)
		return false;
	/* A producer that a partition has forgotten must be able to go on. */
	if (kbr_clock_mono_ms() >= first->until_ms)
		memset(first, 0, sizeof(*first));
	return test_bit(kbr_first_batch_bit(batch, index), first->refused);
}

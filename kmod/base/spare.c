// SPDX-License-Identifier: GPL-2.0-only
/* Spare buffers for large frames; see spare.h. */
#include <linux/atomic.h>
#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/slab.h>

#include "base/kunit.h"
#include "base/spare.h"

/* The slots for buffers of @size bytes; NULL: these are not kept. */
static void **kbr_spare_slots(struct kbr_spares *spares, size_t size)
{
	if (size <= BIT(KBR_SPARE_SHIFT_MIN - 1) || size > BIT(KBR_SPARE_SHIFT_MAX))
		return NULL;
	return spares->buf[order_base_2(size) - KBR_SPARE_SHIFT_MIN];
}

void *kbr_spare_alloc(struct kbr_spares *spares, size_t size)
{
	void **slots = kbr_spare_slots(spares, size), *buf;
	unsigned int i;

	if (!slots)
		return kvmalloc(size, GFP_KERNEL);
	for (i = 0; i < KBR_SPARE_SLOTS; i++) {
		buf = xchg(&slots[i], NULL);
		if (buf)
			return buf;
	}
	/* kmalloc() would round it up, too. */
	return kvmalloc(roundup_pow_of_two(size), GFP_KERNEL);
}
KBR_EXPORT_IF_KUNIT(kbr_spare_alloc);

void kbr_spare_free(struct kbr_spares *spares, void *buf, size_t size)
{
	void **slots = kbr_spare_slots(spares, size);
	unsigned int i;

	for (i = 0; slots && i < KBR_SPARE_SLOTS; i++)
		if (!cmpxchg(&slots[i], NULL, buf))
			return;
	kvfree(buf);
}
KBR_EXPORT_IF_KUNIT(kbr_spare_free);

void kbr_spares_drain(struct kbr_spares *spares)
{
	unsigned int size, i;

	for (size = 0; size < ARRAY_SIZE(spares->buf); size++)
		for (i = 0; i < KBR_SPARE_SLOTS; i++)
			kvfree(xchg(&spares->buf[size][i], NULL));
}
KBR_EXPORT_IF_KUNIT(kbr_spares_drain);

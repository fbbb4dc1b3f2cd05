// SPDX-License-Identifier: GPL-2.0-only
/* Spare buffers for large frames; see buffer_cache.h. */
#include <linux/atomic.h>
#include <linux/log2.h>
#include <linux/slab.h>

#include "base/buffer_cache.h"

/* Return this processor's slots for @size, or NULL if that size is not cached. The caller may migrate afterwards. */
static void **kbr_buffer_cache_slots(struct kbr_buffer_cache __percpu *cache, size_t size)
{
	if (size <= BIT(KBR_BUFFER_CACHE_SHIFT_MIN - 1) || size > BIT(KBR_BUFFER_CACHE_SHIFT_MAX))
		return NULL;
	return raw_cpu_ptr(cache)->buf[order_base_2(size) - KBR_BUFFER_CACHE_SHIFT_MIN];
}

void *kbr_buffer_cache_alloc(struct kbr_buffer_cache __percpu *cache, size_t size)
{
	void **slots = kbr_buffer_cache_slots(cache, size), *buf;
	unsigned int i;

	if (!slots)
		return kvmalloc(size, GFP_KERNEL);
	for (i = 0; i < KBR_BUFFER_CACHE_SLOTS; i++) {
		buf = xchg(&slots[i], NULL);
		if (buf)
			return buf;
	}
	/* Round up, so that the buffer fits any request of its size class. kmalloc() would do so anyway. */
	return kvmalloc(roundup_pow_of_two(size), GFP_KERNEL);
}

void kbr_buffer_cache_free(struct kbr_buffer_cache __percpu *cache, void *buf, size_t size)
{
	void **slots = kbr_buffer_cache_slots(cache, size);
	unsigned int i;

	for (i = 0; slots && buf && i < KBR_BUFFER_CACHE_SLOTS; i++)
		if (!cmpxchg(&slots[i], NULL, buf))
			return;
	kvfree(buf);
}

void kbr_buffer_cache_drain(struct kbr_buffer_cache __percpu *cache)
{
	struct kbr_buffer_cache *local;
	unsigned int size, i;
	int cpu;

	for_each_possible_cpu(cpu) {
		local = per_cpu_ptr(cache, cpu);
		for (size = 0; size < ARRAY_SIZE(local->buf); size++)
			for (i = 0; i < KBR_BUFFER_CACHE_SLOTS; i++)
				kvfree(xchg(&local->buf[size][i], NULL));
	}
}

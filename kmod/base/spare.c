// SPDX-License-Identifier: GPL-2.0-only
/* Memory for decompression that each processor keeps; see spare.h. */
#include <linux/bitops.h>
#include <linux/log2.h>
#include <linux/percpu.h>
#include <linux/slab.h>

#include "base/limits.h"
#include "base/spare.h"

static DEFINE_PER_CPU(struct kbr_spare, kbr_spares[KBR_SPARE_USES]);

/* No cgroup is charged for the buffer, since all processes share it. */
static void kbr_spare_resize(struct kbr_spare *spare, size_t size)
{
	kvfree(spare->data);
	spare->data = size ? kvmalloc(size, GFP_KERNEL) : NULL;
	spare->size = spare->data ? size : 0;
	spare->state = NULL;
}

void *kbr_spare_alloc(enum kbr_spare_use use, size_t size, struct kbr_spare **spare)
{
	struct kbr_spare *own = raw_cpu_ptr(&kbr_spares[use]);

	*spare = NULL;
	if (size > KBR_UNPACKED_SMALL || test_and_set_bit_lock(0, &own->busy))
		return kvmalloc(size, GFP_KERNEL_ACCOUNT);
	if (own->size < size)
		kbr_spare_resize(own, roundup_pow_of_two(size));
	if (!own->data) {
		clear_bit_unlock(0, &own->busy);
		return NULL;
	}
	*spare = own;
	return own->data;
}

void kbr_spare_free(void *data, struct kbr_spare *spare)
{
	if (spare)
		clear_bit_unlock(0, &spare->busy);
	else
		kvfree(data);
}

void kbr_spares_drain(void)
{
	struct kbr_spare *spare;
	unsigned int cpu, use;

	for_each_possible_cpu(cpu) {
		for (use = 0; use < KBR_SPARE_USES; use++) {
			spare = per_cpu_ptr(&kbr_spares[use], cpu);
			if (test_and_set_bit_lock(0, &spare->busy))
				continue;
			kbr_spare_resize(spare, 0);
			clear_bit_unlock(0, &spare->busy);
		}
	}
}

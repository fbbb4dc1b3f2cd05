/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's memory is a file in the host's memory, which a host without swap cannot reclaim. */
#ifndef KBROKER_SERVE_MEMORY_H
#define KBROKER_SERVE_MEMORY_H

#include "kbroker-serve/plan.h"

/* QEMU keeps this much translated code, which is enough for a boot. */
#define KS_TRANSLATIONS_MIB 128

/**
 * ks_memory_fit() - warn if the memory of @plan exceeds the limit of this process's cgroup
 * @plan: the plan; its memory is lowered first, unless --memory has set it
 * @least: the minimum of that memory
 */
void ks_memory_fit(struct ks_plan *plan, int64_t least);

#endif /* KBROKER_SERVE_MEMORY_H */

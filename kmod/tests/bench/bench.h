/* SPDX-License-Identifier: GPL-2.0-only */
/* What the parts of kbroker_bench.ko have in common; see bench.c. */
#ifndef _KBR_TESTS_BENCH_BENCH_H
#define _KBR_TESTS_BENCH_BENCH_H

#include <linux/types.h>

#include "storage/log.h"

/** kbr_bench_median() - of @n times, which get sorted */
u64 kbr_bench_median(u64 *ns, unsigned int n);

/**
 * struct kbr_bench_log - a log to measure
 * @log: it, while a round runs
 * @env: what it needs of a broker
 * @config: its settings
 * @dir: the directory that it is in
 * @buf: 2 MiB
 * @now_ms: the clock
 */
struct kbr_bench_log {
	struct kbr_log log;
	struct kbr_log_env *env;
	struct kbr_log_config *config;
	struct kbr_dir *dir;
	void *buf;
	s64 now_ms;
};

/** kbr_bench_clean() - measure compaction, and log a JSON object for each size of values; 0 or an errno */
int kbr_bench_clean(struct kbr_bench_log *b);

#endif /* _KBR_TESTS_BENCH_BENCH_H */

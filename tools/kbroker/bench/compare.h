/* SPDX-License-Identifier: GPL-2.0-only */
/* "kbroker bench compare": the same loads on several targets in turn. */
#ifndef KBROKER_TOOL_BENCH_COMPARE_H
#define KBROKER_TOOL_BENCH_COMPARE_H

#include "kbroker.h"

extern const struct kb_opt kb_bench_compare_opts[];
int kb_bench_compare(int argc, char **argv);

/* Returns @size printable bytes that depend only on @seed. The caller frees them. */
char *kb_bench_text(uint64_t seed, size_t size);

#endif /* KBROKER_TOOL_BENCH_COMPARE_H */

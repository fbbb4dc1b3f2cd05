/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The records that the benchmarks produce. */
#ifndef KBROKER_TOOL_BENCH_PAYLOAD_H
#define KBROKER_TOOL_BENCH_PAYLOAD_H

#include <kbroker/kbroker.h>

#include "bench/target.h"

#define KB_BENCH_KEY_BYTES 16

/**
 * struct kb_payload - a finished batch
 * @memory: holds it, until kbroker_batch_free()
 * @bytes: its bytes
 * @len: how many
 * @records: number of its records
 */
struct kb_payload {
	struct kbroker_batch *memory;
	const void *bytes;
	size_t len;
	uint32_t records;
};

/* Returns @size printable bytes that depend only on @seed. The caller frees them. */
char *kb_bench_text(uint64_t seed, size_t size);
/** kb_payload_make() - make a batch of @load that is full, or has @most records */
struct kb_payload kb_payload_make(const struct kb_load *load, uint32_t most);

#endif /* KBROKER_TOOL_BENCH_PAYLOAD_H */

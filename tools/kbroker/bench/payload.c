// SPDX-License-Identifier: GPL-2.0-or-later
/* Records for benchmarks; see payload.h. */
#include <stdlib.h>
#include <sys/param.h>

#include "bench/payload.h"

/* The most that a batch of one record adds to its key and value */
#define FRAMING		100

/* xorshift64* */
char *kb_bench_text(uint64_t seed, size_t size)
{
	static const char digits[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	uint64_t x = seed * 0x9e3779b97f4a7c15u + 1;
	char *text = kb_alloc(size);
	size_t i;

	for (i = 0; i < size; i++) {
		x ^= x >> 12;
		x ^= x << 25;
		x ^= x >> 27;
		text[i] = digits[(x * 0x2545f4914f6cdd1du) >> 58];
	}
	return text;
}

struct kb_payload kb_payload_make(const struct kb_load *load, uint32_t most)
{
	size_t size = (size_t)load->value_bytes + (load->keyed ? KB_BENCH_KEY_BYTES : 0);
	size_t bytes = MIN((uint64_t)load->batch_bytes, (uint64_t)most * (size + FRAMING));
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	size_t room = MAX(bytes, size + FRAMING);
	char *text = kb_bench_text(1, room + size);
	struct kb_payload made = { 0 };

	if (kbroker_batch_new(&made.memory, room, KBROKER_CODEC_NONE, KBROKER_LEVEL_DEFAULT))
		abort();
	message.value_len = (size_t)load->value_bytes;
	message.key_len = size - message.value_len;
	message.timestamp = kb_now_ms();
	do {
		message.value = text + made.records * size;
		if (load->keyed)
			message.key = text + made.records * size + message.value_len;
	} while (!kbroker_batch_add(made.memory, &message) && ++made.records < most &&
		 kbroker_batch_length(made.memory) + size < bytes);
	free(text);
	if (kbroker_batch_finish(made.memory, &made.bytes, &made.len))
		abort();
	return made;
}

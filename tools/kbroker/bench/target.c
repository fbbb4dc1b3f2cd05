// SPDX-License-Identifier: GPL-2.0-or-later
/* Functions for all kinds of targets; see target.h. */
#include <inttypes.h>
#include <stdarg.h>

#include "bench/target.h"
#include "codec/batch.h"

int kb_client_fail(struct kb_client *client, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(client->failure, sizeof(client->failure), fmt, ap);
	va_end(ap);
	return -1;
}

void kb_client_count(struct kb_client *client, const uint8_t *batches, size_t len)
{
	struct kbr_batch batch;

	for (; !kbr_batch_decode(&batch, batches, len) && batch.size <= len;
	     batches += batch.size, len -= batch.size) {
		client->records += (uint32_t)batch.records_count;
		client->offset = kbr_batch_last_offset(&batch) + 1;
	}
}

int kb_target_check_topic(const struct kb_target *target, const struct kb_load *load,
			  int64_t partitions, int64_t replicas)
{
	if (partitions == load->partitions && replicas == load->replicas)
		return KB_OK;
	return kb_fail(0, "give these options to add records to it, or name another topic",
		       "%s: topic %s exists with --partitions %" PRId64
		       " --replication-factor %" PRId64,
		       target->name, load->topic, partitions, replicas);
}

uint64_t kb_load_records_in(const struct kb_load *load, int64_t bytes)
{
	return (uint64_t)((double)bytes * load->batch_records / (double)load->batch_len) ?: 1;
}

void kb_load_mark(const struct kb_load *load, const char *word)
{
	if (load->marks)
		fprintf(stderr, "%s\n", word);
}

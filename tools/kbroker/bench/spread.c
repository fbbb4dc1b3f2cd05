// SPDX-License-Identifier: GPL-2.0-or-later
/* Requests over many partitions; see spread.h. Their cost does not depend on idle partitions. */
#include <inttypes.h>
#include <stdlib.h>

#include "bench/spread.h"
#include "codec/batch.h"

/* These are the defaults of Kafka's consumer. */
#define FETCH_WAIT_MS	500
#define FETCH_BYTES	(50 << 20)
#define FINAL_EPOCH	(-1)

/**
 * struct kb_spread_place - the state of a partition
 * @offset: where the next Fetch reads
 * @records: its share of the Produce request that is being built
 */
struct kb_spread_place {
	int64_t offset;
	uint32_t records;
};

void kb_spread_init(struct kb_spread *s, const struct kb_target *target, const struct kb_load *load,
		    const struct kb_leader *leader)
{
	const struct kb_leaders *leaders = target->data;
	size_t all = (size_t)load->partitions, i;

	*s = (struct kb_spread){ target, load, *leader };
	s->partitions = kb_alloc(all * sizeof(*s->partitions));
	s->places = kb_alloc(all * sizeof(*s->places));
	s->chosen = kb_alloc(all * sizeof(*s->chosen));
	s->moved = kb_alloc(all * sizeof(*s->moved));
	for (i = 0; i < all; i++) {
		s->places[i].offset = leaders->of[i].end;
		if (leaders->of[i].id == leader->id)
			s->partitions[s->count++] = (int32_t)i;
	}
}

void kb_spread_free(struct kb_spread *s)
{
	size_t i;

	for (i = 0; i < KB_SPREAD_BATCHES; i++)
		kbroker_batch_free(s->batches[i].memory);
	free(s->partitions);
	free(s->places);
	free(s->chosen);
	free(s->moved);
}

static int refused(const struct kb_spread *s, const char *action, int16_t code)
{
	char text[32];

	return kb_fail(0, NULL, "%s: cannot %s: %s", s->target->name, action,
		       kb_kafka_error(code, text));
}

static void put_batch(struct kb_spread *s, struct kbr_wire_writer *w, uint32_t records)
{
	struct kb_payload *batch = &s->batches[records % KB_SPREAD_BATCHES];

	if (batch->records != records) {
		kbroker_batch_free(batch->memory);
		*batch = kb_payload_make(s->load, records);
	}
	kbr_put_bytes(w, batch->bytes, batch->len);
}

void kb_spread_produce(struct kb_spread *s, struct kbr_wire_writer *w, uint32_t records)
{
	int32_t count = 0, partition;

	while (records--) {
		partition = s->partitions[nrand48(s->random) % s->count];
		if (!s->places[partition].records++)
			s->chosen[count++] = partition;
	}
	kb_kafka_restart(w, KBR_API_PRODUCE, 7);
	kbr_put_string(w, NULL);
	kbr_put_s16(w, -1);
	kbr_put_s32(w, KB_KAFKA_TIMEOUT_MS);
	kbr_put_count(w, 1);
	kbr_put_string(w, s->load->topic);
	kbr_put_count(w, count);
	while (count--) {
		partition = s->chosen[count];
		kbr_put_s32(w, partition);
		put_batch(s, w, s->places[partition].records);
		s->places[partition].records = 0;
	}
	kb_kafka_end(w);
}

static void skip_s64(struct kbr_wire_reader *r, int64_t count)
{
	while (count-- > 0)
		kbr_get_s64(r);
}

int kb_spread_produced(const struct kb_spread *s, struct kbr_wire_reader *r)
{
	int16_t code;
	int32_t n;

	r->bad |= kbr_get_count(r) != 1;
	kbr_get_string(r);
	for (n = kbr_get_count(r); n > 0; n--) {
		kbr_get_s32(r);
		code = kbr_get_s16(r);
		if (code)
			return refused(s, "produce", code);
		/* The offset, the time and the log's start follow. */
		skip_s64(r, 3);
	}
	return r->bad ? kb_leaders_malformed(s->target) : KB_OK;
}

static void put_fetch(const struct kb_spread *s, struct kbr_wire_writer *w,
		      const int32_t *partitions, int32_t count)
{
	kb_kafka_restart(w, KBR_API_FETCH, 10);
	kbr_put_s32(w, -1);
	kbr_put_s32(w, s->epoch == FINAL_EPOCH ? 0 : FETCH_WAIT_MS);
	kbr_put_s32(w, 1);
	kbr_put_s32(w, FETCH_BYTES);
	kbr_put_s8(w, 0);
	kbr_put_s32(w, s->session);
	kbr_put_s32(w, s->epoch);
	kbr_put_count(w, !!count);
	if (count) {
		kbr_put_string(w, s->load->topic);
		kbr_put_count(w, count);
	}
	for (; count--; partitions++) {
		kbr_put_s32(w, *partitions);
		kbr_put_s32(w, -1);
		kbr_put_s64(w, s->places[*partitions].offset);
		kbr_put_s64(w, -1);
		kbr_put_s32(w, KB_BENCH_READ_BYTES);
	}
	kbr_put_count(w, 0);
	kb_kafka_end(w);
}

/* As long as the broker grants no session, each request names all partitions. */
void kb_spread_fetch(struct kb_spread *s, struct kbr_wire_writer *w)
{
	if (s->session)
		put_fetch(s, w, s->moved, s->moved_count);
	else
		put_fetch(s, w, s->partitions, s->count);
	s->moved_count = 0;
}

static int take_partition(struct kb_spread *s, struct kbr_wire_reader *r, uint64_t *records)
{
	int32_t partition = kbr_get_s32(r);
	int16_t code = kbr_get_s16(r);
	struct kbr_batch batch;
	struct kbr_str data;
	int64_t *offset;

	if (code)
		return refused(s, "consume", code);
	/* Three offsets follow, and the aborted transactions. */
	skip_s64(r, 3);
	skip_s64(r, 2 * (int64_t)kbr_get_nullable_count(r));
	data = kbr_get_nullable_bytes(r);
	if (r->bad || partition < 0 || partition >= s->load->partitions ||
	    s->moved_count == s->count)
		return kb_leaders_malformed(s->target);
	if (data.len <= 0)
		return KB_OK;
	s->moved[s->moved_count++] = partition;
	offset = &s->places[partition].offset;
	while (!kbr_batch_decode(&batch, data.at, (size_t)data.len) &&
	       batch.size <= (uint32_t)data.len) {
		if (batch.base_offset != *offset)
			return kb_fail(0, NULL,
				       "%s: partition %d has sent offset %" PRId64 " for %" PRId64,
				       s->target->name, partition, (int64_t)batch.base_offset,
				       *offset);
		*offset = kbr_batch_last_offset(&batch) + 1;
		*records += (uint32_t)batch.records_count;
		data.at += batch.size;
		data.len -= (int32_t)batch.size;
	}
	return KB_OK;
}

int kb_spread_fetched(struct kb_spread *s, struct kbr_wire_reader *r, uint64_t *records)
{
	int32_t topics, n;
	int16_t code;

	kbr_get_s32(r);
	code = kbr_get_s16(r);
	if (code)
		return refused(s, "consume", code);
	s->session = kbr_get_s32(r);
	s->epoch = s->session ? s->epoch + 1 : 0;
	for (topics = kbr_get_count(r); topics > 0; topics--) {
		kbr_get_string(r);
		for (n = kbr_get_count(r); n > 0; n--)
			if (take_partition(s, r, records))
				return KB_REFUSED;
	}
	return r->bad ? kb_leaders_malformed(s->target) : KB_OK;
}

int kb_spread_leave(struct kb_spread *s)
{
	struct kbr_wire_writer w = { 0 };
	struct kbr_wire_reader r;
	uint8_t *reply;
	int ret;

	if (!s->session)
		return KB_OK;
	s->epoch = FINAL_EPOCH;
	put_fetch(s, &w, NULL, 0);
	ret = kb_kafka_ask(&s->leader.address, &w, &reply, &r);
	free(reply);
	return ret;
}

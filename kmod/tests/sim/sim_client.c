// SPDX-License-Identifier: GPL-2.0-only
/*
 * The producers of a simulated cluster; see sim.h. Some send each record once; one for each
 * partition is idempotent, and retries until the record is acknowledged.
 */
#include "broker/partition_write.h"
#include "codec/crc32c.h"
#include "codec/record.h"
#include "tests/sim/sim_queue.h"

/* Is there room for more at @node, in what is known of partition @p? */
static bool sim_has_room(const struct sim *s, const struct sim_node *node, unsigned int p)
{
	return sim_opened(node, p) &&
	       kbr_log_end(&node->replica[p].part->log) <= SIM_RECORDS_MAX - 8 &&
	       s->values <= SIM_VALUES_MAX - 8;
}

size_t sim_make_batch(struct sim *s, u32 home, void *buf, size_t size, unsigned int count)
{
	/* clients' clocks are not ours */
	s64 wrong = sim_below(s, 8) ? 0 : sim_below(s, 2000) - 1000LL;
	struct kbr_batch_builder bld;
	u8 value[64] = {};
	struct kbr_record rec = { .timestamp = s->now + wrong, .value = value };

	kbr_batch_builder_init(&bld, buf, size);
	while (count--) {
		s->home[++s->values] = home;
		memcpy(value, &s->values, sizeof(s->values));
		rec.value = value;
		rec.value_len = 4 + sim_below(s, sizeof(value) - 4);
		if (sim_is_compacted(s, home % SIM_PARTS))
			sim_clean_key(s, &rec);
		if (s->queues)
			sim_jobs_dress(s, &rec);
		KUNIT_ASSERT_EQ(s->test, kbr_batch_builder_add(&bld, &rec), 0);
	}
	return kbr_batch_builder_finish(&bld);
}

struct sim_pending sim_wait_for(const struct sim *s, unsigned int i, unsigned int p,
				const struct kbr_produce *produced)
{
	return (struct sim_pending) {
		.at = i,
		.part = p,
		.nth = s->node[i].replica[p].nth,
		.life = s->node[i].life,
		.base = produced->base_offset,
		.last = produced->last_offset,
		.failures = produced->failures,
	};
}

void sim_produce(struct sim *s, unsigned int i, unsigned int p, int acks)
{
	struct kbr_produce produce = { .buf = s->buf, .acks = acks, .nowait = true };
	struct sim_node *node = &s->node[i];
	unsigned int count;
	int err;

	if (!sim_has_room(s, node, p) || s->waiting == SIM_PENDING_MAX)
		return;
	count = 1 + sim_below(s, SIM_BATCH_RECORDS);
	if (s->queues && sim_leads(node, p))
		count += sim_jobs_burst(s, node->replica[p].part);
	/* a node that is late may still take records for a topic that is deleted */
	produce.len = sim_make_batch(s, sim_home(node->replica[p].nth, p), s->buf, SIM_BUF, count);
	err = kbr_partition_produce(node->replica[p].part, &produce);
	sim_trace(s, "produce", sim_at(i, p), err, err ? 0 : produce.base_offset);
	if (err || acks != KBR_ACKS_ALL)
		return;
	s->pending[s->waiting] = sim_wait_for(s, i, p, &produce);
	s->pending[s->waiting++].hash = kbr_crc32c(0, s->buf, produce.len);
}

/* A batch for the producer that tries again. */
static void sim_persistent_new(struct sim *s, struct sim_persistent *pers, u32 home)
{
	struct kbr_batch batch;

	pers->sequence += pers->count;
	pers->count = 1 + sim_below(s, SIM_BATCH_RECORDS);
	pers->first = s->values + 1;
	pers->len = sim_make_batch(s, home, pers->batch, sizeof(pers->batch), pers->count);
	KUNIT_ASSERT_EQ(s->test, kbr_batch_decode(&batch, pers->batch, pers->len), 0);
	batch.producer_id = 7;
	batch.producer_epoch = 0;
	batch.base_sequence = pers->sequence;
	kbr_batch_encode_header(&batch, pers->batch);
	kbr_batch_seal(pers->batch, pers->len);
}

void sim_persist(struct sim *s, unsigned int i, unsigned int p)
{
	struct kbr_produce produce = { .buf = s->buf, .acks = KBR_ACKS_ALL, .nowait = true };
	struct sim_persistent *pers = &s->part[p].persistent;
	struct sim_node *node = &s->node[i];
	struct kbr_partition *part = node->replica[p].part;
	int err;

	/* a client that knows of a leader epoch asks no leader of an older one */
	if (pers->waits || !sim_has_room(s, node, p) || !sim_is_current(s, i, p) ||
	    kbr_partition_leader_epoch(part) < pers->leader_epoch)
		return;
	if (!pers->len)
		sim_persistent_new(s, pers, sim_home(node->replica[p].nth, p));
	produce.len = pers->len;
	memcpy(s->buf, pers->batch, pers->len);
	err = kbr_partition_produce(part, &produce);
	sim_trace(s, "persist", sim_at(i, p), err, err ? pers->first : produce.base_offset);
	sim_expect(s, err != -EILSEQ && err != -EKEYEXPIRED, "a producer's records are not known any more",
		   sim_at(i, p), err, pers->sequence);
	if (err)
		return;
	pers->waits = true;
	pers->leader_epoch = kbr_partition_leader_epoch(part);
	pers->sent = sim_wait_for(s, i, p, &produce);
}

int sim_fate(struct sim *s, const struct sim_pending *p)
{
	struct sim_node *node = &s->node[p->at];

	return !node->up || node->life != p->life || node->replica[p->part].nth != p->nth ?
	       -ENOTCONN :
	       kbr_partition_acked(node->replica[p->part].part, p->last, p->failures);
}

static void sim_poll_persistent(struct sim *s, struct sim_part *part)
{
	struct sim_persistent *pers = &part->persistent;
	unsigned int n;
	int fate;

	fate = pers->waits ? sim_fate(s, &pers->sent) : 0;
	if (!fate)
		return;
	pers->waits = false;
	if (fate < 0)
		return;
	sim_trace(s, "promised", sim_at(pers->sent.at, pers->sent.part), pers->sent.base,
		  pers->first);
	sim_expect(s, pers->sent.last - pers->sent.base + 1 == pers->count,
		   "a batch was acknowledged for another one", pers->sent.base, pers->sent.last,
		   pers->count);
	for (n = 0; n < pers->count; n++)
		part->promised[pers->first + n] = pers->sent.base + n + 1;
	s->acks += pers->count;
	pers->len = 0;
}

void sim_poll(struct sim *s)
{
	unsigned int n = 0, p;
	int fate;

	for (p = 0; p < SIM_PARTS; p++)
		sim_poll_persistent(s, &s->part[p]);
	while (n < s->waiting) {
		struct sim_pending *pending = &s->pending[n];

		fate = sim_fate(s, pending);
		if (!fate) {
			n++;
			continue;
		}
		if (fate > 0 && pending->nth == s->part[pending->part].nth) {
			sim_trace(s, "acked", sim_at(pending->at, pending->part), pending->base,
				  pending->last);
			if (!sim_is_compacted(s, pending->part))
				sim_saw(s, pending->part, pending->base, pending->last,
					pending->hash, true);
		}
		*pending = s->pending[--s->waiting];
	}
}

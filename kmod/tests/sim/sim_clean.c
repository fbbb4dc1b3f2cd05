// SPDX-License-Identifier: GPL-2.0-only
/*
 * Compaction in a simulated cluster, of the last partition; see sim.h. Brokers are away while
 * others compact their logs and tombstones expire. In the end all replicas have the newest record
 * of each key, and no key that was deleted.
 */

#include "broker/partition_read.h"
#include "broker/replica_clean.h"
#include "codec/crc32c.h"
#include "tests/sim/sim.h"

/* One event of so many */
#define SIM_CLEAN_EVENTS	4

static u32 sim_clean_below(struct sim *s, u32 n)
{
	return prandom_u32_state(&s->clean_rnd) % n;
}

void sim_clean_begin(struct sim *s)
{
	sim_seed_state(&s->clean_rnd, s->seed ^ 0x636c65616eULL);
}

void sim_clean_key(struct sim *s, struct kbr_record *rec)
{
	/* some often, others rarely: then the newest record may have been compacted long ago */
	s->key = sim_clean_below(s, sim_clean_below(s, 2) ? SIM_KEYS : 4);
	rec->key = &s->key;
	rec->key_len = 1;
	if (sim_clean_below(s, 3))
		return;
	rec->value = NULL;
	rec->value_len = 0;
}

/* ---- events ---- */

/* What the planted bugs undo: the offsets that other replicas have reported. */
static void sim_clean_spoil(struct sim *s, struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	unsigned int n;

	if (s->bug != SIM_BUG_TOMBSTONES && s->bug != SIM_BUG_UNHEARD)
		return;
	spin_lock(&reps->lock);
	for (n = 0; n < reps->followers; n++)
		if (s->bug == SIM_BUG_TOMBSTONES || reps->progress[n].broker_epoch < 0)
			reps->progress[n].cleaned = S64_MAX;
	if (s->bug == SIM_BUG_TOMBSTONES)
		reps->cleaned = S64_MAX;
	spin_unlock(&reps->lock);
}

bool sim_clean_node(struct sim *s, unsigned int i, unsigned int p)
{
	struct sim_node *node = &s->node[i];
	struct sim_replica *rep = &node->replica[p];
	s64 before = kbr_log_cleaned(&rep->part->log), now;

	sim_clean_spoil(s, rep->part);
	WRITE_ONCE(node->broker->config.cleaner_enable, true);
	mod_delayed_work(node->broker->work_wq, &node->broker->cleaner, 0);
	flush_delayed_work(&node->broker->cleaner);
	cancel_delayed_work_sync(&node->broker->cleaner);
	WRITE_ONCE(node->broker->config.cleaner_enable, false);
	now = kbr_log_cleaned(&rep->part->log);
	sim_trace(s, "compact", sim_at(i, p), now, kbr_replica_tombstones_below(rep->part));
	return now > before;
}

/* Somebody writes to the leader: without many records there is nothing to compact. */
static void sim_clean_write(struct sim *s)
{
	unsigned int i;

	for (i = 0; i < SIM_NODES; i++)
		if (sim_leads(&s->node[i], SIM_PARTS - 1))
			return sim_produce(s, i, SIM_PARTS - 1, KBR_ACKS_ALL);
}

bool sim_clean_misses(const struct sim *s, unsigned int i)
{
	unsigned int j;

	for (j = 0; j < SIM_NODES && s->habits.compact; j++)
		if (j != i && !s->node[j].up)
			return true;
	return false;
}

bool sim_clean_stays(struct sim *s, unsigned int i)
{
	bool others = sim_clean_misses(s, i);

	if (!s->habits.compact)
		return false;
	/* with two of them away nothing is committed; one that has announced its stop goes */
	if (s->node[i].up)
		return others && !kbd_broker_find(&s->brokers, i + 1)->stopping;
	return !others && sim_clean_below(s, 16);
}

void sim_clean_event(struct sim *s, unsigned int busy)
{
	unsigned int i;

	if (!s->habits.compact)
		return;
	if (!sim_clean_below(s, 3))
		sim_clean_write(s);
	if (sim_clean_below(s, SIM_CLEAN_EVENTS))
		return;
	i = sim_clean_below(s, SIM_NODES);
	if (i == busy || !sim_opened(&s->node[i], SIM_PARTS - 1))
		return;
	/* it notes how much is on the disk, which is what may be compacted */
	sim_node_upkeep(s, i);
	if (sim_opened(&s->node[i], SIM_PARTS - 1))
		s->cleaned += sim_clean_node(s, i, SIM_PARTS - 1);
}

/* ---- checks ---- */

static u32 sim_clean_hash(const struct kbr_record *rec)
{
	u32 hash = kbr_crc32c(rec->value ? 1 : 2, rec->key, rec->key_len);

	return rec->value ? kbr_crc32c(hash, rec->value, rec->value_len) : hash;
}

static void sim_clean_note(struct sim *s, unsigned int p, const struct kbr_record *rec)
{
	struct sim_record *known;

	if (!sim_expect(s, rec->key_len == 1 && *rec->key < SIM_KEYS, "a record of a compacted topic lacks its key", p,
			rec->offset, rec->key_len) || rec->offset >= SIM_RECORDS_MAX)
		return;
	sim_saw(s, p, rec->offset, rec->offset, sim_clean_hash(rec), false);
	known = &s->part[p].record[rec->offset];
	known->timestamp = rec->timestamp;
	known->key = *rec->key;
	known->dead = !rec->value;
}

void sim_clean_saw(struct sim *s, unsigned int p, size_t len, s64 next)
{
	struct kbr_record_iter it;
	struct kbr_batch batch;
	struct kbr_record rec;
	size_t at = 0;
	int err, ret;

	while (at < len && !s->what) {
		err = kbr_batch_decode(&batch, s->buf + at, len - at) ?:
		      kbr_batch_check_crc(s->buf + at, batch.size);
		if (!sim_expect(s, !err, "a reader sees damage", p, err, next))
			return;
		sim_expect(s, (!at || batch.base_offset >= next) && kbr_batch_last_offset(&batch) >= next,
			   "a reader is given earlier records again", p, next, batch.base_offset);
		kbr_record_iter_init(&it, &batch, s->buf + at + KBR_BATCH_HEADER_LEN,
				     batch.size - KBR_BATCH_HEADER_LEN);
		while ((ret = kbr_record_next(&it, &rec)) > 0)
			sim_clean_note(s, p, &rec);
		sim_expect(s, !ret, "a reader sees a damaged record", p, ret, next);
		next = kbr_batch_last_offset(&batch) + 1;
		at += batch.size;
	}
}

/* The newest record of @key that is known of @p, of those from @start on; -1 none */
static s64 sim_clean_newest(const struct sim *s, unsigned int p, u8 key, s64 start)
{
	s64 offset;

	for (offset = SIM_RECORDS_MAX - 1; offset >= start; offset--)
		if (s->part[p].record[offset].hash && s->part[p].record[offset].key == key)
			return offset;
	return -1;
}

void sim_clean_check(struct sim *s, unsigned int i, unsigned int p)
{
	struct kbr_partition *part = s->node[i].replica[p].part;
	s64 start = kbr_log_start(&part->log), end = kbr_log_end(&part->log), wanted;
	struct kbr_log_pos pos = { .offset = start };
	struct kbr_partition_bounds bounds;
	struct kbr_log_slice slice;
	struct kbr_record_iter it;
	struct kbr_batch batch;
	struct kbr_record rec;
	s64 newest[SIM_KEYS];
	unsigned int n;

	memset(newest, -1, sizeof(newest));
	while (pos.offset < end && !s->what && kbr_partition_map(part, &pos, 1, &slice, &bounds) == 1) {
		kbr_file_read(slice.file, s->buf, slice.len, slice.pos);
		pos = (struct kbr_log_pos) { .offset = slice.next };
		kbr_log_unmap(&slice);
		if (!sim_expect(s, !kbr_batch_decode(&batch, s->buf, slice.len), "damage in the end",
				p, slice.len, 0))
			return;
		kbr_record_iter_init(&it, &batch, s->buf + KBR_BATCH_HEADER_LEN,
				     batch.size - KBR_BATCH_HEADER_LEN);
		while (kbr_record_next(&it, &rec) > 0)
			if (rec.offset >= start)
				newest[*rec.key] = rec.offset;
	}
	for (n = 0; n < SIM_KEYS; n++) {
		wanted = sim_clean_newest(s, p, n, start);
		if (wanted >= 0 && s->part[p].record[wanted].dead)
			sim_expect(s, newest[n] < 0 || newest[n] == wanted, "a deleted key came back",
				   sim_at(i, p), newest[n], wanted);
		else
			sim_expect(s, newest[n] == wanted, "the newest record of a key is gone",
				   sim_at(i, p), newest[n], wanted);
	}
}

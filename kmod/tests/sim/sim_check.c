// SPDX-License-Identifier: GPL-2.0-only
/* The checks of a simulated cluster, after each event and at the end; see sim_kunit.c. */
#include <linux/bitmap.h>
#include <linux/uio.h>

#include "broker/partition_read.h"
#include "codec/crc32c.h"
#include "codec/record.h"
#include "tests/sim/sim_queue.h"

void sim_saw(struct sim *s, unsigned int p, s64 base, s64 last, u32 hash, bool acked)
{
	struct sim_record *rec;
	s64 offset;

	for (offset = base; offset <= last && offset < SIM_RECORDS_MAX; offset++) {
		rec = &s->part[p].record[offset];
		sim_expect(s, !rec->hash || rec->hash == hash,
			   rec->acked ? "an acknowledged record is another one now" :
					"a record that was seen is another one now",
			   offset, rec->hash, hash);
		rec->hash = hash;
		if (acked && !rec->acked)
			s->acks++;
		rec->acked |= acked;
	}
}

/* ---- readers ---- */

void sim_look_at(struct sim *s, unsigned int p, size_t len, s64 next)
{
	struct kbr_batch batch;
	size_t at = 0;
	s64 offset;
	int err;

	while (at < len && !s->what) {
		err = kbr_batch_decode(&batch, s->buf + at, len - at) ?:
		      kbr_batch_check_crc(s->buf + at, batch.size);
		if (!sim_expect(s, !err, "a reader sees damage", p, err, next))
			return;
		/* the first may begin earlier */
		sim_expect(s, (at ? batch.base_offset == next : batch.base_offset <= next) &&
			   kbr_batch_last_offset(&batch) >= next, "a reader is given other records than the next",
			   p, next, batch.base_offset);
		next = kbr_batch_last_offset(&batch) + 1;
		sim_saw(s, p, batch.base_offset, next - 1, kbr_crc32c(0, s->buf + at, batch.size),
			false);
		for (offset = batch.base_offset; offset < min_t(s64, next, SIM_RECORDS_MAX); offset++)
			s->part[p].record[offset].timestamp = batch.max_timestamp;
		at += batch.size;
	}
}

/* One read() of a device of @p that stands at @pos; false: there is nothing more. */
static bool sim_read(struct sim *s, unsigned int p, struct kbr_partition *part,
		     struct kbr_log_pos *pos)
{
	s64 start = kbr_log_start(&part->log), before;
	struct iov_iter to;
	struct kvec vec = { s->buf, SIM_BUF };
	size_t room;
	ssize_t ret;

	/* what was deleted is passed over */
	if (pos->offset < start)
		*pos = (struct kbr_log_pos) { .offset = start };
	before = pos->offset;
	iov_iter_kvec(&to, ITER_DEST, &vec, 1, vec.iov_len);
	ret = kbr_partition_read(part, pos, &to, &room);
	sim_expect(s, pos->offset >= before, "an open's position moves back", p, before,
		   pos->offset);
	/* The reader waits for a repair. */
	if (ret == -ETXTBSY && pos->offset >= kbr_log_held_from(&part->log))
		return false;
	if (!sim_expect(s, ret >= 0, "a reader can't read", p, ret, before) || !ret)
		return false;
	if (sim_is_compacted(s, p))
		sim_clean_saw(s, p, ret, before);
	else
		sim_look_at(s, p, ret, before);
	return true;
}

/* ---- after each event ---- */

/* What is gone was to be deleted: somebody said so, or its time was over. */
static void sim_check_start(struct sim *s, unsigned int p, s64 start)
{
	const struct sim_habits *habits = &s->habits;
	struct sim_part *part = &s->part[p];

	for (; part->start < start; part->start++) {
		s64 age = s->now - part->record[part->start].timestamp;

		sim_expect(s, part->start < part->asked || habits->retention_bytes >= 0 ||
			   (habits->retention_ms >= 0 && age > habits->retention_ms),
			   "a record is deleted that nobody wanted to go", p, part->start, age);
	}
}

static void sim_check_leader(struct sim *s, unsigned int i, unsigned int p)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state state;
	s32 *leader;

	if (!kbr_replica_get(s->node[i].replica[p].part, &state, &role) ||
	    role != KBROKER_REPLICA_ROLE_LEADER || state.leader_epoch >= SIM_EPOCHS_MAX)
		return;
	leader = &s->part[p].leader[state.leader_epoch];
	if (*leader < 0)
		*leader = i;
	sim_expect(s, *leader == (s32)i, "two leaders in one epoch", sim_at(i, p), *leader,
		   state.leader_epoch);
}

static void sim_check_replica(struct sim *s, unsigned int i, unsigned int p)
{
	struct sim_replica *rep = &s->node[i].replica[p];
	s64 hw, start;

	if (!sim_opened(&s->node[i], p) || !kbr_partition_serves(rep->part))
		return;
	hw = kbr_partition_hw(rep->part);
	start = kbr_log_start(&rep->part->log);
	if (rep->recopied != rep->part->replicas->recopied)
		rep->hw = 0;
	rep->recopied = rep->part->replicas->recopied;
	sim_expect(s, hw >= rep->hw || rep->hw <= rep->gap, "a high watermark moved back", sim_at(i, p), rep->hw, hw);
	sim_expect(s, hw >= start, "what is not committed is deleted", sim_at(i, p), start, hw);
	rep->hw = hw;
	/* it still has a topic that is deleted */
	if (!sim_is_current(s, i, p))
		return;
	sim_check_leader(s, i, p);
	/* Its records are checked by what the coordinators make of them. */
	if (p >= SIM_PARTS)
		return;
	if (start != rep->gap)
		sim_check_start(s, p, start);
	/* one that is ahead of this log waits, as it does at a follower that has lost something */
	while (rep->open.offset != hw && !s->what && sim_read(s, p, rep->part, &rep->open))
		;
	if (s->txns)
		sim_reader_read(s, i, p);
}

void sim_check(struct sim *s)
{
	unsigned int i, p;

	sim_poll(s);
	for (i = 0; i < SIM_NODES; i++)
		for (p = 0; p < s->logs; p++)
			sim_check_replica(s, i, p);
}

/* ---- in the end ---- */

/* All of the log of @p at @i from the beginning, and all that is known is there. */
static void sim_check_whole(struct sim *s, unsigned int i, unsigned int p)
{
	struct kbr_partition *part = s->node[i].replica[p].part;
	s64 end = kbr_log_end(&part->log), offset;
	struct kbr_log_pos pos = { .offset = 0 };

	while (pos.offset < end && !s->what && sim_read(s, p, part, &pos))
		;
	sim_expect(s, pos.offset == end, "a reader does not come to the end", sim_at(i, p),
		   pos.offset, end);
	for (offset = 0; offset < SIM_RECORDS_MAX; offset++)
		if (s->part[p].record[offset].hash)
			sim_expect(s, offset < end, s->part[p].record[offset].acked ?
				   "an acknowledged record is gone" : "a record that was seen is gone",
				   sim_at(i, p), offset, end);
	if (sim_is_compacted(s, p))
		sim_clean_check(s, i, p);
}

void sim_check_logs(struct sim *s)
{
	unsigned int i, p;

	for (i = 0; i < SIM_NODES; i++)
		for (p = 0; p < SIM_PARTS; p++)
			if (sim_opened(&s->node[i], p) && !s->what)
				sim_check_whole(s, i, p);
}

/* The records of the batch in sim.buf: no value that is in @there already, and each where it was promised */
static void sim_check_values(struct sim *s, unsigned int p, size_t len, unsigned long *there)
{
	const s64 *promised = s->part[p].promised;
	struct kbr_record_iter it;
	struct kbr_batch batch;
	struct kbr_record rec;
	u32 value;

	if (!sim_expect(s, !kbr_batch_decode(&batch, s->buf, len), "damage in the end", p, len, 0) ||
	    batch.attributes & KBR_BATCH_CONTROL)
		return;
	kbr_record_iter_init(&it, &batch, s->buf + KBR_BATCH_HEADER_LEN,
			     batch.size - KBR_BATCH_HEADER_LEN);
	while (kbr_record_next(&it, &rec) > 0) {
		memcpy(&value, rec.value, sizeof(value));
		if (!sim_expect(s, value && value <= s->values && !test_bit(value, there),
				"a record is there twice, or was never written", p, rec.offset, value))
			return;
		sim_expect(s, s->home[value] == sim_home(s->part[p].nth, p),
			   "a record of a deleted topic is there", sim_at(s->part[p].nth, p),
			   rec.offset, value);
		set_bit(value, there);
		sim_expect(s, !promised[value] || promised[value] == rec.offset + 1,
			   "a record is not where it was promised", value, rec.offset,
			   promised[value] - 1);
	}
}

/* Each record that was promised is there once, in one partition. */
static void sim_check_once(struct sim *s, unsigned int p, unsigned long *there)
{
	struct kbr_partition *part = s->node[s->part[p].decided.leader - 1].replica[p].part;
	s64 start = kbr_log_start(&part->log), end = kbr_log_end(&part->log);
	struct kbr_log_pos pos = { .offset = start };
	struct kbr_partition_bounds bounds;
	struct kbr_log_slice slice;
	u32 value;

	while (pos.offset < end && !s->what &&
	       kbr_partition_map(part, &pos, 1, &slice, &bounds) == 1) {
		kbr_file_read(slice.file, s->buf, slice.len, slice.pos);
		pos = (struct kbr_log_pos) { .offset = slice.next };
		sim_check_values(s, p, slice.len, there);
		kbr_log_unmap(&slice);
	}
	for (value = 0; value <= s->values; value++)
		if (s->part[p].promised[value] > start)
			sim_expect(s, test_bit(value, there), "a promised record is gone", p, value,
				   s->part[p].promised[value] - 1);
}

void sim_check_end(struct sim *s)
{
	unsigned long *there = bitmap_zalloc(SIM_VALUES_MAX, GFP_KERNEL);
	unsigned int i, p;

	KUNIT_ASSERT_NOT_NULL(s->test, there);
	sim_check_logs(s);
	for (i = 0; i < SIM_NODES && s->txns; i++)
		for (p = 0; p < SIM_PARTS; p++)
			if (sim_opened(&s->node[i], p) && !s->what)
				sim_reader_check_whole(s, i, p);
	for (p = 0; p < SIM_PARTS && !s->what; p++)
		if (!sim_is_compacted(s, p))
			sim_check_once(s, p, there);
	for (p = 0; p < SIM_PARTS && s->queues; p++)
		sim_jobs_check(s, p);
	bitmap_free(there);
}

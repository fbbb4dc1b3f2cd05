// SPDX-License-Identifier: GPL-2.0-only
/*
 * The readers of committed records in a simulated cluster, one at each replica; see sim_txn.h.
 * Whatever one of them finds out about a transaction must fit what all others have found in any
 * partition, and what the producer was told.
 */
#include <linux/mm.h>
#include <linux/uio.h>

#include "broker/partition_read.h"
#include "broker/partition_txn.h"
#include "tests/sim/sim_txn.h"

/* Stands for the value of a marker */
#define SIM_READER_MARKER	U32_MAX

void sim_reader_judge(struct sim *s, const struct sim_txn *txn)
{
	s64 n = txn - s->txns->txn;

	sim_expect(s, !txn->shown || !txn->aborted, "an aborted record is read", n, txn->writer, 0);
	sim_expect(s, !txn->shown || txn->asked, "a record is read that nobody has committed", n,
		   txn->writer, 0);
	sim_expect(s, !txn->hidden || !txn->committed, "a committed record is left out", n, txn->writer, 0);
	sim_expect(s, !txn->hidden || !txn->shown, "a transaction is half visible", n, txn->writer, 0);
}

void sim_reader_expect(struct sim *s, unsigned int p, s64 offset, u32 value)
{
	u32 *known;

	if (offset >= SIM_RECORDS_MAX)
		return;
	known = &s->part[p].record[offset].value;
	sim_expect(s, !*known || *known == value, "a record is not the one that was promised",
		   sim_at(offset, p), *known, value);
	*known = value;
}

static void sim_reader_take(struct sim *s, struct sim_reader *reader, u32 value, bool aborted)
{
	struct sim_txn *txn = value <= s->values ? s->txns->of[value] : NULL;

	if (!txn)
		return;
	txn->hidden |= aborted;
	txn->shown |= !aborted;
	sim_reader_judge(s, txn);
	if (aborted)
		return;
	sim_expect(s, value > reader->last[txn->writer], "a committed record comes twice, or out of order",
		   txn->writer, value, reader->last[txn->writer]);
	reader->last[txn->writer] = value;
}

static bool sim_reader_is_aborted(const struct kbr_batch *batch, const struct kbr_aborted_list *list)
{
	size_t n;

	for (n = 0; n < list->count; n++)
		if (list->txn[n].producer == batch->producer_id &&
		    list->txn[n].first <= kbr_batch_last_offset(batch) && batch->base_offset <= list->txn[n].last)
			return true;
	return false;
}

/* @len bytes of sound batches in sim.buf, of which those in @list are to be left out */
static void sim_reader_take_all(struct sim *s, struct sim_reader *reader, unsigned int p, size_t len,
				const struct kbr_aborted_list *list)
{
	struct kbr_record_iter it;
	struct kbr_batch batch;
	struct kbr_record rec;
	size_t at;
	u32 value;

	for (at = 0; at < len && !s->what; at += batch.size) {
		KUNIT_ASSERT_EQ(s->test, kbr_batch_decode(&batch, s->buf + at, len - at), 0);
		kbr_record_iter_init(&it, &batch, s->buf + at + KBR_BATCH_HEADER_LEN,
				     batch.size - KBR_BATCH_HEADER_LEN);
		while (kbr_record_next(&it, &rec) > 0) {
			value = SIM_READER_MARKER;
			if (!(batch.attributes & KBR_BATCH_CONTROL))
				memcpy(&value, rec.value, sizeof(value));
			sim_reader_expect(s, p, rec.offset, value);
			sim_reader_take(s, reader, value, sim_reader_is_aborted(&batch, list));
		}
	}
}

/* As a device reads: bytes in sim.buf, or an error */
static ssize_t sim_reader_copy(struct sim *s, struct kbr_partition *part, struct kbr_log_pos *pos,
			       struct kbr_log_committed *committed)
{
	struct kvec vec = { s->buf, SIM_BUF };
	struct iov_iter to;
	size_t room;

	iov_iter_kvec(&to, ITER_DEST, &vec, 1, vec.iov_len);
	return kbr_partition_read_committed(part, pos, &to, &room, committed);
}

/* The same as a Fetch does */
static ssize_t sim_reader_map(struct sim *s, struct kbr_partition *part, struct kbr_log_pos *pos,
			      struct kbr_aborted_list *list)
{
	struct kbr_partition_bounds bounds;
	struct kbr_log_slice slice;
	ssize_t ret;

	ret = kbr_partition_map_committed(part, pos, sim_below(s, 2) ? 1 : 2000, &slice, &bounds);
	if (ret != 1)
		return ret;
	ret = kbr_partition_aborted(part, pos->offset, &slice, list) ?:
	      kbr_file_read(slice.file, s->buf, slice.len, slice.pos);
	*pos = (struct kbr_log_pos) { .offset = slice.next };
	kbr_log_unmap(&slice);
	return ret;
}

void sim_reader_open(struct sim *s, unsigned int i, unsigned int p)
{
	s->txns->node[i].reader[p] = (struct sim_reader) {};
}

void sim_reader_read(struct sim *s, unsigned int i, unsigned int p)
{
	struct sim_reader *reader = &s->txns->node[i].reader[p];
	struct kbr_partition *part = s->node[i].replica[p].part;
	s64 start = kbr_log_start(&part->log), before;
	struct kbr_log_committed committed = {};
	ssize_t len;

	/* what was deleted is passed over */
	if (reader->pos.offset < start)
		reader->pos = (struct kbr_log_pos) { .offset = start };
	while (!s->what && reader->pos.offset < min(kbr_partition_hw(part), kbr_log_held_from(&part->log))) {
		before = reader->pos.offset;
		committed.aborted.count = 0;
		len = sim_below(s, 2) ? sim_reader_copy(s, part, &reader->pos, &committed) :
					sim_reader_map(s, part, &reader->pos, &committed.aborted);
		if (!sim_expect(s, len >= 0, "a reader of committed records can't read", sim_at(i, p), len,
				before) || !len)
			break;
		sim_trace(s, "read committed", sim_at(i, p), reader->pos.offset, committed.aborted.count);
		sim_look_at(s, p, len, before);
		sim_reader_take_all(s, reader, p, len, &committed.aborted);
	}
	kvfree(committed.aborted.txn);
}

void sim_reader_check_whole(struct sim *s, unsigned int i, unsigned int p)
{
	const struct kbr_log_pos *pos = &s->txns->node[i].reader[p].pos;
	s64 end = kbr_log_end(&s->node[i].replica[p].part->log);

	sim_reader_open(s, i, p);
	sim_reader_read(s, i, p);
	sim_expect(s, pos->offset == end, "a transaction stays open at a replica", sim_at(i, p), pos->offset,
		   end);
}

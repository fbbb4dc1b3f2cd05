// SPDX-License-Identifier: GPL-2.0-only
/*
 * Transactional ids: their records in both versions, and damage of every kind; which state
 * follows which; who may use an id after InitProducerId.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "codec/proto/txn_record.h"
#include "tap.h"
#include "unit.h"

#define COUNT(a)	(sizeof(a) / sizeof((a)[0]))

static struct kbr_str str(const char *text)
{
	return (struct kbr_str) { .at = text, .len = (s32)strlen(text) };
}

static void test_keys(void)
{
	static const u8 bytes[] = { 0, 0, 0, 2, 'i', 'd' };
	static const u8 empty[] = { 0, 0, 0, 0 }, other[] = { 0, 1, 0, 1, 'i' };
	struct kbr_str id = str("id");
	struct kbr_wire_writer w;
	size_t len;
	u8 *exact;

	kbr_wire_writer_init(&w, 100, false);
	kbr_txn_key_encode(&w, &id);
	expect_bytes(w.buf, w.len, bytes, sizeof(bytes));
	kbr_wire_writer_free(&w);
	expect_eq(kbr_txn_key_decode(&id, bytes, sizeof(bytes)), 0);
	expect_bytes(id.at, (size_t)id.len, "id", 2);
	expect_eq(kbr_txn_key_decode(&id, empty, sizeof(empty)), -EBADMSG);
	expect_eq(kbr_txn_key_decode(&id, other, sizeof(other)), -EOPNOTSUPP);
	for (len = 0; len < sizeof(bytes); len++) {
		tap_context("%zu bytes", len);
		exact = unit_exact(bytes, len);
		expect_eq(kbr_txn_key_decode(&id, exact, len), -EBADMSG);
		free(exact);
	}
}

static const u8 value_v0[] = {
	0, 0, 0, 0, 0, 0, 0, 0, 0, 7, 0, 2, 0, 0, 0xea, 0x60, 1,
	0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0, 5,
	0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 8,
};

/* As Kafka writes it with transaction.version 2: compact, with the previous producer id */
static const u8 value_v1[] = {
	0, 1, 0, 0, 0, 0, 0, 0, 0, 7, 0, 2, 0, 0, 0xea, 0x60, 1,
	2, 2, 't', 3, 0, 0, 0, 3, 0, 0, 0, 5, 0,
	0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 8,
	1, 0, 8, 0, 0, 0, 0, 0, 0, 0, 6,
};

static void expect_value(const u8 *bytes, size_t size)
{
	struct kbr_wire_reader r, partitions;
	struct kbr_txn_value value;
	struct kbr_str topic;
	size_t len, round;
	u8 *exact;

	if (!expect_eq(kbr_txn_value_decode(&value, &r, bytes, size), 0))
		return;
	expect_eq(value.producer_id, 7);
	expect_eq(value.producer_epoch, 2);
	expect_eq(value.timeout_ms, 60000);
	expect_eq(value.state, KBR_TXN_ONGOING);
	expect_eq(value.topics, 1);
	expect_eq(value.update_ms, 9);
	expect_eq(value.start_ms, 8);
	expect_eq(kbr_txn_value_get_topic(&r, &topic, &partitions), 2);
	expect_bytes(topic.at, (size_t)topic.len, "t", 1);
	expect_eq(kbr_get_s32(&partitions), 3);
	expect_eq(kbr_get_s32(&partitions), 5);
	for (len = 0; len < size; len++) {
		tap_context("%zu bytes of version %d", len, bytes[1]);
		exact = unit_exact(bytes, len);
		expect_eq(kbr_txn_value_decode(&value, &r, exact, len), -EBADMSG);
		free(exact);
	}
	/* whatever the bytes, nothing beyond them is read */
	for (round = 0; round < 20000; round++) {
		exact = unit_exact(bytes, size);
		exact[tap_random_below(size)] = (u8)tap_random();
		kbr_txn_value_decode(&value, &r, exact, size);
		free(exact);
	}
}

static void test_values(void)
{
	static const u8 newer[] = { 0, 2, 0 };
	struct kbr_txn_value value = {
		.producer_id = 7, .producer_epoch = 2, .timeout_ms = 60000, .state = KBR_TXN_ONGOING,
		.topics = 1, .update_ms = 9, .start_ms = 8,
	};
	struct kbr_str topic = str("t");
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;

	kbr_wire_writer_init(&w, 100, false);
	kbr_txn_value_encode_head(&w, &value);
	kbr_put_str(&w, &topic);
	kbr_put_count(&w, 2);
	kbr_put_s32(&w, 3);
	kbr_put_s32(&w, 5);
	kbr_txn_value_encode_tail(&w, &value);
	expect_bytes(w.buf, w.len, value_v0, sizeof(value_v0));
	expect_value(value_v0, sizeof(value_v0));
	expect_value(value_v1, sizeof(value_v1));
	expect_eq(kbr_txn_value_decode(&value, &r, newer, sizeof(newer)), -EOPNOTSUPP);

	tap_context("without a transaction the list is null");
	w.len = 0;
	value = (struct kbr_txn_value) { .producer_id = 7, .start_ms = -1 };
	kbr_txn_value_encode_head(&w, &value);
	kbr_txn_value_encode_tail(&w, &value);
	expect_eq(w.buf[17], 0xff);
	expect_eq(kbr_txn_value_decode(&value, &r, w.buf, w.len), 0);
	expect_eq(value.topics, 0);
	expect_eq(value.start_ms, -1);
	kbr_wire_writer_free(&w);
}

/* What Kafka 4.3 writes when a transaction with the last epoch is being committed */
static const u8 value_tagged[] = {
	0, 1, 0, 0, 0, 0, 0, 0, 0, 7, 0x7f, 0xff, 0, 0, 0xea, 0x60, 2,
	2, 2, 't', 2, 0, 0, 0, 3, 0,
	0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 8,
	3, 0, 8, 0, 0, 0, 0, 0, 0, 0, 7, 1, 8, 0, 0, 0, 0, 0, 0, 0, 11, 2, 2, 0, 2,
};

static void test_tags(void)
{
	struct kbr_txn_value value = {
		.producer_id = 7, .producer_epoch = 32767, .timeout_ms = 60000,
		.state = KBR_TXN_PREPARE_COMMIT, .topics = 1, .update_ms = 9, .start_ms = 8,
		.version = KBR_TXN_VERSION_2, .previous_id = 7, .next_id = 11,
	};
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;

	kbr_wire_writer_init(&w, 100, false);
	kbr_txn_value_encode_head(&w, &value);
	kbr_put_string(&w, "t");
	kbr_put_count(&w, 1);
	kbr_put_s32(&w, 3);
	kbr_put_tags(&w);
	kbr_txn_value_encode_tail(&w, &value);
	expect_bytes(w.buf, w.len, value_tagged, sizeof(value_tagged));
	expect_eq(kbr_txn_value_decode(&value, &r, value_v1, sizeof(value_v1)), 0);
	expect(value.previous_id == 6 && value.next_id == -1 && !value.version);
	expect_eq(kbr_txn_value_decode(&value, &r, w.buf, w.len), 0);
	expect(value.previous_id == 7 && value.next_id == 11 && value.version == 2);
	tap_context("a field that is too short for its type");
	w.buf[w.len - 3] = 1;
	expect_eq(kbr_txn_value_decode(&value, &r, w.buf, w.len - 1), -EBADMSG);
	kbr_wire_writer_free(&w);
}

/* A row for each state that an id leaves, with a letter for each state that may follow */
static void test_states(void)
{
	static const char * const rows[KBR_TXN_STATES] = {
		[KBR_TXN_EMPTY]			= "yy.y..y",
		[KBR_TXN_ONGOING]		= ".yyy...",
		[KBR_TXN_PREPARE_COMMIT]	= "....y..",
		[KBR_TXN_PREPARE_ABORT]		= ".....y.",
		[KBR_TXN_COMPLETE_COMMIT]	= "yy.y..y",
		[KBR_TXN_COMPLETE_ABORT]	= "yy.y..y",
		[KBR_TXN_DEAD]			= ".......",
	};
	struct kbr_str name;
	int from, to;

	for (from = 0; from < KBR_TXN_STATES; from++) {
		tap_context("from %s", kbr_txn_state_name(from));
		for (to = 0; to < KBR_TXN_STATES; to++)
			expect_eq(kbr_txn_state_may(from, to), rows[from][to] == 'y');
		name = str(kbr_txn_state_name(from));
		expect_eq(kbr_txn_state_find(&name), from);
	}
	name = str("Asleep");
	expect_eq(kbr_txn_state_find(&name), KBR_TXN_STATES);
}

static void test_end(void)
{
	static const enum kbr_txn_end rows[KBR_TXN_STATES][2] = {	/* abort, commit */
		[KBR_TXN_EMPTY] = { KBR_TXN_END_INVALID, KBR_TXN_END_INVALID },
		[KBR_TXN_ONGOING] = { KBR_TXN_END_BEGIN, KBR_TXN_END_BEGIN },
		[KBR_TXN_PREPARE_COMMIT] = { KBR_TXN_END_INVALID, KBR_TXN_END_INVALID },
		[KBR_TXN_PREPARE_ABORT] = { KBR_TXN_END_INVALID, KBR_TXN_END_INVALID },
		[KBR_TXN_COMPLETE_COMMIT] = { KBR_TXN_END_INVALID, KBR_TXN_END_DONE },
		[KBR_TXN_COMPLETE_ABORT] = { KBR_TXN_END_DONE, KBR_TXN_END_INVALID },
		[KBR_TXN_DEAD] = { KBR_TXN_END_INVALID, KBR_TXN_END_INVALID },
	};
	int state, commit;

	for (state = 0; state < KBR_TXN_STATES; state++)
		for (commit = 0; commit < 2; commit++)
			expect_eq(kbr_txn_end_in(state, commit), rows[state][commit]);
}

static void test_end_v2(void)
{
	/* Begin, done, invalid or fenced: abort and commit of the epoch before, then of the present one */
	static const char * const rows[KBR_TXN_STATES] = {
		[KBR_TXN_EMPTY]			= "ffbi",
		[KBR_TXN_ONGOING]		= "ffbb",
		[KBR_TXN_COMPLETE_COMMIT]	= "idbi",
		[KBR_TXN_COMPLETE_ABORT]	= "dfbi",
	};
	const struct kbr_txn_producer now = { 7, 5, 7, 4 }, next = { 8, 0, 7, 32766 };
	const struct kbr_txn_producer fenced = { 7, 32767, -1, -1 };
	int state, i;

	for (state = 0; state < KBR_TXN_STATES; state++) {
		for (i = 0; rows[state] && i < 4; i++) {
			tap_context("%s, column %d", kbr_txn_state_name(state), i);
			expect_eq("bdif"[kbr_txn_end_v2(state, &now, true, 7, 4 + i / 2, i % 2)],
				  rows[state][i]);
			expect_eq("bdif"[kbr_txn_end_v2(state, &next, true, 7 + i / 2,
							i / 2 ? 0 : 32766, i % 2)], rows[state][i]);
			expect_eq(kbr_txn_end_v2(state, &now, false, 7, 4, i % 2), KBR_TXN_END_FENCED);
			expect_eq(kbr_txn_end_v2(state, &now, true, 6, 4 + i / 2, i % 2),
				  KBR_TXN_END_FENCED);
			expect_eq(kbr_txn_end_v2(state, &fenced, false, 7, 32767, i % 2),
				  KBR_TXN_END_FENCED);
		}
	}
}

static void test_init(void)
{
	static const struct {
		const char *what;
		struct kbr_txn_producer now;	/* id, epoch, last id, last epoch */
		s64 id;
		s16 epoch;
		enum kbr_txn_init result;
		s16 next;
	} rows[] = {
		{ "a new id", { 7, -1, -1, -1 }, -1, -1, KBR_TXN_INIT_NEXT, 0 },
		{ "a new id, of a producer that had another", { 7, -1, -1, -1 }, 3, 9, KBR_TXN_INIT_NEXT, 0 },
		{ "a restart", { 7, 4, -1, -1 }, -1, -1, KBR_TXN_INIT_NEXT, 5 },
		{ "the producer goes on", { 7, 4, -1, -1 }, 7, 4, KBR_TXN_INIT_NEXT, 5 },
		{ "its answer was lost", { 7, 5, 7, 4 }, 7, 4, KBR_TXN_INIT_REPEAT, 5 },
		{ "another one came", { 7, 5, -1, -1 }, 7, 4, KBR_TXN_INIT_FENCED, 5 },
		{ "another id", { 7, 5, 7, 4 }, 6, 5, KBR_TXN_INIT_FENCED, 5 },
		{ "the last epoch", { 7, 32765, -1, -1 }, -1, -1, KBR_TXN_INIT_NEXT, 32766 },
		{ "no epoch is left", { 7, 32766, -1, -1 }, 7, 32766, KBR_TXN_INIT_NEW_ID, 0 },
		{ "one was fenced at the end", { 7, 32767, -1, -1 }, -1, -1, KBR_TXN_INIT_NEW_ID, 0 },
		{ "the new id's answer was lost", { 8, 0, 7, 32766 }, 7, 32766, KBR_TXN_INIT_REPEAT, 0 },
	};
	struct kbr_txn_producer next;
	size_t i;

	for (i = 0; i < COUNT(rows); i++) {
		tap_context("%s", rows[i].what);
		expect_eq(kbr_txn_init_next(&rows[i].now, rows[i].id, rows[i].epoch, &next),
			  rows[i].result);
		expect_eq(next.epoch, rows[i].next);
		if (rows[i].result == KBR_TXN_INIT_NEXT || rows[i].result == KBR_TXN_INIT_NEW_ID)
			expect(next.last_id == rows[i].id && next.last_epoch == rows[i].epoch);
	}
}

const struct tap_case txn_record_cases[] = {
	{ "transactions: keys", test_keys },
	{ "transactions: values of both versions", test_values },
	{ "transactions: tagged fields", test_tags },
	{ "transactions: which state follows which", test_states },
	{ "transactions: what EndTxn does", test_end },
	{ "transactions: what EndTxn does in version 2", test_end_v2 },
	{ "transactions: what InitProducerId does", test_init },
	{ NULL, NULL }
};

// SPDX-License-Identifier: GPL-2.0-only
/* Builds the calls of a ShareCalls request (kmod/share/call.h), which are mere bytes in its schema. */
#include <stdlib.h>
#include <string.h>

#include "codec/share_state.h"
#include "machine.h"

/* In the order of enum kbr_share_op */
#define SHARE_OPS	"workers claim write open take ack sync close renew wake look positions " \
			"orphan rescued holds"
enum {
	WORKERS, CLAIM, WRITE, OPEN, TAKE, ACK, SYNC, CLOSE, RENEW, WAKE, LOOK, POSITIONS,
	ORPHAN, RESCUED, HOLDS,
};

#define ACK_TYPES	"accept release reject renew return redrive later cancel skip revoke unknown"

static void put_name(struct kbr_wire_writer *w, const char *key, const char *preset)
{
	kbr_put_string(w, ask_text(key, preset));
}

/*
 * The state has "state.jobs" unfinished jobs, at every second offset; with -1 there is no state. Those in the first
 * "state.pages" pages follow the head.
 */
static void put_state(struct kbr_wire_writer *w)
{
	struct kbr_share_summary sum = { .origin = { ask_number("state.epoch", "0"), ask_number("state.start", "0") } };
	struct kbr_share_run run = { .count = 1, .deliveries = ask_number("state.deliveries", "1") };
	s32 count = ask_count("state.jobs", "1", -1, 11000);

	if (count < 0)
		return;
	run.state = ask_choice("state.kind", "available acquired delayed rejected exhausted unread");
	run.due = ask_number("state.due", "0");
	sum.next = 2 * count + (u64)ask_number("state.finished", "0");
	sum.boundary = KBR_SHARE_PAGE * ask_range("state.pages", "0", 0, 400);
	sum.rewritten = KBR_SHARE_PAGE * ask_range("state.kept", "0", 0, 400);
	sum.in[KBR_JOB_AVAILABLE] = count;
	kbr_share_state_put(w, &sum);
	for (run.first = sum.boundary; run.first < 2 * count; run.first += 2)
		kbr_share_run_put(w, &run);
	for (run.first = sum.rewritten; run.first < sum.boundary && run.first < 2 * count; run.first += 2)
		kbr_share_run_put(w, &run);
}

static void put_look(struct kbr_wire_writer *w)
{
	s64 figure = ask_number("call.figure", "0");

	kbr_put_s8(w, ask_number("call.jobs", "0"));
	put_name(w, "call.queue", "q");
	put_name(w, "call.topic", "t");
	kbr_put_s32(w, ask_number("call.partition", "0"));
	kbr_put_s8(w, ask_number("call.flags", "1"));
	kbr_put_s64(w, ask_number("call.token", "1"));
	kbr_put_bytes(w, "", 0);
	for (s32 n = ask_range("call.figures", "32", 0, 64); n; n--)
		kbr_put_s64(w, figure);
}

static void put_arguments(struct kbr_wire_writer *w, unsigned int op)
{
	if (op >= OPEN && op <= RENEW)
		kbr_put_s32(w, ask_number("call.guest", "1"));
	switch (op) {
	case WORKERS:
		kbr_put_s32(w, ask_number("call.workers", "1"));
		kbr_put_s8(w, ask_number("call.flags", "2"));
		kbr_put_s16(w, ask_number("call.payer", "0"));
		if (ask_number("call.payer_id", "-1") != -1)
			kbr_put_s64(w, ask_number("call.payer_id", "-1"));
		break;
	case CLAIM:
	case WRITE:
		kbr_put_s32(w, ask_number("call.partition", "0"));
		kbr_put_s32(w, ask_number("call.led", "0"));
		kbr_put_s64(w, ask_number("call.token", "1"));
		kbr_put_s64(w, ask_number("call.seq", "0x100000001"));
		if (op == WRITE)
			put_state(w);
		break;
	case OPEN:
		kbr_put_s32(w, ask_number("call.pid", "1"));
		put_name(w, "call.comm", "sh");
		break;
	case TAKE:
		kbr_put_s32(w, ask_number("call.jobs", "1"));
		kbr_put_s32(w, ask_number("call.room", "65536"));
		kbr_put_s32(w, ask_number("call.lock", "0"));
		break;
	case ACK:
		kbr_put_s32(w, ask_number("call.partition", "0"));
		kbr_put_s64(w, ask_number("call.first", "0"));
		kbr_put_s64(w, ask_number("call.last", "0"));
		kbr_put_s8(w, 1 + ask_choice("call.ack", ACK_TYPES));
		kbr_put_s32(w, ask_number("call.delay", "0"));
		kbr_put_s32(w, ask_number("call.lock", "0"));
		if (ask_str("call.reason", "null").len >= 0)
			put_name(w, "call.reason", "null");
		break;
	case LOOK:
		put_look(w);
		break;
	case ORPHAN:
	case RESCUED:
		kbr_put_s32(w, ask_number("call.partition", "0"));
		kbr_put_s32(w, ask_number("call.led", "0"));
		kbr_put_s32(w, ask_number("call.index", "0"));
		kbr_put_s64(w, ask_number("call.producer_id", "0"));
		kbr_put_s16(w, ask_number("call.producer_epoch", "0"));
		break;
	case HOLDS:
		kbr_put_s32(w, ask_number("call.partition", "0"));
		kbr_put_s32(w, ask_number("call.count", "1"));
		kbr_put_s64(w, ask_number("call.first", "0"));
		break;
	}
}

struct kbr_str build_share_call(void)
{
	unsigned int op = ask_choice("call.op", SHARE_OPS);
	struct kbr_str id = ask_str("call.topic_id", "id:t"), result;
	struct kbr_wire_writer w;

	kbr_wire_writer_init(&w, VALUE_MAX, false);
	kbr_put_s8(&w, op);
	put_name(&w, "call.queue", "q");
	if (id.len > 0)
		kbr_put_raw(&w, id.at, id.len);
	put_arguments(&w, op);
	result = (struct kbr_str) { memcpy(scratch(w.len), w.buf, w.len), w.len };
	kbr_wire_writer_free(&w);
	return result;
}

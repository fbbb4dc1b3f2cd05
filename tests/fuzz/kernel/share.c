// SPDX-License-Identifier: GPL-2.0-only
/* Builds the calls of a ShareCalls request (kmod/share/call.h), which are mere bytes in its schema. */
#include <stdlib.h>
#include <string.h>

#include "codec/share_state.h"
#include "machine.h"

/* In the order of enum kbr_share_op */
#define SHARE_OPS	"workers claim write open take ack sync close renew wake look"
enum { WORKERS, CLAIM, WRITE, OPEN, TAKE, ACK, SYNC, CLOSE, RENEW, WAKE, LOOK };

static void put_name(struct kbr_wire_writer *w, const char *key, const char *preset)
{
	kbr_put_string(w, ask_text(key, preset));
}

/* The state has "state.jobs" unfinished jobs, at every second offset; with -1 there is no state. */
static void put_state(struct kbr_wire_writer *w)
{
	const struct kbr_share_origin origin = { ask_number("state.epoch", "0"), ask_number("state.start", "0") };
	struct kbr_share_job job = { .deliveries = ask_number("state.deliveries", "1") };
	s32 count = ask_count("state.jobs", "1", -1, 11000);
	struct kbr_share_table table = {};

	if (count < 0)
		return;
	job.state = ask_choice("state.kind", "available acquired delayed rejected exhausted");
	job.due = ask_number("state.due", "0");
	table.jobs = calloc(count + 1, sizeof(job));
	for (; table.count < count; job.offset += 2)
		table.jobs[table.count++] = job;
	table.next = job.offset + (u64)ask_number("state.finished", "0");
	kbr_share_state_put(w, &table, &origin, 0);
	free(table.jobs);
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
		kbr_put_s8(w, 1 + ask_choice("call.ack", "accept release reject renew return redrive unknown"));
		kbr_put_s32(w, ask_number("call.delay", "0"));
		kbr_put_s32(w, ask_number("call.lock", "0"));
		break;
	case LOOK:
		put_look(w);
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

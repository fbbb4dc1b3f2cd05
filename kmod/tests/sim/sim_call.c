// SPDX-License-Identifier: GPL-2.0-only
/*
 * Requests about transactions and queues in a simulated cluster; see sim_txn.h. Each has a connection of
 * its own, so they overtake each other. One that is parked goes on only when its handler was
 * woken or its time is over. Once all is calm no time is over, so a lost wake-up shows.
 */
#include "base/clock.h"
#include "tests/sim/sim_txn.h"

/* Where the last error code begins in an answer to questions, from its end: four lists of tags follow */
#define SIM_CALL_LAST_CODE	6
/* Where the first result of ShareCalls is, behind size, correlation id and count; and that of a call that waits */
#define SIM_CALL_FIRST_RESULT	12
#define SIM_CALL_WAITS		9

static void sim_call_delay(struct sim *s, struct sim_call *call, unsigned int events)
{
	call->late = s->step + sim_below(s, events);
}

struct sim_call *sim_call_new(struct sim *s, unsigned int from, unsigned int to, s16 key,
			      s16 version)
{
	struct sim_txn_node *node = &s->txns->node[to];
	struct sim_call *call = s->txns->call;

	while (call->tr)
		if (++call == s->txns->call + SIM_CALLS_MAX)
			return NULL;
	*call = (struct sim_call) {
		.tr = kbr_test_request(from < SIM_NODES ? &node->peers : &node->clients, key, version),
		.from = from,
		.to = to,
	};
	if (!sim_below(s, s->habits.lateness))
		sim_call_delay(s, call, 60);
	return call;
}

static void sim_call_end(struct sim *s, struct sim_call *call, struct kbr_wire_reader *answer)
{
	struct kbr_test_request *tr = call->tr;

	if (call->end)
		call->end(s, call->owner, answer);
	/* A handler that has started has taken the body over. */
	if (!call->started)
		kbr_wire_writer_free(&tr->body);
	kbr_test_release(tr);
	kunit_kfree(s->test, tr);
	call->tr = NULL;
}

void sim_call_lose(struct sim *s, struct sim_call *call)
{
	sim_trace(s, "lose request", call->to, call->tr->req.header.key, call->started);
	sim_call_end(s, call, NULL);
}

void sim_call_forget(struct sim *s, struct sim_call *call)
{
	call->end = NULL;
	sim_call_delay(s, call, 200);
}

/* Its sender gets no answer. */
static void sim_call_fail(struct sim *s, struct sim_call *call)
{
	if (!call->lingers || !call->end)
		return sim_call_lose(s, call);
	sim_trace(s, "request lingers", call->to, call->tr->req.header.key, call->started);
	call->end(s, call->owner, NULL);
	sim_call_forget(s, call);
}

/* What the planted bugs undo: the waits for markers and for the states of queues, and the coordinator's refusal. */
static void sim_call_spoil(struct sim *s, struct sim_call *call)
{
	struct kbr_request *req = &call->tr->req;

	if (s->bug == SIM_BUG_UNMARKED && req->header.key == KBR_API_WRITE_TXN_MARKERS)
		req->state = KBR_REQUEST_DONE;
	if (s->bug == SIM_BUG_UNSTORED && req->header.key == KBR_API_SHARE_CALLS &&
	    req->reply.buf[SIM_CALL_FIRST_RESULT] == SIM_CALL_WAITS) {
		req->reply.buf[SIM_CALL_FIRST_RESULT] = 0;
		req->state = KBR_REQUEST_DONE;
	}
	if (s->bug == SIM_BUG_UNVERIFIED && req->header.key == KBR_API_ADD_PARTITIONS_TO_TXN &&
	    call->from < SIM_NODES && req->state == KBR_REQUEST_DONE)
		memset(req->reply.buf + req->reply.len - SIM_CALL_LAST_CODE, 0, sizeof(s16));
}

/* Its handler runs, if there is a reason. */
static void sim_call_run(struct sim *s, struct sim_call *call)
{
	struct kbr_request *req = &call->tr->req;
	bool expired = !s->calm && s->now >= call->expires;

	if (call->started && !kbr_waiter_take_news(&req->waiter) && !expired)
		return;
	/* Ids expire by the clock that has stamped them. Batches would be refused for their timestamps. */
	if (req->header.key != KBR_API_PRODUCE)
		kbr_clock_set_error(s->node[call->to].clock_error);
	if (call->started) {
		req->state = req->handler->resume(req, expired);
	} else {
		call->started = true;
		call->expires = s->now + 100 + sim_below(s, 2000);
		if (call->from < SIM_NODES)
			call->tr->ts->conn.peer_id = call->from + 1;
		kbr_test_send(call->tr);
	}
	kbr_clock_set_error(0);
	sim_call_spoil(s, call);
	sim_trace(s, "request", call->to, req->header.key, req->state);
	if (req->state == KBR_REQUEST_PARKED)
		return;
	sim_expect(s, kbr_test_finish(call->tr) == KBR_REQUEST_DONE, "a request is not answered",
		   call->to, req->header.key, req->state);
	/* The client connects again. */
	if (req->last)
		req->conn->refused = (struct kbr_refused) { };
	if (!sim_below(s, s->habits.lateness))
		sim_call_delay(s, call, 60);
}

void sim_call_step(struct sim *s, struct sim_call *call)
{
	bool answered, cut;

	/* A broker that lost power during a sync still has its requests, until that sync returns. */
	if (!call->tr || !s->node[call->to].up || (s->step < call->late && !s->calm))
		return;
	answered = call->started && call->tr->req.state != KBR_REQUEST_PARKED;
	cut = call->from < SIM_NODES &&
	      (answered ? s->cut[call->to][call->from] : s->cut[call->from][call->to]);
	if (!s->calm && !sim_below(s, 4 * s->habits.loss))
		sim_call_fail(s, call);
	else if (cut)
		return;
	else if (answered)
		sim_call_end(s, call, &call->tr->reply);
	else if (!call->started && call->nth && call->nth != s->node[call->to].replica[call->part].nth)
		sim_call_lose(s, call);
	else
		sim_call_run(s, call);
}

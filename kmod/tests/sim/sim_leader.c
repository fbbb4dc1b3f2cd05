// SPDX-License-Identifier: GPL-2.0-only
/*
 * Runs the server's real Fetch handler at each simulated broker, in the place of server/conn.c;
 * see sim_fetch.h. It also reads both frames, to trace and check them and to plant bugs.
 */
#include <linux/slab.h>

#include "base/clock.h"
#include "kbr_unaligned.h"
#include "server/fetch_session.h"
#include "tests/sim/sim_fetch.h"

/* Read the head of a topic, which has one partition, and return that partition's number. */
static unsigned int sim_leader_get_topic(struct sim *s, const struct sim_conn *conn,
					 struct kbr_wire_reader *r)
{
	struct kbr_str name = kbr_get_string(r);
	unsigned int p;

	for (p = 0; p < s->logs; p++)
		if (kbr_str_equal(&name, s->node[conn->leader].replica[p].topic->name))
			break;
	KUNIT_ASSERT_LT(s->test, p, s->logs);
	KUNIT_ASSERT_EQ(s->test, kbr_get_count(r), 1);
	return p;
}

/* ---- responses ---- */

/* A follower believes the high watermark of each partition that has no error. */
static void sim_leader_check_part(struct sim *s, struct sim_msg *msg, struct kbr_wire_reader *r)
{
	unsigned int p = sim_leader_get_topic(s, msg->conn, r);
	struct kbr_partition *own = s->node[msg->from].replica[p].part;
	s32 epoch = kbr_partition_leader_epoch(own);
	struct sim_asked *asked = &msg->asked[p];
	struct kbr_fetched_part part;

	kbr_fetched_get_part(r, &part);
	kbr_get_tags(r);
	*asked = msg->conn->asked[p];
	asked->answered = true;
	asked->code = part.code;
	asked->diverges = part.diverges;
	sim_trace(s, "answer", sim_at(msg->to, p), part.code ? -part.code : part.records.len,
		  part.hw);
	if (part.diverges)
		sim_trace(s, "diverges", part.diverging_epoch, part.diverging_end, part.start);
	sim_expect(s, part.code || (kbr_replica_leads(own) && epoch == asked->leader_epoch),
		   "a broker serves a follower in an epoch in which it does not lead",
		   sim_at(msg->from, p), epoch, asked->leader_epoch);
}

static void sim_leader_check(struct sim *s, struct sim_msg *msg)
{
	struct kbr_fetched_head head;
	struct kbr_wire_reader r;
	s32 topics;
	int err;

	err = kbr_fetched_open(&r, msg->frame + sizeof(__be32), msg->len - sizeof(__be32), &head);
	if (!sim_expect(s, !err && get_unaligned_be32(msg->frame) == msg->len - sizeof(__be32),
			"a response is malformed", msg->from, msg->to, msg->len))
		return;
	for (topics = kbr_get_count(&r); topics > 0; topics--)
		sim_leader_check_part(s, msg, &r);
}

static void sim_leader_send(struct sim *s, struct sim_conn *conn, struct kbr_request *req)
{
	struct sim_msg *msg = sim_net_send(s, conn, SIM_ANSWER, req->reply.len + req->slices_bytes);
	u8 *to = msg->frame;
	size_t sent = 0;
	unsigned int n;
	ssize_t ret;

	kbr_response_end(&req->reply, req->slices_bytes);
	for (n = 0; n < req->slices_count; n++) {
		const struct kbr_log_slice *slice = &req->slices[n].slice;
		size_t len = req->slices[n].at - sent;

		memcpy(to, req->reply.buf + sent, len);
		ret = kbr_file_read(slice->file, to + len, slice->len, slice->pos);
		sim_expect(s, ret == slice->len, "a leader can't read its log", ret, slice->len,
			   slice->pos);
		sent += len;
		to += len + slice->len;
	}
	memcpy(to, req->reply.buf + sent, req->reply.len - sent);
	sim_leader_check(s, msg);
}

static void sim_leader_free(struct kbr_request *req)
{
	req->handler->drop(req);
	kbr_request_drop_slices(req);
	kbr_request_drop_frame(req);
	kbr_wire_writer_free(&req->reply);
}

/* Act on the @state that the handler has returned. */
static void sim_leader_settle(struct sim *s, struct sim_conn *conn, enum kbr_request_state state)
{
	struct kbr_request *req = &conn->req;

	conn->parked = state == KBR_REQUEST_PARKED;
	if (conn->parked)
		return;
	if (sim_expect(s, state == KBR_REQUEST_DONE, "a leader refuses a Fetch", conn->leader,
		       conn->follower, state) && conn->link)
		sim_leader_send(s, conn, req);
	sim_leader_free(req);
}

static void sim_leader_expire(struct sim *s, struct sim_conn *conn)
{
	sim_leader_settle(s, conn, conn->req.handler->resume(&conn->req, true));
	KUNIT_ASSERT_FALSE(s->test, conn->parked);
}

void sim_leader_resume(struct sim *s, struct sim_conn *conn)
{
	struct kbr_request *req = &conn->req;

	if (kbr_clock_mono_ns() > req->deadline)
		sim_leader_expire(s, conn);
	else if (kbr_waiter_take_news(&req->waiter))
		sim_leader_settle(s, conn, req->handler->resume(req, false));
}

/* ---- requests ---- */

/* Read a tagged field of partition @p. Planted bugs overwrite it. */
static void sim_leader_read_tag(struct sim *s, struct sim_conn *conn, unsigned int p,
				struct kbr_wire_reader *r)
{
	const struct kbr_topic *topic = s->node[conn->leader].replica[p].topic;
	struct kbr_wire_reader field;

	switch (kbr_get_tag(r, &field)) {
	case KBR_TAG_FETCH_SYNCED:
		if (s->bug == SIM_BUG_UNSYNCED)
			put_unaligned_be64(conn->asked[p].offset, (u8 *)field.at);
		sim_trace(s, "fetch", sim_at(conn->follower, p), conn->asked[p].offset,
			  kbr_get_s64(&field));
		break;
	case KBR_TAG_IDENTITY:
		if (s->bug == SIM_BUG_NAME)
			memcpy((u8 *)field.at, topic->id, sizeof(topic->id));
		if (s->bug == SIM_BUG_READDED)
			put_unaligned_be32(S32_MAX, (u8 *)field.at + sizeof(topic->id));
		break;
	}
}

static void sim_leader_read_part(struct sim *s, struct sim_conn *conn, struct kbr_wire_reader *r)
{
	unsigned int p = sim_leader_get_topic(s, conn, r);
	struct sim_asked *asked = &conn->asked[p];
	u32 tags;

	kbr_get_s32(r);		/* partition */
	asked->leader_epoch = kbr_get_s32(r);
	asked->offset = kbr_get_s64(r);
	if (s->bug == SIM_BUG_TRUNCATE)
		put_unaligned_be32(-1, (u8 *)r->at);
	kbr_get_s32(r);		/* last_fetched_epoch */
	asked->start = kbr_get_s64(r);
	kbr_get_s32(r);		/* partition_max_bytes */
	for (tags = kbr_get_tag_count(r); tags; tags--)
		sim_leader_read_tag(s, conn, p, r);
	kbr_get_tags(r);
}

static void sim_leader_read(struct sim *s, struct sim_conn *conn, struct kbr_wire_reader r)
{
	s32 topics;

	/* Skip replica_id, the three limits, isolation_level, and the session's id and epoch. */
	r.at += 6 * sizeof(s32) + sizeof(s8);
	for (topics = kbr_get_count(&r); topics > 0; topics--)
		sim_leader_read_part(s, conn, &r);
}

void sim_leader_take(struct sim *s, const struct sim_msg *msg)
{
	struct sim_conn *conn = msg->conn;
	struct kbr_request *req = &conn->req;
	const struct kbr_field *over;

	/* A broker's next request ends the wait of the one before. */
	if (conn->parked)
		sim_leader_expire(s, conn);
	memset(req, 0, sizeof(*req));
	/* The handler asks for its peer only when it starts, so all followers share a kbr_conn. */
	req->conn = &s->node[conn->leader].server.conn;
	req->conn->peer_id = conn->follower + 1;
	req->conn->peer_epoch = conn->life;
	req->frame_len = msg->len - sizeof(__be32);
	KUNIT_ASSERT_EQ(s->test, get_unaligned_be32(msg->frame), req->frame_len);
	req->frame = kmemdup(msg->frame + sizeof(__be32), req->frame_len, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(s->test, req->frame);
	kbr_wire_reader_init(&req->body, req->frame, req->frame_len, false);
	KUNIT_ASSERT_EQ(s->test, kbr_request_decode_header(&req->body, &req->header), 0);
	KUNIT_ASSERT_EQ(s->test, kbr_request_check(&req->body, &req->header, &over), 0);
	sim_leader_read(s, conn, req->body);
	req->handler = kbr_handler_find(req->header.key);
	kbr_wire_writer_init(&req->reply, KBR_REPLY_BYTES_MAX, false);
	kbr_response_begin(&req->reply, &req->header);
	sim_leader_settle(s, conn, req->handler->start(req));
	s->fetches.parked += conn->parked;
}

/* ---- life ---- */

void sim_leader_close(struct sim *s, struct sim_conn *conn)
{
	if (conn->parked)
		sim_leader_free(&conn->req);
	conn->parked = false;
	conn->served = false;
	sim_net_drop_frames(s, conn, SIM_FETCH);
}

void sim_leader_start(struct sim *s, unsigned int i)
{
	struct kbr_test_server *ts = &s->node[i].server;

	memset(ts, 0, sizeof(*ts));
	kbr_test_server_init(ts, s->node[i].tb);
	ts->server.broker = s->node[i].broker;
	ts->server.wq = s->wq;
}

void sim_leader_leave(struct sim *s, unsigned int i)
{
	struct kbr_test_server *ts = &s->node[i].server;
	struct sim_conn *conn;

	list_for_each_entry(conn, &s->conns, node)
		if (conn->leader == i)
			sim_leader_close(s, conn);
	kbr_fetch_sessions_forget(&ts->server);
	cancel_work_sync(&ts->conn.work);
}

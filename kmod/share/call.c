// SPDX-License-Identifier: GPL-2.0-only
/* Sends and serves the calls of share groups; see call.h. */
#include <linux/slab.h>

#include "broker/cluster.h"
#include "control/hooks.h"
#include "groups/group_offsets.h"
#include "remote/call.h"
#include "share/holds.h"
#include "share/positions.h"
#include "share/queue.h"

/* A request is full once it has this many calls, or this many bytes. */
#define KBR_SHARE_CALLS_MAX	256
#define KBR_SHARE_CALLS_BYTES	(KBR_CALL_BYTES_MAX / 2)
/* Once a response has this many bytes, further TAKE, CLAIM and POSITIONS calls get -EAGAIN. */
#define KBR_SHARE_ANSWERS_BYTES	(4u << 20)
#define KBR_SHARE_CONNECT_MS	3000

/*
 * The responses of one ShareCalls request that wait for a disk write. Those from index @settled up to @count are still
 * pending. Each one's @at is the position of its error byte in the reply.
 */
struct kbr_share_answers {
	u32 settled;
	u32 count;
	struct {
		struct kbr_group_wait wait;
		size_t at;
	} answer[];
};

/* An error is sent as its index in this table. Errors that are not listed are sent as EIO. */
static const int kbr_share_errors[] = {
	0, -EIO, -EAGAIN, -ENOENT, -ESTALE, -EBUSY, -ENOMEM, -EPROTO, -EREMOTE, -ETIMEDOUT, -EINPROGRESS, -ENOLCK,
	-EALREADY, -ERANGE, -ENOBUFS, -EFBIG, -ENODEV, -EINVAL, -EOPNOTSUPP, -ENOSPC,
};

static int (* const kbr_share_ops[KBR_SHARE_OPS])(struct kbr_share_served *call) = {
	[KBR_SHARE_OP_WORKERS ... KBR_SHARE_OP_WRITE] = kbr_share_serve_store,
	[KBR_SHARE_OP_OPEN ... KBR_SHARE_OP_WAKE] = kbr_share_serve_guest,
	[KBR_SHARE_OP_LOOK] = kbr_share_serve_look,
	[KBR_SHARE_OP_POSITIONS] = kbr_share_serve_positions,
	[KBR_SHARE_OP_HOLDS] = kbr_share_serve_holds,
};

static s8 kbr_share_error_index(int err)
{
	s8 i;

	for (i = 0; i < ARRAY_SIZE(kbr_share_errors); i++)
		if (kbr_share_errors[i] == err)
			return i;
	return 1;
}

/* ---- serving ---- */

static int kbr_share_serve_one(struct kbr_share_served *call, const struct kbr_str *body)
{
	kbr_wire_reader_init(&call->args, body->at, max(body->len, 0), false);
	call->op = kbr_get_s8(&call->args);
	call->group = kbr_get_string(&call->args);
	kbr_get_uuid(&call->args, call->topic_id);
	if (call->args.bad || call->op >= KBR_SHARE_OPS || call->group.len < 1 || call->group.len > KBR_GROUP_NAME_MAX)
		return -EPROTO;
	if (call->answer->err)
		return -ENOMEM;
	if (call->answer->len > KBR_SHARE_ANSWERS_BYTES &&
	    (call->op == KBR_SHARE_OP_TAKE || call->op == KBR_SHARE_OP_CLAIM || call->op == KBR_SHARE_OP_POSITIONS))
		return -EAGAIN;
	if (call->op == KBR_SHARE_OP_ORPHAN || call->op == KBR_SHARE_OP_RESCUED)
		return kbr_hooks.serve_loss(call);
	return kbr_share_ops[call->op](call);
}

struct kbr_share_answers *kbr_share_serve(struct kbr_broker *broker, s32 peer, struct kbr_wire_reader *r,
					  struct kbr_wire_writer *w)
{
	struct kbr_share_served call = { .broker = broker, .peer = peer, .answer = w };
	struct kbr_share_answers *answers;
	s32 count = kbr_get_count(r);
	struct kbr_str body;
	size_t at;
	int err;

	if (count > KBR_SHARE_CALLS_MAX)
		return ERR_PTR(-EPROTO);
	answers = kvzalloc(struct_size(answers, answer, count), GFP_KERNEL);
	if (!answers)
		return ERR_PTR(-ENOMEM);
	kbr_put_count(w, count);
	while (count--) {
		at = w->len;
		kbr_put_s8(w, 0);
		kbr_put_bytes_length(w, 0);
		body = kbr_get_bytes(r);
		call.wait = &answers->answer[answers->count].wait;
		err = kbr_share_serve_one(&call, &body);
		if (err) {
			kbr_group_wait_drop(call.wait);
		} else if (call.wait->group) {
			answers->answer[answers->count++].at = at;
			err = -ETIMEDOUT;
		}
		kbr_wire_writer_patch_s8(w, at, kbr_share_error_index(err));
		kbr_wire_writer_patch_s32(w, at + 1, w->len - at - 1 - sizeof(s32));
		cond_resched();
	}
	return answers;
}

struct kbr_group_wait *kbr_share_answers_settle(struct kbr_share_answers *answers, struct kbr_wire_writer *w)
{
	struct kbr_group_wait *first = NULL, *wait;
	int fate;
	u32 i;

	for (i = answers->settled; i < answers->count; i++) {
		wait = &answers->answer[i].wait;
		fate = kbr_group_wait_fate(wait);
		if (fate)
			kbr_wire_writer_patch_s8(w, answers->answer[i].at, kbr_share_error_index(fate > 0 ? 0 : -EIO));
		else if (!first)
			first = wait;
		answers->settled += !first;
	}
	return first;
}

void kbr_share_answers_free(struct kbr_share_answers *answers)
{
	while (answers->count)
		kbr_group_wait_drop(&answers->answer[--answers->count].wait);
	kvfree(answers);
}

/* ---- calling ---- */

struct kbr_share_call *kbr_share_call_new(enum kbr_share_op op, const struct kbr_str *group, const u8 topic_id[16])
{
	struct kbr_share_call *call = kzalloc(sizeof(*call), GFP_KERNEL_ACCOUNT);

	if (!call)
		return NULL;
	kref_init(&call->ref);
	call->op = op;
	init_completion(&call->done);
	kbr_wire_writer_init(&call->body, KBR_SHARE_STATE_BYTES_MAX, false);
	kbr_put_s8(&call->body, op);
	kbr_put_str(&call->body, group);
	kbr_put_uuid(&call->body, topic_id);
	return call;
}

static void kbr_share_call_release(struct kref *ref)
{
	struct kbr_share_call *call = container_of(ref, struct kbr_share_call, ref);

	if (call->queue)
		kbr_queue_put(call->queue);
	kbr_wire_writer_free(&call->body);
	kvfree(call->buf);
	kfree(call);
}

void kbr_share_call_put(struct kbr_share_call *call)
{
	if (call)
		kref_put(&call->ref, kbr_share_call_release);
}

int kbr_share_call_wait(struct kbr_share_call *call)
{
	return wait_for_completion_killable(&call->done) ? -EINTR : call->err;
}

/* Complete @call with the next response in @r, or with -ECONNRESET if @r has none. */
static void kbr_share_call_end(struct kbr_share_call *call, struct kbr_wire_reader *r)
{
	u8 index = kbr_get_s8(r);
	struct kbr_str answer = kbr_get_bytes(r);

	call->err = -ECONNRESET;
	if (!r->bad && index < ARRAY_SIZE(kbr_share_errors))
		call->buf = kvmalloc(answer.len + 1, GFP_KERNEL);
	if (call->buf) {
		memcpy(call->buf, answer.at, answer.len);
		kbr_wire_reader_init(&call->answer, call->buf, answer.len, false);
		call->err = kbr_share_errors[index];
	}
	if (call->queue) {
		kbr_queue_lock(call->queue);
		if (!call->queue->ended)
			call->end(call);
		kbr_queue_unlock(call->queue);
	}
	complete_all(&call->done);
	kbr_share_call_put(call);
}

/* Serve a request that is addressed to this broker itself. This is the local counterpart of kbr_call_wait(). */
static int kbr_share_line_serve(struct kbr_share_line *line, struct kbr_call *request)
{
	unsigned long until = jiffies + msecs_to_jiffies(kbr_cluster_is_member(line->broker) ? KBR_SHARE_SERVE_MS :
							 KBR_QUEUE_PATIENCE_MS);
	struct kbr_share_answers *answers;
	struct kbr_group_wait *wait;
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;

	kbr_wire_reader_init(&r, request->body.buf, request->body.len, false);
	kbr_wire_writer_init(&w, KBR_REPLY_BYTES_MAX, false);
	answers = kbr_share_serve(line->broker, line->peer, &r, &w);
	if (IS_ERR(answers))
		return PTR_ERR(answers);
	while ((wait = kbr_share_answers_settle(answers, &w)) && time_before(jiffies, until) &&
	       !READ_ONCE(line->broker->shares->stopped))
		wait_event_idle_timeout(wait->part->wait, kbr_partition_acked(wait->part, wait->last, wait->failures),
					HZ / 10);
	kbr_share_answers_free(answers);
	request->answer = w.buf;
	request->len = w.len;
	return w.err;
}

static int kbr_share_line_exchange(struct kbr_share_line *line, struct kbr_call *request)
{
	if (request->body.err || READ_ONCE(line->broker->shares->stopped))
		return -ECONNRESET;
	if (line->peer == READ_ONCE(line->broker->id))
		return kbr_share_line_serve(line, request);
	request->slow = line->slow;
	request->answer_max = KBR_REPLY_BYTES_MAX;
	return kbr_call_wait(line->broker, request, KBR_SHARE_CONNECT_MS, KBR_SHARE_SERVE_MS + KBR_SHARE_CONNECT_MS);
}

void kbr_share_line_take(struct kbr_share_line *line, struct kbr_wire_writer *w)
{
	struct kbr_shares *shares = line->broker->shares;
	struct kbr_share_call *call, *next;
	size_t bytes = 0;

	line->count = 0;
	spin_lock(&shares->lock);
	list_for_each_entry_safe(call, next, &line->calls, node) {
		list_move_tail(&call->node, &line->sent);
		bytes += call->body.len;
		if (++line->count == KBR_SHARE_CALLS_MAX || bytes >= KBR_SHARE_CALLS_BYTES)
			break;
	}
	spin_unlock(&shares->lock);
	/* The last call may be a write with the pages of many jobs. */
	w->max = KBR_CALL_BYTES_MAX + KBR_SHARE_STATE_BYTES_MAX;
	kbr_put_count(w, line->count);
	list_for_each_entry(call, &line->sent, node)
		kbr_put_bytes(w, call->body.buf, call->body.len);
}

void kbr_share_line_end(struct kbr_share_line *line, const void *answer, size_t len)
{
	struct kbr_shares *shares = line->broker->shares;
	struct kbr_wire_reader r = { .bad = true };
	struct kbr_share_call *call, *next;

	if (answer) {
		kbr_wire_reader_init(&r, answer, len, false);
		if (kbr_get_count(&r) != line->count)
			r.bad = true;
	} else {
		/* Fail the unsent calls as well, so that they do not pile up for a broker that does not answer. */
		spin_lock(&shares->lock);
		list_splice_tail_init(&line->calls, &line->sent);
		spin_unlock(&shares->lock);
	}
	list_for_each_entry_safe(call, next, &line->sent, node) {
		list_del(&call->node);
		kbr_share_call_end(call, &r);
		if (atomic_dec_and_test(&shares->calls))
			wake_up_all(&shares->idle);
	}
}

static void kbr_share_line_work(struct work_struct *work)
{
	struct kbr_share_line *line = container_of(work, struct kbr_share_line, work);
	struct kbr_call *request;

	/* The check needs no lock: only this work removes calls, and each new call queues the work again. */
	while (!list_empty(&line->calls)) {
		request = kbr_call_new(line->peer, KBR_API_SHARE_CALLS, 0);
		if (request)
			kbr_share_line_take(line, &request->body);
		if (request && !kbr_share_line_exchange(line, request))
			kbr_share_line_end(line, request->answer, request->len);
		else
			kbr_share_line_end(line, NULL, 0);
		kbr_call_put(request);
		cond_resched();
	}
}

static void kbr_share_line_create(struct kbr_broker *broker, unsigned long index)
{
	struct kbr_share_line *line = kzalloc(sizeof(*line), GFP_KERNEL);

	if (!line)
		return;
	line->broker = broker;
	line->peer = index / 2;
	line->slow = index % 2;
	INIT_LIST_HEAD(&line->calls);
	INIT_LIST_HEAD(&line->sent);
	INIT_WORK(&line->work, kbr_share_line_work);
	if (xa_insert(&broker->shares->lines, index, line, GFP_KERNEL))
		kfree(line);
}

int kbr_share_call_send(struct kbr_broker *broker, s32 peer, struct kbr_share_call *call)
{
	unsigned long index = 2ul * peer + (call->op <= KBR_SHARE_OP_WRITE ||
					    call->op == KBR_SHARE_OP_POSITIONS ||
					    call->op == KBR_SHARE_OP_HOLDS);
	struct kbr_shares *shares = broker->shares;
	struct kbr_share_line *line;
	int err = -ENODEV;

	if (!xa_load(&shares->lines, index))
		kbr_share_line_create(broker, index);
	line = xa_load(&shares->lines, index);
	if (!line || call->body.err)
		return -ENOMEM;
	spin_lock(&shares->lock);
	if (!shares->stopped) {
		kref_get(&call->ref);
		atomic_inc(&shares->calls);
		list_add_tail(&call->node, &line->calls);
		queue_work(shares->wq, &line->work);
		err = 0;
	}
	spin_unlock(&shares->lock);
	return err;
}

void kbr_share_calls_stop(struct kbr_broker *broker)
{
	struct kbr_shares *shares = broker->shares;
	struct kbr_share_line *line;
	unsigned long index;

	spin_lock(&shares->lock);
	WRITE_ONCE(shares->stopped, true);
	spin_unlock(&shares->lock);
	xa_for_each(&shares->lines, index, line)
		flush_work(&line->work);
}

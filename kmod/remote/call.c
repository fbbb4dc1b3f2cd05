// SPDX-License-Identifier: GPL-2.0-only
/* Calls to other brokers; see call.h. The fetcher has the connections. */
#include <linux/jiffies.h>
#include <linux/slab.h>

#include "broker/broker.h"
#include "codec/proto/proto.h"
#include "control/fetcher_ops.h"
#include "remote/call.h"

void kbr_calls_init(struct kbr_broker *broker)
{
	struct kbr_calls *calls = broker->calls;

	spin_lock_init(&calls->lock);
	INIT_LIST_HEAD(&calls->queue);
	init_waitqueue_head(&calls->wait);
}

void kbr_calls_stop(struct kbr_broker *broker)
{
	struct kbr_calls *calls = broker->calls;

	spin_lock(&calls->lock);
	WRITE_ONCE(calls->stopped, true);
	spin_unlock(&calls->lock);
	wake_up_all(&calls->wait);
}

/* ---- allocating and freeing ---- */

struct kbr_call *kbr_call_new(s32 peer, s16 key, s16 version)
{
	struct kbr_call *call = kzalloc(sizeof(*call), GFP_KERNEL);

	if (!call)
		return NULL;
	kref_init(&call->ref);
	INIT_LIST_HEAD(&call->node);
	call->peer = peer;
	call->key = key;
	call->version = version;
	call->answer_max = KBR_CALL_BYTES_MAX;
	kbr_wire_writer_init(&call->body, KBR_CALL_BYTES_MAX, version >= kbr_api_find(key)->flexible);
	return call;
}

static void kbr_call_release(struct kref *ref)
{
	struct kbr_call *call = container_of(ref, struct kbr_call, ref);

	kbr_wire_writer_free(&call->body);
	kvfree(call->answer);
	kfree(call);
}

void kbr_call_put(struct kbr_call *call)
{
	if (call)
		kref_put(&call->ref, kbr_call_release);
}

/* ---- waiting ---- */

static int kbr_call_queue(struct kbr_calls *calls, struct kbr_call *call, unsigned int max)
{
	int err = 0;

	spin_lock(&calls->lock);
	if (calls->stopped) {
		err = -ENODEV;
	} else if (calls->count >= max) {
		err = -EAGAIN;
	} else {
		calls->count++;
		kref_get(&call->ref);	/* the queue's reference */
		list_add_tail(&call->node, &calls->queue);
	}
	spin_unlock(&calls->lock);
	return err;
}

/* Stop waiting for @call. Returns true if it was still queued, and so will never be sent. */
static bool kbr_call_leave(struct kbr_calls *calls, struct kbr_call *call)
{
	bool queued;

	spin_lock(&calls->lock);
	calls->count--;
	queued = !list_empty(&call->node);
	list_del_init(&call->node);
	spin_unlock(&calls->lock);
	if (queued)
		kbr_call_put(call);
	return queued;
}

int kbr_call_start(struct kbr_broker *broker, struct kbr_call *call, unsigned int max)
{
	int err = call->body.err ?: kbr_call_queue(broker->calls, call, max);

	if (!err)
		kbr_fetcher_wake(broker, call->slow ? KBR_LINK_FOR_SLOW_CALLS : KBR_LINK_FOR_CALLS,
				 call->peer);
	return err;
}

bool kbr_call_finish(struct kbr_broker *broker, struct kbr_call *call)
{
	kbr_call_leave(broker->calls, call);
	/* Pairs with the release in kbr_call_end(), which publishes the result. */
	return smp_load_acquire(&call->step) == KBR_CALL_DONE && !call->err;
}

/* Wait until @call has passed @step, or the broker stops. Returns 0, -ETIMEDOUT or -EINTR. */
static int kbr_call_await(struct kbr_calls *calls, const struct kbr_call *call, u8 step,
			  unsigned int ms)
{
	long left;

	left = wait_event_killable_timeout(calls->wait, READ_ONCE(call->step) > step ||
					   READ_ONCE(calls->stopped), msecs_to_jiffies(ms));
	if (left < 0)
		return -EINTR;
	return left ? 0 : -ETIMEDOUT;
}

int kbr_call_wait(struct kbr_broker *broker, struct kbr_call *call, unsigned int connect_ms,
		  unsigned int ms)
{
	struct kbr_calls *calls = broker->calls;
	int err;

	err = kbr_call_start(broker, call, KBR_CALLS_MAX);
	if (err)
		return err;
	err = kbr_call_await(calls, call, KBR_CALL_QUEUED, connect_ms) ?:
	      kbr_call_await(calls, call, KBR_CALL_SENT, ms);
	/* Pairs with the release in kbr_call_end(), which publishes the result. */
	if (smp_load_acquire(&call->step) == KBR_CALL_DONE)
		err = call->err;
	else if (READ_ONCE(calls->stopped))
		err = -ENODEV;
	if (kbr_call_leave(calls, call) && err == -ETIMEDOUT)
		err = -EHOSTUNREACH;
	return err;
}

/* ---- for the fetcher ---- */

/* Return the oldest unsent call to @peer, or NULL. */
static struct kbr_call *kbr_calls_find_locked(struct kbr_calls *calls, s32 peer, bool slow)
{
	struct kbr_call *call;

	lockdep_assert_held(&calls->lock);
	list_for_each_entry(call, &calls->queue, node)
		if (call->peer == peer && call->slow == slow)
			return call;
	return NULL;
}

bool kbr_calls_wait_for(struct kbr_broker *broker, s32 peer, bool slow)
{
	struct kbr_calls *calls = broker->calls;
	bool any;

	spin_lock(&calls->lock);
	any = kbr_calls_find_locked(calls, peer, slow);
	spin_unlock(&calls->lock);
	return any;
}

struct kbr_call *kbr_call_next(struct kbr_broker *broker, s32 peer, bool slow)
{
	struct kbr_calls *calls = broker->calls;
	struct kbr_call *call;

	spin_lock(&calls->lock);
	call = kbr_calls_find_locked(calls, peer, slow);
	if (call) {
		list_del_init(&call->node);
		WRITE_ONCE(call->step, KBR_CALL_SENT);
	}
	spin_unlock(&calls->lock);
	if (call)
		wake_up_all(&calls->wait);
	return call;
}

void kbr_call_end(struct kbr_broker *broker, struct kbr_call *call, int err, const void *answer,
		  size_t len)
{
	if (!err && len > call->answer_max)
		err = -EPROTO;
	if (!err) {
		call->answer = kvmalloc(max_t(size_t, len, 1), GFP_KERNEL);
		if (!call->answer)
			err = -ENOMEM;
		else
			memcpy(call->answer, answer, len);
		call->len = len;
	}
	call->err = err;
	/* Publish the result; pairs with the acquires in kbr_call_wait() and kbr_call_finish(). */
	smp_store_release(&call->step, KBR_CALL_DONE);
	wake_up_all(&broker->calls->wait);
	kbr_call_put(call);
}

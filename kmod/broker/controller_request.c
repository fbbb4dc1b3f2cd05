// SPDX-License-Identifier: GPL-2.0-only
/* The open requests of a broker to its cluster's controller; see controller_request.h. */
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/cluster_internal.h"
#include "broker/partition.h"
#include "control/config_set.h"
#include "control/event.h"
#include "control/op.h"
#include "kbr_workqueue.h"

static bool kbr_request_is_isr(const struct kbr_cluster_request *request)
{
	return request->kind == KBR_REQUEST_ISR;
}

/* ---- allocation and release ---- */

static void kbr_cluster_request_release(struct kref *ref)
{
	struct kbr_cluster_request *request = container_of(ref, struct kbr_cluster_request, ref);

	if (kbr_request_is_isr(request)) {
		kbr_topic_put(request->part->topic);
	} else if (request->kind == KBR_REQUEST_ENTRIES) {
		kbr_entry_list_free(&request->entries);
	} else {
		kbr_config_set_free(&request->topic.set);
		kbr_config_set_free(&request->topic.del);
		kvfree(request->topic.assignment);
	}
	kbr_broker_put(request->broker);
	kfree(request);
}

void kbr_cluster_request_put(struct kbr_cluster_request *request)
{
	if (request)
		kref_put(&request->ref, kbr_cluster_request_release);
}

struct kbr_cluster_request *kbr_cluster_request_alloc(struct kbr_broker *broker,
						      enum kbr_cluster_request_kind kind)
{
	struct kbr_cluster_request *request = kzalloc(sizeof(*request), GFP_KERNEL);

	if (!request)
		return NULL;
	kref_init(&request->ref);
	kbr_broker_get(broker);
	request->broker = broker;
	request->kind = kind;
	request->deadline_ms = S64_MAX;
	INIT_LIST_HEAD(&request->node);
	return request;
}

const char *kbr_cluster_request_topic(const struct kbr_cluster_request *request)
{
	if (request->kind == KBR_REQUEST_LEAVE || request->kind == KBR_REQUEST_BROKER_SET ||
	    request->kind == KBR_REQUEST_ENTRIES)
		return NULL;
	if (kbr_request_is_isr(request))
		return request->part->topic->name;
	return request->topic.name[0] ? request->topic.name : NULL;
}

static void kbr_cluster_request_raise(struct kbr_cluster_request *request, enum kbr_event_kind kind)
{
	struct kbr_event event = {
		.kind = kind,
		.broker = request->broker,
		.request = request,
	};

	kbr_event_raise(request->broker->knet, &event);
}

/* ---- the table ---- */

static int kbr_requests_add(struct kbr_requests *requests, struct kbr_cluster_request *request,
			    struct kbr_refusal *why)
{
	bool bounded = !kbr_request_is_isr(request);
	int err;

	lockdep_assert_held(&requests->lock);
	if (requests->closed)
		return kbr_refuse(why, -ENODEV, 0, "broker %s is stopping", request->broker->name);
	/* A LEAVE request ignores KBR_CLUSTER_REQUESTS_MAX, so that a stopping broker can hand over its partitions. */
	if (bounded && requests->bounded >= KBR_CLUSTER_REQUESTS_MAX && request->kind != KBR_REQUEST_LEAVE)
		return kbr_refuse(why, -EAGAIN, 0,
				  "%u requests are already waiting for the cluster's controller; try again",
				  requests->bounded);
	err = xa_insert(&requests->open, requests->last_id + 1, request, GFP_KERNEL);
	if (err)
		return err;
	request->id = ++requests->last_id;
	request->opened_ms = kbr_clock_mono_ms();
	kref_get(&request->ref);	/* the table's reference */
	WRITE_ONCE(requests->count, requests->count + 1);
	requests->bounded += bounded;
	return 0;
}

/* Remove request @id from the table. The caller inherits the table's reference and must complete the request. */
static struct kbr_cluster_request *kbr_requests_take(struct kbr_requests *requests,
						     unsigned long id)
{
	struct kbr_cluster_request *request;

	lockdep_assert_held(&requests->lock);
	request = xa_erase(&requests->open, id);
	if (!request)
		return NULL;
	list_del_init(&request->node);
	if (kbr_request_is_isr(request))
		hash_del(&request->by_part);
	WRITE_ONCE(requests->count, requests->count - 1);
	requests->bounded -= !kbr_request_is_isr(request);
	return request;
}

unsigned int kbr_requests_count(struct kbr_requests *requests)
{
	return READ_ONCE(requests->count);
}

/* ---- completion ---- */

/* Complete @request, which kbr_requests_take() returned, and drop the table's reference. */
static void kbr_cluster_request_end(struct kbr_cluster_request *request, int err,
				    const char *message)
{
	kbr_cluster_request_raise(request, KBR_EVENT_REQUEST_DEL);
	if (request->op) {
		if (err && message)
			kbr_refuse(&request->op->why, err, 0, "%s", message);
		kbr_op_end(request->op, err);
		request->op = NULL;
	}
	if (request->done)
		request->done(request, err);
	kbr_cluster_request_put(request);
}

int kbr_cluster_request_answer(struct kbr_broker *broker, u64 id, int error, const char *message,
			       u16 factor, struct kbr_refusal *why)
{
	struct kbr_cluster *cluster = kbr_cluster_of(broker);
	struct kbr_cluster_request *request = NULL;

	if (!cluster)
		return kbr_refuse(why, -EINVAL, 0,
				  "broker %s is not in a cluster, so it has no requests to a controller",
				  broker->name);
	mutex_lock(&cluster->requests.lock);
	if (id <= ULONG_MAX)
		request = kbr_requests_take(&cluster->requests, id);
	mutex_unlock(&cluster->requests.lock);
	if (!request)
		return kbr_refuse(why, -ENOENT, KBROKER_A_REQUEST_ID,
				  "request %llu is not open: it was answered or has timed out",
				  (unsigned long long)id);
	if (request->op)
		request->op->factor = factor;
	kbr_cluster_request_end(request, error, message);
	return 0;
}

/* Remove and return the first expired request. If there is none, @next_ms gets the time until the next deadline. */
static struct kbr_cluster_request *kbr_requests_take_late(struct kbr_requests *requests,
							  s64 *next_ms)
{
	struct kbr_cluster_request *request;
	s64 now_ms = kbr_clock_mono_ms();

	*next_ms = S64_MAX;
	list_for_each_entry(request, &requests->timed, node) {
		if (request->deadline_ms <= now_ms)
			return kbr_requests_take(requests, request->id);
		*next_ms = min(*next_ms, request->deadline_ms - now_ms);
	}
	return NULL;
}

static void kbr_requests_deadline(struct work_struct *work)
{
	struct kbr_requests *requests = container_of(work, struct kbr_requests, deadline.work);
	struct kbr_cluster_request *request;
	s64 next_ms;

	for (;;) {
		mutex_lock(&requests->lock);
		request = kbr_requests_take_late(requests, &next_ms);
		if (!request && next_ms < S64_MAX)
			mod_delayed_work(system_percpu_wq, &requests->deadline,
					 msecs_to_jiffies(next_ms));
		mutex_unlock(&requests->lock);
		if (!request)
			break;
		kbr_cluster_request_end(request, -ETIMEDOUT,
					"the cluster's controller did not answer in time");
	}
}

/* ---- topics, leaving ---- */

int kbr_cluster_request_open(struct kbr_cluster_request *request, s64 timeout_ms,
			     struct kbr_refusal *why)
{
	struct kbr_requests *requests = &kbr_cluster_of(request->broker)->requests;
	int err;

	mutex_lock(&requests->lock);
	err = kbr_requests_add(requests, request, why);
	if (!err) {
		request->deadline_ms = request->opened_ms + timeout_ms;
		list_add_tail(&request->node, &requests->timed);
		/* The work scans all deadlines and rearms itself for the earliest. */
		mod_delayed_work(system_percpu_wq, &requests->deadline, 0);
	}
	mutex_unlock(&requests->lock);
	if (!err)
		kbr_cluster_request_raise(request, KBR_EVENT_REQUEST_NEW);
	return err;
}

/* ---- in-sync sets ---- */

static struct kbr_cluster_request *kbr_requests_find_isr(struct kbr_requests *requests,
							 const struct kbr_partition *part)
{
	struct kbr_cluster_request *request;

	lockdep_assert_held(&requests->lock);
	hash_for_each_possible(requests->isr, request, by_part, (unsigned long)part)
		if (request->part == part)
			return request;
	return NULL;
}

static bool kbr_isr_wish_same(const struct kbr_isr_wish *a, const struct kbr_isr_wish *b)
{
	return a->leader_epoch == b->leader_epoch && a->partition_epoch == b->partition_epoch &&
	       a->lost == b->lost && a->count == b->count && !memcmp(a->id, b->id, a->count * sizeof(a->id[0])) &&
	       !memcmp(a->epoch, b->epoch, a->count * sizeof(a->epoch[0]));
}

/* Add @request in place of its partition's open request, which is returned in @old with the table's reference. */
static int kbr_requests_put_isr(struct kbr_requests *requests, struct kbr_cluster_request *request,
				struct kbr_cluster_request **old)
{
	int err;

	*old = kbr_requests_find_isr(requests, request->part);
	if (*old && kbr_isr_wish_same(&(*old)->isr, &request->isr)) {
		*old = NULL;
		return -EALREADY;
	}
	/*
	 * Drop a request that is based on an older partition epoch, which the controller would refuse. Also drop one
	 * that was built before this replica reported its log as damaged or missing (isr.lost), because such a replica
	 * must not propose an in-sync set.
	 */
	if (*old && (request->isr.partition_epoch < (*old)->isr.partition_epoch ||
		     (request->isr.partition_epoch == (*old)->isr.partition_epoch &&
		      (*old)->isr.lost && !request->isr.lost))) {
		*old = NULL;
		return -ESTALE;
	}
	err = kbr_requests_add(requests, request, NULL);
	if (err) {
		*old = NULL;
		return err;
	}
	if (*old)
		kbr_requests_take(requests, (*old)->id);
	hash_add(requests->isr, &request->by_part, (unsigned long)request->part);
	return 0;
}

int kbr_cluster_isr_request(struct kbr_partition *part, const struct kbr_isr_wish *wish)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_cluster *cluster = kbr_cluster_of(broker);
	struct kbr_cluster_request *request, *old;
	int err;

	if (!cluster || wish->count > KBROKER_REPLICAS_MAX)
		return -EINVAL;
	request = kbr_cluster_request_alloc(broker, KBR_REQUEST_ISR);
	if (!request)
		return -ENOMEM;
	kbr_topic_get(part->topic);
	request->part = part;
	request->isr = *wish;
	mutex_lock(&cluster->requests.lock);
	/* Check under the lock: a deletion first marks the topic as gone, then withdraws its requests. */
	old = NULL;
	err = -ENODEV;
	if (!kbr_topic_gone(part->topic))
		err = kbr_requests_put_isr(&cluster->requests, request, &old);
	mutex_unlock(&cluster->requests.lock);
	/* The replaced request gets no event of its own; the event for the new one implies its end. */
	kbr_cluster_request_put(old);
	if (!err)
		kbr_cluster_request_raise(request, KBR_EVENT_REQUEST_NEW);
	kbr_cluster_request_put(request);
	return err == -EALREADY ? 0 : err;
}

void kbr_cluster_isr_drop(struct kbr_partition *part)
{
	struct kbr_cluster *cluster = kbr_cluster_of(part->topic->broker);
	struct kbr_cluster_request *request;

	if (!cluster)
		return;
	mutex_lock(&cluster->requests.lock);
	request = kbr_requests_find_isr(&cluster->requests, part);
	if (request)
		kbr_requests_take(&cluster->requests, request->id);
	mutex_unlock(&cluster->requests.lock);
	if (request)
		kbr_cluster_request_end(request, 0, NULL);
}

void kbr_cluster_topic_drop(struct kbr_topic *topic)
{
	struct kbr_partition *part;
	unsigned int i;

	if (!kbr_cluster_is_member(topic->broker))
		return;
	for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
		kbr_cluster_isr_drop(part);
}

/* ---- lookup ---- */

struct kbr_cluster_request *kbr_cluster_request_lookup(struct kbr_broker *broker, u64 id)
{
	struct kbr_cluster_request *request;

	request = id ? kbr_cluster_request_next(broker, id - 1) : NULL;
	if (!request || request->id == id)
		return request;
	kbr_cluster_request_put(request);
	return NULL;
}

struct kbr_cluster_request *kbr_cluster_request_next(struct kbr_broker *broker, u64 after)
{
	struct kbr_cluster *cluster = kbr_cluster_of(broker);
	struct kbr_cluster_request *request;
	unsigned long id = after;

	if (!cluster || after >= ULONG_MAX)
		return NULL;
	mutex_lock(&cluster->requests.lock);
	request = xa_find_after(&cluster->requests.open, &id, ULONG_MAX, XA_PRESENT);
	if (request)
		kref_get(&request->ref);
	mutex_unlock(&cluster->requests.lock);
	return request;
}

/* ---- setup and shutdown ---- */

void kbr_requests_init(struct kbr_requests *requests)
{
	mutex_init(&requests->lock);
	xa_init(&requests->open);
	INIT_LIST_HEAD(&requests->timed);
	hash_init(requests->isr);
	INIT_DELAYED_WORK(&requests->deadline, kbr_requests_deadline);
}

void kbr_requests_close(struct kbr_requests *requests)
{
	struct kbr_cluster_request *request;
	unsigned long id = 0;

	do {
		mutex_lock(&requests->lock);
		requests->closed = true;
		request = xa_find(&requests->open, &id, ULONG_MAX, XA_PRESENT);
		if (request)
			kbr_requests_take(requests, id);
		mutex_unlock(&requests->lock);
		if (request)
			kbr_cluster_request_end(request, -ENODEV, "the broker is stopping");
	} while (request);
	cancel_delayed_work_sync(&requests->deadline);
}

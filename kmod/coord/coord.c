// SPDX-License-Identifier: GPL-2.0-only
/* Creates the topic of a coordinator; its start and stop. See coord.h. */
#include <linux/mm.h>
#include <linux/string.h>

#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/topic.h"
#include "control/config_set.h"
#include "control/hooks.h"
#include "coord/coord.h"
#include "coord/coord_lead.h"
#include "coord/coord_load.h"

/* segment.bytes of the topic, as in Kafka: small, since only whole segments are removed */
#define KBR_COORD_SEGMENT	"104857600"

void kbr_coord_set_state(struct kbr_coord *coord, enum kbr_coord_state state, int err)
{
	down_write(&coord->lock);
	if (!kbr_coord_stopped(coord)) {
		/* The release publishes the loaded objects to callers that see READY. */
		smp_store_release(&coord->state, state);
		WRITE_ONCE(coord->err, err);
	}
	up_write(&coord->lock);
	wake_up_all(&coord->wait);
}

struct kbr_topic *kbr_coord_get_topic(struct kbr_coord *coord)
{
	struct kbr_topic *topic;

	down_read(&coord->lock);
	topic = kbr_coord_stopped(coord) ? NULL : coord->topic;
	if (topic)
		kbr_topic_get(topic);
	up_read(&coord->lock);
	return topic;
}

static int kbr_coord_make(struct kbr_coord *coord)
{
	struct kbr_broker *broker = coord->broker;
	struct kbr_topic_params params = {
		.name = coord->ops->topic,
		.partitions = coord->ops->partitions(broker),
		.replication_factor = clamp(kbr_cluster_peers(broker), 1u, 3u),
		.internal = true,
	};
	struct kbr_refusal why;
	u32 op_id;
	int err;

	/*
	 * No record expires: compaction removes dead ones. The broker
	 * acknowledges a commit once it is on disk, even if the defaults for topics differ.
	 */
	err = kbr_config_set_put(&params.configs, "retention.ms", "-1");
	if (!err)
		err = kbr_config_set_put(&params.configs, "retention.bytes", "-1");
	if (!err)
		err = kbr_config_set_put(&params.configs, "segment.bytes", KBR_COORD_SEGMENT);
	if (!err)
		err = kbr_config_set_put(&params.configs, "flush.policy", "sync");
	if (!err)
		err = kbr_config_set_put(&params.configs, "cleanup.policy", "compact");
	if (!err)
		err = kbr_hooks.create_topic(broker, &params, &op_id, &why);
	kbr_config_set_free(&params.configs);
	if (err && err != -EEXIST) {
		kbr_coord_set_state(coord, KBR_COORD_ABSENT, 0);
		return err;
	}
	/* The load runs after the creation, on the same ordered queue; a member loads when it hears of the topic. */
	if (!kbr_cluster_is_member(broker))
		queue_work(broker->ops_wq, &coord->load);
	else if (err)
		kbr_coord_topic_told(coord, coord->ops->topic, 0);	/* the topic exists: retry its load */
	return -EAGAIN;
}

void kbr_coord_topic_told(struct kbr_coord *coord, const char *name, int err)
{
	bool load;

	/* After -EEXIST another node has created the topic, and the controller will announce it here, too. */
	if (strcmp(name, coord->ops->topic) || err == -EEXIST)
		return;
	down_write(&coord->lock);
	/*
	 * On a standalone broker the load work runs next on the same queue, and reports the error.
	 * -EINPROGRESS means that the topic still lacks partitions, and the daemon tries again.
	 */
	if (!kbr_cluster_is_member(coord->broker) || err == -EINPROGRESS) {
		if (coord->state == KBR_COORD_MAKING)
			WRITE_ONCE(coord->err, err);
		up_write(&coord->lock);
		return;
	}
	load = !err && (coord->state == KBR_COORD_ABSENT || coord->state == KBR_COORD_MAKING);
	if (load)
		WRITE_ONCE(coord->state, KBR_COORD_LOADING);
	up_write(&coord->lock);
	if (load)
		queue_work(coord->broker->work_wq, &coord->load);
	else if (err && READ_ONCE(coord->state) == KBR_COORD_MAKING)
		kbr_coord_set_state(coord, KBR_COORD_ABSENT, err);
}

bool kbr_coord_is_unused(const struct kbr_coord *coord)
{
	struct kbr_topic *topic;

	if (kbr_cluster_lacks_topics(coord->broker))
		return false;
	topic = kbr_topic_lookup(coord->broker, coord->ops->topic);
	kbr_topic_put(topic);
	return !topic;
}

int kbr_coord_ready(struct kbr_coord *coord, bool create)
{
	bool make = false;
	int err;

	/* pairs with the release in kbr_coord_set_state() */
	if (likely(smp_load_acquire(&coord->state) == KBR_COORD_READY))
		return 0;
	down_write(&coord->lock);
	err = -EAGAIN;
	if (coord->state == KBR_COORD_READY) {
		err = 0;
	} else if (kbr_coord_stopped(coord)) {
		err = -ENODEV;
	} else if (coord->state == KBR_COORD_ABSENT) {
		err = coord->err ?: -ENOENT;
		WRITE_ONCE(coord->err, 0);
		make = create && err == -ENOENT;
		if (make)
			WRITE_ONCE(coord->state, KBR_COORD_MAKING);
	}
	up_write(&coord->lock);
	return make ? kbr_coord_make(coord) : err;
}

void kbr_coord_init(struct kbr_coord *coord, struct kbr_broker *broker,
		    const struct kbr_coord_ops *ops)
{
	coord->ops = ops;
	coord->broker = broker;
	coord->wq = broker->work_wq;
	init_rwsem(&coord->lock);
	init_waitqueue_head(&coord->wait);
	INIT_WORK(&coord->load, kbr_coord_load_work);
	INIT_DELAYED_WORK(&coord->move, kbr_coord_move_work);
}

void kbr_coord_start(struct kbr_coord *coord)
{
	struct kbr_broker *broker = coord->broker;
	struct kbr_topic *topic = kbr_topic_lookup(broker, coord->ops->topic);
	bool guessed;

	if (!topic)
		return;
	/* A topic that was made from its directories has only the two configs of retention. */
	guessed = topic->config_set.count == 2 &&
		  kbr_config_set_get(&topic->config_set, "retention.bytes");
	if (!kbr_cluster_is_member(broker))
		kbr_coord_compact(topic);
	kbr_topic_put(topic);
	/* It may lack partitions, and their number places the names; see kbr_coord_moved(). */
	if (guessed && kbr_cluster_is_member(broker)) {
		WRITE_ONCE(coord->state, KBR_COORD_MAKING);
		return;
	}
	WRITE_ONCE(coord->state, KBR_COORD_LOADING);
	queue_work(broker->work_wq, &coord->load);
}

void kbr_coord_stop(struct kbr_coord *coord)
{
	kbr_coord_set_state(coord, KBR_COORD_STOPPED, 0);
	cancel_work_sync(&coord->load);
	cancel_delayed_work_sync(&coord->move);
}

void kbr_coord_put_topic(struct kbr_coord *coord)
{
	kbr_topic_put(coord->topic);
	coord->topic = NULL;
}

void kbr_coord_free(struct kbr_coord *coord)
{
	kvfree(coord->parts);
	coord->parts = NULL;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * DescribeLogDirs 1-5, AlterReplicaLogDirs 1-2 and DescribeProducers 0: the disk usage of this broker's logs, and the
 * idempotent producers of each partition.
 */
#include <linux/mm.h>

#include "base/error.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "server/admin.h"
#include "storage/producer.h"

/* ---- DescribeLogDirs ---- */

/* Write the size and lag of @part. Return: false if this broker has no log of it. */
static bool kbr_log_dirs_put_partition(struct kbr_request *req, struct kbr_partition *part)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_partition_info info;

	if (!kbr_partition_opened(part))
		return false;
	kbr_partition_describe(part, &info);
	kbr_put_s32(w, (s32)part->index);
	kbr_put_s64(w, kbr_log_size(&part->log));
	/* A follower that is catching up may know a high watermark above its own end. */
	kbr_put_s64(w, max(info.hw - info.log_end, 0LL));
	kbr_put_bool(w, false);		/* is_future_key: a broker has only one directory */
	kbr_put_tags(w);
	return true;
}

static void kbr_log_dirs_put_dir(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_wire_writer *w = &req->reply;
	u64 total, usable;
	bool known;
	size_t at;

	kbr_put_s16(w, KBR_KAFKA_NONE);
	kbr_put_string(w, broker->dir_path);
	at = kbr_put_open_count(w);
	kbr_wire_writer_patch_count(w, at, kbr_admin_each_topic(req, kbr_log_dirs_put_partition));
	if (req->header.version >= 4) {
		known = !kbr_dir_stat_space(broker->dir, &total, &usable);
		kbr_put_s64(w, known ? total : -1);
		kbr_put_s64(w, known ? usable : -1);
	}
	if (req->header.version >= 5)
		kbr_put_bool(w, false);	/* is_cordoned */
	kbr_put_tags(w);
}

static enum kbr_request_state kbr_describe_log_dirs_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;
	bool may = kbr_request_may_admin(req, KBR_ACL_DESCRIBE);

	kbr_put_s32(w, 0);		/* throttle */
	if (req->header.version >= 3)
		kbr_put_s16(w, may ? KBR_KAFKA_NONE : KBR_KAFKA_CLUSTER_AUTHORIZATION);
	kbr_put_count(w, may);
	if (may)
		kbr_log_dirs_put_dir(req);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_describe_log_dirs = {
	.start = kbr_describe_log_dirs_start,
	.looks = true,
};

/* ---- AlterReplicaLogDirs ---- */

/* A broker has one directory, so a replica can only be "moved" to where it already is. */
static s16 kbr_move_check(struct kbr_request *req, bool here, struct kbr_topic *topic, s32 index)
{
	struct kbr_partition *part;

	if (!kbr_request_may_admin(req, KBR_ACL_ALTER))
		return KBR_KAFKA_CLUSTER_AUTHORIZATION;
	if (!here)
		return KBR_KAFKA_LOG_DIR_NOT_FOUND;
	part = topic && index >= 0 ? kbr_topic_partition(topic, index) : NULL;
	if (!part)
		return KBR_KAFKA_UNKNOWN_TOPIC;
	return kbr_partition_opened(part) ? KBR_KAFKA_NONE : KBR_KAFKA_REPLICA_NOT_AVAILABLE;
}

static void kbr_move_put_topic(struct kbr_request *req, bool here)
{
	struct kbr_wire_reader *r = &req->body;
	struct kbr_wire_writer *w = &req->reply;
	char text[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_str name = kbr_get_string(r);
	s32 index, count = kbr_get_count(r);
	struct kbr_topic *topic = NULL;

	if (!kbr_str_copy(&name, text, sizeof(text)))
		topic = kbr_topic_lookup(kbr_request_broker(req), text);
	kbr_put_str(w, &name);
	kbr_put_count(w, count);
	kbr_request_for_each(req, count) {
		index = kbr_get_s32(r);
		kbr_put_s32(w, index);
		kbr_put_s16(w, kbr_move_check(req, here, topic, index));
		kbr_put_tags(w);
	}
	kbr_get_tags(r);
	kbr_put_tags(w);
	kbr_topic_put(topic);
}

static enum kbr_request_state kbr_alter_replica_log_dirs_start(struct kbr_request *req)
{
	s32 topics, found = 0, dirs = kbr_get_count(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_str path;
	size_t at;
	bool here;

	kbr_put_s32(w, 0);		/* throttle */
	at = kbr_put_open_count(w);
	kbr_request_for_each(req, dirs) {
		path = kbr_get_string(&req->body);
		here = kbr_str_equal(&path, kbr_request_broker(req)->dir_path);
		topics = kbr_get_count(&req->body);
		found += topics;
		kbr_request_for_each(req, topics)
			kbr_move_put_topic(req, here);
		kbr_get_tags(&req->body);
	}
	kbr_wire_writer_patch_count(w, at, found);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_alter_replica_log_dirs = {
	.start = kbr_alter_replica_log_dirs_start,
	.looks = true,
};

/* ---- DescribeProducers ---- */

static void kbr_producers_put(struct kbr_request *req, const void *producers, size_t len)
{
	struct kbr_wire_writer *w = &req->reply;
	size_t at = kbr_put_open_count(w);
	struct kbr_producer_view view;
	u32 count = 0;

	while (!w->err && kbr_producer_view(producers, len, count, &view)) {
		kbr_put_s64(w, view.id);
		kbr_put_s32(w, view.epoch);
		kbr_put_s32(w, view.last_sequence);
		kbr_put_s64(w, view.last_timestamp);
		kbr_put_s32(w, view.coordinator_epoch);
		kbr_put_s64(w, view.txn_first);
		kbr_put_tags(w);
		count++;
	}
	kbr_wire_writer_patch_count(w, at, (s32)count);
}

static void kbr_producers_partition(struct kbr_request *req, struct kbr_topic *topic, int err,
				    void *ctx)
{
	s32 index = kbr_get_s32(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_partition *part = NULL;
	void *producers = NULL;
	size_t len = 0;

	if (!err && index >= 0)
		part = kbr_topic_partition(topic, index);
	if (!err)
		err = part ? kbr_replica_check_leader(part) : -ENOENT;
	if (!err)
		err = kbr_partition_producers(part, &producers, &len);
	kbr_put_s32(w, index);
	kbr_put_error(w, kbr_error_to_kafka(err), NULL);
	kbr_producers_put(req, producers, len);
	kbr_put_tags(w);
	kvfree(producers);
}

static enum kbr_request_state kbr_describe_producers_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;

	kbr_put_s32(w, 0);		/* throttle */
	kbr_request_answer_topics(req, KBR_MAY_CONSUME, kbr_producers_partition, NULL);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_describe_producers = {
	.start = kbr_describe_producers_start,
	.looks = true,
};

// SPDX-License-Identifier: GPL-2.0-only
/*
 * The metadata log of a standalone broker, __cluster_metadata-0: opens,
 * replays, appends to and shortens it. metadata_record.c has the format of a
 * record; a visitor applies the records to the broker's topics.
 *
 * There is one writer at a time: first the broker's start, then its ordered
 * queue.
 */
#include <linux/printk.h>
#include <linux/random.h>
#include <linux/rbtree.h>
#include <linux/sizes.h>
#include <linux/slab.h>
#include <linux/uio.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/trash.h"
#include "codec/record.h"
#include "control/config_set.h"
#include "metadata/metadata.h"
#include "metadata/metadata_record.h"
#include "metadata/producer_id.h"
#include "storage/checkpoint.h"
#include "storage/log_gaps.h"

#define KBR_METADATA_DIR	KBR_METADATA_TOPIC "-0"
#define KBR_METADATA_STRAY	KBR_METADATA_DIR ".%016llx-stray"
/* The remains of a damaged log have this name while the broker writes a new one. */
#define KBR_METADATA_REMAINS	KBR_METADATA_DIR ".0000000000000000-stray"
/* Size of the batch buffer, which holds the largest value or many small ones */
#define KBR_METADATA_BATCH	(256u << 10)
/* The log is not compacted for fewer obsolete bytes than this. */
#define KBR_METADATA_DEAD_MIN	(64u << 10)

/**
 * struct kbr_metadata - the metadata log and its buffers
 * @log: the log
 * @config: the log's settings, which disable retention
 * @batch: where a batch is built or read, KBR_METADATA_BATCH bytes
 * @value: where a value is built, KBR_METADATA_VALUE_MAX bytes
 * @bytes: size of all values since the log start
 * @check_at: check for obsolete records once @bytes reaches this
 * @doubt: the log was replaced, or may have a record that failed to sync; it must be rewritten
 * @damaged: the log's files were damaged while it was open, and are not restored yet
 */
struct kbr_metadata {
	struct kbr_log log;
	struct kbr_log_config config;
	void *batch;
	void *value;
	u64 bytes;
	u64 check_at;
	bool doubt;
	bool damaged;
};

static const u8 kbr_metadata_topic_id[16] = { [15] = 1 };	/* Kafka's id of that topic */

/* ---- replay ---- */

/* A topic's state according to the records replayed so far */
struct kbr_metadata_entry {
	struct rb_node node;
	bool deleted;
	struct kbr_topic_record topic;
	char name[KBR_TOPIC_NAME_MAX + 1];
};

struct kbr_metadata_replay {
	struct kbr_broker *broker;
	struct rb_root topics;
	bool has_own;
	struct kbr_metadata_broker own;
	struct kbr_refusal *why;
};

static struct kbr_metadata_entry *kbr_metadata_entry_get(struct kbr_metadata_replay *replay,
							 const char *name)
{
	struct rb_node **link = &replay->topics.rb_node, *parent = NULL;
	struct kbr_metadata_entry *entry;

	while (*link) {
		int order;

		parent = *link;
		entry = rb_entry(parent, struct kbr_metadata_entry, node);
		order = strcmp(name, entry->name);
		if (!order)
			return entry;
		link = order < 0 ? &parent->rb_left : &parent->rb_right;
	}
	entry = kzalloc(sizeof(*entry), GFP_KERNEL);
	if (!entry)
		return NULL;
	strscpy(entry->name, name, sizeof(entry->name));
	rb_link_node(&entry->node, parent, link);
	rb_insert_color(&entry->node, &replay->topics);
	return entry;
}

static void kbr_metadata_replay_free(struct kbr_metadata_replay *replay)
{
	struct kbr_metadata_entry *entry, *next;

	rbtree_postorder_for_each_entry_safe(entry, next, &replay->topics, node) {
		kbr_config_set_free(&entry->topic.configs);
		kfree(entry);
	}
	kbr_metadata_broker_free(&replay->own);
}

/* Each record holds the whole state of its topic or broker, so the last record wins. */
static int kbr_metadata_replay_value(struct kbr_metadata_replay *replay, const void *buf,
				     size_t len)
{
	struct kbr_metadata_value value;
	struct kbr_metadata_entry *entry;
	int err;

	err = kbr_metadata_decode(&value, buf, len, replay->why);
	if (err)
		return err;
	if (value.type == KBR_METADATA_BROKER_PUT) {
		kbr_metadata_broker_free(&replay->own);
		replay->own = value.broker;
		replay->has_own = true;
		return 0;
	}
	entry = kbr_metadata_entry_get(replay, value.topic.name);
	if (!entry) {
		kbr_config_set_free(&value.topic.configs);
		return -ENOMEM;
	}
	kbr_config_set_free(&entry->topic.configs);
	entry->topic = value.topic;
	entry->topic.name = entry->name;
	entry->deleted = value.type == KBR_METADATA_TOPIC_DEL;
	replay->broker->metadata->bytes += len;
	return 0;
}

/* Replay the records of the batch at @buf, skipping those below offset @start. */
static int kbr_metadata_replay_batch(struct kbr_metadata_replay *replay, const void *buf,
				     const struct kbr_batch *batch, s64 start)
{
	struct kbr_record_iter it;
	struct kbr_record rec;
	int err;

	err = kbr_batch_check_crc(buf, batch->size);
	if (err)
		return err;
	if (kbr_batch_codec(batch) != KBR_CODEC_NONE)
		return -EBADMSG;
	kbr_record_iter_init(&it, batch, buf + KBR_BATCH_HEADER_LEN,
			     batch->size - KBR_BATCH_HEADER_LEN);
	while ((err = kbr_record_next(&it, &rec)) > 0) {
		if (rec.offset < start)
			continue;
		if (!rec.value)
			return -EBADMSG;
		err = kbr_metadata_replay_value(replay, rec.value, rec.value_len);
		if (err) {
			pr_err("%s: %s: cannot use the record at offset %lld (%d)\n",
			       replay->broker->name, KBR_METADATA_DIR, rec.offset, err);
			return err;
		}
	}
	return err;
}

static int kbr_metadata_replay(struct kbr_metadata_replay *replay)
{
	struct kbr_metadata *meta = replay->broker->metadata;
	s64 start = kbr_log_start(&meta->log);
	struct kbr_log_pos pos = { .offset = start };
	struct kbr_batch batch;
	struct iov_iter iter;
	struct kvec vec;
	size_t room, at;
	ssize_t got;
	int err;

	for (;;) {
		vec.iov_base = meta->batch;
		vec.iov_len = KBR_METADATA_BATCH;
		iov_iter_kvec(&iter, ITER_DEST, &vec, 1, vec.iov_len);
		got = kbr_log_read(&meta->log, &pos, kbr_log_end(&meta->log), &iter, &room, NULL);
		if (got <= 0)
			return got == -EMSGSIZE ? -EBADMSG : got;
		for (at = 0; at < got; at += batch.size) {
			err = kbr_batch_decode(&batch, meta->batch + at, got - at);
			if (err || batch.size > got - at)
				return -EBADMSG;
			err = kbr_metadata_replay_batch(replay, meta->batch + at, &batch, start);
			if (err)
				return err;
		}
	}
}

/* Pass the final state to the visitor: the broker first, since topics inherit its configs. */
static int kbr_metadata_visit(struct kbr_metadata_replay *replay,
			      const struct kbr_metadata_visitor *visitor)
{
	struct kbr_broker *broker = replay->broker;
	struct rb_node *node;
	int err = 0;

	if (replay->has_own)
		err = visitor->broker(broker, &replay->own, replay->why);
	if (broker->metadata->doubt)
		return err ?: visitor->lost(broker, replay->why);
	for (node = rb_first(&replay->topics); node && !err; node = rb_next(node)) {
		struct kbr_metadata_entry *entry = rb_entry(node, struct kbr_metadata_entry, node);

		if (entry->deleted)
			err = visitor->deleted(broker, entry->name, entry->topic.id);
		else
			err = visitor->topic(broker, &entry->topic, replay->why);
		cond_resched();
	}
	return err;
}

/* ---- open and close ---- */

static struct kbr_metadata *kbr_metadata_alloc(void)
{
	struct kbr_metadata *meta = kzalloc(sizeof(*meta), GFP_KERNEL);

	if (!meta)
		return NULL;
	meta->batch = kvmalloc(KBR_METADATA_BATCH, GFP_KERNEL);
	meta->value = kvmalloc(KBR_METADATA_VALUE_MAX, GFP_KERNEL);
	if (!meta->batch || !meta->value) {
		kvfree(meta->batch);
		kvfree(meta->value);
		kfree(meta);
		return NULL;
	}
	meta->config = kbr_log_config_default;
	meta->config.segment_bytes = 1 << 20;
	meta->config.retention_ms = -1;
	meta->config.retention_bytes = -1;
	meta->config.segment_ms = S64_MAX;
	meta->config.file_delete_delay_ms = 0;
	meta->config.retain = true;
	/* Use the space reserved for root, so that a topic can be deleted while the disk is full. */
	meta->config.privileged = true;
	meta->check_at = KBR_METADATA_DEAD_MIN;
	return meta;
}

static void kbr_metadata_free(struct kbr_metadata *meta)
{
	kvfree(meta->batch);
	kvfree(meta->value);
	kfree(meta);
}

int kbr_metadata_set_aside(struct kbr_broker *broker, struct kbr_log_rest *rest)
{
	char name[sizeof(KBR_METADATA_DIR) + 32];
	int err;

	snprintf(name, sizeof(name), KBR_METADATA_STRAY, get_random_u64());
	err = kbr_log_copy_rest(broker->metadata_log, rest, name, kbr_metadata_topic_id) ?:
	      kbr_dir_sync(broker->dir, name) ?: kbr_dir_sync(broker->dir, "");
	if (err)
		kbr_log_discard_unopened(broker->dir, name);
	else
		pr_warn("%s: %s: truncated the log at the corruption at offset %lld; later changes to topics and configs are set aside in %s\n",
			broker->name, KBR_METADATA_DIR, rest->from.offset, name);
	return err;
}

static int kbr_metadata_open_log(struct kbr_broker *broker, bool clean, s64 recovery_point,
				 s64 start, struct kbr_refusal *why)
{
	struct kbr_metadata *meta = broker->metadata;
	struct kbr_log_report report = { .damaged_offset = -1 };
	int err;

	err = kbr_log_open(&meta->log, &broker->env, KBR_METADATA_DIR, kbr_metadata_topic_id,
			   &meta->config, clean ? KBR_LOG_CLEAN : 0, recovery_point, start, &report);
	if (err == -ENOENT && recovery_point <= 0)
		err = kbr_log_create(&meta->log, &broker->env, KBR_METADATA_DIR,
				     kbr_metadata_topic_id, &meta->config, 0);
	if (err)
		return kbr_refuse(why, err, 0, "cannot open %s", KBR_METADATA_DIR);
	if (report.damaged_offset >= 0) {
		kbr_log_abandon(&meta->log);
		return kbr_refuse(why, -EBADMSG, 0,
				  "%s is corrupt at offset %lld, although it was synced: the broker's topics are unknown",
				  KBR_METADATA_DIR, report.damaged_offset);
	}
	if (!clean || meta->log.epoch < 0)
		err = kbr_log_set_epoch(&meta->log, max(kbr_log_last_epoch(&meta->log) + 1, 0));
	if (err)
		kbr_log_abandon(&meta->log);
	return err;
}

/* Forget what @replay has found in the log, and give it the copy of the broker's record. */
static int kbr_metadata_replay_copy(struct kbr_metadata_replay *replay)
{
	struct kbr_broker *broker = replay->broker;
	struct kbr_batch batch;
	size_t len;
	char *buf;
	int err;

	kbr_metadata_replay_free(replay);
	*replay = (struct kbr_metadata_replay) { .broker = broker, .why = replay->why };
	err = kbr_checkpoint_read(broker->dir, KBR_METADATA_COPY, KBR_METADATA_BATCH, &buf, &len);
	if (err)
		return err;
	if (kbr_batch_decode(&batch, buf, len) || batch.size != len)
		err = -EBADMSG;
	else
		err = kbr_metadata_replay_batch(replay, buf, &batch, S64_MIN);
	kvfree(buf);
	return err;
}

/* Set the log aside. The new one begins at @base, so that it contradicts no checkpoint. */
static int kbr_metadata_replace(struct kbr_broker *broker, s64 base, struct kbr_refusal *why)
{
	struct kbr_metadata *meta = broker->metadata;
	char name[sizeof(KBR_METADATA_DIR) + 32];
	int err;

	snprintf(name, sizeof(name), KBR_METADATA_STRAY, get_random_u64());
	err = kbr_dir_rename(broker->dir, KBR_METADATA_DIR, name);
	if (!err || err == -ENOENT)
		err = kbr_log_create(&meta->log, &broker->env, KBR_METADATA_DIR,
				     kbr_metadata_topic_id, &meta->config, base);
	if (err)
		return err;
	pr_warn("%s: %s: corrupt, missing or outdated; restoring the topics from the cluster\n",
		broker->name, KBR_METADATA_DIR);
	why->text[0] = '\0';
	meta->doubt = true;
	err = kbr_log_set_epoch(&meta->log, 0);
	if (err)
		kbr_log_abandon(&meta->log);
	return err;
}

/* Replay the open log, and close it after an error. */
static int kbr_metadata_load(struct kbr_metadata_replay *replay, s64 synced)
{
	struct kbr_log *log = replay->broker->metadata_log;
	int err = kbr_metadata_replay(replay);

	/* A log that begins above 0 was rewritten, and a rewrite ends with the broker's record. */
	if (!err && (kbr_log_end(log) < synced ||
		     ((synced || kbr_log_start(log)) && !replay->has_own)))
		err = kbr_refuse(replay->why, -EBADMSG, 0, "%s is corrupt: its end is missing",
				 KBR_METADATA_DIR);
	if (err && !replay->why->text[0])
		kbr_refuse(replay->why, err, 0, "cannot read %s", KBR_METADATA_DIR);
	if (err)
		kbr_log_abandon(log);
	return err;
}

int kbr_metadata_open(struct kbr_broker *broker, bool clean, s64 recovery_point, s64 start,
		      s64 synced, const struct kbr_metadata_visitor *visitor,
		      struct kbr_refusal *why)
{
	struct kbr_metadata_replay replay = {
		.broker = broker,
		.topics = RB_ROOT,
		.why = why,
	};
	int err;

	broker->metadata = kbr_metadata_alloc();
	if (!broker->metadata)
		return -ENOMEM;
	broker->metadata_log = &broker->metadata->log;
	err = kbr_metadata_open_log(broker, clean, recovery_point, start, why) ?:
	      kbr_metadata_load(&replay, synced);
	if (synced && (err == -EBADMSG || err == -EIO || err == -ENOENT) &&
	    !kbr_metadata_replay_copy(&replay))
		err = kbr_metadata_replace(broker, max3(synced, recovery_point, start), why);
	if (!err) {
		err = kbr_metadata_visit(&replay, visitor);
		if (err)
			kbr_log_abandon(&broker->metadata->log);
	}
	kbr_metadata_replay_free(&replay);
	if (!err)
		return 0;
	kbr_metadata_free(broker->metadata);
	broker->metadata = NULL;
	broker->metadata_log = NULL;
	return err;
}

int kbr_metadata_close(struct kbr_broker *broker, bool abandon)
{
	struct kbr_metadata *meta = broker->metadata;
	int err = 0;

	if (!meta)
		return 0;
	if (abandon)
		kbr_log_abandon(&meta->log);
	else
		err = kbr_log_close(&meta->log);
	broker->metadata = NULL;
	broker->metadata_log = NULL;
	kbr_metadata_free(meta);
	return err;
}

/* ---- append ---- */

static int kbr_metadata_sync(struct kbr_broker *broker)
{
	struct kbr_log *log = &broker->metadata->log;

	kbr_log_request_sync(log, 1);
	kbr_log_wait_syncs(log);
	return kbr_log_synced(log) >= kbr_log_end(log) ? 0 : -EIO;
}

/* A sync failed: remove the record from the disk, too, since its operation fails. */
static int kbr_metadata_repair(struct kbr_broker *broker)
{
	struct kbr_log *log = &broker->metadata->log;
	s64 lost;
	int err;

	err = kbr_log_repair(log, &lost);
	if (!err)
		err = kbr_log_set_epoch(log, log->epoch + 1);
	if (!err)
		pr_info("%s: %s: repaired; continuing at offset %lld\n", broker->name,
			KBR_METADATA_DIR, kbr_log_end(log));
	return err;
}

/* Append the batch in @bld and wait until it is durable. */
static int kbr_metadata_append(struct kbr_broker *broker, struct kbr_batch_builder *bld,
			       bool use_reserve)
{
	struct kbr_metadata *meta = broker->metadata;
	struct kbr_batch_verdict verdict = { .record = -1 };
	struct kbr_append append = {
		.buf = meta->batch,
		.verdicts = &verdict,
		.batches = 1,
		.now_ms = kbr_clock_now_ms(),
	};
	int err;

	append.len = kbr_batch_builder_finish(bld);
	err = kbr_batch_decode(&verdict.batch, append.buf, append.len);
	if (WARN_ON_ONCE(err))
		return err;
	verdict.max_timestamp = verdict.batch.max_timestamp;
	err = kbr_log_append(&meta->log, &append, false);
	if (err == -ENOSPC && use_reserve && kbr_reserve_spend(broker))
		err = kbr_log_append(&meta->log, &append, false);
	if (err)
		return err;
	err = kbr_metadata_sync(broker);
	if (!err)
		return 0;
	pr_err("%s: %s: sync failed (%d); truncating the unsynced change\n", broker->name, KBR_METADATA_DIR, err);
	if (kbr_metadata_repair(broker))
		meta->doubt = true;
	return err;
}

static void kbr_metadata_builder(struct kbr_metadata *meta, struct kbr_batch_builder *bld)
{
	kbr_batch_builder_init(bld, meta->batch, KBR_METADATA_BATCH);
}

static int kbr_metadata_add(struct kbr_metadata *meta, struct kbr_batch_builder *bld,
			    const struct kbr_metadata_buf *value)
{
	struct kbr_record rec = {
		.timestamp = kbr_clock_now_ms(),
		.value = value->buf,
		.value_len = value->len,
	};

	if (value->full)
		return -E2BIG;
	meta->bytes += value->len;
	return kbr_batch_builder_add(bld, &rec);
}

static int kbr_metadata_rewrite(struct kbr_broker *broker);

static bool kbr_metadata_is_corrupt(struct kbr_broker *broker)
{
	struct kbr_metadata_replay replay = { .broker = broker, .topics = RB_ROOT };
	int err = kbr_metadata_replay(&replay);

	kbr_metadata_replay_free(&replay);
	return err == -EBADMSG;
}

static int kbr_metadata_recreate(struct kbr_broker *broker)
{
	int err = kbr_dir_rename(broker->dir, KBR_METADATA_DIR, KBR_METADATA_REMAINS);

	if (!err)
		kbr_trash_found_log(broker, KBR_METADATA_REMAINS);
	/* If the name is taken, an earlier attempt has saved the remains. */
	if (err && err != -ENOENT && err != -ENOTEMPTY && err != -EEXIST)
		return err;
	return kbr_log_recreate(&broker->metadata->log, kbr_metadata_topic_id) ?:
	       kbr_metadata_rewrite(broker);
}

int kbr_metadata_restore(struct kbr_broker *broker, bool thorough)
{
	struct kbr_metadata *meta = broker->metadata;
	struct kbr_kept *remains;
	int err;

	if (!meta->damaged && kbr_dir_is_exposed(broker->dir))
		meta->damaged = kbr_log_lacks_bytes(&meta->log) ||
				(thorough && !READ_ONCE(meta->log.stopped) &&
				 kbr_metadata_is_corrupt(broker));
	if (!meta->damaged)
		return 0;
	err = kbr_metadata_recreate(broker);
	/* Try a part of the reserve first, because producers would take the rest. */
	if (err == -ENOSPC && kbr_reserve_lend(broker, SZ_256K))
		err = kbr_metadata_recreate(broker);
	if (err == -ENOSPC && kbr_reserve_spend(broker))
		err = kbr_metadata_recreate(broker);
	if (err)
		return err;
	meta->damaged = false;
	meta->doubt = false;
	kbr_metadata_seal(broker);
	while ((remains = kbr_trash_pull_dir(broker, KBR_METADATA_TOPIC, KBR_METADATA_REMAINS)))
		kbr_trash_remove(broker, remains);
	pr_warn("%s: %s was changed or removed while the broker was running; wrote it again\n",
		broker->name, KBR_METADATA_DIR);
	return 0;
}

/* Before an append, repair a stopped log, and rewrite one that may still hold the record of a failed operation. */
static int kbr_metadata_ready(struct kbr_broker *broker)
{
	struct kbr_metadata *meta = broker->metadata;
	int err = kbr_metadata_restore(broker, false);

	if (!err && READ_ONCE(meta->log.stopped))
		err = kbr_metadata_repair(broker);
	if (!err && meta->doubt) {
		err = kbr_metadata_rewrite(broker);
		if (!err)
			meta->doubt = false;
	}
	return err;
}

static int kbr_metadata_put(struct kbr_broker *broker, const struct kbr_metadata_buf *value,
			    bool use_reserve)
{
	struct kbr_metadata *meta = broker->metadata;
	struct kbr_batch_builder bld;
	int err;

	kbr_metadata_builder(meta, &bld);
	err = kbr_metadata_add(meta, &bld, value);
	if (!err)
		err = kbr_metadata_append(broker, &bld, use_reserve);
	return err;
}

void kbr_metadata_seal(struct kbr_broker *broker)
{
	/* A member's start also compares the log with its high watermark, which costs one file. */
	if (kbr_cluster_is_member(broker)) {
		kbr_broker_save_logs(broker);
		return;
	}
	kbr_log_checkpoint(broker->metadata_log);
	kbr_broker_save_offsets(broker);
}

int kbr_metadata_put_topic(struct kbr_broker *broker, const struct kbr_topic_record *topic)
{
	struct kbr_metadata_buf value = { .buf = broker->metadata->value };
	int err = kbr_metadata_ready(broker);
	struct kbr_topic *old;

	if (err)
		return err;
	kbr_metadata_encode_topic(&value, topic);
	old = kbr_topic_lookup(broker, topic->name);
	/* A change may be the shorter retention that makes room on a full disk. */
	do {
		err = kbr_metadata_put(broker, &value, false);
	} while (old ? err == -ENOSPC && kbr_reserve_lend(broker, SZ_16K) :
		       kbr_reserve_retry(broker, topic->name, err));
	/* A new topic needs no seal, because its directories show that it exists. */
	if (!err && old)
		kbr_metadata_seal(broker);
	kbr_topic_put(old);
	return err;
}

int kbr_metadata_del_topic(struct kbr_broker *broker, const char *name, const u8 id[16])
{
	struct kbr_metadata_buf value = { .buf = broker->metadata->value };
	int err = kbr_metadata_ready(broker);

	if (err)
		return err;
	kbr_metadata_encode_deletion(&value, name, id);
	return kbr_metadata_put(broker, &value, true);
}

void kbr_metadata_copy_broker(struct kbr_broker *broker, const struct kbr_metadata_broker *found)
{
	struct kbr_metadata *meta = broker->metadata;
	struct kbr_metadata_buf value = { .buf = meta->value };
	struct kbr_batch_builder bld;

	if (!kbr_cluster_is_member(broker))
		return;
	kbr_metadata_encode_broker(&value, found);
	kbr_metadata_builder(meta, &bld);
	/* An outdated copy could widen rights. Without one, a start refuses a damaged log. */
	if (kbr_metadata_add(meta, &bld, &value) ||
	    kbr_checkpoint_replace(broker->dir, KBR_METADATA_COPY, meta->batch,
				   kbr_batch_builder_finish(&bld)))
		kbr_dir_unlink(broker->dir, KBR_METADATA_COPY);
}

int kbr_metadata_put_broker(struct kbr_broker *broker, const struct kbr_metadata_broker *found)
{
	struct kbr_metadata_buf value = { .buf = broker->metadata->value };
	int err = kbr_metadata_ready(broker);

	if (err)
		return err;
	kbr_metadata_encode_broker(&value, found);
	err = kbr_metadata_put(broker, &value, false);
	if (err)
		return err;
	kbr_metadata_copy_broker(broker, found);
	if (READ_ONCE(broker->state) == KBR_BROKER_RUNNING)
		kbr_metadata_seal(broker);
	return 0;
}

/* ---- compaction ---- */

void kbr_metadata_of_topic(struct kbr_topic *topic, struct kbr_topic_record *found)
{
	*found = (struct kbr_topic_record) {
		.name = topic->name,
		.partitions = kbr_topic_partitions(topic),
		.replication_factor = topic->replication_factor,
		.uid = from_kuid(&init_user_ns, topic->uid),
		.gid = from_kgid(&init_user_ns, topic->gid),
		.mode = topic->mode,
		.configs = topic->config_set,
	};
	memcpy(found->id, topic->id, sizeof(found->id));
}

void kbr_metadata_of_broker(struct kbr_broker *broker, struct kbr_metadata_broker *found)
{
	*found = (struct kbr_metadata_broker) {
		.uid = from_kuid(&init_user_ns, broker->uid),
		.gid = from_kgid(&init_user_ns, broker->gid),
		.mode = broker->mode,
		.producer_ids = broker->producer_ids->reserved,
		.configs = broker->static_set,
		.dynamic = broker->dynamic_set,
		.defaults = broker->default_set,
	};
}

/* Add @value to the batch in @bld. If the batch is full, append it to the log and start a new one. */
static int kbr_metadata_rewrite_value(struct kbr_broker *broker, struct kbr_batch_builder *bld,
				      const struct kbr_metadata_buf *value)
{
	struct kbr_metadata *meta = broker->metadata;
	int err = kbr_metadata_add(meta, bld, value);

	if (err != -ENOSPC)
		return err;
	err = kbr_metadata_append(broker, bld, false);
	if (err)
		return err;
	kbr_metadata_builder(meta, bld);
	return kbr_metadata_add(meta, bld, value);
}

/*
 * Append the whole current state, then move the log start there. A crash in between leaves two copies of the same
 * state, which is harmless.
 */
static int kbr_metadata_rewrite(struct kbr_broker *broker)
{
	struct kbr_metadata *meta = broker->metadata;
	s64 start = kbr_log_end(&meta->log);
	struct kbr_metadata_broker own;
	struct kbr_metadata_buf value = { .buf = meta->value };
	struct kbr_topic_record found;
	struct kbr_batch_builder bld;
	struct kbr_topic *topic;
	int err = 0;

	meta->bytes = 0;
	kbr_metadata_builder(meta, &bld);
	for (topic = kbr_topic_next(broker, NULL); topic && !err;
	     topic = kbr_topic_walk_next(broker, topic)) {
		value.len = 0;
		kbr_metadata_of_topic(topic, &found);
		kbr_metadata_encode_topic(&value, &found);
		err = kbr_metadata_rewrite_value(broker, &bld, &value);
	}
	kbr_topic_put(topic);
	/* The broker comes last: a replaced log counts as lost until it has this record. */
	value.len = 0;
	kbr_metadata_of_broker(broker, &own);
	kbr_metadata_encode_broker(&value, &own);
	err = err ?: kbr_metadata_rewrite_value(broker, &bld, &value) ?:
	      kbr_metadata_append(broker, &bld, false);
	if (!err)
		err = kbr_log_set_start(&meta->log, start);
	/* The checkpoint must say where this log starts now. The indexes of other logs need no sync for that. */
	if (!err)
		err = kbr_broker_save_offsets(broker);
	if (!err)
		kbr_log_retain(&meta->log, kbr_log_end(&meta->log), kbr_clock_now_ms());
	return err;
}

static u64 kbr_metadata_live_bytes(struct kbr_broker *broker)
{
	struct kbr_topic_record found;
	struct kbr_topic *topic;
	u64 bytes = 0;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		kbr_metadata_of_topic(topic, &found);
		bytes += kbr_metadata_topic_size(&found);
	}
	return bytes;
}

void kbr_metadata_compact(struct kbr_broker *broker)
{
	struct kbr_metadata *meta = broker->metadata;
	u64 live;
	int err;

	if (meta->bytes < meta->check_at || READ_ONCE(meta->log.stopped))
		return;
	live = kbr_metadata_live_bytes(broker);
	if (meta->bytes > 2 * live + KBR_METADATA_DEAD_MIN) {
		err = kbr_metadata_rewrite(broker);
		if (err)
			pr_warn_ratelimited("%s: %s: failed to delete old records (%d); trying again\n",
					    broker->name, KBR_METADATA_DIR, err);
	}
	/* Counting the live bytes walks all topics, so wait until the log has grown considerably. */
	meta->check_at = meta->bytes + max_t(u64, KBR_METADATA_DEAD_MIN, live / 2);
}

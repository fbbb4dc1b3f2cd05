// SPDX-License-Identifier: GPL-2.0-only
/*
 * Reads the topic of a coordinator, record by record. A standalone broker reads
 * all of it when it starts, the broker of a cluster each partition as it comes
 * to lead it.
 */
#include <linux/mm.h>
#include <linux/printk.h>
#include <linux/srcu.h>
#include <linux/uio.h>

#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/partition_read.h"
#include "broker/replica_resign.h"
#include "broker/topic.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "control/config_set.h"
#include "coord/coord.h"
#include "coord/coord_lead.h"
#include "coord/coord_load.h"

/* Initial size of the read buffer */
#define KBR_COORD_READ_BYTES	(1u << 20)

/**
 * struct kbr_coord_load - the state of a running load
 * @coord: the coordinator whose topic is read
 * @part: partition that is read
 * @pos: read position in @part
 * @buf: whole batches
 * @size: of @buf
 * @skipped: records that could not be understood, or were in a wrong partition
 * @err: the error that kept records from being read or stored in memory
 * @visit: if set, it gets the records in place of the coordinator
 * @arg: for @visit
 */
struct kbr_coord_load {
	struct kbr_coord *coord;
	struct kbr_partition *part;
	struct kbr_log_pos pos;
	void *buf;
	size_t size;
	u64 skipped;
	int err;
	void (*visit)(void *arg, const struct kbr_record *rec);
	void *arg;
};

/* Fail a damaged log, so that it is copied from another replica, or repaired. */
static void kbr_coord_load_damaged(struct kbr_coord_load *load, s64 offset)
{
	if (load->err == -EBADMSG || (!load->part->replicas && kbr_partition_is_lost(load->part)))
		return;
	load->err = -EBADMSG;
	kbr_partition_damaged(load->part, offset, kbr_log_end(&load->part->log));
}

static void kbr_coord_load_batch(struct kbr_coord_load *load, const struct kbr_batch *batch,
				 const void *buf)
{
	struct kbr_coord *coord = load->coord;
	struct kbr_unpacked records;
	struct kbr_record_iter it;
	struct kbr_record rec;
	int ret, err = 0;

	ret = kbr_batch_check_crc(buf, batch->size);
	/* A standalone broker has no other copy, and goes on without this one batch. */
	if (ret && !load->part->replicas)
		kbr_partition_note_damage(load->part, batch->base_offset);
	else if (ret)
		kbr_coord_load_damaged(load, batch->base_offset);
	else
		ret = kbr_unpack(batch, buf, KBR_UNPACKED_BYTES_MAX, &records);
	if (ret) {
		if (ret == -ENOMEM)
			load->err = ret;
		load->skipped += batch->records_count;
		return;
	}
	kbr_record_iter_init(&it, batch, records.data, records.len);
	while ((ret = kbr_record_next(&it, &rec)) > 0) {
		if (load->visit)
			load->visit(load->arg, &rec);
		else
			err = coord->ops->record(coord, load->part->index, batch, &rec);
		if (err == -ENOMEM)
			load->err = err;
		else if (err)
			load->skipped++;
		cond_resched();
	}
	if (ret)
		load->skipped += it.left;
	kbr_unpacked_release(&records);
}

/* Read the next whole batches, growing the buffer for a large one. Return the bytes, 0 at the end, or an error. */
static ssize_t kbr_coord_load_read(struct kbr_coord_load *load)
{
	struct iov_iter to;
	struct kvec vec;
	size_t room = 0;
	ssize_t ret;

	for (;;) {
		vec = (struct kvec) { .iov_base = load->buf, .iov_len = load->size };
		iov_iter_kvec(&to, ITER_DEST, &vec, 1, load->size);
		ret = kbr_partition_read(load->part, &load->pos, &to, &room);
		if (ret != -EMSGSIZE)
			return ret;
		kvfree(load->buf);
		load->size = room;
		load->buf = kvmalloc(room, GFP_KERNEL);
		if (!load->buf) {
			load->size = 0;
			return -ENOMEM;
		}
	}
}

/* Load one partition. Return false if the broker is stopping, in which case the load may be incomplete. */
static bool kbr_coord_load_partition(struct kbr_coord_load *load)
{
	struct kbr_batch batch;
	ssize_t len = 0;
	s64 offset;
	size_t at;

	load->pos = (struct kbr_log_pos) { .offset = kbr_log_start(&load->part->log) };
	while (!kbr_coord_stopped(load->coord)) {
		offset = load->pos.offset;
		len = kbr_coord_load_read(load);
		if (len == -EBADMSG)
			kbr_coord_load_damaged(load, offset);
		if (len <= 0)
			break;
		for (at = 0; at < len; at += batch.size) {
			if (kbr_batch_decode(&batch, load->buf + at, len - at) ||
			    batch.size > len - at) {
				/* Skip the rest of the buffer, since the start of the next batch is unknown. */
				load->skipped++;
				kbr_coord_load_damaged(load, offset);
				break;
			}
			offset = kbr_batch_last_offset(&batch) + 1;
			kbr_coord_load_batch(load, &batch, load->buf + at);
		}
	}
	if (len < 0)
		load->err = len;
	return len != -ENODATA && !kbr_coord_stopped(load->coord);
}

/* May a load that has failed be used? Not if a repair or a later read may bring back the rest. */
static bool kbr_coord_load_is_usable(const struct kbr_coord_load *load)
{
	return !load->coord->ops->whole && load->err != -ETXTBSY && load->err != -EIO &&
	       kbr_partition_serves(load->part);
}

/* Load partitions @first to @end (exclusive). After -ENODEV the broker is stopping, and the result must not be used. */
static int kbr_coord_load_some(struct kbr_coord *coord, u32 first, u32 end)
{
	struct kbr_coord_load load = { .coord = coord };
	u64 before;
	int err = 0;
	u32 i;

	load.buf = kvmalloc(KBR_COORD_READ_BYTES, GFP_KERNEL);
	if (!load.buf)
		return -ENOMEM;
	load.size = KBR_COORD_READ_BYTES;
	for (i = first; i < end; i++) {
		load.part = kbr_topic_partition(coord->topic, i);
		load.err = 0;
		before = load.skipped;
		if (!kbr_coord_load_partition(&load)) {
			kvfree(load.buf);
			return -ENODEV;
		}
		WRITE_ONCE(coord->parts[i].err, kbr_coord_load_is_usable(&load) ? 0 : load.err);
		/* Skipped records may be valid for a newer release, so the log must keep them. */
		coord->parts[i].partial = load.err || load.skipped > before;
		if (load.err != -ETXTBSY)
			err = err ?: load.err;
		if (coord->parts[i].err) {
			WRITE_ONCE(coord->parts[i].where, KBR_COORD_COMING);
			coord->ops->forget(coord, i);
			if (load.err == -EIO)
				kbr_replica_hand_over(load.part);
		}
	}
	kvfree(load.buf);
	if (load.skipped)
		pr_warn_ratelimited("%s: skipped %llu malformed records of %s\n",
				    coord->broker->name, load.skipped, coord->ops->topic);
	if (err)
		coord->ops->partial(coord, err);
	return 0;
}

int kbr_coord_load_one(struct kbr_coord *coord, u32 index)
{
	return kbr_coord_load_some(coord, index, index + 1) ?: coord->parts[index].err;
}

int kbr_coord_read(struct kbr_coord *coord, u32 index,
		   void (*visit)(void *arg, const struct kbr_record *rec), void *arg)
{
	struct kbr_coord_load load = { .coord = coord, .visit = visit, .arg = arg };
	struct kbr_topic *topic = kbr_coord_get_topic(coord);

	if (!topic)
		return -ENODEV;
	load.part = kbr_topic_partition(topic, index);
	load.size = KBR_COORD_READ_BYTES;
	load.buf = kvmalloc(load.size, GFP_KERNEL);
	if (!load.buf)
		load.err = -ENOMEM;
	else if (!kbr_coord_load_partition(&load))
		load.err = -ENODEV;
	kvfree(load.buf);
	kbr_topic_put(topic);
	return load.err;
}

/* The topic's stored configs may lack the policy. Without memory, the next start sets it. */
void kbr_coord_compact(struct kbr_topic *topic)
{
	struct kbr_broker *broker = topic->broker;

	down_write(&broker->topics_sem);
	if (!kbr_config_set_put(&topic->config_set, "cleanup.policy", "compact")) {
		WRITE_ONCE(topic->config.log.compact, true);
		WRITE_ONCE(topic->config.log.retain, false);
	}
	up_write(&broker->topics_sem);
}

/* A standalone broker loads all partitions now. A cluster member loads each one when it becomes its leader. */
static int kbr_coord_load_all(struct kbr_coord *coord)
{
	u32 i;

	if (kbr_cluster_is_member(coord->broker)) {
		for (i = 0; i < coord->partitions; i++)
			coord->parts[i].epoch = -1;
		return 0;
	}
	for (i = 0; i < coord->partitions; i++)
		coord->parts[i].where = KBR_COORD_HERE;
	return kbr_coord_load_some(coord, 0, coord->partitions);
}

void kbr_coord_load_work(struct work_struct *work)
{
	struct kbr_coord *coord = container_of(work, struct kbr_coord, load);
	bool made = READ_ONCE(coord->state) == KBR_COORD_MAKING;
	struct kbr_topic *topic;
	int err;

	if (kbr_coord_stopped(coord))
		return;
	topic = kbr_topic_lookup(coord->broker, coord->ops->topic);
	if (!topic) {
		kbr_coord_set_state(coord, KBR_COORD_ABSENT, made ? READ_ONCE(coord->err) ?: -EIO : 0);
		return;
	}
	coord->partitions = kbr_topic_partitions(topic);
	coord->parts = kvcalloc(coord->partitions, sizeof(*coord->parts), GFP_KERNEL);
	if (!coord->parts) {
		kbr_topic_put(topic);
		kbr_coord_set_state(coord, KBR_COORD_ABSENT, -ENOMEM);
		return;
	}
	coord->topic = topic;
	err = kbr_coord_load_all(coord);
	/* The broker is stopping, and the stop frees the loaded objects. */
	if (err == -ENODEV)
		return;
	if (err) {
		coord->topic = NULL;
		kvfree(coord->parts);
		coord->parts = NULL;
		kbr_topic_put(topic);
		kbr_coord_set_state(coord, KBR_COORD_ABSENT, err);
		return;
	}
	coord->ops->loaded(coord, 0, coord->partitions);
	kbr_coord_set_state(coord, KBR_COORD_READY, 0);
	if (kbr_cluster_is_member(coord->broker))
		kbr_coord_move_now(coord);
}

void kbr_coord_close_segment(struct kbr_coord *coord, struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	u64 live = atomic64_read(&coord->parts[part->index].live);
	int idx = srcu_read_lock(&broker->io);

	/* Errors are ignored, because the next call tries again. */
	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part))
		kbr_log_roll(&part->log, max_t(u64, live, KBR_COORD_DEAD_BYTES_MIN));
	srcu_read_unlock(&broker->io, idx);
}

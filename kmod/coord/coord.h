/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The log of a coordinator: an internal topic that stores what the coordinator
 * keeps in memory, such as consumer groups. Each partition stores the objects (groups or transactional ids)
 * whose names hash to it, and its leader coordinates them. The topic is created
 * when it is first needed.
 *
 * The coordinator embeds struct kbr_coord and has the table of its objects.
 * kbr_coord passes it each record of a partition that is loaded, and calls @forget when
 * the broker no longer leads the partition. The coordinator appends records
 * itself, with kbr_partition_produce().
 *
 * coord.c	creates the topic, start and stop
 * coord_load.c	reads partitions
 * coord_lead.c	which partitions the broker of a cluster coordinates
 */
#ifndef _KBR_COORD_COORD_H
#define _KBR_COORD_COORD_H

#include <linux/atomic.h>
#include <linux/rwsem.h>
#include <linux/types.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

struct kbr_batch;
struct kbr_broker;
struct kbr_coord;
struct kbr_record;
struct kbr_topic;

enum kbr_coord_state {
	KBR_COORD_ABSENT,	/* the topic does not exist */
	KBR_COORD_MAKING,
	KBR_COORD_LOADING,
	KBR_COORD_READY,
	KBR_COORD_STOPPED,
};

/** enum kbr_coord_where - does this broker coordinate the groups or transactional ids of a partition? */
enum kbr_coord_where {
	KBR_COORD_AWAY,		/* another broker coordinates them, or none does */
	KBR_COORD_COMING,	/* the partition is being loaded */
	KBR_COORD_HERE,
};

/**
 * struct kbr_coord_part - one partition of the topic
 * @live: bytes of valid records; the coordinator counts them
 * @partial: some records could not be loaded, so none may be removed from the log
 * @err: the load error that keeps the partition in KBR_COORD_COMING; see kbr_coord_ops.whole
 * @where: enum kbr_coord_where; on a standalone broker, HERE for every partition that could be loaded
 * @epoch: leader epoch in which it was loaded, -1 none (READ_ONCE; kbr_coord.move alone changes it)
 */
struct kbr_coord_part {
	atomic64_t live;
	bool partial;
	int err;
	u8 where;
	s32 epoch;
};

/**
 * struct kbr_coord_ops - the properties and callbacks of one kind of coordinator
 * @topic: name of the topic
 * @whole: a partly loaded partition must not be used: after a read error it stays in KBR_COORD_COMING
 * @partitions: how many partitions the topic is created with
 * @record: load a record of partition @index; control batches come, too. -ENOMEM: it could not be
 *	kept; another error: it is malformed, or not for this partition
 * @loaded: partitions @first to @end - 1 were read; their groups or transactional ids are not visible to lookups yet
 * @partial: part of the topic could not be loaded because of @err: log the consequences
 * @forget: this broker no longer coordinates partition @index, or loads it again
 *
 * Context: process, without a lock.
 */
struct kbr_coord_ops {
	const char *topic;
	bool whole;
	u32 (*partitions)(const struct kbr_broker *broker);
	int (*record)(struct kbr_coord *coord, u32 index, const struct kbr_batch *batch,
		      const struct kbr_record *rec);
	void (*loaded)(struct kbr_coord *coord, u32 first, u32 end);
	void (*partial)(struct kbr_coord *coord, int err);
	void (*forget)(struct kbr_coord *coord, u32 index);
};

/**
 * struct kbr_coord - the log of a coordinator
 * @ops: the coordinator's functions
 * @broker: its broker; valid until it is STOPPED
 * @wq: runs @move and the works of transactional ids; a simulation replaces it, to choose when they run
 * @lock: guards changes of @state, and the coordinator's table of groups or transactional ids
 * @state: enum kbr_coord_state (READ_ONCE)
 * @err: why the topic could not be created or loaded, until it is returned to a caller (@lock)
 * @wait: woken when @state changes, and when a partition has been loaded
 * @topic: the topic, a reference, from LOADING on
 * @partitions: number of partitions of @topic
 * @parts: state of each partition
 * @load: work item that loads the topic, at the start or after its creation
 * @move: in a cluster: work item that loads and drops partitions when their leaders change
 * @again_ms: delay before @move retries the partitions that could not be loaded yet
 */
struct kbr_coord {
	const struct kbr_coord_ops *ops;
	struct kbr_broker *broker;
	struct workqueue_struct *wq;
	struct rw_semaphore lock;
	enum kbr_coord_state state;
	int err;
	wait_queue_head_t wait;
	struct kbr_topic *topic;
	u32 partitions;
	struct kbr_coord_part *parts;
	struct work_struct load;
	struct delayed_work move;
	unsigned int again_ms;
};

/** kbr_coord_init() - initialize @coord; call it first, even if kbr_coord_start() is never called */
void kbr_coord_init(struct kbr_coord *coord, struct kbr_broker *broker,
		    const struct kbr_coord_ops *ops);
/** kbr_coord_start() - the broker's logs are open: load the topic, if it exists, in its own work */
void kbr_coord_start(struct kbr_coord *coord);
/** kbr_coord_stop() - set STOPPED and wait for the works to end; kbr_coord_put_topic() releases @topic */
void kbr_coord_stop(struct kbr_coord *coord);
/** kbr_coord_put_topic() - release @topic; call it last in a stop, after all groups or transactional ids are gone */
void kbr_coord_put_topic(struct kbr_coord *coord);
/** kbr_coord_free() - free what @coord holds; the last user of the broker calls it */
void kbr_coord_free(struct kbr_coord *coord);

/**
 * kbr_coord_ready() - can the coordinator be used?
 * @create: create the topic if it does not exist
 *
 * Return: 0; -EAGAIN it is being created or loaded: wait on @coord->wait and ask
 * again; -ENOENT it does not exist, and @create is not set; -ENODEV the broker
 * stops; else why it could not be created.
 */
int kbr_coord_ready(struct kbr_coord *coord, bool create);
/**
 * kbr_coord_is_unused() - is it known that nothing was ever stored in the topic?
 *
 * The state ABSENT does not prove that: a load may have failed, or the cluster has not reported the topic yet.
 */
bool kbr_coord_is_unused(const struct kbr_coord *coord);
/**
 * kbr_coord_topic_told() - report the result of creating topic @name
 * @err: why the creation failed; in a cluster also 0, if the topic exists now
 *
 * If @name is the coordinator's topic, it is loaded, or after an error requested again when it is next needed.
 */
void kbr_coord_topic_told(struct kbr_coord *coord, const char *name, int err);
/** kbr_coord_set_state() - change the state and wake the waiters; STOPPED is final */
void kbr_coord_set_state(struct kbr_coord *coord, enum kbr_coord_state state, int err);
/**
 * kbr_coord_get_topic() - return a reference to the topic; NULL if the broker is stopping
 *
 * Use this in code that can run concurrently with kbr_coord_stop(). The coordinator must have become READY.
 */
struct kbr_topic *kbr_coord_get_topic(struct kbr_coord *coord);

/** kbr_coord_state() - read the state; a caller that sees READY also sees all loaded groups or transactional ids */
static inline enum kbr_coord_state kbr_coord_state(const struct kbr_coord *coord)
{
	return smp_load_acquire(&coord->state);	/* pairs with kbr_coord_set_state() */
}

/** kbr_coord_stopped() - has the coordinator stopped? Then requests no longer wait */
static inline bool kbr_coord_stopped(const struct kbr_coord *coord)
{
	return READ_ONCE(coord->state) == KBR_COORD_STOPPED;
}

#endif /* _KBR_COORD_COORD_H */

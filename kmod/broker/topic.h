/* SPDX-License-Identifier: GPL-2.0-only */
/* Topics: their names, partitions, configs, owner and mode. */
#ifndef _KBR_BROKER_TOPIC_H
#define _KBR_BROKER_TOPIC_H

#include <linux/kref.h>
#include <linux/rbtree.h>
#include <linux/rcupdate.h>
#include <linux/types.h>
#include <linux/uidgid.h>
#include <linux/wait.h>
#include <linux/xarray.h>

#include "base/latency.h"
#include "base/user_limit.h"
#include "broker/broker.h"
#include "control/config.h"

struct kbr_partition;

/* The log of a standalone broker that keeps its topics and their configs; its partition is 0 */
#define KBR_METADATA_TOPIC	"__cluster_metadata"
/* Where consumer groups and their offsets are kept */
#define KBR_OFFSETS_TOPIC	"__consumer_offsets"
#define KBR_TXN_TOPIC		"__transaction_state"

/* Number of latency histograms per topic: one for Produce and one for Fetch */
#define KBR_TOPIC_LATENCIES	2

enum kbr_topic_state { KBR_TOPIC_CREATING, KBR_TOPIC_ACTIVE, KBR_TOPIC_DELETING, KBR_TOPIC_DELETED };

/**
 * struct kbr_partition_array - partitions of a topic; replaced as a whole when it grows
 */
struct kbr_partition_array {
	struct rcu_head rcu;
	unsigned int count;
	struct kbr_partition *part[];
};

/** struct kbr_handle_counts - open devices that read, and that write */
struct kbr_handle_counts {
	unsigned int readers;
	unsigned int writers;
};

/**
 * struct kbr_topic_mishaps - losses of records that their writers may not have noticed
 * @pipe_error: negative errno of the last failed close() of a device; 0 none
 * @pipe_ms: monotonic time of that close
 *
 * The fields only serve reports, so each is read and written once, without a lock or an order.
 */
struct kbr_topic_mishaps {
	int pipe_error;
	s64 pipe_ms;
};

/**
 * struct kbr_topic_hold - the groups that keep a topic's old records (ops/retention.c)
 * @due: kbr_broker.held has to check the topic (WRITE_ONCE; xchg)
 * @state: enum kbroker_hold_state of the partitions that this broker leads (READ_ONCE)
 * @group: the group that causes @state, or NULL
 * @overtaken: the last group whose unread records retention has deleted, or NULL
 * @overtaken_ms: monotonic time of that deletion
 *
 * Only kbr_broker.held changes the other fields, under topics_sem.
 */
struct kbr_topic_hold {
	int due;
	u8 state;
	char *group;
	char *overtaken;
	s64 overtaken_ms;
};

/**
 * struct kbr_topic - one topic
 * @node: in kbr_broker.topics
 * @by_id: in kbr_broker.topics_by_id
 * @broker: holds a reference
 * @name: its name
 * @id: UUID
 * @uid: owner (broker's topics_sem for changes; READ_ONCE)
 * @gid: group
 * @mode: 0..0777: read = consume, write = produce
 * @internal: an internal topic such as __consumer_offsets, see kbr_topic_name_internal()
 * @condemned: the cluster has deleted the topic, but the local deletion failed; another topic may have its name
 *	(READ_ONCE)
 * @state: enum kbr_topic_state (READ_ONCE; changed under the broker's topics_sem)
 * @replication_factor: as created, or as the controller has changed it
 * @latency: histograms by Kafka API key: for KBR_API_PRODUCE from a batch's arrival to its acknowledgement, for
 *	KBR_API_FETCH the time to return records that were already available
 * @config: effective configs; altered field by field while in use, see
 *	kbr_topic_config_publish()
 * @config_set: the configs that were set explicitly
 * @partitions: RCU array
 * @wait: readers of "all"; woken when any partition's high watermark moves
 * @moves: counts changes of its partitions' leaders; @wait is woken after each
 * @all_minor: minor of the "all" node
 * @handles: struct kbr_handle: open devices of the topic, by id (removed under @handles_lock)
 * @handle_last: last id given
 * @handles_lock: keeps the entries of @handles alive
 * @opens: number of open devices per user
 * @all: open devices that read or write all partitions (@handles_lock)
 * @next_partition: round-robin counter for writers of "all"
 * @ref: kref; the table, each partition's user and each open device hold one. Every request changes it, so it is kept
 *	off the cache lines that each append reads
 * @has_all_minor: @all_minor was allocated
 * @added_from: the first of the partitions that were added last (READ_ONCE)
 * @untiered: tiering was switched off, with deletion allowed, since the broker started (READ_ONCE)
 * @added_ms: monotonic time at which they were added; 0 if the start has found them (READ_ONCE)
 * @mishaps: since the broker started
 * @hold: the groups that keep its old records
 */
struct kbr_topic {
	struct rb_node node;
	struct rb_node by_id;
	struct kbr_broker *broker;
	char *name;
	u8 id[16];
	kuid_t uid;
	kgid_t gid;
	umode_t mode;
	bool internal;
	bool condemned;
	enum kbr_topic_state state;
	u16 replication_factor;
	struct kbr_latency latency[KBR_TOPIC_LATENCIES];
	struct kbr_topic_config config;
	struct kbr_config_set config_set;
	struct kbr_partition_array __rcu *partitions;
	wait_queue_head_t wait;
	atomic_t moves;
	u32 all_minor;
	struct xarray handles;
	u32 handle_last;
	spinlock_t handles_lock;
	struct kbr_user_limit opens;
	struct kbr_handle_counts all;
	atomic_t next_partition;
	struct kref ref;
	bool has_all_minor;
	u32 added_from;
	bool untiered;
	s64 added_ms;
	struct kbr_topic_mishaps mishaps;
	struct kbr_topic_hold hold;
};

/**
 * struct kbr_topic_record - the stored description of a topic
 * @name: topic name; owned by the creator of this structure
 * @id: UUID
 * @partitions: number of partitions
 * @replication_factor: as created, or as the controller has changed it
 * @uid: owner, in the initial user namespace
 * @gid: group, in the initial user namespace
 * @mode: 0..0777
 * @configs: set explicitly; a callback of kbr_metadata_open() may take them over
 */
struct kbr_topic_record {
	const char *name;
	u8 id[16];
	u32 partitions;
	u16 replication_factor;
	u32 uid;
	u32 gid;
	umode_t mode;
	struct kbr_config_set configs;
};

/** struct kbr_topic_params - parameters of "topic create"; -1 or an invalid id means unset */
struct kbr_topic_params {
	const char *name;
	s32 partitions;			/* -1: num.partitions */
	s32 replication_factor;		/* -1: default; must be 1 while standalone */
	bool internal;			/* the broker itself creates an internal topic */
	const u8 *id;			/* in a cluster: the controller's topic id; NULL: ask the controller */
	u32 undeleted;			/* with @id: the old partition count of an undeleted topic; 0: new topic */
	const __be32 *assignment;	/* in a cluster: see struct kbr_topic_wish; may be NULL */
	size_t assignment_len;		/* bytes */
	struct kbr_owner owner;
	struct kbr_config_set configs;	/* taken over if a creation starts */
	bool validate_only;		/* check the request, but create nothing */
};

struct kbr_topic_change {
	struct kbr_owner owner;
	s32 partitions;			/* new total, -1: unchanged */
	u16 replication_factor;		/* as the controller has decided, 0: unchanged */
	const u8 *id;			/* expected topic id; in a cluster, set once the controller has decided */
	const __be32 *assignment;	/* of the new partitions, as in kbr_topic_params */
	size_t assignment_len;
	struct kbr_config_set set;
	struct kbr_config_set del;
	bool validate_only;
};

/** kbr_topic_name_check() - 0, or -EINVAL with the rule that @name breaks */
int kbr_topic_name_check(const char *name, struct kbr_refusal *why);
/** kbr_topic_name_internal() - is @name that of an internal topic of Kafka, such as __consumer_offsets? */
bool kbr_topic_name_internal(const char *name);
/**
 * kbr_topic_configure() - kbr_topic_config_apply() for the topic @name
 *
 * __consumer_offsets is compacted whatever @set says, since nothing else removes its old records.
 */
int kbr_topic_configure(struct kbr_topic_config *config, const char *name,
			const struct kbr_broker_config *broker, const struct kbr_config_set *set,
			struct kbr_refusal *why);
/** kbr_topic_check_name_free() - return -EINVAL if @name is reserved for an internal topic, else 0 */
int kbr_topic_check_name_free(const char *name, struct kbr_refusal *why);
/**
 * kbr_topic_find_similar() - a topic whose name differs from @name only in "." and "_"
 * @similar: its name, KBR_TOPIC_NAME_MAX + 1 bytes
 *
 * Kafka allows only one of them, as both look the same in its metrics. Return: true if such a topic exists.
 */
bool kbr_topic_find_similar(struct kbr_broker *broker, const char *name, char *similar);

/** kbr_topic_lookup() - active topic by name; a reference or NULL */
struct kbr_topic *kbr_topic_lookup(struct kbr_broker *broker, const char *name);
/** kbr_topic_lookup_id() - active topic by UUID; a reference or NULL */
struct kbr_topic *kbr_topic_lookup_id(struct kbr_broker *broker, const u8 id[16]);
/** kbr_topic_unless_condemned() - return @topic, unless the cluster has deleted it; then put it and return NULL */
struct kbr_topic *kbr_topic_unless_condemned(struct kbr_topic *topic);
/** kbr_topic_next() - first active topic with a name after @after ("" or NULL: the first); a reference or NULL */
struct kbr_topic *kbr_topic_next(struct kbr_broker *broker, const char *after);
/** kbr_topic_walk_next() - return a reference to @topic's successor, or NULL, and drop the one on @topic */
struct kbr_topic *kbr_topic_walk_next(struct kbr_broker *broker, struct kbr_topic *topic);
void kbr_topic_get(struct kbr_topic *topic);
void kbr_topic_put(struct kbr_topic *topic);

/** kbr_topic_partitions() - number of partitions; any context */
unsigned int kbr_topic_partitions(struct kbr_topic *topic);
/** kbr_topic_partition() - partition @index, or NULL; valid while a reference on @topic is held */
struct kbr_partition *kbr_topic_partition(struct kbr_topic *topic, unsigned int index);
/** kbr_topic_pick() - choose a partition round-robin, for a write to the topic's "all" device */
struct kbr_partition *kbr_topic_pick(struct kbr_topic *topic);
/** kbr_topic_check_id() - return 0 if @id is @topic's UUID; -ENOENT if a request means another topic of that name */
int kbr_topic_check_id(const struct kbr_topic *topic, const u8 id[16]);
/** kbr_topic_gone() - is @topic deleted, or its broker dead? Then readers get end of file and writers -ENODEV */
bool kbr_topic_gone(const struct kbr_topic *topic);

/* For ops/, which creates, loads, alters and deletes topics */

/** kbr_topic_alloc() - an unpublished topic with OFFLINE partitions; takes over @found->configs on success */
struct kbr_topic *kbr_topic_alloc(struct kbr_broker *broker, struct kbr_topic_record *found,
				  struct kbr_refusal *why);
/** kbr_topic_insert_locked() - add @topic to the table, which takes the reference, or -EEXIST; topics_sem write-held */
int kbr_topic_insert_locked(struct kbr_topic *topic);
/** kbr_topic_condemn() - mark a topic that the cluster deleted but this broker could not, and wake its waiters */
void kbr_topic_condemn(struct kbr_topic *topic);
/** kbr_topic_erase_locked() - remove @topic from the table; topics_sem held for writing */
void kbr_topic_erase_locked(struct kbr_topic *topic);
/** kbr_topic_alloc_minors() - allocate minors for the topic's "all" device and for @array's partitions from @from on */
int kbr_topic_alloc_minors(struct kbr_topic *topic, struct kbr_partition_array *array,
			   unsigned int from);
/** kbr_topic_free_minors() - free @topic's device numbers; its nodes can no longer be opened */
void kbr_topic_free_minors(struct kbr_topic *topic);
/** kbr_topic_wake() - wake all readers and writers of @topic and its partitions */
void kbr_topic_wake(struct kbr_topic *topic);
/** kbr_topics_wake() - wake all readers and writers that sleep on any topic of @broker */
void kbr_topics_wake(struct kbr_broker *broker);
struct kbr_partition_array *kbr_topic_array(struct kbr_topic *topic);

#endif /* _KBR_BROKER_TOPIC_H */

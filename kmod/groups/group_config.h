/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The configs of groups. They are entries of the metadata (broker/entry.h), so every broker
 * knows them, and they can be set before their group exists. An entry looks like this:
 *
 *	group thumbnails	share.delivery.count.limit=3 share.retry.backoff.ms=500
 */
#ifndef _KBR_GROUPS_GROUP_CONFIG_H
#define _KBR_GROUPS_GROUP_CONFIG_H

#include <linux/bits.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/types.h>

#include "base/limits.h"
#include "codec/share_ack.h"
#include "codec/wire.h"

struct kbr_broker;
struct kbr_config_set;

#define KBR_GROUP_ENTRY		"group"

/* Stored flags that select a share group's default configs. KBR_SHARE_QUEUE: the group or topic is a queue. */
#define KBR_SHARE_QUEUE		BIT(0)
/* Per-topic flag: a process that may create topics has opened the queue device. */
#define KBR_SHARE_MAY_CREATE	BIT(1)
/* Per-topic flag that stored groups may have. It has no effect. */
#define KBR_SHARE_OWNER		BIT(2)
/* Per-topic flag: a worker, consumer or administrator may also write to the topic. */
#define KBR_SHARE_WRITER	BIT(3)
#define KBR_SHARE_OPENERS	(KBR_SHARE_MAY_CREATE | KBR_SHARE_OWNER | KBR_SHARE_WRITER)

enum kbr_share_reset { KBR_SHARE_LATEST, KBR_SHARE_EARLIEST, KBR_SHARE_BY_DURATION };

/**
 * struct kbr_group_config - the effective configs of a group
 * @consumer_session_ms: consumer.session.timeout.ms
 * @consumer_heartbeat_ms: consumer.heartbeat.interval.ms; all other fields are for share groups
 * @rules: rules for records whose processing failed; rules.dead_letters is errors.deadletterqueue.enable
 * @lock_ms: share.record.lock.duration.ms, for Kafka's clients
 * @jobs_max: share.partition.max.record.locks, at most KBR_SHARE_JOBS_MAX
 * @waiting_max: share.partition.max.waiting, at most KBR_SHARE_WAITING_MAX
 * @delay_max_ms: share.delay.max.ms
 * @ordered: share.order.by.key
 * @paused: share.paused
 * @session_ms: share.session.timeout.ms
 * @heartbeat_ms: share.heartbeat.interval.ms
 * @reset: share.auto.offset.reset
 * @reset_ms: the duration for KBR_SHARE_BY_DURATION
 * @committed: share.isolation.level is read_committed
 * @renew: share.renew.acknowledge.enable
 * @dead_copy: errors.deadletterqueue.copy.record.enable
 * @dead_create: errors.deadletterqueue.auto.create.topics.enable
 * @dead_limited: no administrator has asked for @dead_create, so the number of topics is limited
 * @dead_topic: errors.deadletterqueue.topic.name; "": dlq.TOPIC.GROUP
 */
struct kbr_group_config {
	u32 consumer_session_ms;
	u32 consumer_heartbeat_ms;
	struct kbr_share_rules rules;
	u32 lock_ms;
	u32 jobs_max;
	u32 waiting_max;
	s64 delay_max_ms;
	bool ordered;
	bool paused;
	u32 session_ms;
	u32 heartbeat_ms;
	enum kbr_share_reset reset;
	s64 reset_ms;
	bool committed;
	bool renew;
	bool dead_copy;
	bool dead_create;
	bool dead_limited;
	char dead_topic[KBR_TOPIC_NAME_MAX + 1];
};

/**
 * kbr_group_config_get() - the configs of the group @name, which has the KBR_SHARE_* @flags
 *
 * Context: process; any mutex of groups/ or share/ may be held.
 * Return: false if the controller has not sent all group configs yet; @config may then have only the defaults.
 */
bool kbr_group_config_get(struct kbr_broker *broker, const struct kbr_str *name, u8 flags,
			  struct kbr_group_config *config);
/** kbr_group_configs_version() - a counter that changes whenever kbr_group_config_get() may change; lockless */
u32 kbr_group_configs_version(const struct kbr_broker *broker);

/**
 * struct kbr_group_configs - the groups that have configs of their own
 * @lock: guards the other fields; @count and @version are also read without it
 * @groups: tree of the groups, by name
 * @count: entries of @groups
 * @version: counts changes
 * @complete: the cluster's controller has sent the configs of all groups
 */
struct kbr_group_configs {
	struct mutex lock;
	struct rb_root groups;
	unsigned int count;
	u32 version;
	bool complete;
};

void kbr_group_configs_init(struct kbr_broker *broker);
void kbr_group_configs_free(struct kbr_broker *broker);
/** kbr_group_config_set_entry() - set group @name's configs to @value, or delete them if NULL; 0, -EBADMSG, -ENOMEM */
int kbr_group_config_set_entry(struct kbr_broker *broker, char *name, char *value);
/** kbr_group_configs_complete() - note that @broker has received all config entries of its cluster */
void kbr_group_configs_complete(struct kbr_broker *broker);
/** kbr_group_config_copy() - overwrite @set with the configs that are set for group @name; 0, -ENOMEM */
int kbr_group_config_copy(struct kbr_broker *broker, const struct kbr_str *name, struct kbr_config_set *set);
/** kbr_group_config_next() - advance @name (initially "") to the next group that has configs; false at the end */
bool kbr_group_config_next(struct kbr_broker *broker, char name[KBR_GROUP_NAME_MAX + 1]);

#endif /* _KBR_GROUPS_GROUP_CONFIG_H */

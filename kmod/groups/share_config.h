/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The configs of share groups. They are entries of the metadata (broker/entry.h), so every broker
 * knows them, and they can be set before their group exists. An entry looks like this:
 *
 *	group thumbnails	share.delivery.count.limit=3 share.retry.backoff.ms=500
 */
#ifndef _KBR_GROUPS_SHARE_CONFIG_H
#define _KBR_GROUPS_SHARE_CONFIG_H

#include <linux/bits.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/types.h>

#include "base/limits.h"
#include "codec/share_table.h"
#include "codec/wire.h"

struct kbr_broker;
struct kbr_config_set;

#define KBR_GROUP_ENTRY		"group"

/* The stored flags of a share group, which choose its defaults. A device has created it: */
#define KBR_SHARE_QUEUE		BIT(0)
/* Of one topic of the group: a process that may create topics has opened the device */
#define KBR_SHARE_MAY_CREATE	BIT(1)

enum kbr_share_reset { KBR_SHARE_LATEST, KBR_SHARE_EARLIEST, KBR_SHARE_BY_DURATION };

/**
 * struct kbr_share_config - the effective configs of a share group
 * @rules: for failed jobs; its dead_letters is errors.deadletterqueue.enable
 * @lock_ms: share.record.lock.duration.ms, for Kafka's clients
 * @jobs_max: share.partition.max.record.locks, at most KBR_SHARE_JOBS_MAX
 * @session_ms: share.session.timeout.ms
 * @heartbeat_ms: share.heartbeat.interval.ms
 * @reset: share.auto.offset.reset
 * @reset_ms: its duration
 * @committed: share.isolation.level is read_committed
 * @renew: share.renew.acknowledge.enable
 * @dead_copy: errors.deadletterqueue.copy.record.enable
 * @dead_create: errors.deadletterqueue.auto.create.topics.enable
 * @dead_topic: errors.deadletterqueue.topic.name; "": dlq.TOPIC.GROUP
 */
struct kbr_share_config {
	struct kbr_share_rules rules;
	u32 lock_ms;
	u32 jobs_max;
	u32 session_ms;
	u32 heartbeat_ms;
	enum kbr_share_reset reset;
	s64 reset_ms;
	bool committed;
	bool renew;
	bool dead_copy;
	bool dead_create;
	char dead_topic[KBR_TOPIC_NAME_MAX + 1];
};

/**
 * kbr_share_config_get() - the configs of the group @name, which has the KBR_SHARE_* @flags
 *
 * Context: process; any mutex of groups/ or share/ may be held.
 * Return: false if this broker does not know the cluster's entries yet; @config may then lack them.
 */
bool kbr_share_config_get(struct kbr_broker *broker, const struct kbr_str *name, u8 flags,
			  struct kbr_share_config *config);
/** kbr_share_configs_version() - a number that changes whenever that function's results may have; takes no lock */
u32 kbr_share_configs_version(const struct kbr_broker *broker);

/**
 * struct kbr_share_configs - the groups that have configs of their own
 * @lock: guards the others; @count and @version are also read without it
 * @groups: by name
 * @count: entries of @groups
 * @version: counts changes
 * @complete: the cluster's controller has sent all
 */
struct kbr_share_configs {
	struct mutex lock;
	struct rb_root groups;
	unsigned int count;
	u32 version;
	bool complete;
};

void kbr_share_configs_init(struct kbr_broker *broker);
void kbr_share_configs_free(struct kbr_broker *broker);
/** kbr_share_config_set_entry() - the entry of group @name has @value, or NULL; 0, -EBADMSG, -ENOMEM */
int kbr_share_config_set_entry(struct kbr_broker *broker, char *name, char *value);
/** kbr_share_configs_complete() - @broker has all entries of its cluster */
void kbr_share_configs_complete(struct kbr_broker *broker);
/** kbr_share_config_copy() - overwrite @set with the configs that are set for group @name; 0, -ENOMEM */
int kbr_share_config_copy(struct kbr_broker *broker, const struct kbr_str *name, struct kbr_config_set *set);
/** kbr_share_config_next() - replace @name, at first "", with the next group that has configs, if there is one */
bool kbr_share_config_next(struct kbr_broker *broker, char name[KBR_GROUP_NAME_MAX + 1]);

#endif /* _KBR_GROUPS_SHARE_CONFIG_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The metadata of a standalone broker: the log __cluster_metadata-0. The value
 * of a record is a version and the netlink attributes of a topic or of the
 * broker, so one encoding and one set of checks serve both. The log is
 * replayed at each start. A record with an unknown version or attribute is
 * refused, and the error names it.
 */
#ifndef _KBR_METADATA_METADATA_H
#define _KBR_METADATA_METADATA_H

#include "broker/broker.h"
#include "broker/topic.h"

/* A member's copy of its own record. The daemon can restore everything else in the log. */
#define KBR_METADATA_COPY	"broker-configs"

/**
 * struct kbr_metadata_broker - the stored settings of the broker
 * @uid: owner, in the initial user namespace
 * @gid: group
 * @mode: default mode of topics
 * @producer_ids: producer ids below this number were reserved for idempotent producers
 * @configs: configs that were set at the broker's start or over netlink
 * @dynamic: configs that Kafka clients have set
 * @defaults: configs that are set for all brokers of the cluster
 */
struct kbr_metadata_broker {
	u32 uid;
	u32 gid;
	umode_t mode;
	s64 producer_ids;
	struct kbr_config_set configs;
	struct kbr_config_set dynamic;
	struct kbr_config_set defaults;
};

/**
 * struct kbr_metadata_visitor - callbacks that receive the result of a replay
 * @broker: the broker's own record, if there is one
 * @topic: each topic that exists at the end of the log
 * @deleted: each topic whose deletion the log still shows
 * @lost: called instead of these two if the log was replaced
 *
 * Each callback may take ownership of the config sets that it gets, and must then zero them. An error ends the replay.
 */
struct kbr_metadata_visitor {
	int (*broker)(struct kbr_broker *broker, struct kbr_metadata_broker *found,
		      struct kbr_refusal *why);
	int (*topic)(struct kbr_broker *broker, struct kbr_topic_record *found,
		     struct kbr_refusal *why);
	int (*deleted)(struct kbr_broker *broker, const char *name, const u8 id[16]);
	int (*lost)(struct kbr_broker *broker, struct kbr_refusal *why);
};

/**
 * kbr_metadata_open() - open or create the metadata log, recover it, and replay it to @visitor
 * @synced: the end that a member's log is known to have had; 0 if the log must not be replaced
 *
 * A member replaces a log that is damaged, missing or shorter than that by an empty one.
 */
int kbr_metadata_open(struct kbr_broker *broker, bool clean, s64 recovery_point, s64 start,
		      s64 synced, const struct kbr_metadata_visitor *visitor,
		      struct kbr_refusal *why);
/**
 * kbr_metadata_of_topic() - fill @found with the current state of @topic; the configs are borrowed, not copied
 *
 * Context: operations only, so that the topic is not altered meanwhile.
 */
void kbr_metadata_of_topic(struct kbr_topic *topic, struct kbr_topic_record *found);
/** kbr_metadata_put_topic() - append @topic's new state and sync: the commit point of create and alter */
int kbr_metadata_put_topic(struct kbr_broker *broker, const struct kbr_topic_record *topic);
/** kbr_metadata_del_topic() - append the deletion and sync */
int kbr_metadata_del_topic(struct kbr_broker *broker, const char *name, const u8 id[16]);
/** kbr_metadata_of_broker() - fill @found with the current state of @broker; the configs are borrowed, not copied */
void kbr_metadata_of_broker(struct kbr_broker *broker, struct kbr_metadata_broker *found);
/** kbr_metadata_put_broker() - append the broker's owner, mode and configs, and sync */
int kbr_metadata_put_broker(struct kbr_broker *broker, const struct kbr_metadata_broker *found);
/** kbr_metadata_copy_broker() - on a member, save @found outside the log, too */
void kbr_metadata_copy_broker(struct kbr_broker *broker, const struct kbr_metadata_broker *found);
/**
 * kbr_metadata_seal() - note in a checkpoint that the log has its last change
 *
 * Otherwise a start would take its loss for an incomplete write, and go on with the old rights or
 * retention. After an error the next checkpoint does it.
 */
void kbr_metadata_seal(struct kbr_broker *broker);
/** kbr_metadata_compact() - if most records are obsolete, append the current state and delete the older records */
void kbr_metadata_compact(struct kbr_broker *broker);
/**
 * kbr_metadata_restore() - write the log again from memory if a segment is missing or too short
 * @thorough: also read the log, to find other damage
 *
 * Context: operations only. Return: 0, or the error that has left the log damaged.
 */
int kbr_metadata_restore(struct kbr_broker *broker, bool thorough);
/** kbr_metadata_close() - close the log cleanly, or with @abandon without touching the disk */
int kbr_metadata_close(struct kbr_broker *broker, bool abandon);

/** kbr_metadata_set_aside() - copy the whole batches behind damage, while the log is opened */
int kbr_metadata_set_aside(struct kbr_broker *broker, struct kbr_log_rest *rest);

#endif /* _KBR_METADATA_METADATA_H */

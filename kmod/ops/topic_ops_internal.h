/* SPDX-License-Identifier: GPL-2.0-only */
/* The helpers in topic_ops.c for topic_create.c, topic_delete.c and topic_alter.c. */
#ifndef _KBR_OPS_TOPIC_OPS_INTERNAL_H
#define _KBR_OPS_TOPIC_OPS_INTERNAL_H

#include "broker/controller_request.h"
#include "control/event.h"
#include "control/op.h"
#include "metadata/metadata.h"
#include "ops/topic_ops.h"

struct kbr_kept;

#define KBR_MIN_INSYNC	"min.insync.replicas"

/* Partitions between two reports of progress */
#define KBR_TOPIC_PROGRESS_STEP	64

/**
 * struct kbr_topic_task - one operation on a topic
 * @task: the operation
 * @name: topic
 * @found: for a creation, the topic to create
 * @change: for an alteration, the change; the task owns its config sets
 * @decided: @id is valid; on a member this means that the controller has decided the operation
 * @now: for a deletion: remove the files instead of moving them to the trash
 * @undeleted: create: see struct kbr_topic_params
 * @id: UUID
 */
struct kbr_topic_task {
	struct kbr_task task;
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic_record found;
	struct kbr_topic_change change;
	bool decided;
	bool now;
	u32 undeleted;
	u8 id[16];
};

static inline struct kbr_topic_task *kbr_topic_task_of(struct kbr_task *task)
{
	return container_of(task, struct kbr_topic_task, task);
}

/* Free @task, which is a struct kbr_topic_task. */
void kbr_topic_task_free(struct kbr_task *task);
/* Allocate the task of an operation. @id is NULL if the request names no topic id. */
struct kbr_topic_task *kbr_topic_task_alloc(const char *name, const u8 *id,
					    int (*run)(struct kbr_task *task));
/* Refuse a queued operation if the broker has joined a cluster meanwhile. */
int kbr_topic_check_decided(const struct kbr_topic_task *todo, struct kbr_op *op);
/* Get a reference to the topic @name, which must have @id if that is given; or NULL and @why. */
struct kbr_topic *kbr_topic_find(struct kbr_broker *broker, const char *name, const u8 *id,
				 struct kbr_refusal *why);
/* Raise the event @kind for @topic. */
void kbr_topic_raise(struct kbr_topic *topic, enum kbr_event_kind kind);
/* Give @wish a copy of the @len bytes of @assignment; 0 or -ENOMEM. */
int kbr_topic_wish_assign(struct kbr_topic_wish *wish, const __be32 *assignment, size_t len);
/* Make @wish refer to @topic, by name and id. */
void kbr_topic_wish_name(struct kbr_topic_wish *wish, const struct kbr_topic *topic);
/* Create the logs of the partitions from index @from on. On error, remove them again. */
int kbr_topic_create_logs(struct kbr_topic *topic, struct kbr_partition_array *array,
			  unsigned int from, struct kbr_op *op);
/* Move all logs of a topic that is no longer in use to @kept, or remove them if that is NULL. */
void kbr_topic_remove_logs(struct kbr_topic *topic, struct kbr_partition_array *array,
			   unsigned int from, struct kbr_kept *kept);
/* May @broker have @more partitions? 0 or -E2BIG */
int kbr_topic_check_room(struct kbr_broker *broker, unsigned int more,
			 struct kbr_refusal *why);
/* May a topic have this many @partitions? 0, -EINVAL or -E2BIG */
int kbr_topic_check_partitions(s64 partitions, struct kbr_refusal *why);
/* Check a request for a hold. The controller's decisions apply even if two of them contradict. */
int kbr_topic_check_hold(const struct kbr_topic_config *config, struct kbr_refusal *why);
/* Check a request for the configs @config, made of @set, of @topic or else a new one. */
int kbr_topic_check_tier(struct kbr_broker *broker, struct kbr_topic *topic,
			 const struct kbr_config_set *set,
			 const struct kbr_topic_config *config, struct kbr_refusal *why);

#endif /* _KBR_OPS_TOPIC_OPS_INTERNAL_H */

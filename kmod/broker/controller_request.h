/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The open requests of a broker to the controller of its cluster.
 *
 * A request is a state, not an event. It is open until it is answered, until
 * it times out, or until its topic or partition no longer exists. Its netlink event is only a hint: a controller that
 * starts, or has missed an event, reads all open requests.
 *
 * (struct kbr_request of the server is a request of a Kafka client.)
 *
 * Lifetime: kref; the table of open requests holds one reference. The caller that removes a request from the table
 * completes it, so that happens once.
 */
#ifndef _KBR_BROKER_CONTROLLER_REQUEST_H
#define _KBR_BROKER_CONTROLLER_REQUEST_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/types.h>
#include <linux/kbroker_netlink.h>

#include "broker/entry.h"
#include "broker/topic.h"

struct kbr_op;
struct kbr_partition;
struct kbr_requests;

enum kbr_cluster_request_kind {
	KBR_REQUEST_ISR,
	KBR_REQUEST_TOPIC_NEW,
	KBR_REQUEST_TOPIC_SET,
	KBR_REQUEST_TOPIC_DEL,
	KBR_REQUEST_LEAVE,
	KBR_REQUEST_BROKER_SET,
	KBR_REQUEST_TOPIC_UNDEL,
	KBR_REQUEST_ELECT,
	KBR_REQUEST_ELECT_UNCLEAN,
	KBR_REQUEST_REASSIGN,
	KBR_REQUEST_ENTRIES,
};

/*
 * Limit of a broker's open requests, not counting in-sync set requests (at most one per partition). It is below the
 * limit of pending operations, because each decision of the controller needs an operation to carry it out.
 */
#define KBR_CLUSTER_REQUESTS_MAX	2048

/**
 * struct kbr_isr_wish - a request to change the in-sync set of a partition
 * @leader_epoch: leader epoch in which the request is made
 * @partition_epoch: the partition epoch that the change is based on
 * @lost: the requesting replica, leader or not, has lost its log and must leave the ISR and ELR; @id is unused
 * @count: entries of @id and @epoch; 0: the last member resigns
 * @id: the proposed set, as node ids; a leader that omits itself resigns
 * @epoch: broker epochs with which the members authenticated, -1 if unknown
 */
struct kbr_isr_wish {
	s32 leader_epoch;
	s32 partition_epoch;
	bool lost;
	u8 count;
	s32 id[KBROKER_REPLICAS_MAX];
	s64 epoch[KBROKER_REPLICAS_MAX];
};

/**
 * struct kbr_topic_wish - a request to create or change a topic
 * @name: topic name; "" in an election means all topics
 * @has_id: @id is known
 * @id: UUID
 * @partition: the partition that is to get another leader or other replicas
 * @partitions: requested partition count; 0: the default for a new topic, unchanged for an existing one
 * @replication_factor: requested number of replicas; 0: the default
 * @assignment: replicas of each new partition in turn: a count and this many node ids, big-endian; NULL: the controller
 *	chooses
 * @assignment_len: size of @assignment in bytes
 * @owner: wanted owner, group and mode
 * @set: configs to set
 * @del: configs to reset
 * @as: for an undelete, the topic's new name; "" keeps the old name
 * @now: delete: remove the records at once instead of keeping them for undelete
 */
struct kbr_topic_wish {
	char name[KBR_TOPIC_NAME_MAX + 1];
	bool has_id;
	u8 id[16];
	u32 partition;
	u32 partitions;
	u16 replication_factor;
	__be32 *assignment;
	size_t assignment_len;
	struct kbr_owner owner;
	struct kbr_config_set set;
	struct kbr_config_set del;
	char as[KBR_TOPIC_NAME_MAX + 1];
	bool now;
};

/**
 * struct kbr_cluster_request - an open request
 * @ref: kref
 * @broker: its broker; a reference
 * @id: unique while the broker runs, rising, never 0
 * @kind: type of the request
 * @validate: the controller only checks the request
 * @opened_ms: monotonic time at which it was opened
 * @deadline_ms: monotonic time at which it expires; S64_MAX: never
 * @node: in kbr_requests.timed
 * @op: operation that completes with the request, a reference; or NULL
 * @done: called once after the request and @op have completed with @err; process context, may sleep; may be NULL
 * @by_part: for an in-sync set request, the node in kbr_requests.isr
 * @part: for an in-sync set request, the partition, with a reference on its topic
 * @isr: for an in-sync set request, the proposed set
 * @topic: payload of topic requests; BROKER_SET uses only its configs, which are for all brokers
 * @entries: for an ENTRIES request, the stored users, ACLs, quotas and the like to change (entry.h)
 */
struct kbr_cluster_request {
	struct kref ref;
	struct kbr_broker *broker;
	u64 id;
	enum kbr_cluster_request_kind kind;
	bool validate;
	s64 opened_ms;
	s64 deadline_ms;
	struct list_head node;
	struct kbr_op *op;
	void (*done)(struct kbr_cluster_request *request, int err);
	union {
		struct {
			struct hlist_node by_part;
			struct kbr_partition *part;
			struct kbr_isr_wish isr;
		};
		struct kbr_topic_wish topic;
		struct kbr_entry_list entries;
	};
};

/**
 * kbr_cluster_isr_request() - ask the controller to change the in-sync set of @part
 *
 * The request replaces an open one for @part.
 * Context: process, may sleep, no spinlock of the partition held.
 * Return: 0; -EINVAL standalone, or too many replicas; -ENODEV the broker is stopping or the topic is gone; -ESTALE the
 * open request has a later partition epoch; -ENOMEM.
 */
int kbr_cluster_isr_request(struct kbr_partition *part, const struct kbr_isr_wish *wish);
/** kbr_cluster_isr_drop() - withdraw @part's in-sync set request, which a newer state made obsolete. May sleep */
void kbr_cluster_isr_drop(struct kbr_partition *part);

/**
 * kbr_cluster_request_answer() - complete request @id with the controller's response
 * @error: 0 done, or a negative errno
 * @message: why it was refused, or NULL
 * @factor: see &kbr_op.factor
 * Return: 0; -ENOENT it is not open any more; -EINVAL standalone.
 */
int kbr_cluster_request_answer(struct kbr_broker *broker, u64 id, int error, const char *message,
			       u16 factor, struct kbr_refusal *why);
/** kbr_cluster_request_lookup() - return a reference to the open controller request with @id, or NULL */
struct kbr_cluster_request *kbr_cluster_request_lookup(struct kbr_broker *broker, u64 id);
/** kbr_cluster_request_next() - return a reference to the open request with the smallest id above @after, or NULL */
struct kbr_cluster_request *kbr_cluster_request_next(struct kbr_broker *broker, u64 after);
void kbr_cluster_request_put(struct kbr_cluster_request *request);
/** kbr_cluster_request_alloc() - allocate a request that the caller fills in; NULL without memory */
struct kbr_cluster_request *kbr_cluster_request_alloc(struct kbr_broker *broker,
						      enum kbr_cluster_request_kind kind);
/** kbr_cluster_topic_drop() - withdraw the in-sync set requests of @topic, which is being deleted */
void kbr_cluster_topic_drop(struct kbr_topic *topic);
/**
 * kbr_cluster_request_open() - submit @request to the controller; it expires after @timeout_ms
 *
 * Return: 0; -ENODEV the broker stops; -EAGAIN too many are open; -ENOMEM.
 */
int kbr_cluster_request_open(struct kbr_cluster_request *request, s64 timeout_ms,
			     struct kbr_refusal *why);
/** kbr_cluster_request_topic() - return the name of the topic that @request concerns, or NULL */
const char *kbr_cluster_request_topic(const struct kbr_cluster_request *request);

/* For cluster.c, which embeds the table in struct kbr_cluster */

void kbr_requests_init(struct kbr_requests *requests);
/** kbr_requests_close() - fail all open requests with -ENODEV and refuse new ones */
void kbr_requests_close(struct kbr_requests *requests);
/** kbr_requests_count() - return the number of open requests */
unsigned int kbr_requests_count(struct kbr_requests *requests);

#endif /* _KBR_BROKER_CONTROLLER_REQUEST_H */

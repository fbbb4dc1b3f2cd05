/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The quotas of a broker (codec/auth/quota.h), and how much of them clients have used.
 *
 * A quota is a rate. What somebody uses is paid for by time that passes: a client that has used more
 * than ten seconds' worth waits until it is paid. All connections of the same user, or of the same
 * client id, pay together; each broker counts for itself. Quotas are entries of the broker's
 * metadata (ops/entry_ops.h). What cgroups use is counted in auth/cgroup_quota.h.
 */
#ifndef _KBR_AUTH_QUOTA_H
#define _KBR_AUTH_QUOTA_H

#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/types.h>

#include "auth/cgroup_quota.h"
#include "auth/rate.h"
#include "broker/broker.h"
#include "codec/auth/quota.h"

/* The kind of the entries that are quotas */
#define KBR_QUOTA_ENTRY	"quota"

struct kbr_quota_account;

/**
 * struct kbr_quotas - the quotas of a broker
 * @cgroups: those of @rules that are for cgroups; they have a lock of their own
 * @lock: guards all that follows
 * @rules: struct kbr_quota_rule by the text of its entity
 * @count: number of @rules for Kafka clients (READ_ONCE)
 * @generation: changes with these; never 0 (READ_ONCE)
 * @accounts: struct kbr_quota_account by the text of its entity
 * @idle: those that no connection uses, longest first
 * @idle_count: entries of @idle
 */
struct kbr_quotas {
	struct kbr_cgroup_quotas cgroups;
	struct mutex lock;
	struct rb_root rules;
	unsigned int count;
	u32 generation;
	struct rb_root accounts;
	struct list_head idle;
	unsigned int idle_count;
};

/**
 * struct kbr_quota_shares - the quotas that apply to a connection
 * @generation: kbr_quotas.generation when they were looked up; 0: never
 * @account: who pays, by kind; a reference, or NULL: there is no limit
 * @limit: by kind
 * @fetched: the connection has sent a Fetch since they were looked up
 */
struct kbr_quota_shares {
	u32 generation;
	struct kbr_quota_account *account[KBR_QUOTA_KINDS];
	u64 limit[KBR_QUOTA_KINDS];
	bool fetched;
};

void kbr_quotas_init(struct kbr_broker *broker);
void kbr_quotas_free(struct kbr_broker *broker);

/** kbr_quotas_used() - does @broker have any quotas for Kafka clients? */
static inline bool kbr_quotas_used(const struct kbr_broker *broker)
{
	return READ_ONCE(broker->quotas->count);
}

/**
 * kbr_quota_set_entry() - set or delete the quota of an entity
 * @name: text of the entity
 * @value: text of its limits; NULL: deleted
 *
 * Return: 0; -EBADMSG; -ENOMEM.
 */
int kbr_quota_set_entry(struct kbr_broker *broker, char *name, char *value);
/** kbr_quota_find() - the limits of an entity itself; false: it has none */
bool kbr_quota_find(struct kbr_broker *broker, const struct kbr_quota_entity *entity,
		    struct kbr_quota_limits *limits);
/** kbr_quota_next() - the first entity whose text is after @text, and its limits; false: there is none */
bool kbr_quota_next(struct kbr_broker *broker, char text[KBR_QUOTA_TEXT_MAX + 1],
		    struct kbr_quota_limits *limits);

/**
 * kbr_quota_look_up() - find the quotas of a client, if @shares are outdated
 * @who: user and client id, or address: all parts have names
 *
 * For each kind, the most specific quota counts: those for both user and client id first, then those
 * for the user, then those for the client id; a name before everybody else. Without memory there is
 * no limit until the next request.
 */
void kbr_quota_look_up(struct kbr_broker *broker, const struct kbr_quota_entity *who,
		       struct kbr_quota_shares *shares);
/** kbr_quota_release() - give @shares back; they can be looked up again */
void kbr_quota_release(struct kbr_broker *broker, struct kbr_quota_shares *shares);
/**
 * kbr_quota_charge() - note that a client has used @amount
 * @amount: bytes, connections, partitions, or nanoseconds (KBR_QUOTA_REQUEST)
 *
 * Return: milliseconds for which it has to wait; 0: none.
 */
u32 kbr_quota_charge(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount);
/** kbr_quota_try() - the same, but what would have to wait is refused, and not charged */
u32 kbr_quota_try(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount);

#endif /* _KBR_AUTH_QUOTA_H */

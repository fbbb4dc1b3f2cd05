/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The quotas of a broker (codec/auth/quota.h), and how much of them clients have used.
 *
 * A quota is a rate: usage is a debt that passing time pays off. A client that has used more than ten seconds' worth is
 * throttled until the debt is paid. All connections of the same user, or of the same client id, share an account; each
 * broker counts separately. ops/entry_ops.h stores and distributes the quotas. auth/cgroup_quota.h counts the usage of
 * cgroups.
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

/* A quota is stored as a name-value pair (broker/entry.h) whose name begins with this word. */
#define KBR_QUOTA_ENTRY	"quota"

struct kbr_quota_account;

/**
 * struct kbr_quotas - the quotas of a broker
 * @cgroups: the rules for cgroups, with their usage; they have their own lock
 * @throttles: per enum kbr_quota_kind, how often a client was throttled
 * @throttle_ms: per enum kbr_quota_kind, the sum of those delays
 * @lock: guards all that follows
 * @rules: the configured limits, struct kbr_quota_rule, sorted by the name of their entity (user, client id or address)
 * @count: number of @rules for Kafka clients (READ_ONCE)
 * @generation: changes whenever a rule is set or deleted; never 0 (READ_ONCE)
 * @accounts: the usage counters, struct kbr_quota_account, sorted by the name of their entity
 * @idle: accounts that no connection uses, longest idle first
 * @idle_count: entries of @idle
 */
struct kbr_quotas {
	struct kbr_cgroup_quotas cgroups;
	atomic64_t throttles[KBR_QUOTA_KINDS];
	atomic64_t throttle_ms[KBR_QUOTA_KINDS];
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
 * @generation: kbr_quotas.generation when the quotas were looked up; 0: never
 * @account: per enum kbr_quota_kind, a reference to the usage counter to charge; NULL: there is no limit
 * @limit: per enum kbr_quota_kind, the allowed rate
 * @fetched: the connection has sent a Fetch since the quotas were looked up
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

/** kbr_quotas_count() - add a delay of @ms to the statistics of throttling; any context */
static inline void kbr_quotas_count(struct kbr_quotas *quotas, enum kbr_quota_kind kind, s64 ms)
{
	atomic64_inc(&quotas->throttles[kind]);
	atomic64_add(ms, &quotas->throttle_ms[kind]);
}

/**
 * kbr_quota_set_entry() - set or delete the quota of an entity
 * @name: text of the entity
 * @value: text of its limits; NULL: deleted
 *
 * Return: 0; -EBADMSG; -ENOMEM.
 */
int kbr_quota_set_entry(struct kbr_broker *broker, char *name, char *value);
/** kbr_quota_find() - get the limits set for the entity named @text, ignoring defaults; false: it has none */
bool kbr_quota_find(struct kbr_broker *broker, const char *text, struct kbr_quota_limits *limits);
/** kbr_quota_next() - advance @text to the name of the next entity with a quota, and fill @limits; false at the end */
bool kbr_quota_next(struct kbr_broker *broker, char text[KBR_QUOTA_TEXT_MAX + 1],
		    struct kbr_quota_limits *limits);

/**
 * kbr_quota_look_up() - find the quotas of a client, if @shares are outdated
 * @who: the client's user and client id, or its address; every part has a name
 *
 * For each kind, the most specific quota applies: user and client id first, then user, then client id, and a named
 * entity before a default. If memory is short, there is no limit until the next request.
 */
void kbr_quota_look_up(struct kbr_broker *broker, const struct kbr_quota_entity *who,
		       struct kbr_quota_shares *shares);
/** kbr_quota_release() - drop a connection's quota account references; kbr_quota_look_up() can refill @shares */
void kbr_quota_release(struct kbr_broker *broker, struct kbr_quota_shares *shares);
/**
 * kbr_quota_charge() - charge @amount to a client
 * @amount: bytes, connections, partitions, or nanoseconds (KBR_QUOTA_REQUEST)
 *
 * Return: milliseconds for which the client is throttled; 0: not throttled.
 */
u32 kbr_quota_charge(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount);
/** kbr_quota_try() - as kbr_quota_charge(), but charge nothing if the client would be throttled */
u32 kbr_quota_try(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount);

#endif /* _KBR_AUTH_QUOTA_H */

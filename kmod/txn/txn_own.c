// SPDX-License-Identifier: GPL-2.0-only
/*
 * Transactional ids that a broker makes for itself. It chooses them so that it is their coordinator, and needs no other
 * broker to begin a transaction. No client can use them, so nobody can fence or end another user's device transaction.
 *
 * An id is used again after its transaction. So a script with a transaction every second
 * leaves neither thousands of ids in __transaction_state nor as many producers in each log.
 *
 * A broker that has restarted leads no partition of __transaction_state until the controller elects preferred
 * leaders, minutes later. If a device needs a coordinator sooner, the broker requests an election at once.
 */
#include <linux/hash.h>
#include <linux/random.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "broker/controller_request.h"
#include "broker/replica.h"
#include "codec/proto/group_record.h"
#include "coord/coord_lead.h"
#include "txn/txn_internal.h"
#include "txn/txn_own.h"

/* Candidate names to try, per partition of __transaction_state; enough to hit any given partition in practice */
#define KBR_TXN_OWN_TRIES	64
/* How long to wait for a requested election before requesting it again, ms */
#define KBR_TXN_OWN_ELECT_MS	1000

/**
 * struct kbr_txn_own - an id that no transaction uses
 * @node: in kbr_txns.own, the last one used first
 * @id: the transactional id
 */
struct kbr_txn_own {
	struct list_head node;
	char id[KBR_TXN_OWN_ID_SIZE];
};

static u32 kbr_txn_own_partition(const struct kbr_coord *coord, const char *id)
{
	const struct kbr_str name = { .at = id, .len = strlen(id) };

	return kbr_group_partition(&name, coord->partitions);
}

bool kbr_txn_own_finish_name(const struct kbr_coord *coord, char *name, size_t size, u32 index)
{
	size_t len = strlen(name);
	u32 left;

	for (left = KBR_TXN_OWN_TRIES * coord->partitions; left; left--) {
		/* Scramble the counter: under Kafka's hash, short consecutive numbers miss some partitions. */
		snprintf(name + len, size - len, "-%u", hash_32(left, 32));
		if (kbr_txn_own_partition(coord, name) == index)
			return true;
		cond_resched();
	}
	return false;
}

/* Take a previously used id that this broker still coordinates. Returns false if there is none. */
static bool kbr_txn_own_take_kept(struct kbr_txns *txns, char id[KBR_TXN_OWN_ID_SIZE])
{
	struct kbr_txn_own *own;
	bool found = false;

	spin_lock(&txns->outbox_lock);
	while (!found && (own = list_first_entry_or_null(&txns->own, struct kbr_txn_own, node))) {
		list_del(&own->node);
		memcpy(id, own->id, KBR_TXN_OWN_ID_SIZE);
		found = kbr_coord_is_here(&txns->coord, kbr_txn_own_partition(&txns->coord, id));
		kfree(own);
	}
	spin_unlock(&txns->outbox_lock);
	return found;
}

/* Would an election of preferred leaders give @part to this broker, or leave it there? */
static bool kbr_txn_own_is_preferred(struct kbr_partition *part)
{
	s32 id = READ_ONCE(part->topic->broker->id);
	struct kbr_replica_state state;

	return !part->replicas ||
	       (kbr_replica_get(part, &state, NULL) && state.replicas.id[0] == id &&
		!state.adding && kbr_id_set_has(&state.isr, id));
}

/*
 * Choose a partition that this broker coordinates, searching from @first, or return -EHOSTDOWN. Prefer one that
 * stays here after a preferred leader election, because a coordinator change aborts device transactions.
 */
static int kbr_txn_own_choose(struct kbr_coord *coord, struct kbr_topic *topic, u32 first)
{
	int found = -EHOSTDOWN;
	u32 i, index;

	for (i = 0; i < coord->partitions; i++) {
		index = (first + i) % coord->partitions;
		if (!kbr_coord_is_here(coord, index))
			continue;
		found = index;
		if (kbr_txn_own_is_preferred(kbr_topic_partition(topic, index)))
			break;
	}
	return found;
}

/* Ask the controller for the first partition of which this broker is the preferred leader. */
static void kbr_txn_own_elect(struct kbr_txns *txns, struct kbr_topic *topic)
{
	s64 now_ms = kbr_clock_mono_ms(), next_ms = atomic64_read(&txns->elect_ms);
	struct kbr_cluster_request *request;
	struct kbr_partition *part;
	struct kbr_refusal why;
	u32 i = 0;

	while ((part = kbr_topic_partition(topic, i)) && !kbr_txn_own_is_preferred(part))
		i++;
	/* If this broker already leads the partition, it is still loading it and needs no election. */
	if (!part || !kbr_partition_check_leader(part) || now_ms < next_ms ||
	    !atomic64_try_cmpxchg(&txns->elect_ms, &next_ms, now_ms + KBR_TXN_OWN_ELECT_MS))
		return;
	request = kbr_cluster_request_alloc(txns->broker, KBR_REQUEST_ELECT);
	if (!request)
		return;
	strscpy(request->topic.name, topic->name, sizeof(request->topic.name));
	/* Without the id it would be an election for all partitions. */
	request->topic.has_id = true;
	memcpy(request->topic.id, topic->id, sizeof(request->topic.id));
	request->topic.partition = i;
	/* The result does not matter, because the caller retries anyway. */
	kbr_cluster_request_open(request, KBR_TXN_OWN_ELECT_MS, &why);
	kbr_cluster_request_put(request);
}

/* The partition for a new id, or an error */
static int kbr_txn_own_place(struct kbr_txns *txns)
{
	struct kbr_topic *topic = kbr_coord_get_topic(&txns->coord);
	int index;

	if (!topic)
		return -ENODEV;
	index = kbr_txn_own_choose(&txns->coord, topic, get_random_u32() % txns->coord.partitions);
	/* A broker with a full disk has handed its partitions over, and must not ask them back. */
	if (index < 0 && READ_ONCE(txns->broker->disk_full))
		index = -ENOSPC;
	else if (index < 0)
		kbr_txn_own_elect(txns, topic);
	kbr_topic_put(topic);
	return index;
}

int kbr_txn_own_take(struct kbr_broker *broker, char id[KBR_TXN_OWN_ID_SIZE])
{
	int err = kbr_txns_ready(broker, true);
	char uuid[KBR_UUID_TEXT_LEN + 1];
	u8 random[16];
	int index;

	if (err)
		return err;
	if (kbr_txn_own_take_kept(broker->txns, id))
		return 0;
	index = kbr_txn_own_place(broker->txns);
	if (index < 0)
		return index;
	get_random_bytes(random, sizeof(random));
	kbr_uuid_print(random, uuid);
	snprintf(id, KBR_TXN_OWN_ID_SIZE, KBR_TXN_OWN_PREFIX "%s", uuid);
	return kbr_txn_own_finish_name(&broker->txns->coord, id, KBR_TXN_OWN_ID_SIZE, index) ? 0 : -EHOSTDOWN;
}

void kbr_txn_own_return(struct kbr_broker *broker, const char *id)
{
	struct kbr_txn_own *own = kmalloc(sizeof(*own), GFP_KERNEL);
	struct kbr_txns *txns = broker->txns;

	if (!own)
		return;	/* The id is not reused, and expires eventually. */
	strscpy(own->id, id, sizeof(own->id));
	spin_lock(&txns->outbox_lock);
	list_add(&own->node, &txns->own);
	spin_unlock(&txns->outbox_lock);
}

void kbr_txn_own_free(struct kbr_txns *txns)
{
	struct kbr_txn_own *own, *next;

	list_for_each_entry_safe(own, next, &txns->own, node)
		kfree(own);
}

bool kbr_txn_is_own(const struct kbr_str *id)
{
	const size_t len = sizeof(KBR_TXN_OWN_PREFIX) - 1;

	return id->len >= (s32)len && !memcmp(id->at, KBR_TXN_OWN_PREFIX, len);
}

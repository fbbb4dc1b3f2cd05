// SPDX-License-Identifier: GPL-2.0-only
/* The coordinator's side of a device group in a cluster: which node has which partitions; see devgroup_cluster.h. */
#include <linux/slab.h>

#include "broker/cluster.h"
#include "broker/replica.h"
#include "devgroups/devgroup_lead.h"
#include "devgroups/devgroup_mixed.h"
#include "devgroups/devgroup_offsets.h"
#include "groups/group_internal.h"
#include "groups/group_memory.h"

static struct kbr_devgroup_node *kbr_devgroup_node_of(struct kbr_devgroup_member *member)
{
	return container_of(member, struct kbr_devgroup_node, member);
}

static struct kbr_broker *kbr_devgroup_broker(const struct kbr_devgroup *dg)
{
	return dg->topic->broker;
}

bool kbr_devgroup_lead_waits(const struct kbr_devgroup *dg)
{
	return dg->lead->gathering;
}

bool kbr_devgroup_node_has_replica(const struct kbr_devgroup_member *member,
				   struct kbr_partition *part)
{
	const struct kbr_devgroup_node *node = container_of(member, struct kbr_devgroup_node,
							    member);
	struct kbr_replica_state state;

	/* The replicas of a new partition may not be known yet; any node will do then. */
	return !kbr_replica_get(part, &state, NULL) || kbr_id_set_has(&state.replicas, node->id);
}

/* Has @member's node a replica that is out of sync, other than one that is being added? */
static bool kbr_devgroup_node_lags(const struct kbr_devgroup_member *member,
				   const struct kbr_replica_state *state)
{
	s32 id = kbr_devgroup_node_id(member);
	unsigned int i;

	for (i = 0; i < state->replicas.count; i++)
		if (state->replicas.id[i] == id)
			return !(state->adding & BIT(i)) && !kbr_id_set_has(&state->isr, id);
	return false;
}

/*
 * The coordinator cannot tell whether such a node still reaches the leader. Its partition goes to
 * the node with the fewest for each device, but stays with an owner that can read it.
 */
void kbr_devgroup_lead_avoid_lagging(struct kbr_devgroup_part *sp)
{
	struct kbr_devgroup_member *member, *best = NULL;
	struct kbr_replica_state state;

	if (!sp->target || !kbr_replica_get(sp->part, &state, NULL) || state.leader < 0 ||
	    !kbr_devgroup_node_lags(sp->target, &state))
		return;
	list_for_each_entry(member, &sp->dg->members, node) {
		if (member->away || kbr_devgroup_node_lags(member, &state))
			continue;
		if (!best || member == sp->owner ||
		    (u64)member->has * best->weight < (u64)best->has * member->weight)
			best = member;
		if (member == sp->owner)
			break;
	}
	if (!best)
		return;
	sp->target->has--;
	sp->target = best;
	best->has++;
}

s32 kbr_devgroup_node_id(const struct kbr_devgroup_member *member)
{
	return container_of(member, struct kbr_devgroup_node, member)->id;
}

unsigned int kbr_devgroup_node_readers(const struct kbr_devgroup_member *member)
{
	return container_of(member, struct kbr_devgroup_node, member)->readers_count;
}

void kbr_devgroup_node_describe(const struct kbr_devgroup_member *member, unsigned int nth,
				struct kbr_devgroup_member_info *info)
{
	const struct kbr_devgroup_node *node = container_of(member, struct kbr_devgroup_node,
							    member);

	info->node = node->id;
	info->pid = node->readers[nth].pid;
	strscpy(info->comm, node->readers[nth].comm, sizeof(info->comm));
}

/* ---- nodes ---- */

static void kbr_devgroup_node_release(struct kref *ref)
{
	struct kbr_devgroup_node *node = container_of(ref, struct kbr_devgroup_node, ref);

	kvfree(node->readers);
	kbr_devgroup_put(node->dg);
	kfree(node);
}

static void kbr_devgroup_node_put(struct kbr_devgroup_node *node)
{
	kref_put(&node->ref, kbr_devgroup_node_release);
}

static struct kbr_devgroup_node *kbr_devgroup_node_find(struct kbr_devgroup *dg, s32 id)
{
	struct kbr_devgroup_member *member;

	lockdep_assert_held(&dg->lock);
	list_for_each_entry(member, &dg->members, node)
		if (kbr_devgroup_node_of(member)->id == id)
			return kbr_devgroup_node_of(member);
	return NULL;
}

/* Add @more, which may be negative, to the consumer group's number of devices. */
static void kbr_devgroup_lead_count(struct kbr_devgroup *dg, int more)
{
	struct kbr_group *group = dg->group;

	kbr_group_lock(group);
	kbr_devsets_count_locked(group, more);
	kbr_group_unlock(group);
}

static void kbr_devgroup_node_weigh(struct kbr_devgroup_node *node, unsigned int weight)
{
	int more = weight - node->member.weight;

	node->member.weight = weight;
	node->member.away = !weight;
	if (more)
		kbr_devgroup_lead_count(node->dg, more);
}

/*
 * Remove a node from its device group, and rebalance its partitions. The caller inherits the member list's
 * reference to the node, and must put it after releasing the device group's lock.
 */
static void kbr_devgroup_node_drop(struct kbr_devgroup_node *node)
{
	struct kbr_devgroup_outbox *outbox = kbr_devgroup_broker(node->dg)->devgroup_outbox;
	struct kbr_devgroup *dg = node->dg;
	unsigned int i;

	lockdep_assert_held(&dg->lock);
	kbr_devgroup_node_weigh(node, 0);
	node->asked = false;
	for (i = 0; i < dg->count; i++)
		if (dg->parts[i]->owner == &node->member)
			kbr_devgroup_part_release(dg->parts[i]);
	kbr_devgroup_balance(dg);
	list_del_init(&node->member.node);
	WRITE_ONCE(dg->members_count, dg->members_count - 1);
	spin_lock(&outbox->lock);
	list_del_init(&node->all);
	spin_unlock(&outbox->lock);
}

/* End the gathering phase and rebalance, once all nodes have reported or the deadline has passed. */
static void kbr_devgroup_lead_gathered(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_lead *lead = dg->lead;
	struct kbr_devgroup_member *member;

	if (!lead->gathering)
		return;
	list_for_each_entry(member, &dg->members, node)
		if (kbr_devgroup_node_of(member)->asked && time_before(jiffies, lead->gather_end))
			return;
	lead->gathering = false;
	kbr_devgroup_balance(dg);
}

static void kbr_devgroup_node_tell(struct kbr_devgroup_node *node)
{
	kbr_devgroup_send(kbr_devgroup_broker(node->dg), &node->update, node->id);
}

/* Is the node still a broker of the cluster, and has it not restarted with a newer epoch? */
static bool kbr_devgroup_node_is_peer(const struct kbr_devgroup_node *node)
{
	struct kbr_broker *broker = kbr_devgroup_broker(node->dg);
	struct kbr_peer peer;

	return node->id == READ_ONCE(broker->id) ||
	       (!kbr_cluster_peer(broker, node->id, &peer) && peer.epoch <= node->epoch);
}

/* Move dead or silent nodes to @gone. Returns the jiffies until the next check, or 0 if none is needed. */
static unsigned long kbr_devgroup_lead_check(struct kbr_devgroup *dg, struct list_head *gone)
{
	struct kbr_devgroup_outbox *outbox = kbr_devgroup_broker(dg)->devgroup_outbox;
	struct kbr_devgroup_member *member, *next;
	unsigned long again = 0, now = jiffies;

	list_for_each_entry_safe(member, next, &dg->members, node) {
		struct kbr_devgroup_node *node = kbr_devgroup_node_of(member);
		unsigned long end = node->lost_at + msecs_to_jiffies(KBR_DEVGROUP_GRACE_MS);
		bool lost, silent, peer = kbr_devgroup_node_is_peer(node);

		spin_lock(&outbox->lock);
		lost = node->lost;
		spin_unlock(&outbox->lock);
		silent = (lost && time_after_eq(now, end)) ||
			 (node->asked && time_after_eq(now, dg->lead->gather_end));
		if (silent || !peer) {
			kbr_devgroup_node_drop(node);
			list_add(&member->node, gone);
			/* Keep asking the node: if it is alive, it reports its state and rejoins. */
			node->asked = peer;
			if (peer)
				kbr_devgroup_node_tell(node);
		} else if (lost && (!again || time_before(end, now + again))) {
			again = end - now;
		}
	}
	kbr_devgroup_lead_gathered(dg);
	if (dg->lead->gathering)
		again = min(again ?: ULONG_MAX, dg->lead->gather_end - now);
	return again;
}

static void kbr_devgroup_lead_watch(struct work_struct *work)
{
	struct kbr_devgroup_lead *lead = container_of(to_delayed_work(work),
						      struct kbr_devgroup_lead,
						      watch);
	struct kbr_devgroup_member *member, *next;
	struct kbr_devgroup *dg = lead->dg;
	unsigned long again = 0;
	LIST_HEAD(gone);

	mutex_lock(&dg->lock);
	if (!dg->ended) {
		again = kbr_devgroup_lead_check(dg, &gone);
		kbr_devgroup_balance(dg);
	}
	mutex_unlock(&dg->lock);
	list_for_each_entry_safe(member, next, &gone, node)
		kbr_devgroup_node_put(kbr_devgroup_node_of(member));
	if (again && queue_delayed_work(kbr_devgroup_broker(dg)->work_wq, &lead->watch, again))
		return;		/* the queued work inherits this run's reference */
	kbr_devgroup_put(dg);
}

/* ---- messages to nodes ---- */

static struct kbr_devgroup_node *kbr_devgroup_node_by(struct kbr_devgroup_update *update)
{
	return container_of(update, struct kbr_devgroup_node, update);
}

static bool kbr_devgroup_node_write(struct kbr_devgroup_update *update, struct kbr_wire_writer *w)
{
	struct kbr_devgroup_node *node = kbr_devgroup_node_by(update);
	struct kbr_devgroup *dg = node->dg;
	const char *topic = dg->topic->name;
	struct kbr_devgroup_message message = {
		.group = kbr_group_name(dg->group),
		.topic = { .at = topic, .len = strlen(topic) },
		.epoch = dg->lead->epoch,
	};
	unsigned int i;
	s32 count = 0;
	size_t at;

	mutex_lock(&dg->lock);
	if (dg->ended || (list_empty(&node->all) && !node->asked)) {
		mutex_unlock(&dg->lock);
		return false;
	}
	memcpy(message.topic_id, dg->topic->id, sizeof(message.topic_id));
	message.kind = node->asked ? KBR_DEVGROUP_ASK : KBR_DEVGROUP_GRANT;
	message.sequence = kbr_devgroup_sequence(kbr_devgroup_broker(dg));
	message.synced = node->stored;
	node->told_heard = node->heard;
	kbr_devgroup_put_head(w, &message);
	kbr_put_count(w, 0);
	at = kbr_put_open_count(w);
	for (i = 0; i < dg->count; i++) {
		const struct kbr_devgroup_part *sp = dg->parts[i];
		struct kbr_devgroup_item item = {
			.partition = i,
			.grant = sp->grant,
			.flags = sp->wanted ? KBR_DEVGROUP_WANTED : 0,
			.offset = READ_ONCE(sp->counted),
			.reader = -1,
		};

		if (sp->owner != &node->member)
			continue;
		kbr_devgroup_put_item(w, &item);
		count++;
	}
	kbr_wire_writer_patch_count(w, at, count);
	mutex_unlock(&dg->lock);
	return true;
}

static void kbr_devgroup_node_answered(struct kbr_devgroup_update *update, s16 code)
{
	struct kbr_devgroup_node *node = kbr_devgroup_node_by(update);
	struct kbr_devgroup *dg = node->dg;
	struct kbr_devgroup_outbox *outbox = kbr_devgroup_broker(dg)->devgroup_outbox;
	bool left;

	spin_lock(&outbox->lock);
	node->lost = false;
	spin_unlock(&outbox->lock);
	mutex_lock(&dg->lock);
	/* UNKNOWN_MEMBER_ID means that the node has no members, unless it has sent a newer STATE meanwhile. */
	left = code == KBR_KAFKA_UNKNOWN_MEMBER_ID && !list_empty(&node->all) &&
	       node->heard == node->told_heard;
	if (left) {
		kbr_devgroup_node_drop(node);
		kbr_devgroup_lead_gathered(dg);
	}
	mutex_unlock(&dg->lock);
	if (left)
		kbr_devgroup_node_put(node);	/* not the last reference: the update holds one */
}

static void kbr_devgroup_node_update_get(struct kbr_devgroup_update *update)
{
	kref_get(&kbr_devgroup_node_by(update)->ref);
}

static void kbr_devgroup_node_update_put(struct kbr_devgroup_update *update)
{
	kbr_devgroup_node_put(kbr_devgroup_node_by(update));
}

/* Has a dropped node rejoined its device group under a new entry? The caller holds kbr_devgroup_outbox.lock. */
static bool kbr_devgroup_node_is_back(const struct kbr_devgroup_node *node)
{
	const struct kbr_devgroup_node *other;

	list_for_each_entry(other, &kbr_devgroup_broker(node->dg)->devgroup_outbox->nodes, all)
		if (other->dg == node->dg && other->id == node->id)
			return true;
	return false;
}

/* Stop asking a dropped node once it has rejoined or left the cluster, or the group or topic has ended. */
static bool kbr_devgroup_node_is_void(struct kbr_devgroup_update *update)
{
	struct kbr_devgroup_node *node = kbr_devgroup_node_by(update);

	return list_empty(&node->all) &&
	       (READ_ONCE(node->dg->ended) || kbr_topic_gone(node->dg->topic) ||
		!kbr_devgroup_node_is_peer(node) || kbr_devgroup_node_is_back(node));
}

static const struct kbr_devgroup_update_ops kbr_devgroup_node_update_ops = {
	.write = kbr_devgroup_node_write,
	.is_void = kbr_devgroup_node_is_void,
	.answered = kbr_devgroup_node_answered,
	.get = kbr_devgroup_node_update_get,
	.put = kbr_devgroup_node_update_put,
};

/* After a rebalance, flag the partitions that must move, and send a GRANT to each affected node. */
static void kbr_devgroup_lead_settled(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_member *member;
	unsigned int i;

	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];
		bool wanted = sp->owner && sp->target != sp->owner;

		if (wanted == sp->wanted)
			continue;
		sp->wanted = wanted;
		if (sp->owner)
			sp->owner->notify = true;
	}
	list_for_each_entry(member, &dg->members, node)
		if (member->notify)
			kbr_devgroup_node_tell(kbr_devgroup_node_of(member));
	kbr_devgroup_mixed_settled(dg);
}

/* Add a node to @dg, or return NULL on -ENOMEM. The member list owns the initial reference. */
static struct kbr_devgroup_node *kbr_devgroup_node_add(struct kbr_devgroup *dg, s32 id, s64 epoch)
{
	struct kbr_devgroup_outbox *outbox = kbr_devgroup_broker(dg)->devgroup_outbox;
	struct kbr_devgroup_node *node = kzalloc(sizeof(*node), GFP_KERNEL);

	lockdep_assert_held(&dg->lock);
	if (!node)
		return NULL;
	kref_init(&node->ref);
	kref_get(&dg->ref);
	node->dg = dg;
	node->id = id;
	node->epoch = epoch;
	kbr_devgroup_member_init(&node->member);
	node->member.dg = dg;
	node->member.proxy = true;
	node->member.weight = 0;
	node->member.away = true;
	INIT_LIST_HEAD(&node->update.node);
	node->update.ops = &kbr_devgroup_node_update_ops;
	list_add_tail(&node->member.node, &dg->members);
	WRITE_ONCE(dg->members_count, dg->members_count + 1);
	spin_lock(&outbox->lock);
	list_add(&node->all, &outbox->nodes);
	spin_unlock(&outbox->lock);
	return node;
}

/* ---- messages from nodes ---- */

/* Store the node's list of devices. Without memory, skip the list, which is only informational. */
static void kbr_devgroup_node_take_readers(struct kbr_devgroup_node *node,
					   struct kbr_wire_reader *r)
{
	s32 count = kbr_get_count(r), i;
	struct kbr_devgroup_reader reader;

	kvfree(node->readers);
	node->readers = count ? kvmalloc_array(count, sizeof(*node->readers), GFP_KERNEL) : NULL;
	node->readers_count = node->readers ? count : 0;
	for (i = 0; i < count; i++) {
		kbr_devgroup_get_reader(r, &reader);
		if (node->readers)
			node->readers[i] = reader;
	}
}

/* Let @node keep @sp, which an earlier coordinator assigned to it, unless @sp was assigned to another owner since. */
static bool kbr_devgroup_node_claim(struct kbr_devgroup_node *node, struct kbr_devgroup_part *sp,
				    const struct kbr_devgroup_item *item)
{
	if (item->grant >> 32 >= node->dg->lead->epoch || sp->moves || item->grant <= sp->grant ||
	    sp->share == KBR_DEVSET_THEIRS)
		return false;
	kbr_devgroup_part_claim(sp, &node->member, item->grant);
	return true;
}

/* Apply a node's report about one partition. Returns false if the node does not validly own the partition. */
static bool kbr_devgroup_node_take_item(struct kbr_devgroup_node *node,
					const struct kbr_devgroup_item *item)
{
	struct kbr_devgroup *dg = node->dg;
	struct kbr_devgroup_part *sp;

	if (item->partition >= dg->count)
		return false;
	sp = dg->parts[item->partition];
	if ((sp->owner != &node->member || sp->grant != item->grant) &&
	    !kbr_devgroup_node_claim(node, sp, item))
		return false;
	if (item->offset > sp->counted) {
		WRITE_ONCE(sp->counted, item->offset);
		kbr_devgroup_part_dirty(sp);
	}
	sp->seen = node->heard;
	sp->reader = item->reader;
	if (item->flags & KBR_DEVGROUP_LET_GO)
		kbr_devgroup_part_release(sp);
	return true;
}

/* Note that the node wants a confirmation once the positions of its STATE @sequence are on disk. */
static void kbr_devgroup_node_want(struct kbr_devgroup_node *node, u64 sequence)
{
	/* The next commit, number @appended + 1, is certain to cover all positions reported so far. */
	u64 commit = READ_ONCE(node->dg->lead->appended) + 1;

	if (!node->sync) {
		node->sync = sequence;
		node->sync_commit = commit;
	} else {
		node->sync_next = sequence;
		node->sync_next_commit = commit;
	}
	kbr_devgroup_linger(node->dg, 0);
}

/* Apply a node's STATE message. Returns true if the node has left and was dropped. */
static bool kbr_devgroup_node_take(struct kbr_devgroup_node *node,
				   const struct kbr_devgroup_message *message, struct kbr_wire_reader *r)
{
	struct kbr_devgroup *dg = node->dg;
	bool tell = !node->heard, has = false;
	struct kbr_devgroup_item item;
	unsigned int i;
	s32 count;

	node->heard = message->sequence;
	node->asked = false;
	kbr_devgroup_node_take_readers(node, r);
	for (count = kbr_get_count(r); count > 0; count--) {
		kbr_devgroup_get_item(r, &item);
		tell |= !kbr_devgroup_node_take_item(node, &item);
	}
	for (i = 0; i < dg->count; i++)
		tell |= dg->parts[i]->owner == &node->member &&
			dg->parts[i]->seen != node->heard;
	kbr_devgroup_node_weigh(node, message->members);
	kbr_devgroup_balance(dg);
	kbr_devgroup_lead_gathered(dg);
	for (i = 0; i < dg->count; i++)
		has |= dg->parts[i]->owner == &node->member;
	if (!message->members && !has) {
		kbr_devgroup_node_drop(node);
		return true;
	}
	if (message->synced)
		kbr_devgroup_node_want(node, message->sequence);
	if (tell)
		kbr_devgroup_node_tell(node);
	return false;
}

static size_t kbr_devgroup_lead_bytes(const struct kbr_devgroup *dg)
{
	return sizeof(*dg) + dg->count * (sizeof(struct kbr_devgroup_part *) + sizeof(struct kbr_devgroup_part));
}

/* Add the topic's new partitions to @dg, and charge the group for the memory of those added since the last message. */
static void kbr_devgroup_lead_grow(struct kbr_devgroup *dg)
{
	size_t bytes;

	kbr_devgroup_grow(dg);
	bytes = kbr_devgroup_lead_bytes(dg);
	if (bytes == dg->lead->bytes)
		return;
	kbr_group_lock(dg->group);
	kbr_group_member_account(dg->group, bytes - dg->lead->bytes);
	kbr_group_unlock(dg->group);
	dg->lead->bytes = bytes;
}

static s16 kbr_devgroup_lead_take(struct kbr_devgroup *dg, s32 from, s64 epoch,
				  const struct kbr_devgroup_message *message, struct kbr_wire_reader *r)
{
	struct kbr_devgroup_node *node, *gone = NULL, *former = NULL;
	s16 code = 0;

	mutex_lock(&dg->lock);
	node = kbr_devgroup_node_find(dg, from);
	if (dg->ended)
		code = KBR_KAFKA_NOT_COORDINATOR;
	else if (node && node->epoch > epoch)
		code = KBR_KAFKA_STALE_BROKER_EPOCH;
	if (code || (node && message->sequence <= node->heard && epoch == node->epoch))
		goto out;
	if (node && node->epoch < epoch) {
		/* The broker has restarted, so drop the partitions and members of its previous epoch. */
		kbr_devgroup_node_drop(node);
		former = node;
		node = NULL;
	}
	kbr_devgroup_lead_grow(dg);
	if (!node)
		node = kbr_devgroup_node_add(dg, from, epoch);
	if (!node)
		code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	else if (kbr_devgroup_node_take(node, message, r))
		gone = node;
out:
	mutex_unlock(&dg->lock);
	if (gone)
		kbr_devgroup_node_put(gone);
	if (former)
		kbr_devgroup_node_put(former);
	return code;
}

/* ---- lifecycle ---- */

/* A commit may have reached the disk, so run the commit work to complete it. */
static void kbr_devgroup_lead_acked(struct work_struct *work)
{
	struct kbr_devgroup_lead *lead = container_of(work, struct kbr_devgroup_lead, acked);

	/* The device group may be dying; its teardown waits for this work. */
	if (!kref_get_unless_zero(&lead->dg->ref))
		return;
	kbr_devgroup_linger(lead->dg, 0);
	kbr_devgroup_put(lead->dg);
}

static void kbr_devgroup_lead_commit_soon(struct kbr_devgroup *dg)
{
	kbr_devgroup_linger(dg, 0);
}

/* Allocate @dg->lead. With @running, an earlier coordinator admitted the group, so ignore group.memory.max.bytes. */
static int kbr_devgroup_lead_alloc(struct kbr_devgroup *dg, s32 epoch, bool running)
{
	struct kbr_devgroup_lead *lead = kzalloc(sizeof(*lead), GFP_KERNEL);
	bool room;

	if (!lead)
		return -ENOMEM;
	/* No local process is charged for this device group, so charge it to the consumer group. */
	lead->bytes = kbr_devgroup_lead_bytes(dg);
	kbr_group_lock(dg->group);
	if (running)
		kbr_group_member_account(dg->group, lead->bytes);
	room = running || kbr_group_member_charge(dg->group, lead->bytes);
	kbr_group_unlock(dg->group);
	if (!room) {
		kfree(lead);
		return -EDQUOT;
	}
	lead->dg = dg;
	lead->epoch = epoch;
	lead->gathering = true;
	lead->gather_end = jiffies + msecs_to_jiffies(KBR_DEVGROUP_GATHER_MS);
	INIT_DELAYED_WORK(&lead->watch, kbr_devgroup_lead_watch);
	INIT_WORK(&lead->acked, kbr_devgroup_lead_acked);
	kbr_waiter_init(&lead->waiter, kbr_devgroup_broker(dg)->work_wq, &lead->acked,
			lead->entries);
	dg->lead = lead;
	dg->grants = (u64)epoch << 32;
	dg->commit_soon = kbr_devgroup_lead_commit_soon;
	dg->settled = kbr_devgroup_lead_settled;
	return 0;
}

void kbr_devgroup_lead_free(struct kbr_devgroup *dg)
{
	kbr_waiter_drop(&dg->lead->waiter);
	cancel_work_sync(&dg->lead->acked);
	kbr_group_lock(dg->group);
	kbr_group_member_account(dg->group, -(ssize_t)dg->lead->bytes);
	kbr_group_unlock(dg->group);
	kfree(dg->lead);
	dg->lead = NULL;
}

void kbr_devgroup_lead_ask(struct kbr_devgroup *dg)
{
	struct kbr_broker *broker = kbr_devgroup_broker(dg);
	struct kbr_devgroup_node *node;
	struct kbr_peer peer;
	s32 id = -1;

	mutex_lock(&dg->lock);
	/* The leadership has already ended, so nothing would ever drop nodes that are added now. */
	if (dg->ended) {
		mutex_unlock(&dg->lock);
		return;
	}
	while (!kbr_cluster_next_peer(broker, id, &peer)) {
		id = peer.id;
		if (peer.fenced || kbr_devgroup_node_find(dg, id))
			continue;
		node = kbr_devgroup_node_add(dg, id, peer.epoch);
		if (!node)
			continue;	/* treat it like a node that does not respond */
		node->asked = true;
		kbr_devgroup_node_tell(node);
	}
	kref_get(&dg->ref);
	if (!queue_delayed_work(broker->work_wq, &dg->lead->watch,
				msecs_to_jiffies(KBR_DEVGROUP_GATHER_MS) + 1))
		kbr_devgroup_put(dg);
	mutex_unlock(&dg->lock);
}

static struct kbr_topic *kbr_devgroup_find_topic(struct kbr_broker *broker,
						 const struct kbr_devgroup_message *message)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic *topic;

	if (kbr_str_copy(&message->topic, name, sizeof(name)))
		return NULL;
	topic = kbr_topic_lookup(broker, name);
	if (!topic || !memcmp(topic->id, message->topic_id, sizeof(topic->id)))
		return topic;
	kbr_topic_put(topic);
	return NULL;
}

/* Get a reference to the device group for @message's topic; @create adds a missing one. Errors go to @code. */
static struct kbr_devgroup *kbr_devgroup_lead_get(struct kbr_group *group,
						  const struct kbr_devgroup_message *message,
						  bool create, bool running, s16 *code)
{
	s32 epoch = READ_ONCE(group->groups->coord.parts[group->partition].epoch);
	struct kbr_devgroup *dg, *fresh;
	struct kbr_topic *topic;
	int err;

	*code = 0;
	kbr_group_lock(group);
	dg = kbr_devgroup_find_id_locked(group, message->topic_id);
	kbr_group_unlock(group);
	if (dg || !create)
		return dg;
	*code = KBR_KAFKA_UNKNOWN_TOPIC;
	topic = kbr_devgroup_find_topic(group->groups->broker, message);
	if (!topic)
		return NULL;
	*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	fresh = kbr_devgroup_create(group, topic);
	kbr_topic_put(topic);
	if (!fresh)
		return NULL;
	err = kbr_devgroup_lead_alloc(fresh, epoch, running);
	if (err == -EDQUOT)
		*code = KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (!err) {
		kbr_group_lock(group);
		dg = kbr_devgroup_find_id_locked(group, message->topic_id);
		if (!dg) {
			list_add_tail(&fresh->devset.node, &group->devsets);
			swap(dg, fresh);
		}
		kbr_group_unlock(group);
	}
	if (fresh)
		kbr_devgroup_put(fresh);
	return dg;
}

/* Check whether a node with @members devices may join. Returns Kafka's error. The caller holds commit_lock. */
static s16 kbr_devgroup_lead_admit(struct kbr_devgroup *dg, u32 members)
{
	switch (members || !dg->lead->asked ? kbr_devgroup_mixed_join(dg, 0) : 0) {
	case 0:
		break;
	case -EBUSY:
		return KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	case -ENOMEM:
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	default:
		return KBR_KAFKA_NOT_COORDINATOR;
	}
	kbr_devgroup_load(dg);
	if (dg->lead->asked)
		return 0;
	dg->lead->asked = true;
	/*
	 * Adding 0 devices releases a group that has none. Otherwise a node's final report would leave the group
	 * reserved for devices, and Kafka clients could not join.
	 */
	if (!members)
		kbr_devgroup_lead_count(dg, 0);
	kbr_devgroup_lead_ask(dg);
	return 0;
}

/* Does the STATE list any partition, even a released one? @r points just past the message head. */
static bool kbr_devgroup_has_grants(struct kbr_wire_reader r)
{
	struct kbr_devgroup_reader reader;
	s32 count;

	for (count = kbr_get_count(&r); count > 0; count--)
		kbr_devgroup_get_reader(&r, &reader);
	return kbr_get_count(&r) > 0;
}

s16 kbr_devgroup_lead_receive(struct kbr_broker *broker, s32 from, s64 epoch,
			      const struct kbr_devgroup_message *message, struct kbr_wire_reader *r)
{
	bool granted = kbr_devgroup_has_grants(*r), news = message->members || granted;
	struct kbr_group *group;
	struct kbr_devgroup *dg;
	s16 code;

	/* A group taken over from another coordinator is charged to no client, like a loaded group. */
	group = kbr_group_find_for(broker, &message->group, news,
				   granted ? KBR_HOLDER_NONE : kbr_holder_of_broker(from), &code);
	if (!group)
		return code == KBR_KAFKA_GROUP_ID_NOT_FOUND ? 0 : code;
	dg = kbr_devgroup_lead_get(group, message, news, granted, &code);
	if (dg) {
		if (message->writer)
			WRITE_ONCE(dg->writer, true);
		mutex_lock(&dg->commit_lock);
		code = kbr_devgroup_lead_admit(dg, message->members) ?:
		       kbr_devgroup_lead_take(dg, from, epoch, message, r);
		mutex_unlock(&dg->commit_lock);
		kbr_devgroup_put(dg);
	}
	kbr_group_put(group);
	/* Report success to a node without members, so that it stops resending a STATE that always fails. */
	if (!message->members && (code == KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL || code == KBR_KAFKA_UNKNOWN_TOPIC))
		return 0;
	return code;
}

void kbr_devgroup_lead_stored(struct kbr_devgroup *dg, u64 first)
{
	struct kbr_devgroup_lead *lead = dg->lead;
	struct kbr_devgroup_member *member;

	lockdep_assert_held(&dg->commit_lock);
	mutex_lock(&dg->lock);
	list_for_each_entry(member, &dg->members, node) {
		struct kbr_devgroup_node *node = kbr_devgroup_node_of(member);
		u64 before = node->stored;

		if (lead->failed) {
			/* The positions of the failed commit are written again by the next commit. */
			node->sync_commit = lead->appended + 1;
			node->sync_next_commit = lead->appended + 1;
		}
		while (node->sync && (!first || node->sync_commit < first)) {
			node->stored = node->sync;
			node->sync = node->sync_next;
			node->sync_commit = node->sync_next_commit;
			node->sync_next = 0;
		}
		if (node->stored != before)
			kbr_devgroup_node_tell(node);
	}
	lead->failed = false;
	mutex_unlock(&dg->lock);
}

void kbr_devgroup_lead_end(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_node *node;

	if (cancel_delayed_work_sync(&dg->lead->watch))
		kbr_devgroup_put(dg);
	for (;;) {
		mutex_lock(&dg->lock);
		node = NULL;
		if (!list_empty(&dg->members)) {
			node = kbr_devgroup_node_of(list_first_entry(&dg->members,
								     struct kbr_devgroup_member, node));
			kbr_devgroup_node_drop(node);
		}
		mutex_unlock(&dg->lock);
		if (!node)
			return;
		kbr_devgroup_node_put(node);
	}
}

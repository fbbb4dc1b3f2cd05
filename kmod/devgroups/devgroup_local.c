// SPDX-License-Identifier: GPL-2.0-only
/*
 * A node's side of a device group in a cluster: its members read the partitions that
 * the coordinator granted to the node; see devgroup_cluster.h.
 */
#include <linux/cred.h>
#include <linux/jiffies.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "base/user_limit.h"
#include "broker/cluster.h"
#include "codec/kafka_error.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_offsets.h"
#include "devgroups/devgroup_outbox.h"
#include "groups/group_lead.h"

/* The first and the longest pause before a state that the coordinator refused is sent again, ms */
#define KBR_DEVGROUP_AGAIN_MIN_MS	20U
#define KBR_DEVGROUP_AGAIN_MAX_MS	500U
/* How long a broker that stops waits for the coordinators to take its last positions, ms */
#define KBR_DEVGROUP_FAREWELL_MS	1000

/*
 * This limits struct kbr_devgroup_local per user. A limit on open devices is not enough, because the struct remains
 * after the last close, until the coordinator responds.
 */
static struct kbr_user_limit kbr_locals_limit = KBR_USER_LIMIT_INIT(kbr_locals_limit);

static struct kbr_broker *kbr_local_broker(const struct kbr_devgroup_local *local)
{
	return local->dg->topic->broker;
}

static struct kbr_str kbr_local_group(const struct kbr_devgroup_local *local)
{
	return (struct kbr_str) { .at = local->group, .len = strlen(local->group) };
}

/* Queue the node's state for the coordinator. */
static void kbr_local_tell(struct kbr_devgroup_local *local)
{
	kbr_devgroup_send(kbr_local_broker(local), &local->update, READ_ONCE(local->leader));
}

/* In @ms, look up the coordinator and send it the node's state. */
static void kbr_local_look(struct kbr_devgroup_local *local, unsigned int ms)
{
	kref_get(&local->dg->ref);
	if (mod_delayed_work(kbr_local_broker(local)->work_wq, &local->work,
			     msecs_to_jiffies(ms)))
		kbr_devgroup_put(local->dg);	/* the work was already queued and holds a reference */
}

static void kbr_local_work(struct work_struct *work)
{
	struct kbr_devgroup_local *local = container_of(to_delayed_work(work),
							struct kbr_devgroup_local, work);
	struct kbr_str name = kbr_local_group(local);
	struct kbr_devgroup *dg = local->dg;
	s32 leader, epoch;
	int err;

	err = kbr_groups_leadership(kbr_local_broker(local), &name, &leader, &epoch);
	if (err == -ENOSPC) {
		WRITE_ONCE(local->err, err);
		wake_up_all(&local->wait);
	}
	if (!err) {
		mutex_lock(&dg->lock);
		/* A GRANT may have named a newer coordinator meanwhile. */
		if (epoch >= local->leader_epoch) {
			WRITE_ONCE(local->leader, leader);
			WRITE_ONCE(local->leader_epoch, epoch);
		}
		mutex_unlock(&dg->lock);
		kbr_local_tell(local);
	} else if (!READ_ONCE(dg->ended)) {
		kbr_local_look(local, KBR_DEVGROUP_AGAIN_MAX_MS);
	}
	kbr_devgroup_put(dg);
}

static bool kbr_local_part_unstored(const struct kbr_devgroup_part *sp)
{
	return READ_ONCE(sp->counted) > sp->stored;
}

static bool kbr_local_unstored_locked(const struct kbr_devgroup *dg)
{
	unsigned int i;

	for (i = 0; i < dg->count; i++)
		if (kbr_local_part_unstored(dg->parts[i]))
			return true;
	return false;
}

bool kbr_devgroup_local_unstored(struct kbr_devgroup *dg)
{
	bool unstored;

	mutex_lock(&dg->lock);
	unstored = dg->local && kbr_local_unstored_locked(dg);
	mutex_unlock(&dg->lock);
	return unstored;
}

/* ---- messages to the coordinator ---- */

static struct kbr_devgroup_local *kbr_local_by(struct kbr_devgroup_update *update)
{
	return container_of(update, struct kbr_devgroup_local, update);
}

static void kbr_local_put_readers(struct kbr_devgroup *dg, struct kbr_wire_writer *w)
{
	struct kbr_devgroup_member *member;
	struct kbr_devgroup_reader reader;
	size_t at = kbr_put_open_count(w);
	s32 count = 0;

	list_for_each_entry(member, &dg->members, node) {
		member->index = KBR_DEVGROUP_READERS_MAX;
		if (member->away || count == KBR_DEVGROUP_READERS_MAX)
			continue;
		reader.pid = member->pid;
		strscpy(reader.comm, member->comm, sizeof(reader.comm));
		kbr_devgroup_put_reader(w, &reader);
		member->index = count++;
	}
	kbr_wire_writer_patch_count(w, at, count);
}

static void kbr_local_put_items(struct kbr_devgroup *dg, struct kbr_wire_writer *w, u64 synced)
{
	size_t at = kbr_put_open_count(w);
	struct kbr_devgroup_item item;
	unsigned int i;
	s32 count = 0;

	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (!sp->grant || sp->returned)
			continue;
		if (sp->let_go)
			sp->seen = dg->local->said;
		item = (struct kbr_devgroup_item) {
			.partition = i,
			.grant = sp->grant,
			.flags = sp->let_go ? KBR_DEVGROUP_LET_GO : 0,
			.offset = READ_ONCE(sp->counted),
			.reader = -1,
		};
		if (synced && item.offset != sp->told) {
			sp->told = item.offset;
			sp->told_in = synced;
		}
		/* A stopping broker sends no list of readers, so there is no index to refer to. */
		if (!dg->ended && sp->owner && !sp->owner->away && sp->owner->index < KBR_DEVGROUP_READERS_MAX)
			item.reader = sp->owner->index;
		kbr_devgroup_put_item(w, &item);
		count++;
	}
	kbr_wire_writer_patch_count(w, at, count);
}

/* Count the active members, which the coordinator uses as the node's weight. */
static unsigned int kbr_local_weight(const struct kbr_devgroup *dg)
{
	const struct kbr_devgroup_member *member;
	unsigned int weight = 0;

	if (dg->ended)
		return 0;
	list_for_each_entry(member, &dg->members, node)
		weight += !member->away;
	return weight;
}

static bool kbr_local_write(struct kbr_devgroup_update *update, struct kbr_wire_writer *w)
{
	struct kbr_devgroup_local *local = kbr_local_by(update);
	struct kbr_devgroup *dg = local->dg;
	const char *topic = dg->topic->name;
	struct kbr_devgroup_message message = {
		.kind = KBR_DEVGROUP_STATE,
		.writer = READ_ONCE(dg->writer) && kbr_cluster_has_level(dg->topic->broker, 11),
		.group = kbr_local_group(local),
		.topic = { .at = topic, .len = strlen(topic) },
		.sequence = kbr_devgroup_sequence(kbr_local_broker(local)),
	};

	memcpy(message.topic_id, dg->topic->id, sizeof(message.topic_id));
	mutex_lock(&dg->lock);
	if (local->forgotten) {
		mutex_unlock(&dg->lock);
		return false;
	}
	local->said = message.sequence;
	local->weight = kbr_local_weight(dg);
	local->gone = !local->weight;
	message.members = local->weight;
	if (local->sync > local->stored || kbr_local_unstored_locked(dg))
		message.synced = message.sequence;
	kbr_devgroup_put_head(w, &message);
	if (local->weight)
		kbr_local_put_readers(dg, w);
	else
		kbr_put_count(w, 0);
	kbr_local_put_items(dg, w, message.synced);
	mutex_unlock(&dg->lock);
	return true;
}

/* Drop the group after the coordinator learned that this node has no members, unless it is in use again. */
static void kbr_local_forget(struct kbr_devgroup_local *local)
{
	struct kbr_devgroup_outbox *outbox = kbr_local_broker(local)->devgroup_outbox;
	struct kbr_devgroup *dg = local->dg;
	unsigned int i;
	bool gone;

	mutex_lock(&outbox->locals_lock);
	mutex_lock(&dg->lock);
	gone = local->gone && !dg->members_count && !list_empty(&local->node);
	/*
	 * The coordinator sends no assignment (GRANT) to a node without members, so acknowledge the releases here.
	 * The released partitions' positions must never be resent, because an administrator may now reset the offsets.
	 */
	for (i = 0; local->gone && i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (sp->let_go && sp->seen == local->said)
			WRITE_ONCE(sp->returned, true);
		gone &= !sp->grant || sp->returned;
	}
	if (gone) {
		list_del_init(&local->node);
		local->forgotten = true;
		/* Shutdown ends only listed groups, so set @ended here to stop the coordinator lookups. */
		WRITE_ONCE(dg->ended, true);
	}
	mutex_unlock(&dg->lock);
	mutex_unlock(&outbox->locals_lock);
	if (gone)
		kbr_devgroup_put(dg);
}

static void kbr_local_answered(struct kbr_devgroup_update *update, s16 code)
{
	struct kbr_devgroup_local *local = kbr_local_by(update);

	WRITE_ONCE(local->refused, code);
	switch (code) {
	case KBR_KAFKA_NONE:
		local->retry_ms = KBR_DEVGROUP_AGAIN_MIN_MS;
		kbr_local_forget(local);
		return;
	case KBR_KAFKA_NOT_COORDINATOR:
	case KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
	case KBR_KAFKA_COORDINATOR_NOT_AVAILABLE:
	case KBR_KAFKA_STALE_BROKER_EPOCH:
	case KBR_KAFKA_UNKNOWN_TOPIC:
		break;
	case KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL:
		WRITE_ONCE(local->err, -EBUSY);
		break;
	default:
		WRITE_ONCE(local->err, kbr_devgroup_errno(code));
		break;
	}
	wake_up_all(&local->wait);
	/* The topic was deleted, so the coordinator has dropped this node's state. */
	if (code == KBR_KAFKA_UNKNOWN_TOPIC && kbr_topic_gone(local->dg->topic))
		kbr_local_forget(local);
	kbr_local_look(local, local->retry_ms);
	local->retry_ms = min(2 * local->retry_ms, KBR_DEVGROUP_AGAIN_MAX_MS);
}

static void kbr_local_update_get(struct kbr_devgroup_update *update)
{
	kref_get(&kbr_local_by(update)->dg->ref);
}

static void kbr_local_update_put(struct kbr_devgroup_update *update)
{
	kbr_devgroup_put(kbr_local_by(update)->dg);
}

static const struct kbr_devgroup_update_ops kbr_local_update_ops = {
	.write = kbr_local_write,
	.answered = kbr_local_answered,
	.get = kbr_local_update_get,
	.put = kbr_local_update_put,
};

/* Stop waiting for the position of @sp to be stored. Any member here may have counted it. */
static void kbr_local_give_up(struct kbr_devgroup_part *sp)
{
	struct kbr_devgroup_member *member;

	sp->stored = READ_ONCE(sp->counted);
	list_for_each_entry(member, &sp->dg->members, node)
		WRITE_ONCE(member->uncounted, true);
}

/* After a rebalance, give back the partitions without an owner that no member here will get. */
static void kbr_local_settled(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_local *local = dg->local;
	unsigned int weight = kbr_local_weight(dg), i;
	bool tell = weight != local->weight;
	struct kbr_devgroup_member *member;

	/* The STATE message lists each partition's reader, so send one if a member's partitions have changed. */
	list_for_each_entry(member, &dg->members, node)
		tell |= member->notify;
	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (sp->revoked && kbr_local_part_unstored(sp))
			kbr_local_give_up(sp);
		if (!sp->grant || sp->let_go || sp->owner || sp->committing ||
		    (!sp->wanted && weight))
			continue;
		/* No commit relies on it if all members have left, or get ESTALE anyway. */
		if (!weight && !dg->ended)
			sp->stored = READ_ONCE(sp->counted);
		sp->let_go = !kbr_local_part_unstored(sp);
		tell |= sp->let_go || sp->told != READ_ONCE(sp->counted);
	}
	if (tell)
		kbr_local_tell(local);
}

/* Mark all partitions clean, so that the next record consumed leads to another commit. */
static void kbr_local_clean(struct kbr_devgroup *dg)
{
	struct llist_node *first = llist_del_all(&dg->dirty), *node, *next;

	llist_for_each_safe(node, next, first) {
		struct kbr_devgroup_part *sp = llist_entry(node, struct kbr_devgroup_part, dirty);

		kbr_devgroup_part_clean(sp);
	}
}

static void kbr_local_commit_work(struct work_struct *work)
{
	struct kbr_devgroup *dg = container_of(to_delayed_work(work), struct kbr_devgroup, commit);

	mutex_lock(&dg->commit_lock);
	kbr_local_clean(dg);
	mutex_unlock(&dg->commit_lock);
	kbr_local_tell(dg->local);
	kbr_devgroup_put(dg);
}

/* ---- messages from the coordinator ---- */

/* Revoke @sp, which the coordinator no longer grants to this node. It is released once its reader is done. */
static void kbr_local_revoke(struct kbr_devgroup_part *sp)
{
	sp->wanted = true;
	sp->revoked = true;
	if (sp->let_go)
		sp->grant = 0;
}

static void kbr_local_grant(struct kbr_devgroup_part *sp, const struct kbr_devgroup_item *item,
			    u64 synced)
{
	if (sp->grant == item->grant) {
		if (synced >= sp->told_in && !sp->let_go)
			sp->stored = sp->told;
		sp->revoked = false;
		sp->wanted = item->flags & KBR_DEVGROUP_WANTED;
		return;
	}
	if (sp->grant && !sp->let_go) {
		/* The node must first release its older assignment of @sp; the coordinator then resends this one. */
		kbr_local_revoke(sp);
		return;
	}
	if (kbr_local_part_unstored(sp))
		kbr_local_give_up(sp);
	sp->grant = item->grant;
	sp->wanted = item->flags & KBR_DEVGROUP_WANTED;
	sp->let_go = false;
	sp->returned = false;
	sp->revoked = false;
	sp->seen = 0;
	sp->told = item->offset;
	sp->stored = item->offset;
	WRITE_ONCE(sp->counted, item->offset);
}

/* Apply the partition grants in @r. The list is complete, so a partition that is missing from it is revoked. */
static void kbr_local_take(struct kbr_devgroup *dg, struct kbr_wire_reader *r, u64 synced)
{
	struct kbr_devgroup_item item = { };
	unsigned int i = 0;
	s32 count;

	for (count = kbr_get_count(r); count > 0; count--) {
		kbr_devgroup_get_item(r, &item);
		for (; i < item.partition && i < dg->count; i++)
			if (dg->parts[i]->grant)
				kbr_local_revoke(dg->parts[i]);
		if (i < dg->count)
			kbr_local_grant(dg->parts[i++], &item, synced);
	}
	for (; i < dg->count; i++)
		if (dg->parts[i]->grant)
			kbr_local_revoke(dg->parts[i]);
}

static bool kbr_local_is_news(const struct kbr_devgroup_local *local,
			      const struct kbr_devgroup_message *message)
{
	if (message->epoch != local->heard_epoch)
		return message->epoch > local->heard_epoch;
	return message->sequence > local->heard;
}

/* Handle the coordinator's partition assignment (GRANT) or query (ASK). Returns Kafka's error code. */
static s16 kbr_local_hear(struct kbr_devgroup_local *local, s32 from,
			  const struct kbr_devgroup_message *message, struct kbr_wire_reader *r)
{
	struct kbr_devgroup *dg = local->dg;
	bool tell = message->kind == KBR_DEVGROUP_ASK;
	s16 code;

	mutex_lock(&dg->lock);
	code = local->forgotten ? KBR_KAFKA_UNKNOWN_MEMBER_ID : 0;
	if (code || !kbr_local_is_news(local, message))
		goto out;
	local->heard_epoch = message->epoch;
	local->heard = message->sequence;
	if (message->epoch >= local->leader_epoch) {
		WRITE_ONCE(local->leader_epoch, message->epoch);
		WRITE_ONCE(local->leader, from);
	}
	if (!tell) {
		kbr_get_count(r);	/* skip the empty list of readers */
		kbr_devgroup_grow(dg);
		kbr_local_take(dg, r, message->synced);
		WRITE_ONCE(local->stored, max(local->stored, message->synced));
		WRITE_ONCE(local->welcome, true);
		WRITE_ONCE(local->err, 0);
		kbr_devgroup_balance(dg);
		wake_up_all(&local->wait);
	}
out:
	mutex_unlock(&dg->lock);
	if (tell)
		kbr_local_tell(local);
	return code;
}

/* The local group of @name and a topic, with a reference, or NULL. locals_lock held. */
static struct kbr_devgroup_local *kbr_local_find_locked(struct kbr_broker *broker,
							const struct kbr_str *name,
							const u8 topic_id[16])
{
	struct kbr_devgroup_local *local;

	lockdep_assert_held(&broker->devgroup_outbox->locals_lock);
	list_for_each_entry(local, &broker->devgroup_outbox->locals, node) {
		if (!kbr_str_equal(name, local->group) ||
		    memcmp(local->dg->topic->id, topic_id, sizeof(local->dg->topic->id)))
			continue;
		kref_get(&local->dg->ref);
		return local;
	}
	return NULL;
}

s16 kbr_devgroup_local_receive(struct kbr_broker *broker, s32 from,
			       const struct kbr_devgroup_message *message, struct kbr_wire_reader *r)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_local *local;
	s16 code;

	mutex_lock(&outbox->locals_lock);
	local = kbr_local_find_locked(broker, &message->group, message->topic_id);
	mutex_unlock(&outbox->locals_lock);
	if (!local)
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	code = kbr_local_hear(local, from, message, r);
	kbr_devgroup_put(local->dg);
	return code;
}

/* ---- members ---- */

static struct kbr_devgroup_local *kbr_local_create(struct kbr_topic *topic,
						   const struct kbr_str *name)
{
	struct kbr_devgroup_local *local = kzalloc(sizeof(*local), GFP_KERNEL_ACCOUNT);
	struct kbr_devgroup *dg;
	int err;

	if (!local)
		return ERR_PTR(-ENOMEM);
	local->uid = kbr_user_charged(current_fsuid());
	err = kbr_user_limit_take(&kbr_locals_limit, local->uid, KBR_GROUP_NODES_MAX);
	if (err) {
		kfree(local);
		return ERR_PTR(err == -EUSERS ? -ENOSPC : err);
	}
	dg = kbr_devgroup_alloc(topic);
	if (!dg || kbr_str_copy(name, local->group, sizeof(local->group))) {
		if (dg)
			kbr_devgroup_free(dg);
		kbr_user_limit_put(&kbr_locals_limit, local->uid);
		kfree(local);
		return ERR_PTR(-ENOMEM);
	}
	mutex_init(&dg->commit_lock);
	INIT_LIST_HEAD(&dg->commits);
	INIT_DELAYED_WORK(&dg->commit, kbr_local_commit_work);
	dg->commit_soon = kbr_devgroup_commit_soon;
	dg->settled = kbr_local_settled;
	dg->local = local;
	local->dg = dg;
	INIT_LIST_HEAD(&local->update.node);
	local->update.ops = &kbr_local_update_ops;
	INIT_DELAYED_WORK(&local->work, kbr_local_work);
	local->retry_ms = KBR_DEVGROUP_AGAIN_MIN_MS;
	local->leader = -1;
	local->leader_epoch = -1;
	local->heard_epoch = -1;
	init_waitqueue_head(&local->wait);
	return local;
}

void kbr_devgroup_local_free(struct kbr_devgroup *dg)
{
	kbr_user_limit_put(&kbr_locals_limit, dg->local->uid);
	kfree(dg->local);
	mutex_destroy(&dg->commit_lock);
	kbr_devgroup_free(dg);
}

int kbr_devgroup_local_join(struct kbr_devgroup_member *member, struct kbr_topic *topic,
			    const struct kbr_str *name)
{
	struct kbr_devgroup_outbox *outbox = topic->broker->devgroup_outbox;
	struct kbr_devgroup_local *local;
	struct kbr_devgroup *dg;
	int err;

	mutex_lock(&outbox->locals_lock);
	if (outbox->closed) {
		mutex_unlock(&outbox->locals_lock);
		return -ENODEV;
	}
	local = kbr_local_find_locked(topic->broker, name, topic->id);
	if (!local) {
		local = kbr_local_create(topic, name);
		if (IS_ERR(local)) {
			mutex_unlock(&outbox->locals_lock);
			return PTR_ERR(local);
		}
		list_add_tail(&local->node, &outbox->locals);
		kref_get(&local->dg->ref);
	}
	dg = local->dg;
	WRITE_ONCE(local->err, 0);
	kbr_devgroup_add(dg, member);
	mutex_unlock(&outbox->locals_lock);
	if (!READ_ONCE(local->welcome))
		kbr_local_look(local, 0);

	err = wait_event_interruptible(local->wait, READ_ONCE(local->welcome) ||
				       READ_ONCE(local->err) || READ_ONCE(dg->ended) ||
				       kbr_topic_gone(topic));
	if (!err && !READ_ONCE(local->welcome))
		err = READ_ONCE(local->err) ?: -ENODEV;
	if (err)
		kbr_devgroup_local_leave(member);
	return err;
}

void kbr_devgroup_local_leave(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup *dg = member->dg;

	/* Removing the member reassigns or releases its partitions; see kbr_local_settled(). */
	kbr_devgroup_remove(member);
	kbr_local_tell(dg->local);
	kbr_devgroup_put(dg);
}

int kbr_devgroup_local_commit(struct kbr_devgroup *dg)
{
	s64 timeout_ms = READ_ONCE(dg->topic->config.delivery_timeout_ms);
	struct kbr_devgroup_local *local = dg->local;
	bool nothing, stored;
	long left;
	u64 sync;

	mutex_lock(&dg->lock);
	/* Every STATE sent from now on contains the positions to commit, so wait for the next one. */
	sync = local->said + 1;
	nothing = READ_ONCE(dg->ended);
	local->sync = max(local->sync, sync);
	mutex_unlock(&dg->lock);
	if (nothing)
		return -ENODEV;
	kbr_local_tell(local);
	left = wait_event_killable_timeout(local->wait, READ_ONCE(local->stored) >= sync ||
					   READ_ONCE(dg->ended) || kbr_topic_gone(dg->topic),
					   msecs_to_jiffies(min_t(s64, timeout_ms, INT_MAX)));
	if (left < 0)
		return -EINTR;
	/* The lock waits until the rest of the answer is applied, which may revoke partitions. */
	mutex_lock(&dg->lock);
	stored = local->stored >= sync;
	mutex_unlock(&dg->lock);
	if (stored)
		return 0;
	return left ? -ENODEV : -ETIMEDOUT;
}

/* ---- the broker ---- */

void kbr_devgroup_locals_moved(struct kbr_broker *broker)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_local *local;
	s32 leader, epoch;

	mutex_lock(&outbox->locals_lock);
	list_for_each_entry(local, &outbox->locals, node) {
		struct kbr_str name = kbr_local_group(local);

		if (kbr_groups_leadership(broker, &name, &leader, &epoch) ||
		    epoch != READ_ONCE(local->leader_epoch))
			kbr_local_look(local, 0);
	}
	mutex_unlock(&outbox->locals_lock);
}

/* Report the last positions of a broker that stops. Later reads are not committed. */
static void kbr_local_end(struct kbr_devgroup *dg, bool release)
{
	unsigned int i;

	mutex_lock(&dg->lock);
	kbr_devgroup_end_locked(dg);
	for (i = 0; release && i < dg->count; i++)
		dg->parts[i]->let_go = dg->parts[i]->grant;
	wake_up_all(&dg->local->wait);
	mutex_unlock(&dg->lock);
	kbr_local_tell(dg->local);
}

/* Has kbr_local_end() left nothing to wait for? */
static bool kbr_local_has_ended(struct kbr_devgroup_local *local, bool release)
{
	if (READ_ONCE(local->leader) < 0)
		return true;
	if (!release)
		return !kbr_devgroup_local_unstored(local->dg);
	return kbr_devgroup_is_idle(kbr_local_broker(local), &local->update) &&
	       !READ_ONCE(local->refused);
}

static void kbr_locals_end(struct kbr_broker *broker, bool release)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	unsigned long end = jiffies + msecs_to_jiffies(KBR_DEVGROUP_FAREWELL_MS);
	struct kbr_devgroup_local *local;
	bool idle;

	mutex_lock(&outbox->locals_lock);
	/* A device that joined from now on would wait in vain for its coordinator. */
	outbox->closed = true;
	list_for_each_entry(local, &outbox->locals, node)
		kbr_local_end(local->dg, release);
	mutex_unlock(&outbox->locals_lock);
	if (broker->net_gone)
		return;
	do {
		idle = true;
		mutex_lock(&outbox->locals_lock);
		list_for_each_entry(local, &outbox->locals, node)
			idle &= kbr_local_has_ended(local, release);
		mutex_unlock(&outbox->locals_lock);
		if (!idle)
			schedule_timeout_uninterruptible(1);
	} while (!idle && time_before(jiffies, end));
}

void kbr_devgroup_locals_stop(struct kbr_broker *broker)
{
	/* Have the positions stored first, and then release the partitions. */
	kbr_locals_end(broker, false);
	kbr_locals_end(broker, true);
}

void kbr_devgroup_locals_free(struct kbr_broker *broker)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_local *local;

	for (;;) {
		mutex_lock(&outbox->locals_lock);
		local = list_first_entry_or_null(&outbox->locals, struct kbr_devgroup_local,
						 node);
		if (local)
			list_del_init(&local->node);
		mutex_unlock(&outbox->locals_lock);
		if (!local)
			return;
		if (cancel_delayed_work_sync(&local->work))
			kbr_devgroup_put(local->dg);
		if (cancel_delayed_work_sync(&local->dg->commit))
			kbr_devgroup_put(local->dg);
		kbr_devgroup_put(local->dg);
	}
}

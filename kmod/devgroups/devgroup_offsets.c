// SPDX-License-Identifier: GPL-2.0-only
/*
 * The committed positions of a device group. The first member that joins loads them; they are committed every
 * auto.commit.interval.ms while records are consumed, when a member leaves, and when a member requests a commit.
 *
 * Commits are appended to the group's log under kbr_devgroup.commit_lock, in the order
 * of the positions, and stay on kbr_devgroup.commits until they are on disk or have
 * failed; a failed one is repeated. A device group without members lives on until its
 * last commit is on disk, so that its positions stay exact.
 */
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/wait.h>

#include "base/clock.h"
#include "base/offload.h"
#include "broker/cluster.h"
#include "broker/partition.h"
#include "devgroups/devgroup_cluster.h"
#include "devgroups/devgroup_lead.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_mixed.h"
#include "devgroups/devgroup_offsets.h"
#include "groups/group_internal.h"
#include "groups/group_offsets.h"

/* Interval at which a device group without members checks whether its last commit is on disk, in ms */
#define KBR_DEVGROUP_LINGER_MS	20
/* A coordinator's delay before it retries a failed commit, and its polling interval for a pending one, in ms */
#define KBR_DEVGROUP_LEAD_RETRY_MS	100
#define KBR_DEVGROUP_LEAD_LOOK_MS	1000

/**
 * struct kbr_devgroup_commit - a commit of positions that is not known to be on disk yet
 * @node: in kbr_devgroup.commits, oldest first
 * @ref: held by the list and by each waiter
 * @wait: wait state for the append
 * @answered: the result of the commit is known
 * @number: value of kbr_devgroup_lead.appended for this commit
 * @err: errno of the first position that could not be written
 * @count: number of @parts and @offsets
 * @parts: the committed partitions
 * @offsets: their positions
 */
struct kbr_devgroup_commit {
	struct list_head node;
	refcount_t ref;
	struct kbr_group_wait wait;
	bool answered;
	u64 number;
	int err;
	unsigned int count;
	struct kbr_devgroup_part **parts;
	struct kbr_group_offset offsets[];
};

/* Translate the Kafka errors that a group can return to a device into an errno. */
int kbr_devgroup_errno(s16 code)
{
	switch (code) {
	case KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
	case KBR_KAFKA_COORDINATOR_NOT_AVAILABLE:
		return -ENODEV;
	case KBR_KAFKA_NOT_COORDINATOR:
		return -EREMOTE;
	case KBR_KAFKA_INVALID_GROUP_ID:
		return -EINVAL;
	/* group.memory.max.bytes is used up, or an allocation failed. */
	case KBR_KAFKA_GROUP_MAX_SIZE_REACHED:
	case KBR_KAFKA_INVALID_COMMIT_OFFSET_SIZE:
		return -ENOMEM;
	case KBR_KAFKA_UNKNOWN_TOPIC:
		return -ENODEV;
	default:
		return -EIO;
	}
}

static void kbr_devgroup_commit_put(struct kbr_devgroup_commit *commit)
{
	if (refcount_dec_and_test(&commit->ref))
		kvfree(commit);
}

static void kbr_devgroup_end_now(struct kbr_devgroup *dg)
{
	struct kbr_group *group = dg->group;

	WARN_ON_ONCE(!list_empty(&dg->commits));
	kbr_group_lock(group);
	list_del(&dg->devset.node);
	/*
	 * With @dg->ended, only this broker's role as coordinator is over. The call then keeps the group member that
	 * represents the devices, because devices on other brokers continue to read.
	 */
	kbr_devset_leave_locked(group, &dg->devset, dg->ended, kbr_clock_mono_ms());
	if (!group->devices && group->kind == KBR_GROUP_DEVICE)
		kbr_group_set_kind_locked(group, KBR_GROUP_NONE);
	kbr_group_unlock(group);
	mutex_destroy(&dg->commit_lock);
	kbr_devgroup_free(dg);
	kbr_group_put(group);
}

static void kbr_devgroup_lead_end_work(struct work_struct *work)
{
	struct kbr_devgroup *dg = container_of(work, struct kbr_devgroup_lead, end)->dg;

	kbr_devgroup_lead_free(dg);
	kbr_devgroup_end_now(dg);
}

static void kbr_devgroup_release(struct kref *ref)
{
	struct kbr_devgroup *dg = container_of(ref, struct kbr_devgroup, ref);

	if (dg->local) {
		kbr_devgroup_local_free(dg);
	} else if (dg->lead) {
		INIT_WORK(&dg->lead->end, kbr_devgroup_lead_end_work);
		queue_work(dg->topic->broker->work_wq, &dg->lead->end);
	} else {
		kbr_devgroup_end_now(dg);
	}
}

void kbr_devgroup_put(struct kbr_devgroup *dg)
{
	kref_put(&dg->ref, kbr_devgroup_release);
}

/* Commits */

/* Mark @commit as completed, and record the errno of its first failed offset. */
static void kbr_devgroup_commit_answered(struct kbr_devgroup_commit *commit)
{
	unsigned int i;

	commit->answered = true;
	for (i = 0; i < commit->count && !commit->err; i++)
		if (commit->offsets[i].code)
			commit->err = commit->wait.err ?: kbr_devgroup_errno(commit->offsets[i].code);
}

static void kbr_devgroup_commit_end(struct kbr_devgroup *dg, struct kbr_devgroup_commit *commit)
{
	unsigned int i;

	for (i = 0; i < commit->count; i++) {
		if (!commit->offsets[i].code) {
			commit->parts[i]->stored = commit->offsets[i].offset;
			continue;
		}
		if (dg->lead)
			dg->lead->failed = true;
		/* Do not retry once the devices have left: a client or an admin may now change the offset. */
		if (!READ_ONCE(dg->members_count) || READ_ONCE(dg->ended))
			continue;
		/*
		 * Schedule a retry, except at a coordinator (@dg->lead), where it would run at once and fail again.
		 * There, the commit work requeues itself with a delay.
		 */
		if (kbr_devgroup_part_mark(commit->parts[i]) && !dg->lead)
			kbr_devgroup_commit_soon(dg);
	}
	/* Leave the wait queues first: kbr_group_wait_drop() puts the references that keep those queues alive. */
	if (dg->lead)
		kbr_waiter_drop(&dg->lead->waiter);
	kbr_group_wait_drop(&commit->wait);
	list_del_init(&commit->node);
	kbr_devgroup_commit_put(commit);
}

/* Remove the completed commits from the head of the list. The caller holds commit_lock. */
static void kbr_devgroup_reap(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_commit *commit, *next;

	list_for_each_entry_safe(commit, next, &dg->commits, node) {
		if (!commit->answered) {
			if (!kbr_group_commit_again(&commit->wait, commit->offsets, commit->count))
				break;
			kbr_devgroup_commit_answered(commit);
		}
		kbr_devgroup_commit_end(dg, commit);
	}
}

void kbr_devgroup_offset_init(struct kbr_group_offset *offset, const struct kbr_devgroup_part *sp,
			      s64 position)
{
	const struct kbr_topic *topic = sp->dg->topic;

	*offset = (struct kbr_group_offset) {
		.topic = { .at = topic->name, .len = strlen(topic->name) },
		.partition = sp->part->index,
		.offset = position,
		.leader_epoch = -1,
		.metadata = { .at = "" },
		.expire_ms = sp->lasting ? KBR_GROUP_EXPIRE_NEVER : -1,
		.writer = READ_ONCE(sp->dg->writer),
	};
	memcpy(offset->topic_id, topic->id, sizeof(topic->id));
}

/*
 * Collect the dirty positions into a new commit. Returns NULL if there are none, or ERR_PTR(-ENOMEM), in which case
 * they stay dirty. The caller holds commit_lock.
 */
static struct kbr_devgroup_commit *kbr_devgroup_collect(struct kbr_devgroup *dg)
{
	struct llist_node *first = llist_del_all(&dg->dirty), *node, *next;
	struct kbr_devgroup_commit *commit;
	unsigned int count = 0;
	size_t size;

	if (!first)
		return NULL;
	llist_for_each(node, first)
		count++;
	size = struct_size(commit, offsets, count);
	commit = kvzalloc(size + count * sizeof(commit->parts[0]), GFP_KERNEL);
	if (!commit) {
		llist_for_each_safe(node, next, first)
			llist_add(node, &dg->dirty);
		return ERR_PTR(-ENOMEM);
	}
	refcount_set(&commit->ref, 1);
	commit->parts = (void *)commit + size;
	llist_for_each_safe(node, next, first) {
		struct kbr_devgroup_part *sp = llist_entry(node, struct kbr_devgroup_part, dirty);

		/* Clear the flag before reading the position, so that later progress marks the part dirty again. */
		kbr_devgroup_part_clean(sp);
		if (unlikely(sp->share == KBR_DEVSET_THEIRS))
			continue;
		/* This would override the pending position. An abort marks it again. */
		if (unlikely(sp->pending) && READ_ONCE(sp->counted) < sp->pending)
			continue;
		commit->parts[commit->count] = sp;
		kbr_devgroup_offset_init(&commit->offsets[commit->count++], sp,
					 READ_ONCE(sp->counted));
	}
	return commit;
}

int kbr_devgroup_append(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_commit *commit;

	/* Do not commit for a deleted topic: the offsets would be wrong for a new topic of the same name. */
	if (kbr_topic_gone(dg->topic))
		return -ENODEV;
	/* Number the commit before collecting positions. Pairs with kbr_devgroup_node_want(), via llist_add(). */
	if (dg->lead)
		WRITE_ONCE(dg->lead->appended, dg->lead->appended + 1);
	commit = kbr_devgroup_collect(dg);
	if (IS_ERR_OR_NULL(commit))
		return PTR_ERR_OR_ZERO(commit);
	if (dg->lead)
		commit->number = dg->lead->appended;
	list_add_tail(&commit->node, &dg->commits);
	if (kbr_group_commit_device(dg->group, commit->offsets, commit->count,
				    kbr_clock_now_ms(), &commit->wait))
		kbr_devgroup_commit_answered(commit);
	return 0;
}

bool kbr_devgroup_unwritten(struct kbr_devgroup *dg)
{
	return !list_empty(&dg->commits) ||
	       (!llist_empty(&dg->dirty) && !kbr_topic_gone(dg->topic));
}

void kbr_devgroup_commit_soon(struct kbr_devgroup *dg)
{
	struct kbr_broker *broker = dg->topic->broker;
	s64 ms = READ_ONCE(broker->config.auto_commit_ms);

	/* The caller's member keeps @dg alive here; the queued work needs its own reference. */
	kref_get(&dg->ref);
	if (!queue_delayed_work(broker->work_wq, &dg->commit,
				msecs_to_jiffies(min_t(s64, ms, INT_MAX))))
		kbr_devgroup_put(dg);
}

/* Confirm completed commits to the nodes. Returns the ms until the next poll. The caller holds commit_lock. */
static s64 kbr_devgroup_lead_look(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_lead *lead = dg->lead;
	struct kbr_devgroup_commit *first, *before;
	u64 number = 0;

	kbr_waiter_drop(&lead->waiter);
	first = list_first_entry_or_null(&dg->commits, struct kbr_devgroup_commit, node);
	do {
		before = first;
		if (!first)
			break;
		kbr_group_wait_add(&first->wait, &lead->waiter);
		/* Check again, because the commit may have completed before the waiter was added. */
		kbr_devgroup_reap(dg);
		first = list_first_entry_or_null(&dg->commits, struct kbr_devgroup_commit, node);
	} while (first != before);
	if (first)
		number = first->number;
	else if (!llist_empty(&dg->dirty))
		number = lead->appended + 1;
	kbr_devgroup_lead_stored(dg, number);
	return first ? KBR_DEVGROUP_LEAD_LOOK_MS : KBR_DEVGROUP_LEAD_RETRY_MS;
}

static void kbr_devgroup_commit_work(struct work_struct *work)
{
	struct kbr_devgroup *dg = container_of(to_delayed_work(work), struct kbr_devgroup, commit);
	struct kbr_broker *broker = dg->topic->broker;
	s64 ms = READ_ONCE(broker->config.auto_commit_ms);
	unsigned int again;
	bool more;

	mutex_lock(&dg->commit_lock);
	kbr_devgroup_reap(dg);
	kbr_devgroup_append(dg);
	kbr_devgroup_reap(dg);
	if (dg->lead)
		ms = kbr_devgroup_lead_look(dg);
	again = kbr_devgroup_mixed_step(dg);
	more = kbr_devgroup_unwritten(dg);
	if (!READ_ONCE(dg->members_count))
		ms = KBR_DEVGROUP_LINGER_MS;
	/* Run the commit work earlier if a member queued it for later, but do not delay a run that is due now. */
	if (again && (timer_pending(&dg->commit.timer) || !delayed_work_pending(&dg->commit)))
		kbr_devgroup_linger(dg, min_t(s64, ms, again));
	mutex_unlock(&dg->commit_lock);
	if (more && queue_delayed_work(broker->work_wq, &dg->commit,
				       msecs_to_jiffies(min_t(s64, ms, INT_MAX))))
		return;		/* the queued work inherits this run's reference */
	kbr_devgroup_put(dg);
}

/*
 * Get a reference to the newest pending commit, or NULL. @wait gets a copy of the commit's wait state, with a
 * reference to the topic of @wait->part. The caller holds commit_lock.
 */
static struct kbr_devgroup_commit *kbr_devgroup_last(struct kbr_devgroup *dg,
						     struct kbr_group_wait *wait)
{
	struct kbr_devgroup_commit *commit;

	if (list_empty(&dg->commits))
		return NULL;
	commit = list_last_entry(&dg->commits, struct kbr_devgroup_commit, node);
	refcount_inc(&commit->ref);
	*wait = (struct kbr_group_wait) {
		.part = commit->wait.part,
		.last = commit->wait.last,
		.failures = commit->wait.failures,
	};
	if (wait->part)
		kbr_topic_get(wait->part->topic);
	return commit;
}

/**
 * struct kbr_devgroup_committing - state of a member's commit, whose two locked steps may run in a worker
 * @dg: the device group
 * @commit: a reference to the awaited commit, or NULL
 * @wait: see kbr_devgroup_last()
 * @err: the result of that wait
 */
struct kbr_devgroup_committing {
	struct kbr_devgroup *dg;
	struct kbr_devgroup_commit *commit;
	struct kbr_group_wait wait;
	int err;
};

static int kbr_devgroup_begin_commit(void *arg)
{
	struct kbr_devgroup_committing *c = arg;
	int err;

	mutex_lock(&c->dg->commit_lock);
	kbr_devgroup_reap(c->dg);
	err = kbr_devgroup_append(c->dg);
	c->commit = err ? NULL : kbr_devgroup_last(c->dg, &c->wait);
	mutex_unlock(&c->dg->commit_lock);
	return err;
}

static int kbr_devgroup_end_commit(void *arg)
{
	const struct kbr_devgroup_committing *c = arg;
	int err = c->err ?: -EIO;

	mutex_lock(&c->dg->commit_lock);
	kbr_devgroup_reap(c->dg);
	/* Check the commit itself: a completed commit stays on the list behind an incomplete one. */
	if (c->commit->answered)
		err = c->commit->err ? c->err ?: c->commit->err : 0;
	mutex_unlock(&c->dg->commit_lock);
	kbr_devgroup_commit_put(c->commit);
	return err;
}

int kbr_devgroup_commit(struct kbr_devgroup *dg)
{
	s64 timeout_ms = READ_ONCE(dg->topic->config.delivery_timeout_ms);
	struct kbr_devgroup_committing c = { .dg = dg };
	int err;

	if (unlikely(dg->local))
		return kbr_devgroup_local_commit(dg);
	err = kbr_call_unlimited(kbr_devgroup_begin_commit, &c);
	if (!c.commit)
		return err;
	if (c.wait.part) {
		c.err = kbr_partition_wait_acks(c.wait.part, c.wait.last, c.wait.failures, timeout_ms);
		kbr_topic_put(c.wait.part->topic);
	}
	return kbr_call_unlimited(kbr_devgroup_end_commit, &c);
}

/* Members */

/* Wait until the groups are loaded. Returns 0, -ERESTARTSYS or an error of kbr_groups_ready(). */
static int kbr_devgroup_wait_groups(struct kbr_broker *broker)
{
	DEFINE_WAIT_FUNC(wait, woken_wake_function);
	wait_queue_head_t *head;
	int err;

	err = kbr_groups_ready(broker, true);
	if (err != -EAGAIN)
		return err;
	head = kbr_groups_wait_head(broker);
	add_wait_queue(head, &wait);
	while ((err = kbr_groups_ready(broker, true)) == -EAGAIN) {
		if (signal_pending(current)) {
			err = -ERESTARTSYS;
			break;
		}
		wait_woken(&wait, TASK_INTERRUPTIBLE, MAX_SCHEDULE_TIMEOUT);
	}
	remove_wait_queue(head, &wait);
	return err;
}

struct kbr_devgroup *kbr_devgroup_create(struct kbr_group *group, struct kbr_topic *topic)
{
	struct kbr_devgroup *dg = kbr_devgroup_alloc(topic);

	if (!dg)
		return NULL;
	mutex_init(&dg->commit_lock);
	kbr_devgroup_mixed_init(dg);
	INIT_LIST_HEAD(&dg->commits);
	INIT_DELAYED_WORK(&dg->commit, kbr_devgroup_commit_work);
	dg->commit_soon = kbr_devgroup_commit_soon;
	kbr_group_get(group);
	dg->group = group;
	return dg;
}

/* The group's device group of @topic, with a reference, or NULL. Group locked. */
static struct kbr_devgroup *kbr_devgroup_find_locked(struct kbr_group *group,
						     struct kbr_topic *topic)
{
	struct kbr_devgroup *dg;

	list_for_each_entry(dg, &group->devsets, devset.node)
		if (dg->topic == topic && kref_get_unless_zero(&dg->ref))
			return dg;
	return NULL;
}

struct kbr_devgroup *kbr_devgroup_find_id_locked(struct kbr_group *group, const u8 id[16])
{
	struct kbr_devgroup *dg;

	list_for_each_entry(dg, &group->devsets, devset.node)
		if (!memcmp(dg->topic->id, id, sizeof(dg->topic->id)) &&
		    !dg->ended && kref_get_unless_zero(&dg->ref))
			return dg;
	return NULL;
}

void kbr_devgroup_load(struct kbr_devgroup *dg)
{
	unsigned int i;

	lockdep_assert_held(&dg->commit_lock);
	kbr_devgroup_reap(dg);
	mutex_lock(&dg->lock);
	/* Do not overwrite positions that are in use or still being written: they are newer than the log. */
	if (!dg->members_count && !kbr_devgroup_unwritten(dg)) {
		kbr_group_lock(dg->group);
		for (i = 0; i < dg->count; i++)
			kbr_devgroup_part_load_locked(dg->parts[i]);
		kbr_group_unlock(dg->group);
	}
	mutex_unlock(&dg->lock);
}

/* Find or create the group's device group for @topic. Returns a reference, or NULL on -ENOMEM. */
static struct kbr_devgroup *kbr_devgroup_get(struct kbr_group *group, struct kbr_topic *topic)
{
	struct kbr_devgroup *fresh = kbr_devgroup_create(group, topic), *dg;

	if (!fresh)
		return NULL;
	kbr_group_lock(group);
	dg = kbr_devgroup_find_locked(group, topic);
	if (!dg)
		list_add_tail(&fresh->devset.node, &group->devsets);
	kbr_group_unlock(group);
	if (dg)
		kbr_devgroup_put(fresh);
	return dg ?: fresh;
}

int kbr_devgroup_join(struct kbr_devgroup_member *member, struct kbr_topic *topic,
		      const struct kbr_str *name)
{
	struct kbr_broker *broker = topic->broker;
	struct kbr_devgroup *dg;
	struct kbr_group *group;
	s16 code;
	int err;

	err = kbr_devgroup_wait_groups(broker);
	if (err)
		return err;
	if (unlikely(kbr_cluster_is_member(broker)))
		return kbr_devgroup_local_join(member, topic, name);
	group = kbr_group_find_for(broker, name, true, kbr_holder_of_current(), &code);
	/* The groups are loaded by now, so this one's log is offline. */
	if (code == KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS)
		return -EIO;
	if (!group)
		return kbr_devgroup_errno(code);
	dg = kbr_devgroup_get(group, topic);
	kbr_group_put(group);
	if (!dg)
		return -ENOMEM;
	mutex_lock(&dg->commit_lock);
	err = kbr_devgroup_mixed_join(dg, 1);
	if (!err) {
		/* From here on, only this device group changes the offsets of its partitions. */
		kbr_devgroup_load(dg);
		kbr_devgroup_add(dg, member);
	}
	mutex_unlock(&dg->commit_lock);
	if (err)
		kbr_devgroup_put(dg);
	return err;
}

void kbr_devgroup_linger(struct kbr_devgroup *dg, unsigned int ms)
{
	kref_get(&dg->ref);
	if (mod_delayed_work(dg->topic->broker->work_wq, &dg->commit, msecs_to_jiffies(ms)))
		kbr_devgroup_put(dg);	/* the work was already queued and holds a reference */
}

void kbr_devgroup_leave(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup *dg = member->dg;
	bool last;

	if (unlikely(dg->local)) {
		kbr_devgroup_local_leave(member);
		return;
	}
	/* Reassign the partitions before the commit, so that the other members continue without delay. */
	kbr_devgroup_remove(member);
	mutex_lock(&dg->commit_lock);
	kbr_devgroup_reap(dg);
	kbr_devgroup_append(dg);
	kbr_devgroup_reap(dg);
	last = !READ_ONCE(dg->members_count);
	/* After the last member, the work completes pending commits and retries those that lacked memory. */
	if (last && (kbr_devgroup_unwritten(dg) || dg->has_pending))
		kbr_devgroup_linger(dg, KBR_DEVGROUP_LINGER_MS);
	else if (last && cancel_delayed_work(&dg->commit))
		kbr_devgroup_put(dg);
	mutex_unlock(&dg->commit_lock);

	kbr_group_lock(dg->group);
	kbr_devsets_count_locked(dg->group, -1);
	kbr_group_unlock(dg->group);
	kbr_devgroup_put(dg);
}

/* Listing members and positions */

/* The @nth device group of @group, with a reference, or NULL. */
static struct kbr_devgroup *kbr_devgroup_nth(struct kbr_group *group, unsigned int nth)
{
	struct kbr_devgroup *dg, *found = NULL;

	kbr_group_lock(group);
	list_for_each_entry(dg, &group->devsets, devset.node) {
		/* Do not count device groups that are being freed. */
		if (nth) {
			nth -= !!kref_read(&dg->ref);
		} else if (kref_get_unless_zero(&dg->ref)) {
			found = dg;
			break;
		}
	}
	kbr_group_unlock(group);
	return found;
}

/* Find the @nth device of @dg. If there is none, subtract the number of its devices from @nth and return NULL. */
static struct kbr_devgroup_member *kbr_devgroup_seek_member(struct kbr_devgroup *dg,
							    unsigned int *nth,
							    struct kbr_devgroup_member_info *info)
{
	struct kbr_devgroup_member *member;
	unsigned int count;

	list_for_each_entry(member, &dg->members, node) {
		count = dg->lead ? kbr_devgroup_node_readers(member) : 1;
		if (*nth < count) {
			info->node = -1;
			info->pid = member->pid;
			memcpy(info->comm, member->comm, sizeof(info->comm));
			if (dg->lead)
				kbr_devgroup_node_describe(member, *nth, info);
			return member;
		}
		*nth -= count;
	}
	return NULL;
}

bool kbr_devgroup_nth_member(struct kbr_group *group, unsigned int nth,
			     struct kbr_devgroup_member_info *info, u32 *list, unsigned int room)
{
	struct kbr_devgroup_member *member = NULL;
	struct kbr_devgroup *dg;
	unsigned int i, nth_dg;

	for (nth_dg = 0; !member && (dg = kbr_devgroup_nth(group, nth_dg)); nth_dg++) {
		mutex_lock(&dg->lock);
		member = kbr_devgroup_seek_member(dg, &nth, info);
		strscpy(info->topic, dg->topic->name, sizeof(info->topic));
		info->count = 0;
		for (i = 0; member && i < dg->count; i++) {
			if (dg->parts[i]->owner != member ||
			    (dg->lead && dg->parts[i]->reader != (s32)nth))
				continue;
			if (info->count < room)
				list[info->count] = i;
			info->count++;
		}
		mutex_unlock(&dg->lock);
		kbr_devgroup_put(dg);
	}
	return member;
}

/* Fill @place with the first partition of @dg after (@topic, @partition). Returns false if there is none. */
static bool kbr_devgroup_place_behind(struct kbr_devgroup *dg, const char *topic, s32 partition,
				      struct kbr_devgroup_place *place)
{
	int order = strcmp(dg->topic->name, topic);
	u32 next = order > 0 ? 0 : partition + 1;

	if (order < 0 || next >= dg->count || kbr_topic_gone(dg->topic))
		return false;
	strscpy(place->topic, dg->topic->name, sizeof(place->topic));
	place->partition = next;
	place->counted = dg->parts[next]->share == KBR_DEVSET_THEIRS ? -1 : READ_ONCE(dg->parts[next]->counted);
	return true;
}

bool kbr_devgroup_group_next(struct kbr_group *group, const char *topic, s32 partition,
			     struct kbr_devgroup_place *place)
{
	struct kbr_devgroup_place at;
	struct kbr_devgroup *dg;
	bool found = false;
	unsigned int i;

	for (i = 0; (dg = kbr_devgroup_nth(group, i)); i++) {
		mutex_lock(&dg->lock);
		if (dg->members_count && kbr_devgroup_place_behind(dg, topic, partition, &at) &&
		    (!found || strcmp(at.topic, place->topic) < 0)) {
			*place = at;
			found = true;
		}
		mutex_unlock(&dg->lock);
		kbr_devgroup_put(dg);
	}
	return found;
}

/* A device group of the group that has not been ended, with a reference, or NULL. */
static struct kbr_devgroup *kbr_devgroup_find_live(struct kbr_group *group)
{
	struct kbr_devgroup *dg, *found = NULL;

	kbr_group_lock(group);
	list_for_each_entry(dg, &group->devsets, devset.node) {
		if (dg->ended || !kref_get_unless_zero(&dg->ref))
			continue;
		found = dg;
		break;
	}
	kbr_group_unlock(group);
	return found;
}

static void kbr_devgroup_end(struct kbr_devgroup *dg)
{
	mutex_lock(&dg->lock);
	kbr_devgroup_end_locked(dg);
	mutex_unlock(&dg->lock);
	if (dg->lead)
		kbr_devgroup_lead_end(dg);
	mutex_lock(&dg->commit_lock);
	kbr_devgroup_reap(dg);
	kbr_devgroup_append(dg);
	mutex_unlock(&dg->commit_lock);
	kbr_devgroup_linger(dg, 0);
}

void kbr_devgroups_end(struct kbr_group *group)
{
	struct kbr_devgroup *dg;

	while ((dg = kbr_devgroup_find_live(group))) {
		kbr_devgroup_end(dg);
		kbr_devgroup_put(dg);
	}
}

void kbr_devgroups_stop(struct kbr_broker *broker)
{
	struct kbr_group *group, *next;
	struct kbr_str name = { .len = -1 };

	for (group = kbr_group_next(broker, &name); group; group = next) {
		kbr_devgroups_end(group);
		name = kbr_group_name(group);
		next = kbr_group_next(broker, &name);
		kbr_group_put(group);
	}
}

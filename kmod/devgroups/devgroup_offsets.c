// SPDX-License-Identifier: GPL-2.0-only
/*
 * The committed positions of a device group. The first member that joins loads them;
 * they are committed every auto.commit.interval.ms while records are consumed, when a
 * member leaves, and when a member asks for it.
 *
 * Commits are appended to the group's log under kbr_devgroup.commit_lock, in the order
 * of the positions, and stay on kbr_devgroup.commits until they are on disk or have
 * failed; a failed one is repeated. A device group without members lives on until its
 * last commit is on disk, so that its positions stay exact.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/wait.h>

#include "base/clock.h"
#include "base/kunit.h"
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

/* How soon a device group that everybody has left looks whether its last commit is on disk, ms */
#define KBR_DEVGROUP_LINGER_MS	20
/* How soon a coordinator tries again what it could not write; and looks though nobody woke it, ms */
#define KBR_DEVGROUP_LEAD_RETRY_MS	100
#define KBR_DEVGROUP_LEAD_LOOK_MS	1000

/**
 * struct kbr_devgroup_commit - positions on their way to the disk
 * @node: in kbr_devgroup.commits, oldest first
 * @ref: the list's, and of who waits for it
 * @wait: what the group makes it wait for
 * @answered: the group has said what became of it
 * @number: of kbr_devgroup_lead.appended
 * @err: errno of the first that could not be written
 * @count: entries
 * @parts: which parts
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

/* Kafka's codes, as far as groups answer with them to devices. */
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
	/* group.memory.max.bytes, or there is none at all */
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
	/* If only this coordinator has ended, the devices of other brokers go on. */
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
KBR_EXPORT_IF_KUNIT(kbr_devgroup_put);

/* Commits */

/* The group has answered: why something can't be written, if so. */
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
		/* Without members the group's own position counts, which others may move. */
		if (!READ_ONCE(dg->members_count) || READ_ONCE(dg->ended))
			continue;
		/* A coordinator would write it at once, and fail again: its work comes back by itself. */
		if (kbr_devgroup_part_mark(commit->parts[i]) && !dg->lead)
			kbr_devgroup_commit_soon(dg);
	}
	/* What it waits on is the commit's to hold. */
	if (dg->lead)
		kbr_waiter_drop(&dg->lead->waiter);
	kbr_group_wait_drop(&commit->wait);
	list_del_init(&commit->node);
	kbr_devgroup_commit_put(commit);
}

/* Take off what has been answered. commit_lock held. */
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

/*
 * Take what was counted and not handed to the group; NULL nothing. -ENOMEM: it is
 * still to be written. commit_lock held.
 */
static struct kbr_devgroup_commit *kbr_devgroup_collect(struct kbr_devgroup *dg)
{
	struct kbr_str topic = { .at = dg->topic->name, .len = strlen(dg->topic->name) };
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

		/* What is counted from now on puts it there again. */
		kbr_devgroup_part_clean(sp);
		if (unlikely(sp->share == KBR_DEVSET_THEIRS))
			continue;
		commit->parts[commit->count] = sp;
		commit->offsets[commit->count] = (struct kbr_group_offset) {
			.topic = topic,
			.partition = sp->part->index,
			.offset = READ_ONCE(sp->counted),
			.leader_epoch = -1,
			.metadata = { .at = "" },
			.expire_ms = -1,
		};
		memcpy(commit->offsets[commit->count].topic_id, dg->topic->id, sizeof(dg->topic->id));
		commit->count++;
	}
	return commit;
}

/* Hand what was counted to the group. 0, or -ENOMEM. commit_lock held. */
static int kbr_devgroup_append(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_commit *commit;

	/* A new topic of that name would have other records. */
	if (kbr_topic_gone(dg->topic))
		return -ENODEV;
	/* Before it is collected: pairs with kbr_devgroup_node_want(), where llist_add() orders it. */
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

	/* The caller's member holds the device group; the work does so until it ends. */
	kref_get(&dg->ref);
	if (!queue_delayed_work(broker->work_wq, &dg->commit,
				msecs_to_jiffies(min_t(s64, ms, INT_MAX))))
		kbr_devgroup_put(dg);
}

/* What a coordinator's commits have come to; when to look again if nothing wakes it, ms. commit_lock held. */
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
		/* once more: it may have come before it was waited for */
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
	/* A member may have queued it meanwhile, for much later; a wake for now stays. */
	if (again && (timer_pending(&dg->commit.timer) || !delayed_work_pending(&dg->commit)))
		kbr_devgroup_linger(dg, min_t(s64, ms, again));
	mutex_unlock(&dg->commit_lock);
	if (more && queue_delayed_work(broker->work_wq, &dg->commit,
				       msecs_to_jiffies(min_t(s64, ms, INT_MAX))))
		return;		/* with this run's reference */
	kbr_devgroup_put(dg);
}

/*
 * What is on its way last, with a reference; NULL: nothing is. @wait is a copy of
 * what it waits for, with a reference on the topic of its partition. commit_lock
 * held.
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
 * struct kbr_devgroup_committing - a member's commit, whose two locked steps a worker may take for it
 * @dg: the device group
 * @commit: what it waits for, with a reference; or NULL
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
	/* One that was answered may stand behind one that was not. */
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
KBR_EXPORT_IF_KUNIT(kbr_devgroup_commit);

/* Members */

/* Wait until groups can be used. 0; -ERESTARTSYS; why they cannot. */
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

void kbr_devgroup_load(struct kbr_devgroup *dg)
{
	unsigned int i;

	lockdep_assert_held(&dg->commit_lock);
	kbr_devgroup_reap(dg);
	mutex_lock(&dg->lock);
	/* While something is on its way it knows better. */
	if (!dg->members_count && !kbr_devgroup_unwritten(dg)) {
		kbr_group_lock(dg->group);
		for (i = 0; i < dg->count; i++)
			kbr_devgroup_part_load_locked(dg->parts[i]);
		kbr_group_unlock(dg->group);
	}
	mutex_unlock(&dg->lock);
}

/* The group's device group of @topic, made if need be: a reference, or NULL */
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
	if (!group)
		return kbr_devgroup_errno(code);
	dg = kbr_devgroup_get(group, topic);
	kbr_group_put(group);
	if (!dg)
		return -ENOMEM;
	member->pid = task_tgid_nr(current);
	get_task_comm(member->comm, current);
	mutex_lock(&dg->commit_lock);
	err = kbr_devgroup_mixed_join(dg, 1);
	if (!err) {
		/* From here on nobody else moves the offsets of its partitions. */
		kbr_devgroup_load(dg);
		kbr_devgroup_add(dg, member);
	}
	mutex_unlock(&dg->commit_lock);
	if (err)
		kbr_devgroup_put(dg);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_devgroup_join);

void kbr_devgroup_linger(struct kbr_devgroup *dg, unsigned int ms)
{
	kref_get(&dg->ref);
	if (mod_delayed_work(dg->topic->broker->work_wq, &dg->commit, msecs_to_jiffies(ms)))
		kbr_devgroup_put(dg);	/* it was queued, with a reference of its own */
}

void kbr_devgroup_leave(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup *dg = member->dg;
	bool last;

	if (unlikely(dg->local)) {
		kbr_devgroup_local_leave(member);
		return;
	}
	/* First of all the successors go on. */
	kbr_devgroup_remove(member);
	mutex_lock(&dg->commit_lock);
	kbr_devgroup_reap(dg);
	kbr_devgroup_append(dg);
	kbr_devgroup_reap(dg);
	last = !READ_ONCE(dg->members_count);
	/* What there was no memory to write is tried again, as what is not on disk is looked at. */
	if (last && kbr_devgroup_unwritten(dg))
		kbr_devgroup_linger(dg, KBR_DEVGROUP_LINGER_MS);
	else if (last && cancel_delayed_work(&dg->commit))
		kbr_devgroup_put(dg);
	mutex_unlock(&dg->commit_lock);

	kbr_group_lock(dg->group);
	kbr_devsets_count_locked(dg->group, -1);
	kbr_group_unlock(dg->group);
	kbr_devgroup_put(dg);
}
KBR_EXPORT_IF_KUNIT(kbr_devgroup_leave);

/* For who shows groups */

/* The @nth device group of @group, with a reference, or NULL. */
static struct kbr_devgroup *kbr_devgroup_nth(struct kbr_group *group, unsigned int nth)
{
	struct kbr_devgroup *dg, *found = NULL;

	kbr_group_lock(group);
	list_for_each_entry(dg, &group->devsets, devset.node) {
		/* those that are about to be freed do not count */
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

/* The @nth member of the device group, NULL past the end: then @nth is less by all it has. */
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

/* What the device group has next behind (@topic, @partition); false: nothing. */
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
KBR_EXPORT_IF_KUNIT(kbr_devgroups_end);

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

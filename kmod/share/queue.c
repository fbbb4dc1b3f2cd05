// SPDX-License-Identifier: GPL-2.0-only
/* The table of a broker's queues, their lifetimes and their work; see queue.h. */
#include <linux/random.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "kbr_timer.h"
#include "share/queue.h"

/* How long the stop of a broker waits for coordinators on other brokers, ms */
#define KBR_SHARES_CLOSE_MS	3000
/* The spare entries that a job table keeps at the periodic check */
#define KBR_SHARE_SPARES	16

struct kbr_queue_key {
	const struct kbr_topic *topic;
	const struct kbr_str *group;
};

bool kbr_shares_allow(struct kbr_broker *broker, u16 payer, ssize_t bytes)
{
	struct kbr_shares *shares = broker->shares;
	s64 max = READ_ONCE(broker->config.group_memory_max), free = max - atomic64_read(&shares->bytes);

	return bytes <= free &&
	       kbr_client_memory_allows(&shares->holdings, payer, bytes, free, max);
}

bool kbr_shares_charge(struct kbr_broker *broker, u16 payer, ssize_t bytes)
{
	if (bytes > 0 && !kbr_shares_allow(broker, payer, bytes))
		return kbr_shortage_note(broker, KBR_SHORT_OF_GROUP_MEMORY);
	atomic64_add(bytes, &broker->shares->bytes);
	kbr_client_memory_add(&broker->shares->holdings, payer, bytes);
	return true;
}

s32 kbr_share_leader(struct kbr_partition *part)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state state;

	if (!part->replicas)
		return READ_ONCE(part->topic->broker->id);
	return kbr_replica_get(part, &state, &role) ? state.leader : -1;
}

/* ---- a queue ---- */

static void kbr_queue_release(struct kref *ref)
{
	struct kbr_queue *queue = container_of(ref, struct kbr_queue, ref);
	ssize_t bytes = struct_size(queue, name, queue->group.len);
	struct kbr_queue_peer *peer;
	struct kbr_share_part *sp;
	unsigned long i;

	xa_for_each(&queue->parts, i, sp) {
		bytes += sizeof(*sp);
		xa_destroy(&sp->last_holders);
		kfree(sp);
	}
	xa_for_each(&queue->peers, i, peer)
		kfree(peer);
	xa_destroy(&queue->parts);
	xa_destroy(&queue->peers);
	xa_destroy(&queue->holders);
	kbr_shares_charge(queue->topic->broker, queue->payer, -bytes);
	kbr_topic_put(queue->topic);
	mutex_destroy(&queue->lock);
	kfree(queue);
}

void kbr_queue_put(struct kbr_queue *queue)
{
	kref_put(&queue->ref, kbr_queue_release);
}

bool kbr_queue_configure(struct kbr_queue *queue)
{
	struct kbr_share_part *sp;
	unsigned long i;
	bool known;

	queue->config_version = kbr_group_configs_version(queue->topic->broker);
	known = kbr_group_config_get(queue->topic->broker, &queue->group, queue->flags, &queue->config);
	xa_for_each(&queue->parts, i, sp)
		kbr_share_part_configure(queue, sp);
	return known;
}

void kbr_queue_lock(struct kbr_queue *queue)
{
	mutex_lock(&queue->lock);
	queue->now = kbr_clock_mono_ms();
	if (unlikely(queue->config_version != kbr_group_configs_version(queue->topic->broker))) {
		kbr_queue_configure(queue);
		queue->tick_at = 0;
		kbr_queue_arm(queue, 0);
	}
}

void kbr_queue_unlock(struct kbr_queue *queue)
{
	mutex_unlock(&queue->lock);
}

static void kbr_queue_kick(struct kbr_queue *queue)
{
	queue_work(queue->topic->broker->shares->wq, &queue->work);
}

static void kbr_queue_timer(struct timer_list *timer)
{
	kbr_queue_kick(container_of(timer, struct kbr_queue, timer));
}

void kbr_queue_arm(struct kbr_queue *queue, s64 at)
{
	lockdep_assert_held(&queue->lock);
	/* Set no timer for a time after the next periodic run of the work, which calls this function again. */
	if (queue->ended || at > queue->now + KBR_QUEUE_TICK_MS)
		return;
	if (at <= queue->now)
		kbr_queue_kick(queue);
	else
		timer_reduce(&queue->timer, jiffies + msecs_to_jiffies(at - queue->now));
}

void kbr_queue_wake(struct kbr_queue *queue)
{
	/* This is a full barrier. It pairs with the barriers of the sleepers and of kbr_guests_wake(). */
	atomic_inc_return(&queue->news);
	if (waitqueue_active(&queue->jobs))	/* ordered by the barrier above */
		wake_up(&queue->jobs);
	if (READ_ONCE(queue->hungry) && !READ_ONCE(queue->ended))
		kbr_queue_kick(queue);
}

void kbr_queue_settle(struct kbr_queue *queue, u64 unstored)
{
	struct kbr_share_holder *holder, *next;

	list_for_each_entry_safe(holder, next, &queue->waiting, waiting) {
		if (unstored && holder->acked >= unstored)
			continue;
		list_del_init_careful(&holder->waiting);
		wake_up_all(&holder->stored);
	}
}

/* Return a version number that changes whenever the topic gains a partition or a leader changes. */
static u32 kbr_queue_layout(struct kbr_queue *queue)
{
	return atomic_read_acquire(&queue->topic->moves) + kbr_topic_partitions(queue->topic);
}

static int kbr_queue_watch(wait_queue_entry_t *entry, unsigned int mode, int flags, void *key)
{
	struct kbr_queue *queue = container_of(entry, struct kbr_queue, watch);

	kbr_queue_wake(queue);
	if (kbr_queue_layout(queue) != READ_ONCE(queue->layout) || kbr_topic_gone(queue->topic))
		kbr_queue_kick(queue);
	return 0;
}

void kbr_shares_moved(struct kbr_partition *part)
{
	atomic_inc_return_release(&part->topic->moves);
	wake_up_all(&part->topic->wait);
}

struct kbr_queue_peer *kbr_queue_peer(struct kbr_queue *queue, s32 id)
{
	struct kbr_queue_peer *peer = xa_load(&queue->peers, id);

	if (peer)
		return peer;
	peer = kzalloc(sizeof(*peer), GFP_KERNEL_ACCOUNT);
	if (peer && !xa_insert(&queue->peers, id, peer, GFP_KERNEL_ACCOUNT))
		return peer;
	kfree(peer);
	return NULL;
}

int kbr_queue_send(struct kbr_queue *queue, s32 peer, struct kbr_share_call *call,
		   void (*end)(struct kbr_share_call *call))
{
	int err;

	if (!call)
		return -ENOMEM;
	if (end) {
		kref_get(&queue->ref);
		call->queue = queue;
		call->end = end;
	}
	err = kbr_share_call_send(queue->topic->broker, peer, call);
	kbr_share_call_put(call);
	return err;
}

static bool kbr_queue_add_part(struct kbr_queue *queue, struct kbr_partition *part)
{
	struct kbr_share_part *sp;

	if (xa_load(&queue->parts, part->index))
		return true;
	if (!kbr_shares_charge(queue->topic->broker, queue->payer, sizeof(*sp)))
		return false;
	sp = kzalloc(sizeof(*sp), GFP_KERNEL_ACCOUNT);
	if (sp && !xa_insert(&queue->parts, part->index, sp, GFP_KERNEL_ACCOUNT)) {
		sp->part = part;
		xa_init(&sp->last_holders);
		return true;
	}
	kfree(sp);
	kbr_shares_charge(queue->topic->broker, queue->payer, -(ssize_t)sizeof(*sp));
	return false;
}

/* Find out which broker leads each partition. Returns false if memory ran out. */
static bool kbr_queue_survey(struct kbr_queue *queue)
{
	u32 layout = kbr_queue_layout(queue);
	struct kbr_queue_peer *peer;
	struct kbr_partition *part;
	bool whole = true;
	unsigned long i;
	s32 leader;

	if (layout == queue->layout)
		return true;
	xa_for_each(&queue->peers, i, peer)
		peer->leads = false;
	for (i = 0; (part = kbr_topic_partition(queue->topic, i)); i++) {
		leader = kbr_share_leader(part);
		if (leader == READ_ONCE(queue->topic->broker->id)) {
			whole &= kbr_queue_add_part(queue, part);
		} else if (leader >= 0) {
			peer = kbr_queue_peer(queue, leader);
			if (!peer)
				return false;
			peer->leads = true;
			peer->hints++;
		}
	}
	if (whole) {
		WRITE_ONCE(queue->layout, layout);
		kbr_queue_wake(queue);
	}
	return whole;
}

/* S8: note who may claim each job after a restart. Without memory the job is delivered again. */
static void kbr_share_part_note_holders(struct kbr_share_part *sp)
{
	const struct kbr_share_job *job;

	hlist_for_each_entry(job, &sp->table.held, link)
		xa_store(&sp->last_holders, job->offset, xa_mk_value(job->holder), GFP_KERNEL);
}

/* Tear down the queue; only the queue's work does so. Open local consumers keep the struct alive until they close. */
static void kbr_queue_end(struct kbr_queue *queue)
{
	struct kbr_shares *shares = queue->topic->broker->shares;
	struct kbr_share_part *sp;
	unsigned long i;

	WRITE_ONCE(queue->ended, true);
	remove_wait_queue(&queue->topic->wait, &queue->watch);
	timer_shutdown_sync(&queue->timer);
	xa_for_each(&queue->parts, i, sp) {
		if (!sp->part->replicas && !list_empty(&queue->workers))
			kbr_share_part_note_holders(sp);
		kbr_share_part_unload(queue, sp);
		kbr_dead_letters_free(queue, sp);
	}
	kbr_guests_expire(queue, KBR_SHARE_NEVER - 1);
	spin_lock(&shares->lock);
	rb_erase(&queue->node, &shares->queues);
	spin_unlock(&shares->lock);
	cancel_work(&queue->work);
	wake_up_all(&shares->idle);
}

/* Do the background tasks for @sp. Returns true if @sp has nothing left to write. */
static bool kbr_queue_tend_part(struct kbr_queue *queue, struct kbr_share_part *sp, bool tick, bool leaving)
{
	const struct kbr_share_actor by = kbr_queue_actor(queue, 0, 0);
	bool gone = kbr_queue_gone(queue), ready;

	if (!gone && sp->suspect_err && kbr_share_part_live(queue, sp))
		kbr_share_part_recover(queue, sp);
	if (!gone && kbr_share_part_live(queue, sp)) {
		if (tick) {
			sp->paused = false;
			kbr_share_part_drop_batches(queue, sp);
			kbr_share_part_shrink(queue, sp, KBR_SHARE_SPARES);
			kbr_share_part_reserve(queue, sp, 0);
			sp->table.aged = sp->table.next;
			kbr_share_part_follow_clock(queue, sp);
			kbr_share_part_trim(queue, sp);
		}
		ready = kbr_share_part_ready(queue, sp);
		if (kbr_share_table_expire(&sp->table, &by))
			kbr_share_part_changed(queue, sp, ready);
		if (tick && ready)
			kbr_queue_wake(queue);
		else if (tick)
			sp->read_err = 0;
		kbr_queue_arm(queue, sp->table.due);
	}
	if (!gone)
		kbr_dead_letters_run(queue, sp);
	if ((tick && (sp->loaded || sp->store_err == -ENOENT)) || (leaving && sp->dirty))
		sp->call_at = 0;
	if (sp->loaded || !leaving)
		kbr_share_part_sync(queue, sp);
	/* Wait for a pending coordinator call too: its response may require writing the start offset. */
	return !sp->dirty && !sp->calling && (gone || !kbr_share_table_dying(&sp->table));
}

static void kbr_queue_work(struct work_struct *work)
{
	struct kbr_queue *queue = container_of(work, struct kbr_queue, work);
	struct kbr_broker *broker = queue->topic->broker;
	bool tick, gone, leaving, done = true;
	struct kbr_share_part *sp;
	unsigned long i;
	u64 changes;

	kbr_queue_lock(queue);
	gone = kbr_queue_gone(queue);
	tick = !gone && queue->now >= queue->tick_at;
	if (tick) {
		queue->tick_at = queue->now + KBR_QUEUE_TICK_MS;
		queue->report.wanted += !list_empty(&queue->workers);
		kbr_queue_configure(queue);
		kbr_guests_expire(queue, queue->now);
	}
	if (gone) {
		wake_up_all(&queue->jobs);
		kbr_queue_settle(queue, 0);
		if (kbr_topic_gone(queue->topic) || broker->crash)
			goto end;
	}
	leaving = gone || xa_empty(&queue->holders);
	if (leaving)
		queue->end_at = min(queue->end_at, queue->now + (gone && kbr_cluster_is_member(broker) ?
								 KBR_SHARES_CLOSE_MS : KBR_QUEUE_PATIENCE_MS));
	else
		kbr_queue_survey(queue);
	if (tick || gone)
		kbr_workers_renew(queue);
	kbr_queue_report(queue);
	changes = queue->changes;
	xa_for_each(&queue->parts, i, sp) {
		done &= kbr_queue_tend_part(queue, sp, tick, leaving);
		cond_resched();
	}
	/* Check for new changes: a holder may have made some while the lock was dropped for dead letters. */
	done &= changes == queue->changes && (gone || queue->report.answered == queue->report.wanted);
	if (queue->now >= queue->end_at || (done && queue->end_at != KBR_SHARE_NEVER))
		goto end;
	kbr_guests_wake(queue);
	kbr_queue_arm(queue, min(queue->end_at, gone ? queue->now + KBR_QUEUE_TICK_MS : queue->tick_at));
	kbr_queue_unlock(queue);
	return;
end:
	kbr_queue_end(queue);
	kbr_queue_exit(queue);
}

/* ---- the table ---- */

static struct kbr_queue *kbr_queue_alloc(struct kbr_topic *topic, const struct kbr_str *group, u16 payer)
{
	struct kbr_queue *queue = kzalloc(struct_size(queue, name, group->len), GFP_KERNEL_ACCOUNT);

	if (!queue || !kbr_shares_charge(topic->broker, payer, struct_size(queue, name, group->len))) {
		kfree(queue);
		return NULL;
	}
	kref_init(&queue->ref);
	kbr_topic_get(topic);
	queue->topic = topic;
	memcpy(queue->name, group->at, group->len);
	queue->group = (struct kbr_str) { queue->name, group->len };
	queue->payer = payer;
	queue->end_at = KBR_SHARE_NEVER;
	queue->next_id = get_random_u32();
	mutex_init(&queue->lock);
	xa_init(&queue->parts);
	xa_init(&queue->holders);
	xa_init(&queue->peers);
	INIT_LIST_HEAD(&queue->workers);
	INIT_LIST_HEAD(&queue->waiting);
	init_waitqueue_head(&queue->jobs);
	init_waitqueue_func_entry(&queue->watch, kbr_queue_watch);
	timer_setup(&queue->timer, kbr_queue_timer, 0);
	INIT_WORK(&queue->work, kbr_queue_work);
	kbr_queue_configure(queue);
	if (kbr_queue_survey(queue))
		return queue;
	kbr_queue_put(queue);
	return NULL;
}

static int kbr_queue_cmp_key(const void *wanted, const struct rb_node *node)
{
	const struct kbr_queue *queue = rb_entry(node, struct kbr_queue, node);
	const struct kbr_queue_key *key = wanted;

	if (key->topic != queue->topic)
		return key->topic < queue->topic ? -1 : 1;
	return kbr_str_cmp(key->group, &queue->group);
}

static int kbr_queue_cmp(struct rb_node *new, const struct rb_node *node)
{
	const struct kbr_queue *queue = rb_entry(new, struct kbr_queue, node);

	return kbr_queue_cmp_key(&(struct kbr_queue_key) { queue->topic, &queue->group }, node);
}

/* Lock a new queue and add it to the table. Returns false if another caller was faster or the broker is stopping. */
static bool kbr_queue_publish(struct kbr_queue *queue)
{
	struct kbr_shares *shares = queue->topic->broker->shares;
	bool added;

	mutex_lock(&queue->lock);
	spin_lock(&shares->lock);
	added = !shares->closed && !rb_find_add(&queue->node, &shares->queues, kbr_queue_cmp);
	spin_unlock(&shares->lock);
	if (!added)
		return false;
	kref_get(&queue->ref);
	queue->now = kbr_clock_mono_ms();
	WRITE_ONCE(shares->used, true);
	add_wait_queue(&queue->topic->wait, &queue->watch);
	kbr_queue_kick(queue);
	return true;
}

struct kbr_queue *kbr_queue_enter(struct kbr_topic *topic, const struct kbr_str *group, int payer)
{
	const struct kbr_queue_key key = { topic, group };
	struct kbr_shares *shares = topic->broker->shares;
	struct kbr_queue *queue;

	while (!kbr_topic_gone(topic) && kbr_broker_state(topic->broker) == KBR_BROKER_RUNNING) {
		spin_lock(&shares->lock);
		queue = rb_entry_safe(rb_find(&key, &shares->queues, kbr_queue_cmp_key), struct kbr_queue, node);
		if (queue)
			kref_get(&queue->ref);
		spin_unlock(&shares->lock);
		if (queue) {
			kbr_queue_lock(queue);
			if (!queue->ended)
				return queue;
		} else {
			queue = payer < 0 ? NULL : kbr_queue_alloc(topic, group, payer);
			if (!queue)
				return ERR_PTR(payer < 0 ? -ENOENT : -ENOMEM);
			if (kbr_queue_publish(queue))
				return queue;
		}
		kbr_queue_exit(queue);
	}
	return ERR_PTR(-ENODEV);
}

void kbr_queue_exit(struct kbr_queue *queue)
{
	kbr_queue_unlock(queue);
	kbr_queue_put(queue);
}

void kbr_shares_init(struct kbr_broker *broker)
{
	spin_lock_init(&broker->shares->lock);
	xa_init(&broker->shares->lines);
	broker->shares->wq = broker->work_wq;
	init_waitqueue_head(&broker->shares->idle);
}

void kbr_shares_close(struct kbr_broker *broker)
{
	struct kbr_shares *shares = broker->shares;
	struct rb_node *node;

	spin_lock(&shares->lock);
	WRITE_ONCE(shares->closed, true);
	for (node = rb_first(&shares->queues); node; node = rb_next(node))
		kbr_queue_kick(rb_entry(node, struct kbr_queue, node));
	spin_unlock(&shares->lock);
	wait_event(shares->idle, RB_EMPTY_ROOT(&shares->queues));
	/* Wait briefly for the last calls, which return the jobs of local workers to the other leaders. */
	if (!broker->crash)
		wait_event_timeout(shares->idle, !atomic_read(&shares->calls), HZ);
}

void kbr_shares_free(struct kbr_broker *broker)
{
	unsigned long peer;
	void *line;

	WARN_ON_ONCE(atomic64_read(&broker->shares->bytes));
	xa_for_each(&broker->shares->lines, peer, line)
		kfree(line);
	xa_destroy(&broker->shares->lines);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Brokers as objects: their references, their names, and the queue of their
 * operations. ops/broker_ops.c starts, stops and alters them.
 */
#include <linux/device.h>
#include <linux/memcontrol.h>
#include <linux/pm_domain.h>
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/suspend.h>
#include <linux/uuid.h>

#include "base/spare.h"
#include "broker/broker.h"
#include "broker/server_ops.h"
#include "control/config_set.h"
#include "control/event.h"
#include "control/op.h"

/* Protects the list of brokers. It nests inside every admin mutex and is held briefly. */
static DEFINE_MUTEX(kbr_brokers_lock);
static LIST_HEAD(kbr_brokers);
/* True while the machine hibernates or restores an image. No broker may be added to kbr_brokers meanwhile. */
static bool kbr_brokers_hibernating;

/* Number of allocated brokers, published or not. Module exit waits until it is 0. */
static atomic_t kbr_brokers_count = ATOMIC_INIT(0);
static DECLARE_WAIT_QUEUE_HEAD(kbr_brokers_wait);
/* Brokers are freed on this workqueue, because a work item cannot destroy the workqueue that runs it. */
static struct workqueue_struct *kbr_release_wq;

/* ---- allocation and release ---- */

void kbr_broker_destroy_queues(struct kbr_broker *broker)
{
	/* The worker that dropped the last reference may still be returning. */
	destroy_workqueue(broker->ops_wq);
	destroy_workqueue(broker->work_wq);
	cleanup_srcu_struct(&broker->io);
	kbr_log_env_exit(&broker->env);
}

void kbr_broker_free(struct kbr_broker *broker)
{
	unsigned int i;

	kbr_config_set_free(&broker->static_set);
	kbr_config_set_free(&broker->dynamic_set);
	kbr_config_set_free(&broker->config_set);
	kbr_config_set_free(&broker->default_set);
	mem_cgroup_put(broker->memcg);
	kbr_net_put(broker->knet);
	kbr_listener_params_free(broker->listeners, broker->listeners_count);
	for (i = 0; i < ARRAY_SIZE(broker->latency); i++)
		kbr_latency_free(&broker->latency[i]);
	kbr_buffer_cache_drain(broker->buffer_cache);
	free_percpu(broker->buffer_cache);
	kbr_spares_drain();
	kfree(broker->dir_path);
	kfree(broker);
	atomic_dec(&kbr_brokers_count);
	wake_up_all(&kbr_brokers_wait);
}

static void kbr_broker_last_put(struct kref *ref)
{
	struct kbr_broker *broker = container_of(ref, struct kbr_broker, ref);

	queue_work(kbr_release_wq, &broker->release);
}

void kbr_broker_get(struct kbr_broker *broker)
{
	kref_get(&broker->ref);
}

/* Callable in any context, because a worker frees the broker. */
void kbr_broker_put(struct kbr_broker *broker)
{
	if (broker)
		kref_put(&broker->ref, kbr_broker_last_put);
}

/* Allocate @broker's directory path, workqueues, buffer cache and SRCU state. An error frees them all again. */
static int kbr_broker_alloc_queues(struct kbr_broker *broker, const struct kbr_broker_params *params)
{
	broker->dir_path = kstrdup(params->dir, GFP_KERNEL);
	/*
	 * No workqueue of the module has WQ_MEM_RECLAIM. Memory reclaim never waits for them. Also, a write to a full
	 * file system flushes that file system's workqueues, which a WQ_MEM_RECLAIM worker must not do.
	 */
	broker->ops_wq = alloc_ordered_workqueue("kbr-ops/%s", 0, params->name);
	broker->work_wq = alloc_workqueue("kbr-work/%s", WQ_UNBOUND, 0, params->name);
	broker->buffer_cache = alloc_percpu(struct kbr_buffer_cache);
	if (broker->dir_path && broker->ops_wq && broker->work_wq && broker->buffer_cache &&
	    !init_srcu_struct(&broker->io))
		return 0;
	free_percpu(broker->buffer_cache);
	if (broker->ops_wq)
		destroy_workqueue(broker->ops_wq);
	if (broker->work_wq)
		destroy_workqueue(broker->work_wq);
	kfree(broker->dir_path);
	return -ENOMEM;
}

struct kbr_broker *kbr_broker_alloc(struct kbr_net *knet, const struct kbr_broker_params *params)
{
	struct kbr_broker *broker = kzalloc(sizeof(*broker), GFP_KERNEL);

	if (!broker || kbr_broker_alloc_queues(broker, params)) {
		kfree(broker);
		return NULL;
	}
	atomic_inc(&kbr_brokers_count);
	kref_init(&broker->ref);
	INIT_LIST_HEAD(&broker->node);
	kbr_net_get(knet);
	broker->knet = knet;
	strscpy(broker->name, params->name, sizeof(broker->name));
	broker->id = params->id;
	broker->uid = params->uid;
	broker->gid = params->gid;
	broker->mode = params->mode;
	broker->inherit_uid = params->default_uid;
	broker->inherit_gid = params->default_gid;
	broker->inherit_mode = params->default_mode;
	broker->state = KBR_BROKER_STARTING;
	broker->topics = RB_ROOT;
	broker->topics_by_id = RB_ROOT;
	init_rwsem(&broker->topics_sem);
	mutex_init(&broker->checkpoint_lock);
	init_waitqueue_head(&broker->unsynced_wait);
	kbr_throttle_init(&broker->leader_throttle);
	kbr_throttle_init(&broker->follower_throttle);
	kbr_throttle_init(&broker->move_throttle[0]);
	kbr_throttle_init(&broker->move_throttle[1]);
	kbr_throttle_init(&broker->cleaner_throttle);
	broker->memcg = get_mem_cgroup_from_mm(current->mm);
	generate_random_uuid(broker->incarnation);
	broker->previous_epoch = -1;
	broker->stored_epoch = -1;
	broker->started_ms = kbr_clock_now_ms();
	return broker;
}

const char *kbr_broker_state_name(enum kbr_broker_state state)
{
	static const char * const names[] = {
		[KBR_BROKER_STARTING] = "starting",
		[KBR_BROKER_RUNNING] = "running",
		[KBR_BROKER_STOPPING] = "stopping",
		[KBR_BROKER_STOPPED] = "stopped",
		[KBR_BROKER_FAILED] = "failed",
	};

	return state < ARRAY_SIZE(names) ? names[state] : "unknown";
}

void kbr_broker_raise(struct kbr_broker *broker)
{
	struct kbr_event event = { .kind = KBR_EVENT_BROKER, .broker = broker };

	kbr_event_raise(broker->knet, &event);
}

void kbr_broker_set_state(struct kbr_broker *broker, enum kbr_broker_state state)
{
	WRITE_ONCE(broker->state, state);
	wake_up_all(&kbr_brokers_wait);
	kbr_broker_raise(broker);
}

/* ---- names ---- */

struct kbr_broker *kbr_broker_get_in(struct kbr_net *knet)
{
	struct kbr_broker *broker;

	mutex_lock(&knet->admin);
	broker = knet->broker;
	if (broker)
		kbr_broker_get(broker);
	mutex_unlock(&knet->admin);
	return broker;
}

struct kbr_broker *kbr_broker_lookup(const char *name)
{
	struct kbr_broker *broker, *found = NULL;

	mutex_lock(&kbr_brokers_lock);
	list_for_each_entry(broker, &kbr_brokers, node) {
		if (strcmp(broker->name, name))
			continue;
		if (kbr_broker_state(broker) == KBR_BROKER_RUNNING && !READ_ONCE(broker->dead)) {
			found = broker;
			kbr_broker_get(found);
		}
		break;
	}
	mutex_unlock(&kbr_brokers_lock);
	return found;
}

struct kbr_broker *kbr_broker_next(const char *after)
{
	struct kbr_broker *broker, *best = NULL;

	mutex_lock(&kbr_brokers_lock);
	list_for_each_entry(broker, &kbr_brokers, node)
		if (strcmp(broker->name, after) > 0 &&
		    (!best || strcmp(broker->name, best->name) < 0))
			best = broker;
	if (best)
		kbr_broker_get(best);
	mutex_unlock(&kbr_brokers_lock);
	return best;
}

int kbr_broker_publish(struct kbr_broker *broker, struct kbr_refusal *why)
{
	struct kbr_broker *other;
	int err = 0;

	mutex_lock(&kbr_brokers_lock);
	if (kbr_brokers_hibernating)
		err = kbr_refuse(why, -EAGAIN, 0,
				 "the machine is hibernating or restoring an image; try again afterwards");
	list_for_each_entry(other, &kbr_brokers, node) {
		if (!strcmp(other->name, broker->name)) {
			err = kbr_refuse(why, -EEXIST, 0,
					 "another broker named %s is already running",
					 broker->name);
			break;
		}
		if (kbr_dir_same(other->dir, broker->dir)) {
			err = kbr_refuse(why, -EBUSY, 0, "%.80s is in use by broker %s",
					 broker->dir_path, other->name);
			break;
		}
	}
	if (!err) {
		kbr_broker_get(broker);
		list_add_tail(&broker->node, &kbr_brokers);
	}
	mutex_unlock(&kbr_brokers_lock);
	return err;
}

void kbr_broker_unlist(struct kbr_broker *broker)
{
	mutex_lock(&kbr_brokers_lock);
	list_del_init(&broker->node);
	mutex_unlock(&kbr_brokers_lock);
	wake_up_all(&kbr_brokers_wait);
}

/*
 * Refuse hibernation while a broker runs. Linux wakes the network and the disks to save its image, so the broker would
 * acknowledge records that it overwrites after the resume. Restoring an image would end the broker without a stop.
 */
static int kbr_brokers_pm_event(unsigned long action)
{
	struct kbr_broker *broker = NULL;

	mutex_lock(&kbr_brokers_lock);
	switch (action) {
	case PM_HIBERNATION_PREPARE:
	case PM_RESTORE_PREPARE:
		broker = list_first_entry_or_null(&kbr_brokers, struct kbr_broker, node);
		if (broker)
			pr_warn("%s: cannot hibernate or restore an image while a broker runs; run 'kbroker broker stop --all' first, or suspend to RAM\n",
				broker->name);
		else
			kbr_brokers_hibernating = true;
		break;
	case PM_POST_HIBERNATION:
	case PM_POST_RESTORE:
		kbr_brokers_hibernating = false;
		break;
	}
	mutex_unlock(&kbr_brokers_lock);
	return broker ? -EBUSY : 0;
}

static int kbr_brokers_pm_notify(struct notifier_block *nb, unsigned long action, void *data)
{
	return notifier_from_errno(kbr_brokers_pm_event(action));
}

static struct notifier_block kbr_brokers_pm_notifier = {
	.notifier_call = kbr_brokers_pm_notify,
};

/*
 * The notifier misses a program that opened /dev/snapshot before the module was loaded. Linux still
 * asks each device before it makes or restores an image, so the module has a device to refuse that.
 */
static int kbr_brokers_pm_freeze(struct device *dev)
{
	return kbr_brokers_pm_event(PM_HIBERNATION_PREPARE);
}

static struct dev_pm_domain kbr_brokers_pm_domain = { .ops.freeze = kbr_brokers_pm_freeze };
static struct device *kbr_brokers_pm_device;

static int kbr_brokers_pm_init(void)
{
	/* This waits for a hibernation that is past its notifiers. */
	unsigned int sleep_flags = lock_system_sleep();

	kbr_brokers_pm_device = root_device_register("kbroker");
	if (!IS_ERR(kbr_brokers_pm_device)) {
		dev_pm_domain_set(kbr_brokers_pm_device, &kbr_brokers_pm_domain);
		/* Only a duplicate registration fails. */
		register_pm_notifier(&kbr_brokers_pm_notifier);
	}
	unlock_system_sleep(sleep_flags);
	return PTR_ERR_OR_ZERO(kbr_brokers_pm_device);
}

void kbr_broker_put_dirs(struct kbr_broker *broker)
{
	kbr_dir_put(broker->minors_dir);
	broker->minors_dir = NULL;
	kbr_dir_put(broker->dir);
	broker->dir = NULL;
}

void kbr_broker_unpublish(struct kbr_broker *broker)
{
	struct kbr_net *knet = broker->knet;
	bool was_ours;

	mutex_lock(&knet->admin);
	was_ours = knet->broker == broker;
	if (was_ours)
		knet->broker = NULL;
	mutex_unlock(&knet->admin);
	kbr_broker_unlist(broker);
	atomic_inc(&knet->generation);
	if (was_ours)
		kbr_broker_put(broker);
	kbr_broker_put(broker);
}

wait_queue_head_t *kbr_broker_wait_queue(void)
{
	return &kbr_brokers_wait;
}

void kbr_broker_wake_waiters(void)
{
	wake_up_all(&kbr_brokers_wait);
}

bool kbr_brokers_wait_stopped(unsigned long timeout)
{
	return wait_event_timeout(kbr_brokers_wait, list_empty(&kbr_brokers), timeout);
}

void kbr_broker_room_made(struct kbr_broker *broker)
{
	smp_mb();	/* pairs with the one in kbr_broker_has_room() */
	if (likely(!READ_ONCE(broker->throttled)) || !kbr_broker_has_room(broker))
		return;
	WRITE_ONCE(broker->throttled, false);
	wake_up_all(&broker->unsynced_wait);
}

/* ---- operations ---- */

static void kbr_task_work(struct work_struct *work)
{
	struct kbr_task *task = container_of(work, struct kbr_task, work);
	struct kbr_broker *broker = task->broker;
	struct kbr_op *op = task->op;
	int err;

	kbr_op_start(op);
	err = task->run(task);
	task->free(task);
	kbr_op_end(op, err);
	kbr_broker_put(broker);
}

int kbr_broker_queue_locked(struct kbr_broker *broker, struct kbr_task *task, int kind,
			    const char *object, u32 *op_id)
{
	lockdep_assert_held(&broker->knet->admin);
	task->op = kbr_op_create(broker->knet, kind, object);
	if (!task->op)
		return -ENOMEM;
	kbr_broker_get(broker);
	task->broker = broker;
	*op_id = task->op->id;
	/*
	 * The branches differ for lockdep, which gives each INIT_WORK() site its own class. Tasks on the ordered queue
	 * wait for tasks on the other queue, which would look like a deadlock within one class.
	 */
	if (task->wq)
		INIT_WORK(&task->work, kbr_task_work);
	else
		INIT_WORK(&task->work, kbr_task_work);
	queue_work(task->wq ?: broker->ops_wq, &task->work);
	return 0;
}

int kbr_broker_check_running(struct kbr_broker *broker, struct kbr_refusal *why)
{
	enum kbr_broker_state state = kbr_broker_state(broker);

	if (state == KBR_BROKER_RUNNING)
		return 0;
	return kbr_refuse(why, -ENODEV, 0, "broker %s is %s", broker->name, kbr_broker_state_name(state));
}

int kbr_broker_queue(struct kbr_broker *broker, struct kbr_task *task, int kind,
		     const char *object, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_net *knet = broker->knet;
	int err;

	mutex_lock(&knet->admin);
	err = kbr_broker_check_running(broker, why);
	if (err)
		goto unlock;
	if (kbr_op_full(knet))
		err = kbr_refuse(why, -EBUSY, 0,
				 "too many operations are waiting for broker %s; try again", broker->name);
	else
		err = kbr_broker_queue_locked(broker, task, kind, object, op_id);
unlock:
	mutex_unlock(&knet->admin);
	return err;
}

/* ---- module ---- */

int kbr_broker_init(void)
{
	int err;

	/* No WQ_MEM_RECLAIM: reclaim never waits for this queue, and its work waits for SRCU's workqueue. */
	kbr_release_wq = alloc_workqueue("kbr-release", WQ_UNBOUND, 0);
	if (!kbr_release_wq)
		return -ENOMEM;
	err = kbr_brokers_pm_init();
	if (err)
		destroy_workqueue(kbr_release_wq);
	return err;
}

void kbr_broker_exit(void)
{
	unregister_pm_notifier(&kbr_brokers_pm_notifier);
	root_device_unregister(kbr_brokers_pm_device);
	wait_event(kbr_brokers_wait, !atomic_read(&kbr_brokers_count));
	/* This also waits until the last release work has returned. */
	destroy_workqueue(kbr_release_wq);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Starts, stops and alters a broker: the immediate checks, and the operations that do the rest. The steps of a start
 * are in broker_start.c, and the steps of a stop in broker_stop.c.
 */
#include <linux/module.h>
#include <linux/printk.h>
#include <linux/reboot.h>
#include <linux/slab.h>
#include <linux/srcu.h>
#include <linux/string.h>
#include <linux/kbroker_netlink.h>

#include "auth/acl.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/devnode.h"
#include "broker/mode.h"
#include "broker/pause.h"
#include "broker/server_ops.h"
#include "broker/topic.h"
#include "control/config_set.h"
#include "control/event.h"
#include "control/fetcher_ops.h"
#include "control/op.h"
#include "metadata/metadata.h"
#include "ops/broker_ops.h"
#include "ops/broker_parts.h"
#include "ops/broker_start.h"
#include "ops/broker_stop.h"
#include "ops/cleaner.h"
#include "ops/losses.h"
#include "ops/topic_ops.h"
#include "ops/own_files.h"
#include "ops/retention.h"
#include "ops/upkeep.h"
#include "ops/write_drain.h"
#include "share/queue.h"

/* How long a reboot waits for all brokers to stop */
#define KBR_REBOOT_WAIT		(60 * HZ)

/* ---- start: the operation ---- */

static void kbr_start_task_free(struct kbr_task *task)
{
	kfree(task);
}

static int kbr_broker_start_run(struct kbr_task *task)
{
	struct kbr_broker *broker = task->broker;
	int err;

	err = kbr_broker_bring_up(broker, task->op, &task->op->why);
	if (!err) {
		mutex_lock(&broker->knet->admin);
		/* A stop, or the end of the namespace, may have come meanwhile. */
		if (READ_ONCE(broker->state) == KBR_BROKER_STARTING) {
			smp_store_release(&broker->state, KBR_BROKER_RUNNING);	/* for kbr_broker_state() */
			kbr_pause_end(broker->knet, KBR_PAUSE_BACK);
		}
		mutex_unlock(&broker->knet->admin);
		kbr_upkeep_start(broker);
		kbr_cleaner_kick(broker);
		kbr_server()->open(broker);
		kbr_broker_raise(broker);
		return 0;
	}
	pr_err("%s: failed to start in %s (%d)%s%s\n", broker->name, broker->dir_path, err,
	       task->op->why.text[0] ? ": " : "", task->op->why.text);
	WRITE_ONCE(broker->dead, true);
	/* Netlink shows the directory's device inside an I/O section, however early the start has failed. */
	synchronize_srcu(&broker->io);
	kbr_broker_set_state(broker, KBR_BROKER_FAILED);
	/* Unpublish before the operation ends, because the user may retry the start as soon as it has ended. */
	kbr_broker_unpublish(broker);
	kbr_broker_put_dirs(broker);
	module_put(THIS_MODULE);
	return err;
}

/* ---- start: the immediate checks ---- */

static int kbr_broker_check_params(const struct kbr_broker_params *params, struct kbr_refusal *why)
{
	size_t i, len = strlen(params->name);

	if (!len || len > KBR_BROKER_NAME_MAX)
		return kbr_refuse(why, -EINVAL, 0, "a broker name must have 1 to %d characters",
				  KBR_BROKER_NAME_MAX);
	if (!strcmp(params->name, ".") || !strcmp(params->name, ".."))
		return kbr_refuse(why, -EINVAL, 0, "a broker cannot be named \"%s\"",
				  params->name);
	for (i = 0; i < len; i++)
		if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-",
			    params->name[i]))
			return kbr_refuse(why, -EINVAL, 0,
					  "a broker name can only have letters, digits, \".\", \"_\" and \"-\"; character %zu is not allowed",
					  i + 1);
	if (params->dir[0] != '/')
		return kbr_refuse(why, -EINVAL, 0, "the broker's directory must be an absolute path");
	if (params->mode & ~0777)
		return kbr_refuse(why, -EINVAL, 0, "mode 0%ho is not valid: the largest is 0777",
				  params->mode);
	if (!uid_valid(params->uid) || !gid_valid(params->gid))
		return kbr_refuse(why, -EINVAL, 0, "the owner or the group is not a valid id");
	if (params->id < -1)
		return kbr_refuse(why, -EINVAL, 0, "the node id must not be negative");
	return 0;
}

static void kbr_broker_drain_work(struct work_struct *work);

static struct kbr_broker *kbr_broker_create(struct kbr_net *knet,
					    const struct kbr_broker_params *params)
{
	struct kbr_broker *broker = kbr_broker_alloc(knet, params);

	if (!broker)
		return NULL;
	INIT_WORK(&broker->stop, kbr_broker_stop_work);
	INIT_WORK(&broker->drain, kbr_broker_drain_work);
	INIT_DELAYED_WORK(&broker->upkeep, kbr_upkeep_work);
	INIT_DELAYED_WORK(&broker->cleaner, kbr_cleaner_work);
	INIT_WORK(&broker->held, kbr_retention_held_work);
	INIT_WORK(&broker->losses, kbr_losses_work);
	INIT_WORK(&broker->own_files, kbr_own_files_work);
	INIT_WORK(&broker->checkpoint, kbr_upkeep_checkpoint_work);
	if (!kbr_broker_parts_alloc(broker))
		return broker;
	kbr_broker_put(broker);
	return NULL;
}

/* Publish a new broker and queue its start, or undo everything. On success the broker owns @dir. */
static int kbr_broker_start_locked(struct kbr_net *knet, struct kbr_broker_params *params,
				   struct kbr_dir *dir, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_broker *broker;
	struct kbr_task *task;
	const char *fstype;
	int err;

	lockdep_assert_held(&knet->admin);
	if (knet->dead)
		return -ENODEV;
	task = kzalloc(sizeof(*task), GFP_KERNEL);
	if (!task)
		return -ENOMEM;
	task->run = kbr_broker_start_run;
	task->free = kbr_start_task_free;
	err = -ENOMEM;
	broker = kbr_broker_create(knet, params);
	if (!broker)
		goto free;
	broker->small_reserve = params->small_reserve;
	err = kbr_broker_config_apply(&broker->config, &params->configs, why) ?:
	      kbr_broker_config_check_together(&broker->config, why);
	if (err)
		goto put;
	err = kbr_config_set_copy(&broker->static_set, &params->configs) ?:
	      kbr_config_set_copy(&broker->config_set, &params->configs);
	if (err)
		goto put;
	err = kbr_broker_keep_listeners(broker, params->listeners, params->listeners_count, why);
	/* This comes last, so that a restart can have its settings checked before it stops. */
	if (!err && knet->broker)
		err = kbr_refuse(why, -EEXIST, 0,
				 "broker %s is %s in this network namespace, which can have only one broker",
				 knet->broker->name, kbr_broker_state_name(knet->broker->state));
	if (err)
		goto put;
	err = -ENODEV;
	if (!try_module_get(THIS_MODULE))
		goto put;
	broker->dir = dir;
	broker->minors_dir = params->minors_dir;
	broker->device = kbr_dir_device(dir, &fstype);
	strscpy(broker->fstype, fstype, sizeof(broker->fstype));
	err = kbr_broker_publish(broker, why);
	if (err)
		goto unpin;
	if (strcmp(knet->pause.name, broker->name))
		kbr_pause_end(knet, KBR_PAUSE_NONE);
	broker->series = knet->pause.series;
	knet->broker = broker;		/* with the first reference */
	err = kbr_broker_queue_locked(broker, task, KBR_OP_BROKER_START, broker->name, op_id);
	if (err)
		goto unpublish;
	kbr_config_set_free(&params->configs);
	return 0;

unpublish:
	knet->broker = NULL;
	kbr_broker_unlist(broker);
	kbr_broker_put(broker);
unpin:
	module_put(THIS_MODULE);
put:
	kbr_broker_put(broker);
free:
	kfree(task);
	return err;
}

int kbr_broker_start_dir(struct kbr_net *knet, struct kbr_broker_params *params,
			 struct kbr_dir *dir, u32 *op_id, struct kbr_refusal *why)
{
	int err = kbr_broker_check_params(params, why);

	if (err)
		return err;
	mutex_lock(&knet->admin);
	err = kbr_broker_start_locked(knet, params, dir, op_id, why);
	mutex_unlock(&knet->admin);
	return err;
}

int kbr_broker_start(struct kbr_net *knet, struct kbr_broker_params *params, u32 *op_id,
		     struct kbr_refusal *why)
{
	struct kbr_dir *dir;
	int err;

	err = kbr_broker_check_params(params, why);
	if (err)
		return err;
	/* Open the directory here, so that the caller's root and credentials apply. */
	err = kbr_dir_open_vfs(params->dir, &dir);
	if (err)
		return kbr_refuse(why, err, 0, "cannot use directory %.100s: %s", params->dir,
				  err == -ENOENT ? "it does not exist" :
				  err == -ENOTDIR ? "it is not a directory" :
				  err == -EACCES ? "permission denied" :
				  err == -EROFS ? "its file system is read-only" :
						  "it cannot be opened");
	params->minors_dir = kbr_minors_open_dir();
	err = kbr_broker_start_dir(knet, params, dir, op_id, why);
	if (err) {
		kbr_dir_put(params->minors_dir);
		kbr_dir_put(dir);
	}
	return err;
}

/* ---- stop ---- */

/* Mark the broker as stopping, so that no new work begins, and queue the stop on its ordered queue. */
static void kbr_broker_begin_stop(struct kbr_broker *broker)
{
	lockdep_assert_held(&broker->knet->admin);
	if (broker->return_ms && !broker->net_gone)
		kbr_pause_begin(broker->knet, broker->name, broker->return_ms);
	else
		kbr_pause_end(broker->knet, KBR_PAUSE_NONE);
	WRITE_ONCE(broker->state, KBR_BROKER_STOPPING);
	WRITE_ONCE(broker->give_up, true);
	kbr_broker_get(broker);
	queue_work(broker->ops_wq, &broker->stop);
}

/* The controller has moved the broker's leaderships away, or did not respond in time: stop now. */
static void kbr_broker_left(struct kbr_cluster_request *request, int err)
{
	struct kbr_broker *broker = request->broker;
	struct kbr_net *knet = broker->knet;

	mutex_lock(&knet->admin);
	/* Another request, a namespace exit or a reboot may have begun the stop meanwhile. */
	if (READ_ONCE(broker->state) == KBR_BROKER_RUNNING)
		kbr_broker_begin_stop(broker);
	mutex_unlock(&knet->admin);
}

/* Begin a controlled shutdown: ask the controller to move the leaderships away. false: stop at once instead. */
static bool kbr_broker_begin_leave(struct kbr_broker *broker)
{
	s64 timeout_ms = READ_ONCE(broker->config.controlled_shutdown_ms);
	struct kbr_cluster_request *request;
	struct kbr_cluster_info info;
	int err;

	lockdep_assert_held(&broker->knet->admin);
	kbr_cluster_describe(broker, &info);
	if (!timeout_ms || info.state != KBR_CLUSTER_ACTIVE)
		return false;
	request = kbr_cluster_request_alloc(broker, KBR_REQUEST_LEAVE);
	if (!request)
		return false;
	request->done = kbr_broker_left;
	err = kbr_cluster_request_open(request, timeout_ms, NULL);
	kbr_cluster_request_put(request);
	return !err;
}

static void kbr_broker_drain_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, drain);

	/* The followers' Fetches now send the high watermarks that they have deferred. */
	if (kbr_cluster_is_member(broker))
		kbr_topics_wake(broker);
	if (broker->draining && !RB_EMPTY_ROOT(&broker->shares->queues))
		kbr_shares_drain(broker);
	/* The jobs come first, because they may write. */
	if (kbr_cluster_is_member(broker))
		kbr_writes_drain(broker);
	mutex_lock(&broker->knet->admin);
	if (READ_ONCE(broker->state) == KBR_BROKER_RUNNING && !kbr_broker_begin_leave(broker))
		kbr_broker_begin_stop(broker);
	mutex_unlock(&broker->knet->admin);
	kbr_broker_put(broker);
}

static int kbr_broker_stop_locked(struct kbr_broker *broker, enum kbr_stop how, u32 *op_id,
				  struct kbr_refusal *why)
{
	struct kbr_op *op;

	lockdep_assert_held(&broker->knet->admin);
	if (READ_ONCE(broker->state) > KBR_BROKER_RUNNING)
		return kbr_refuse(why, -EALREADY, 0, "broker %s is %s", broker->name,
				  kbr_broker_state_name(broker->state));
	if (broker->stop_op) {
		*op_id = broker->stop_op->id;
		if (how != KBR_STOP_LEAVE) {
			kbr_broker_begin_stop(broker);
			return 0;
		}
		return kbr_refuse(why, -EALREADY, 0,
				  "broker %s is already stopping; it is waiting for held jobs or writes, or until other brokers lead its partitions",
				  broker->name);
	}
	op = kbr_op_create(broker->knet, KBR_OP_BROKER_STOP, broker->name);
	if (!op)
		return -ENOMEM;
	*op_id = op->id;
	WRITE_ONCE(broker->stop_op, op);
	if (how != KBR_STOP_LEAVE || READ_ONCE(broker->state) != KBR_BROKER_RUNNING) {
		kbr_broker_begin_stop(broker);
		return 0;
	}
	kbr_op_start(op);
	WRITE_ONCE(broker->draining, READ_ONCE(broker->config.share_drain_ms) > 0);
	if (kbr_cluster_is_member(broker) ||
	    (broker->draining && !RB_EMPTY_ROOT(&broker->shares->queues))) {
		kbr_broker_get(broker);
		queue_work(broker->work_wq, &broker->drain);
	} else {
		kbr_broker_begin_stop(broker);
	}
	return 0;
}

void kbr_broker_stop_again(struct kbr_net *knet, const char *name, u32 return_ms)
{
	mutex_lock(&knet->admin);
	if (!knet->broker && knet->pause.name[0] && (!name[0] || !strcmp(name, knet->pause.name))) {
		if (return_ms)
			kbr_pause_begin(knet, knet->pause.name, return_ms);
		else
			kbr_pause_end(knet, KBR_PAUSE_NONE);
	}
	mutex_unlock(&knet->admin);
}

int kbr_broker_stop(struct kbr_net *knet, enum kbr_stop how, u32 return_ms, u32 *op_id,
		    struct kbr_refusal *why)
{
	struct kbr_broker *broker;
	int err;

	mutex_lock(&knet->admin);
	broker = knet->broker;
	/* A plain stop overrules a restart that is under way, but not the other way round. */
	if (!return_ms && knet->pause.name[0])
		kbr_pause_end(knet, KBR_PAUSE_NONE);
	if (broker) {
		kbr_broker_get(broker);
		if (!return_ms || !broker->stop_op)
			WRITE_ONCE(broker->return_ms, return_ms);
		if (how == KBR_STOP_CRASH && READ_ONCE(broker->state) <= KBR_BROKER_RUNNING)
			broker->crash = true;
		err = kbr_broker_stop_locked(broker, how, op_id, why);
	} else {
		err = kbr_refuse(why, -ENOENT, 0, "no broker is running in this network namespace");
	}
	mutex_unlock(&knet->admin);
	kbr_broker_put(broker);
	return err;
}

void kbr_broker_net_exit(struct kbr_net *knet)
{
	struct kbr_broker *broker;

	mutex_lock(&knet->admin);
	knet->dead = true;
	if (knet->broker || knet->pause.name[0])
		kbr_pause_end(knet, KBR_PAUSE_NONE);
	broker = knet->broker;
	knet->broker = NULL;
	if (broker) {
		broker->net_gone = true;
		/* Make readers and writers fail at once. The logs are closed later, by the stop. */
		WRITE_ONCE(broker->dead, true);
		if (READ_ONCE(broker->state) <= KBR_BROKER_RUNNING)
			kbr_broker_begin_stop(broker);
	}
	mutex_unlock(&knet->admin);
	if (!broker)
		return;
	/* Sockets must not outlive their namespace, so close them now. */
	kbr_server()->abort(broker);
	if (kbr_fetcher())
		kbr_fetcher()->abort(broker);
	kbr_topics_wake(broker);
	kbr_broker_put(broker);
}

/* ---- alter ---- */

struct kbr_alter_task {
	struct kbr_task task;
	struct kbr_broker_change change;
};

void kbr_broker_change_free(struct kbr_broker_change *change)
{
	kbr_config_set_free(&change->set);
	kbr_config_set_free(&change->del);
	kbr_config_set_free(&change->default_set);
	kbr_config_set_free(&change->default_del);
}

static void kbr_alter_task_free(struct kbr_task *task)
{
	struct kbr_alter_task *todo = container_of(task, struct kbr_alter_task, task);

	kbr_broker_change_free(&todo->change);
	kfree(todo);
}

/**
 * struct kbr_broker_sets - the configs that were set explicitly
 * @statics: set for this broker, at its start or over netlink
 * @dynamic: set for this broker by Kafka clients
 * @own: @statics overlaid with @dynamic
 * @defaults: for all brokers of its cluster
 */
struct kbr_broker_sets {
	struct kbr_config_set statics;
	struct kbr_config_set dynamic;
	struct kbr_config_set own;
	struct kbr_config_set defaults;
};

static void kbr_broker_sets_free(struct kbr_broker_sets *sets)
{
	kbr_config_set_free(&sets->statics);
	kbr_config_set_free(&sets->dynamic);
	kbr_config_set_free(&sets->own);
	kbr_config_set_free(&sets->defaults);
}

/* Install @sets in the broker, and return the broker's old sets in @sets. */
static void kbr_broker_sets_swap_locked(struct kbr_broker *broker, struct kbr_broker_sets *sets)
{
	lockdep_assert_held_write(&broker->topics_sem);
	swap(broker->static_set, sets->statics);
	swap(broker->dynamic_set, sets->dynamic);
	swap(broker->config_set, sets->own);
	swap(broker->default_set, sets->defaults);
}

/* A Kafka client changes only the dynamic configs. A netlink change also removes the dynamic values of its configs. */
static int kbr_broker_merge_own_locked(struct kbr_broker *broker, const struct kbr_broker_change *change,
				       struct kbr_broker_sets *merged, struct kbr_refusal *why)
{
	static const struct kbr_broker_change none;
	const struct kbr_broker_change *statics = change->dynamic ? &none : change;
	const struct kbr_broker_change *dynamic = change->dynamic ? change : &none;
	int err;

	lockdep_assert_held(&broker->topics_sem);
	err = kbr_config_set_merge(&merged->statics, &broker->static_set, &statics->set, &statics->del,
				   kbr_broker_config_known, why) ?:
	      kbr_config_set_merge(&merged->dynamic, &broker->dynamic_set, &dynamic->set, &change->del,
				   kbr_broker_config_known, why);
	if (err)
		return err;
	kbr_broker_config_yield(&merged->dynamic, &statics->set);
	return kbr_broker_config_overlay(&merged->own, &merged->statics, &merged->dynamic);
}

/* Compute the effective configs. The broker's own configs override the cluster-wide defaults. */
static int kbr_broker_apply_sets(struct kbr_broker *broker, const struct kbr_broker_sets *sets,
				 struct kbr_broker_config *config, struct kbr_refusal *why)
{
	struct kbr_config_set all;
	int err = kbr_broker_config_overlay(&all, &sets->defaults, &sets->own);

	if (err)
		return err;
	err = kbr_broker_config_apply(config, &all, why) ?:
	      kbr_broker_check_membership(broker, config, why);
	kbr_config_set_free(&all);
	return err;
}

/* Compute the explicit (@merged) and the effective (@config) configs that result from @change. */
static int kbr_broker_merge_configs(struct kbr_broker *broker,
				    const struct kbr_broker_change *change,
				    struct kbr_broker_sets *merged,
				    struct kbr_broker_config *config, struct kbr_refusal *why)
{
	int err;

	memset(merged, 0, sizeof(*merged));
	down_read(&broker->topics_sem);
	err = kbr_broker_merge_own_locked(broker, change, merged, why) ?:
	      kbr_config_set_merge(&merged->defaults, &broker->default_set, &change->default_set,
				   &change->default_del, kbr_broker_config_known, why);
	up_read(&broker->topics_sem);
	if (!err)
		err = kbr_broker_apply_sets(broker, merged, config, why);
	if (!err && config->require_authentication && !kbr_cluster_is_member(broker))
		err = kbr_broker_check_exposure(broker, why);
	if (err)
		kbr_broker_sets_free(merged);
	return err;
}

/* Put the new defaults into effect for all topics. */
static noinline_for_stack void kbr_broker_reconfigure_topics(struct kbr_broker *broker,
							     const struct kbr_broker_config *config)
{
	struct kbr_topic_config effective;
	struct kbr_topic *topic;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		/* A topic's own configs were valid, and their validity does not depend on the defaults. */
		if (!kbr_topic_configure(&effective, topic->name, config, &topic->config_set, NULL))
			kbr_topic_config_publish(&topic->config, &effective);
}

static int kbr_broker_alter_run(struct kbr_task *task)
{
	struct kbr_broker_change *change = &container_of(task, struct kbr_alter_task, task)->change;
	const struct kbr_owner *owner = &change->owner;
	struct kbr_broker *broker = task->broker;
	struct kbr_event event = { .kind = KBR_EVENT_BROKER_SET, .broker = broker };
	struct kbr_metadata_broker found;
	struct kbr_broker_config config;
	struct kbr_broker_sets merged;
	int err;

	err = kbr_broker_merge_configs(broker, change, &merged, &config, &task->op->why);
	if (err)
		return err;
	kbr_metadata_of_broker(broker, &found);
	kbr_owner_apply(owner, &found.uid, &found.gid, &found.mode);
	found.configs = merged.statics;
	found.dynamic = merged.dynamic;
	found.defaults = merged.defaults;
	err = kbr_metadata_put_broker(broker, &found);
	/*
	 * A decision of the controller may restrict access, so a member applies it even if it cannot be stored. After a
	 * restart, the member receives the decision again before it gets its epoch.
	 */
	if (err && !(change->decided && kbr_cluster_is_member(broker)))
		goto out;
	if (found.uid != from_kuid(&init_user_ns, broker->uid) || found.gid != from_kgid(&init_user_ns, broker->gid) ||
	    found.mode != broker->mode)
		kbr_audit_note_owner(broker, "broker", broker->name, found.uid, found.gid, found.mode);
	down_write(&broker->topics_sem);
	WRITE_ONCE(broker->uid, make_kuid(&init_user_ns, found.uid));
	WRITE_ONCE(broker->gid, make_kgid(&init_user_ns, found.gid));
	WRITE_ONCE(broker->mode, found.mode);
	kbr_broker_sets_swap_locked(broker, &merged);
	kbr_broker_config_publish(&broker->config, &config);
	up_write(&broker->topics_sem);
	kbr_broker_configure_env(broker);
	kbr_acls_configure(broker);
	kbr_broker_reconfigure_topics(broker, &config);
	mod_delayed_work(broker->work_wq, &broker->upkeep, 0);
	kbr_cleaner_kick(broker);
	kbr_event_raise(broker->knet, &event);
	kbr_metadata_compact(broker);
out:
	kbr_broker_sets_free(&merged);
	return err;
}

int kbr_broker_own_defaults(struct kbr_broker *broker)
{
	struct kbr_broker_sets sets = {};
	struct kbr_metadata_broker found;
	int err;

	if (!broker->default_set.count)
		return 0;
	err = kbr_broker_config_overlay(&sets.statics, &broker->default_set, &broker->static_set) ?:
	      kbr_config_set_copy(&sets.dynamic, &broker->dynamic_set) ?:
	      kbr_broker_config_overlay(&sets.own, &sets.statics, &sets.dynamic);
	kbr_metadata_of_broker(broker, &found);
	found.configs = sets.statics;
	found.defaults = sets.defaults;
	if (!err)
		err = kbr_metadata_put_broker(broker, &found);
	if (!err) {
		down_write(&broker->topics_sem);
		kbr_broker_sets_swap_locked(broker, &sets);
		up_write(&broker->topics_sem);
	}
	kbr_broker_sets_free(&sets);
	return err;
}

static int kbr_broker_check_configs(struct kbr_broker *broker,
				    const struct kbr_broker_change *change, struct kbr_refusal *why)
{
	struct kbr_broker_config config;
	struct kbr_broker_sets merged;
	int err;

	err = kbr_broker_merge_configs(broker, change, &merged, &config, why);
	if (err)
		return err;
	kbr_broker_sets_free(&merged);
	if (change->decided)
		return 0;
	return kbr_broker_config_check_together(&config, why) ?:
	       kbr_cluster_check_level(broker, kbr_config_level(&change->default_set), why);
}

/* Ask the controller to change the cluster-wide defaults. It then sends them to all brokers, including this one. */
static int kbr_broker_ask_defaults(struct kbr_broker *broker, const struct kbr_broker_change *change,
				   u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;
	int err;

	if (kbr_owner_given(&change->owner) || change->set.count || change->del.count)
		return kbr_refuse(why, -EINVAL, KBROKER_A_BROKER_DEFAULT,
				  "change the configs of all brokers and those of this broker in separate requests");
	request = kbr_cluster_request_alloc(broker, KBR_REQUEST_BROKER_SET);
	if (!request)
		return -ENOMEM;
	err = kbr_config_set_copy(&request->topic.set, &change->default_set) ?:
	      kbr_config_set_copy(&request->topic.del, &change->default_del) ?:
	      kbr_broker_config_displace(&request->topic.del, &change->default_set);
	if (err) {
		kbr_cluster_request_put(request);
		return err;
	}
	return kbr_ask_controller(request,
				  change->validate_only ? KBR_OP_VALIDATE : KBR_OP_BROKER_ALTER,
				  broker->name, op_id, why);
}

static int kbr_broker_change_copy(struct kbr_broker_change *to, const struct kbr_broker_change *from)
{
	*to = (struct kbr_broker_change){ .owner = from->owner, .dynamic = from->dynamic, .decided = from->decided };
	return kbr_config_set_copy(&to->set, &from->set) ?:
	       kbr_config_set_copy(&to->del, &from->del) ?:
	       kbr_config_set_copy(&to->default_set, &from->default_set) ?:
	       kbr_config_set_copy(&to->default_del, &from->default_del) ?:
	       kbr_broker_config_displace(&to->del, &to->set) ?:
	       (from->decided ? 0 : kbr_broker_config_displace(&to->default_del, &to->default_set));
}

/* An empty change takes the way through the controller, so it ends after all earlier decisions. */
static bool kbr_broker_change_is_barrier(const struct kbr_broker_change *change)
{
	return !change->dynamic && !change->decided && !kbr_owner_given(&change->owner) &&
	       !change->set.count && !change->del.count &&
	       !change->default_set.count && !change->default_del.count;
}

int kbr_broker_alter(struct kbr_net *knet, const struct kbr_broker_change *change, u32 *op_id,
		     struct kbr_refusal *why)
{
	struct kbr_broker *broker = kbr_broker_get_in(knet);
	struct kbr_alter_task *todo = NULL;
	int err;

	if (!broker)
		return kbr_refuse(why, -ENOENT, 0, "no broker is running in this network namespace");
	if (kbr_cluster_is_member(broker) && kbr_broker_change_is_barrier(change)) {
		err = kbr_broker_ask_defaults(broker, change, op_id, why);
		goto out;
	}
	err = kbr_owner_check(&change->owner, why);
	if (err)
		goto out;
	err = kbr_broker_check_configs(broker, change, why);
	if (err)
		goto out;
	if (kbr_cluster_is_member(broker) && !change->decided &&
	    (change->default_set.count || change->default_del.count)) {
		err = kbr_broker_ask_defaults(broker, change, op_id, why);
		goto out;
	}
	if (change->validate_only)
		goto out;
	err = -ENOMEM;
	todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	if (!todo)
		goto out;
	todo->task.run = kbr_broker_alter_run;
	todo->task.free = kbr_alter_task_free;
	err = kbr_broker_change_copy(&todo->change, change);
	if (!err)
		err = kbr_broker_queue(broker, &todo->task, KBR_OP_BROKER_ALTER, broker->name,
				       op_id, why);
	if (err)
		kbr_alter_task_free(&todo->task);
out:
	kbr_broker_put(broker);
	return err;
}

/* ---- module ---- */

/* Stop all brokers cleanly before a reboot, but delay the reboot by at most KBR_REBOOT_WAIT. */
static int kbr_broker_reboot(struct notifier_block *nb, unsigned long action, void *data)
{
	struct kbr_broker *broker;
	char name[KBR_BROKER_NAME_MAX + 1] = "";

	while ((broker = kbr_broker_next(name))) {
		strscpy(name, broker->name, sizeof(name));
		mutex_lock(&broker->knet->admin);
		if (READ_ONCE(broker->state) <= KBR_BROKER_RUNNING)
			kbr_broker_begin_stop(broker);
		mutex_unlock(&broker->knet->admin);
		kbr_broker_put(broker);
	}
	if (!kbr_brokers_wait_stopped(KBR_REBOOT_WAIT))
		pr_warn("a broker did not stop in time; its logs will be recovered at the next startup\n");
	return NOTIFY_DONE;
}

static struct notifier_block kbr_reboot_notifier = {
	.notifier_call = kbr_broker_reboot,
};

int kbr_broker_ops_init(void)
{
	return register_reboot_notifier(&kbr_reboot_notifier);
}

void kbr_broker_ops_exit(void)
{
	unregister_reboot_notifier(&kbr_reboot_notifier);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * The open devices of a topic. A handle is part of a front end's struct for an
 * open device; this file adds it to its topic and removes it.
 * ops/handle_view.c shows them to users.
 */
#include <linux/cred.h>
#include <linux/pid.h>
#include <linux/pid_namespace.h>
#include <linux/spinlock.h>

#include "broker/handle.h"
#include "broker/partition.h"

/* Add @by to the reader and writer counts that @handle belongs to. */
static void kbr_handle_count_locked(const struct kbr_handle *handle, int by)
{
	struct kbr_handle_counts *counts = &handle->topic->all;

	lockdep_assert_held(&handle->topic->handles_lock);
	if (handle->partition >= 0)
		counts = &kbr_topic_partition(handle->topic, handle->partition)->handles;
	if (handle->mode & FMODE_READ)
		counts->readers += by;
	if (handle->mode & FMODE_WRITE) {
		counts->writers += by;
		atomic_add(by, &handle->topic->broker->writers);
	}
}

/* Take a place for @uid among the opens of @topic, and store @entry there. NULL reserves it. */
static int kbr_handle_insert(struct kbr_topic *topic, kuid_t uid, u32 *id, struct kbr_handle *entry)
{
	int err = kbr_user_limit_take(&topic->opens, uid, KBR_TOPIC_OPENS_MAX);

	if (err)
		return err == -EUSERS ? -ENFILE : err;
	err = xa_alloc_cyclic(&topic->handles, id, entry, XA_LIMIT(0, S32_MAX),
			      &topic->handle_last, GFP_KERNEL);
	if (err < 0)
		kbr_user_limit_put(&topic->opens, uid);
	return min(err, 0);
}

static void kbr_handle_count(struct kbr_handle *handle)
{
	struct kbr_topic *topic = handle->topic;

	kbr_topic_get(topic);
	atomic_inc(&topic->broker->handles);
	spin_lock(&topic->handles_lock);
	kbr_handle_count_locked(handle, 1);
	/* Increment under the lock, so that a dump that sees the new counts also sees that they changed. */
	atomic_inc(&topic->broker->handles_changes);
	spin_unlock(&topic->handles_lock);
}

int kbr_handle_add(struct kbr_handle *handle, struct kbr_topic *topic, s32 partition, fmode_t mode)
{
	int err;

	handle->uid = kbr_user_charged(current_fsuid());
	handle->topic = topic;
	handle->partition = partition;
	handle->mode = mode;
	/* Store the pid in the initial namespace, which is also valid if the opener is a kernel thread. */
	handle->pid = task_tgid_nr(current);
	get_task_comm(handle->comm, current);
	err = kbr_handle_insert(topic, handle->uid, &handle->id, handle);
	if (err)
		handle->topic = NULL;
	else
		kbr_handle_count(handle);
	return err;
}

int kbr_handle_move(struct kbr_handle *handle, struct kbr_topic *topic)
{
	u32 id;
	int err = kbr_handle_insert(topic, handle->uid, &id, NULL);

	if (err)
		return err;
	kbr_handle_del(handle);
	handle->topic = topic;
	handle->id = id;
	xa_store(&topic->handles, id, handle, GFP_KERNEL);
	kbr_handle_count(handle);
	return 0;
}

void kbr_handle_del(struct kbr_handle *handle)
{
	struct kbr_topic *topic = handle->topic;

	spin_lock(&topic->handles_lock);
	xa_erase(&topic->handles, handle->id);
	kbr_handle_count_locked(handle, -1);
	atomic_inc(&topic->broker->handles_changes);
	spin_unlock(&topic->handles_lock);
	kbr_user_limit_put(&topic->opens, handle->uid);
	atomic_dec(&topic->broker->handles);
	handle->topic = NULL;
	kbr_topic_put(topic);
}

void kbr_handles_count(struct kbr_partition *part, struct kbr_handle_counts *counts)
{
	struct kbr_topic *topic = part->topic;

	spin_lock(&topic->handles_lock);
	counts->readers = topic->all.readers + part->handles.readers;
	counts->writers = topic->all.writers + part->handles.writers;
	spin_unlock(&topic->handles_lock);
}

void kbr_handle_set_member(struct kbr_handle *handle, struct kbr_devgroup_member *member,
			   wait_queue_head_t *wait)
{
	spin_lock(&handle->topic->handles_lock);
	handle->member = member;
	handle->wait = wait;
	spin_unlock(&handle->topic->handles_lock);
}

void kbr_handles_wake(struct kbr_topic *topic)
{
	struct kbr_handle *handle;
	unsigned long id;

	spin_lock(&topic->handles_lock);
	xa_for_each(&topic->handles, id, handle)
		if (handle->wait)
			wake_up_all(handle->wait);
	spin_unlock(&topic->handles_lock);
}

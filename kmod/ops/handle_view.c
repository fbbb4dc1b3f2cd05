// SPDX-License-Identifier: GPL-2.0-only
/* Describes the open devices of a topic for "partition describe": their processes and read positions. */
#include <linux/spinlock.h>

#include "broker/partition.h"
#include "devgroups/devgroup.h"
#include "ops/handle_view.h"

/* Return the index of @partition in a group member's @handle, or -1 if the member does not own the partition. */
static int kbr_handle_find(const struct kbr_handle *handle, s32 partition)
{
	unsigned int low = 0, high = handle->positions_count;

	while (low < high) {
		unsigned int mid = (low + high) / 2;

		if ((s32)handle->parts[mid]->part->index < partition)
			low = mid + 1;
		else
			high = mid;
	}
	if (low < handle->positions_count &&
	    (s32)handle->parts[low]->part->index == partition &&
	    kbr_devgroup_owns(handle->member, handle->parts[low]))
		return low;
	return -1;
}

/* Does @handle read or write @partition? A negative @partition matches any handle. */
static bool kbr_handle_concerns(const struct kbr_handle *handle, s32 partition)
{
	if (partition < 0)
		return true;
	if (handle->parts)
		return kbr_handle_find(handle, partition) >= 0;
	return handle->partition < 0 || handle->partition == partition;
}

static s64 kbr_handle_position(const struct kbr_handle *handle, s32 partition)
{
	int index = 0;

	if (!(handle->mode & FMODE_READ) || !handle->positions)
		return -1;
	if (handle->parts)
		index = kbr_handle_find(handle, partition);
	else if (handle->partition < 0)
		index = max(partition, 0);
	if (index < 0 || (unsigned int)index >= handle->positions_count)
		return -1;
	return READ_ONCE(handle->positions[index]);
}

bool kbr_handle_next(struct kbr_topic *topic, s32 partition, unsigned int *from,
		     struct kbr_handle_info *info)
{
	struct kbr_handle *handle;
	unsigned long id;
	bool found = false;

	spin_lock(&topic->handles_lock);
	xa_for_each_start(&topic->handles, id, handle, *from) {
		if (!kbr_handle_concerns(handle, partition))
			continue;
		*from = id + 1;
		info->partition = handle->partition;
		info->pid = handle->pid;
		memcpy(info->comm, handle->comm, sizeof(info->comm));
		info->mode = handle->mode;
		info->format = READ_ONCE(handle->format);
		info->uncommitted = READ_ONCE(handle->uncommitted);
		info->worker = READ_ONCE(handle->worker);
		info->lost = READ_ONCE(handle->lost);
		info->position = kbr_handle_position(handle, partition);
		found = true;
		break;
	}
	spin_unlock(&topic->handles_lock);
	return found;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Raises the events of consumer groups. A group changes with its lock held,
 * but events must be raised without it. So a worker raises them; several
 * changes of a group may become one event.
 */
#include "control/event.h"
#include "groups/group_event.h"
#include "groups/group_internal.h"

void kbr_group_changed_locked(struct kbr_group *group)
{
	struct kbr_groups *groups = group->groups;

	lockdep_assert_held(&group->lock);
	spin_lock(&groups->news_lock);
	if (!groups->silent) {
		/* Mark running netlink dumps as inconsistent now, not later when the event is raised. */
		atomic_inc(&groups->broker->knet->generation);
		if (list_empty(&group->news)) {
			list_add_tail(&group->news, &groups->news);
			kbr_group_get(group);
			queue_work(groups->broker->work_wq, &groups->tell);
		}
	}
	spin_unlock(&groups->news_lock);
}

/* Dequeue the next changed group and pass the list's reference to the caller. Returns NULL if there is none. */
static struct kbr_group *kbr_group_take_news(struct kbr_groups *groups)
{
	struct kbr_group *group;

	spin_lock(&groups->news_lock);
	group = list_first_entry_or_null(&groups->news, struct kbr_group, news);
	if (group)
		list_del_init(&group->news);
	spin_unlock(&groups->news_lock);
	return group;
}

static void kbr_group_raise(struct kbr_group *group, enum kbr_event_kind kind)
{
	struct kbr_broker *broker = group->groups->broker;
	struct kbr_event event = { .kind = kind, .broker = broker, .group = group };

	kbr_event_raise(broker->knet, &event);
}

void kbr_groups_tell_work(struct work_struct *work)
{
	struct kbr_groups *groups = container_of(work, struct kbr_groups, tell);
	struct kbr_group *group;

	while ((group = kbr_group_take_news(groups))) {
		bool over = READ_ONCE(group->state) == KBR_GROUP_DEAD || READ_ONCE(group->hidden);

		if (!over || !group->over) {
			if (!group->told || group->over)
				kbr_group_raise(group, KBR_EVENT_GROUP_NEW);
			else if (!over)
				kbr_group_raise(group, KBR_EVENT_GROUP);
			if (over)
				kbr_group_raise(group, KBR_EVENT_GROUP_DEL);
		}
		group->told = true;
		group->over = over;
		kbr_group_put(group);
		cond_resched();
	}
}

void kbr_groups_stop_telling(struct kbr_groups *groups)
{
	struct kbr_group *group;

	spin_lock(&groups->news_lock);
	groups->silent = true;
	spin_unlock(&groups->news_lock);
	cancel_work_sync(&groups->tell);
	while ((group = kbr_group_take_news(groups)))
		kbr_group_put(group);
}

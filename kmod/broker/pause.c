// SPDX-License-Identifier: GPL-2.0-only
/* The time between the stop and the start of a broker that restarts; see pause.h. */
#include <linux/printk.h>
#include <linux/string.h>

#include "broker/broker.h"
#include "broker/pause.h"
#include "broker/topic.h"

/* Protects the list of pauses. No lock nests inside. */
static DEFINE_SPINLOCK(kbr_pauses_lock);
static LIST_HEAD(kbr_pauses);

enum kbr_pause_state kbr_broker_pause(const struct kbr_broker *broker)
{
	const struct kbr_pause *pause = &broker->knet->pause;
	enum kbr_pause_state state;

	smp_rmb();	/* pairs with the barrier in kbr_pause_set() */
	state = smp_load_acquire(&pause->state);	/* pairs with the release there */
	return READ_ONCE(pause->series) == broker->series ? state : KBR_PAUSE_NONE;
}

bool kbr_broker_has_paused(const struct kbr_broker *broker)
{
	return kbr_broker_state(broker) != KBR_BROKER_RUNNING &&
	       kbr_broker_pause(broker) != KBR_PAUSE_NONE;
}

bool kbr_pause_expects(const char *name)
{
	const struct kbr_pause *pause;
	bool found = false;

	if (list_empty_careful(&kbr_pauses))
		return false;
	spin_lock(&kbr_pauses_lock);
	list_for_each_entry(pause, &kbr_pauses, node)
		found |= READ_ONCE(pause->state) == KBR_PAUSE_AWAY && !strcmp(pause->name, name);
	spin_unlock(&kbr_pauses_lock);
	return found;
}

struct kbr_topic *kbr_topic_successor(const struct kbr_topic *old)
{
	struct kbr_topic *topic = NULL;
	struct kbr_broker *broker;
	bool stopped;

	if (READ_ONCE(old->state) >= KBR_TOPIC_DELETING)
		return ERR_PTR(-ENODEV);
	broker = kbr_broker_lookup(old->broker->name);
	if (!broker)
		return NULL;
	if (broker->knet == old->broker->knet &&
	    !memcmp(broker->directory_id, old->broker->directory_id, sizeof(broker->directory_id)))
		topic = kbr_topic_lookup(broker, old->name);
	/* A broker that has stopped meanwhile has no topics. */
	stopped = READ_ONCE(broker->dead);
	kbr_broker_put(broker);
	if (topic && !memcmp(topic->id, old->id, sizeof(topic->id)))
		return topic;
	kbr_topic_put(topic);
	return stopped ? NULL : ERR_PTR(-ENODEV);
}

static void kbr_pause_set(struct kbr_pause *pause, enum kbr_pause_state state)
{
	smp_store_release(&pause->state, state);	/* after the series and the start */
	smp_wmb();	/* this state is visible before the stop is */
	kbr_broker_wake_waiters();
}

static void kbr_pause_expire(struct work_struct *work)
{
	struct kbr_pause *pause = container_of(to_delayed_work(work), struct kbr_pause, timer);

	pr_info("%s: the broker did not restart in time; system calls on its devices now fail\n",
		pause->name);
	kbr_pause_set(pause, KBR_PAUSE_LATE);
}

void kbr_pause_begin(struct kbr_net *knet, const char *name, u32 ms)
{
	struct kbr_pause *pause = &knet->pause;

	lockdep_assert_held(&knet->admin);
	if (!pause->name[0]) {
		strscpy(pause->name, name, sizeof(pause->name));
		INIT_DELAYED_WORK(&pause->timer, kbr_pause_expire);
		spin_lock(&kbr_pauses_lock);
		list_add(&pause->node, &kbr_pauses);
		spin_unlock(&kbr_pauses_lock);
	}
	cancel_delayed_work_sync(&pause->timer);
	kbr_pause_set(pause, KBR_PAUSE_AWAY);
	schedule_delayed_work(&pause->timer, msecs_to_jiffies(ms));
}

void kbr_pause_end(struct kbr_net *knet, enum kbr_pause_state state)
{
	struct kbr_pause *pause = &knet->pause;

	lockdep_assert_held(&knet->admin);
	if (pause->name[0]) {
		cancel_delayed_work_sync(&pause->timer);
		spin_lock(&kbr_pauses_lock);
		list_del(&pause->node);
		spin_unlock(&kbr_pauses_lock);
		pause->name[0] = '\0';
	}
	if (state == KBR_PAUSE_NONE)
		WRITE_ONCE(pause->series, pause->series + 1);
	kbr_pause_set(pause, state);
}

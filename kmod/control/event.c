// SPDX-License-Identifier: GPL-2.0-only
/*
 * Numbers the events of a network namespace and passes them to the one
 * listener, which sends them over netlink.
 */
#include <linux/rwsem.h>

#include "control/event.h"

/* Held for reading during a callback, and for writing while a callback is replaced. */
static DECLARE_RWSEM(kbr_event_sem);
static kbr_event_listener kbr_event_listener_fn;
static kbr_event_presence kbr_event_presence_fn;

void kbr_event_set_listener(kbr_event_listener listener)
{
	down_write(&kbr_event_sem);
	kbr_event_listener_fn = listener;
	up_write(&kbr_event_sem);
}

void kbr_event_set_presence(kbr_event_presence presence)
{
	down_write(&kbr_event_sem);
	kbr_event_presence_fn = presence;
	up_write(&kbr_event_sem);
}

bool kbr_event_has_daemon(struct kbr_net *knet, enum kbr_daemon daemon)
{
	bool there = true;

	mutex_lock(&knet->event_lock);
	down_read(&kbr_event_sem);
	if (kbr_event_presence_fn && knet->net)
		there = kbr_event_presence_fn(knet->net, daemon);
	up_read(&kbr_event_sem);
	mutex_unlock(&knet->event_lock);
	return there;
}

/**
 * kbr_event_raise() - pass an event to the listener
 * @knet: namespace of the event; if it has been destroyed, the event is dropped
 * @event: the change; @event->seq and @event->knet are filled in
 *
 * Context: process, may sleep; the caller holds no lock of this layer but
 * perhaps the admin mutex.
 */
void kbr_event_raise(struct kbr_net *knet, struct kbr_event *event)
{
	/* Audit and link events change no object and only root receives them, so they get no sequence number. */
	bool change = event->kind != KBR_EVENT_AUDIT && event->kind != KBR_EVENT_LINK;

	if (change)
		atomic_inc(&knet->generation);
	mutex_lock(&knet->event_lock);
	if (change)
		event->seq = atomic64_inc_return(&knet->event_seq);
	event->knet = knet;
	down_read(&kbr_event_sem);
	if (kbr_event_listener_fn && knet->net)
		kbr_event_listener_fn(event);
	up_read(&kbr_event_sem);
	mutex_unlock(&knet->event_lock);
}

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A pause is a stop after which the broker has promised to return: the first half of a restart.
 * The brokers of a namespace that follow each other with only pauses between them form a series.
 * Open devices and inodes may move on to a later broker of their series.
 *
 * A pause does not pin the module. Each change of its state wakes kbr_broker_wait_queue().
 */
#ifndef _KBR_BROKER_PAUSE_H
#define _KBR_BROKER_PAUSE_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_net;
struct kbr_topic;

enum kbr_pause_state {
	KBR_PAUSE_NONE,		/* a plain stop has ended the series for good */
	KBR_PAUSE_AWAY,		/* the broker stops, has stopped or starts, and is expected */
	KBR_PAUSE_LATE,		/* it has not returned in time, but a start still ends the pause */
	KBR_PAUSE_BACK,		/* a broker of the series runs */
};

/**
 * kbr_broker_pause() - the state of the series that @broker belongs to; any context
 *
 * The state changes before a broker ceases to be RUNNING, and after the next one has become so.
 */
enum kbr_pause_state kbr_broker_pause(const struct kbr_broker *broker);
/** kbr_broker_has_paused() - has @broker ceased to run, with no plain stop then or since? */
bool kbr_broker_has_paused(const struct kbr_broker *broker);
/** kbr_pause_expects() - is a broker named @name KBR_PAUSE_AWAY in any namespace? Does not sleep */
bool kbr_pause_expects(const char *name);
/**
 * kbr_topic_successor() - find @old in the broker that now runs in its directory; may sleep
 *
 * Return: a reference; NULL if no broker of that name runs; ERR_PTR(-ENODEV) if the topic is gone.
 */
struct kbr_topic *kbr_topic_successor(const struct kbr_topic *old);

/* For ops/, which holds the admin mutex */

/** kbr_pause_begin() - expect the broker @name to run again in @knet within @ms */
void kbr_pause_begin(struct kbr_net *knet, const char *name, u32 ms);
/** kbr_pause_end() - end the pause of @knet, if any, with KBR_PAUSE_BACK or KBR_PAUSE_NONE */
void kbr_pause_end(struct kbr_net *knet, enum kbr_pause_state state);

#endif /* _KBR_BROKER_PAUSE_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Messages of "kbroker work" about its queues: that the group is new, paused or stuck, that it has no dead letters, and
 * that retention threatens its jobs. The worker looks now and then, and says each thing once while it lasts.
 */
#ifndef KBROKER_TOOL_WORK_HEALTH_H
#define KBROKER_TOOL_WORK_HEALTH_H

#include "work/look.h"

/**
 * struct kb_topic_health - the state of one topic that the user was told
 * @is_new: the group did not have the topic before this worker, which is yet to be said
 * @drops: the group has no dead letters for it
 * @too_old: its jobs come near retention.ms
 * @too_large: its jobs come near retention.bytes
 * @problem: why a partition is stuck, or NULL
 * @blocked: why workers do not get the topic's unfinished jobs, or NULL
 * @available: the topic has a job that a worker could take now
 */
struct kb_topic_health {
	bool is_new;
	bool drops;
	bool too_old;
	bool too_large;
	char *problem;
	const char *blocked;
	bool available;
};

/**
 * struct kb_health - the looks of a worker
 * @queues: its queues
 * @look: the look that is in progress, or NULL
 * @look_at: when the next one begins
 * @pause_ms: the time from that one to the one after it
 * @err: the error of the last look, unless this process cannot look at all
 * @blind: this process cannot look, as in a container that has only the devices
 * @is_new: the group did not exist before this worker, which is yet to be said
 * @paused: the group is paused
 * @topics: the entry of each queue
 */
struct kb_health {
	const struct kb_work_queues *queues;
	struct kb_look *look;
	int64_t look_at;
	int64_t pause_ms;
	int err;
	bool blind;
	bool is_new;
	bool paused;
	struct kb_topic_health topics[KB_WORK_TOPICS_MAX];
};

/* Call this before the queues are opened, to learn which of them exist. */
void kb_health_init(struct kb_health *health, const struct kb_work_queues *queues);
/* Looks now, and waits briefly for the result. */
void kb_health_look(struct kb_health *health);
/* Reports a look that has ended, and begins one that is due, without waiting. Returns when to call it again. */
int64_t kb_health_tend(struct kb_health *health);
/* A descriptor that is readable when kb_health_tend() has work, or -1 */
int kb_health_fd(const struct kb_health *health);
/* Looks why a worker gets no jobs, and waits long for the result. A signal ends the wait. */
void kb_health_look_idle(struct kb_health *health);
/*
 * Judges that look. Returns KB_REFUSED (reported) if jobs are kept from the worker. Otherwise it returns KB_OK, and
 * sets *@available to the name of a topic if that has a job for the worker after all.
 */
int kb_health_check_idle(const struct kb_health *health, const char **available);
void kb_health_release(struct kb_health *health);

#endif /* KBROKER_TOOL_WORK_HEALTH_H */

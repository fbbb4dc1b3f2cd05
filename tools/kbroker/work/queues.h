/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The queues of "kbroker work": one group on one or more topics. For each topic, one open of /dev/kbroker/TOPIC/+GROUP
 * holds the jobs of all commands. It is closed as soon as the broker stops, also while commands run, because an open
 * device keeps the module loaded.
 */
#ifndef KBROKER_TOOL_WORK_QUEUES_H
#define KBROKER_TOOL_WORK_QUEUES_H

#include <stdbool.h>

#include <kbroker/worker.h>

#include "kernel/device.h"
#include "work/job.h"

#define KB_WORK_TOPICS_MAX	32

/**
 * struct kb_work_queue - the jobs of one topic
 * @dev: the topic
 * @worker: the open queue; NULL while the topic is away
 * @losses: how often it was closed for that reason, each time with the jobs that it held
 * @retry_at: before this time it is not opened again
 * @error: the last errno of opening it again that was reported
 * @restoring: it is not open because the topic's restore is unfinished
 */
struct kb_work_queue {
	struct kb_topic_dev dev;
	struct kbroker_worker *worker;
	unsigned int losses;
	int64_t retry_at;
	int error;
	bool restoring;
};

/**
 * struct kb_work_queues - all queues of the worker
 * @group: the group
 * @jobs: how many jobs the worker holds at most
 * @hold: the retention of each topic is to wait for the group
 * @list: the queues, from the highest priority to the lowest
 * @count: entries of @list
 * @opened_at: when a queue was last opened
 * @ending: the worker takes no more jobs, so it does not wait for a topic
 */
struct kb_work_queues {
	const char *group;
	uint32_t jobs;
	bool hold;
	struct kb_work_queue list[KB_WORK_TOPICS_MAX];
	int count;
	int64_t opened_at;
	bool ending;
};

/* Whether a restore has not finished @topic; @before if the broker does not answer */
bool kb_work_is_restoring(const char *topic, bool before);

/* The functions that return an int return KB_OK, or an exit status after they have reported the error. */
int kb_work_queues_add(struct kb_work_queues *queues, const char *topic);
/* A queue is left closed if its topic is being restored, or if a signal ends the wait for the coordinator. */
int kb_work_queues_open(struct kb_work_queues *queues);
/** kb_work_queues_take() - take a job of the first queue that has one; *@from is its index, or -1 if there is none */
int kb_work_queues_take(struct kb_work_queues *queues, struct kb_delivery *job, int *from);
/* Gives back the jobs that were read but not taken. */
void kb_work_queues_return_ahead(struct kb_work_queues *queues);
/* Closes a queue whose topic or broker is gone. */
void kb_work_queues_lose(struct kb_work_queues *queues, int index);
/* Whether the broker is restarting */
bool kb_work_queues_paused(const struct kb_work_queues *queues);
/* Refuses if a topic is away. */
int kb_work_queues_check(const struct kb_work_queues *queues);
/* With @commit, this first waits until the acknowledgements are on disk. */
int kb_work_queues_close(struct kb_work_queues *queues, bool commit);

#endif /* KBROKER_TOOL_WORK_QUEUES_H */

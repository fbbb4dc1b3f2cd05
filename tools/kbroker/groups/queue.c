// SPDX-License-Identifier: GPL-2.0-only
/* The jobs of share groups, read from the kernel; see queue.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "groups/queue.h"

/* How long a coordinator may take to learn that the last worker has gone, and how often it is asked */
#define LEAVING_MS	5000
#define LEAVING_STEP_MS	20

const struct kb_queue_count kb_queue_counts[] = {
	{ KBROKER_A_QUEUE_WAITING, "waiting", "kbroker_queue_waiting_jobs", "Jobs that wait for a worker." },
	{ KBROKER_A_QUEUE_WORKING, "working", "kbroker_queue_working_jobs", "Jobs that are being worked on." },
	{ KBROKER_A_QUEUE_DELAYED, "delayed", "kbroker_queue_delayed_jobs", "Jobs that pause before a retry." },
	{ KBROKER_A_QUEUE_FAILED, "failed", "kbroker_queue_failed_jobs", "Jobs whose dead letter is not written yet." },
	{ KBROKER_A_QUEUE_ACCEPTED, "accepted", "kbroker_queue_accepted_total", "Jobs that were done." },
	{ KBROKER_A_QUEUE_RETRIES, "retries", "kbroker_queue_retries_total", "Deliveries after a job's first." },
	{ KBROKER_A_QUEUE_DEAD, "dead_letters", "kbroker_queue_dead_letters_total", "Dead letters that were written." },
	{ KBROKER_A_QUEUE_DROPPED, "dropped", "kbroker_queue_dropped_total", "Jobs given up without a dead letter." },
	{ KBROKER_A_QUEUE_REDRIVEN, "redriven", "kbroker_queue_redriven_total", "Finished jobs that were redriven." },
	{ KBROKER_A_QUEUE_LOST, "lost", "kbroker_queue_lost_total", "Unfinished jobs that retention removed." },
	{ 0 }
};

static char *problem_of(const struct kb_group *group, const struct kb_queue *queue, const struct nlattr *dead_error)
{
	if (KB_QUEUE(queue, LEADER_ERROR) > 0)
		return kb_strdup("no leader answers for the partition, so its figures are the stored ones");
	if (KB_QUEUE(queue, STATE_ERROR) == ENOMEM)
		return kb_strdup("the state of its jobs cannot be stored; raise group.memory.max.bytes");
	if (KB_QUEUE(queue, STATE_ERROR) > 0)
		return kb_asprintf("the group's coordinator does not store the state of its jobs: %s",
				   kb_errno_cause((int)KB_QUEUE(queue, STATE_ERROR)));
	if (KB_QUEUE(queue, LOG_ERROR) > 0)
		return kb_asprintf("the next job cannot be read: %s", kb_errno_cause((int)KB_QUEUE(queue, LOG_ERROR)));
	if (dead_error)
		return kb_strdup(kb_attr_text(dead_error));
	if (KB_QUEUE(queue, FAILED) > 0 && !group->members_count)
		return kb_strdup("dead letters are written only while the group has workers; start one");
	/* Busy workers reach the limit, too, and that is no trouble. */
	if (!KB_QUEUE(queue, ROOM) && KB_QUEUE(queue, NEXT_OFFSET) < KB_QUEUE(queue, HIGH_WATERMARK) &&
	    KB_QUEUE(queue, DELAYED) + KB_QUEUE(queue, FAILED) > KB_QUEUE(queue, WORKING))
		return kb_strdup("jobs that have failed fill share.partition.max.record.locks, so new ones wait");
	return NULL;
}

static void take_queue(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_group *group = kb_group_find(arg, kb_attr_text(msg->attrs[KBROKER_A_QUEUE_GROUP]));
	struct kb_queue *queue;
	int64_t lag;
	int type;

	if (!group || !group->share)
		return;
	queue = kb_alloc(sizeof(*queue));
	for (type = KBROKER_A_QUEUE_START_OFFSET; type <= KBROKER_A_QUEUE_MAX; type++)
		queue->figures[type] = msg->attrs[type] ? kb_attr_s64(msg->attrs[type]) : -1;
	if (msg->attrs[KBROKER_A_QUEUE_DEAD_TOPIC])
		queue->dead_topic = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_QUEUE_DEAD_TOPIC]));
	queue->problem = problem_of(group, queue, msg->attrs[KBROKER_A_QUEUE_DEAD_ERROR]);
	lag = KB_QUEUE(queue, WAITING);
	if (lag >= 0)
		lag += KB_QUEUE(queue, WORKING) + KB_QUEUE(queue, DELAYED) + KB_QUEUE(queue, FAILED);
	group->offsets = kb_realloc(group->offsets, (group->count + 1) * sizeof(*group->offsets));
	group->offsets[group->count++] = (struct kb_group_offset){
		.topic = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_QUEUE_TOPIC])),
		.partition = kb_attr_s32(msg->attrs[KBROKER_A_QUEUE_PARTITION]),
		.committed = KB_QUEUE(queue, START_OFFSET), .position = KB_QUEUE(queue, START_OFFSET),
		.start = KB_QUEUE(queue, LOG_START), .end = KB_QUEUE(queue, HIGH_WATERMARK),
		.lag = lag, .lag_bytes = KB_QUEUE(queue, WAITING_BYTES), .lag_ms = KB_QUEUE(queue, OLDEST_MS),
		.held = kb_attr_s64(msg->attrs[KBROKER_A_QUEUE_HELD_RECORDS]),
		.commit_ms = -1, .owner = -1, .away = lag < 0, .queue = queue,
	};
}

static void take_job(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_group *group = kb_group_find(arg, kb_attr_text(msg->attrs[KBROKER_A_JOB_GROUP]));
	const struct nlattr *pid = msg->attrs[KBROKER_A_JOB_PID], *node = msg->attrs[KBROKER_A_JOB_NODE];
	struct kb_job *job;
	size_t i;

	if (!group)
		return;
	group->jobs = kb_realloc(group->jobs, (group->jobs_count + 1) * sizeof(*group->jobs));
	job = &group->jobs[group->jobs_count++];
	*job = (struct kb_job){
		.topic = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_JOB_TOPIC])),
		.partition = kb_attr_s32(msg->attrs[KBROKER_A_JOB_PARTITION]),
		.offset = kb_attr_s64(msg->attrs[KBROKER_A_JOB_OFFSET]),
		.count = kb_attr_u32(msg->attrs[KBROKER_A_JOB_COUNT]),
		.attempt = kb_attr_u32(msg->attrs[KBROKER_A_JOB_DELIVERIES]),
		.name = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_JOB_NAME])),
		.pid = pid ? kb_attr_s32(pid) : -1,
		.node = node ? kb_attr_s32(node) : -1,
	};
	for (i = 0; !pid && !job->member && i < group->shown; i++)
		if (!strcmp(group->members[i].id, job->name))
			job->member = &group->members[i];
}

bool kb_queues_any(const struct kb_groups *groups)
{
	size_t i;

	for (i = 0; i < groups->count; i++)
		if (groups->list[i].share)
			return true;
	return false;
}

/**
 * kb_queues_load() - add the partitions and jobs of share groups
 * @nl: connection
 * @name: the one group, NULL all
 * @groups: with their members
 *
 * Return: 0 or the kernel's negative errno.
 */
int kb_queues_load(struct kb_nl *nl, const char *name, struct kb_groups *groups)
{
	bool working = false;
	struct kb_queue sum;
	size_t i;
	int ret;

	/* An older module has neither share groups nor the commands. */
	if (!kb_queues_any(groups))
		return 0;
	ret = kb_nl_call(nl, kb_group_request(nl, KBROKER_CMD_QUEUE_GET, NLM_F_DUMP, name), take_queue, groups);
	for (i = 0; i < groups->count; i++) {
		struct kb_group *group = &groups->list[i];

		if (!group->share || !group->count)
			continue;
		qsort(group->offsets, group->count, sizeof(*group->offsets), kb_group_compare_offsets);
		kb_queue_sum(group, &sum);
		working |= KB_QUEUE(&sum, WORKING) > 0;
	}
	if (ret || groups->hidden || !working)
		return ret;
	return kb_nl_call(nl, kb_group_request(nl, KBROKER_CMD_JOB_GET, NLM_F_DUMP, name), take_job, groups);
}

void kb_queue_free(struct kb_group *group)
{
	size_t i;

	for (i = 0; group->share && i < group->count; i++) {
		free(group->offsets[i].queue->dead_topic);
		free(group->offsets[i].queue->problem);
		free(group->offsets[i].queue);
	}
	for (i = 0; i < group->jobs_count; i++) {
		free(group->jobs[i].topic);
		free(group->jobs[i].name);
	}
	free(group->jobs);
}

size_t kb_queue_sum(const struct kb_group *group, struct kb_queue *sum)
{
	const struct kb_queue_count *count;
	size_t i, stuck = 0;

	*sum = (struct kb_queue){ 0 };
	for (i = 0; i < group->count; i++) {
		const struct kb_queue *queue = group->offsets[i].queue;

		for (count = kb_queue_counts; count->key; count++)
			if (queue->figures[count->type] > 0)
				sum->figures[count->type] += queue->figures[count->type];
		if (KB_QUEUE(queue, OLDEST_MS) > KB_QUEUE(sum, OLDEST_MS))
			KB_QUEUE(sum, OLDEST_MS) = KB_QUEUE(queue, OLDEST_MS);
		stuck += !!queue->problem;
	}
	return stuck;
}

/* A queue's speed is told from this: its start offset stands still behind one slow job. */
int64_t kb_queue_finished(const struct kb_queue *queue)
{
	return KB_QUEUE(queue, ACCEPTED) + KB_QUEUE(queue, DEAD) + KB_QUEUE(queue, DROPPED);
}

static void take_busy(const struct kb_nl_msg *msg, void *arg)
{
	*(bool *)arg = kb_attr_u8(msg->attrs[KBROKER_A_GROUP_KIND]) == KBROKER_GROUP_KIND_SHARE &&
		       kb_attr_u32(msg->attrs[KBROKER_A_GROUP_MEMBERS]);
}

/**
 * kb_queue_await_empty() - before a change, wait briefly while @name is a share group with members
 * @nl: connection
 * @name: the group
 *
 * A worker's close() does not wait for the coordinator. Errors are left for the change to report.
 */
void kb_queue_await_empty(struct kb_nl *nl, const char *name)
{
	struct nl_msg *msg = kb_group_request(nl, KBROKER_CMD_GROUP_GET, 0, name);
	int64_t end_ms = kb_mono_ms() + LEAVING_MS;
	bool busy = false;

	while (!kb_nl_exchange(nl, msg, take_busy, &busy) && busy && kb_mono_ms() < end_ms && !kb_interrupted())
		kb_poll(NULL, 0, LEAVING_STEP_MS);
	nlmsg_free(msg);
}

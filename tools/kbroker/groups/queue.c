// SPDX-License-Identifier: GPL-2.0-or-later
/* The jobs of share groups, read from the kernel; see queue.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "groups/queue.h"
#include "kernel/device.h"
#include "queue_state.h"

/* How long a coordinator may take to learn that the last worker has gone, and how often it is asked */
#define LEAVING_MS	5000
#define LEAVING_STEP_MS	20

const struct kb_queue_count kb_queue_counts[] = {
	{ KBROKER_A_QUEUE_WAITING, "waiting", "kbroker_queue_waiting_jobs" },
	{ KBROKER_A_QUEUE_WORKING, "working", "kbroker_queue_working_jobs" },
	{ KBROKER_A_QUEUE_DELAYED, "delayed", "kbroker_queue_delayed_jobs" },
	{ KBROKER_A_QUEUE_BLOCKED, "blocked", "kbroker_queue_blocked_jobs" },
	{ KBROKER_A_QUEUE_FAILED, "failed", "kbroker_queue_failed_jobs" },
	{ KBROKER_A_QUEUE_ACCEPTED, "accepted", "kbroker_queue_accepted_total" },
	{ KBROKER_A_QUEUE_RETRIES, "retries", "kbroker_queue_retries_total" },
	{ KBROKER_A_QUEUE_DEAD, "dead_letters", "kbroker_queue_dead_letters_total" },
	{ KBROKER_A_QUEUE_DROPPED, "dropped", "kbroker_queue_dropped_total" },
	{ KBROKER_A_QUEUE_REDRIVEN, "redriven", "kbroker_queue_redriven_total" },
	{ KBROKER_A_QUEUE_LOST, "lost", "kbroker_queue_lost_total" },
	{ 0 }
};

static char *problem_of(const struct kb_group *group, const struct kb_queue *queue,
			const char *dead_error)
{
	char text[KBL_QUEUE_PROBLEM_SIZE];

	if (!*dead_error && KB_QUEUE(queue, FAILED) > 0 && !group->members_count)
		dead_error = "its dead letters may be waiting for a worker; start one";
	if (!kbl_queue_problem(queue->figures, dead_error, text))
		return NULL;
	if (KB_QUEUE(queue, LEADER_ERROR) > 0)
		return kb_asprintf("%s, so its figures are the stored ones", text);
	return kb_strdup(text);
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
	if (KB_QUEUE(queue, BEHIND_MS) < 0)
		KB_QUEUE(queue, BEHIND_MS) = KB_QUEUE(queue, OLDEST_MS);
	if (msg->attrs[KBROKER_A_QUEUE_DEAD_TOPIC])
		queue->dead_topic = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_QUEUE_DEAD_TOPIC]));
	queue->problem = problem_of(group, queue,
				    kb_attr_text(msg->attrs[KBROKER_A_QUEUE_DEAD_ERROR]));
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

	/* Most brokers have no share group, and are spared the requests. */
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
		free(group->offsets[i].queue->busy_key);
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
		if (KB_QUEUE(queue, BEHIND_MS) > KB_QUEUE(sum, BEHIND_MS))
			KB_QUEUE(sum, BEHIND_MS) = KB_QUEUE(queue, BEHIND_MS);
		KB_QUEUE(sum, PAUSED) |= KB_QUEUE(queue, PAUSED) > 0;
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

int kb_queue_load(struct kb_nl *nl, const char *name, struct kb_groups *groups)
{
	int err;

	*groups = (struct kb_groups){ 0 };
	if (!*name || strlen(name) > KBROKER_GROUP_NAME_MAX)
		return kb_usage("the name of a group must have 1 to %d bytes", KBROKER_GROUP_NAME_MAX);
	err = kb_groups_load(nl, name, true, groups);
	if (err)
		return kb_nl_refused(nl, err, kb_group_hint(err), "cannot look up group %s", name);
	if (!groups->list->share)
		return kb_fail(EINVAL, "'kbroker group list' shows queues with the type share",
			       "group %s is a consumer group, and has no jobs", name);
	return KB_OK;
}

int kb_job_name_parse(const char *text, struct kb_job_name *job)
{
	const char *topic = kb_opt_get("topic");
	char partition[11], offset[19], more;
	bool valid;

	job->topic[0] = '\0';
	if (strchr(text, '/'))
		valid = sscanf(text, " %255[^/]/%10[0-9]/%18[0-9] %c", job->topic, partition, offset, &more) == 3;
	else
		valid = sscanf(text, " %10[0-9]:%18[0-9] %c", partition, offset, &more) == 2;
	if (!valid || atoll(partition) >= KBROKER_TOPIC_PARTITIONS_MAX)
		return kb_usage("'%s' is not a job, which is PARTITION:OFFSET like 0:17, or TOPIC/PARTITION/OFFSET",
				text);
	if (topic && *job->topic && strcmp(topic, job->topic))
		return kb_usage("job %s does not belong to topic %s, which --topic names",
				text, topic);
	job->partition = atoi(partition);
	job->offset = atoll(offset);
	return KB_OK;
}

int kb_queue_refuse_topic(const struct kb_group *group, const char *topic)
{
	return kb_fail(ENOENT, "'kbroker group describe' lists its topics", "group %s does not work on %s%s",
		       group->name, topic ? "topic " : "any topic", topic ?: "");
}

static int choose_topic(const struct kb_group *group, const char *text)
{
	struct kb_group_topic topic;
	size_t first, count = 0, i;
	uint8_t *wanted;
	int ret = kb_group_topic_parse(text, &topic);

	for (first = 0; first < group->count && strcmp(group->offsets[first].topic, topic.name); first++)
		;
	while (first + count < group->count && !strcmp(group->offsets[first + count].topic, topic.name))
		count++;
	wanted = kb_alloc(count + 1);
	if (ret == KB_OK)
		ret = count ? kb_parse_partitions("topic", topic.list, (uint32_t)count, wanted) :
			      kb_queue_refuse_topic(group, topic.name);
	for (i = 0; i < count && ret == KB_OK; i++)
		group->offsets[first + i].queue->chosen |= wanted[i];
	free(wanted);
	free(topic.name);
	return ret;
}

int kb_queue_choose(const struct kb_group *group)
{
	const char *text;
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < group->count; i++)
		group->offsets[i].queue->chosen = !kb_opt_has("topic");
	for (i = 0; ret == KB_OK && (text = kb_opt_nth("topic", i)); i++)
		ret = choose_topic(group, text);
	return ret;
}

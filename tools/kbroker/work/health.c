// SPDX-License-Identifier: GPL-2.0-or-later
/* The remarks and warnings of "kbroker work" about its queues; see health.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "groups/queue.h"
#include "kernel/hold.h"
#include "queue_state.h"
#include "work/health.h"

/* Most trouble shows at once, so the pause between two looks begins short, and doubles. */
#define PAUSE_MS_MIN	1000
#define PAUSE_MS_MAX	16000
/* How long the start and the end of the worker wait for a look, and how long --idle does */
#define BRIEF_MS	2000
#define PATIENT_MS	30000

/**
 * struct summary - the partitions of one topic together
 * @partitions: how many the group has
 * @waiting: jobs that wait for a worker
 * @unfinished: a partition has unfinished jobs, or that is not known
 * @drops: dead letters are off
 * @stuck: the first partition that is stuck, or NULL
 * @stuck_count: how many are stuck
 * @stuck_unfinished: as @unfinished, for the partitions that are stuck
 * @withheld: a planned stop keeps waiting jobs from this worker
 * @in_transaction: an open transaction holds the next retry of a partition
 * @available: a partition has a job that a worker could take now
 * @oldest_ms: the age of the oldest unfinished job
 * @behind_ms: the same without the delayed jobs
 * @bytes: the largest size of a partition's waiting jobs
 */
struct summary {
	size_t partitions;
	int64_t waiting;
	bool unfinished;
	bool drops;
	const struct kb_group_offset *stuck;
	size_t stuck_count;
	bool stuck_unfinished;
	bool withheld;
	bool in_transaction;
	bool available;
	int64_t oldest_ms;
	int64_t behind_ms;
	int64_t bytes;
};

static struct summary summarize(const struct kb_look *look, const char *topic)
{
	const struct kb_group *group = kb_group_find(&look->groups, look->name);
	struct summary sum = { 0 };
	size_t i;

	for (i = 0; group && i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (strcmp(at->topic, topic))
			continue;
		sum.partitions++;
		sum.waiting += MAX(KB_QUEUE(at->queue, WAITING), 0);
		sum.unfinished |= !!at->lag;
		sum.withheld |= KB_QUEUE(at->queue, LOG_ERROR) == ESHUTDOWN && KB_QUEUE(at->queue, WAITING);
		sum.available |= KB_QUEUE(at->queue, ROOM) > 0 &&
				 KB_QUEUE(at->queue, LOG_ERROR) != EINPROGRESS &&
				 KB_QUEUE(at->queue, WAITING) > MAX(KB_QUEUE(at->queue, BLOCKED), 0);
		sum.in_transaction |= KB_QUEUE(at->queue, LOG_ERROR) == EINPROGRESS;
		sum.drops |= !at->queue->dead_topic;
		sum.oldest_ms = MAX(sum.oldest_ms, at->lag > 0 ? at->lag_ms : 0);
		sum.behind_ms = MAX(sum.behind_ms, at->lag > 0 ? KB_QUEUE(at->queue, BEHIND_MS) : 0);
		sum.bytes = MAX(sum.bytes, at->lag_bytes);
		if (!at->queue->problem)
			continue;
		sum.stuck = sum.stuck ?: at;
		sum.stuck_count++;
		sum.stuck_unfinished |= !!at->lag;
	}
	return sum;
}

/* Sets *@state to @now, and returns whether that state has just begun. */
static bool begins(bool *state, bool now)
{
	bool before = *state;

	*state = now;
	return now && !before;
}

/* A mistyped name of a group would repeat every job of the topic unnoticed. */
static void tell_new(struct kb_health *health, const char *topic, int64_t waiting)
{
	const char *group = health->queues->group, *jobs = waiting == 1 ? "job is waiting" :
		"jobs are waiting";

	if (health->is_new)
		kb_remark("created group %s; %" PRId64 " %s in topic %s", group, waiting, jobs, topic);
	else
		kb_remark("added topic %s to group %s; %" PRId64 " %s in it", topic, group, waiting, jobs);
	health->is_new = false;
}

static void tell_paused(struct kb_health *health, bool paused)
{
	const char *group = health->queues->group;

	if (health->paused && !paused)
		kb_remark("group %s is no longer paused", group);
	if (begins(&health->paused, paused))
		kb_warn("group %s is paused; its workers get no jobs until 'kbroker group resume %s'", group, group);
}

static void tell_stuck(struct kb_topic_health *told, const char *topic, const struct summary *sum)
{
	const char *problem = sum->stuck ? sum->stuck->queue->problem : NULL;
	char others[48] = "";

	if (sum->stuck_count > 1)
		snprintf(others, sizeof(others), " and %zu more", sum->stuck_count - 1);
	if (problem && (!told->problem || strcmp(told->problem, problem)))
		kb_warn_hint("fix the cause; 'kbroker group describe' shows it for each partition",
			     "the queue is stuck in partition %s/%" PRId32 "%s: %s", topic,
			     sum->stuck->partition, others, problem);
	else if (!problem && told->problem)
		kb_remark("the queue of topic %s is no longer stuck", topic);
	free(told->problem);
	told->problem = problem ? kb_strdup(problem) : NULL;
}

/* The warnings come at half of a limit, which leaves time to act. */
static void tell_retention(struct kb_topic_health *told, const char *topic, const char *group,
			   const struct kb_retention *retention, const struct summary *sum)
{
	int64_t ms = kb_retention_ms(retention, group);
	char has[24], limit[24], *config;

	if (begins(&told->too_old, ms >= 0 && sum->oldest_ms > ms / 2)) {
		config = kb_retention_remedy(retention, group, sum->oldest_ms);
		kb_human_span(sum->oldest_ms, has);
		kb_human_span(ms, limit);
		if (sum->behind_ms < sum->oldest_ms)
			kb_warn("the oldest job of topic %s is delayed and %s old, and retention deletes jobs after %s; keep the jobs with 'kbroker topic alter %s --config %s'%s",
				topic, has, limit, topic, config, kb_retention_shortcut(config));
		else
			kb_warn("the oldest job of topic %s is %s old, and retention deletes jobs after %s; add workers, or keep the jobs with 'kbroker topic alter %s --config %s'%s",
				topic, has, limit, topic, config, kb_retention_shortcut(config));
		if (kb_hold_names(retention->groups, group))
			kb_remark("imported jobs stay longer: a hold is also measured from when they were written");
		free(config);
	}
	if (begins(&told->too_large, retention->bytes >= 0 && sum->bytes > retention->bytes / 2))
		kb_warn("%s of jobs are waiting in a partition of topic %s, and retention deletes jobs beyond %s; "
			"add workers, or raise retention.bytes",
			kb_human_bytes((uint64_t)sum->bytes, has), topic,
			kb_human_bytes((uint64_t)retention->bytes, limit));
}

static void tell_topic(struct kb_health *health, const struct kb_look *look, int index)
{
	const char *topic = look->topics[index], *group = look->name;
	struct kb_topic_health *told = &health->topics[index];
	const struct summary sum = summarize(look, topic);

	told->blocked = look->paused && sum.unfinished ? "is paused" : sum.stuck_unfinished ? "is stuck" :
			sum.withheld ? "is waiting for a broker that is stopping" :
			sum.in_transaction ? "is waiting for an open transaction" : NULL;
	told->available = sum.available;
	if (!sum.partitions)
		return;
	if (told->is_new)
		tell_new(health, topic, sum.waiting);
	told->is_new = false;
	if (begins(&told->drops, sum.drops))
		kb_warn("group %s drops the failed jobs of topic %s; 'kbroker group alter %s --config errors.deadletterqueue.enable=true' keeps them as dead letters",
			group, topic, group);
	tell_paused(health, look->paused);
	tell_stuck(told, topic, &sum);
	tell_retention(told, topic, group, &look->retention[index], &sum);
}

/*
 * Waits for the thread that queries the state of the group and its topics, if one runs, and warns
 * of the problems that it found. Returns false if the thread still runs after @timeout_ms.
 */
static bool finish(struct kb_health *health, int timeout_ms)
{
	struct kb_look *look = health->look;
	int i;

	if (!look)
		return true;
	if (!kb_look_wait(look, timeout_ms))
		return false;
	health->blind = look->blind;
	health->err = look->blind ? 0 : look->err;
	for (i = 0; i < look->count; i++)
		health->topics[i].available = false;
	for (i = 0; !look->err && i < look->count; i++)
		tell_topic(health, look, i);
	kb_look_free(look);
	health->look = NULL;
	return true;
}

static void start(struct kb_health *health)
{
	health->look = kb_look_start(health->queues);
	health->err = health->look ? 0 : -errno;
	health->look_at = kb_mono_ms() + health->pause_ms;
	health->pause_ms = MIN(2 * health->pause_ms, PAUSE_MS_MAX);
}

/* A look that is in progress may be old, so another one follows. Returns false if that has not ended in time. */
static bool look_now(struct kb_health *health, int timeout_ms)
{
	if (!finish(health, timeout_ms))
		return false;
	start(health);
	return finish(health, timeout_ms);
}

void kb_health_init(struct kb_health *health, const struct kb_work_queues *queues)
{
	struct kb_look *look = kb_look_start(queues);
	int i;

	*health = (struct kb_health){ .queues = queues, .pause_ms = PAUSE_MS_MIN };
	if (!look || !kb_look_wait(look, BRIEF_MS)) {
		/* The look may now see the group that this worker creates, so it counts as an ordinary one. */
		health->look = look;
		return;
	}
	health->is_new = !look->blind && look->err == -ENOENT;
	for (i = 0; i < queues->count; i++)
		health->topics[i].is_new = look->err ? health->is_new : !summarize(look, look->topics[i]).partitions;
	kb_look_free(look);
}

/* While the broker is away, a request could load or hold the module that "kbroker upgrade" is replacing. */
static bool may_look(const struct kb_health *health)
{
	int i;

	for (i = 0; i < health->queues->count; i++)
		if (health->queues->list[i].worker)
			return true;
	return false;
}

void kb_health_look(struct kb_health *health)
{
	int i;

	/* It is the restore that gives the group such a topic. */
	for (i = 0; i < health->queues->count; i++)
		if (health->queues->list[i].restoring)
			health->topics[i].is_new = false;
	if (may_look(health))
		look_now(health, BRIEF_MS);
}

int64_t kb_health_tend(struct kb_health *health)
{
	if (!finish(health, 0) || !may_look(health))
		return INT64_MAX;
	if (kb_mono_ms() >= health->look_at)
		start(health);
	return health->look ? INT64_MAX : health->look_at;
}

int kb_health_fd(const struct kb_health *health)
{
	return health->look ? health->look->done : -1;
}

/* A device tells less than netlink, but enough for --idle. Returns 0 or a negative errno. */
static int ask_device(struct kb_topic_health *told, const struct kb_work_queue *queue)
{
	struct kbl_queue_state state;
	int err = kbl_queue_look(kbroker_worker_fd(queue->worker), &state);

	if (err)
		return err;
	told->blocked = NULL;
	told->available = state.available || state.withheld;
	if (state.unfinished && state.flags & KBROKER_QUEUE_PAUSED) {
		told->blocked = "is paused";
	} else if (state.unfinished && state.partition >= 0) {
		told->blocked = "is stuck";
		kb_warn("the queue is stuck in partition %s/%" PRId32 ": %s", queue->dev.topic,
			state.partition, state.problem);
	} else if (state.in_transaction) {
		told->blocked = "is waiting for an open transaction";
	}
	return 0;
}

void kb_health_look_idle(struct kb_health *health)
{
	const struct kb_work_queues *queues = health->queues;

	if (!look_now(health, PATIENT_MS))
		health->err = -ETIMEDOUT;
	for (int i = 0; health->blind && !health->err && i < queues->count; i++)
		if (queues->list[i].worker)
			health->err = ask_device(&health->topics[i], &queues->list[i]);
}

int kb_health_check_idle(const struct kb_health *health, const char **available)
{
	const struct kb_work_queues *queues = health->queues;
	int i;

	if (health->err)
		return kb_fail_errno(-health->err, "cannot tell whether group %s has jobs left", queues->group);
	for (i = 0; i < queues->count; i++)
		if (health->topics[i].blocked)
			return kb_fail(EAGAIN, "'kbroker group describe' shows the jobs that are left",
				       "group %s %s, and has not finished the jobs of topic %s", queues->group,
				       health->topics[i].blocked, queues->list[i].dev.topic);
	for (i = 0; i < queues->count; i++)
		if (health->topics[i].available)
			*available = queues->list[i].dev.topic;
	return KB_OK;
}

void kb_health_release(struct kb_health *health)
{
	int i;

	/* A thread that still waits for its answer ends with the process. */
	if (health->look && kb_look_wait(health->look, BRIEF_MS))
		kb_look_free(health->look);
	for (i = 0; i < KB_WORK_TOPICS_MAX; i++)
		free(health->topics[i].problem);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Opening the queues of "kbroker work", and taking their jobs; see queues.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "groups/hold.h"
#include "kbroker.h"
#include "kernel/objects.h"
#include "lib/comeback.h"
#include "transfer/catalog.h"
#include "work/queues.h"

int kb_work_queues_add(struct kb_work_queues *queues, const char *topic)
{
	int i;

	for (i = 0; i < queues->count; i++)
		if (!strcmp(queues->list[i].dev.topic, topic))
			return kb_usage("topic %s is named twice", topic);
	if (queues->count == KB_WORK_TOPICS_MAX)
		return kb_usage("a worker can have at most %d topics", KB_WORK_TOPICS_MAX);
	return kb_topic_dev_find(topic, &queues->list[queues->count++].dev);
}

bool kb_work_is_restoring(const char *topic, bool before)
{
	bool restoring = before;
	struct kb_nl nl;
	char *source;

	if (kb_nl_connect(&nl))
		return before;
	if (!kb_config_ask(&nl, topic, KB_CONFIG_MIRROR, &source))
		restoring = source && !strncmp(source, KB_RESTORE_SOURCE, strlen(KB_RESTORE_SOURCE));
	free(source);
	kb_nl_close(&nl);
	return restoring;
}

/*
 * An open before the end of a restore would begin with the jobs that were finished. The broker is asked only about a
 * topic that is there, since a request could load the module, and a restore could create the topic after the answer.
 */
static int check_topic(struct kb_work_queue *queue, const char *root)
{
	char *path = kb_asprintf("%s/%s", root, queue->dev.topic);
	int err = access(path, F_OK) ? errno : 0;
	bool told = queue->restoring;

	free(path);
	queue->restoring = !err && kb_work_is_restoring(queue->dev.topic, told);
	if (queue->restoring && !told)
		kb_warn_hint("if 'kbroker restore' was interrupted, run it again",
			     "waiting for topic %s: its restore is unfinished", queue->dev.topic);
	return queue->restoring ? EAGAIN : err;
}

/* 0 or an errno */
static int open_queue(struct kb_work_queues *queues, struct kb_work_queue *queue)
{
	struct kbroker_worker_config config = KBROKER_WORKER_CONFIG_INIT;
	char *root = kb_device_root();
	int err;

	config.mount = root;
	config.jobs = queues->jobs;
	err = check_topic(queue, root) ?:
	      -kbroker_worker_open(&queue->worker, queue->dev.topic, queues->group, &config);
	free(root);
	if (!err)
		queues->opened_at = kb_mono_ms();
	return err;
}

int kb_work_queues_open(struct kb_work_queues *queues)
{
	int i, err = 0;

	for (i = 0; i < queues->count && err != EINTR; i++) {
		err = open_queue(queues, &queues->list[i]);
		if (err && err != EINTR && !queues->list[i].restoring)
			return kb_queue_refused(&queues->list[i].dev, queues->group, err);
	}
	return KB_OK;
}

void kb_work_queues_lose(struct kb_work_queues *queues, int index)
{
	struct kb_work_queue *queue = &queues->list[index];

	kbroker_worker_close(queue->worker);
	queue->worker = NULL;
	queue->losses++;
	queue->error = 0;
	queue->retry_at = kb_mono_ms() + KBL_COMEBACK_MS;
	if (!queues->ending)
		kb_warn("waiting for topic %s: its broker has stopped, or it was deleted", queue->dev.topic);
}

/* No refusal is final: a broker that starts may not know its cluster's level or ACLs yet. */
static void reopen_queue(struct kb_work_queues *queues, struct kb_work_queue *queue)
{
	int err = open_queue(queues, queue);

	if (!err) {
		kb_remark("topic %s is back", queue->dev.topic);
		/* A topic that was created again has no hold. Its jobs run even if that fails. */
		if (queues->hold)
			kb_hold_add(queue->dev.topic, queues->group);
		return;
	}
	queue->retry_at = kb_mono_ms() + KBL_COMEBACK_MS;
	if (queue->restoring || err == ENOENT || err == ENODEV || err == ENXIO || err == EINTR || err == queue->error)
		return;
	kb_queue_refused(&queue->dev, queues->group, err);
	queue->error = err;
}

int kb_work_queues_take(struct kb_work_queues *queues, struct kb_delivery *job, int *from)
{
	int i, ret = 0;

	*from = -1;
	for (i = 0; i < queues->count && ret != -EINTR; i++) {
		struct kb_work_queue *queue = &queues->list[i];

		if (!queue->worker && kb_mono_ms() >= queue->retry_at)
			reopen_queue(queues, queue);
		ret = queue->worker ? kbroker_worker_take(queue->worker, &job->message, 0) : 0;
		if (ret > 0) {
			job->topic = queue->dev.topic;
			job->group = queues->group;
			job->attempt = ret;
			*from = i;
			break;
		}
		if (ret == -ENODEV)
			kb_work_queues_lose(queues, i);
		else if (ret && ret != -EINTR)
			return kb_fail_errno(-ret, "cannot take a job of topic %s", queue->dev.topic);
	}
	return KB_OK;
}

void kb_work_queues_return_ahead(struct kb_work_queues *queues)
{
	int i;

	for (i = 0; i < queues->count; i++)
		if (queues->list[i].worker)
			kbroker_worker_return_ahead(queues->list[i].worker);
}

static bool is_paused(const struct kb_work_queue *queue)
{
	return queue->worker && kbl_device_paused(kbroker_worker_fd(queue->worker));
}

bool kb_work_queues_paused(const struct kb_work_queues *queues)
{
	int i;

	for (i = 0; i < queues->count; i++)
		if (is_paused(&queues->list[i]))
			return true;
	return false;
}

int kb_work_queues_check(const struct kb_work_queues *queues)
{
	int i;

	for (i = 0; i < queues->count; i++) {
		if (queues->list[i].restoring)
			return kb_fail(EAGAIN, "if 'kbroker restore' has exited, run it again",
				       "the restore of topic %s is unfinished", queues->list[i].dev.topic);
		if (!queues->list[i].worker)
			return kb_topic_ended(&queues->list[i].dev);
	}
	return KB_OK;
}

static int commit_queue(struct kb_work_queue *queue)
{
	int err = is_paused(queue) ? 0 : kbroker_worker_commit(queue->worker);

	/* A broker that stops writes the acknowledgements itself. */
	if (!err || err == -ENODEV)
		return KB_OK;
	kb_warn("the last jobs may be delivered again: %s",
		err == -ESTALE ? "a partition has changed its leader" : kb_errno_cause(err));
	return err == -ESTALE || err == -EINTR ? KB_OK : KB_REFUSED;
}

int kb_work_queues_close(struct kb_work_queues *queues, bool commit)
{
	int i, status = KB_OK;

	for (i = 0; i < queues->count; i++) {
		struct kb_work_queue *queue = &queues->list[i];

		if (commit && queue->worker && commit_queue(queue))
			status = KB_REFUSED;
		kbroker_worker_close(queue->worker);
		kb_topic_dev_release(&queue->dev);
	}
	return status;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Changes ranges of jobs; see job_change.h. */
#include <errno.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include <kbroker/kbroker.h>

#include "groups/job_change.h"
#include "kbroker.h"
#include "kernel/device.h"

#define AGAIN_MS	20

void kb_job_change_add(struct kb_job_change *change, int32_t partition, int64_t first, int64_t last)
{
	/* The array doubles whenever its length is a power of two. */
	if (!(change->count & (change->count - 1)))
		change->ranges = kb_realloc(change->ranges, (2 * change->count + 1) * sizeof(*change->ranges));
	change->ranges[change->count++] = (struct kb_job_range){ partition, first, last, -EALREADY };
}

static int postpone(struct kbroker_worker *worker, const struct kb_job_range *range)
{
	int64_t delay_ms = MIN(MAX(range->due_ms - kb_now_ms(), 1), KBROKER_ACK_DELAY_MS_MAX);
	const struct kbroker_answer answer = {
		.ack = { range->first, range->partition, KBROKER_ACK_REVOKE, (uint32_t)delay_ms },
		.last = range->last,
	};

	return ioctl(kbroker_worker_fd(worker), KBROKER_IOC_ANSWER, &answer) ? -errno : 0;
}

static int change_range(struct kbroker_worker *worker, const struct kb_job_change *change, struct kb_job_range *range)
{
	int64_t give_up = kb_mono_ms() + change->timeout_ms;
	int err;

	for (;;) {
		err = range->due_ms ? postpone(worker, range) :
		      kbroker_worker_change(worker, range->partition, range->first, range->last,
					    change->type);
		if (err != -EAGAIN || kb_mono_ms() >= give_up)
			break;
		if (kb_poll(NULL, 0, AGAIN_MS))
			return -EINTR;
	}
	if (err && err != -EALREADY && err != -ERANGE && err != -ENOBUFS)
		return err;
	/* A repeated change finds nothing to do if the first one was stored after all. */
	if (err != -EALREADY)
		range->err = err;
	return 0;
}

static int change_all(struct kbroker_worker *worker, struct kb_job_change *change)
{
	int err = 0;
	size_t i;

	for (i = 0; i < change->count && !err; i++)
		err = kb_interrupted() ? -EINTR : change_range(worker, change, &change->ranges[i]);
	return err ?: kbroker_worker_commit(worker);
}

int kb_job_change_run(struct kb_job_change *change)
{
	struct kbroker_worker_config config = KBROKER_WORKER_CONFIG_INIT;
	struct kbroker_worker *worker = NULL;
	char *root = kb_device_root();
	int64_t give_up;
	int err;

	config.mount = root;
	err = kbroker_worker_open(&worker, change->topic, change->group, &config) ?: change_all(worker, change);
	/* A new leader may lack the changes. */
	for (give_up = kb_mono_ms() + change->timeout_ms; err == -ESTALE && kb_mono_ms() < give_up;)
		err = change_all(worker, change);
	kbroker_worker_close(worker);
	free(root);
	return err;
}

const char *kb_job_change_cause(int err)
{
	switch (-err) {
	case EACCES:
		return "only root and the broker's owner may change jobs that they can read; writers can cancel one";
	case EAGAIN:
	case ESTALE:
		return "a partition has no leader that is ready";
	case EINTR:
		return "interrupted";
	case EINVAL:
		return "the group has no device, because its name has a '/'";
	case ENOBUFS:
		return "more jobs would have to wait than share.partition.max.waiting allows";
	case ENOENT:
		return "the topic is gone, or the broker's devices are not mounted";
	case ETIMEDOUT:
		return "the group's coordinator has not confirmed the change";
	default:
		return kb_errno_cause(-err);
	}
}

const char *kb_job_change_hint(int err)
{
	switch (-err) {
	case EAGAIN:
	case ESTALE:
	case ETIMEDOUT:
		return "'kbroker group describe' says why; then run the command again";
	case ENOBUFS:
		return "run the command again when the workers have come closer to the job";
	default:
		return kb_errno_hint(-err);
	}
}

// SPDX-License-Identifier: LGPL-2.1-or-later
/* Cancelling one job, for a program that is no worker: J20 of the ABI. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <kbroker/worker.h>

#include "lib.h"

/* How long a partition may be without a leader that is ready, and how often it is tried */
#define KBL_CANCEL_MS		30000
#define KBL_CANCEL_STEP_MS	20

/* *@changed becomes true once an attempt has cancelled the job, even if that may be lost. */
static int kbl_cancel_try(int fd, const struct kbroker_answer *answer, bool *changed)
{
	if (!ioctl(fd, KBROKER_IOC_ANSWER, answer))
		*changed = true;
	else if (errno != EALREADY)
		return -errno;
	if (!*changed)
		return -EALREADY;
	/* After a signal, the caller's next attempt would take the job for one that has run. */
	if (TEMP_FAILURE_RETRY(fsync(fd)))
		return errno == ESTALE ? -EAGAIN : -errno;
	return 0;
}

int kbroker_job_cancel(const char *mount, const char *topic, const char *group, int32_t partition,
		       int64_t offset)
{
	const struct kbroker_answer answer = { { offset, partition, KBROKER_ACK_CANCEL }, offset };
	char node[KBL_QUEUE_NODE_MAX];
	bool changed = false;
	int fd, err;
	s64 end;

	if (partition < 0 || offset < 0 || !kbl_queue_node(node, group))
		return -EINVAL;
	fd = kbl_node_open(mount, topic, node, O_RDONLY | O_EXCL, KBROKER_FORMAT_RECORD);
	if (fd < 0)
		return fd;
	end = kbl_monotonic_ms() + KBL_CANCEL_MS;
	do {
		err = kbl_cancel_try(fd, &answer, &changed);
		if (err == -EAGAIN && poll(NULL, 0, KBL_CANCEL_STEP_MS) && !changed)
			err = -EINTR;
	} while (err == -EAGAIN && kbl_monotonic_ms() < end);
	close(fd);
	return err == -EAGAIN ? -ETIMEDOUT : err;
}

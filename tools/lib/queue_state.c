// SPDX-License-Identifier: LGPL-2.1-or-later
/* Interprets the figures of a queue; see queue_state.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include <linux/kbroker_netlink.h>

#include <kbroker/kbroker.h>

#include "lib.h"
#include "queue_state.h"

#define FIGURE(name) (figures[KBROKER_A_QUEUE_##name])

/* Name the limit that keeps the group from new jobs. Busy workers reach limits without trouble. */
static const char *limit_of(const int64_t *figures)
{
	if (FIGURE(WAITING_ROOM))
		return NULL;
	if (FIGURE(BLOCKED) > FIGURE(DELAYED))
		return "jobs that wait for their keys have reached share.partition.max.waiting";
	return FIGURE(DELAYED) > 0 ? "delayed jobs have reached share.partition.max.waiting" : NULL;
}

bool kbl_queue_problem(const int64_t *figures, const char *dead_error,
		       char text[KBL_QUEUE_PROBLEM_SIZE])
{
	int state_error = (int)FIGURE(STATE_ERROR), log_error = (int)FIGURE(LOG_ERROR);
	const char *what = dead_error, *more = "";

	if (FIGURE(LEADER_ERROR) > 0) {
		what = "no leader answers for the partition";
	} else if (state_error == ENOMEM) {
		what = "there is no memory for more of its jobs; raise group.memory.max.bytes";
	} else if (state_error > 0) {
		what = "the group's coordinator does not store the state of its jobs: ";
		more = kbroker_strerror(state_error);
	} else if (log_error > 0 && log_error != ESHUTDOWN && log_error != EINPROGRESS) {
		what = "the next job cannot be read: ";
		more = kbroker_strerror(log_error);
	} else if (!*what && FIGURE(NEXT_OFFSET) < FIGURE(HIGH_WATERMARK) && limit_of(figures)) {
		what = limit_of(figures);
		more = ", so new ones wait";
	}
	snprintf(text, KBL_QUEUE_PROBLEM_SIZE, "%s%s", what, more);
	return *text;
}

static int ask(int fd, int32_t partition, struct kbroker_queue *queue)
{
	*queue = (struct kbroker_queue){ .partition = partition };
	return ioctl(fd, KBROKER_IOC_GET_QUEUE, queue) ? -errno : 0;
}

int kbl_queue_flags(int fd)
{
	struct kbroker_queue queue;

	return ask(fd, -1, &queue) ?: (int)queue.flags;
}

static const char *why_withheld(const int64_t *figures)
{
	if (!FIGURE(WAITING))
		return NULL;
	if (FIGURE(LOG_ERROR) == ESHUTDOWN)
		return "a broker is stopping, or a partition is getting another leader";
	return FIGURE(NEXT_OFFSET) < 0 ? "a leader has not loaded its jobs yet" : NULL;
}

static void add_partition(struct kbl_queue_state *state, const struct kbroker_queue *queue)
{
	int64_t figures[KBROKER_QUEUE_FIGURES];
	char problem[KBL_QUEUE_PROBLEM_SIZE];
	const char *withheld;

	memcpy(figures, queue->figures, sizeof(figures));
	withheld = why_withheld(figures);
	state->flags = queue->flags;
	state->in_transaction |= FIGURE(LOG_ERROR) == EINPROGRESS;
	state->unfinished |= FIGURE(WAITING) || FIGURE(WORKING) || FIGURE(DELAYED) ||
			     FIGURE(FAILED);
	if (kbl_queue_problem(figures, queue->dead_error, problem)) {
		state->partition = queue->partition;
		memcpy(state->problem, problem, sizeof(problem));
	} else if (withheld) {
		state->withheld = true;
		snprintf(state->problem, sizeof(state->problem), "%s", withheld);
	} else if (FIGURE(LOG_ERROR) <= 0 && FIGURE(PAUSED) <= 0 && FIGURE(ROOM) > 0) {
		state->available |= FIGURE(WAITING) > 0 && FIGURE(WAITING) > FIGURE(BLOCKED);
	}
}

int kbl_queue_look(int fd, struct kbl_queue_state *state)
{
	struct kbroker_queue queue;
	struct kbroker_info info;
	int err = kbl_device_info(fd, &info);
	uint32_t i;

	*state = (struct kbl_queue_state){ .partition = -1 };
	/* Each question to a dead leader takes seconds, so the first problem ends the look. */
	for (i = 0; !err && i < info.partitions && state->partition < 0; i++) {
		err = ask(fd, (int32_t)i, &queue);
		if (!err)
			add_partition(state, &queue);
	}
	return err;
}

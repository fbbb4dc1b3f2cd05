/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Whether a queue delivers its jobs, and if not, why. */
#ifndef _KB_LIB_QUEUE_STATE_H
#define _KB_LIB_QUEUE_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include <linux/kbroker.h>

#define KBL_QUEUE_PROBLEM_SIZE	KBROKER_QUEUE_ERROR_SIZE

/**
 * struct kbl_queue_state - all partitions of a queue together
 * @flags: KBROKER_QUEUE_*
 * @unfinished: there are unfinished jobs, or that is not known
 * @available: a worker could take a job now
 * @withheld: jobs may be kept from the workers for a short time, as while a leader changes
 * @in_transaction: an open transaction holds the next retry of a partition
 * @partition: the first partition that is stuck, or -1; later ones were not looked at
 * @problem: why that partition is stuck, or else why jobs are withheld, or ""
 */
struct kbl_queue_state {
	unsigned int flags;
	bool unfinished;
	bool available;
	bool withheld;
	bool in_transaction;
	int32_t partition;
	char problem[KBL_QUEUE_PROBLEM_SIZE];
};

/**
 * kbl_queue_problem() - return true if a partition is stuck, and explain that in @text
 * @figures: the partition's figures, by KBROKER_A_QUEUE_*
 * @dead_error: why its dead letters are not written, or ""
 */
bool kbl_queue_problem(const int64_t *figures, const char *dead_error,
		       char text[KBL_QUEUE_PROBLEM_SIZE]);
/** kbl_queue_flags() - KBROKER_QUEUE_* of the worker @fd, or a negative errno; never waits */
int kbl_queue_flags(int fd);
/** kbl_queue_look() - ask the leaders; 0 or a negative errno */
int kbl_queue_look(int fd, struct kbl_queue_state *state);

#endif /* _KB_LIB_QUEUE_STATE_H */

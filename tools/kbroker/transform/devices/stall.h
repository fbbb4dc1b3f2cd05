/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Explaining the long waits of a transform. The main thread announces each wait, and may then block
 * in a device. Another thread finds the partition and the cause, and warns once.
 */
#ifndef KBROKER_TOOL_TRANSFORM_DEVICES_STALL_H
#define KBROKER_TOOL_TRANSFORM_DEVICES_STALL_H

#include "transform/options.h"

/**
 * enum kb_wait - the kinds of waits
 * @KB_WAIT_NONE: nothing, or something that has its own messages
 * @KB_WAIT_READ: the first record of a batch
 * @KB_WAIT_WRITE: the acknowledgment of records
 * @KB_WAIT_TRANSACTION: the begin, the commit or the abort of a transaction
 */
enum kb_wait {
	KB_WAIT_NONE,
	KB_WAIT_READ,
	KB_WAIT_WRITE,
	KB_WAIT_TRANSACTION,
};

/* Starts the thread. @dir has the devices of the input. The transform also works if this fails. */
void kb_stall_start(const struct kb_transform_options *options, const char *dir);
void kb_stall_stop(void);
/* Ends the current wait, and begins another one. @topic is the one that is written, or NULL. */
void kb_stall_enter(enum kb_wait wait, const char *topic);
/* Notes that the current write includes @partition. */
void kb_stall_sent(int32_t partition);
/* Notes a commit, after which the same cause is told again. */
void kb_stall_committed(void);

#endif /* KBROKER_TOOL_TRANSFORM_DEVICES_STALL_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writing batches to a partition of a mirror, at the offsets that they name (M1 to M9 of the device
 * ABI). Mirrors and restores use it, at any node of a cluster.
 *
 * A writer keeps no state of its own: the end of the log says where it resumes. After any error it calls
 * kb_sink_resume() and continues at the offset that this returns, so no record is lost or repeated.
 *
 * Nothing here prints. A sink belongs to one thread.
 */
#ifndef KBROKER_TOOL_SINK_H
#define KBROKER_TOOL_SINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kernel/device.h"

/* The longest gap of offsets that kb_sink_skip() covers. Every 2^31 offsets need a segment. */
#define KB_SINK_SKIP_MAX	(INT64_C(1) << 44)

/**
 * struct kb_sink - a partition of a mirror, open for writing
 * @fd: its device; -1 while closed
 * @start: its log start at the last kb_sink_resume()
 * @end: the offset at which the next batch must begin
 */
struct kb_sink {
	int fd;
	int64_t start;
	int64_t end;
};

/**
 * kb_sink_open() - open a partition, and find its end as kb_sink_resume() does
 *
 * Return: 0; -EPERM without CAP_NET_ADMIN; errors of open(2).
 */
int kb_sink_open(struct kb_sink *sink, const struct kb_topic_dev *dev, int32_t partition);
void kb_sink_close(struct kb_sink *sink);

/**
 * kb_sink_resume() - set @sink->end to the high watermark
 *
 * The leader's log can be longer for a moment. The next write then fails with -ERANGE: pause, and resume again.
 * Return: 0 or -errno.
 */
int kb_sink_resume(struct kb_sink *sink);

/**
 * kb_sink_write() - append whole batches, without waiting until they are committed
 * @batches: each begins where the one before it ends, the first at @sink->end; see mirror_batch.h
 *
 * Return: 0; -ERANGE the log does not end there; -EROFS the topic is no mirror (it was promoted);
 * -EBADMSG a batch is invalid; other errors of write(2), also those of earlier writes.
 */
int kb_sink_write(struct kb_sink *sink, const void *batches, size_t len);

/** kb_sink_skip() - cover the offsets up to @to with empty batches; -EOVERFLOW, or as kb_sink_write() */
int kb_sink_skip(struct kb_sink *sink, int64_t to);

/** kb_sink_sync() - wait until everything below @sink->end is committed and on disk; 0 or as kb_sink_write() */
int kb_sink_sync(struct kb_sink *sink);

/** kb_sink_may_retry() - is @err temporary, as during a leader change? If so, pause and resume */
bool kb_sink_may_retry(int err);

#endif /* KBROKER_TOOL_SINK_H */

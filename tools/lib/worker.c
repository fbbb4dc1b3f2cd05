// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * A worker of a queue: J1 to J20 of the ABI. Its acknowledgements are explicit, so that neither a
 * read nor a commit accepts a job that was only read ahead.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include <linux/kbroker_netlink.h>

#include "lib.h"
#include "records.h"
#include "worker.h"

#define KBL_WORKER_BUF	65536

/**
 * struct kbroker_worker - see <kbroker/worker.h>
 * @fd: the open device
 * @buf: the jobs of the last read
 * @len: their bytes
 * @at: position of the first one that the caller has not taken
 * @headers: the headers of the last job, as messages have them
 */
struct kbroker_worker {
	int fd;
	struct kbl_buffer buf;
	size_t len;
	size_t at;
	struct kbl_buffer headers;
};

static int kbl_worker_configure(struct kbroker_worker *w, const struct kbroker_worker_config *config)
{
	struct kbroker_worker_mode mode = { .jobs = config->jobs, .flags = KBROKER_WORKER_EXPLICIT };
	__u64 ms = config->lock_ms;

	if (ioctl(w->fd, KBROKER_IOC_SET_WORKER, &mode) || ioctl(w->fd, KBROKER_IOC_SET_MAX_POLL, &ms))
		return -errno;
	return kbl_buffer_reserve(&w->buf, KBL_WORKER_BUF);
}

int kbroker_worker_open(struct kbroker_worker **worker, const char *topic, const char *group,
			const struct kbroker_worker_config *config)
{
	static const struct kbroker_worker_config defaults = KBROKER_WORKER_CONFIG_INIT;
	char node[KBROKER_GROUP_NAME_MAX + sizeof("+")];
	struct kbroker_worker *w;
	int err;

	if (!config)
		config = &defaults;
	if (config->size != sizeof(*config) || !*group || strchr(group, '/') ||
	    snprintf(node, sizeof(node), "+%s", group) >= (int)sizeof(node))
		return -EINVAL;
	w = calloc(1, sizeof(*w));
	if (!w)
		return -ENOMEM;
	w->fd = kbl_node_open(config->mount, topic, node, O_RDONLY, KBROKER_FORMAT_RECORD);
	err = w->fd < 0 ? w->fd : kbl_worker_configure(w, config);
	if (err)
		kbroker_worker_close(w);
	else
		*worker = w;
	return err;
}

/* The first job that was read ahead, or NULL */
static const struct kbroker_record *kbl_worker_ahead(const struct kbroker_worker *w)
{
	const struct kbroker_record *rec;

	if (w->at + sizeof(*rec) > w->len)
		return NULL;
	rec = (const void *)(w->buf.bytes + w->at);
	return rec->size >= sizeof(*rec) && rec->size <= w->len - w->at ? rec : NULL;
}

void kbl_worker_return_ahead(struct kbroker_worker *w)
{
	const struct kbroker_record *rec;

	while ((rec = kbl_worker_ahead(w))) {
		struct kbroker_message job = { .partition = rec->partition, .offset = rec->offset };

		/* After an error the worker does not hold it either. */
		kbroker_worker_ack(w, &job, KBROKER_ACK_RETURN, 0);
		w->at += roundup(rec->size, KBROKER_JOB_ALIGN);
	}
}

void kbroker_worker_close(struct kbroker_worker *w)
{
	if (!w)
		return;
	kbl_worker_return_ahead(w);
	if (w->fd >= 0)
		close(w->fd);
	free(w->buf.bytes);
	free(w->headers.bytes);
	free(w);
}

/* 0 if there are jobs in the buffer, or a negative errno */
static int kbl_worker_read(struct kbroker_worker *w)
{
	ssize_t len;
	int err;

	while ((len = read(w->fd, w->buf.bytes, w->buf.size)) < 0) {
		err = errno == EMSGSIZE ? kbl_buffer_fit_next(&w->buf, w->fd) : -errno;
		if (err)
			return err;
	}
	w->at = 0;
	w->len = len;
	return len ? 0 : -ENODEV;
}

/* The same, with patience; -EAGAIN once the time is over */
static int kbl_worker_wait(struct kbroker_worker *w, int timeout_ms)
{
	s64 end = timeout_ms > 0 ? kbl_monotonic_ms() + timeout_ms : 0;
	struct pollfd poll_fd = { .fd = w->fd, .events = POLLIN };
	int err;

	while ((err = kbl_worker_read(w)) == -EAGAIN && timeout_ms) {
		s64 left = timeout_ms > 0 ? end - kbl_monotonic_ms() : -1;

		if (timeout_ms > 0 && left <= 0)
			break;
		if (poll(&poll_fd, 1, (int)left) < 0)
			return -errno;
	}
	return err;
}

int kbroker_worker_take(struct kbroker_worker *w, struct kbroker_message *job, int timeout_ms)
{
	int err = w->at < w->len ? 0 : kbl_worker_wait(w, timeout_ms);
	const struct kbroker_record *rec;

	if (err)
		return err == -EAGAIN ? 0 : err;
	rec = kbl_worker_ahead(w);
	err = rec ? kbl_record_decode((const u8 *)rec, rec->size, &w->headers, job) : -EIO;
	if (err)
		return err;
	w->at += roundup(rec->size, KBROKER_JOB_ALIGN);
	return KBROKER_RECORD_ATTEMPT(rec->flags);
}

/* A module without KBROKER_IOC_ANSWER has neither reasons nor the types after KBROKER_ACK_REDRIVE. */
static int kbl_worker_send(struct kbroker_worker *w, const struct kbroker_answer *answer)
{
	bool new_type = answer->ack.type >= KBROKER_ACK_LATER && answer->ack.type <= KBROKER_ACK_REVOKE;

	if (new_type || answer->reason_len) {
		if (!TEMP_FAILURE_RETRY(ioctl(w->fd, KBROKER_IOC_ANSWER, answer)))
			return 0;
		if (errno != ENOTTY)
			return -errno;
		if (new_type)
			return -EOPNOTSUPP;
	}
	return TEMP_FAILURE_RETRY(ioctl(w->fd, KBROKER_IOC_ACK, &answer->ack)) ? -errno : 0;
}

static bool kbl_worker_takes_range(enum kbroker_ack_type type)
{
	return type == KBROKER_ACK_CANCEL || type == KBROKER_ACK_SKIP || type == KBROKER_ACK_REVOKE;
}

int kbroker_worker_answer(struct kbroker_worker *w, const struct kbroker_message *job, enum kbroker_ack_type type,
			  uint32_t delay_ms, const char *reason)
{
	const struct kbroker_answer answer = {
		.ack = { job->offset, job->partition, type, delay_ms },
		.last = kbl_worker_takes_range(type) ? job->offset : 0,
		.reason = (uintptr_t)reason,
		/* One more byte lets the module see whether its cut would split a character. */
		.reason_len = reason ? strnlen(reason, KBROKER_REASON_MAX + 1) : 0,
	};

	/* For the device, -1 is the last job of a read, which the caller may not have seen. */
	return job->partition < 0 ? -ENOENT : kbl_worker_send(w, &answer);
}

int kbroker_worker_ack(struct kbroker_worker *w, const struct kbroker_message *job, enum kbroker_ack_type type,
		       uint32_t delay_ms)
{
	return kbroker_worker_answer(w, job, type, delay_ms, NULL);
}

int kbroker_worker_change(struct kbroker_worker *w, int32_t partition, int64_t first, int64_t last,
			  enum kbroker_ack_type type)
{
	const struct kbroker_answer answer = { .ack = { first, partition, type }, .last = last };

	return kbl_worker_takes_range(type) ? kbl_worker_send(w, &answer) : -EINVAL;
}

int kbroker_worker_commit(struct kbroker_worker *w)
{
	return fsync(w->fd) ? -errno : 0;
}

int kbroker_worker_fd(const struct kbroker_worker *w)
{
	return w->fd;
}

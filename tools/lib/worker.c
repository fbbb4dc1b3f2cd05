// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * A worker of a queue: J1 to J20 of the ABI. Its acknowledgements are explicit, so that neither a
 * read nor a commit accepts a job that was only read ahead.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include <kbroker/worker.h>

#include "lib.h"
#include "link.h"
#include "queue_state.h"
#include "records.h"
#include "state.h"

#define KBL_WORKER_BUF	65536
/* A job that comes again before its lost delivery has an answer is put off for this time. */
#define KBL_WORKER_TWIN_MS	1000

/**
 * struct kbl_taken - a job that the caller has taken, and not answered yet
 * @offset: its offset
 * @partition: its partition
 * @lost: the device does not know this delivery, so the answer must not reach it
 */
struct kbl_taken {
	s64 offset;
	s32 partition;
	bool lost;
};

/**
 * struct kbroker_worker - see <kbroker/worker.h>
 * @fd: the open device; -1 while the broker is away
 * @buf: the jobs of the last read
 * @len: their bytes
 * @at: position of the first one that the caller has not taken
 * @headers: the headers of the last job, as messages have them
 * @config: the settings, without the mount
 * @node: name of the device
 * @link: the link to the broker
 * @answers: how many answers the devices have got; like the next two, only for a worker that waits
 * @committed: how many of them a commit has reported on
 * @doubtful: how many of them went to devices that are closed
 * @muted: the link's epoll set ignores the jobs of @fd
 * @count: entries of @taken; kbroker_worker_state() reads it atomically
 * @taken: the jobs, oldest first
 */
struct kbroker_worker {
	int fd;
	struct kbl_buffer buf;
	size_t len;
	size_t at;
	struct kbl_buffer headers;
	struct kbroker_worker_config config;
	char node[KBL_QUEUE_NODE_MAX];
	struct kbl_link link;
	u64 answers;
	u64 committed;
	u64 doubtful;
	bool muted;
	u32 count;
	struct kbl_taken taken[];
};

static int kbl_worker_send(struct kbroker_worker *w, const struct kbroker_answer *answer)
{
	return TEMP_FAILURE_RETRY(ioctl(w->fd, KBROKER_IOC_ANSWER, answer)) ? -errno : 0;
}

static struct kbl_taken *kbl_worker_find(struct kbroker_worker *w, s32 partition, s64 offset)
{
	struct kbl_taken *job;

	for (job = w->taken; job < w->taken + w->count; job++)
		if (job->offset == offset && job->partition == partition)
			return job;
	return NULL;
}

/* Answers a job that the caller has not seen. */
static int kbl_worker_send_for(struct kbroker_worker *w, const struct kbroker_record *rec,
			       enum kbroker_ack_type type, u32 delay_ms)
{
	const struct kbroker_answer answer = { { rec->offset, rec->partition, type, delay_ms } };
	const struct kbroker_answer renew = { { rec->offset, rec->partition, KBROKER_ACK_RENEW } };
	struct kbl_taken *twin = kbl_worker_find(w, rec->partition, rec->offset);

	/* The device takes the first answer for the job's earlier delivery, so that is used up. */
	if (twin && !twin->lost) {
		twin->lost = true;
		kbl_worker_send(w, &renew);
	}
	return kbl_worker_send(w, &answer);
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

static void kbl_worker_return_ahead(struct kbroker_worker *w)
{
	const struct kbroker_record *rec;

	while ((rec = kbl_worker_ahead(w))) {
		/* After an error the worker does not hold it either. */
		kbl_worker_send_for(w, rec, KBROKER_ACK_RETURN, 0);
		w->at += roundup(rec->size, KBROKER_JOB_ALIGN);
	}
}

void kbroker_worker_return_ahead(struct kbroker_worker *w)
{
	kbl_link_lock(&w->link);
	kbl_worker_return_ahead(w);
	kbl_link_unlock(&w->link);
}

static int kbl_worker_check_order(const struct kbroker_worker *w)
{
	int flags;

	if (!(w->config.flags & KBROKER_OPEN_ORDERED))
		return 0;
	flags = kbl_queue_flags(w->fd);
	return flags < 0 ? flags : flags & KBROKER_QUEUE_ORDERED ? 0 : -EBADE;
}

/* ---- opening and closing ---- */

static int kbl_worker_attach(void *reader)
{
	struct kbroker_worker *w = reader;
	struct kbroker_worker_mode mode = { w->config.jobs, KBROKER_WORKER_EXPLICIT };
	struct kbl_comeback *topic = &w->link.topic;
	__u64 ms = w->config.lock_ms;
	int fd;

	/* An open of the queue would add another topic of this name to the group. */
	if (topic->known) {
		fd = kbl_comeback_open(topic, "all", O_RDONLY, KBROKER_FORMAT_RECORD);
		if (fd < 0)
			return fd;
		close(fd);
	}
	fd = kbl_comeback_open(topic, w->node, O_RDONLY, KBROKER_FORMAT_RECORD);
	if (fd < 0)
		return fd;
	w->fd = fd;
	if (ioctl(fd, KBROKER_IOC_SET_WORKER, &mode) || ioctl(fd, KBROKER_IOC_SET_MAX_POLL, &ms))
		return -errno;
	return kbl_worker_check_order(w) ?: kbl_link_add_device(&w->link, fd, 0);
}

static void kbl_worker_detach(void *reader)
{
	struct kbroker_worker *w = reader;
	u32 i;

	kbl_link_close_device(&w->link, &w->fd);
	w->muted = false;
	w->at = w->len;
	w->doubtful = w->answers;
	for (i = 0; i < w->count; i++)
		w->taken[i].lost = true;
}

static int kbl_worker_device(void *reader)
{
	const struct kbroker_worker *w = reader;

	return w->fd;
}

static const struct kbl_link_ops kbl_worker_ops = {
	.attach = kbl_worker_attach,
	.detach = kbl_worker_detach,
	.device = kbl_worker_device,
};

int kbroker_worker_open(struct kbroker_worker **worker, const char *topic, const char *group,
			const struct kbroker_worker_config *config)
{
	struct kbroker_worker_config settings = KBROKER_WORKER_CONFIG_INIT;
	struct kbroker_worker *w;
	int err;

	if (!kbl_config_copy(&settings, config, sizeof(settings)) || !settings.jobs ||
	    settings.jobs > KBROKER_WORKER_JOBS_MAX ||
	    (settings.flags & ~(u64)(KBROKER_OPEN_WAIT | KBROKER_OPEN_ORDERED)))
		return -EINVAL;
	w = calloc(1, sizeof(*w) + settings.jobs * sizeof(*w->taken));
	if (!w)
		return -ENOMEM;
	w->fd = -1;
	w->config = settings;
	w->config.mount = NULL;
	w->link.ops = &kbl_worker_ops;
	w->link.reader = w;
	w->link.waits = settings.flags & KBROKER_OPEN_WAIT;
	err = kbl_link_init(&w->link, settings.mount, topic, false) ?:
	      kbl_buffer_reserve(&w->buf, KBL_WORKER_BUF);
	if (!err)
		err = kbl_queue_node(w->node, group) ? kbl_link_open(&w->link) : -EINVAL;
	if (err)
		kbroker_worker_close(w);
	else
		*worker = w;
	return err;
}

void kbroker_worker_abandon(struct kbroker_worker *w)
{
	kbl_link_abandon(&w->link);
	kbl_close(&w->fd);
}

void kbroker_worker_close(struct kbroker_worker *w)
{
	if (!w)
		return;
	kbl_link_release(&w->link);
	/* An answer would wait for the end of a restart. */
	if (w->at < w->len && !kbl_device_paused(w->fd))
		kbl_worker_return_ahead(w);
	kbl_close(&w->fd);
	free(w->buf.bytes);
	free(w->headers.bytes);
	free(w);
}

void kbroker_worker_stop(struct kbroker_worker *w)
{
	kbl_link_stop(&w->link);
}

/* ---- taking ---- */

static void kbl_worker_forget(struct kbroker_worker *w, struct kbl_taken *job)
{
	__atomic_store_n(&w->count, w->count - 1, __ATOMIC_RELAXED);
	memmove(job, job + 1, (w->taken + w->count - job) * sizeof(*job));
}

static void kbl_worker_remember(struct kbroker_worker *w, const struct kbroker_record *rec)
{
	/* The device has room, so it has forgotten a job, as after an answer by ioctl. */
	if (w->count == w->config.jobs)
		kbl_worker_forget(w, w->taken);
	w->taken[w->count] = (struct kbl_taken){ rec->offset, rec->partition };
	__atomic_store_n(&w->count, w->count + 1, __ATOMIC_RELAXED);
}

/* The descriptor of a worker without room must not be readable, even if its device has room. */
static void kbl_worker_mute(struct kbroker_worker *w, bool mute)
{
	struct epoll_event event = { .events = mute ? 0 : EPOLLIN };

	if (w->fd >= 0 && mute != w->muted &&
	    !epoll_ctl(w->link.epoll, EPOLL_CTL_MOD, w->fd, &event))
		w->muted = mute;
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

/* 0 if the caller may begin the job @rec. After any error but -ENODEV the worker is rid of it. */
static int kbl_worker_confirm(struct kbroker_worker *w, const struct kbroker_record *rec,
			      bool fresh)
{
	const struct kbl_taken *twin = kbl_worker_find(w, rec->partition, rec->offset);

	if (fresh && (!twin || !twin->lost))
		return 0;
	if (!twin)
		return kbl_worker_send_for(w, rec, KBROKER_ACK_RENEW, 0);
	/* After a crash another job can have this offset, and the two answers would look alike. */
	kbl_worker_send_for(w, rec, KBROKER_ACK_LATER, KBL_WORKER_TWIN_MS);
	return -ESTALE;
}

/* The job's attempt; 0 if a job was skipped; -EAGAIN if there is none; or another error */
static int kbl_worker_next(struct kbroker_worker *w, struct kbroker_message *job)
{
	const struct kbroker_record *rec;
	bool fresh = w->at >= w->len;
	int err = fresh ? kbl_worker_read(w) : 0;

	err = err ?: kbl_worker_check_order(w);
	if (err)
		return err;
	rec = kbl_worker_ahead(w);
	err = rec ? kbl_record_decode((const u8 *)rec, rec->size, &w->headers, job) : -EIO;
	if (err)
		return err;
	err = kbl_worker_confirm(w, rec, fresh);
	if (err == -ENODEV)
		return err;
	w->at += roundup(rec->size, KBROKER_JOB_ALIGN);
	if (err)
		return 0;
	kbl_worker_remember(w, rec);
	return KBROKER_RECORD_ATTEMPT(rec->flags);
}

static int kbl_worker_try(struct kbroker_worker *w, struct kbroker_message *job)
{
	int ret = kbl_link_tend(&w->link);

	/* The device does not count the jobs from before a stop. */
	if (w->link.waits && w->count == w->config.jobs && (!ret || ret == -EAGAIN)) {
		kbl_link_check(&w->link);
		kbl_worker_mute(w, true);
		ret = -ENOBUFS;
	}
	while (!ret)
		ret = kbl_worker_next(w, job);
	if (ret == -ENODEV && kbl_link_lose(&w->link))
		return w->link.away;
	if ((ret == -ECANCELED && !kbl_device_paused(w->fd)) || ret == -EBADE || ret == -ENOBUFS)
		kbl_worker_return_ahead(w);
	return ret;
}

int kbroker_worker_take(struct kbroker_worker *w, struct kbroker_message *job, int timeout_ms)
{
	s64 end = timeout_ms > 0 ? kbl_monotonic_ms() + timeout_ms : 0;
	int ret;

	kbl_link_lock(&w->link);
	while ((ret = kbl_worker_try(w, job)) == -EAGAIN && timeout_ms) {
		s64 left = timeout_ms > 0 ? end - kbl_monotonic_ms() : -1;

		if (timeout_ms > 0 && left <= 0)
			break;
		ret = kbl_link_sleep(&w->link, (int)left);
		if (ret)
			break;
	}
	kbl_link_unlock(&w->link);
	return ret == -EAGAIN ? 0 : ret;
}

/* ---- answering ---- */

/* Sends an answer of the caller; -EAGAIN while the worker waits for its broker. */
static int kbl_worker_tell(struct kbroker_worker *w, const struct kbroker_answer *answer)
{
	int err = w->link.away ?: kbl_worker_send(w, answer);

	if (!err && w->link.waits && answer->ack.type != KBROKER_ACK_RENEW)
		w->answers++;
	return err == -ENODEV && kbl_link_lose(&w->link) ? w->link.away : err;
}

/* Answers a job that the caller has taken. */
static int kbl_worker_settle(struct kbroker_worker *w, const struct kbroker_answer *answer)
{
	struct kbl_taken *job = kbl_worker_find(w, answer->ack.partition, answer->ack.offset);
	int err;

	/* The device may have read that offset ahead, since the caller has lost it. */
	if (!job && w->link.waits)
		return -ENOENT;
	err = job && job->lost ? -ESTALE : kbl_worker_tell(w, answer);
	if (!job || err == -EINVAL || (!err && answer->ack.type == KBROKER_ACK_RENEW))
		return err;
	if (job->lost)
		err = -ESTALE;
	kbl_worker_forget(w, job);
	kbl_worker_mute(w, false);
	return err;
}

static bool kbl_worker_takes_range(enum kbroker_ack_type type)
{
	return type == KBROKER_ACK_CANCEL || type == KBROKER_ACK_SKIP || type == KBROKER_ACK_REVOKE;
}

static int kbl_worker_answer(struct kbroker_worker *w, const struct kbroker_answer *answer)
{
	int err;

	kbl_link_lock(&w->link);
	if (answer->ack.type == KBROKER_ACK_REDRIVE || kbl_worker_takes_range(answer->ack.type)) {
		kbl_link_tend(&w->link);
		err = kbl_worker_tell(w, answer);
	} else {
		err = kbl_worker_settle(w, answer);
	}
	kbl_link_unlock(&w->link);
	return err;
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
	return job->partition < 0 ? -ENOENT : kbl_worker_answer(w, &answer);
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

	return kbl_worker_takes_range(type) ? kbl_worker_answer(w, &answer) : -EINVAL;
}

int kbroker_worker_commit(struct kbroker_worker *w)
{
	u64 answers, committed;
	int fd, err = 0;

	if (!w->link.waits)
		return fsync(w->fd) ? -errno : 0;
	kbl_link_lock(&w->link);
	answers = w->answers;
	committed = w->committed;
	kbl_link_unlock(&w->link);
	fd = kbl_link_pin(&w->link);
	if (fd >= 0) {
		err = fsync(fd) ? -errno : 0;
		kbl_link_unpin(&w->link);
	}
	kbl_link_lock(&w->link);
	if (err == -ENODEV || (!err && w->doubtful > committed))
		err = answers > committed ? -ESTALE : 0;
	if (!err || err == -ESTALE)
		w->committed = MAX(w->committed, answers);
	kbl_link_unlock(&w->link);
	return err;
}

/* ---- the state ---- */

int kbroker_worker_away(struct kbroker_worker *w)
{
	return kbl_link_is_away(&w->link);
}

int kbroker_worker_rejoin(struct kbroker_worker *w)
{
	return kbl_link_rejoin(&w->link);
}

int kbroker_worker_paused(struct kbroker_worker *w)
{
	bool paused;

	kbl_link_lock(&w->link);
	paused = !w->link.away && kbl_device_paused(w->fd);
	kbl_link_unlock(&w->link);
	return paused;
}

int kbroker_worker_fd(const struct kbroker_worker *w)
{
	return kbl_link_fd(&w->link);
}

int kbroker_worker_ordered(struct kbroker_worker *w)
{
	int ret;

	kbl_link_lock(&w->link);
	ret = w->link.away ?: kbl_device_paused(w->fd) ? -EAGAIN : kbl_queue_flags(w->fd);
	kbl_link_unlock(&w->link);
	return ret < 0 ? ret : !!(ret & KBROKER_QUEUE_ORDERED);
}

static int kbl_worker_state(void *reader, int fd, const struct kbl_why *why)
{
	struct kbroker_worker *w = reader;
	/* An answer during the look can make a job available. */
	bool holds = __atomic_load_n(&w->count, __ATOMIC_RELAXED);
	int state = kbl_state_of_queue(fd, w->node + 1, why);

	if (!state && (holds || __atomic_load_n(&w->count, __ATOMIC_RELAXED)))
		return kbl_state_tell(why, KBROKER_STATE_BUSY, "the worker holds jobs");
	return state;
}

int kbroker_worker_state(struct kbroker_worker *w, char *text, size_t size)
{
	return kbl_state_find(&w->link, kbl_worker_state, text, size);
}

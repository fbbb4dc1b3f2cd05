// SPDX-License-Identifier: GPL-2.0-or-later
/* The forwarder's main thread; see forward.h. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include <kbroker/partitioner.h>

#include "kbroker-mirror/certs.h"
#include "kbroker-mirror/forward/forward.h"
#include "kernel/device.h"
#include "kernel/hold.h"
#include "mirror/program.h"

#define LOOK_MS		1000
/* The local file of positions is only a hint, and flash memory wears. */
#define SAVE_MS		30000
/* How long the link may take to end its transaction. Afterwards the target aborts it. */
#define END_SECONDS	5
#define READ_BYTES	(128 * 1024)

static uint32_t machine_hash(void)
{
	FILE *file = fopen("/etc/machine-id", "re");
	char identity[128] = "";

	gethostname(identity, 64);
	if (file) {
		if (!fgets(identity + 65, 63, file))
			identity[65] = '\0';
		fclose(file);
	}
	return kbroker_crc32(identity, sizeof(identity));
}

static struct kb_mirror_part part_status(const struct kb_forward_part *part)
{
	int64_t missing = kb_forward_missing(part);
	int64_t now = kb_now_ms(), lag_ms = part->lag_ms;

	if (part->records && part->first_ms >= 0)
		lag_ms = now > part->first_ms ? now - part->first_ms : 0;
	return (struct kb_mirror_part){
		.topic = part->topic->name,
		.partition = part->index,
		.position = missing && !part->records ? part->start : part->done.offset,
		.end = part->end,
		.lag_ms = lag_ms,
		.at_risk = part->at_risk,
		.lost = part->sent.lost + missing,
		.lost_ms = missing ? now : part->sent.lost_ms,
		.stopped = part->topic->stopped ?: part->stopped,
	};
}

static int publish(const struct kb_forward *fwd, struct kb_mirror_publisher *publisher)
{
	struct kb_mirror_status status = {
		.direction = KB_MIRROR_TO,
		.peer = fwd->mirror->servers,
		.state = fwd->running ? fwd->state : KB_MIRROR_DOWN,
		.error = fwd->running ? fwd->error : "the local broker is not running",
		.records = fwd->records,
		.bytes = fwd->bytes,
	};
	size_t count = 0;
	int32_t i;
	int err;

	kb_forward_each_topic(topic, fwd)
		count += (size_t)topic->count;
	status.parts = kb_alloc(count * sizeof(*status.parts));
	kb_forward_each_topic(topic, fwd)
		for (i = 0; i < topic->count && !topic->gone; i++)
			status.parts[status.parts_count++] = part_status(topic->parts[i]);
	kb_certs_publish(publisher, fwd->mirror->name);
	err = kb_mirror_status_publish(publisher, &status);
	free(status.parts);
	return err;
}

static void *run_link(void *arg)
{
	struct kb_forward *fwd = arg;
	intptr_t ret;

	pthread_mutex_lock(&fwd->lock);
	ret = kb_forward_link(fwd);
	fwd->ending = true;
	pthread_mutex_unlock(&fwd->lock);
	return (void *)ret;
}

static int start_link(struct kb_forward *fwd, pthread_t *thread)
{
	sigset_t all, before;
	int err;

	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	err = pthread_create(thread, NULL, run_link, fwd);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return err ? kb_fail(err, NULL, "cannot start a thread: %s", strerror(err)) : KB_OK;
}

static void watch(struct kb_forward *fwd, struct kb_mirror_publisher *publisher)
{
	int err, before = 0;

	while (!fwd->ending && !fwd->denied && !kb_interrupted()) {
		kb_forward_look(fwd);
		err = publish(fwd, publisher);
		if (err && err != before)
			kb_warn("cannot publish the status of mirror %s in %s: %s", fwd->mirror->name,
				KT_MIRROR_RUN_DIR, strerror(-err));
		before = err;
		if (!fwd->saved_ms || kb_mono_ms() - fwd->saved_ms >= SAVE_MS)
			kb_forward_save_hints(fwd);
		kb_forward_release(fwd, false);
		pthread_mutex_unlock(&fwd->lock);
		kb_poll(NULL, 0, LOOK_MS);
		pthread_mutex_lock(&fwd->lock);
	}
}

/* No call of librdkafka can be interrupted, so the process does not wait long for one. */
static int end_link(struct kb_forward *fwd, pthread_t thread, struct kb_mirror_publisher *publisher)
{
	struct timespec until;
	int err, status = KB_OK;
	void *ret;

	fwd->ending = true;
	pthread_mutex_unlock(&fwd->lock);
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += END_SECONDS;
	err = pthread_clockjoin_np(thread, &ret, CLOCK_MONOTONIC, &until);
	pthread_mutex_lock(&fwd->lock);
	kb_forward_save_hints(fwd);
	publish(fwd, publisher);
	kb_forward_release(fwd, true);
	/* systemd looks up the devices' major number when it starts a service, so a restart fixes the access rules. */
	if (fwd->denied)
		status = kb_fail(EPERM, "a mirror needs access to the devices", "cannot read the local topics");
	if (err) {
		fflush(NULL);
		_exit(status);
	}
	return status ?: (int)(intptr_t)ret;
}

static int claim(const struct kb_mirror *mirror, struct kb_mirror_publisher **publisher)
{
	int err = kb_mirror_status_open(publisher, kb_broker_name(), mirror->name);

	if (err == -EBUSY)
		return kb_fail(err, "'kbroker mirror list' shows it",
			       "mirror %s is already running", mirror->name);
	if (err)
		return kb_fail(err, err == -EACCES ? "run this as root" : NULL,
			       "cannot write to " KT_MIRROR_RUN_DIR ": %s", strerror(-err));
	return KB_OK;
}

int kb_forward_run(const struct kb_mirror *mirror)
{
	struct kb_forward fwd = {
		.mirror = mirror,
		.lock = PTHREAD_MUTEX_INITIALIZER,
		.machine = machine_hash(),
		.buf_size = READ_BYTES,
	};
	struct kb_mirror_publisher *publisher;
	pthread_t thread;
	int ret;

	ret = kb_mirror_check(mirror) ?: claim(mirror, &publisher);
	if (ret)
		return ret;
	fwd.buf = kb_alloc(fwd.buf_size);
	fwd.group = kb_asprintf(KB_HOLD_MIRROR "%s", mirror->name);
	fwd.epoll = epoll_create1(EPOLL_CLOEXEC);
	kb_forward_load_hints(&fwd);
	pthread_mutex_lock(&fwd.lock);
	if (fwd.epoll < 0 || kbroker_reader_new(&fwd.reader))
		ret = kb_fail(errno, NULL, "cannot start mirror %s: %s", mirror->name, strerror(errno));
	ret = ret ?: start_link(&fwd, &thread);
	if (!ret) {
		watch(&fwd, publisher);
		ret = end_link(&fwd, thread, publisher);
	}
	kb_forward_drop_topics(&fwd, true);
	pthread_mutex_unlock(&fwd.lock);
	kb_mirror_status_close(publisher, false);
	kb_nl_close(&fwd.nl);
	kbroker_reader_free(fwd.reader);
	json_decref(fwd.hints);
	close(fwd.epoll);
	free(fwd.buf);
	free(fwd.group);
	free(fwd.error);
	free(fwd.losses);
	return ret;
}

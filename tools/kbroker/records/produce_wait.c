// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker produce" says why its records are not acknowledged. This needs a thread, because the
 * main thread may be waiting for input or for room, and the producer's thread for the device.
 */
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "kernel/objects.h"
#include "records/produce.h"

#define LOOK_MS		1000
#define PATIENCE_MS	5000

/**
 * struct kb_produce_watch - the thread that watches the acknowledgments
 * @p: the command
 * @partition: --partition, or a negative number
 * @progress: the terminal may show a progress line
 * @stop: an eventfd that ends the thread
 * @thread: the thread
 * @min_isr: the topic's min.insync.replicas, during a search for the cause
 * @cause: the result of that search, or NULL
 */
struct kb_produce_watch {
	const struct produce *p;
	int32_t partition;
	bool progress;
	int stop;
	pthread_t thread;
	int64_t min_isr;
	char *cause;
};

/** kb_produce_obstacle() - why the partition in @msg cannot commit, or NULL; free it */
char *kb_produce_obstacle(const struct kb_nl_msg *msg, int64_t min_isr)
{
	int32_t index = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_INDEX]);
	int replicas = 0, in_sync = 0, rem;
	struct nlattr *attr;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		replicas += nla_type(attr) == KBROKER_A_PARTITION_REPLICA;
		in_sync += nla_type(attr) == KBROKER_A_PARTITION_ISR;
	}
	if (kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER]) < 0)
		return kb_asprintf("partition %d has no leader", index);
	if (in_sync < replicas && in_sync < min_isr)
		return kb_asprintf("partition %d has %d of %d replicas in sync (%s=%d)", index,
				   in_sync, replicas, "min.insync.replicas", (int)min_isr);
	return NULL;
}

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	int32_t index = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_INDEX]);
	struct kb_produce_watch *watch = arg;

	if (!watch->cause && (watch->partition < 0 || index == watch->partition))
		watch->cause = kb_produce_obstacle(msg, watch->min_isr);
}

/* Set @watch->cause if a partition cannot commit. Returns false if the broker does not answer. */
static bool find_cause(struct kb_produce_watch *watch)
{
	const struct kb_topic_dev *dev = &watch->p->dev;
	struct nl_msg *msg;
	struct kb_nl nl;
	int err;

	/* A netlink request could load the module again in the middle of an upgrade. */
	if (access(dev->dir, F_OK) || kb_nl_connect(&nl))
		return false;
	watch->min_isr = kb_config_integer(&nl, dev->topic, "min.insync.replicas", 1);
	msg = kb_nl_request(&nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	kb_put_text(msg, KBROKER_A_PARTITION_BROKER, kb_broker_name());
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, dev->topic);
	err = kb_nl_exchange(&nl, msg, take_partition, watch);
	nlmsg_free(msg);
	kb_nl_close(&nl);
	return !err;
}

static void explain(struct kb_produce_watch *watch)
{
	const char *otherwise = "a disk, a replica or a quota delays the acknowledgment";

	if (!find_cause(watch))
		otherwise = "the broker is not running";
	if (watch->progress)
		fputs("\r\033[K", stderr);
	kb_remark("waiting for topic %s: %s", watch->p->dev.topic, watch->cause ?: otherwise);
	free(watch->cause);
	watch->cause = NULL;
}

static void *watch_results(void *arg)
{
	struct kb_produce_watch *watch = arg;
	struct pollfd stop = { .fd = watch->stop, .events = POLLIN };
	const struct produce *p = watch->p;
	int64_t looks = 0, patience = ((int64_t)p->linger_ms + PATIENCE_MS) / LOOK_MS;
	uint64_t results, before = 0;

	while (!poll(&stop, 1, LOOK_MS)) {
		results = p->safe + p->failed;
		if (results != before || results >= __atomic_load_n(&p->accepted, __ATOMIC_RELAXED))
			looks = 0;
		else if (++looks == patience)
			explain(watch);
		before = results;
	}
	return NULL;
}

/** kb_produce_watch() - start the thread; NULL if that fails, and the command works without it */
struct kb_produce_watch *kb_produce_watch(const struct produce *p, bool progress)
{
	struct kb_produce_watch *watch = kb_alloc(sizeof(*watch));
	sigset_t all, before;
	bool runs;

	*watch = (struct kb_produce_watch){
		.p = p,
		.partition = p->message.partition,
		.progress = progress,
		.stop = eventfd(0, EFD_CLOEXEC),
	};
	/* Signals are for the main thread. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	runs = watch->stop >= 0 && !pthread_create(&watch->thread, NULL, watch_results, watch);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (runs)
		return watch;
	if (watch->stop >= 0)
		close(watch->stop);
	free(watch);
	return NULL;
}

/** kb_produce_unwatch() - end the thread; @watch may be NULL */
void kb_produce_unwatch(struct kb_produce_watch *watch)
{
	if (!watch)
		return;
	eventfd_write(watch->stop, 1);
	pthread_join(watch->thread, NULL);
	close(watch->stop);
	free(watch);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * The service for remote storage. It has no store: it reports what a step says, and makes up the
 * records that readers ask for. "tier" opens its file and says whether jobs are answered at once.
 * If they wait, "tier-job" takes one, and "tier-answer" answers the last that was taken.
 */
#include <fcntl.h>
#include <linux/kbroker_tier.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "machine.h"

/* The most records in an answer that no step describes */
#define RECORDS_MAX	20

enum way { WAY_ANSWER, WAY_WAIT, WAY_CLOSE };

static struct service {
	int fd;
	enum way way;
	struct kbroker_tier_job job;
} services[BROKERS];

static unsigned int broker_of_step(void)
{
	return ask_choice("on", "a b") && clustered;
}

static void outcome(long result)
{
	if (result < 0)
		trace("  %m\n");
	step->op->served |= result >= 0;
}

static void close_file(struct service *service)
{
	if (service->fd)
		close(service->fd);
	service->fd = 0;
}

void tier_take_file(int fd, unsigned int broker)
{
	if (fcntl(fd, F_SETFL, O_NONBLOCK))
		return;
	close_file(&services[broker]);
	services[broker].fd = fd;
}

static void run_tier(const void *unused)
{
	unsigned int broker = broker_of_step();
	struct service *service = &services[broker];

	service->way = ask_choice("way", "answer wait close");
	if (service->way == WAY_CLOSE)
		close_file(service);
	else if (!service->fd)
		perform("tier-new %u", OWN_SLOT + broker);
	step->op->served |= service->fd;
}

/* Returns as read(). The file is closed when its broker stops. */
static ssize_t take_job(struct service *service, size_t size)
{
	ssize_t got = read(service->fd ?: -1, &service->job, size);

	if (!got)
		close_file(service);
	return got;
}

static void run_job(const void *unused)
{
	struct service *service = &services[broker_of_step()];

	outcome(take_job(service, sizeof(service->job) - !!ask_number("short", "0")));
}

/* The offsets of the step count from the job's key, or for a search from its start. */
static void run_answer(const void *unused)
{
	const struct service *service = &services[broker_of_step()];
	const struct kbroker_tier_job *job = &service->job;
	bool search = job->kind == KBROKER_TIER_TIME;
	u64 from = search ? job->start : job->key;
	struct kbr_str data = build_batches(false, from);
	struct kbroker_tier_answer answer = {
		.id = job->id + ask_number("id", "0"),
		.error = ask_number("error", "0"),
		.reserved = ask_number("reserved", "0"),
		.first = ask_number("none", "0") ? -1 : from + ask_number("first", "0"),
		.end = from + ask_number("end", "2"),
		.timestamp = ask_number("time", "$now"),
	};
	struct iovec parts[] = { { &answer, sizeof(answer) }, { (void *)data.at, data.len } };

	if ((search || answer.error) && !ask_number("with_batches", "0"))
		parts[1].iov_len = 0;
	for (unsigned int i = 0; i < COUNT_OF(parts); i++)
		parts[i].iov_len -= ask_range(i ? "cut_batches" : "cut_head", "0", 0,
					      parts[i].iov_len);
	if (ask_number("unmapped", "0"))
		parts[1].iov_base = NULL;
	rules_count(parts[0].iov_len + parts[1].iov_len);
	outcome(writev(service->fd ?: -1, parts, COUNT_OF(parts)));
}

/* By default, the store has all stable records of the partition. */
static void run_report(const void *unused)
{
	unsigned int broker = broker_of_step(), own = OWN_SLOT + broker;
	const char *topic = ask_text("topic", "t");
	struct kbroker_tier_report report = { .partition = ask_number("index", "0") };

	memcpy(report.topic_id, topic_id(topic), sizeof(report.topic_id));
	remember(own, "tiered", topic, strlen(topic));
	perform("partition-get %u topic=$tiered index=%u", own, report.partition);
	remember_number(step->slot, "stable", recall_number(own, "nl.last-stable-offset"));
	report.leader_epoch = recall_number(own, "nl.leader-epoch") + (u64)ask_number("epoch", "0");
	report.state = ask_number("state", "0");
	report.flags = ask_number("flags", "0");
	report.start = ask_number("start", "-1");
	report.end = ask_number("end", "$stable");
	report.bytes = ask_number("bytes", "1000");
	report.expired.end = ask_number("expired", "0");
	report.overdue.end = ask_number("overdue", "0");
	report.expired.newest_ms = ask_number("time", "0");
	report.overdue.newest_ms = report.expired.newest_ms;
	report.lost_start = ask_number("lost_start", "0");
	report.lost_end = ask_number("lost_end", "0");
	outcome(ioctl(services[broker].fd ?: -1, KBROKER_TIER_IOC_REPORT2,
		      &(struct kbroker_tier_report2) { .report = report }));
}

static void run_history(const void *unused)
{
	unsigned int broker = broker_of_step(), own = OWN_SLOT + broker;
	static unsigned char data[KBROKER_TIER_HISTORY_MAX + 1];
	const char *topic = ask_text("topic", "t");
	struct kbroker_tier_history history = {
		.partition = ask_number("index", "0"),
		.data = ask_number("unmapped", "0") ? 0 : (uintptr_t)data,
		.len = ask_range("len", "32", 0, sizeof(data)),
		.reserved = ask_number("reserved", "0"),
	};

	memset(data, ask_number("fill", "1"), history.len);
	memcpy(history.topic_id, topic_id(topic), sizeof(history.topic_id));
	remember(own, "tiered", topic, strlen(topic));
	perform("partition-get %u topic=$tiered index=%u", own, history.partition);
	history.leader_epoch = recall_number(own, "nl.leader-epoch") +
			       (u64)ask_number("epoch", "0");
	rules_count(history.len);
	outcome(ioctl(services[broker].fd ?: -1, KBROKER_TIER_IOC_HISTORY, &history));
}

bool tier_pump(void)
{
	bool more = false;

	for (unsigned int i = 0; i < BROKERS; i++) {
		struct service *service = &services[i];
		const struct kbroker_tier_job *job = &service->job;
		s64 count = RECORDS_MAX;

		if (service->way != WAY_ANSWER || !service->fd || steps_exhausted() ||
		    take_job(service, sizeof(*job)) <= 0)
			continue;
		if (job->kind == KBROKER_TIER_RECORDS && job->end - job->key < count)
			count = job->end - job->key;
		perform("tier-answer %u on=%c batch.records=%lld end=%lld", OWN_SLOT, 'a' + i,
			count, count);
		more = true;
	}
	return more;
}

void tier_init(void)
{
	op_add("tier", run_tier, NULL, 4);
	op_add("tier-job", run_job, NULL, 3);
	op_add("tier-answer", run_answer, NULL, 4);
	op_add("tier-report", run_report, NULL, 6);
	op_add("tier-history", run_history, NULL, 3);
}

void tier_end(void)
{
	for (unsigned int i = 0; i < BROKERS; i++) {
		close_file(&services[i]);
		services[i] = (struct service) {};
	}
}

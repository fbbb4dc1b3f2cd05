// SPDX-License-Identifier: GPL-2.0-only
/* Starts and stops the brokers of an input, each on a disk in memory. */
#include <errno.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <linux/audit.h>
#include <linux/netlink.h>
#include <linux/kbroker_netlink.h>

#include "machine.h"

#define DISK_SIZE	"size=700m"

bool clustered;
static bool audited;

static const char *path_of(const char *kind, unsigned int broker)
{
	static char path[64];

	sprintf(path, ROOT "/%s-%c", kind, 'a' + broker);
	return path;
}

/* Its state, or -1 if there is none. */
static int state_of(unsigned int broker)
{
	perform("broker-get %u", OWN_SLOT + broker);
	return netlink_error ? -1 : recall_number(OWN_SLOT + broker, "nl.state");
}

static bool start(unsigned int broker)
{
	unsigned int slot = OWN_SLOT + broker;
	char name[] = { 'a' + broker, 0 };

	perform("broker-new %u name=%s id=%u dir=%s mode=0666 config=5 "
		"config.name:0=offsets.topic.num.partitions config.name:1=transaction.state.log.num.partitions "
		"config.name:2=num.partitions config.value=2 "
		"config.name:3=group.initial.rebalance.delay.ms config.value:3=0 "
		"config.name:4=log.cleaner.dedupe.buffer.size config.value:4=1048576 "
		"listener=3 listener.address=" ADDRESS " listener.port:0=%u listener.port:1=%u listener.sasl:1=11 "
		"listener.port:2=%u listener.data-only:2=1 listener.uid:2=%u listener.gid:2=%u",
		slot, name, broker + 1, path_of("disk", broker), broker + 1, PORT_PLAIN, PORT_SASL, PORT_DATA, NOBODY,
		NOBODY);
	if (netlink_error)
		return false;
	for (s64 us = 500; us < 100000000; us *= 2) {
		settle(us);
		if (state_of(broker) != KBROKER_BROKER_STATE_STARTING)
			break;
	}
	umount2(path_of("dev", broker), MNT_DETACH);
	if (mount(name, path_of("dev", broker), "kbroker", 0, NULL))
		return false;
	if (clustered)
		controller_register(broker);
	return true;
}

static bool stop(unsigned int broker, const char *how)
{
	for (s64 us = 500; us < 1000000000; us *= 2) {
		perform("broker-del %u %s", OWN_SLOT + broker, how);
		settle(us);
		state_of(broker);
		if (netlink_error == ENOENT || netlink_error == ENODEV)
			return true;
	}
	return false;
}

/* @return_ms is the default of the time for which the opens pause; 0 makes a plain stop. */
static void run_leave(const void *return_ms)
{
	static const char *const ways[] = { "now=1", "crash=1", "" };
	const char *way = ways[ask_choice("how", "now crash gently")];
	s64 ms = ask_range("return_ms", return_ms, 0, 120000);
	char how[64];

	sprintf(how, "%s return-ms=%lld", way, ms);
	step->op->served |= stop(ask_choice("on", "a b") && clustered, ms ? how : way);
}

static void run_return(const void *unused)
{
	step->op->served |= start(ask_choice("on", "a b") && clustered);
}

static void run_restart(const void *return_ms)
{
	bool served = step->op->served;

	run_leave(return_ms);
	step->op->served = served;
	settle(ask_range("away_ms", "0", 0, 60000) * 1000);
	run_return(NULL);
}

static void run_disk(const void *unused)
{
	const char *path = path_of("disk", ask_choice("on", "a b") && clustered);
	s64 pages = ask_range("free_pages", "0", 0, 60000);
	struct statvfs use;
	char size[32];

	if (statvfs(path, &use))
		return;
	sprintf(size, "nr_blocks=%lld", use.f_blocks - use.f_bfree + pages ?: 1);
	if (!mount(NULL, path, NULL, MS_REMOUNT, size))
		step->op->served = true;
}

/* Turns the kernel's audit log on or off. */
static void run_audit(const void *unused)
{
	struct {
		struct nlmsghdr head;
		struct audit_status status;
	} message = {
		{ sizeof(message), AUDIT_SET, NLM_F_REQUEST }, { AUDIT_STATUS_ENABLED, !!ask_number("on", "1") }
	};
	int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_AUDIT);

	audited = message.status.enabled;
	step->op->served |= send(fd, &message, sizeof(message), 0) > 0;
	close(fd);
}

void brokers_init(void)
{
	op_add("audit", run_audit, NULL, 1);
	op_add("restart", run_restart, "0", 20);
	op_add("restart-paused", run_restart, "60000", 25);
	op_add("leave", run_leave, "60000", 4);
	op_add("return", run_return, NULL, 4);
	op_add("disk", run_disk, NULL, 6);
	mkdir(ROOT, 0755);
	for (unsigned int i = 0; i < BROKERS; i++) {
		mkdir(path_of("disk", i), 0755);
		mkdir(path_of("dev", i), 0755);
	}
}

void brokers_begin(bool cluster)
{
	clustered = cluster;
	controller_reset();
	for (unsigned int i = 0; i < BROKERS; i++)
		if (mount("disk", path_of("disk", i), "tmpfs", 0, DISK_SIZE ",mode=755") ||
		    (i <= clustered && !start(i)))
			finding("broker %c does not start: %m, netlink %d", 'a' + i, netlink_error);
	perform("topic-new %u name=t", OWN_SLOT);
	perform("topic-new %u name=u partitions=1", OWN_SLOT);
	settle(500);
}

void brokers_end(void)
{
	/* An input may have started the second one by itself. */
	for (unsigned int i = 0; i < BROKERS; i++)
		if (!stop(i, "now=1"))
			finding("hang: broker %c does not stop", 'a' + i);
	kafka_end();
	login_end();
	tier_end();
	device_end();
	netlink_end();
	if (audited)
		perform("audit 0 on=0");
	settle(500);
	for (unsigned int i = 0; i < BROKERS; i++) {
		umount2(path_of("dev", i), MNT_DETACH);
		for (s64 us = 1000; umount(path_of("disk", i)) && errno == EBUSY; us *= 4) {
			if (us > 100000000)
				finding("leak: the directory of broker %c is still in use", 'a' + i);
			settle(us);
		}
	}
}

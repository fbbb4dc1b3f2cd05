// SPDX-License-Identifier: GPL-2.0-or-later
/* The table of steps, and those of a standalone broker. Together they should reach all of kmod/compat. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kernel/nl.h"
#include "selftest/selftest.h"

#define HOST	"127.0.0.1"
/* Enough small appends for the broker to preallocate */
#define LINES	256
/* Enough small syncs for the logs to use the journal, so that the start after a crash replays it */
#define SYNCS	64

static int check_lock(const struct kb_test_node *node, bool wanted)
{
	char *path = kb_asprintf("%s/.lock", node->logs);
	int fd = open(path, O_RDWR | O_CLOEXEC), ret = KB_OK;
	struct flock lock = { .l_type = F_WRLCK };

	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &lock))
		ret = kb_fail(errno, NULL, "cannot test the lock of %s: %s", path, strerror(errno));
	else if (wanted != (lock.l_type != F_UNLCK))
		ret = kb_fail(0, NULL, wanted ? "the broker runs, but %s is not locked" :
			      "the broker has stopped, but %s is still locked", path);
	if (fd >= 0)
		close(fd);
	free(path);
	return ret;
}

/* @mode 0: there must be no device. Each look but the first finds the name in the kernel's cache. */
static int check_device(const struct kb_test_node *node, mode_t mode)
{
	char *path = kb_asprintf("%s/" KB_TEST_TOPIC "/0", node->devices);
	struct stat st = { 0 };
	int ret = KB_OK;

	if (stat(path, &st) && (mode || errno != ENOENT))
		ret = kb_fail(errno, NULL, "cannot find %s: %s", path, strerror(errno));
	else if (st.st_mode && !mode)
		ret = kb_fail(0, NULL, "%s exists without its topic", path);
	else if (mode && st.st_mode != (S_IFCHR | mode))
		ret = kb_fail(0, NULL, "%s has type and mode %o instead of %o", path, st.st_mode, S_IFCHR | mode);
	free(path);
	return ret;
}

/* The segments of a partition, oldest first; globfree() them. */
static int find_segments(const struct kb_test_node *node, int partition, glob_t *found)
{
	char *pattern = kb_asprintf("%s/" KB_TEST_TOPIC "-%d/*.log", node->logs, partition);
	int ret = glob(pattern, 0, NULL, found) ? kb_fail(ENOENT, NULL, "there is no %s", pattern) : KB_OK;

	free(pattern);
	return ret;
}

/* Have the next reads come from the disk. */
static int drop_cache(const struct kb_test_node *node)
{
	int partition, fd;
	glob_t found;
	size_t i;

	for (partition = 0; partition < KB_TEST_PARTITIONS; partition++) {
		if (find_segments(node, partition, &found))
			return KB_REFUSED;
		for (i = 0; i < found.gl_pathc; i++) {
			fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
			posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
			close(fd);
		}
		globfree(&found);
	}
	return KB_OK;
}

static int step_start(struct kb_test *test)
{
	struct kb_test_node *node = test->nodes;

	strcpy(node->logs, KB_TEST_DIR "/standalone");
	return kb_test_loopback(node) ?: kb_test_start(test, node, HOST) ?: check_lock(node, true);
}

static void take_event(const struct kb_nl_msg *msg, void *seen)
{
	if (msg->cmd == KBROKER_CMD_TOPIC_NTF && !strcmp(kb_attr_text(msg->attrs[KBROKER_A_TOPIC_NAME]), KB_TEST_TOPIC))
		*(bool *)seen = true;
}

static int await_event(struct kb_test *test, struct kb_nl *events)
{
	struct pollfd fd = { kb_nl_fd(events), POLLIN };
	bool seen = false;
	int err = 0;

	kb_test_doing(test, "waiting for the event about a new topic");
	while (!seen && !err)
		err = poll(&fd, 1, -1) < 0 ? -errno : kb_nl_receive(events, take_event, &seen);
	return err ? kb_fail(err, NULL, "cannot receive events: %s", strerror(-err)) : KB_OK;
}

static int step_topics(struct kb_test *test)
{
	const struct kb_test_node *node = test->nodes;
	struct kb_nl events;
	int ret;

	if (check_device(node, 0) || kb_nl_open_events(&events))
		return KB_REFUSED;
	ret = kb_test_create(test, 1) ?: await_event(test, &events);
	kb_nl_close(&events);
	return ret ?: check_device(node, 0660) ?:
	       kb_test_command(test, node, "topic alter " KB_TEST_TOPIC " --mode 0600") ?: check_device(node, 0600) ?:
	       kb_test_read(test, node);
}

static int step_devices(struct kb_test *test)
{
	struct kb_test_partition parts[KB_TEST_PARTITIONS];
	const struct kb_test_node *node = test->nodes;

	/* With a quota, which is never reached, the broker looks up the cgroup of each writer. */
	if (kb_test_command(test, node, "quota set --cgroup / --producer-byte-rate 1G") ||
	    kb_test_write_lines(test, node, LINES) || kb_test_write_damaged(test, node) ||
	    kb_test_write_batches(test, node) || kb_test_read(test, node) || kb_test_list(node, parts))
		return KB_REFUSED;
	return parts[0].segments > 1 ? KB_OK : kb_fail(0, NULL,
						       "the log has not started a second segment");
}

static int step_kafka(struct kb_test *test)
{
	return kb_test_produce(test) ?: kb_test_fetch(test) ?: kb_test_read(test, test->nodes);
}

/* A worker of the kernel sends the lists of groups. */
static int step_groups(struct kb_test *test)
{
	return kb_test_read_group(test, test->nodes) ?:
	       kb_test_command(test, test->nodes, "group describe " KB_TEST_GROUP);
}

static int step_restart(struct kb_test *test)
{
	const struct kb_test_node *node = test->nodes;

	return kb_test_command(test, node, "broker stop") ?: check_lock(node, false) ?:
	       kb_test_check_files(test, node) ?: drop_cache(node) ?: kb_test_start(test, node, HOST) ?:
	       kb_test_fetch(test) ?: drop_cache(node) ?: kb_test_write_lines(test, node, 8) ?:
	       kb_test_read(test, node) ?: kb_test_read_group(test, node);
}

static int step_recovery(struct kb_test *test)
{
	const struct kb_test_node *node = test->nodes;
	int partition, ret;
	glob_t found;

	ret = kb_test_write_batches(test, node) ?: kb_test_write_lines(test, node, SYNCS) ?:
	      kb_test_command(test, node, "broker stop --crash");
	for (partition = 0; partition < KB_TEST_PARTITIONS && ret == KB_OK; partition++) {
		ret = find_segments(node, partition, &found) ?:
		      kb_test_write_torn(test, found.gl_pathv[found.gl_pathc - 1]);
		globfree(&found);
	}
	return ret ?: kb_test_start(test, node, HOST) ?: kb_test_write_lines(test, node, 8) ?: kb_test_read(test, node);
}

/* The broker renames the directory before it removes it, so its name does not tell. */
static int delete_files(struct kb_test *test, const struct kb_test_node *node)
{
	char *path = kb_asprintf("%s/" KB_TEST_TOPIC "-0", node->logs);
	int fd = open(path, O_PATH | O_CLOEXEC), ret;
	struct stat st;

	ret = fd < 0 ? kb_fail(errno, NULL, "cannot open %s: %s", path, strerror(errno)) :
	      kb_test_command(test, node, "topic delete --now " KB_TEST_TOPIC);
	kb_test_doing(test, "waiting for the broker to remove %s", path);
	while (ret == KB_OK && !fstat(fd, &st) && st.st_nlink)
		kb_test_pause();
	if (fd >= 0)
		close(fd);
	free(path);
	return ret;
}

static int step_delete(struct kb_test *test)
{
	const struct kb_test_node *node = test->nodes;

	return check_device(node, 0600) ?: kb_test_command(test, node, "topic delete " KB_TEST_TOPIC) ?:
	       check_device(node, 0) ?: kb_test_command(test, node, "topic undelete " KB_TEST_TOPIC) ?:
	       kb_test_read(test, node) ?: delete_files(test, node) ?: check_device(node, 0) ?:
	       kb_test_command(test, node, "broker stop");
}

const struct kb_test_step kb_test_steps[] = {
	{ "setup", "a directory and namespaces of its own", kb_test_setup },
	{ "start", "a broker starts and locks its directory", step_start },
	{ "topics", "events, lists and devices follow a topic", step_topics },
	{ "flushes", "the flushes of disks with a write cache are counted", kb_test_flushes },
	{ "devices", "lines and batches are read back from several segments", step_devices },
	{ "kafka", "a Kafka client produces and fetches", step_kafka },
	{ "groups", "a group consumes and commits", step_groups },
	{ "restart", "records and offsets are read back from the disk", step_restart },
	{ "recovery", "recovery after a crash truncates only a torn write", step_recovery },
	{ "delete", "a topic is deleted, restored and removed", step_delete },
	{ "cluster", "three brokers form a cluster", kb_test_cluster },
	{ "replicate", "each broker accepts writes, and has all records", kb_test_replicate },
	{ "failover", "a leader dies, is replaced, and catches up", kb_test_failover },
	{ "compare", "the files of the replicas have the same records", kb_test_compare },
	{ 0 }
};

_Static_assert(ARRAY_SIZE(kb_test_steps) + 1 <= KB_TEST_STEPS_MAX, "the keeper adds two results");

// SPDX-License-Identifier: GPL-2.0-or-later
/* The device files of a topic; see device.h. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <linux/kbroker_netlink.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <kbroker/error.h>

#include "host/mounts.h"
#include "host/unit.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "lib/comeback.h"

/* How long a follower may lack records that its leader has reported */
#define CATCH_UP_MS	30000
#define CATCH_UP_STEP_MS 10

/** kb_topic_name_problem() - the rule that a topic's name breaks, or NULL */
const char *kb_topic_name_problem(const char *name)
{
	static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
	size_t len = strlen(name);

	if (!len)
		return "it is empty";
	if (len > KB_TOPIC_NAME_MAX)
		return "it is longer than 249 characters";
	if (!strcmp(name, ".") || !strcmp(name, ".."))
		return "it is reserved for directories";
	if (name[strspn(name, allowed)])
		return "only letters, digits, '.', '_' and '-' are allowed";
	return NULL;
}

/** kb_check_topic() - check a topic's name; KB_OK or KB_USAGE (reported) */
int kb_check_topic(const char *name)
{
	const char *problem = kb_topic_name_problem(name);

	return problem ? kb_usage("'%s' is not a valid topic name: %s", name, problem) : KB_OK;
}

const char *kb_broker_name(void)
{
	return kb.broker ? kb.broker : KB_BROKER_DEFAULT;
}

struct search {
	const char *broker;
	char *target;
};

static int take_target(const char *source, const char *target, void *arg)
{
	struct search *search = arg;

	if (strcmp(source, search->broker))
		return 0;
	search->target = kb_strdup(target);
	return 1;
}

/**
 * kb_device_root() - the directory where the broker's devices are mounted
 *
 * Return: its path, to be freed; /dev/NAME if they are not mounted.
 */
char *kb_device_root(void)
{
	struct search search = { .broker = kb_broker_name() };

	kb_mounts_each(take_target, &search);
	return search.target ? search.target : kb_asprintf("/dev/%s", kb_broker_name());
}

/**
 * kb_topic_dev_find() - find a topic's devices
 * @topic: its name
 * @dev: result; release it with kb_topic_dev_release()
 *
 * Return: KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
int kb_topic_dev_find(const char *topic, struct kb_topic_dev *dev)
{
	char *root, *hint;
	struct stat st;
	int err;

	*dev = (struct kb_topic_dev){ .topic = topic };
	if (kb_check_topic(topic))
		return KB_USAGE;
	root = kb_device_root();
	dev->dir = kb_asprintf("%s/%s", root, topic);
	if (!stat(dev->dir, &st)) {
		free(root);
		return KB_OK;
	}
	err = errno;
	if (err == ENOENT && !kb_mounted(kb_broker_name(), NULL)) {
		kb_fail(err, kb_start_hint(KB_HINT_START),
			"the devices of broker %s are not mounted on %s", kb_broker_name(), root);
	} else if (err == ENOENT && !kbl_broker_runs(root)) {
		kb_fail(err, kb_start_hint(KB_HINT_START), "broker %s is not running",
			kb_broker_name());
	} else if (err == ENOENT) {
		hint = kb_asprintf("'kbroker topic create %s' creates it, 'kbroker topic list' lists all topics",
				   topic);
		kb_fail(err, hint, "topic %s does not exist", topic);
		free(hint);
	} else {
		kb_fail(err, NULL, "cannot open %s: %s", dev->dir, strerror(err));
	}
	free(root);
	kb_topic_dev_release(dev);
	return KB_REFUSED;
}

static bool broker_runs(void)
{
	char *root = kb_device_root();
	bool runs = kbl_broker_runs(root);

	free(root);
	return runs;
}

/** kb_topic_dev_await() - kb_topic_dev_find(); with --wait, it first waits until the broker runs */
int kb_topic_dev_await(const char *topic, struct kb_topic_dev *dev)
{
	if (kb_opt_has("wait") && !kb_topic_name_problem(topic) && !broker_runs()) {
		kb_warn_hint("start the broker, or check --broker",
			     "waiting for topic %s: broker %s is not running", topic,
			     kb_broker_name());
		while (!broker_runs() && !kb_interrupted())
			kb_poll(NULL, 0, KBL_COMEBACK_MS);
	}
	return kb_topic_dev_find(topic, dev);
}

void kb_topic_dev_release(struct kb_topic_dev *dev)
{
	free(dev->dir);
	dev->dir = NULL;
}

static int no_access(const char *path, const char *topic, bool writing)
{
	struct stat st;
	struct passwd *pw;
	struct group *gr;
	char *hint;

	if (stat(path, &st))
		return kb_fail(EACCES, NULL, "cannot open %s: %s", path, strerror(EACCES));
	if (!access(path, writing ? W_OK : R_OK))
		return kb_fail(EACCES, "its mode allows that, but an ACL denies it: see 'kbroker acl list'",
			       "cannot %s topic %s: permission denied", writing ? "produce to" : "consume from", topic);
	pw = getpwuid(st.st_uid);
	gr = getgrgid(st.st_gid);
	hint = kb_asprintf("it is owned by %s:%s with mode %04o; 'kbroker topic alter %s' changes that",
			   pw ? pw->pw_name : "?", gr ? gr->gr_name : "?", st.st_mode & 0777, topic);
	kb_fail(EACCES, hint, "cannot %s topic %s: permission denied", writing ? "produce to" : "consume from",
		topic);
	free(hint);
	return KB_REFUSED;
}

/*
 * Open the device at @path: that of @partition, or with -1 "all" or a group's.
 * Return: 0 or an errno (reported).
 */
static int open_node(const struct kb_topic_dev *dev, const char *path, int32_t partition, int flags, int *fd)
{
	int err;

	*fd = open(path, flags | O_CLOEXEC);
	err = *fd < 0 ? errno : 0;
	if (err == EACCES)
		no_access(path, dev->topic, (flags & O_ACCMODE) != O_RDONLY);
	else if (err == EROFS)
		kb_fail(err, NULL, "cannot produce to topic %s: only the broker writes to it", dev->topic);
	else if (err == ENOENT && partition >= 0)
		kb_fail(err, "'kbroker topic describe' lists its partitions", "topic %s has no partition %" PRId32,
			dev->topic, partition);
	else if (err == EBUSY)
		kb_fail(err, "devices can share a group with clients that have group.protocol=consumer",
			"cannot join with %s: the group's Kafka clients use the classic protocol", path);
	else if (err == ENOSPC)
		kb_fail(err, kb_errno_hint(err), "cannot open %s: the disk is full, or too many groups are open", path);
	else if (err == ENODEV || err == ENXIO)
		kb_fail(err, "the topic was deleted, or its broker has stopped", "cannot open %s: %s", path,
			strerror(err));
	else if (err)
		kb_fail_errno(err, "cannot open %s", path);
	return err;
}

/**
 * kb_partition_open() - open a partition's device
 * @dev: topic
 * @partition: number, -1 for "all"
 * @flags: for open(2)
 * @fd: result
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_partition_open(const struct kb_topic_dev *dev, int32_t partition, int flags, int *fd)
{
	char *path;
	int err;

	if (partition < 0)
		path = kb_asprintf("%s/all", dev->dir);
	else
		path = kb_asprintf("%s/%" PRId32, dev->dir, partition);
	err = open_node(dev, path, partition, flags, fd);
	free(path);
	return err ? KB_REFUSED : KB_OK;
}

/**
 * kb_batches_open() - open a partition's device to read whole batches without blocking, and report nothing
 * @root: the result of kb_device_root()
 * @topic: the topic's name
 * @id: the topic's id
 * @partition: the partition's number
 *
 * Return: the descriptor or a negative errno; -ENODEV if the topic of that name has another id.
 */
int kb_batches_open(const char *root, const char *topic, const void *id, int32_t partition)
{
	char *path = kb_asprintf("%s/%s/%" PRId32, root, topic, partition);
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), err = 0;
	struct kbroker_info info = { .size = sizeof(info) };
	uint32_t format = KBROKER_FORMAT_BATCH;

	if (fd < 0 || ioctl(fd, KBROKER_IOC_SET_FORMAT, &format) || ioctl(fd, KBROKER_IOC_GET_INFO, &info))
		err = -errno;
	else if (memcmp(info.topic_id, id, sizeof(info.topic_id)))
		err = -ENODEV;
	free(path);
	if (err && fd >= 0)
		close(fd);
	return err ?: fd;
}

/**
 * kb_group_open() - become a member of a consumer group
 * @dev: topic
 * @group: its name
 * @fd: result; reads from it do not block
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_group_open(const struct kb_topic_dev *dev, const char *group, int *fd)
{
	struct kbroker_group name = { .name = (uintptr_t)group, .len = (uint32_t)strlen(group) };
	int flags = O_RDONLY | O_NONBLOCK, err;
	char *path;

	/* a name that no path can hold is passed to "all" */
	if (strchr(group, '/')) {
		if (kb_partition_open(dev, -1, flags, fd) != KB_OK)
			return KB_REFUSED;
		if (!ioctl(*fd, KBROKER_IOC_JOIN_GROUP, &name))
			return KB_OK;
		return kb_fail_errno(errno, "cannot join group %s on topic %s", group, dev->topic);
	}
	path = kb_asprintf("%s/@%s", dev->dir, group);
	err = open_node(dev, path, -1, flags, fd);
	free(path);
	return err ? KB_REFUSED : KB_OK;
}

/** kb_check_queue() - check that a share group can have a device; KB_OK or KB_USAGE (reported) */
int kb_check_queue(const char *group)
{
	if (!*group || strlen(group) > KBROKER_GROUP_NAME_MAX || strchr(group, '/'))
		return kb_usage("the name of the group must have 1 to %d bytes, and no '/'", KBROKER_GROUP_NAME_MAX);
	return KB_OK;
}

/* Whether the limit of nodes refuses the group's node, which has the same errno as a full disk */
static bool lacks_node(const struct kb_topic_dev *dev, const char *group)
{
	char *path = kb_asprintf("%s/+%s", dev->dir, group);
	bool lacks = access(path, F_OK) && errno == ENOSPC;

	free(path);
	return lacks;
}

/** kb_queue_refused() - report the errno @err of kbroker_worker_open(); KB_REFUSED */
int kb_queue_refused(const struct kb_topic_dev *dev, const char *group, int err)
{
	const char *cause = kbroker_strerror(err), *hint = kb_errno_hint(err);
	char *path;

	switch (err) {
	case EACCES:
		path = kb_asprintf("%s/all", dev->dir);
		no_access(path, dev->topic, false);
		free(path);
		return KB_REFUSED;
	case EBUSY:
		cause = "it is a consumer group, and a queue needs a share group";
		hint = "choose another name, or delete the group with 'kbroker group delete'";
		break;
	case ENOMEM:
		cause = "the broker's memory for groups is exhausted";
		hint = "delete unused groups, or raise group.memory.max.bytes with 'kbroker broker alter'";
		break;
	case ENOSPC:
		if (lacks_node(dev, group)) {
			cause = "too many groups are open on this machine";
			hint = "close the devices of other groups";
			break;
		}
		cause = "the disk is full, so the state of the jobs cannot be stored";
		hint = "free space on the disk of the group's coordinator, as with 'kbroker topic delete'";
		break;
	case ETIMEDOUT:
		cause = "the group's coordinator has not answered, or cannot store the state of the jobs";
		hint = "the kernel log says why; in a cluster, 'kbroker cluster status' shows which nodes are missing";
		break;
	case ENOENT:
	case ENODEV:
	case ENXIO:
		cause = "the topic was deleted, or its broker has stopped";
		break;
	}
	return kb_fail(err, hint, "cannot join group %s on topic %s: %s", group, dev->topic, cause);
}

/**
 * kb_topic_ended() - report end of file, which a device has only when its topic or broker is gone
 * @dev: topic
 *
 * Return: KB_REFUSED.
 */
int kb_topic_ended(const struct kb_topic_dev *dev)
{
	return kb_fail(ENODEV, "'kbroker broker list' shows whether it is running",
		       "stopped reading topic %s: its broker has stopped, or the topic was deleted", dev->topic);
}

/** kb_topic_tell_away() - for --wait: say when the topic goes away, and when it is back */
void kb_topic_tell_away(struct kb_topic_dev *dev, bool away)
{
	if (away && !dev->away)
		kb_warn("waiting for topic %s: its broker has stopped, or it was deleted",
			dev->topic);
	else if (!away && dev->away)
		kb_remark("topic %s is back", dev->topic);
	dev->away = away;
}

/** kb_partition_offline() - report a partition whose log the broker could not open; the command goes on without it */
void kb_partition_offline(const struct kb_topic_dev *dev, int32_t partition)
{
	kb_fail(EIO, "the kernel log says why", "partition %" PRId32 " of topic %s is offline", partition, dev->topic);
}

/**
 * kb_device_info() - query an open device
 * @dev: topic
 * @fd: open device
 * @info: result
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_device_info(const struct kb_topic_dev *dev, int fd, struct kbroker_info *info)
{
	int err;

	memset(info, 0, sizeof(*info));
	info->size = sizeof(*info);
	if (!ioctl(fd, KBROKER_IOC_GET_INFO, info))
		return KB_OK;
	err = errno;
	return kb_fail(err, err == ENOTTY ? "kbroker's file system is not mounted there" : NULL,
		       "%s is not a kbroker device: %s", dev->dir, strerror(err));
}

/**
 * kb_offset_of_time() - offset of the first record with a timestamp of @time or later
 * @dev: topic
 * @partition: number
 * @time: ms since the epoch
 * @offset: result; the high watermark if there is none
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_offset_of_time(const struct kb_topic_dev *dev, int32_t partition, int64_t time, int64_t *offset)
{
	struct kbroker_seek_time seek = { .timestamp = time, .partition = -1 };
	int fd, ret, err;

	ret = kb_partition_open(dev, partition, O_RDONLY | O_NONBLOCK, &fd);
	if (ret != KB_OK)
		return ret;
	ret = ioctl(fd, KBROKER_IOC_SEEK_TIME, &seek);
	err = errno;
	close(fd);
	if (ret)
		return kb_fail_errno(err, "cannot search partition %" PRId32 " of topic %s by time",
				     partition, dev->topic);
	*offset = seek.offset;
	return KB_OK;
}

/**
 * kb_parse_partitions() - "0,2,5-7" as a set
 * @option: name of the option, for messages
 * @text: the list, NULL for all
 * @partitions: how many the topic has
 * @wanted: a byte each, set to 1 where it is in the list
 *
 * Return: KB_OK or KB_USAGE (reported).
 */
int kb_parse_partitions(const char *option, const char *text, uint32_t partitions, uint8_t *wanted)
{
	const char *p = text;

	memset(wanted, text ? 0 : 1, partitions);
	while (p && *p) {
		unsigned long from, to;
		char *end;

		errno = 0;
		from = strtoul(p, &end, 10);
		if (end == p || *p == '-' || *p == '+' || *p == ' ')
			return kb_usage("--%s: '%s' is not a list of partitions like 0,2,5-7", option, text);
		to = from;
		if (*end == '-') {
			p = end + 1;
			to = strtoul(p, &end, 10);
			if (end == p || to < from)
				return kb_usage("--%s: '%s' is not a list of partitions like 0,2,5-7", option, text);
		}
		if (errno || to >= partitions)
			return kb_fail(ENOENT, NULL,
				       "partition %lu does not exist: the topic has %" PRIu32 " partitions",
				       to, partitions);
		memset(wanted + from, 1, to - from + 1);
		if (*end && (*end != ',' || !end[1]))
			return kb_usage("--%s: '%s' is not a list of partitions like 0,2,5-7", option, text);
		p = end + (*end == ',');
	}
	if (text && !*text)
		return kb_usage("--%s: the list is empty", option);
	return KB_OK;
}

/* Whether a ".now" node has more records than this broker can give it yet */
static bool is_behind(int fd)
{
	struct kbroker_seek_time end = { .timestamp = INT64_MAX, .partition = -1 };
	char bytes[4096];
	ssize_t n;

	/* Other errors are left to the reader of the partition. */
	if (ioctl(fd, KBROKER_IOC_SEEK_TIME, &end))
		return false;
	while ((n = read(fd, bytes, sizeof(bytes))) > 0)
		;
	return n && errno == EAGAIN;
}

/**
 * kb_partition_catch_up() - wait until this broker has all that a partition's leader has committed
 * @dev: the topic
 * @partition: the partition
 *
 * Return: 0 or a negative errno.
 */
int kb_partition_catch_up(const struct kb_topic_dev *dev, int32_t partition)
{
	char *path = kb_asprintf("%s/%d.now", dev->dir, partition);
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), err = fd < 0 ? -errno : 0;
	int64_t end = kb_mono_ms() + CATCH_UP_MS;

	free(path);
	/* A partition that is missing or offline is reported later. */
	if (err)
		return err == -ENOENT || err == -EIO ? 0 : err;
	while (!err && is_behind(fd)) {
		if (kb_mono_ms() >= end)
			err = -ETIMEDOUT;
		else if (kb_poll(NULL, 0, CATCH_UP_STEP_MS))
			err = -EINTR;
	}
	close(fd);
	return err;
}

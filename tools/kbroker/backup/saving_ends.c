// SPDX-License-Identifier: GPL-2.0-only
/*
 * Where each partition of a backup ends.
 *
 * A follower learns late what is committed, and so does a new leader. But an in-sync replica has every
 * committed record in its log, and the device of any other asks the leader. So the ends of all logs are
 * noted first, and then the backup waits until each high watermark has reached its end.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "backup/saving.h"
#include "backup/source.h"
#include "kbroker.h"

/* For the high watermarks of all partitions together */
#define COMMIT_WAIT_MS	15000
/* For the devices of a topic that is being created */
#define DEVICE_WAIT_MS	2000

int kb_saving_refuse(int err, const char *topic, int32_t partition)
{
	char *hint = kb_asprintf("'kbroker partition describe %s' shows its state; --exclude %s leaves the topic out",
				 topic, topic);

	kb_fail(err, hint, "cannot back up %s partition %" PRId32 ": %s", topic, partition,
		err == -EBADMSG ? "its log has a damaged batch" :
		err == -ETIMEDOUT ? "its leader does not answer, or has lost records" : kb_errno_cause(err));
	free(hint);
	return KB_REFUSED;
}

static int note_end(int fd, struct kb_saved_partition *part)
{
	struct kbroker_position at;
	int err = kb_source_position(fd, &at);

	part->end = at.log_end;
	return err;
}

static int set_isolation(int fd, uint32_t isolation)
{
	return ioctl(fd, KBROKER_IOC_SET_ISOLATION, &isolation) ? -errno : 0;
}

/* Returns 0, 1 if the high watermark has stayed behind, or a negative errno. */
static int settle_end(int fd, struct kb_saved_partition *part, int64_t deadline)
{
	struct kbroker_position at;
	int err = set_isolation(fd, KBROKER_READ_UNCOMMITTED);
	bool behind = false;

	while (!err && !(err = kb_source_position(fd, &at))) {
		behind = at.high_watermark < part->end && at.high_watermark < at.log_end;
		if (!behind || kb_mono_ms() > deadline)
			break;
		if (kb_poll(NULL, 0, 5) && kb_interrupted())
			return -EINTR;
	}
	err = err ?: set_isolation(fd, KBROKER_READ_COMMITTED) ?: kb_source_position(fd, &at);
	if (err)
		return err;
	part->start = at.log_start;
	part->end = at.high_watermark > at.log_start ? at.high_watermark : at.log_start;
	return behind;
}

static int open_patiently(const char *root, const struct kb_topic *topic, int32_t partition, int64_t *deadline)
{
	int fd;

	while ((fd = kb_source_open(root, topic, partition)) == -ENODEV) {
		if (!*deadline)
			*deadline = kb_mono_ms() + DEVICE_WAIT_MS;
		if (kb_mono_ms() > *deadline || kb_poll(NULL, 0, 20))
			break;
	}
	return fd;
}

/* @settle_by: 0 in the first pass */
static int visit_all(struct kb_saving *saving, int64_t settle_by)
{
	int64_t devices_by = 0;
	int32_t p;
	size_t t;

	for (t = 0; t < saving->manifest.count; t++) {
		struct kb_saved_topic *saved = &saving->manifest.topics[t];

		for (p = 0; p < saved->topic.partitions && !saving->topics[t].gone; p++) {
			int fd = open_patiently(saving->root, &saved->topic, p, &devices_by), err = fd;

			if (fd >= 0) {
				err = settle_by ? settle_end(fd, &saved->parts[p], settle_by) :
				      note_end(fd, &saved->parts[p]);
				close(fd);
			}
			if (kb_interrupted())
				return kb_archive_refuse(-EINTR);
			if (err == -ENODEV)
				saving->topics[t].gone = true;
			else if (err < 0)
				return kb_saving_refuse(err, saved->topic.name, p);
			else if (err)
				kb_warn("%s partition %" PRId32 " has records that are not known to be committed; "
					"the backup ends before them, at offset %" PRId64,
					saved->topic.name, p, saved->parts[p].end);
		}
	}
	return KB_OK;
}

int kb_saving_find_ends(struct kb_saving *saving)
{
	return visit_all(saving, 0) ?: visit_all(saving, kb_mono_ms() + COMMIT_WAIT_MS);
}

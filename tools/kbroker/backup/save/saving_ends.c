// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Where each partition of a backup ends.
 *
 * A follower learns late what is committed, and so does a new leader. But an in-sync replica has every
 * committed record in its log, and the device of any other asks the leader. So the ends of all logs are
 * noted first, and then the backup waits until each high watermark has reached its end.
 *
 * The offsets of groups were read before. A program may have committed them for output that lies
 * behind an open transaction, so a backup with offsets also waits until those transactions end.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/save/saving.h"
#include "backup/source.h"
#include "codec/batch.h"

/* For the high watermarks of all partitions together */
#define COMMIT_WAIT_MS	15000
/* For all partitions that have no leader together, as during an election */
#define LEADER_WAIT_MS	30000
/* For the devices of a topic that is being created */
#define DEVICE_WAIT_MS	2000
/* A shorter wait for transactions is not worth a remark. */
#define QUIET_MS	2000

/**
 * struct withheld - the records that open transactions keep out of the backup
 * @offsets: in all partitions
 * @age_ms: of the oldest transaction
 * @topic: the topic of that transaction
 * @partition: its partition
 * @remarked: the user knows that the backup waits for a transaction
 */
struct withheld {
	int64_t offsets;
	int64_t age_ms;
	const char *topic;
	int32_t partition;
	bool remarked;
};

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

static int64_t timestamp_at(int fd, int64_t offset)
{
	struct kb_buffer buffer = { 0 };
	struct kbr_batch batch;
	int64_t timestamp = -1;
	ssize_t n;

	if (set_isolation(fd, KBROKER_READ_UNCOMMITTED) || lseek(fd, offset, SEEK_SET) < 0)
		return -1;
	n = kb_source_read(fd, &buffer, 0, KBR_BATCH_HEADER_LEN, offset + 1);
	if (n > 0 && !kbr_batch_decode(&batch, buffer.data, n))
		timestamp = batch.max_timestamp;
	free(buffer.data);
	return timestamp;
}

/*
 * Since when the transaction at @offset has been open. Producers choose their timestamps, so that of its first batch
 * counts only if the previous backup, which has not met the transaction, does not contradict it.
 */
static int64_t open_since(const struct kb_saving_topic *work, int32_t p, int fd, int64_t offset)
{
	const struct kb_saved_partition *old = p < work->previous.topic.partitions ? &work->previous.parts[p] : NULL;
	int64_t now = kb_now_ms(), since;

	if (old && old->withheld && old->end == offset)
		return old->withheld_since < now ? old->withheld_since : now;
	since = timestamp_at(fd, offset);
	return since > work->previous_ms && since < now ? since : now;
}

/* Returns 0, 1 if the high watermark has stayed behind, or a negative errno. */
static int await_commit(int fd, int64_t *end, int64_t deadline)
{
	struct kbroker_position at;
	int err = set_isolation(fd, KBROKER_READ_UNCOMMITTED);

	while (!err && !(err = kb_source_position(fd, &at))) {
		bool behind = at.high_watermark < *end && at.high_watermark < at.log_end;

		if (!behind || kb_mono_ms() > deadline) {
			*end = at.high_watermark < *end ? at.high_watermark : *end;
			return behind;
		}
		if (kb_poll(NULL, 0, 5) && kb_interrupted())
			return -EINTR;
	}
	return err;
}

static bool awaits_transactions(const struct kb_manifest *manifest)
{
	return !kb_opt_has("ignore-transactions") &&
	       (json_array_size(manifest->settings[KB_SETTING_OFFSET]) ||
		json_array_size(manifest->settings[KB_SETTING_QUEUE]));
}

/* A transaction that seems to hang gets the time to end. Returns as await_commit() does. */
static int settle_end(const struct kb_saving *saving, int fd, const struct kb_saved_topic *saved, int32_t p,
		      int64_t deadline, int64_t *age_ms, bool *remarked)
{
	const struct kb_saving_topic *work = &saving->topics[saved - saving->manifest.topics];
	struct kb_saved_partition *part = &saved->parts[p];
	int64_t committed = part->end, noted_ms = deadline - COMMIT_WAIT_MS, open_at = -1;
	int behind = await_commit(fd, &committed, deadline), err = behind < 0 ? behind : 0;
	struct kbroker_position at;

	do {
		err = err ?: set_isolation(fd, KBROKER_READ_COMMITTED) ?: kb_source_position(fd, &at);
		if (err)
			return err;
		part->start = at.log_start;
		part->end = at.high_watermark > at.log_start ? at.high_watermark : at.log_start;
		part->withheld = committed > part->end ? committed - part->end : 0;
		*age_ms = 0;
		if (!part->withheld)
			break;
		if (part->end != open_at)
			part->withheld_since = open_since(work, p, fd, part->end);
		open_at = part->end;
		/* It was open when the ends were noted, so all waits together are bounded. */
		*age_ms = MAX(kb_now_ms() - part->withheld_since, kb_mono_ms() - noted_ms);
		if (*age_ms > saving->hanging_ms ? kb_mono_ms() >= deadline :
		    !awaits_transactions(&saving->manifest))
			break;
		if (!*remarked && kb_mono_ms() - noted_ms > QUIET_MS) {
			kb_remark("waiting for an open transaction in %s partition %" PRId32,
				  saved->topic.name, p);
			*remarked = true;
		}
	} while (!kb_poll(NULL, 0, 200) || !kb_interrupted());
	return behind;
}

static int settle(struct kb_saving *saving, int fd, struct kb_saved_topic *saved, int32_t p, int64_t deadline,
		  struct withheld *all)
{
	struct kb_saved_partition *part = &saved->parts[p];
	int64_t age_ms = 0;
	int ret = settle_end(saving, fd, saved, p, deadline, &age_ms, &all->remarked);
	char span[24];

	if (ret < 0)
		return ret;
	if (ret)
		kb_saving_lacks(&saved->lacks, "%s partition %" PRId32 " from offset %" PRId64
				" on: its records are not known to be committed", saved->topic.name, p, part->end);
	if (age_ms > saving->hanging_ms) {
		kb_saving_lacks(&saved->lacks, "%" PRId64 " offsets of %s partition %" PRId32 " from %" PRId64
				" on: a transaction there has been hanging for %s", part->withheld,
				saved->topic.name, p, part->end, kb_human_span(age_ms, span));
	} else if (part->withheld) {
		if (!all->offsets || age_ms > all->age_ms) {
			all->age_ms = age_ms;
			all->topic = saved->topic.name;
			all->partition = p;
		}
		all->offsets += part->withheld;
	}
	return 0;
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

/**
 * struct survey - a look at the partitions' leaders
 * @saving: the backup
 * @give_up: note an error for those that cannot be read
 * @count: how many of them have no error yet
 */
struct survey {
	struct kb_saving *saving;
	bool give_up;
	size_t count;
};

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	struct survey *survey = arg;
	struct kb_manifest *manifest = &survey->saving->manifest;
	const struct kb_saved_topic *saved = kb_manifest_find(manifest,
							      kb_attr_text(msg->attrs[KBROKER_A_PARTITION_TOPIC]));
	uint32_t index = kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]);
	atomic_int *error;

	if (!saved || index >= (uint32_t)saved->topic.partitions ||
	    kb_attr_u8(msg->attrs[KBROKER_A_PARTITION_STATE]) != KBROKER_PARTITION_STATE_REMOTE ||
	    kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER]) >= 0)
		return;
	error = &survey->saving->topics[saved - manifest->topics].errors[index];
	survey->count += !*error;
	if (survey->give_up)
		*error = -EHOSTDOWN;
}

/* The device of a partition that has no replica here would wait for a leader, for minutes and one after the other. */
static size_t find_leaderless(struct kb_nl *nl, struct kb_saving *saving, bool give_up)
{
	struct survey survey = { saving, give_up };

	kb_nl_call(nl, kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP), take_partition, &survey);
	return survey.count;
}

static void await_leaders(struct kb_nl *nl, struct kb_saving *saving)
{
	int64_t deadline = kb_mono_ms() + LEADER_WAIT_MS;
	size_t count = saving->manifest.clustered ? find_leaderless(nl, saving, false) : 0;

	if (count)
		kb_remark("waiting for the leaders of %zu partition%s", count, count == 1 ? "" : "s");
	while (count && kb_mono_ms() < deadline && !kb_poll(NULL, 0, 500))
		count = find_leaderless(nl, saving, false);
	if (count)
		find_leaderless(nl, saving, true);
}

/*
 * A start ends a log at its damage, so no read meets that. Another replica's log ends later. Of the records before
 * the damage and those of the previous backup, the backup gets the longer run.
 */
static void take_cut_partition(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_saving *saving = arg;
	const struct kb_saved_topic *found = kb_manifest_find(&saving->manifest,
							      kb_attr_text(msg->attrs[KBROKER_A_PARTITION_TOPIC]));
	struct nlattr *damaged = msg->attrs[KBROKER_A_PARTITION_DAMAGED_OFFSET];
	uint32_t p = kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]);
	struct kb_saving_topic *work;
	struct kb_saved_topic *saved;

	if (!found || !damaged || p >= (uint32_t)found->topic.partitions)
		return;
	saved = &saving->manifest.topics[found - saving->manifest.topics];
	work = &saving->topics[found - saving->manifest.topics];
	if (work->gone || work->errors[p] || saved->parts[p].end > (int64_t)kb_attr_u64(damaged))
		return;
	if (p < (uint32_t)work->previous.topic.partitions && work->previous.parts[p].end > saved->parts[p].end)
		work->errors[p] = -EBADMSG;
	else
		kb_saving_lacks(&saved->lacks,
				"%s partition %" PRIu32 " from offset %" PRId64
				" on: its log has a corrupt batch", saved->topic.name, p,
				saved->parts[p].end);
}

/* @settle_by: 0 in the first pass */
static int visit_all(struct kb_nl *nl, struct kb_saving *saving, int64_t settle_by, struct withheld *withheld)
{
	int64_t devices_by = 0;
	int32_t p;
	size_t t;

	for (t = 0; t < saving->manifest.count; t++) {
		struct kb_saved_topic *saved = &saving->manifest.topics[t];

		for (p = 0; p < saved->topic.partitions && !saving->topics[t].gone; p++) {
			int fd, err;

			if (saving->topics[t].errors[p])
				continue;
			fd = open_patiently(saving->root, &saved->topic, p, &devices_by);
			err = fd < 0 ? fd : settle_by ? settle(saving, fd, saved, p, settle_by, withheld) :
			      note_end(fd, &saved->parts[p]);
			if (fd >= 0)
				close(fd);
			if (kb_interrupted())
				return kb_archive_refuse(-EINTR);
			if (err == -ENODEV)
				saving->topics[t].gone = true;
			else
				saving->topics[t].errors[p] = err;
			if (err && err != -ENODEV && saving->manifest.clustered)
				find_leaderless(nl, saving, true);
		}
	}
	return KB_OK;
}

int kb_saving_find_ends(struct kb_nl *nl, struct kb_saving *saving)
{
	struct withheld withheld = { 0 };
	char span[24];
	int err;

	await_leaders(nl, saving);
	if (visit_all(nl, saving, 0, NULL))
		return KB_REFUSED;
	err = kb_nl_call(nl, kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP), take_cut_partition, saving);
	if (err)
		return kb_nl_refused(nl, err, NULL, "cannot list the partitions");
	if (visit_all(nl, saving, kb_mono_ms() + COMMIT_WAIT_MS, &withheld))
		return KB_REFUSED;
	if (withheld.offsets)
		kb_warn("open transactions keep %" PRId64
			" offsets out of the backup; the oldest, in %s partition %" PRId32
			", began %s ago", withheld.offsets, withheld.topic, withheld.partition,
			kb_human_span(withheld.age_ms, span));
	return KB_OK;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * The file of a deleted topic has lines NAME=VALUE, so that an administrator can also restore the topic by hand. Each
 * partition has a line "log.N=START RECOVERY" unless both are 0; in a cluster the high watermark follows. A cluster
 * member adds a line "end.N=EPOCH END" for each log that it has.
 */
#include <linux/kernel.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/user_namespace.h>

#include "base/base64.h"
#include "broker/partition.h"
#include "broker/trash_record.h"
#include "codec/crc32c.h"
#include "control/config_set.h"
#include "storage/checkpoint.h"

/* File version 1 means that coordinators keep the deleted topic's transaction markers; all else is as in version 0. */
#define KBR_KEPT_MARKED		1
#define KBR_KEPT_PATH_SIZE	32
/* Generous buffer sizes: for the fixed lines together, for the lines of one partition, and for one config */
#define KBR_KEPT_HEAD		1024
#define KBR_KEPT_LOG_LINE	144
#define KBR_KEPT_CONFIG_LINE	(KBR_CONFIG_NAME_MAX + KBR_CONFIG_VALUE_MAX + 16)
#define KBR_KEPT_BYTES_MAX	(4u << 20)

#define KBR_KEPT_CONFIG		"config."
#define KBR_KEPT_LOG		"log."
#define KBR_KEPT_END		"end."
/*
 * The first line has the CRC-32C of the others. It uses a key that a later line sets again,
 * so a file without the checksum has the same keys.
 */
#define KBR_KEPT_SUM		"keep.ms=%010u\n"
#define KBR_KEPT_SUM_LEN	19

enum kbr_kept_field {
	KBR_KEPT_F_VERSION,
	KBR_KEPT_F_PARTITIONS,
	KBR_KEPT_F_REPLICAS,
	KBR_KEPT_F_UID,
	KBR_KEPT_F_GID,
	KBR_KEPT_F_MODE,
	KBR_KEPT_F_MAX_MS,
	KBR_KEPT_FIELDS,
};

static const struct {
	const char *name;
	s64 min;
	s64 max;
} kbr_kept_fields[KBR_KEPT_FIELDS] = {
	[KBR_KEPT_F_VERSION] = { "version", 0, KBR_KEPT_MARKED },
	[KBR_KEPT_F_PARTITIONS] = { "partitions", 1, KBR_TOPIC_PARTITIONS_MAX },
	[KBR_KEPT_F_REPLICAS] = { "replication.factor", 1, S16_MAX },
	[KBR_KEPT_F_UID] = { "uid", 0, U32_MAX },
	[KBR_KEPT_F_GID] = { "gid", 0, U32_MAX },
	[KBR_KEPT_F_MODE] = { "mode", 0, 0777 },
	[KBR_KEPT_F_MAX_MS] = { "keep.ms", 0, S64_MAX },
};

struct kbr_kept_reading {
	struct kbr_kept_record *record;
	s64 number[KBR_KEPT_FIELDS];
	bool has_id;
};

static void kbr_kept_path(u64 key, char path[KBR_KEPT_PATH_SIZE])
{
	snprintf(path, KBR_KEPT_PATH_SIZE, "deleted-%016llx", key);
}

static size_t kbr_kept_print_logs(struct kbr_topic *topic, char *text, size_t size)
{
	struct kbr_partition *part;
	s64 start, recovery, hw;
	unsigned int i;
	size_t len = 0;

	for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
		/* The replica was removed from this broker, so its old offsets are meaningless. */
		if (kbr_partition_state(part) == KBR_PARTITION_REMOTE)
			continue;
		start = kbr_log_start_checkpoint(&part->log);
		recovery = kbr_log_recovery_point(&part->log);
		hw = part->replicas ? kbr_partition_hw(part) : 0;
		if (!start && !recovery && !hw)
			continue;
		len += scnprintf(text + len, size - len, KBR_KEPT_LOG "%u=%lld %lld", i, start,
				 recovery);
		if (part->replicas)
			len += scnprintf(text + len, size - len, " %lld", hw);
		len += scnprintf(text + len, size - len, "\n");
	}
	return len;
}

static size_t kbr_kept_print_tails(struct kbr_topic *topic, char *text, size_t size)
{
	struct kbr_partition_tail tail;
	struct kbr_partition *part;
	unsigned int i;
	size_t len = 0;

	for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
		if (kbr_partition_get_tail(part, &tail))
			len += scnprintf(text + len, size - len, KBR_KEPT_END "%u=%d %lld\n", i,
					 tail.epoch, tail.end);
	return len;
}

static void kbr_kept_print_sum(const char *text, size_t len, char sum[KBR_KEPT_SUM_LEN + 1])
{
	sprintf(sum, KBR_KEPT_SUM, kbr_crc32c(0, text + KBR_KEPT_SUM_LEN, len - KBR_KEPT_SUM_LEN));
}

static bool kbr_kept_is_intact(const char *text, size_t len)
{
	char sum[KBR_KEPT_SUM_LEN + 1];

	if (len < KBR_KEPT_SUM_LEN)
		return false;
	kbr_kept_print_sum(text, len, sum);
	return str_has_prefix(text, "version=") || str_has_prefix(text, sum);
}

int kbr_kept_write(const struct kbr_kept *kept, struct kbr_topic *topic, bool still)
{
	const struct kbr_config_set *set = &topic->config_set;
	size_t size = KBR_KEPT_HEAD + (size_t)set->count * KBR_KEPT_CONFIG_LINE +
		      (size_t)kept->partitions * KBR_KEPT_LOG_LINE;
	char path[KBR_KEPT_PATH_SIZE], id[KBR_UUID_TEXT_LEN + 1], sum[KBR_KEPT_SUM_LEN + 1];
	char *text = kvmalloc(size, GFP_KERNEL);
	unsigned int i;
	size_t len;
	int err;

	if (!text)
		return -ENOMEM;
	kbr_uuid_print(topic->id, id);
	len = scnprintf(text, size, KBR_KEPT_SUM
			"version=%d\nname=%s\nid=%s\npartitions=%u\nreplication.factor=%u\nuid=%u\ngid=%u\nmode=%u\nkeep.ms=%lld\n",
			0, kept->marked ? KBR_KEPT_MARKED : 0, topic->name, id, kept->partitions,
			topic->replication_factor, from_kuid(&init_user_ns, topic->uid),
			from_kgid(&init_user_ns, topic->gid), topic->mode, kept->max_ms);
	for (i = 0; i < set->count; i++)
		len += scnprintf(text + len, size - len, KBR_KEPT_CONFIG "%s=%s\n",
				 set->entries[i].name, set->entries[i].value);
	len += kbr_kept_print_logs(topic, text + len, size - len);
	if (still)
		len += kbr_kept_print_tails(topic, text + len, size - len);
	kbr_kept_print_sum(text, len, sum);
	memcpy(text, sum, KBR_KEPT_SUM_LEN);
	kbr_kept_path(kept->key, path);
	err = kbr_checkpoint_replace(topic->broker->dir, path, text, len);
	kvfree(text);
	return err;
}

static int kbr_kept_get_log(struct kbr_kept_record *record, const char *index, char *value)
{
	char *start = strsep(&value, " "), *recovery = strsep(&value, " ");
	struct kbr_kept_log *log;
	u32 i;

	/* The line "partitions", which allocates record->logs, must precede this one. */
	if (!recovery || !record->logs || kstrtou32(index, 10, &i) || i >= record->topic.partitions)
		return -EBADMSG;
	log = &record->logs[i];
	if (kstrtos64(start, 10, &log->start) || kstrtos64(recovery, 10, &log->recovery) ||
	    (value && kstrtos64(value, 10, &log->hw)) ||
	    log->start < 0 || log->recovery < 0 || log->hw < 0)
		return -EBADMSG;
	if (!log->there)
		log->tail = (struct kbr_partition_tail) { .end = -1, .epoch = -1 };
	log->there = true;
	return 0;
}

static int kbr_kept_get_tail(struct kbr_kept_record *record, const char *index, char *value)
{
	char *epoch = strsep(&value, " ");
	struct kbr_kept_log *log;
	u32 i;

	if (!value || !record->logs || kstrtou32(index, 10, &i) || i >= record->topic.partitions)
		return -EBADMSG;
	log = &record->logs[i];
	if (kstrtos32(epoch, 10, &log->tail.epoch) || kstrtos64(value, 10, &log->tail.end) ||
	    log->tail.epoch < -1 || log->tail.end < -1)
		return -EBADMSG;
	log->there = true;
	return 0;
}

static int kbr_kept_get_number(struct kbr_kept_reading *reading, const char *name,
			       const char *value)
{
	struct kbr_kept_record *record = reading->record;
	unsigned int i;

	for (i = 0; i < KBR_KEPT_FIELDS; i++)
		if (!strcmp(kbr_kept_fields[i].name, name))
			break;
	if (i == KBR_KEPT_FIELDS || kstrtos64(value, 10, &reading->number[i]) ||
	    reading->number[i] < kbr_kept_fields[i].min ||
	    reading->number[i] > kbr_kept_fields[i].max)
		return -EBADMSG;
	if (i != KBR_KEPT_F_PARTITIONS)
		return 0;
	if (record->logs)
		return -EBADMSG;
	record->topic.partitions = reading->number[i];
	record->logs = kvcalloc(record->topic.partitions, sizeof(*record->logs), GFP_KERNEL);
	return record->logs ? 0 : -ENOMEM;
}

static int kbr_kept_get_line(struct kbr_kept_reading *reading, char *line)
{
	struct kbr_kept_record *record = reading->record;
	char *value = strchr(line, '=');

	if (!*line)
		return 0;
	if (!value)
		return -EBADMSG;
	*value++ = '\0';
	if (!strncmp(line, KBR_KEPT_CONFIG, strlen(KBR_KEPT_CONFIG)))
		return kbr_config_set_put(&record->topic.configs, line + strlen(KBR_KEPT_CONFIG),
					  value);
	if (!strncmp(line, KBR_KEPT_LOG, strlen(KBR_KEPT_LOG)))
		return kbr_kept_get_log(record, line + strlen(KBR_KEPT_LOG), value);
	if (!strncmp(line, KBR_KEPT_END, strlen(KBR_KEPT_END)))
		return kbr_kept_get_tail(record, line + strlen(KBR_KEPT_END), value);
	if (!strcmp(line, "name"))
		return strscpy(record->name, value, sizeof(record->name)) < 0 ? -EBADMSG : 0;
	if (!strcmp(line, "id")) {
		reading->has_id = true;
		return kbr_uuid_parse(value, record->topic.id);
	}
	return kbr_kept_get_number(reading, line, value);
}

static int kbr_kept_parse(struct kbr_kept_record *record, char *text)
{
	struct kbr_kept_reading reading = { .record = record };
	unsigned int i;
	char *line;
	int err = 0;

	for (i = 0; i < KBR_KEPT_FIELDS; i++)
		reading.number[i] = -1;
	while (!err && (line = strsep(&text, "\n")))
		err = kbr_kept_get_line(&reading, line);
	for (i = 0; i < KBR_KEPT_FIELDS && !err; i++)
		if (reading.number[i] < 0)
			err = -EBADMSG;
	if (err || !reading.has_id || kbr_topic_name_check(record->name, NULL))
		return err ?: -EBADMSG;
	record->topic.name = record->name;
	record->topic.replication_factor = reading.number[KBR_KEPT_F_REPLICAS];
	record->topic.uid = reading.number[KBR_KEPT_F_UID];
	record->topic.gid = reading.number[KBR_KEPT_F_GID];
	record->topic.mode = reading.number[KBR_KEPT_F_MODE];
	record->max_ms = reading.number[KBR_KEPT_F_MAX_MS];
	record->marked = reading.number[KBR_KEPT_F_VERSION] == KBR_KEPT_MARKED;
	return 0;
}

int kbr_kept_read(struct kbr_broker *broker, u64 key, struct kbr_kept_record *record)
{
	char path[KBR_KEPT_PATH_SIZE], *text;
	size_t len;
	int err;

	memset(record, 0, sizeof(*record));
	kbr_kept_path(key, path);
	err = kbr_checkpoint_read(broker->dir, path, KBR_KEPT_BYTES_MAX, &text, &len);
	if (err)
		return err;
	err = kbr_kept_is_intact(text, len) ? kbr_kept_parse(record, text) : -EBADMSG;
	kvfree(text);
	return err;
}

void kbr_kept_record_free(struct kbr_kept_record *record)
{
	kbr_config_set_free(&record->topic.configs);
	kvfree(record->logs);
	record->logs = NULL;
}

int kbr_kept_unlink(struct kbr_broker *broker, u64 key)
{
	char path[KBR_KEPT_PATH_SIZE];
	int err;

	kbr_kept_path(key, path);
	err = kbr_dir_unlink(broker->dir, path);
	return err == -ENOENT ? 0 : err;
}

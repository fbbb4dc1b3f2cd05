// SPDX-License-Identifier: GPL-2.0-only
/*
 * Handles partition directories that belong to no topic. The trash keeps the directories of deleted topics
 * (broker/trash.c). A directory left by a crash during a deletion or creation also moves to the trash, or is removed.
 * Any other directory is renamed, and the trash lists it until the operator removes it.
 */
#include <linux/ctype.h>
#include <linux/list_sort.h>
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "broker/topic.h"
#include "broker/trash.h"
#include "control/config_set.h"
#include "ops/broker_start.h"
#include "ops/broker_stray.h"

/* Maximum length of a file name, and the size of a "directory/file" path */
#define KBR_STRAY_NAME_MAX	255
#define KBR_STRAY_PATH_SIZE	(2 * KBR_STRAY_NAME_MAX + 2)

/* A directory entry that the scan has found */
struct kbr_stray {
	struct list_head node;
	char name[];
};

/**
 * struct kbr_stray_scan - the entries of a broker's directory that are not partitions of its topics
 * @broker: the broker
 * @why: the reason for a refusal, or NULL
 * @records: files that describe deleted topics
 * @kept: directories of deleted topics and deleted replicas, and stray ones of earlier starts
 * @found: directories of partitions without a topic
 */
struct kbr_stray_scan {
	struct kbr_broker *broker;
	struct kbr_refusal *why;
	struct list_head records;
	struct list_head kept;
	struct list_head found;
};

/* Split "<topic>-<n>"; false if it is no such name. */
static bool kbr_stray_split(const char *name, char *topic, u32 *partition)
{
	const char *dash = strrchr(name, '-');

	if (!dash || dash == name || dash - name > KBR_TOPIC_NAME_MAX || !isdigit(dash[1]) ||
	    (dash[1] == '0' && dash[2]) || kstrtou32(dash + 1, 10, partition))
		return false;
	memcpy(topic, name, dash - name);
	topic[dash - name] = '\0';
	return true;
}

/* Is @dir named like a partition that no topic has? */
static bool kbr_stray_is_lost(struct kbr_broker *broker, const char *dir)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic *topic;
	bool known = false;
	u32 partition;

	if (!kbr_stray_split(dir, name, &partition) || !strcmp(dir, KBR_METADATA_TOPIC "-0"))
		return false;
	topic = kbr_topic_lookup(broker, name);
	if (topic)
		known = partition < kbr_topic_partitions(topic);
	kbr_topic_put(topic);
	return !known;
}

/* Only collect the names, because the directory cannot be changed while it is being listed. */
static int kbr_stray_look(void *arg, const struct kbr_dirent *ent)
{
	struct kbr_stray_scan *scan = arg;
	struct kbr_stray *stray;
	struct list_head *to;
	size_t size;

	if (strlen(ent->name) > KBR_STRAY_NAME_MAX)
		return 0;
	if (!ent->is_dir && kbr_trash_is_record(ent->name))
		to = &scan->records;
	else if (ent->is_dir && kbr_trash_is_log(ent->name))
		to = &scan->kept;
	else if (ent->is_dir && kbr_stray_is_lost(scan->broker, ent->name))
		to = &scan->found;
	else
		return 0;
	size = strlen(ent->name) + 1;
	stray = kmalloc(struct_size(stray, name, size), GFP_KERNEL);
	if (!stray)
		return -ENOMEM;
	memcpy(stray->name, ent->name, size);
	list_add_tail(&stray->node, to);
	return 0;
}

/* Move @stray to the trash if a crash interrupted the deletion or the undeletion of its topic. */
static bool kbr_stray_adopt(struct kbr_broker *broker, const struct kbr_stray *stray)
{
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u32 partition;
	u8 id[16];

	return !kbr_log_read_topic_id(broker->dir, stray->name, id) &&
	       kbr_stray_split(stray->name, topic, &partition) &&
	       kbr_trash_adopt(broker, stray->name, partition, id);
}

/*
 * Is @stray left over from a deleted topic? Only its id proves that. A directory without one may
 * belong to a later topic of the same name, whose creation the metadata log has lost.
 */
static bool kbr_stray_is_deleted(struct kbr_broker *broker, const struct kbr_stray *stray)
{
	char topic[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_deleted *deleted;
	u32 partition;
	u8 id[16];

	if (!kbr_stray_split(stray->name, topic, &partition) ||
	    kbr_log_read_topic_id(broker->dir, stray->name, id))
		return false;
	list_for_each_entry(deleted, &broker->start->deleted, node)
		if (!strcmp(deleted->name, topic))
			return !memcmp(deleted->id, id, sizeof(id));
	return false;
}

struct kbr_stray_content {
	struct kbr_broker *broker;
	const char *name;
	char log[KBR_STRAY_NAME_MAX + 1];
	unsigned int logs;
};

static int kbr_stray_look_inside(void *arg, const struct kbr_dirent *ent)
{
	struct kbr_stray_content *content = arg;
	size_t len = strlen(ent->name);

	if (len < 4 || len > KBR_STRAY_NAME_MAX || strcmp(ent->name + len - 4, ".log"))
		return 0;
	strscpy(content->log, ent->name, sizeof(content->log));
	return ++content->logs > 1;
}

/* Was nothing ever written to @stray? It then has no segment, or a single empty one. */
static bool kbr_stray_is_empty(struct kbr_broker *broker, const struct kbr_stray *stray)
{
	struct kbr_stray_content *content;
	char path[KBR_STRAY_PATH_SIZE];
	struct kbr_file *file;
	bool empty = false;
	int err;

	content = kzalloc(sizeof(*content), GFP_KERNEL);
	if (!content)
		return false;
	err = kbr_dir_list(broker->dir, stray->name, kbr_stray_look_inside, content);
	if (!err && !content->logs) {
		empty = true;
	} else if (!err) {
		snprintf(path, sizeof(path), "%s/%s", stray->name, content->log);
		if (!kbr_file_open(broker->dir, path, KBR_FILE_RDONLY, &file)) {
			empty = !kbr_file_size(file);
			kbr_file_close(file);
		}
	}
	kfree(content);
	return empty;
}

/* Rename a directory of unknown origin to "NAME-stray", because it may hold data that must not be deleted. */
static void kbr_stray_set_aside(struct kbr_broker *broker, const struct kbr_stray *stray)
{
	char to[KBR_STRAY_PATH_SIZE];
	unsigned int i;
	int err = -EEXIST;

	for (i = 0; i < 100 && (err == -EEXIST || err == -ENOTEMPTY); i++) {
		if (i)
			snprintf(to, sizeof(to), "%s.%u-stray", stray->name, i);
		else
			snprintf(to, sizeof(to), "%s-stray", stray->name);
		err = kbr_dir_rename(broker->dir, stray->name, to);
	}
	if (err) {
		pr_warn("%s: %s belongs to no topic and cannot be renamed (%d)\n", broker->name,
			stray->name, err);
		return;
	}
	pr_warn("%s: %s belongs to no topic; renamed to %s\n", broker->name, stray->name, to);
	kbr_trash_found_log(broker, to);
}

/* Only rename the directory, as kbr_log_delete() does, so that a crash cannot leave it half deleted. */
static int kbr_stray_remove(struct kbr_broker *broker, const struct kbr_stray *stray)
{
	char to[KBR_STRAY_PATH_SIZE];

	snprintf(to, sizeof(to), "%.200s.%08x-delete", stray->name, get_random_u32());
	return kbr_dir_rename(broker->dir, stray->name, to);
}

void kbr_start_delete_leftovers(struct kbr_broker *broker)
{
	int err = kbr_log_delete_leftovers(broker->dir);

	/* The start can continue, because the leftovers' names cannot collide with a partition's. */
	if (err)
		pr_warn("%s: failed to finish earlier deletions (%d); trying again at the next startup\n",
			broker->name, err);
}

static void kbr_stray_free(struct list_head *strays)
{
	struct kbr_stray *stray, *next;

	list_for_each_entry_safe(stray, next, strays, node)
		kfree(stray);
}

/* List the broker's directory, and pass the result to @handle. If listing fails, all stays. */
static int kbr_stray_scan(struct kbr_broker *broker, int (*handle)(struct kbr_stray_scan *scan),
			  struct kbr_refusal *why)
{
	struct kbr_stray_scan scan = {
		.broker = broker,
		.why = why,
		.records = LIST_HEAD_INIT(scan.records),
		.kept = LIST_HEAD_INIT(scan.kept),
		.found = LIST_HEAD_INIT(scan.found),
	};
	int err = kbr_dir_list(broker->dir, "", kbr_stray_look, &scan) ?: handle(&scan);

	kbr_stray_free(&scan.records);
	kbr_stray_free(&scan.kept);
	kbr_stray_free(&scan.found);
	return err;
}

static int kbr_stray_register(struct kbr_stray_scan *scan)
{
	struct kbr_stray *stray;

	list_for_each_entry(stray, &scan->records, node)
		kbr_trash_found_record(scan->broker, stray->name);
	list_for_each_entry(stray, &scan->kept, node)
		kbr_trash_found_log(scan->broker, stray->name);
	return 0;
}

int kbr_start_find_trash(struct kbr_broker *broker)
{
	return kbr_stray_scan(broker, kbr_stray_register, NULL);
}

static int kbr_stray_tidy(struct kbr_stray_scan *scan)
{
	struct kbr_broker *broker = scan->broker;
	struct kbr_stray *stray;
	bool removed = false;

	list_for_each_entry(stray, &scan->found, node) {
		if (kbr_stray_adopt(broker, stray))
			continue;
		if (!kbr_stray_is_deleted(broker, stray) && !kbr_stray_is_empty(broker, stray))
			kbr_stray_set_aside(broker, stray);
		else if (!kbr_stray_remove(broker, stray))
			removed = true;
	}
	kbr_trash_found_all(broker);
	if (removed)
		kbr_start_delete_leftovers(broker);
	return 0;
}

int kbr_start_tidy(struct kbr_broker *broker)
{
	return kbr_stray_scan(broker, kbr_stray_tidy, NULL);
}

/* Read the id of @topic from @stray or a later directory. A crash can leave it in only one. */
static int kbr_stray_find_id(struct kbr_stray_scan *scan, struct kbr_stray *stray,
			     const char *topic, u8 id[16])
{
	size_t len = strlen(topic);

	list_for_each_entry_from(stray, &scan->found, node)
		if (!strncmp(stray->name, topic, len) &&
		    strrchr(stray->name, '-') == stray->name + len &&
		    !kbr_log_read_topic_id(scan->broker->dir, stray->name, id))
			return 0;
	return -EBADMSG;
}

/* Make the topic whose last partition is @stray, or check that @stray belongs to a known one. */
static int kbr_stray_guess_topic(struct kbr_stray_scan *scan, struct kbr_stray *stray)
{
	struct kbr_broker *broker = scan->broker;
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic_record found = { .name = name, .replication_factor = 1, .mode = 0600 };
	struct kbr_topic *named, *same;
	u32 last;
	int err;

	if (!kbr_stray_split(stray->name, name, &last) || last >= KBR_TOPIC_PARTITIONS_MAX ||
	    kbr_topic_name_check(name, NULL))
		return 0;
	found.partitions = last + 1;
	named = kbr_topic_lookup(broker, name);
	err = named ? kbr_log_read_topic_id(broker->dir, stray->name, found.id) :
		      kbr_stray_find_id(scan, stray, name, found.id);
	same = err ? NULL : kbr_topic_lookup_id(broker, found.id);
	if (err)
		err = named || kbr_stray_is_empty(broker, stray) ? 0 : err;
	else if (named != same)
		err = -EBADMSG;
	else if (!named)
		err = kbr_config_set_put(&found.configs, "retention.ms", "-1") ?:
		      kbr_config_set_put(&found.configs, "retention.bytes", "-1") ?:
		      kbr_start_found_topic(broker, &found, NULL);
	kbr_config_set_free(&found.configs);
	kbr_topic_put(named);
	kbr_topic_put(same);
	return err;
}

/* Sort the partitions of each topic by descending number. */
static int kbr_stray_order(void *arg, const struct list_head *a, const struct list_head *b)
{
	const char *left = list_entry(a, struct kbr_stray, node)->name;
	const char *right = list_entry(b, struct kbr_stray, node)->name;

	return (int)strlen(right) - (int)strlen(left) ?: strcmp(right, left);
}

static int kbr_stray_guess(struct kbr_stray_scan *scan)
{
	struct kbr_stray *stray;
	int err;

	list_sort(NULL, &scan->found, kbr_stray_order);
	list_for_each_entry(stray, &scan->found, node) {
		err = kbr_stray_guess_topic(scan, stray);
		if (err)
			return kbr_refuse(scan->why, err, 0,
					  "%s-0 is corrupt, and the topic of %.80s is unknown",
					  KBR_METADATA_TOPIC, stray->name);
		cond_resched();
	}
	return 0;
}

int kbr_start_guess_topics(struct kbr_broker *broker, struct kbr_refusal *why)
{
	broker->start->has_kept = false;
	broker->start->guessed = true;
	return kbr_stray_scan(broker, kbr_stray_guess, why);
}

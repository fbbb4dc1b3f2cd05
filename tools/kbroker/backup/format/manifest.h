/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The manifest of a backup, in memory and as text. README.rst describes the format. */
#ifndef KBROKER_TOOL_BACKUP_MANIFEST_H
#define KBROKER_TOOL_BACKUP_MANIFEST_H

#include "backup/format/settings.h"
#include "backup/format/values.h"
#include "transfer/catalog.h"

/* A manifest has format 2 only if it refers to an index object, which lists other objects (tree.h). */
#define KB_BACKUP_FORMAT	2
/* "NUMBER-TIME-RANDOM" and a NUL */
#define KB_BACKUP_ID_SIZE	40
#define KB_MANIFEST_BYTES_MAX	(1u << 30)
/* A stored object has at most this size, unless it consists of a single larger batch. */
#define KB_OBJECT_BYTES		(8u << 20)
#define KB_LIST_BYTES_MAX	(64u << 10)
#define KB_LIST_LEVEL_MAX	8

struct kb_tier_ref;

/**
 * struct kb_run - consecutive batches of a partition: a data object, or an index object ("list") of runs (tree.h)
 * @first: base offset of its first batch
 * @end: offset after its last batch
 * @oldest: least max timestamp of its batches with records; -1 if there are none
 * @newest: largest timestamp of its records; -1 if there are none
 * @records: its record count, without markers
 * @bytes: size of the object, or of the list itself
 * @level: 0 for an object; a list has runs of lower levels
 * @objects: for a list, the objects below it
 * @size: their bytes
 * @digest: SHA-256 of its bytes, after kb_store_blind()
 * @tier: NULL unless its batches are in a tier (tiered.h); no manifest or list has such a run
 */
struct kb_run {
	int64_t first;
	int64_t end;
	int64_t oldest;
	int64_t newest;
	int64_t records;
	uint32_t bytes;
	uint32_t level;
	int64_t objects;
	int64_t size;
	uint8_t digest[KB_DIGEST_LEN];
	struct kb_tier_ref *tier;
};

static inline int64_t kb_run_objects(const struct kb_run *run)
{
	return run->level ? run->objects : 1;
}

static inline int64_t kb_run_size(const struct kb_run *run)
{
	return run->level ? run->size : run->bytes;
}

/**
 * struct kb_tier_range - the offsets of a partition that a backup has left in the tier of its place
 * @id: the tier id; empty unless the partition has its tier in this place
 * @generation: objects of later generations do not belong to the backup
 * @start: the log start. The tier keeps all from here on while the backup exists
 * @end: where the backup's own runs take over; at most @start if those have all records
 * @bytes: the size of the tier's objects in between
 */
struct kb_tier_range {
	char id[23];
	uint32_t generation;
	int64_t start;
	int64_t end;
	int64_t bytes;
};

/**
 * struct kb_saved_partition - a partition in a backup
 * @start: its log start, or the end of @tier; the first run can begin before it
 * @end: the backup has all committed records from @start up to here
 * @withheld: number of committed offsets after @end that the backup omits because of an open transaction
 * @withheld_since: since when that transaction is known to be open, in ms since the epoch
 * @settled: for a restore with --until: records below this offset count as older than that time, whatever their
 *	timestamps
 * @covered: for a restore with --until: the offset from which the backups may lack records older than that time
 * @last_batch: base offset of the last batch of the last run, by which the next backup recognizes the log
 * @last_header: SHA-256 of that batch's header
 * @runs: the stored objects with the partition's batches, in offset order
 * @count: number of @runs
 * @tier: its records before @start
 */
struct kb_saved_partition {
	int64_t start;
	int64_t end;
	int64_t withheld;
	int64_t withheld_since;
	int64_t settled;
	int64_t covered;
	int64_t last_batch;
	uint8_t last_header[KB_DIGEST_LEN];
	struct kb_run *runs;
	size_t count;
	struct kb_tier_range tier;
};

/** kb_partition_log_start() - the first offset of a partition, also if that is in a tier */
static inline int64_t kb_partition_log_start(const struct kb_saved_partition *part)
{
	return part->tier.id[0] ? part->tier.start : part->start;
}

/** kb_partition_refers() - does a tier have records of @part that its runs lack? */
static inline bool kb_partition_refers(const struct kb_saved_partition *part)
{
	return kb_partition_log_start(part) < part->start;
}

/**
 * struct kb_saved_topic - a topic in a backup
 * @topic: with all its effective configs; its uid and gid are not used
 * @owner: the topic's Unix owner, as a JSON object with uid and name (kb_value_from_id())
 * @group: the topic's Unix group, in the same form
 * @parts: one for each partition
 * @records: its record count
 * @bytes: size of its objects
 * @lacks: describes the parts of the topic that the backup could not save, or is NULL
 */
struct kb_saved_topic {
	struct kb_topic topic;
	json_t *owner;
	json_t *group;
	struct kb_saved_partition *parts;
	int64_t records;
	int64_t bytes;
	char *lacks;
};

/**
 * struct kb_manifest - a backup
 * @id: its name
 * @started: ms since the epoch; it has all records that were committed before
 * @finished: ms since the epoch
 * @origin: id of the cluster, or of the directory of a standalone broker
 * @host: name of the machine that made it
 * @branch: number of the backup with which its branch began (branch.h); 0 for the first branch
 * @selection: the options that chose its topics; "" for all
 * @lacks: describes the data outside of topics that the backup could not save, or is NULL
 * @clustered: the backup is from a cluster
 * @secrets: the users have the hashes of their passwords
 * @added: bytes of the objects that it has written
 * @broker_configs: the broker configs that were set explicitly
 * @settings: a JSON array for each enum kb_setting_kind: users, ACLs, group offsets and so on
 * @topics: sorted by name
 * @count: number of @topics
 */
struct kb_manifest {
	char id[KB_BACKUP_ID_SIZE];
	int64_t started;
	int64_t finished;
	char *origin;
	char *host;
	int64_t branch;
	char *selection;
	char *lacks;
	bool clustered;
	bool secrets;
	int64_t added;
	struct kb_config_list broker_configs;
	json_t *settings[KB_SETTING_KINDS];
	struct kb_saved_topic *topics;
	size_t count;
};

/* manifest.c */
void kb_manifest_init(struct kb_manifest *manifest);
void kb_manifest_free(struct kb_manifest *manifest);
/** kb_manifest_add_topic() - append an empty topic; this can invalidate pointers to the other topics */
struct kb_saved_topic *kb_manifest_add_topic(struct kb_manifest *manifest);
struct kb_saved_topic *kb_manifest_find(const struct kb_manifest *manifest, const char *name);
/** kb_manifest_sum() - the sum of kb_saved_topic_sum() for all topics */
void kb_manifest_sum(const struct kb_manifest *manifest, int64_t *records, int64_t *bytes);
/** kb_manifests_alike() - are two backups from the same broker or cluster, with the same choice of topics? */
bool kb_manifests_alike(const struct kb_manifest *a, const struct kb_manifest *b);
/** kb_manifest_is_partial() - does the backup lack something that it was asked to save? */
bool kb_manifest_is_partial(const struct kb_manifest *manifest);
void kb_saved_topic_free(struct kb_saved_topic *topic);
/** kb_saved_topic_count() - set @topic->records and @topic->bytes from its runs */
void kb_saved_topic_count(struct kb_saved_topic *topic);
/** kb_saved_topic_sum() - its records and bytes, with those in a tier, where each offset counts */
void kb_saved_topic_sum(const struct kb_saved_topic *topic, int64_t *records, int64_t *bytes);
/** kb_saved_topic_refers() - kb_partition_refers() for any partition */
bool kb_saved_topic_refers(const struct kb_saved_topic *topic);
bool kb_saved_topic_compacted(const struct kb_saved_topic *topic);
bool kb_saved_topic_has_lists(const struct kb_saved_topic *topic);
void kb_partition_add_run(struct kb_saved_partition *part, const struct kb_run *run);
/** kb_partition_find_run() - index of the first run that ends after @offset; the count if none does */
size_t kb_partition_find_run(const struct kb_saved_partition *part, int64_t offset);
/** kb_config_number() - the value of a numeric config, or -1 */
int64_t kb_config_number(const struct kb_config_list *configs, const char *name);
/** kb_backup_id_length() - the length of the id with which @text begins, or 0 */
size_t kb_backup_id_length(const char *text);

/* manifest_write.c: the text, to be freed */
char *kb_manifest_print(const struct kb_manifest *manifest, size_t *len);
char *kb_runs_print(const struct kb_run *runs, size_t count, size_t *len);

/**
 * kb_manifest_parse() - read the text of a manifest, which is not trusted
 * @whole: also the runs and the settings
 * @why: result after a failure: the cause, as a clause
 *
 * Return: 0; -EBADMSG it is damaged; -EPROTONOSUPPORT it has a newer format. After a failure there is nothing to free.
 */
int kb_manifest_parse(const char *text, size_t len, bool whole, struct kb_manifest *manifest, char why[128]);
/**
 * kb_runs_parse() - parse @text, the content of the index object @list, and append its entries to @runs
 *
 * Return: false if the text is malformed or does not cover the offsets of @list.
 */
bool kb_runs_parse(const char *text, const struct kb_run *list, struct kb_saved_partition *runs);

#endif /* KBROKER_TOOL_BACKUP_MANIFEST_H */

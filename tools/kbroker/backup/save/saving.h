/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A backup that is being made. Unless they say otherwise, the functions return KB_OK or KB_REFUSED (reported). */
#ifndef KBROKER_TOOL_BACKUP_SAVING_H
#define KBROKER_TOOL_BACKUP_SAVING_H

#include <stdatomic.h>

#include "backup/format/damage.h"
#include "backup/format/tree.h"
#include "kbroker.h"

/**
 * struct kb_saving_topic - the state of one topic while it is being backed up
 * @previous: the topic in the last backup that has it; without a name if there is none
 * @previous_ms: when that backup began, or 0
 * @errors: for each partition, the negative errno with which it could not be read, or 0
 * @gone: its devices have disappeared
 */
struct kb_saving_topic {
	struct kb_saved_topic previous;
	int64_t previous_ms;
	atomic_int *errors;
	atomic_bool gone;
};

/**
 * struct kb_saving - a backup that is being made
 * @archive: its destination
 * @inventory: the objects there, if @has_inventory
 * @full: --full
 * @has_inventory: false with --full, and if the earlier backups have too many objects to list them each time
 * @damaged: the objects that a verify has marked
 * @manifest: the result
 * @topics: one for each topic of @manifest
 * @own_last: the id of this machine's last backup in the place, if it has noted one; or ""
 * @follows: the place has an earlier backup with the same origin and choice of topics
 * @lacks_offsets: some groups had no coordinator
 * @hanging_ms: the age from which an open transaction counts as hanging
 * @published: the manifest is in the place
 * @root: directory of the devices
 * @jobs: --jobs
 */
struct kb_saving {
	struct kb_archive archive;
	struct kb_inventory inventory;
	bool full;
	bool has_inventory;
	struct kb_keys damaged;
	struct kb_manifest manifest;
	struct kb_saving_topic *topics;
	char own_last[KB_BACKUP_ID_SIZE];
	bool follows;
	bool lacks_offsets;
	int64_t hanging_ms;
	bool published;
	char *root;
	int jobs;
};

/** kb_saving_find_ends() - set start and end of each partition, to cover all records that are committed now */
int kb_saving_find_ends(struct kb_nl *nl, struct kb_saving *saving);
/** kb_saving_refer() - let the partitions begin after the records that stay in the place's tier */
int kb_saving_refer(struct kb_nl *nl, struct kb_saving *saving);
/**
 * kb_saving_choose_branch() - set the branch of the manifest, whose partitions have their ends
 * @usable: result: the backup builds on this many of the archive's, since a copy made later ones
 */
int kb_saving_choose_branch(struct kb_saving *saving, size_t *usable);
/** kb_saving_copy() - write the objects that the store lacks, and give each partition its runs */
int kb_saving_copy(struct kb_saving *saving);

/* saving_partial.c */
/**
 * kb_saving_lacks() - warn that the backup lacks the data that @fmt describes
 *
 * The description is also stored in *@lacks, a field of the manifest or of a topic, unless that is already set.
 */
void kb_saving_lacks(char **lacks, const char *fmt, ...) kb_printf(2, 3);
/** kb_saving_fall_back() - use the previous backup's data for the partitions that could not be read */
void kb_saving_fall_back(struct kb_saving *saving);
/** kb_saving_keep_offsets() - add the offsets of the groups that only the earlier backup @old has */
void kb_saving_keep_offsets(struct kb_saving *saving, const struct kb_manifest *old);

/**
 * struct kb_heir - a partition whose backup reuses the stored objects (runs) of an earlier backup
 * @saving: the backup
 * @tree: identifies the partition and its backup store
 * @part: the partition in the new manifest, which receives the reused runs
 * @lost: reports an object that is missing or damaged
 * @copy: stores a lost object's records again, and returns whether it could; NULL: reuse either all runs or none
 * @arg: argument of @lost and @copy
 * @changes: how many runs were lost; 0 at first
 */
struct kb_heir {
	const struct kb_saving *saving;
	struct kb_tree tree;
	struct kb_saved_partition *part;
	void (*lost)(void *arg, const char *key);
	bool (*copy)(void *arg, const struct kb_run *lost, struct kb_run *again);
	void *arg;
	size_t changes;
};

/**
 * kb_saving_inherit() - reuse the stored objects of @old, the same partition in an earlier backup
 *
 * The reuse stops at a lost object that cannot be written again. Return: 0, or a negative errno from the store.
 */
int kb_saving_inherit(struct kb_heir *heir, const struct kb_saved_partition *old);
/** kb_saving_has_object() - is the object @key in the store with the size of @run, and not marked as damaged? */
bool kb_saving_has_object(const struct kb_saving *saving, const char *key, const struct kb_run *run);

#endif /* KBROKER_TOOL_BACKUP_SAVING_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* A backup that is being made. The functions return KB_OK or KB_REFUSED (reported). */
#ifndef KBROKER_TOOL_BACKUP_SAVING_H
#define KBROKER_TOOL_BACKUP_SAVING_H

#include <stdatomic.h>

#include "backup/archive.h"

/**
 * struct kb_saving_topic - the work on a topic
 * @previous: the topic in the last backup that has it; without a name if there is none
 * @gone: its devices have disappeared
 */
struct kb_saving_topic {
	struct kb_saved_topic previous;
	atomic_bool gone;
};

/**
 * struct kb_saving - a backup that is being made
 * @archive: its destination
 * @inventory: the objects there; empty with --full
 * @manifest: the result
 * @topics: one for each topic of @manifest
 * @root: directory of the devices
 * @jobs: --jobs
 */
struct kb_saving {
	struct kb_archive archive;
	struct kb_inventory inventory;
	struct kb_manifest manifest;
	struct kb_saving_topic *topics;
	char *root;
	int jobs;
};

/** kb_saving_find_ends() - set start and end of each partition, so that they hold all that is committed now */
int kb_saving_find_ends(struct kb_saving *saving);
/** kb_saving_copy() - write the objects that the store lacks, and give each partition its runs */
int kb_saving_copy(struct kb_saving *saving);
/** kb_saving_refuse() - report the errno @err of a partition's device */
int kb_saving_refuse(int err, const char *topic, int32_t partition);

#endif /* KBROKER_TOOL_BACKUP_SAVING_H */

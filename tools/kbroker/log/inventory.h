/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the directories of a broker with its metadata log, checkpoints and deleted topics. */
#ifndef KBROKER_TOOL_LOG_INVENTORY_H
#define KBROKER_TOOL_LOG_INVENTORY_H

#include "log/metadata.h"
#include "log/meta.h"
#include "log/problems.h"
#include "log/rights.h"

/* The files that "kbroker repair" sets aside are kept like a replica of this topic. */
#define KB_REPAIR_TOPIC		"__repair"
/* This file marks records that were set aside. */
#define KB_DIVERGED_FILE	"diverged"

/**
 * struct kb_brokerdir - a broker's directory
 * @path: as the user has given it
 * @top: its real path
 * @error: errno if it cannot be listed
 * @own: it is kbroker's, not Kafka's
 * @member: the broker is in a cluster
 * @meta: its meta.properties
 * @tables: its checkpoints
 * @rights: the result of kb_rights_check() for each file
 * @metadata: its metadata log
 * @logs: all logs that are there or should be, sorted by topic and partition
 * @count: number of @logs
 * @revised: topics whose directories contradict @metadata, as these show them
 * @revised_count: number of @revised
 * @undescribed: names of the damaged files of deleted topics
 * @undescribed_count: number of @undescribed
 * @problems: the findings outside the logs
 */
struct kb_brokerdir {
	const char *path;
	char *top;
	int error;
	bool own;
	bool member;
	struct kb_meta meta;
	struct kb_offset_table tables[KB_CHECKPOINTS];
	int rights[KB_RIGHTS_FILES];
	struct kb_metadata metadata;
	struct kb_log *logs;
	size_t count;
	struct kb_metadata_entry *revised;
	size_t revised_count;
	char **undescribed;
	size_t undescribed_count;
	struct kb_problems problems;
};

/** kb_is_broker_dir() - does @path have any of the files that only a broker's directory has? */
bool kb_is_broker_dir(const char *path);
/** kb_brokerdir_take() - fill @inv. @path must stay valid until the release. */
void kb_brokerdir_take(const char *path, struct kb_brokerdir *inv);
/** kb_brokerdir_distrusts() - does a start lack the checkpoint @which, although there was one? */
bool kb_brokerdir_distrusts(const struct kb_brokerdir *inv, enum kb_checkpoint which);
/** kb_brokerdir_tiered_start() - the row with the log start of a tiered @log, or NULL */
const struct kb_offset_row *kb_brokerdir_tiered_start(const struct kb_brokerdir *inv,
						      const struct kb_log *log);
/** kb_brokerdir_is_orphan() - is @log of a deleted topic whose file is lost? */
bool kb_brokerdir_is_orphan(const struct kb_brokerdir *inv, const struct kb_log *log);
void kb_brokerdir_release(struct kb_brokerdir *inv);

#endif /* KBROKER_TOOL_LOG_INVENTORY_H */

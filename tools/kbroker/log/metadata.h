/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The topics and the broker's settings, as the metadata log has them. */
#ifndef KBROKER_TOOL_LOG_METADATA_H
#define KBROKER_TOOL_LOG_METADATA_H

#include "log/scan.h"

enum kb_metadata_type {
	KB_RECORD_TOPIC = 1,
	KB_RECORD_DELETION,
	KB_RECORD_BROKER,
};

/** struct kb_metadata_config - a config; @attr is the attribute that has it */
struct kb_metadata_config {
	uint16_t attr;
	const char *name;
	const char *value;
};

/**
 * struct kb_metadata_entry - the last record about a topic or the broker
 * @type: 0 if there is none
 * @offset: its offset
 * @doubtful: a later one may be lost
 * @name: of the topic; "" for the broker
 * @id: of the topic
 * @partitions: of the topic
 * @replicas: its replication factor
 * @uid: the owner
 * @gid: the group
 * @mode: the permissions
 * @producer_ids: of the broker
 * @configs: its configs
 * @count: number of @configs
 * @value: the record's value, which holds the strings
 */
struct kb_metadata_entry {
	enum kb_metadata_type type;
	int64_t offset;
	bool doubtful;
	const char *name;
	uint8_t id[16];
	uint32_t partitions;
	uint16_t replicas;
	uint32_t uid;
	uint32_t gid;
	uint16_t mode;
	int64_t producer_ids;
	struct kb_metadata_config *configs;
	size_t count;
	char *value;
};

/**
 * struct kb_metadata - the contents of a metadata log
 * @entries: sorted by their names, so the broker's is the first
 * @count: number of @entries
 * @lossy: records are lost
 * @unknown: the log cannot be read, or has a record that this version does not understand
 */
struct kb_metadata {
	struct kb_metadata_entry *entries;
	size_t count;
	bool lossy;
	bool unknown;
};

void kb_metadata_read(const struct kb_log *log, struct kb_metadata *metadata);
/** kb_metadata_find() - the entry of the topic @name, or with "" the broker's; or NULL */
struct kb_metadata_entry *kb_metadata_find(const struct kb_metadata *metadata, const char *name);
/** kb_metadata_config() - the value of the config @name in @entry, which may be NULL; or NULL */
const char *kb_metadata_config(const struct kb_metadata_entry *entry, const char *name);
/** kb_metadata_encode() - the value of a record for @entry, to be freed */
char *kb_metadata_encode(const struct kb_metadata_entry *entry, size_t *len);
void kb_metadata_release(struct kb_metadata *metadata);

#endif /* KBROKER_TOOL_LOG_METADATA_H */

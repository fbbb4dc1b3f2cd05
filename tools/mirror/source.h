/* SPDX-License-Identifier: GPL-2.0-only */
/* Questions to the source of a mirror: its topics, their ends and configs, and its groups. They block. */
#ifndef KBROKER_MIRROR_SOURCE_H
#define KBROKER_MIRROR_SOURCE_H

#include "mirror.h"
#include "transfer/catalog.h"

/* The first offset of a partition and the one after its last; -1 if its leader has not answered */
struct kb_range {
	int64_t start;
	int64_t end;
};

/**
 * struct kb_source_topic - a topic of the source
 * @name: its name
 * @partitions: how many
 * @ranges: one for each
 * @configs: the effective ones; empty if they are unknown
 * @configs_refused: the source will not show them
 */
struct kb_source_topic {
	char *name;
	int32_t partitions;
	struct kb_range *ranges;
	struct kb_config_list configs;
	bool configs_refused;
};

/**
 * struct kb_source_survey - the topics that a mirror has chosen
 * @began_ms: nothing in it is older than this, by kb_mono_ms()
 * @began_wall_ms: the same by kb_now_ms()
 * @answered: the source has listed its topics
 * @error: why it has not, or why a leader has not answered; or NULL
 * @topics: sorted by name
 * @count: how many
 */
struct kb_source_survey {
	int64_t began_ms;
	int64_t began_wall_ms;
	bool answered;
	char *error;
	struct kb_source_topic *topics;
	size_t count;
};

/**
 * struct kb_source_group - a consumer group of the source
 * @name: its name
 * @has_members: it is known to have some
 * @offsets: its committed offsets; NULL if the source has not sent them
 * @error: why it has not
 */
struct kb_source_group {
	char *name;
	bool has_members;
	rd_kafka_topic_partition_list_t *offsets;
	rd_kafka_resp_err_t error;
};

/**
 * struct kb_source_groups - the groups that a mirror has chosen
 * @list: groups
 * @count: how many
 * @error: why groups or their offsets are missing, or NULL
 */
struct kb_source_groups {
	struct kb_source_group *list;
	size_t count;
	char *error;
};

struct kb_source;

/** kb_source_new() - a client, or NULL (reported); with @committed, partitions end before open transactions */
struct kb_source *kb_source_new(const struct kb_mirror *mirror, bool committed);

struct kb_source_survey *kb_source_survey(struct kb_source *source, bool with_configs);
const struct kb_source_topic *kb_source_topic_find(const struct kb_source_survey *survey, const char *topic);
void kb_source_survey_free(struct kb_source_survey *survey);

void kb_source_groups(struct kb_source *source, struct kb_source_groups *groups);
void kb_source_groups_free(struct kb_source_groups *groups);

#endif /* KBROKER_MIRROR_SOURCE_H */

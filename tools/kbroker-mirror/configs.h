/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A mirror copies the configs that decide which records a topic accepts and keeps. Each side keeps its own configs
 * for disks and replicas.
 */
#ifndef KBROKER_MIRROR_CONFIGS_H
#define KBROKER_MIRROR_CONFIGS_H

#include <librdkafka/rdkafka.h>

#include "transfer/catalog.h"

/*
 * A mirror deletes records when the source does, and its copies can need more space than the originals. So the
 * local retention.bytes is -1 until "promote" makes the topic an ordinary one.
 */
#define KB_CONFIG_SUSPENDED "retention.bytes"

/** kb_configs_take() - add the configs of librdkafka's answer that have a value */
void kb_configs_take(struct kb_config_list *configs, const rd_kafka_ConfigResource_t *resource);
const char *kb_configs_value(const struct kb_config_list *configs, const char *name, const char *otherwise);
int64_t kb_configs_number(const struct kb_config_list *configs, const char *name, int64_t otherwise);
/** kb_configs_policy_has() - does cleanup.policy in @configs include @word ("compact" or "delete")? */
bool kb_configs_policy_has(const struct kb_config_list *configs, const char *word);
/** kb_configs_retention_ms() - the age at which retention removes records, or -1 */
int64_t kb_configs_retention_ms(const struct kb_config_list *configs);
/**
 * kb_configs_codec() - choose the enum kbroker_codec with which a mirror stores a topic
 *
 * @chosen is the codec of --compression. If it is -1, compression.type in the @source configs decides.
 */
int kb_configs_codec(const struct kb_config_list *source, int chosen);
bool kb_configs_is_copied(const char *name);

/**
 * kb_configs_wanted() - the configs of a source's topic that are copied, as the local broker prints them
 * @changed: result, to be freed: the names of the configs whose values were adjusted to the nearest that the local
 *	broker accepts; NULL if there are none. The pointer itself may be NULL
 */
void kb_configs_wanted(const struct kb_config_list *source, struct kb_config_list *wanted, char **changed);
/** kb_configs_left_out() - the names of the source topic's configs that are not copied, to be freed; or NULL */
char *kb_configs_left_out(const struct kb_config_list *source);

/**
 * kb_configs_apply() - give a mirror's topic the configs of kb_configs_wanted(), and load its configs again
 * @refused: result: a config that decides when records are removed, and that the broker refuses; or NULL
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_configs_apply(struct kb_nl *nl, struct kb_topic *local, const struct kb_config_list *wanted,
		     const char **refused);

#endif /* KBROKER_MIRROR_CONFIGS_H */

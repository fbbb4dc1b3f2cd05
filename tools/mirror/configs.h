/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The configs that a mirror copies: those that decide which records a topic takes and keeps. The configs about disks
 * and replicas stay as each side has them.
 */
#ifndef KBROKER_MIRROR_CONFIGS_H
#define KBROKER_MIRROR_CONFIGS_H

#include "transfer/catalog.h"

/*
 * A mirror follows the start of the source's log, and its records can take more room than the source's. So this
 * config is -1 until the promotion.
 */
#define KB_CONFIG_SUSPENDED "retention.bytes"

const char *kb_configs_value(const struct kb_config_list *configs, const char *name, const char *otherwise);
int64_t kb_configs_number(const struct kb_config_list *configs, const char *name, int64_t otherwise);
/** kb_configs_policy_has() - does cleanup.policy have @word? */
bool kb_configs_policy_has(const struct kb_config_list *configs, const char *word);
/** kb_configs_retention_ms() - the age at which retention removes records, or -1 */
int64_t kb_configs_retention_ms(const struct kb_config_list *configs);
/** kb_configs_codec() - the enum kbroker_codec of a mirror's topic; @chosen is that of --compression, or -1 */
int kb_configs_codec(const struct kb_config_list *source, int chosen);
bool kb_configs_is_copied(const char *name);

/**
 * kb_configs_wanted() - the configs of a source's topic that are copied, as the local broker prints them
 * @changed: result, to be freed: names those that get the nearest value that the broker takes, or NULL. May be NULL
 */
void kb_configs_wanted(const struct kb_config_list *source, struct kb_config_list *wanted, char **changed);
/** kb_configs_left_out() - the names of the others that the source's topic sets, to be freed; or NULL */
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

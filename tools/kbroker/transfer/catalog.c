// SPDX-License-Identifier: GPL-2.0-or-later
/* The broker's topics with their configs; see catalog.h. */
#include <fnmatch.h>
#include <inttypes.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "kernel/objects.h"
#include "transfer/catalog.h"

const struct kb_config *kb_config_list_find(const struct kb_config_list *configs, const char *name)
{
	size_t i;

	for (i = 0; i < configs->count; i++)
		if (!strcmp(configs->list[i].name, name))
			return &configs->list[i];
	return NULL;
}

struct kb_config *kb_config_list_put(struct kb_config_list *configs, const char *name,
				     const char *value, bool is_default)
{
	struct kb_config *config = (struct kb_config *)kb_config_list_find(configs, name);
	char *copy = value ? kb_strdup(value) : NULL;

	if (!config) {
		configs->list = kb_realloc(configs->list, (configs->count + 1) * sizeof(*config));
		config = &configs->list[configs->count++];
		*config = (struct kb_config) { .name = kb_strdup(name) };
	}
	free(config->value);
	config->value = copy;
	config->is_default = is_default;
	config->is_unset = false;
	return config;
}

void kb_config_list_free(struct kb_config_list *configs)
{
	while (configs->count--) {
		free(configs->list[configs->count].name);
		free(configs->list[configs->count].value);
	}
	free(configs->list);
	*configs = (struct kb_config_list) { 0 };
}

struct kb_topic *kb_catalog_add(struct kb_catalog *catalog, const struct kb_nl_msg *msg)
{
	const struct nlattr *id = msg->attrs[KBROKER_A_TOPIC_ID];
	struct kb_topic *topic;

	catalog->list = kb_realloc(catalog->list, (catalog->count + 1) * sizeof(*topic));
	topic = &catalog->list[catalog->count++];
	*topic = (struct kb_topic) {
		.name = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_TOPIC_NAME])),
		.partitions = (int32_t)kb_attr_u32(msg->attrs[KBROKER_A_TOPIC_PARTITIONS]),
		.replication_factor = kb_attr_u16(msg->attrs[KBROKER_A_TOPIC_REPLICATION_FACTOR]),
		.uid = kb_attr_u32(msg->attrs[KBROKER_A_TOPIC_UID]),
		.gid = kb_attr_u32(msg->attrs[KBROKER_A_TOPIC_GID]),
		.mode = kb_attr_u16(msg->attrs[KBROKER_A_TOPIC_MODE]),
		.internal = msg->attrs[KBROKER_A_TOPIC_INTERNAL],
	};
	if (id && nla_len(id) == sizeof(topic->id))
		memcpy(topic->id, nla_data(id), sizeof(topic->id));
	return topic;
}

static void take_topic(const struct kb_nl_msg *msg, void *catalog)
{
	kb_catalog_add(catalog, msg);
}

static int compare_topics(const void *a, const void *b)
{
	return strcmp(((const struct kb_topic *)a)->name, ((const struct kb_topic *)b)->name);
}

void kb_catalog_sort(struct kb_catalog *catalog)
{
	if (catalog->count)
		qsort(catalog->list, catalog->count, sizeof(*catalog->list), compare_topics);
}

int kb_catalog_load(struct kb_nl *nl, struct kb_catalog *catalog)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_TOPIC_GET, NLM_F_DUMP);
	int err;

	*catalog = (struct kb_catalog) { 0 };
	err = kb_nl_call(nl, msg, take_topic, catalog);
	/* Without a broker the dump is empty. */
	if (!err && !catalog->count)
		err = kb_check_broker(nl);
	if (err) {
		kb_catalog_free(catalog);
		return kb_nl_refused(nl, err, NULL, "cannot list the topics");
	}
	kb_catalog_sort(catalog);
	return KB_OK;
}

struct kb_topic *kb_catalog_find(const struct kb_catalog *catalog, const char *name)
{
	const struct kb_topic key = { .name = (char *)name };

	return catalog->count ? bsearch(&key, catalog->list, catalog->count, sizeof(key), compare_topics) : NULL;
}

void kb_catalog_free(struct kb_catalog *catalog)
{
	while (catalog->count--) {
		free(catalog->list[catalog->count].name);
		kb_config_list_free(&catalog->list[catalog->count].configs);
	}
	free(catalog->list);
	*catalog = (struct kb_catalog) { 0 };
}

static void take_config(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t source = kb_attr_u8(msg->attrs[KBROKER_A_CONFIG_ENTRY_SOURCE]);
	struct kb_config *config;

	config = kb_config_list_put(arg, kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_NAME]),
				    kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_VALUE]),
				    source != KBROKER_CONFIG_SOURCE_TOPIC);
	config->is_unset = source == KBROKER_CONFIG_SOURCE_DEFAULT;
}

int kb_topic_load_configs(struct kb_nl *nl, struct kb_topic *topic)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_CONFIG_GET, NLM_F_DUMP);
	int err;

	kb_config_list_free(&topic->configs);
	kb_put_text(msg, KBROKER_A_CONFIG_ENTRY_TOPIC, topic->name);
	err = kb_nl_call(nl, msg, take_config, &topic->configs);
	return err ? kb_nl_refused(nl, err, NULL, "cannot read the configs of topic %s", topic->name) : KB_OK;
}

const char *kb_topic_mirror_source(const struct kb_topic *topic)
{
	const struct kb_config *config = kb_config_list_find(&topic->configs, KB_CONFIG_MIRROR);

	return config && config->value && *config->value ? config->value : NULL;
}

static int send_topic(struct kb_nl *nl, uint8_t cmd, const struct kb_topic *topic)
{
	struct nl_msg *msg = kb_request(nl, cmd, 0);
	bool create = cmd == KBROKER_CMD_TOPIC_NEW;
	uint32_t op = 0;
	size_t i;
	int err;

	kb_put_text(msg, KBROKER_A_TOPIC_NAME, topic->name);
	if (topic->partitions)
		kb_put_u32(msg, KBROKER_A_TOPIC_PARTITIONS, (uint32_t)topic->partitions);
	if (create && topic->replication_factor)
		kb_put_u16(msg, KBROKER_A_TOPIC_REPLICATION_FACTOR, (uint16_t)topic->replication_factor);
	if (topic->uid >= 0)
		kb_put_u32(msg, KBROKER_A_TOPIC_UID, (uint32_t)topic->uid);
	if (topic->gid >= 0)
		kb_put_u32(msg, KBROKER_A_TOPIC_GID, (uint32_t)topic->gid);
	if (topic->mode >= 0)
		kb_put_u16(msg, KBROKER_A_TOPIC_MODE, (uint16_t)topic->mode);
	for (i = 0; i < topic->configs.count; i++) {
		const struct kb_config *config = &topic->configs.list[i];
		struct nlattr *nest;

		if (create && !config->value)
			continue;
		nest = kb_put_nest(msg, KBROKER_A_TOPIC_CONFIG);
		kb_put_text(msg, KBROKER_A_CONFIG_NAME, config->name);
		if (config->value)
			kb_put_text(msg, KBROKER_A_CONFIG_VALUE, config->value);
		nla_nest_end(msg, nest);
	}
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	return kb_op_result(nl, err, op, NULL, "cannot %s topic %s", create ? "create" : "alter", topic->name);
}

int kb_topic_create(struct kb_nl *nl, const struct kb_topic *topic)
{
	return send_topic(nl, KBROKER_CMD_TOPIC_NEW, topic);
}

int kb_topic_change(struct kb_nl *nl, const struct kb_topic *change)
{
	return send_topic(nl, KBROKER_CMD_TOPIC_SET, change);
}

int kb_partition_trim(struct kb_nl *nl, const char *topic, int32_t partition, int64_t offset)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_PARTITION_SET, 0);
	uint32_t op = 0;
	int err;

	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, (uint32_t)partition);
	kb_put_u64(msg, KBROKER_A_PARTITION_LOG_START, (uint64_t)offset);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	return kb_op_result(nl, err, op, NULL,
			    "cannot set the start of %s partition %" PRId32 " to offset %" PRId64,
			    topic, partition, offset);
}

bool kb_name_matches(const char *pattern, const char *name)
{
	regex_t regex;
	bool matches;

	if (pattern[0] != '^')
		return !strcmp(pattern, name) || !fnmatch(pattern, name, 0);
	if (regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB))
		return false;
	matches = !regexec(&regex, name, 0, NULL, 0);
	regfree(&regex);
	return matches;
}

int kb_check_pattern(const char *pattern)
{
	char reason[128];
	regex_t regex;
	int err;

	if (!pattern[0])
		return kb_usage("a name or a pattern must not be empty");
	if (pattern[0] != '^')
		return KB_OK;
	err = regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB);
	if (!err) {
		regfree(&regex);
		return KB_OK;
	}
	regerror(err, &regex, reason, sizeof(reason));
	return kb_usage("'%s' is not a valid regular expression: %s", pattern, reason);
}

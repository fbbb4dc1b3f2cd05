// SPDX-License-Identifier: GPL-2.0-only
/*
 * The configs of a mirror's topic. It gets those that decide which records it takes and keeps, with the values that
 * are in effect at the source, which may be defaults of its brokers. Those about disks and replicas stay local.
 */
#include <stdlib.h>
#include <string.h>

#include "follow.h"
#include "kbroker.h"

/**
 * struct copied - a config that is copied
 * @name: its name
 * @older: its name in older versions of Kafka, or NULL
 * @vital: it decides when records are removed. The topic always sets it, and is not copied without it
 */
static const struct copied {
	const char *name;
	const char *older;
	bool vital;
} copied[] = {
	{ "cleanup.policy", NULL, true },
	{ "retention.bytes", NULL, true },
	{ "retention.ms", NULL, true },
	{ "compression.type" },
	{ "delete.retention.ms" },
	{ "max.compaction.lag.ms" },
	{ "max.message.bytes" },
	{ "message.timestamp.after.max.ms", "message.timestamp.difference.max.ms" },
	{ "message.timestamp.before.max.ms", "message.timestamp.difference.max.ms" },
	{ "message.timestamp.type" },
	{ "min.cleanable.dirty.ratio" },
	{ "min.compaction.lag.ms" },
	{ "segment.bytes" },
	{ "segment.jitter.ms" },
	{ "segment.ms" },
};

static const char *value_of(const struct kb_config_list *configs, const char *name, const char *otherwise)
{
	const struct kb_config *config = kb_config_list_find(configs, name);

	return config && config->value ? config->value : otherwise;
}

static uint64_t hash_configs(uint64_t hash, const struct kb_config_list *configs)
{
	size_t i;

	for (i = 0; i < configs->count; i++) {
		const struct kb_config *config = &configs->list[i];

		hash = kb_hash(hash + config->is_default, config->value, config->value ? strlen(config->value) : 0);
	}
	return hash;
}

static bool is_copied(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(copied); i++)
		if (!strcmp(copied[i].name, name) || (copied[i].older && !strcmp(copied[i].older, name)))
			return true;
	return false;
}

static void remark_left_out(struct kb_follow_topic *topic, const struct kb_config_list *configs)
{
	char *names = NULL, *before;
	uint64_t hash;
	size_t i;

	for (i = 0; i < configs->count; i++) {
		const char *name = configs->list[i].name;

		if (configs->list[i].is_default || is_copied(name) || !strcmp(name, KB_CONFIG_MIRROR))
			continue;
		before = names;
		names = kb_asprintf("%s%s%s", before ?: "", before ? ", " : "", name);
		free(before);
	}
	hash = names ? kb_hash(KB_HASH_INIT, names, strlen(names)) : 0;
	if (names && hash != topic->left_out)
		kb_remark("topic %s: these configs are about the source's brokers, and are not copied: %s", topic->name,
			  kb_disarm(names));
	topic->left_out = hash;
	free(names);
}

/* One config that the broker refuses must not keep the others out. Returns a vital one that it refuses, or NULL. */
static const char *set_each(struct kb_nl *nl, const struct kb_topic *change)
{
	struct kb_topic one = *change;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(copied); i++) {
		one.configs = (struct kb_config_list){
			(struct kb_config *)kb_config_list_find(&change->configs, copied[i].name), 1
		};
		if (one.configs.list && (change->configs.count == 1 || kb_topic_change(nl, &one)) && copied[i].vital)
			return copied[i].name;
	}
	return NULL;
}

static bool set_configs(struct kb_nl *nl, struct kb_follow_topic *topic, struct kb_topic *local,
			const struct kb_config_list *source)
{
	struct kb_topic change = KB_TOPIC_INIT(topic->name);
	const char *refused = NULL;
	bool good = true;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(copied); i++) {
		const struct kb_config *here = kb_config_list_find(&local->configs, copied[i].name);
		const struct kb_config *there = kb_config_list_find(source, copied[i].name);

		if (!there && copied[i].older)
			there = kb_config_list_find(source, copied[i].older);
		if (!here || !there)
			continue;
		if (strcmp(here->value ?: "", there->value) ||
		    (here->is_default && (copied[i].vital || !there->is_default)))
			kb_config_list_put(&change.configs, copied[i].name, there->value, false);
	}
	if (change.configs.count) {
		if (kb_topic_change(nl, &change))
			refused = set_each(nl, &change);
		good = !refused && !kb_topic_load_configs(nl, local);
	}
	if (refused)
		kb_trouble_set(&topic->trouble, topic->name, -1,
			       "the local broker refuses %s=%s; 'kbroker topic alter' shows why", refused,
			       value_of(source, refused, ""));
	kb_config_list_free(&change.configs);
	return good;
}

bool kb_follow_configs(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_topic *topic,
		       struct kb_topic *local, const struct kb_source_topic *source)
{
	const struct kb_config_list *configs = &source->configs;
	uint64_t hash = hash_configs(KB_HASH_INIT, configs);
	int codec;

	if (!configs->count) {
		if (topic->configs_hash || !source->configs_refused)
			return topic->configs_hash;
		kb_warn("the source does not show the configs of topic %s, which needs the ACL DescribeConfigs; the local ones stay",
			topic->name);
		topic->configs_hash = hash;
		topic->compacted = true;
		topic->tombstone_ms = -1;
		topic->codec = follow->mirror->codec < 0 ? KBROKER_CODEC_NONE : follow->mirror->codec;
		return true;
	}
	if (hash_configs(hash, &local->configs) == topic->configs_hash)
		return true;
	remark_left_out(topic, configs);
	if (!set_configs(nl, topic, local, configs))
		return false;
	topic->configs_hash = hash_configs(hash, &local->configs);
	topic->compacted = strstr(value_of(configs, "cleanup.policy", ""), "compact");
	topic->tombstone_ms = topic->compacted ? strtoll(value_of(configs, "delete.retention.ms", "-1"), NULL, 10) : -1;
	codec = follow->mirror->codec < 0 ? kbroker_codec_find(value_of(configs, "compression.type", "")) :
					    follow->mirror->codec;
	topic->codec = codec < 0 ? KBROKER_CODEC_NONE : codec;
	return true;
}

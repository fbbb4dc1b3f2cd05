// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The configs of a mirror's topic. It gets the values that are in effect at the source, which may be defaults of its
 * brokers. A new value can remove records, so it waits until the source's topic is known to be the same one.
 */
#include <stdlib.h>
#include <string.h>

#include "kbroker-mirror/configs.h"
#include "kbroker-mirror/follow/follow.h"
#include "kbroker.h"

static uint64_t hash_configs(uint64_t hash, const struct kb_config_list *configs)
{
	size_t i;

	for (i = 0; i < configs->count; i++) {
		const struct kb_config *config = &configs->list[i];

		hash = kb_hash(hash + config->is_default + config->is_unset, config->value,
			       config->value ? strlen(config->value) : 0);
	}
	return hash;
}

static void remark_inexact(struct kb_follow_topic *topic, const char *left_out, const char *changed)
{
	uint64_t hash = kb_hash(KB_HASH_INIT, left_out, left_out ? strlen(left_out) : 0);

	hash = kb_hash(hash, changed, changed ? strlen(changed) : 0);
	if (left_out && hash != topic->remarked)
		kb_remark("topic %s: these configs apply only to the source's brokers, and are not copied: %s",
			  topic->name, left_out);
	if (changed && hash != topic->remarked)
		kb_remark("topic %s gets the nearest values that kbroker accepts: %s",
			  topic->name, changed);
	topic->remarked = hash;
}

static void take_configs(struct kb_follow *follow, struct kb_follow_topic *topic, const struct kb_topic *local,
			 const struct kb_config_list *configs)
{
	uint64_t hash = hash_configs(KB_HASH_INIT, configs);
	char *left_out, *changed;

	if (topic->wanted.count && hash == topic->source_hash)
		return;
	topic->source_hash = hash;
	topic->changed_ms = kb_mono_ms();
	kb_config_list_free(&topic->wanted);
	kb_configs_wanted(configs, &topic->wanted, &changed);
	left_out = kb_configs_left_out(configs);
	remark_inexact(topic, left_out, changed);
	free(left_out);
	free(changed);
	topic->has_configs = true;
	topic->compacted = kb_configs_policy_has(configs, "compact");
	topic->tombstone_ms = topic->compacted ? kb_configs_number(configs, "delete.retention.ms", -1) : -1;
	topic->compacted |= kb_configs_policy_has(&local->configs, "compact");
	topic->codec = kb_configs_codec(configs, follow->mirror->codec);
}

/* The source has never sent the topic's configs. */
static void do_without(struct kb_follow *follow, struct kb_follow_topic *topic, const struct kb_source_topic *source)
{
	if (source->configs_refused) {
		kb_warn("the source does not show the configs of topic %s without the DescribeConfigs ACL, so the local configs are kept",
			topic->name);
		topic->has_configs = true;
		topic->compacted = true;
		topic->tombstone_ms = -1;
		topic->codec = kb_configs_codec(&source->configs, follow->mirror->codec);
	} else if (kb_mono_ms() - topic->waiting_ms > KB_FOLLOW_PATIENCE_MS) {
		kb_trouble_set(&topic->trouble, topic->name, -1, "the source does not send its configs: %s",
			       rd_kafka_err2str(source->configs_error));
	}
}

bool kb_follow_configs(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_topic *topic,
		       struct kb_topic *local, const struct kb_source_topic *source)
{
	const char *refused;

	if (source->configs.count)
		take_configs(follow, topic, local, &source->configs);
	else if (!topic->has_configs)
		do_without(follow, topic, source);
	/* These may be the configs of another topic. */
	if (kb_follow_is_doubted(topic))
		kb_config_list_free(&topic->wanted);
	if (!topic->wanted.count || hash_configs(topic->source_hash, &local->configs) == topic->configs_hash ||
	    !kb_follow_is_same(follow, topic, local, true))
		return topic->has_configs;
	/* A promotion without the source needs it. */
	kb_follow_note(follow, kb_notes_key(local->id, -1, KB_CONFIG_SUSPENDED),
		       kb_configs_number(&topic->wanted, KB_CONFIG_SUSPENDED, -1));
	if (!kb_configs_apply(nl, local, &topic->wanted, &refused)) {
		topic->configs_hash = hash_configs(topic->source_hash, &local->configs);
		return true;
	}
	if (refused)
		kb_trouble_set(&topic->trouble, topic->name, -1,
			       "the local broker refuses %s=%s; 'kbroker topic alter' shows why", refused,
			       kb_configs_value(&topic->wanted, refused, ""));
	return false;
}

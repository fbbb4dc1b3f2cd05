// SPDX-License-Identifier: GPL-2.0-or-later
/* The configs that a mirror copies; see configs.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <kbroker/batch.h>

#include "base/limits.h"
#include "configs.h"
#include "kbroker.h"
#include "kernel/hold.h"
#include "text.h"

#define POLICY	"cleanup.policy"
#define RETENTION "retention.ms"
#define RATIO	"min.cleanable.dirty.ratio"
#define SKEW	"message.timestamp.difference.max.ms"

/**
 * struct copied - a config that is copied
 * @name: its name
 * @min: the least number that the broker takes
 * @max: the greatest; 0 if the value is no whole number
 * @vital: it decides when records are removed. The topic is not copied without it, and sets it
 *	unless is_unset_retention() is true
 * @older: its name in older versions of Kafka, or NULL
 */
static const struct copied {
	const char *name;
	int64_t min;
	int64_t max;
	bool vital;
	const char *older;
} copied[] = {
	{ POLICY, .vital = true },
	{ KB_CONFIG_HOLD_GROUPS, .vital = true },
	{ KB_CONFIG_HOLD_MAX, -1, INT64_MAX, true },
	{ "retention.bytes", -1, INT64_MAX, true },
	{ "retention.ms", -1, INT64_MAX, true },
	{ "compression.type" },
	{ KB_CONFIG_DEAD_SOURCE },
	{ "delete.retention.ms", 0, INT64_MAX },
	{ "max.compaction.lag.ms", 1, INT64_MAX },
	{ "max.message.bytes", 0, KBR_BATCH_BYTES_MAX },
	{ "message.timestamp.after.max.ms", 0, INT64_MAX, .older = SKEW },
	{ "message.timestamp.before.max.ms", 0, INT64_MAX, .older = SKEW },
	{ "message.timestamp.type" },
	{ RATIO },
	{ "min.compaction.lag.ms", 0, INT64_MAX },
	{ "segment.bytes", KBR_SEGMENT_BYTES_MIN, KBR_SEGMENT_BYTES_MAX },
	{ "segment.jitter.ms", 0, INT64_MAX },
	{ "segment.ms", 1, INT64_MAX },
};

void kb_configs_take(struct kb_config_list *configs, const rd_kafka_ConfigResource_t *resource)
{
	size_t count;
	const rd_kafka_ConfigEntry_t **entries = rd_kafka_ConfigResource_configs(resource, &count);

	for (size_t i = 0; i < count; i++) {
		rd_kafka_ConfigSource_t origin = rd_kafka_ConfigEntry_source(entries[i]);
		const char *value = rd_kafka_ConfigEntry_value(entries[i]);
		struct kb_config *config;

		if (!value)
			continue;
		config = kb_config_list_put(configs, rd_kafka_ConfigEntry_name(entries[i]), value,
					    origin != RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG);
		config->is_unset = origin == RD_KAFKA_CONFIG_SOURCE_DEFAULT_CONFIG;
	}
}

const char *kb_configs_value(const struct kb_config_list *configs, const char *name, const char *otherwise)
{
	const struct kb_config *config = kb_config_list_find(configs, name);

	return config && config->value ? config->value : otherwise;
}

int64_t kb_configs_number(const struct kb_config_list *configs, const char *name, int64_t otherwise)
{
	const char *value = kb_configs_value(configs, name, NULL);

	return value ? strtoll(value, NULL, 10) : otherwise;
}

bool kb_configs_policy_has(const struct kb_config_list *configs, const char *word)
{
	return strstr(kb_configs_value(configs, POLICY, ""), word);
}

int64_t kb_configs_retention_ms(const struct kb_config_list *configs)
{
	int64_t ms = kb_configs_number(configs, "retention.ms", -1);

	return ms >= 0 && kb_configs_policy_has(configs, "delete") ? ms : -1;
}

int kb_configs_codec(const struct kb_config_list *source, int chosen)
{
	int codec = chosen < 0 ? kbroker_codec_find(kb_configs_value(source, "compression.type", "")) : chosen;

	return codec < 0 ? KBROKER_CODEC_NONE : codec;
}

static const struct copied *find(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(copied); i++)
		if (!strcmp(copied[i].name, name) || (copied[i].older && !strcmp(copied[i].older, name)))
			return &copied[i];
	return NULL;
}

bool kb_configs_is_copied(const char *name)
{
	return find(name);
}

/* Kafka prints small ratios with an exponent, which the broker does not read. */
static char *nearest_ratio(const char *text, bool *exact)
{
	double ratio = strtod(text, NULL);
	char *value = kb_asprintf("%.9f", ratio > 1 ? 1 : ratio > 0 ? ratio : 0);
	size_t len = strlen(value);

	while (value[len - 1] == '0' && value[len - 2] != '.')
		value[--len] = '\0';
	*exact = strtod(value, NULL) == ratio;
	return value;
}

/* A negative number means "no limit" wherever a source allows one. */
static char *nearest_number(const struct copied *config, const char *text, bool *exact)
{
	char *end;
	int64_t number = strtoll(text, &end, 10), nearest = MIN(MAX(number, config->min), config->max);

	if (end == text || *end)
		return kb_strdup(text);
	if (number < 0 && config->min >= 0)
		nearest = config->max;
	*exact = nearest == number;
	return kb_asprintf("%" PRId64, nearest);
}

static char *nearest(const struct copied *config, const char *text, bool *exact)
{
	*exact = true;
	if (config->max)
		return nearest_number(config, text, exact);
	if (!strcmp(config->name, RATIO))
		return nearest_ratio(text, exact);
	if (!strcmp(config->name, POLICY) && strstr(text, "compact") && strstr(text, "delete"))
		return kb_strdup(strstr(text, "compact") < strstr(text, "delete") ?
				 "compact,delete" : "delete,compact");
	/* Redpanda has this word for no policy, and for no compression. */
	if (!strcmp(text, "none") && !kb_config_is_own(config->name))
		return kb_strdup(strcmp(config->name, POLICY) ? "uncompressed" : "");
	return kb_strdup(text);
}

/* Setting a retention time that nobody has chosen would end the holds of all groups. */
static bool is_unset_retention(const struct kb_config *config)
{
	return config->is_unset && !strcmp(config->name, RETENTION) &&
	       !strcmp(config->value, KB_RETENTION_DEFAULT);
}

void kb_configs_wanted(const struct kb_config_list *source, struct kb_config_list *wanted, char **changed)
{
	size_t i;

	*wanted = (struct kb_config_list) { 0 };
	if (changed)
		*changed = NULL;
	for (i = 0; i < ARRAY_SIZE(copied); i++) {
		const struct kb_config *there = kb_config_list_find(source, copied[i].name);
		char *value;
		bool exact;

		if (!there && copied[i].older)
			there = kb_config_list_find(source, copied[i].older);
		if (!there)
			continue;
		value = nearest(&copied[i], there->value, &exact);
		kb_config_list_put(wanted, copied[i].name, value,
				   copied[i].vital ? is_unset_retention(there) : there->is_default);
		if (changed && !exact)
			kb_text_add(changed, "%s=%s for %s", copied[i].name, value, there->value);
		free(value);
	}
}

char *kb_configs_left_out(const struct kb_config_list *source)
{
	char *names = NULL;
	size_t i;

	for (i = 0; i < source->count; i++)
		if (!source->list[i].is_default && !find(source->list[i].name) &&
		    strcmp(source->list[i].name, KB_CONFIG_MIRROR))
			kb_text_add(&names, "%s", source->list[i].name);
	return names;
}

/* One config that the broker refuses must not keep the others out. Returns a vital one that it refuses, or NULL. */
static const char *set_each(struct kb_nl *nl, const struct kb_topic *change)
{
	struct kb_topic one = *change;
	size_t i;

	for (i = 0; i < change->configs.count; i++) {
		const struct copied *config = find(change->configs.list[i].name);

		one.configs = (struct kb_config_list) { &change->configs.list[i], 1 };
		if ((change->configs.count == 1 || kb_topic_change(nl, &one)) && config->vital)
			return config->name;
	}
	return NULL;
}

int kb_configs_apply(struct kb_nl *nl, struct kb_topic *local, const struct kb_config_list *wanted,
		     const char **refused)
{
	struct kb_topic change = KB_TOPIC_INIT(local->name);
	int ret = KB_OK;
	size_t i;

	*refused = NULL;
	for (i = 0; i < wanted->count; i++) {
		const struct kb_config *there = &wanted->list[i];
		const struct kb_config *here = kb_config_list_find(&local->configs, there->name);
		const char *value = strcmp(there->name, KB_CONFIG_SUSPENDED) ? there->value : "-1";
		bool same = here && kb_config_same(here->value ?: "", value) &&
			    (!here->is_default || there->is_default);

		/* A time that the local broker sets must not replace the source's default. */
		if (here && there->is_default && !strcmp(there->name, RETENTION) &&
		    kb_retention_is_unset(nl, NULL)) {
			same = here->is_default;
			value = NULL;
		}
		if (!same && (here || kb_config_is_own(there->name)))
			kb_config_list_put(&change.configs, there->name, value, false);
	}
	/* A source that has deleted its hold no longer lists it. */
	for (i = 0; wanted->count && i < local->configs.count; i++) {
		const char *name = local->configs.list[i].name;

		/* A guard that root has set here stays. */
		if (kb_config_is_own(name) && !kb_config_list_find(wanted, name) &&
		    strcmp(name, KB_CONFIG_DEAD_SOURCE))
			kb_config_list_put(&change.configs, name, NULL, false);
	}
	if (change.configs.count) {
		if (kb_topic_change(nl, &change))
			*refused = set_each(nl, &change);
		ret = *refused ? KB_REFUSED : kb_topic_load_configs(nl, local);
	}
	kb_config_list_free(&change.configs);
	return ret;
}

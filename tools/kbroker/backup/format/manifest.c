// SPDX-License-Identifier: GPL-2.0-or-later
/* A manifest in memory; see manifest.h. */
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/manifest.h"
#include "kbroker.h"

void kb_manifest_init(struct kb_manifest *manifest)
{
	int kind;

	*manifest = (struct kb_manifest) { 0 };
	for (kind = 0; kind < KB_SETTING_KINDS; kind++)
		manifest->settings[kind] = json_array();
}

void kb_saved_topic_free(struct kb_saved_topic *topic)
{
	int32_t i;

	for (i = 0; topic->parts && i < topic->topic.partitions; i++)
		free(topic->parts[i].runs);
	free(topic->parts);
	free(topic->lacks);
	free(topic->topic.name);
	kb_config_list_free(&topic->topic.configs);
	json_decref(topic->owner);
	json_decref(topic->group);
	*topic = (struct kb_saved_topic) { 0 };
}

void kb_manifest_free(struct kb_manifest *manifest)
{
	size_t i;

	for (i = 0; i < manifest->count; i++)
		kb_saved_topic_free(&manifest->topics[i]);
	for (i = 0; i < KB_SETTING_KINDS; i++)
		json_decref(manifest->settings[i]);
	kb_config_list_free(&manifest->broker_configs);
	free(manifest->topics);
	free(manifest->origin);
	free(manifest->host);
	free(manifest->selection);
	free(manifest->lacks);
	*manifest = (struct kb_manifest) { 0 };
}

/* Makes room for one more. The array doubles whenever @count is a power of two, so it may have shrunk since. */
static void *grow(void *array, size_t count, size_t size)
{
	return count & (count - 1) ? array : kb_realloc(array, (count ? 2 * count : 1) * size);
}

struct kb_saved_topic *kb_manifest_add_topic(struct kb_manifest *manifest)
{
	manifest->topics = grow(manifest->topics, manifest->count, sizeof(*manifest->topics));
	manifest->topics[manifest->count] = (struct kb_saved_topic) { 0 };
	return &manifest->topics[manifest->count++];
}

void kb_partition_add_run(struct kb_saved_partition *part, const struct kb_run *run)
{
	part->runs = grow(part->runs, part->count, sizeof(*run));
	part->runs[part->count++] = *run;
}

size_t kb_partition_find_run(const struct kb_saved_partition *part, int64_t offset)
{
	size_t low = 0, high = part->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (part->runs[middle].end > offset)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

static int compare_name(const void *name, const void *topic)
{
	return strcmp(name, ((const struct kb_saved_topic *)topic)->topic.name);
}

struct kb_saved_topic *kb_manifest_find(const struct kb_manifest *manifest, const char *name)
{
	if (!manifest->count)
		return NULL;
	return bsearch(name, manifest->topics, manifest->count, sizeof(*manifest->topics), compare_name);
}

static int64_t add(int64_t a, int64_t b)
{
	return ckd_add(&a, a, b) ? INT64_MAX : a;
}

void kb_saved_topic_sum(const struct kb_saved_topic *topic, int64_t *records, int64_t *bytes)
{
	const struct kb_saved_partition *part;

	*records = topic->records;
	*bytes = topic->bytes;
	for (part = topic->parts; part < topic->parts + topic->topic.partitions; part++) {
		if (!kb_partition_refers(part))
			continue;
		*records = add(*records, part->start - part->tier.start);
		*bytes = add(*bytes, part->tier.bytes);
	}
}

bool kb_saved_topic_refers(const struct kb_saved_topic *topic)
{
	int32_t p;

	for (p = 0; p < topic->topic.partitions; p++)
		if (kb_partition_refers(&topic->parts[p]))
			return true;
	return false;
}

void kb_manifest_sum(const struct kb_manifest *manifest, int64_t *records, int64_t *bytes)
{
	int64_t topic_records, topic_bytes;
	size_t i;

	*records = 0;
	*bytes = 0;
	for (i = 0; i < manifest->count; i++) {
		kb_saved_topic_sum(&manifest->topics[i], &topic_records, &topic_bytes);
		*records = add(*records, topic_records);
		*bytes = add(*bytes, topic_bytes);
	}
}

bool kb_manifests_alike(const struct kb_manifest *a, const struct kb_manifest *b)
{
	return !strcmp(a->origin, b->origin) && !strcmp(a->selection, b->selection);
}

bool kb_manifest_is_partial(const struct kb_manifest *manifest)
{
	size_t i;

	for (i = 0; i < manifest->count; i++)
		if (manifest->topics[i].lacks)
			return true;
	return manifest->lacks;
}

bool kb_saved_topic_has_lists(const struct kb_saved_topic *topic)
{
	const struct kb_saved_partition *part;
	size_t i;

	for (part = topic->parts; part < topic->parts + topic->topic.partitions; part++)
		for (i = 0; i < part->count; i++)
			if (part->runs[i].level)
				return true;
	return false;
}

void kb_saved_topic_count(struct kb_saved_topic *topic)
{
	const struct kb_saved_partition *part;
	size_t i;

	topic->records = 0;
	topic->bytes = 0;
	for (part = topic->parts; part < topic->parts + topic->topic.partitions; part++) {
		for (i = 0; i < part->count; i++) {
			const struct kb_run *run = &part->runs[i];
			/* The first run can have deleted records. */
			int64_t most = run->end - part->start;

			topic->records = add(topic->records, run->records < most ? run->records : most);
			topic->bytes = add(topic->bytes, kb_run_size(run));
		}
	}
}

bool kb_saved_topic_compacted(const struct kb_saved_topic *topic)
{
	const struct kb_config *policy = kb_config_list_find(&topic->topic.configs, "cleanup.policy");

	return policy && strstr(policy->value, "compact");
}

int64_t kb_config_number(const struct kb_config_list *configs, const char *name)
{
	const struct kb_config *config = kb_config_list_find(configs, name);

	return config && config->value ? strtoll(config->value, NULL, 10) : -1;
}

size_t kb_backup_id_length(const char *text)
{
	static const char shape[] = "-99999999T999999Z-ffffff";
	size_t digits = strspn(text, "0123456789"), i;

	if (!digits || digits > 12 || text[0] == '0')
		return 0;
	for (i = 0; shape[i]; i++) {
		char c = text[digits + i];
		bool digit = c >= '0' && c <= '9';

		if (shape[i] == '9' ? !digit : shape[i] == 'f' ? !digit && (c < 'a' || c > 'f') : c != shape[i])
			return 0;
	}
	return digits + i;
}

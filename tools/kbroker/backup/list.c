// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker backup list" */
#include <errno.h>
#include <inttypes.h>

#include "backup/commands.h"
#include "backup/format/archive.h"
#include "backup/ledger/steps.h"
#include "kbroker.h"

void kb_backup_json(struct kb_json *js, const struct kb_manifest *manifest)
{
	int64_t records, bytes;

	kb_manifest_sum(manifest, &records, &bytes);
	kb_json_string(js, "id", manifest->id);
	kb_json_s64(js, "started_ms", manifest->started);
	kb_json_s64(js, "finished_ms", manifest->finished);
	kb_json_name(js, "origin", manifest->origin);
	kb_json_name(js, "host", manifest->host);
	kb_json_s64(js, "branch", manifest->branch);
	kb_json_name(js, "selection", manifest->selection);
	kb_json_bool(js, "secrets", manifest->secrets);
	kb_json_bool(js, "partial", kb_manifest_is_partial(manifest));
	kb_json_u64(js, "topics_count", manifest->count);
	kb_json_s64(js, "records", records);
	kb_json_s64(js, "bytes", bytes);
	kb_json_s64(js, "added_bytes", manifest->added);
}

static void size_cell(struct kb_table *tab, int64_t bytes)
{
	char text[16];

	if (kb.out_tty)
		kb_table_cell(tab, "%s", kb_human_bytes(bytes, text));
	else
		kb_table_cell(tab, "%" PRId64, bytes);
}

static void backup_row(struct kb_table *tab, const struct kb_manifest *manifest)
{
	int64_t records, bytes;

	kb_manifest_sum(manifest, &records, &bytes);
	kb_table_cell(tab, "%s", manifest->id);
	kb_table_cell(tab, "%s", manifest->host);
	kb_table_cell(tab, "%zu", manifest->count);
	kb_table_cell(tab, "%" PRId64, records);
	size_cell(tab, bytes);
	size_cell(tab, manifest->added);
	kb_table_cell(tab, "%s", *manifest->selection ? manifest->selection : "-");
	kb_table_cell(tab, "%s", manifest->origin);
	kb_table_cell(tab, "%s", kb_manifest_is_partial(manifest) ? "partial" : "whole");
}

static int list_backups(const struct kb_archive *archive, struct kb_json *js)
{
	static const char *const heads[] = {
		"ID", "HOST", "TOPICS", "RECORDS", "SIZE", "ADDED", "SELECTION", "ORIGIN", "STATE"
	};
	struct kb_table *tab = kb.json ? NULL : kb_table_new(heads, ARRAY_SIZE(heads));
	struct kb_manifest manifest;
	int ret = KB_OK;
	size_t i;

	if (kb.json)
		kb_json_array(js, NULL);
	for (i = 0; i < archive->count; i++) {
		if (kb_archive_load(archive, i, false, &manifest)) {
			ret = KB_REFUSED;
		} else if (kb.json) {
			kb_json_object(js, NULL);
			kb_backup_json(js, &manifest);
			kb_json_object_end(js);
		} else {
			backup_row(tab, &manifest);
		}
		kb_manifest_free(&manifest);
	}
	if (!kb.json)
		return kb_table_print(tab) ?: ret;
	kb_json_array_end(js);
	kb_json_finish(js);
	return ret;
}

static void tier_json(struct kb_json *js, const struct kb_saved_partition *part)
{
	kb_json_object(js, "tier");
	kb_json_string(js, "id", part->tier.id);
	kb_json_s64(js, "end", part->start);
	kb_json_s64(js, "bytes", part->tier.bytes);
	kb_json_object_end(js);
}

static void topic_json(struct kb_json *js, const struct kb_saved_topic *saved)
{
	int64_t objects, records, bytes;
	int32_t p;
	size_t i;

	kb_json_object(js, NULL);
	kb_json_string(js, "name", saved->topic.name);
	if (saved->lacks)
		kb_json_name(js, "lacks", saved->lacks);
	kb_json_s64(js, "replication_factor", saved->topic.replication_factor);
	kb_saved_topic_sum(saved, &records, &bytes);
	kb_json_s64(js, "records", records);
	kb_json_s64(js, "bytes", bytes);
	kb_json_array(js, "partitions");
	for (p = 0; p < saved->topic.partitions; p++) {
		kb_json_object(js, NULL);
		kb_json_s64(js, "partition", p);
		kb_json_s64(js, "start", kb_partition_log_start(&saved->parts[p]));
		kb_json_s64(js, "end", saved->parts[p].end);
		kb_json_s64(js, "withheld", saved->parts[p].withheld);
		for (objects = 0, i = 0; i < saved->parts[p].count; i++)
			objects += kb_run_objects(&saved->parts[p].runs[i]);
		kb_json_s64(js, "objects", objects);
		if (saved->parts[p].tier.id[0])
			tier_json(js, &saved->parts[p]);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
	kb_json_object_end(js);
}

static int contents_json(struct kb_json *js, const struct kb_manifest *manifest)
{
	size_t i;

	kb_json_object(js, NULL);
	kb_backup_json(js, manifest);
	if (manifest->lacks)
		kb_json_name(js, "lacks", manifest->lacks);
	kb_json_object(js, "broker_configs");
	for (i = 0; i < manifest->broker_configs.count; i++)
		kb_json_name(js, manifest->broker_configs.list[i].name, manifest->broker_configs.list[i].value);
	kb_json_object_end(js);
	kb_json_object(js, "settings");
	for (i = 0; i < KB_SETTING_KINDS; i++)
		kb_json_u64(js, kb_setting_type(i), json_array_size(manifest->settings[i]));
	kb_json_object_end(js);
	kb_json_array(js, "topics");
	for (i = 0; i < manifest->count; i++)
		topic_json(js, &manifest->topics[i]);
	kb_json_array_end(js);
	kb_json_object_end(js);
	kb_json_finish(js);
	return KB_OK;
}

static void print_tier(const struct kb_saved_topic *saved)
{
	int64_t records, bytes;
	char size[16];

	kb_saved_topic_sum(saved, &records, &bytes);
	kb_field("in the tier", "%" PRId64 " offsets of %s, %s", records - saved->records,
		 saved->topic.name, kb_human_bytes(bytes - saved->bytes, size));
}

static int print_contents(const struct kb_manifest *manifest)
{
	static const char *const heads[] = { "TOPIC", "PARTITIONS", "REPLICAS", "RECORDS", "SIZE" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct kb_config_list *configs = &manifest->broker_configs;
	int64_t records, bytes;
	char time[40];
	size_t i;

	kb_section("backup %s", manifest->id);
	kb_field("started", "%s", kb_human_time(manifest->started, time));
	kb_field("of", "%s %s, at %s", manifest->clustered ? "cluster" : "broker", manifest->origin, manifest->host);
	if (manifest->branch)
		kb_field("branch", "since backup %" PRId64, manifest->branch);
	kb_field("passwords", "%s", manifest->secrets ? "yes" : "no");
	for (i = 0; i < KB_SETTING_KINDS; i++)
		kb_field(kb_setting_plural(i), "%zu", json_array_size(manifest->settings[i]));
	for (i = 0; i < configs->count; i++)
		kb_field("broker config", "%s=%s", configs->list[i].name, configs->list[i].value);
	if (manifest->lacks)
		kb_field("lacks", "%s", manifest->lacks);
	for (i = 0; i < manifest->count; i++)
		if (manifest->topics[i].lacks)
			kb_field("lacks", "%s", manifest->topics[i].lacks);
	for (i = 0; i < manifest->count; i++)
		if (kb_saved_topic_refers(&manifest->topics[i]))
			print_tier(&manifest->topics[i]);
	putchar('\n');
	for (i = 0; i < manifest->count; i++) {
		const struct kb_saved_topic *saved = &manifest->topics[i];

		kb_table_cell(tab, "%s", saved->topic.name);
		kb_table_cell(tab, "%" PRId32, saved->topic.partitions);
		kb_table_cell(tab, "%" PRId32, saved->topic.replication_factor);
		kb_saved_topic_sum(saved, &records, &bytes);
		kb_table_cell(tab, "%" PRId64, records);
		size_cell(tab, bytes);
	}
	return kb_table_print(tab);
}

static int list_contents(const struct kb_archive *archive, const char *id, struct kb_json *js)
{
	struct kb_manifest manifest;
	size_t index;
	int ret;

	if (kb_archive_find(archive, id, &index) || kb_archive_load(archive, index, true, &manifest))
		return KB_REFUSED;
	ret = kb.json ? contents_json(js, &manifest) : print_contents(&manifest);
	kb_manifest_free(&manifest);
	return ret;
}

/** kb_backup_list() - "kbroker backup list PLACE" */
int kb_backup_list(int argc, char **argv)
{
	const char *id = kb_opt_get("backup");
	struct kb_archive archive;
	struct kb_json js;
	int ret;

	(void)argc;
	if (kb_opt_has("history"))
		return kb_ledger_list(argv[0]);
	ret = kb_archive_open(argv[0], KB_NEEDS_BACKUP, &archive);
	if (ret != KB_OK)
		return ret;
	kb_json_init(&js, stdout, true);
	ret = id ? list_contents(&archive, id, &js) : list_backups(&archive, &js);
	ret = kb_ledger_warn_of_losses(&archive) ?: ret;
	kb_archive_close(&archive);
	return ret;
}

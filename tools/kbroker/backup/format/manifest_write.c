// SPDX-License-Identifier: GPL-2.0-or-later
/* A manifest as text: one JSON object a line, and last their checksum. */
#include <inttypes.h>
#include <stdlib.h>

#include "backup/format/manifest.h"
#include "base/base64.h"
#include "kbroker.h"

/* Frees @line. */
static void print_line(FILE *out, json_t *line)
{
	if (!line || json_dumpf(line, out, JSON_COMPACT) || fputc('\n', out) < 0)
		abort();
	json_decref(line);
}

static json_t *configs_json(const struct kb_config_list *configs, bool defaults)
{
	json_t *object = json_object();
	size_t i;

	for (i = 0; i < configs->count; i++)
		if (configs->list[i].is_default == defaults)
			json_object_set_new(object, configs->list[i].name, kb_value_from_text(configs->list[i].value));
	return object;
}

static void print_runs(FILE *out, const struct kb_run *runs, size_t count)
{
	char digest[KB_DIGEST_TEXT_SIZE];
	const struct kb_run *run;

	for (run = runs; count && run < runs + count; run++) {
		if (run->level)
			fprintf(out, "{\"type\":\"list\",\"level\":%" PRIu32 ",\"objects\":%" PRId64
				",\"size\":%" PRId64, run->level, run->objects, run->size);
		else
			fputs("{\"type\":\"object\"", out);
		fprintf(out, ",\"first\":%" PRId64 ",\"end\":%" PRId64 ",\"bytes\":%" PRIu32
			",\"records\":%" PRId64 ",\"oldest\":%" PRId64 ",\"newest\":%" PRId64 ",\"sha256\":\"%s\"}\n",
			run->first, run->end, run->bytes, run->records, run->oldest, run->newest,
			kb_hex_print(run->digest, KB_DIGEST_LEN, digest));
	}
}

char *kb_runs_print(const struct kb_run *runs, size_t count, size_t *len)
{
	char *text;
	FILE *out = open_memstream(&text, len);

	if (!out)
		abort();
	print_runs(out, runs, count);
	if (ferror(out) || fclose(out))
		abort();
	return text;
}

static void print_partition(FILE *out, int32_t index, const struct kb_saved_partition *part)
{
	char digest[KB_DIGEST_TEXT_SIZE];

	fprintf(out, "{\"type\":\"partition\",\"partition\":%" PRId32 ",\"start\":%" PRId64 ",\"end\":%" PRId64,
		index, part->start, part->end);
	if (part->withheld)
		fprintf(out, ",\"withheld\":%" PRId64 ",\"withheld_since\":%" PRId64, part->withheld,
			part->withheld_since);
	if (part->tier.id[0])
		fprintf(out, ",\"tier\":{\"id\":\"%s\",\"generation\":%" PRIu32
			",\"start\":%" PRId64 ",\"bytes\":%" PRId64 "}", part->tier.id,
			part->tier.generation, part->tier.start, part->tier.bytes);
	fprintf(out, ",\"last_batch\":%" PRId64 ",\"last_header\":\"%s\"}\n", part->last_batch,
		kb_hex_print(part->last_header, KB_DIGEST_LEN, digest));
	print_runs(out, part->runs, part->count);
}

static json_t *lacks_json(const char *lacks)
{
	return lacks ? kb_value_from_text(lacks) : NULL;
}

static void print_topic(FILE *out, const struct kb_saved_topic *saved)
{
	const struct kb_topic *topic = &saved->topic;
	char id[24];
	int32_t i;

	kbr_base64_print(topic->id, sizeof(topic->id), id);
	print_line(out, json_pack("{s:s, s:s, s:s, s:i, s:i, s:O, s:O, s:i, s:I, s:I, s:o*, s:o, s:o}",
				  "type", "topic", "name", topic->name, "id", id,
				  "partitions", topic->partitions, "replication_factor", topic->replication_factor,
				  "owner", saved->owner, "group", saved->group, "mode", topic->mode,
				  "records", (json_int_t)saved->records, "bytes", (json_int_t)saved->bytes,
				  "lacks", lacks_json(saved->lacks), "configs", configs_json(&topic->configs, false),
				  "defaults", configs_json(&topic->configs, true)));
	for (i = 0; i < topic->partitions; i++)
		print_partition(out, i, &saved->parts[i]);
}

static void print_settings(FILE *out, enum kb_setting_kind kind, const json_t *list)
{
	size_t i;

	for (i = 0; i < json_array_size(list); i++) {
		json_t *line = json_pack("{ss}", "type", kb_setting_type(kind));

		json_object_update(line, json_array_get(list, i));
		print_line(out, line);
	}
}

char *kb_manifest_print(const struct kb_manifest *manifest, size_t *len)
{
	char *text, digest_text[KB_DIGEST_TEXT_SIZE];
	FILE *out = open_memstream(&text, len);
	uint8_t digest[KB_DIGEST_LEN];
	bool lists = false;
	size_t i;

	if (!out)
		abort();
	for (i = 0; i < manifest->count && !lists; i++)
		lists = kb_saved_topic_has_lists(&manifest->topics[i]);
	print_line(out, json_pack("{si, ss, sI, sI, so, so, so, sb, sb, sI, sI, so*, so}",
				  "kbroker_backup", lists ? 2 : 1,
				  "id", manifest->id, "started", (json_int_t)manifest->started,
				  "finished", (json_int_t)manifest->finished,
				  "origin", kb_value_from_text(manifest->origin), "host",
				  kb_value_from_text(manifest->host),
				  "selection", kb_value_from_text(manifest->selection), "clustered",
				  manifest->clustered,
				  "secrets", manifest->secrets, "added", (json_int_t)manifest->added,
				  "branch", (json_int_t)manifest->branch,
				  "lacks", lacks_json(manifest->lacks),
				  "broker_configs", configs_json(&manifest->broker_configs, false)));
	for (i = 0; i < KB_SETTING_KINDS; i++)
		print_settings(out, i, manifest->settings[i]);
	for (i = 0; i < manifest->count; i++)
		print_topic(out, &manifest->topics[i]);
	if (fflush(out) || ferror(out))
		abort();
	kb_digest(text, *len, digest);
	fprintf(out, "{\"sha256\":\"%s\"}\n", kb_hex_print(digest, sizeof(digest), digest_text));
	if (fclose(out))
		abort();
	return text;
}

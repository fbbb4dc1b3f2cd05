// SPDX-License-Identifier: GPL-2.0-or-later
/* The parser of manifests. What it accepts needs no further checks: lengths, ranges and order hold. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/manifest.h"
#include "backup/store/store.h"
#include "base/base64.h"
#include "base/limits.h"
#include "codec/batch.h"
#include "kbroker.h"
#include "kernel/device.h"

#define LINE_BYTES_MAX	(1 << 20)
/* With these, a request has room for all configs of a topic. */
#define CONFIGS_MAX	256
#define CONFIG_BYTES_MAX 40000
#define SELECTION_MAX	(1 << 18)
#define LACKS_MAX	4096
/* Sums of these cannot overflow. */
#define COUNT_MAX	(INT64_C(1) << 56)

#define TRAILER		"{\"sha256\":\"%s\"}\n"
#define TRAILER_LEN	(sizeof(TRAILER) - sizeof("%s") + 2 * KB_DIGEST_LEN)

/**
 * struct parser - state between two lines
 * @manifest: the result
 * @topic: the last topic, or NULL
 * @parts: its partitions so far
 */
struct parser {
	struct kb_manifest *manifest;
	struct kb_saved_topic *topic;
	int32_t parts;
};

static bool number(const json_t *line, const char *name, int64_t min, int64_t max, int64_t *value)
{
	return kb_value_number(json_object_get(line, name), min, max, value);
}

static bool digest(const json_t *line, const char *name, uint8_t *value)
{
	return kb_value_bytes(json_object_get(line, name), value, KB_DIGEST_LEN) == KB_DIGEST_LEN;
}

/* A text that is only compared and printed */
static bool label(const json_t *line, const char *name, size_t max, char **value)
{
	*value = kb_value_text(json_object_get(line, name), max);
	return *value && kb_disarm(*value);
}

static bool take_lacks(const json_t *line, char **value)
{
	return !json_object_get(line, "lacks") || label(line, "lacks", LACKS_MAX, value);
}

static bool take_configs(json_t *object, bool defaults, struct kb_config_list *configs)
{
	size_t bytes = 0, i;
	const char *name;
	json_t *member;

	if (!json_is_object(object) || configs->count + json_object_size(object) > CONFIGS_MAX)
		return false;
	json_object_foreach(object, name, member) {
		char *value = kb_value_text(member, KBROKER_CONFIG_VALUE_MAX);
		bool valid = value && strlen(name) <= KBROKER_CONFIG_NAME_MAX && !kb_topic_name_problem(name);

		if (valid)
			kb_config_list_put(configs, name, value, defaults);
		free(value);
		if (!valid)
			return false;
	}
	for (i = 0; i < configs->count; i++)
		bytes += strlen(configs->list[i].name) + strlen(configs->list[i].value);
	return bytes <= CONFIG_BYTES_MAX;
}

static bool take_head(struct kb_manifest *manifest, const json_t *line)
{
	const char *id = json_string_value(json_object_get(line, "id"));

	if (!id || !id[0] || kb_backup_id_length(id) != strlen(id))
		return false;
	strcpy(manifest->id, id);
	manifest->clustered = json_is_true(json_object_get(line, "clustered"));
	manifest->secrets = json_is_true(json_object_get(line, "secrets"));
	return number(line, "started", 0, INT64_MAX, &manifest->started) &&
	       number(line, "finished", 0, INT64_MAX, &manifest->finished) &&
	       number(line, "added", 0, INT64_MAX, &manifest->added) &&
	       (!json_object_get(line, "branch") ||
		number(line, "branch", 0, INT64_MAX, &manifest->branch)) &&
	       label(line, "origin", KBROKER_HOST_MAX, &manifest->origin) &&
	       label(line, "host", KBROKER_HOST_MAX, &manifest->host) &&
	       label(line, "selection", SELECTION_MAX, &manifest->selection) && take_lacks(line, &manifest->lacks) &&
	       take_configs(json_object_get(line, "broker_configs"), false, &manifest->broker_configs);
}

static bool topic_complete(const struct parser *p)
{
	return !p->topic || p->parts == p->topic->topic.partitions;
}

static bool take_topic(struct parser *p, const json_t *line)
{
	const char *name = json_string_value(json_object_get(line, "name"));
	const char *id = json_string_value(json_object_get(line, "id"));
	int64_t partitions, replicas, mode;
	struct kb_topic *topic;

	if (!topic_complete(p) || !name || kb_topic_name_problem(name) || !id ||
	    (p->topic && strcmp(p->topic->topic.name, name) >= 0) ||
	    !number(line, "partitions", 1, KBROKER_TOPIC_PARTITIONS_MAX, &partitions) ||
	    !number(line, "replication_factor", 0, KBROKER_REPLICATION_FACTOR_MAX, &replicas) ||
	    !number(line, "mode", 0, KBROKER_MODE_MAX, &mode))
		return false;
	p->topic = kb_manifest_add_topic(p->manifest);
	p->parts = 0;
	p->topic->parts = kb_alloc(partitions * sizeof(*p->topic->parts));
	p->topic->owner = json_incref(json_object_get(line, "owner"));
	p->topic->group = json_incref(json_object_get(line, "group"));
	topic = &p->topic->topic;
	topic->name = kb_strdup(name);
	topic->partitions = partitions;
	topic->replication_factor = replicas;
	topic->mode = mode;
	return kbr_base64_parse(id, topic->id, sizeof(topic->id)) &&
	       kb_value_is_id(p->topic->owner) && kb_value_is_id(p->topic->group) &&
	       number(line, "records", 0, INT64_MAX, &p->topic->records) &&
	       number(line, "bytes", 0, INT64_MAX, &p->topic->bytes) && take_lacks(line, &p->topic->lacks) &&
	       take_configs(json_object_get(line, "defaults"), true, &topic->configs) &&
	       take_configs(json_object_get(line, "configs"), false, &topic->configs);
}

/* The id becomes a part of keys. */
static bool take_tier(struct kb_saved_partition *part, const json_t *tier)
{
	const char *id = json_string_value(json_object_get(tier, "id"));
	struct kb_tier_range *range = &part->tier;
	int64_t generation;

	if (!tier)
		return true;
	if (!id || strlen(id) >= sizeof(range->id) || kb_topic_name_problem(id) ||
	    !number(tier, "generation", 0, UINT32_MAX, &generation))
		return false;
	strcpy(range->id, id);
	range->generation = generation;
	range->end = part->start;
	return number(tier, "start", 0, part->start, &range->start) &&
	       number(tier, "bytes", 0, COUNT_MAX, &range->bytes);
}

static bool take_partition(struct parser *p, const json_t *line)
{
	struct kb_saved_partition *part;
	int64_t index;

	if (topic_complete(p) || !number(line, "partition", p->parts, p->parts, &index))
		return false;
	part = &p->topic->parts[p->parts++];
	return number(line, "start", 0, INT64_MAX - 1, &part->start) &&
	       number(line, "end", part->start, INT64_MAX - 1, &part->end) &&
	       (!json_object_get(line, "withheld") ||
		(number(line, "withheld", 1, COUNT_MAX, &part->withheld) &&
		 number(line, "withheld_since", 0, INT64_MAX, &part->withheld_since))) &&
	       take_tier(part, json_object_get(line, "tier")) &&
	       number(line, "last_batch", -1, part->end, &part->last_batch) &&
	       digest(line, "last_header", part->last_header);
}

/* An object, or a list of a level below @level */
static bool take_run(struct kb_saved_partition *part, const json_t *line, int64_t level)
{
	const char *type = json_string_value(json_object_get(line, "type")) ?: "";
	bool list = !strcmp(type, "list");
	struct kb_run run = { 0 };
	int64_t bytes;

	if (!list && strcmp(type, "object"))
		return false;
	if (list && (!number(line, "level", 1, level - 1, &level) ||
		     !number(line, "objects", 1, COUNT_MAX, &run.objects) ||
		     !number(line, "size", 1, COUNT_MAX, &run.size)))
		return false;
	if (!number(line, "first", part->count ? part->runs[part->count - 1].end : 0, part->end, &run.first) ||
	    !number(line, "end", run.first + 1, part->end, &run.end) || run.end <= part->start ||
	    !number(line, "bytes", KBR_BATCH_HEADER_LEN,
		    list ? KB_LIST_BYTES_MAX : KBR_BATCH_BYTES_MAX + KBR_BATCH_PREFIX_LEN, &bytes) ||
	    !number(line, "records", 0, run.end - run.first, &run.records) ||
	    run.records > (list ? COUNT_MAX : INT64_C(1) << 40) ||
	    !number(line, "oldest", INT64_MIN, INT64_MAX, &run.oldest) ||
	    !number(line, "newest", INT64_MIN, INT64_MAX, &run.newest) || !digest(line, "sha256", run.digest))
		return false;
	run.bytes = bytes;
	run.level = list ? level : 0;
	kb_partition_add_run(part, &run);
	return true;
}

bool kb_runs_parse(const char *text, const struct kb_run *list, struct kb_saved_partition *runs)
{
	const char *stop = text + list->bytes, *end;
	bool valid = true;

	runs->start = list->first;
	runs->end = list->end;
	for (; valid && text < stop; text = end + 1) {
		json_t *line;

		end = memchr(text, '\n', stop - text);
		if (!end)
			return false;
		line = json_loadb(text, end - text, JSON_REJECT_DUPLICATES, NULL);
		valid = line && take_run(runs, line, list->level);
		json_decref(line);
	}
	return valid && runs->count && runs->runs[0].first == list->first &&
	       runs->runs[runs->count - 1].end == list->end;
}

static bool take_line(struct parser *p, json_t *line)
{
	const char *type = json_string_value(json_object_get(line, "type"));
	int kind;

	if (!p->manifest->id[0])
		return take_head(p->manifest, line);
	if (!type)
		return false;
	if (!strcmp(type, "object") || !strcmp(type, "list"))
		return p->parts && take_run(&p->topic->parts[p->parts - 1], line, KB_LIST_LEVEL_MAX + 1);
	if (!strcmp(type, "partition"))
		return take_partition(p, line);
	if (!strcmp(type, "topic"))
		return take_topic(p, line);
	for (kind = 0; kind < KB_SETTING_KINDS; kind++) {
		if (strcmp(type, kb_setting_type(kind)))
			continue;
		json_object_del(line, "type");
		return kb_setting_valid(kind, line) && !json_array_append(p->manifest->settings[kind], line);
	}
	return false;
}

static bool begins(const char *line, size_t len, const char *start)
{
	return len >= strlen(start) && !memcmp(line, start, strlen(start));
}

/* The lines that most of a manifest consists of */
static bool is_detail(const char *line, size_t len)
{
	return begins(line, len, "{\"type\":\"object\",") || begins(line, len, "{\"type\":\"list\",") ||
	       begins(line, len, "{\"type\":\"offset\",") || begins(line, len, "{\"type\":\"queue\",");
}

/* Returns 0, or the number of the wrong line. */
static size_t take_lines(struct parser *p, const char *text, size_t len, bool whole)
{
	size_t count;

	for (count = 1; len; count++) {
		const char *end = memchr(text, '\n', len);
		json_t *line;
		bool valid;

		if (!end || end - text > LINE_BYTES_MAX)
			return count;
		if (whole || !is_detail(text, end - text)) {
			line = json_loadb(text, end - text, JSON_REJECT_DUPLICATES, NULL);
			valid = line && take_line(p, line);
			json_decref(line);
			if (!valid)
				return count;
		}
		len -= end + 1 - text;
		text = end + 1;
	}
	return topic_complete(p) ? 0 : count;
}

static bool checksum_holds(const char *text, size_t len)
{
	char trailer[TRAILER_LEN + 1], hex[KB_DIGEST_TEXT_SIZE];
	uint8_t sum[KB_DIGEST_LEN];

	if (len <= TRAILER_LEN)
		return false;
	kb_digest(text, len - TRAILER_LEN, sum);
	snprintf(trailer, sizeof(trailer), TRAILER, kb_hex_print(sum, sizeof(sum), hex));
	return !memcmp(text + len - TRAILER_LEN, trailer, TRAILER_LEN);
}

int kb_manifest_parse(const char *text, size_t len, bool whole, struct kb_manifest *manifest, char why[128])
{
	struct parser p = { .manifest = manifest };
	long format;
	size_t wrong;

	*manifest = (struct kb_manifest) { 0 };
	if (!checksum_holds(text, len) || !begins(text, len, KB_MANIFEST_MAGIC)) {
		strcpy(why, "it is corrupt: its checksum is wrong");
		return -EBADMSG;
	}
	/* The trailer ends the number at the latest. */
	format = strtol(text + strlen(KB_MANIFEST_MAGIC), NULL, 10);
	if (format < 1 || format > KB_BACKUP_FORMAT) {
		snprintf(why, 128, "it has format %ld, which needs a newer version of kbroker", format);
		return -EPROTONOSUPPORT;
	}
	kb_manifest_init(manifest);
	wrong = take_lines(&p, text, len - TRAILER_LEN, whole);
	if (!wrong)
		return 0;
	kb_manifest_free(manifest);
	snprintf(why, 128, "it is corrupt: line %zu is not valid", wrong);
	return -EBADMSG;
}

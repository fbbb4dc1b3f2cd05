// SPDX-License-Identifier: GPL-2.0-or-later
/* Reads Kafka's reassignment files; see assignment.h. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cli/utf16.h"
#include "cluster/assignment.h"
#include "common/file.h"
#include "kbroker.h"

#define FILE_MIB_MAX	64
#define FORMAT \
	"the format is {\"version\": 1, \"partitions\": [{\"topic\": \"orders\", \"partition\": 0, \"replicas\": [1, 2]}]}"
/* kafka-reassign-partitions.sh --generate prints two documents, and this line before the second. */
#define PROPOSED	"Proposed partition reassignment configuration"
#define TOPIC_LETTERS	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* The whole file in UTF-8, to be freed; NULL after an error (reported) */
static char *read_text(const char *path, const char *name, size_t *size)
{
	const size_t max = (FILE_MIB_MAX << 20) - 1;
	char *raw = strcmp(path, "-") ? kt_file_read(path, max, size) :
					kt_stream_read(stdin, max, size);
	const char *why = raw ? NULL : strerror(errno);
	int err = raw ? EILSEQ : errno;
	char *text = raw ? kb_to_utf8(raw, size, &why) : NULL;

	free(raw);
	if (!why)
		return text;
	free(text);
	if (err == EFBIG)
		kb_fail(EFBIG, "split it", "%s is too large: the limit is %d MiB", name,
			FILE_MIB_MAX);
	else
		kb_fail(err, NULL, "cannot read %s: %s", name, why);
	return NULL;
}

static const char *syntax_hint(const char *text, size_t size, const json_error_t *error)
{
	if (memmem(text, size, PROPOSED, strlen(PROPOSED)))
		return "keep only the JSON below the line '" PROPOSED "'";
	if (memchr(text, 0, size) || json_error_code(error) == json_error_invalid_utf8)
		return "save the file as text in UTF-8";
	if (memmem(text, size, "\u201d", 3) || memmem(text, size, "\u00a0", 2))
		return "replace typographic quotes and no-break spaces by plain ones";
	return FORMAT;
}

static bool is_number(const json_t *value, json_int_t max)
{
	return json_is_integer(value) && json_integer_value(value) >= 0 && json_integer_value(value) <= max;
}

/* These return what is wrong, or NULL. */

static const char *read_replicas(const json_t *list, struct kb_ids *ids)
{
	size_t i, before;

	ids->count = json_array_size(list);
	if (!ids->count)
		return "\"replicas\" must be a list of at least one broker";
	if (ids->count > ARRAY_SIZE(ids->id))
		return "\"replicas\" has more brokers than a partition can have";
	for (i = 0; i < ids->count; i++) {
		if (!is_number(json_array_get(list, i), INT32_MAX))
			return "\"replicas\" must contain broker ids, without quotes";
		ids->id[i] = (int32_t)json_integer_value(json_array_get(list, i));
		for (before = 0; before < i; before++)
			if (ids->id[before] == ids->id[i])
				return "a broker appears twice in \"replicas\"";
	}
	return NULL;
}

static const char *read_entry(const json_t *object, struct kb_assigned *entry)
{
	const json_t *partition = json_object_get(object, "partition"), *dirs = json_object_get(object, "log_dirs");
	const char *topic = json_string_value(json_object_get(object, "topic"));
	size_t i;

	if (!topic || !topic[0] || topic[strspn(topic, TOPIC_LETTERS)] || strlen(topic) > KBROKER_TOPIC_NAME_MAX)
		return "\"topic\" must be the name of a topic";
	if (!is_number(partition, INT32_MAX))
		return "\"partition\" must be a non-negative number, without quotes";
	for (i = 0; i < json_array_size(dirs); i++)
		if (strcmp(json_string_value(json_array_get(dirs, i)) ?: "", "any"))
			return "a broker has one directory, so \"log_dirs\" must be \"any\" or left out";
	snprintf(entry->place.topic, sizeof(entry->place.topic), "%s", topic);
	entry->place.partition = json_integer_value(partition);
	return read_replicas(json_object_get(object, "replicas"), &entry->replicas);
}

static int compare_entries(const void *left, const void *right)
{
	const struct kb_assigned *a = left, *b = right;

	return strcmp(a->place.topic, b->place.topic) ?: (int)(a->place.partition - b->place.partition);
}

static int read_document(const json_t *root, const char *name, struct kb_assignment *all)
{
	const json_t *version = json_object_get(root, "version"), *list = json_object_get(root, "partitions");
	size_t i;

	if (version && json_integer_value(version) != 1)
		return kb_fail(EINVAL, FORMAT, "%s: \"version\" must be 1", name);
	if (!list && json_object_get(root, "topics"))
		return kb_fail(EINVAL, "without --file the cluster chooses the brokers itself",
			       "%s lists topics to move, but not the brokers for their partitions", name);
	all->count = json_array_size(list);
	if (!all->count)
		return kb_fail(EINVAL, FORMAT, "%s lists no \"partitions\"", name);
	all->entry = kb_alloc(all->count * sizeof(*all->entry));
	for (i = 0; i < all->count; i++) {
		const char *wrong = read_entry(json_array_get(list, i), &all->entry[i]);

		if (wrong)
			return kb_fail(EINVAL, FORMAT, "%s, entry %zu: %s", name, i + 1, wrong);
	}
	qsort(all->entry, all->count, sizeof(*all->entry), compare_entries);
	for (i = 1; i < all->count; i++)
		if (!compare_entries(&all->entry[i - 1], &all->entry[i]))
			return kb_fail(EINVAL, "remove one of the entries", "%s lists %s/%d twice", name,
				       all->entry[i].place.topic, (int)all->entry[i].place.partition);
	return KB_OK;
}

int kb_assignment_read(const char *path, struct kb_assignment *all)
{
	const char *name = strcmp(path, "-") ? path : "standard input";
	json_error_t error;
	json_t *root;
	size_t size;
	char *text;
	int ret;

	memset(all, 0, sizeof(*all));
	text = read_text(path, name, &size);
	if (!text)
		return KB_REFUSED;
	root = json_loadb(text, size, JSON_REJECT_DUPLICATES, &error);
	if (root)
		ret = read_document(root, name, all);
	else if (!size)
		ret = kb_fail(EINVAL, FORMAT, "%s is empty", name);
	else
		ret = kb_fail(EINVAL, syntax_hint(text, size, &error), "%s, line %d, column %d: invalid JSON: %s", name,
			      error.line, error.column, kb_disarm(error.text));
	json_decref(root);
	free(text);
	return ret;
}

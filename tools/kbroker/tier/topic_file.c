// SPDX-License-Identifier: GPL-2.0-or-later
/* The files that describe a topic's folder, and the list of the folders; see topic_file.h. */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/values.h"
#include "base/base64.h"
#include "kernel/objects.h"
#include "tier/index.h"
#include "tier/json_file.h"
#include "tier/topic_file.h"

#define TEXT_MAX	65536

/* The lookups of users and groups return static memory. */
static pthread_mutex_t names_mutex = PTHREAD_MUTEX_INITIALIZER;

static char *key_of(const char *tier_id, const char *name, char key[KB_TIER_KEY_SIZE])
{
	snprintf(key, KB_TIER_KEY_SIZE, KB_TIER_TOPICS "%s/%s", tier_id, name);
	return key;
}

/* These are apart from the configs, which are the topic's own. */
static json_t *encode_defaults(const struct kb_retention *defaults, json_t *configs)
{
	json_t *json = json_pack("{s:o, s:o, s:s}",
				 "retention.ms", json_sprintf("%" PRId64, defaults->ms),
				 "retention.bytes", json_sprintf("%" PRId64, defaults->bytes),
				 "cleanup.policy", defaults->deletes ? "delete" : "");
	const char *name;
	json_t *value;

	json_object_foreach(configs, name, value)
		json_object_del(json, name);
	return json;
}

static json_t *encode(const struct kb_topic *topic, const struct kb_retention *defaults,
		      const char *term)
{
	json_t *configs = json_object(), *user, *group;
	char id[24];

	for (size_t i = 0; i < topic->configs.count; i++) {
		const struct kb_config *config = &topic->configs.list[i];

		if (!config->is_default)
			json_object_set_new(configs, config->name,
					    kb_value_from_text(config->value));
	}
	pthread_mutex_lock(&names_mutex);
	user = kb_value_from_id(topic->uid, false);
	group = kb_value_from_id(topic->gid, true);
	pthread_mutex_unlock(&names_mutex);
	kbr_base64_print(topic->id, sizeof(topic->id), id);
	return json_pack("{s:s, s:s, s:i, s:i, s:o, s:o, s:i, s:o, s:o, s:s}", "name", topic->name,
			 "id", id, "partitions", topic->partitions,
			 "replication_factor", topic->replication_factor, "owner", user,
			 "group", group, "mode", topic->mode, "configs", configs,
			 "defaults", encode_defaults(defaults, configs), "term", term);
}

static bool decode_configs(json_t *json, struct kb_config_list *configs, bool are_defaults)
{
	const char *name;
	json_t *value;

	json_object_foreach(json, name, value) {
		char *text = kb_value_text(value, TEXT_MAX);

		if (!text)
			return false;
		kb_config_list_put(configs, name, text, are_defaults);
		free(text);
	}
	return json_is_object(json);
}

static bool decode(const json_t *json, struct kb_topic_file *file)
{
	json_t *user = json_object_get(json, "owner"), *group = json_object_get(json, "group");
	json_t *defaults = json_object_get(json, "defaults");
	struct kb_topic *topic = &file->topic;
	int64_t partitions, replicas, mode;
	char id[24];

	topic->name = kb_value_text(json_object_get(json, "name"), KBROKER_TOPIC_NAME_MAX);
	if (!topic->name || !kb_json_text(json, "id", id, sizeof(id)) ||
	    kb_uuid_parse(id, topic->id) ||
	    !kb_json_text(json, "term", file->term, sizeof(file->term)) ||
	    !kb_value_number(json_object_get(json, "partitions"), 1, INT32_MAX, &partitions) ||
	    !kb_value_number(json_object_get(json, "replication_factor"), 0, INT16_MAX,
			     &replicas) ||
	    !kb_value_number(json_object_get(json, "mode"), 0, 07777, &mode) ||
	    !kb_value_is_id(user) || !kb_value_is_id(group))
		return false;
	kb_disarm(topic->name);
	topic->partitions = partitions;
	topic->replication_factor = replicas;
	topic->mode = mode;
	file->user = json_incref(user);
	file->group = json_incref(group);
	pthread_mutex_lock(&names_mutex);
	topic->uid = kb_value_local_id(user, false);
	topic->gid = kb_value_local_id(group, true);
	pthread_mutex_unlock(&names_mutex);
	return (!defaults || decode_configs(defaults, &topic->configs, true)) &&
	       decode_configs(json_object_get(json, "configs"), &topic->configs, false);
}

int kb_topic_file_read(struct kb_store *store, const char *tier_id, struct kb_topic_file *file)
{
	char key[KB_TIER_KEY_SIZE];
	json_t *json;
	int err = kb_json_file_read(store, key_of(tier_id, KB_TOPIC_FILE_NAME, key), &json);

	*file = (struct kb_topic_file) { 0 };
	if (!err && !decode(json, file)) {
		kb_topic_file_free(file);
		err = kb_json_file_damaged(store, key);
	}
	json_decref(json);
	return err;
}

void kb_topic_file_free(struct kb_topic_file *file)
{
	json_decref(file->user);
	json_decref(file->group);
	free(file->topic.name);
	kb_config_list_free(&file->topic.configs);
	*file = (struct kb_topic_file) { 0 };
}

int kb_topic_file_write(struct kb_store *store, const char *tier_id, const struct kb_topic *topic,
			const struct kb_retention *defaults, const char *term)
{
	json_t *json = encode(topic, defaults, term), *old;
	char key[KB_TIER_KEY_SIZE];
	int err = kb_json_file_read(store, key_of(tier_id, KB_TOPIC_FILE_NAME, key), &old);

	if (err == -ENOENT || err == -EBADMSG || (!err && !json_equal(json, old)))
		err = kb_json_file_write(store, key, json_incref(json));
	json_decref(json);
	json_decref(old);
	return err;
}

int kb_topic_file_remove(struct kb_store *store, const char *tier_id)
{
	char key[KB_TIER_KEY_SIZE];

	return store->ops->remove(store, key_of(tier_id, KB_TOPIC_FILE_NAME, key));
}

int kb_tombstone_read(struct kb_store *store, const char *tier_id, struct kb_tombstone *stone)
{
	char key[KB_TIER_KEY_SIZE];
	json_t *json;
	int err = kb_json_file_read(store, key_of(tier_id, KB_TOMBSTONE_NAME, key), &json);

	*stone = (struct kb_tombstone) {
		.freeing = json_is_true(json_object_get(json, "freeing")),
	};
	if (!err &&
	    !kb_value_number(json_object_get(json, "until"), 0, INT64_MAX, &stone->until_ms))
		err = kb_json_file_damaged(store, key);
	json_decref(json);
	return err;
}

int kb_tombstone_write(struct kb_store *store, const char *tier_id,
		       const struct kb_tombstone *stone)
{
	char key[KB_TIER_KEY_SIZE];

	return kb_json_file_write(store, key_of(tier_id, KB_TOMBSTONE_NAME, key),
				  json_pack("{s:I, s:b}", "until", (json_int_t)stone->until_ms,
					    "freeing", stone->freeing));
}

int kb_tombstone_remove(struct kb_store *store, const char *tier_id)
{
	char key[KB_TIER_KEY_SIZE];

	return store->ops->remove(store, key_of(tier_id, KB_TOMBSTONE_NAME, key));
}

struct kb_topic_folder *kb_topic_folders_add(struct kb_topic_folders *folders, const char *tier_id)
{
	size_t low = 0, high = folders->count;
	struct kb_topic_folder *folder;

	while (low < high) {
		size_t middle = (low + high) / 2;
		int order = strcmp(folders->list[middle].id, tier_id);

		if (!order)
			return &folders->list[middle];
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	folders->list = kb_realloc(folders->list, (folders->count + 1) * sizeof(*folder));
	folder = &folders->list[low];
	memmove(folder + 1, folder, (folders->count++ - low) * sizeof(*folder));
	*folder = (struct kb_topic_folder) { .id = kb_strdup(tier_id) };
	return folder;
}

static int take_key(void *folders, const char *key, uint64_t size, struct kb_listed about)
{
	struct kb_topic_folder *folder;
	enum kb_tier_key_kind kind;
	struct kb_tier_key parsed;
	char id[KB_TIER_ID_SIZE];
	int end = 0;

	(void)about;
	if (sscanf(key, KB_TIER_TOPICS "%22[A-Za-z0-9_-]/%n", id, &end) != 1 || !end)
		return 0;
	folder = kb_topic_folders_add(folders, id);
	kind = kb_tier_key_parse(key, &parsed);
	if (kind != KB_TIER_KEY_OBJECT && kind != KB_TIER_KEY_MARKER)
		return 0;
	if (parsed.folder.partition >= folder->partitions && parsed.folder.partition < INT32_MAX)
		folder->partitions = parsed.folder.partition + 1;
	if (kind == KB_TIER_KEY_OBJECT) {
		folder->objects++;
		folder->bytes += size;
	}
	return 0;
}

int kb_topic_folders_list(struct kb_store *store, struct kb_topic_folders *folders)
{
	*folders = (struct kb_topic_folders) { 0 };
	return store->ops->list(store, KB_TIER_TOPICS, take_key, folders);
}

void kb_topic_folders_free(struct kb_topic_folders *folders)
{
	for (size_t i = 0; i < folders->count; i++)
		free(folders->list[i].id);
	free(folders->list);
	*folders = (struct kb_topic_folders) { 0 };
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Small JSON files in a store; see json_file.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "tier/json_file.h"

#define FILE_BYTES_MAX	(256 << 10)

int kb_json_file_damaged(const struct kb_store *store, const char *key)
{
	return kb_store_fail(-EBADMSG, "%s/%s is corrupt", store->location, key);
}

static int parse(const struct kb_store *store, const char *key, const char *text, size_t len,
		 json_t **json)
{
	size_t magic = strlen(KB_ENCRYPTED_MAGIC);

	if (len >= magic && !memcmp(text, KB_ENCRYPTED_MAGIC, magic))
		return kb_store_fail(-ENOKEY, "%s/%s is encrypted, so it needs --key-file",
				     store->location, key);
	*json = json_loadb(text, len, 0, NULL);
	return *json ? 0 : kb_json_file_damaged(store, key);
}

int kb_json_file_read(struct kb_store *store, const char *key, json_t **json)
{
	char *text = kb_realloc(NULL, FILE_BYTES_MAX);
	size_t len;
	int err = store->ops->get(store, key, text, FILE_BYTES_MAX, &len);

	*json = NULL;
	if (err == -EFBIG)
		err = kb_json_file_damaged(store, key);
	err = err ?: parse(store, key, text, len, json);
	free(text);
	return err;
}

int kb_json_file_write(struct kb_store *store, const char *key, json_t *json)
{
	char *object = json_dumps(json, JSON_COMPACT), *line;
	int err;

	json_decref(json);
	if (!object)
		return kb_store_fail(-EINVAL, "cannot encode %s/%s", store->location, key);
	line = kb_asprintf("%s\n", object);
	err = store->ops->put(store, key, line, strlen(line));
	free(line);
	free(object);
	return err;
}

bool kb_json_text(const json_t *object, const char *name, char *text, size_t size)
{
	const char *value = json_string_value(json_object_get(object, name));

	return value && (size_t)snprintf(text, size, "%s", value) < size;
}

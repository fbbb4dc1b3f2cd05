/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Small files in a store that have one JSON object. The functions return 0 or a negative errno,
 * with the cause in kb_store_error().
 */
#ifndef KBROKER_TOOL_TIER_JSON_FILE_H
#define KBROKER_TOOL_TIER_JSON_FILE_H

#include <jansson.h>

#include "backup/store/store.h"

/**
 * kb_json_file_read() - read the file @key
 * @json: result, for json_decref(); NULL after an error
 *
 * -EBADMSG means that the file is damaged, and -ENOKEY that it needs --key-file.
 */
int kb_json_file_read(struct kb_store *store, const char *key, json_t **json);
/** kb_json_file_write() - write @json, and drop the caller's reference to it */
int kb_json_file_write(struct kb_store *store, const char *key, json_t *json);
/** kb_json_file_damaged() - note that the file lacks what it should have; returns -EBADMSG */
int kb_json_file_damaged(const struct kb_store *store, const char *key);
/** kb_json_text() - copy the text @name of @object to @text; false if it is absent or too long */
bool kb_json_text(const json_t *object, const char *name, char *text, size_t size);

#endif /* KBROKER_TOOL_TIER_JSON_FILE_H */

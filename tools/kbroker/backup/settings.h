/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Everything in a backup that is not a topic: users, ACLs, offsets and the like. A setting is a JSON object
 * whose members are the attributes of the kernel's message about it.
 */
#ifndef KBROKER_TOOL_BACKUP_SETTINGS_H
#define KBROKER_TOOL_BACKUP_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>

#include "nl.h"

enum kb_setting_kind {
	KB_SETTING_ACL,
	KB_SETTING_USER,
	KB_SETTING_MAPPING,
	KB_SETTING_QUOTA,
	KB_SETTING_GROUP_CONFIG,
	KB_SETTING_OFFSET,
	KB_SETTING_QUEUE,
	KB_SETTING_KINDS
};

/** kb_setting_type() - the "type" of its lines in a manifest */
const char *kb_setting_type(enum kb_setting_kind kind);
/** kb_setting_plural() - for messages: "ACLs" */
const char *kb_setting_plural(enum kb_setting_kind kind);

/**
 * kb_settings_load() - the broker's settings of a kind
 * @secrets: with the hashes of passwords
 * @unusable: an object that gets the keys of those that a manifest cannot hold; or NULL
 *
 * Return: an object that has each under its kb_setting_key(), in the broker's order; or NULL (reported).
 */
json_t *kb_settings_load(struct kb_nl *nl, enum kb_setting_kind kind, bool secrets, json_t *unusable);

/** kb_setting_valid() - can it be given to the functions below? */
bool kb_setting_valid(enum kb_setting_kind kind, const json_t *setting);
/** kb_setting_key() - a text to free that settings share if one would replace the other */
char *kb_setting_key(enum kb_setting_kind kind, const json_t *setting);
/** kb_setting_localize() - change its uids and gids to those that their names have on this machine */
void kb_setting_localize(enum kb_setting_kind kind, json_t *setting);
/** kb_setting_put() - add its attributes to a request */
void kb_setting_put(struct nl_msg *msg, enum kb_setting_kind kind, const json_t *setting);
/** kb_setting_store() - give it to the broker, unless it is an offset; KB_OK or KB_REFUSED (reported) */
int kb_setting_store(struct kb_nl *nl, enum kb_setting_kind kind, const json_t *setting);
/** kb_setting_text() - a copy of its text member @name to free; NULL if it has none */
char *kb_setting_text(const json_t *setting, const char *name);

#endif /* KBROKER_TOOL_BACKUP_SETTINGS_H */

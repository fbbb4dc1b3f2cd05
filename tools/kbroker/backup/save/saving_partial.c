// SPDX-License-Identifier: GPL-2.0-or-later
/* A partial backup: what it lacks is named, and is as in the previous backup. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "backup/save/saving.h"

void kb_saving_lacks(char **lacks, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	kb_warn("the backup lacks %s", text);
	if (!*lacks)
		*lacks = kb_strdup(text);
}

static const char *cause(int err)
{
	return err == -EBADMSG ? "its log has a corrupt batch" :
	       err == -EHOSTDOWN ? "it has no leader" :
	       err == -EIO ? "it is offline, or its disk has failed" :
	       err == -ETIMEDOUT ? "its leader does not answer, or has lost records" : kb_errno_cause(err);
}

void kb_saving_fall_back(struct kb_saving *saving)
{
	int32_t p;
	size_t t;

	for (t = 0; t < saving->manifest.count; t++) {
		struct kb_saved_topic *saved = &saving->manifest.topics[t];
		struct kb_saving_topic *work = &saving->topics[t];

		for (p = 0; p < saved->topic.partitions && !work->gone; p++) {
			if (!work->errors[p])
				continue;
			free(saved->parts[p].runs);
			saved->parts[p] = (struct kb_saved_partition) { .last_batch = -1 };
			if (p < work->previous.topic.partitions) {
				saved->parts[p] = work->previous.parts[p];
				work->previous.parts[p] = (struct kb_saved_partition) { 0 };
			}
			kb_saving_lacks(&saved->lacks, "%s partition %" PRId32 " from offset %" PRId64 " on: %s",
					saved->topic.name, p, saved->parts[p].end, cause(work->errors[p]));
		}
	}
}

static void keep_kind(json_t *settings, const json_t *earlier)
{
	json_t *groups = json_object(), *setting;
	size_t i;

	json_array_foreach(settings, i, setting) {
		char *name = kb_setting_text(setting, "group");

		json_object_set_new_nocheck(groups, name, json_null());
		free(name);
	}
	json_array_foreach(earlier, i, setting) {
		char *name = kb_setting_text(setting, "group");

		if (!json_object_get(groups, name))
			json_array_append(settings, setting);
		free(name);
	}
	json_decref(groups);
}

void kb_saving_keep_offsets(struct kb_saving *saving, const struct kb_manifest *old)
{
	struct kb_manifest *manifest = &saving->manifest;
	json_t *earlier, *setting;
	int kind;
	size_t i;

	for (kind = KB_SETTING_OFFSET; kind <= KB_SETTING_QUEUE; kind++) {
		earlier = json_array();
		/* An offset in an earlier topic of the same name would skip records. */
		json_array_foreach(old->settings[kind], i, setting) {
			const char *name = json_string_value(json_object_get(setting, "topic")) ?: "";
			const struct kb_saved_topic *then = kb_manifest_find(old, name);
			const struct kb_saved_topic *now = kb_manifest_find(manifest, name);

			if (then && now && !memcmp(then->topic.id, now->topic.id, sizeof(now->topic.id)))
				json_array_append(earlier, setting);
		}
		keep_kind(manifest->settings[kind], earlier);
		json_decref(earlier);
	}
}

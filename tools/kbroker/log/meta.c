// SPDX-License-Identifier: GPL-2.0-or-later
/* The files that identify a broker's directory and a log; see meta.h. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/utf16.h"
#include "common/keyvalue.h"
#include "common/text.h"
#include "log/dir.h"
#include "log/meta.h"

static bool take_number(const char *text, int32_t *number)
{
	char *end;
	long long value = strtoll(text, &end, 10);

	if (!*text || *end || value != (int32_t)value)
		return false;
	*number = (int32_t)value;
	return true;
}

static bool take_id(const char *text, char *to)
{
	uint8_t id[16];

	if (kbr_uuid_parse(text, id))
		return false;
	memcpy(to, text, KBR_UUID_TEXT_LEN + 1);
	return true;
}

static bool take_line(struct kb_meta *meta, char *text)
{
	struct kt_keyvalue line = kt_keyvalue_split(text);
	char *key = line.key, *value = line.value;

	meta->comment |= *key == '#';
	if (*key == '#' || *key == '!')
		return true;
	if (!value)
		return !*key;
	if (*value == '"' || *value == '\'') {
		meta->error = EBADMSG;
		value++;
		value[strcspn(value, "\"'")] = '\0';
	}
	meta->member |= !strcmp(key, "cluster.id");
	if (!strcmp(key, "version"))
		return take_number(value, &meta->version);
	if (!strcmp(key, "node.id") || !strcmp(key, "broker.id"))
		return take_number(value, &meta->node);
	if (!strcmp(key, "cluster.id"))
		return take_id(value, meta->cluster);
	if (!strcmp(key, "directory.id"))
		return take_id(value, meta->directory);
	/* A standalone broker repeats its directory's id under this key. */
	if (!strcmp(key, "cluster\\.id") && !meta->directory[0])
		take_id(value, meta->directory);
	if (!strcmp(key, "journal.id") && !value[strspn(value, "0123456789abcdefABCDEF")])
		meta->journal = (uint32_t)strtoul(value, NULL, 16);
	return true;
}

void kb_meta_read(const char *dir, struct kb_meta *meta)
{
	size_t len;
	char *raw = kb_file_read_in(dir, KB_META_FILE, &len), *text = NULL, *rest, *line;
	const char *why;

	*meta = (struct kb_meta){ .error = raw ? 0 : errno, .version = -1, .node = -1 };
	/* The module does not decode what an editor has saved, but the ids in it are good. */
	if (raw && (kb_utf16_is_marked(raw, len) || memmem(raw, len, KT_BOM, strlen(KT_BOM))))
		meta->error = EBADMSG;
	if (raw)
		text = kb_to_utf8(raw, &len, &why);
	free(raw);
	rest = text;
	for (line = text; line && (line = strchr(line, '\r')); *line = '\n')
		if (line[1] && !isspace((unsigned char)line[1]))
			meta->error = EBADMSG;
	while ((line = strsep(&rest, "\n")))
		if (!take_line(meta, line))
			meta->error = EBADMSG;
	if (meta->version < 0 && !meta->error)
		meta->error = EBADMSG;
	meta->announced = meta->version > 1 || meta->journal ||
			  (meta->version < 0 && !kb_file_exists(dir, KB_CLEAN_FILE));
	free(text);
}

bool kb_topic_id_read(const char *dir, uint8_t id[16])
{
	size_t len;
	char *text = kb_file_read_in(dir, KB_TOPIC_ID_FILE, &len);
	char *at = text ? strstr(text, "topic_id: ") : NULL;
	bool has = at && !kbr_uuid_parse(strsep(&at, "\r\n") + strlen("topic_id: "), id);

	free(text);
	return has;
}

const char *kb_topic_id_print(const uint8_t id[16], char text[KB_TOPIC_ID_SIZE])
{
	char word[KBR_UUID_TEXT_LEN + 1];

	kbr_uuid_print(id, word);
	snprintf(text, KB_TOPIC_ID_SIZE, "version: 0\ntopic_id: %s\n", word);
	return text;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Lines KEY=VALUE; see keyvalue.h. */
#include <stdlib.h>
#include <string.h>

#include "keyvalue.h"
#include "text.h"

struct kt_keyvalue kt_keyvalue_split(char *line)
{
	char *rest = kt_text_trim(line, strlen(line));

	if (*rest == '#')
		return (struct kt_keyvalue){ .key = rest };
	line = kt_trim_end(strsep(&rest, "="), KT_SPACES);
	return (struct kt_keyvalue){ .key = line, .value = rest ? kt_trim(rest, KT_SPACES) : NULL };
}

static const char *flaw_of(const char *line, size_t len)
{
	const char *cr = strchr(line, '\r');

	/* A crash can leave zeros at the end of a file. */
	while (len && !line[len - 1])
		len--;
	if (strlen(line) < len)
		return KT_NOT_UTF8;
	if (cr && !strchr(cr, '\n') && cr[strspn(cr, KT_SPACES)])
		return "ends with a CR alone; save the file with LF or CR LF";
	return NULL;
}

int kt_keyvalue_read(FILE *file, int (*visit)(void *arg, const struct kt_keyvalue *line),
		     void *arg)
{
	unsigned int number = 0;
	char *text = NULL;
	size_t room = 0;
	ssize_t len;
	int ret = 0;

	while (!ret && (len = getline(&text, &room, file)) >= 0) {
		const char *flaw = flaw_of(text, (size_t)len);
		struct kt_keyvalue line = kt_keyvalue_split(text);

		line.number = ++number;
		line.flaw = flaw;
		ret = visit(arg, &line);
	}
	free(text);
	return ret;
}

/** struct search - the @key that is wanted, and a copy of its @value */
struct search {
	const char *key;
	char *value;
};

static int keep_value(void *arg, const struct kt_keyvalue *line)
{
	struct search *search = arg;

	if (line->value && !strcmp(line->key, search->key)) {
		free(search->value);
		search->value = strdup(line->value);
	}
	return 0;
}

char *kt_keyvalue_get(const char *path, const char *key)
{
	struct search search = { .key = key };
	FILE *file = fopen(path, "re");

	if (!file)
		return NULL;
	kt_keyvalue_read(file, keep_value, &search);
	fclose(file);
	return search.value;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Files with the settings of S3; see s3_text.h. */
#include <ctype.h>
#include <string.h>

#include "backup/store/s3_text.h"
#include "common/text.h"

#define BLANKS " \t"

/**
 * struct ini - the parser's state
 * @line: the current setting
 * @nested_from: lines with this indentation or more belong to a service's block; 0 outside one
 * @foreign: that service is not S3
 * @sts: it is STS
 */
struct ini {
	struct kb_ini_line line;
	size_t nested_from;
	bool foreign;
	bool sts;
};

static char *skip_word(char *text, const char *word)
{
	size_t len = strlen(word);

	return !strncasecmp(text, word, len) && isblank((unsigned char)text[len]) ?
	       kt_trim(text + len, BLANKS) : text;
}

static char *plain_name(char *name)
{
	char *at;

	name = skip_word(kt_trim(name, BLANKS), "export");
	for (at = name; *at; at++)
		*at = *at == '-' || *at == '.' ? '_' : (char)tolower((unsigned char)*at);
	return strncmp(name, "aws_", 4) ? name : name + 4;
}

/* NULL if a quote is not closed */
static char *plain_value(char *value)
{
	char *at;

	value = kt_trim(value, BLANKS);
	if (*value == '"' || *value == '\'') {
		at = strchr(value + 1, *value);
		if (!at)
			return NULL;
		*at = '\0';
		return value + 1;
	}
	for (at = value; *at; at++)
		if ((*at == '#' || *at == ';') && at > value && isblank((unsigned char)at[-1]))
			break;
	*at = '\0';
	return kt_trim(value, BLANKS);
}

static const char *read_section(struct ini *ini, char *text)
{
	char *end = strchr(text, ']');

	if (!end)
		return "the name of a section does not end with ']'";
	*end = '\0';
	ini->line.section = plain_value(skip_word(kt_trim(text + 1, BLANKS), "profile"));
	ini->nested_from = 0;
	return ini->line.section ? NULL : "a quote is not closed";
}

/* Sets the name of ini->line to NULL unless the line has a setting for S3. */
static const char *read_line(struct ini *ini, char *text)
{
	char *sign, *name, *at;
	size_t indent;

	/* Text that was copied from a web page can have no-break spaces. */
	for (at = text; (at = strstr(at, "\xc2\xa0"));)
		memset(at, ' ', 2);
	indent = strspn(text, BLANKS);
	ini->line.name = NULL;
	text += indent;
	if (!*text || *text == '#' || *text == ';')
		return NULL;
	if (*text == '[')
		return read_section(ini, text);
	if (indent < ini->nested_from)
		ini->nested_from = 0;
	ini->line.nested = ini->nested_from;
	sign = text + strcspn(text, "=:");
	if (ini->nested_from && ini->foreign) {
		if (ini->sts && *sign) {
			*sign = '\0';
			ini->line.value = plain_value(sign + 1);
			if (ini->line.value && !strcmp(plain_name(text), "endpoint_url"))
				ini->line.name = "endpoint_url_sts";
		}
		return NULL;
	}
	if (!*sign || sign == text)
		return "a setting has the form NAME = VALUE";
	*sign = '\0';
	name = plain_name(text);
	ini->line.value = strcmp(name, "credential_process") ? plain_value(sign + 1) :
			  kt_trim(sign + 1, BLANKS);
	if (!ini->line.value)
		return "a quote is not closed";
	ini->line.name = name;
	if (!*ini->line.value && !ini->nested_from) {
		ini->nested_from = indent + 1;
		ini->foreign = strcmp(name, "s3");
		ini->sts = !strcmp(name, "sts");
	}
	return NULL;
}

const char *kb_s3_ini_parse(char *text, size_t len, void (*visit)(void *arg, const struct kb_ini_line *line),
			    void *arg, unsigned int *bad_line)
{
	struct ini ini = { .line.section = "" };
	char *end = text + len, *next;
	const char *why;

	for (; text < end; text = next) {
		size_t n = strcspn(text, "\r\n");

		*bad_line = ++ini.line.number;
		if (!text[n] && text + n < end)
			return "this is not text: it contains a zero byte; save the file as UTF-8";
		next = text + n + 1 + (text[n] == '\r' && text[n + 1] == '\n');
		text[n] = '\0';
		why = read_line(&ini, text);
		if (why)
			return why;
		if (ini.line.name)
			visit(arg, &ini.line);
	}
	return NULL;
}

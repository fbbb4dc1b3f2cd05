// SPDX-License-Identifier: GPL-2.0-or-later
/* Splitting JSON into objects; see json_split.h. This only follows strings and brackets. */
#include <stdlib.h>
#include <string.h>

#include "cli/utf16.h"
#include "common/text.h"
#include "kbroker.h"
#include "records/json_split.h"

static const char zero_byte[] =
	"the input has a zero byte; save it as UTF-8, or as UTF-16 with a byte order mark";

static void wrong(struct kb_split *s, const char *why)
{
	s->why = why;
	s->stopped = true;
}

static void add(struct kb_split *s, const char *data, size_t len)
{
	if (len > s->max - s->len) {
		s->too_long = true;
		wrong(s, "the record is too long");
		return;
	}
	if (s->len + len > s->room) {
		s->room = s->len + len > s->max / 2 ? s->max : 2 * (s->len + len);
		s->text = kb_realloc(s->text, s->room);
	}
	memcpy(s->text + s->len, data, len);
	s->len += len;
}

static void begin(struct kb_split *s, bool tail)
{
	/* The rest of a container begins with a comma, so a member must precede it. */
	const char *text = tail ? "{\"\":0" : "{";

	s->len = 0;
	s->depth = 1;
	s->tail = tail;
	s->token = '{';
	s->string_at = 0;
	add(s, text, strlen(text));
}

static void hand_out(struct kb_split *s, enum kb_split_kind kind)
{
	s->depth = 0;
	if (!s->stopped && !s->found(s->arg, kind, s->text, s->len))
		s->stopped = true;
}

static void open_array(struct kb_split *s, bool contained)
{
	if (s->nesting == KB_SPLIT_NESTING_MAX) {
		wrong(s, "arrays are nested too deeply");
		return;
	}
	s->contained = s->contained << 1 | contained;
	s->nesting++;
}

static void close_array(struct kb_split *s)
{
	if (!s->nesting) {
		wrong(s, "this ']' closes no array");
		return;
	}
	if (s->contained & 1)
		begin(s, true);
	s->contained >>= 1;
	s->nesting--;
}

static void between_objects(struct kb_split *s, char c)
{
	/* Also the separator of RFC 7464, DOS's end of a file, and the marks of files that were joined */
	if (c && strchr(" \t\r\n,\x1e\x1a" KT_BOM, c))
		return;
	s->line = s->lines + 1;
	if (c == '{')
		begin(s, false);
	else if (c == '[')
		open_array(s, false);
	else if (c == ']')
		close_array(s);
	else if (!s->lines && (c == 0x1f || c == 0x28))
		wrong(s, "the input is not JSON; if it is compressed, pipe it through zcat or zstdcat");
	else if (!c)
		wrong(s, zero_byte);
	else
		wrong(s,
		      "a record is a JSON object like {\"key\": \"a\", \"payload\": \"b\"}, but this is not an object");
}

static bool names_container(const struct kb_split *s)
{
	static const char *const names[] = { "\"segments\"", "\"batches\"", "\"records\"" };
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (s->len - s->string_at > strlen(names[i]) &&
		    !memcmp(s->text + s->string_at, names[i], strlen(names[i])))
			return true;
	return false;
}

static void in_object(struct kb_split *s, char c)
{
	if (!c) {
		wrong(s, zero_byte);
		return;
	}
	if (c == '{' && s->depth == 1 && s->token != ':') {
		wrong(s, "the object that begins here is not closed before the next one");
		return;
	}
	if (c == '[' && s->depth == 1 && s->token == ':' && names_container(s)) {
		add(s, "null}", 5);
		hand_out(s, KB_SPLIT_HEAD);
		open_array(s, true);
		return;
	}
	if (c == '"') {
		s->in_string = true;
		s->string_at = s->len;
	}
	if ((unsigned char)c > ' ')
		s->token = c;
	add(s, &c, 1);
	if (c == '{' || c == '[')
		s->depth++;
	else if ((c == '}' || c == ']') && !--s->depth)
		hand_out(s, s->tail ? KB_SPLIT_TAIL : KB_SPLIT_OBJECT);
}

/* Return: the bytes that were taken, none of which ends a line */
static size_t in_string(struct kb_split *s, const char *data, size_t len)
{
	size_t i;

	for (i = 0; i < len && s->in_string; i++) {
		if (data[i] == '\n' || data[i] == '\r')
			break;
		s->in_string = s->escaped || data[i] != '"';
		s->escaped = !s->escaped && data[i] == '\\';
	}
	add(s, data, i);
	if (!s->stopped && s->in_string && i < len) {
		s->line = s->lines + 1;
		wrong(s, "the line ends within a string; a line break there is written as \\n");
	}
	return i;
}

static void feed_utf8(struct kb_split *s, const char *data, size_t len)
{
	size_t i = 0;

	while (i < len && !s->stopped) {
		char c = data[i];

		if (s->in_string) {
			i += in_string(s, data + i, len - i);
			continue;
		}
		if (s->depth)
			in_object(s, c);
		else
			between_objects(s, c);
		s->lines += c == '\r' || (c == '\n' && s->previous != '\r');
		s->previous = c;
		i++;
	}
}

static void wrong_here(struct kb_split *s, const char *why)
{
	if (!why || s->stopped)
		return;
	s->line = s->lines + 1;
	wrong(s, why);
}

/* Return: the bytes at the end that wait for the rest of their character */
static size_t feed_utf16(struct kb_split *s, const char *data, size_t len)
{
	size_t size;
	char *text;
	const char *why = kb_utf16_convert(s->utf16, data, &len, &text, &size);

	feed_utf8(s, text, size);
	free(text);
	wrong_here(s, why);
	return why ? 0 : len;
}

bool kb_split_feed(struct kb_split *s, const char *data, size_t len)
{
	char *all;

	if (s->begun && !s->utf16) {
		feed_utf8(s, data, len);
		return !s->stopped;
	}
	all = kb_alloc(s->held_len + len + 1);
	memcpy(all, s->held, s->held_len);
	memcpy(all + s->held_len, data, len);
	len += s->held_len;
	if (!s->begun && kb_utf16_is_marked(all, len))
		wrong_here(s, kb_utf16_open(&s->utf16));
	s->begun |= len >= 2;
	s->held_len = s->utf16 ? feed_utf16(s, all, len) : s->begun ? 0 : len;
	if (s->begun && !s->utf16)
		feed_utf8(s, all, len);
	memcpy(s->held, all + len - s->held_len, s->held_len);
	free(all);
	return !s->stopped;
}

bool kb_split_end(struct kb_split *s)
{
	if (!s->begun)
		feed_utf8(s, s->held, s->held_len);
	if (s->stopped)
		return false;
	if (s->depth)
		wrong(s, "the input ends within the object that begins here");
	else if (s->nesting)
		wrong_here(s, "the input ends before its array is closed");
	else if (s->utf16 && s->held_len)
		wrong_here(s, KB_UTF16_TRUNCATED);
	return !s->stopped;
}

void kb_split_release(struct kb_split *s)
{
	free(s->text);
	s->text = NULL;
	if (s->utf16)
		iconv_close(s->utf16);
	s->utf16 = NULL;
}

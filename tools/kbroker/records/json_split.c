// SPDX-License-Identifier: GPL-2.0-or-later
/* Splitting JSON into objects; see json_split.h. This only follows strings and brackets. */
#include <stdlib.h>
#include <string.h>

#include "cli/properties.h"
#include "kbroker.h"
#include "records/json_split.h"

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
	if (c && strchr(" \t\r\n,\x1e\x1a\xef\xbb\xbf", c))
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
		wrong(s, "the input has a zero byte; save it as UTF-8");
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

/* The first character of JSON is ASCII, which shows UTF-16 also without a mark. */
static void detect(struct kb_split *s, const char first[2])
{
	s->detected = true;
	if (!memcmp(first, "\xff\xfe", 2) || (first[0] && !first[1]))
		memcpy(s->mark, "\xff\xfe", 2);
	else if (!memcmp(first, "\xfe\xff", 2) || (!first[0] && first[1]))
		memcpy(s->mark, "\xfe\xff", 2);
}

/* @units: two bytes of room, then @len bytes of UTF-16. Return: how many were taken */
static size_t feed_utf16(struct kb_split *s, char *units, size_t len)
{
	size_t size;
	char *text;

	len &= ~(size_t)1;
	/* the first half of a surrogate pair */
	if (len && (units[len + (s->mark[0] == '\xff')] & 0xfc) == 0xd8)
		len -= 2;
	memcpy(units, s->mark, 2);
	size = len + 2;
	text = kb_to_utf8(units, &size);
	if (text)
		feed_utf8(s, text, size);
	else
		wrong(s, "there is not enough memory");
	free(text);
	return len;
}

bool kb_split_feed(struct kb_split *s, const char *data, size_t len)
{
	size_t taken = 0;
	char *all;

	if (s->detected && !s->mark[0]) {
		feed_utf8(s, data, len);
		return !s->stopped;
	}
	all = kb_alloc(2 + s->held_len + len);
	memcpy(all + 2, s->held, s->held_len);
	memcpy(all + 2 + s->held_len, data, len);
	len += s->held_len;
	if (!s->detected && len >= 2)
		detect(s, all + 2);
	if (s->mark[0]) {
		taken = feed_utf16(s, all, len);
	} else if (s->detected) {
		feed_utf8(s, all + 2, len);
		taken = len;
	}
	s->held_len = len - taken;
	memcpy(s->held, all + 2 + taken, s->held_len);
	free(all);
	return !s->stopped;
}

bool kb_split_end(struct kb_split *s)
{
	if (!s->detected)
		feed_utf8(s, s->held, s->held_len);
	if (s->stopped)
		return false;
	if (s->depth) {
		wrong(s, "the input ends within the object that begins here");
	} else if (s->nesting || (s->detected && s->held_len)) {
		s->line = s->lines + 1;
		wrong(s, s->nesting ? "the input ends before its array is closed" :
		      "the UTF-16 input is truncated");
	}
	return !s->stopped;
}

void kb_split_release(struct kb_split *s)
{
	free(s->text);
	s->text = NULL;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The XML of S3's listings and errors; see s3_text.h. The parser allocates nothing and knows
 * no document types. It takes a document only if each element is closed.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "backup/store/s3_key.h"
#include "backup/store/s3_text.h"

#define PATH_SIZE 256

/**
 * struct xml - a document that is being read
 * @at: the next byte
 * @end: its end
 * @path: the open elements, as in "/Error/Code"
 * @closed: the last element of @path was reported as closed
 * @text: the text since the last tag, with "?" for references to other characters than printable ASCII
 * @text_len: its length
 * @has_keys: an element can be as long as a session token
 * @why: the parse error, or NULL
 */
struct xml {
	const char *at;
	const char *end;
	char path[PATH_SIZE];
	bool closed;
	char text[KB_S3_KEY_BYTES_MAX + 1];
	size_t text_len;
	bool has_keys;
	const char *why;
};

static const char cut_short[] = "it ends too early";
static const char malformed[] = "it is not well-formed XML";

static bool fail(struct xml *x, const char *why)
{
	x->why = why;
	return false;
}

static bool skip(struct xml *x, const char *word)
{
	size_t len = strlen(word);

	if ((size_t)(x->end - x->at) < len || memcmp(x->at, word, len))
		return false;
	x->at += len;
	return true;
}

static bool skip_past(struct xml *x, const char *word)
{
	const char *found = x->at < x->end ? memmem(x->at, (size_t)(x->end - x->at), word, strlen(word)) : NULL;

	if (!found)
		return fail(x, cut_short);
	x->at = found + strlen(word);
	return true;
}

static bool add_text(struct xml *x, const char *text, size_t len)
{
	if (len >= (x->has_keys ? sizeof(x->text) : KB_S3_TEXT_SIZE) - x->text_len)
		return fail(x, "an element is too long");
	if (memchr(text, 0, len))
		return fail(x, malformed);
	memcpy(x->text + x->text_len, text, len);
	x->text_len += len;
	return true;
}

/* after "&" */
static bool read_reference(struct xml *x)
{
	static const char *const names[] = { "amp;", "lt;", "gt;", "quot;", "apos;" };
	const char *start = x->at;
	char digits[16] = "", *rest, c;
	unsigned long code;
	size_t i;

	for (i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (skip(x, names[i]))
			return add_text(x, &"&<>\"'"[i], 1);
	if (!skip(x, "#") || !skip_past(x, ";") || (size_t)(x->at - start) > sizeof(digits))
		return fail(x, malformed);
	memcpy(digits, start + 1, (size_t)(x->at - start) - 2);
	code = digits[0] == 'x' ? strtoul(digits + 1, &rest, 16) : strtoul(digits, &rest, 10);
	c = code >= ' ' && code <= '~' ? (char)code : '?';
	return *rest ? fail(x, malformed) : add_text(x, &c, 1);
}

/* after "<"; sets @closed for a closing tag and for an empty element */
static bool read_tag(struct xml *x)
{
	bool closing = skip(x, "/");
	const char *name = x->at, *last = strrchr(x->path, '/');
	size_t len, used = strlen(x->path);

	while (x->at < x->end && *x->at && !strchr("/> \t\r\n", *x->at))
		x->at++;
	len = (size_t)(x->at - name);
	if (!skip_past(x, ">"))
		return false;
	if (!len || *name == '!')
		return fail(x, malformed);
	if (closing) {
		x->closed = true;
		return last && strlen(last + 1) == len && !memcmp(last + 1, name, len) ? true : fail(x, malformed);
	}
	if (len + 2 > sizeof(x->path) - used)
		return fail(x, "its elements are nested too deeply");
	sprintf(x->path + used, "/%.*s", (int)len, name);
	x->text_len = 0;
	x->closed = x->at[-2] == '/';
	return true;
}

static bool read_piece(struct xml *x)
{
	const char *start;

	if (x->at == x->end)
		return fail(x, cut_short);
	if (skip(x, "&"))
		return read_reference(x);
	if (!skip(x, "<"))
		return add_text(x, x->at++, 1);
	if (skip(x, "?"))
		return skip_past(x, "?>");
	if (skip(x, "!--"))
		return skip_past(x, "-->");
	if (!skip(x, "![CDATA["))
		return read_tag(x);
	start = x->at;
	return skip_past(x, "]]>") && add_text(x, start, (size_t)(x->at - start) - 3);
}

/* Go to the end of the next element. Return: false after the outermost one, and with @why after an error */
static bool next_element(struct xml *x)
{
	if (x->closed) {
		*strrchr(x->path, '/') = '\0';
		x->closed = false;
		x->text_len = 0;
		if (!x->path[0]) {
			while (x->at < x->end && isspace((unsigned char)*x->at))
				x->at++;
			return x->at < x->end && fail(x, malformed);
		}
	}
	while (!x->closed)
		if (!read_piece(x))
			return false;
	x->text[x->text_len] = '\0';
	return true;
}

/* -1 if @text is not such a number */
static int64_t parse_size(const char *text)
{
	size_t len = strspn(text, "0123456789");

	return len && len <= 18 && !text[len] ? strtoll(text, NULL, 10) : -1;
}

int64_t kb_s3_time_parse(const char *text)
{
	struct tm tm = { 0 };
	const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
	int64_t ms, unit = 100;

	rest = rest ?: strptime(text, "%Y-%m-%d %H:%M:%S", &tm);
	if (!rest)
		return -1;
	ms = (int64_t)timegm(&tm) * 1000;
	if (*rest == '.')
		for (rest++; isdigit((unsigned char)*rest); rest++, unit /= 10)
			ms += (*rest - '0') * unit;
	rest = strptime(rest, "%z", &tm);
	return rest && !*rest ? ms - tm.tm_gmtoff * 1000 : -1;
}

/**
 * struct page - a page of a listing that is being read
 * @xml: its parser
 * @key: the key of the current object
 * @size: its size, or -1
 * @about: its details; the time is -1 if it is unknown
 * @truncated: 1 if more pages follow, 0 if none does, -1 if that is unknown
 * @token: see kb_s3_page_check(); may be NULL
 */
struct page {
	struct xml xml;
	char key[KB_S3_TEXT_SIZE];
	int64_t size;
	struct kb_listed about;
	int truncated;
	char *token;
};

/* Go to the end of the next object. Return: like next_element() */
static bool next_object(struct page *p)
{
	static const char root[] = "/ListBucketResult";
	struct xml *x = &p->xml;
	const char *name = x->path + strlen(root);

	p->key[0] = '\0';
	p->size = -1;
	p->about = (struct kb_listed) { -1 };
	while (next_element(x)) {
		if (strncmp(x->path, root, strlen(root)) || (*name && *name != '/'))
			return fail(x, "it is another kind of document");
		if (!strcmp(name, "/Contents/Key"))
			strcpy(p->key, x->text);
		else if (!strcmp(name, "/Contents/Size"))
			p->size = parse_size(x->text);
		else if (!strcmp(name, "/Contents/LastModified"))
			p->about.modified_ms = kb_s3_time_parse(x->text);
		else if (!strcmp(name, "/Contents/StorageClass"))
			p->about.archived = !strcmp(x->text, "GLACIER") ||
					    !strcmp(x->text, "DEEP_ARCHIVE");
		else if (!strcmp(name, "/IsTruncated"))
			p->truncated = !strcmp(x->text, "true") ? 1 : !strcmp(x->text, "false") ? 0 : -1;
		else if (!strcmp(name, "/NextContinuationToken") && p->token)
			strcpy(p->token, x->text);
		else if (!strcmp(name, "/CommonPrefixes/Prefix"))
			return fail(x, "it lists folders instead of their objects");
		else if (!strcmp(name, "/Contents"))
			return (p->key[0] && p->size >= 0 && p->about.modified_ms >= 0) ||
			       fail(x, "an object lacks its key, its size or its time");
	}
	return false;
}

const char *kb_s3_page_check(const char *xml, size_t len, char token[KB_S3_TEXT_SIZE])
{
	struct page p = { .xml = { .at = xml, .end = xml + len }, .truncated = -1, .token = token };

	token[0] = '\0';
	while (next_object(&p))
		;
	if (p.xml.why)
		return p.xml.why;
	if (p.truncated < 0)
		return "it does not say whether more pages follow";
	if (p.truncated && !token[0])
		return "more pages follow, but it has no token for them, as ListObjectsV2 requires";
	if (!p.truncated)
		token[0] = '\0';
	return NULL;
}

int kb_s3_page_visit(const char *xml, size_t len, kb_store_visit visit, void *arg)
{
	struct page p = { .xml = { .at = xml, .end = xml + len } };
	int ret = 0;

	while (!ret && next_object(&p))
		ret = visit(arg, p.key, (uint64_t)p.size, p.about);
	return ret;
}

static void copy_printable(char *to, size_t size, const struct xml *x)
{
	size_t i;

	if (x->text_len >= size)
		return;
	for (i = 0; i < x->text_len; i++)
		to[i] = x->text[i] >= ' ' && x->text[i] <= '~' ? x->text[i] : '?';
	to[i] = '\0';
}

void kb_s3_error_parse(const char *xml, size_t len, struct kb_s3_error *error)
{
	struct xml x = { .at = xml, .end = xml + len };

	memset(error, 0, sizeof(*error));
	while (next_element(&x)) {
		/* STS wraps its errors. */
		const char *path = x.path + (strncmp(x.path, "/ErrorResponse/", 15) ? 0 : 14);

		if (!strcmp(path, "/Error/Code"))
			copy_printable(error->code, sizeof(error->code), &x);
		else if (!strcmp(path, "/Error/Message"))
			copy_printable(error->message, sizeof(error->message), &x);
		else if (!strcmp(path, "/Error/Region"))
			copy_printable(error->region, sizeof(error->region), &x);
	}
}

bool kb_s3_element(const char *xml, size_t len, const char *path, char *text, size_t size)
{
	struct xml x = { .at = xml, .end = xml + len, .has_keys = true };
	bool found = false;

	while (next_element(&x))
		if (!strcmp(x.path, path) && x.text_len < size) {
			strcpy(text, x.text);
			found = true;
		}
	explicit_bzero(x.text, sizeof(x.text));
	return found && !x.why;
}

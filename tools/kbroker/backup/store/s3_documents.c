// SPDX-License-Identifier: GPL-2.0-or-later
/* The listings, errors and keys that S3 and STS send as XML; see s3_text.h. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "backup/store/s3_config.h"
#include "backup/store/s3_key.h"
#include "backup/store/s3_text.h"
#include "backup/store/xml.h"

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
 * @key: the key of the current object
 * @size: its size, or -1
 * @about: its details; the time is -1 if it is unknown
 * @truncated: 1 if more pages follow, 0 if none does, -1 if that is unknown
 * @token: see kb_s3_page_check(); may be NULL
 * @visit: gets each object; may be NULL
 * @arg: its first argument
 * @ret: its last result
 */
struct page {
	char key[KB_S3_TEXT_SIZE];
	int64_t size;
	struct kb_listed about;
	int truncated;
	char *token;
	kb_store_visit visit;
	void *arg;
	int ret;
};

static void begin_object(struct page *p)
{
	p->key[0] = '\0';
	p->size = -1;
	p->about = (struct kb_listed) { -1 };
}

static const char *end_object(struct page *p)
{
	if (!p->key[0] || p->size < 0 || p->about.modified_ms < 0)
		return "an object lacks its key, its size or its time";
	if (p->visit)
		p->ret = p->visit(p->arg, p->key, (uint64_t)p->size, p->about);
	begin_object(p);
	return p->ret ? "an object was refused" : NULL;
}

/*
 * Some servers encode even the slashes of a key, and others nothing. Only the characters of the
 * store's own keys are decoded, so another program's key stays recognizable by its "%".
 */
static void decode_key(char *key, const char *text)
{
	for (; *text; text++, key++) {
		char byte = 0;

		if (*text == '%' && strspn(text + 1, "0123456789ABCDEFabcdef") >= 2)
			byte = (char)strtol((char[]){ text[1], text[2], '\0' }, NULL, 16);
		*key = *text;
		if (byte && strchr(KB_S3_KEY_CHARACTERS, byte)) {
			*key = byte;
			text += 2;
		}
	}
	*key = '\0';
}

static const char *take_listed(void *arg, const char *path, const char *text)
{
	static const char root[] = "/ListBucketResult";
	const char *name = strchrnul(path + 1, '/');
	struct page *p = arg;

	if ((size_t)(name - path) != strlen(root) || strncmp(path, root, strlen(root)))
		return "it is another kind of document";
	if (!strcmp(name, "/Contents/Key"))
		decode_key(p->key, text);
	else if (!strcmp(name, "/Contents/Size"))
		p->size = parse_size(text);
	else if (!strcmp(name, "/Contents/LastModified"))
		p->about.modified_ms = kb_s3_time_parse(text);
	else if (!strcmp(name, "/Contents/StorageClass"))
		p->about.archived = !strcmp(text, "GLACIER") || !strcmp(text, "DEEP_ARCHIVE");
	else if (!strcmp(name, "/IsTruncated"))
		p->truncated = !strcmp(text, "true") ? 1 : !strcmp(text, "false") ? 0 : -1;
	else if (!strcmp(name, "/NextContinuationToken") && p->token)
		strcpy(p->token, text);
	else if (!strcmp(name, "/CommonPrefixes/Prefix"))
		return "it lists folders instead of their objects";
	else if (!strcmp(name, "/Contents"))
		return end_object(p);
	return NULL;
}

static const char *read_page(const char *xml, size_t len, struct page *p)
{
	begin_object(p);
	return kb_xml_read(xml, len, KB_S3_TEXT_SIZE, take_listed, p);
}

const char *kb_s3_page_check(const char *xml, size_t len, char token[KB_S3_TEXT_SIZE])
{
	struct page p = { .truncated = -1, .token = token };
	const char *why;

	token[0] = '\0';
	why = read_page(xml, len, &p);
	if (why)
		return why;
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
	struct page p = { .visit = visit, .arg = arg };
	const char *why = read_page(xml, len, &p);

	return why && !p.ret ? kb_store_fail(-EIO, "the listing cannot be read: %s", why) : p.ret;
}

static void copy_printable(char *to, size_t size, const char *text)
{
	if (strlen(text) >= size)
		return;
	for (; *text; text++)
		*to++ = *text >= ' ' && *text <= '~' ? *text : '?';
	*to = '\0';
}

static const char *take_error(void *arg, const char *path, const char *text)
{
	struct kb_s3_error *error = arg;

	/* STS wraps its errors. */
	if (!strncmp(path, "/ErrorResponse/", 15))
		path += 14;
	if (!strcmp(path, "/Error/Code"))
		copy_printable(error->code, sizeof(error->code), text);
	else if (!strcmp(path, "/Error/Message"))
		copy_printable(error->message, sizeof(error->message), text);
	else if (!strcmp(path, "/Error/Region"))
		copy_printable(error->region, sizeof(error->region), text);
	return NULL;
}

void kb_s3_error_parse(const char *xml, size_t len, struct kb_s3_error *error)
{
	memset(error, 0, sizeof(*error));
	/* Each successful request comes here too, with an empty text. */
	if (len)
		kb_xml_read(xml, len, KB_S3_TEXT_SIZE, take_error, error);
}

/** struct wanted - the element at @path, @size bytes for its @text, and whether it was @found */
struct wanted {
	const char *path;
	char *text;
	size_t size;
	bool found;
};

static const char *take_wanted(void *arg, const char *path, const char *text)
{
	struct wanted *wanted = arg;

	if (!strcmp(path, wanted->path) && strlen(text) < wanted->size) {
		strcpy(wanted->text, text);
		wanted->found = true;
	}
	return NULL;
}

bool kb_s3_element(const char *xml, size_t len, const char *path, char *text, size_t size)
{
	struct wanted wanted = { .path = path, .text = text, .size = size };

	return !kb_xml_read(xml, len, KB_S3_KEY_BYTES_MAX + 1, take_wanted, &wanted) &&
	       wanted.found;
}

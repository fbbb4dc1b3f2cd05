// SPDX-License-Identifier: GPL-2.0-or-later
/* Reading XML with libexpat; see xml.h. */
#include <expat.h>
#include <limits.h>
#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "backup/store/xml.h"
#include "host/loader.h"
#include "kbroker.h"

/* This limits the depth of the elements. */
#define PATH_SIZE 256

static struct expat_calls {
	typeof(XML_ParserCreate_MM) *ParserCreate_MM;
	typeof(XML_SetUserData) *SetUserData;
	typeof(XML_SetElementHandler) *SetElementHandler;
	typeof(XML_SetCharacterDataHandler) *SetCharacterDataHandler;
	typeof(XML_SetStartDoctypeDeclHandler) *SetStartDoctypeDeclHandler;
	typeof(XML_Parse) *Parse;
	typeof(XML_StopParser) *StopParser;
	typeof(XML_GetErrorCode) *GetErrorCode;
	typeof(XML_ParserFree) *ParserFree;
} expat;

#define CALL(name) { "XML_" #name, offsetof(struct expat_calls, name) }

static const struct kb_library_call calls[] = {
	CALL(ParserCreate_MM), CALL(SetUserData), CALL(SetElementHandler),
	CALL(SetCharacterDataHandler), CALL(SetStartDoctypeDeclHandler), CALL(Parse),
	CALL(StopParser), CALL(GetErrorCode), CALL(ParserFree), { 0 }
};

static const struct kb_library libexpat = {
	.files = { "libexpat.so.1" },
	.need = "S3 needs libexpat",
	.hint = "'apt install libexpat1' installs it",
	.calls = calls,
};

/**
 * struct document - a document that is being read
 * @parser: libexpat's
 * @visit: see kb_xml_read()
 * @arg: its first argument
 * @path: the open elements
 * @text: the text since the last tag
 * @text_len: its length
 * @text_size: the room for it
 * @why: why the parser was stopped, or NULL. libexpat can call a handler even after that
 */
struct document {
	XML_Parser parser;
	kb_xml_visit visit;
	void *arg;
	char path[PATH_SIZE];
	char *text;
	size_t text_len;
	size_t text_size;
	const char *why;
};

int kb_xml_load(void)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static int ret = KB_REFUSED;
	int result;

	pthread_mutex_lock(&lock);
	if (ret != KB_OK)
		ret = kb_library_load(&libexpat, &expat);
	result = ret;
	pthread_mutex_unlock(&lock);
	return result;
}

static void erase_and_free(void *memory)
{
	if (memory)
		explicit_bzero(memory, malloc_usable_size(memory));
	free(memory);
}

static void stop(struct document *doc, const char *why)
{
	if (doc->why || !why)
		return;
	doc->why = why;
	expat.StopParser(doc->parser, XML_FALSE);
}

static void on_start(void *arg, const char *name, const char **)
{
	struct document *doc = arg;
	size_t used = strlen(doc->path), room = sizeof(doc->path) - used;

	if ((size_t)snprintf(doc->path + used, room, "/%s", name) >= room)
		stop(doc, "its elements are nested too deeply");
	doc->text_len = 0;
}

static void on_text(void *arg, const char *text, int len)
{
	struct document *doc = arg;

	if ((size_t)len >= doc->text_size - doc->text_len) {
		stop(doc, "an element is too long");
		return;
	}
	memcpy(doc->text + doc->text_len, text, (size_t)len);
	doc->text_len += (size_t)len;
}

static void on_end(void *arg, const char *)
{
	struct document *doc = arg;

	if (doc->why)
		return;
	doc->text[doc->text_len] = '\0';
	stop(doc, doc->visit(doc->arg, doc->path, doc->text));
	*strrchr(doc->path, '/') = '\0';
	doc->text_len = 0;
}

static void on_doctype(void *arg, const char *, const char *, const char *, int)
{
	stop(arg, "it has a DOCTYPE, as a web page does");
}

static const char *explain(enum XML_Error error)
{
	switch (error) {
	case XML_ERROR_NO_MEMORY:
		return "there is not enough memory";
	case XML_ERROR_NO_ELEMENTS:
	case XML_ERROR_UNCLOSED_TOKEN:
	case XML_ERROR_PARTIAL_CHAR:
	case XML_ERROR_UNCLOSED_CDATA_SECTION:
		return "it ends too early";
	default:
		return "it is not well-formed XML";
	}
}

const char *kb_xml_read(const char *xml, size_t len, size_t text_size, kb_xml_visit visit,
			void *arg)
{
	static const XML_Memory_Handling_Suite memory = { malloc, realloc, erase_and_free };
	struct document doc = { .visit = visit, .arg = arg, .text_size = text_size };

	if (len > INT_MAX)
		return "it is too large";
	doc.parser = expat.ParserCreate_MM(NULL, &memory, NULL);
	if (!doc.parser)
		return explain(XML_ERROR_NO_MEMORY);
	doc.text = kb_alloc(text_size);
	expat.SetUserData(doc.parser, &doc);
	expat.SetElementHandler(doc.parser, on_start, on_end);
	expat.SetCharacterDataHandler(doc.parser, on_text);
	expat.SetStartDoctypeDeclHandler(doc.parser, on_doctype);
	if (expat.Parse(doc.parser, xml, (int)len, XML_TRUE) != XML_STATUS_OK && !doc.why)
		doc.why = explain(expat.GetErrorCode(doc.parser));
	expat.ParserFree(doc.parser);
	explicit_bzero(doc.text, text_size);
	free(doc.text);
	return doc.why;
}

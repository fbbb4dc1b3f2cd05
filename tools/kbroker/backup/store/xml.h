/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the elements of an XML document with libexpat, which is loaded on demand. */
#ifndef KBROKER_TOOL_BACKUP_STORE_XML_H
#define KBROKER_TOOL_BACKUP_STORE_XML_H

#include <stddef.h>

/**
 * typedef kb_xml_visit - called at the end of each element
 * @path: its name behind those of its ancestors, as in "/Error/Code"
 * @text: the text between its end and the tag before that
 *
 * Return: NULL to go on, or an error message.
 */
typedef const char *(*kb_xml_visit)(void *arg, const char *path, const char *text);

/** kb_xml_load() - load libexpat, which kb_xml_read() needs; KB_OK or KB_REFUSED (reported) */
int kb_xml_load(void);

/**
 * kb_xml_read() - visit the elements of a document, up to its first error
 * @text_size: an element's text must be shorter than this
 *
 * A document type is an error, so no entity can be declared. The copies of the document's text are
 * erased, because it can have keys.
 *
 * Return: NULL if the document is complete and well-formed; else an error message.
 */
const char *kb_xml_read(const char *xml, size_t len, size_t text_size, kb_xml_visit visit,
			void *arg);

#endif /* KBROKER_TOOL_BACKUP_STORE_XML_H */

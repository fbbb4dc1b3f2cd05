/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a server's XML, after kb_xml_load(), and settings files. Nothing here does I/O. */
#ifndef KBROKER_TOOL_BACKUP_STORE_S3_TEXT_H
#define KBROKER_TOOL_BACKUP_STORE_S3_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "backup/store/store.h"

/*
 * Buffer size for an element's text, with its NUL. A key has at most 1,024 bytes, a continuation token somewhat
 * more.
 */
#define KB_S3_TEXT_SIZE 4096

/**
 * kb_s3_page_check() - check a page of a listing (ListObjectsV2)
 * @token: result: the continuation token; empty after the last one
 *
 * Return: NULL if the page is complete and says whether it is the last one; else an error message.
 */
const char *kb_s3_page_check(const char *xml, size_t len, char token[KB_S3_TEXT_SIZE]);

/** kb_s3_page_visit() - visit the objects of a page that has passed the check; 0, or the result of @visit */
int kb_s3_page_visit(const char *xml, size_t len, kb_store_visit visit, void *arg);

/** struct kb_s3_error - the members of an error document in printable ASCII; empty if absent or too long */
struct kb_s3_error {
	char code[64];
	char message[400];
	char region[64];
};

void kb_s3_error_parse(const char *xml, size_t len, struct kb_s3_error *error);

/** kb_s3_element() - copy the text at @path, such as "/A/B", if the document is complete */
bool kb_s3_element(const char *xml, size_t len, const char *path, char *text, size_t size);
/** kb_s3_time_parse() - "2026-01-30T12:00:00.000Z" in ms, or -1 */
int64_t kb_s3_time_parse(const char *text);

/**
 * struct kb_ini_line - one setting of a file
 * @section: the section that it is in, without "profile "; "" before the first one
 * @name: in lower case, with "_" for "-" and ".", and without "aws_"
 * @value: without blanks, and except for a command without quotes and comments; it can be empty
 * @number: its line, from 1
 * @nested: it is in the block of a service
 */
struct kb_ini_line {
	const char *section;
	const char *name;
	const char *value;
	unsigned int number;
	bool nested;
};

/**
 * kb_s3_ini_parse() - read an INI file as AWS's tools write it, or a file of shell variables
 * @text: UTF-8 with a NUL behind its @len bytes; it is changed, and the settings point into it
 * @visit: called for each setting, also for those nested under "s3 =", but not under another
 *	service, except that the endpoint_url under "sts =" is passed as endpoint_url_sts
 * @bad_line: result: the line that is wrong
 *
 * Return: NULL, or an error message that quotes nothing from the file.
 */
const char *kb_s3_ini_parse(char *text, size_t len, void (*visit)(void *arg, const struct kb_ini_line *line),
			    void *arg, unsigned int *bad_line);

#endif /* KBROKER_TOOL_BACKUP_STORE_S3_TEXT_H */

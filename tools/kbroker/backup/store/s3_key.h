/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An access key for S3, and the parsers of the texts that deliver one. Nothing here does I/O. */
#ifndef KBROKER_TOOL_BACKUP_STORE_S3_KEY_H
#define KBROKER_TOOL_BACKUP_STORE_S3_KEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The longest part of a key */
#define KB_S3_KEY_BYTES_MAX 8192

/**
 * struct kb_s3_key - an access key; all zero if there is none
 * @id: its id
 * @secret: its secret
 * @token: the session token, or NULL
 * @expires_ms: the time at which it expires, or 0
 * @origin: where it is from, for messages
 * @issued: it is from a role or a program, so the user cannot correct it in a file
 */
struct kb_s3_key {
	char *id;
	char *secret;
	char *token;
	int64_t expires_ms;
	char *origin;
	bool issued;
};

/** kb_s3_forget() - wipe and free @text, which may be NULL */
void kb_s3_forget(char *text);
/** kb_s3_same() - whether two texts are equal, or both NULL */
bool kb_s3_same(const char *a, const char *b);
/** kb_s3_fits_header() - whether @text is short enough, and has only printable ASCII */
bool kb_s3_fits_header(const char *text, bool may_have_blanks);

/** kb_s3_key_copy() - replace @to */
void kb_s3_key_copy(struct kb_s3_key *to, const struct kb_s3_key *from);
bool kb_s3_key_equal(const struct kb_s3_key *a, const struct kb_s3_key *b);
void kb_s3_key_release(struct kb_s3_key *key);

/*
 * These fill @key, which must be empty, and has to be released after an error too. They return
 * NULL, or an error message that quotes nothing.
 */
const char *kb_s3_key_of_process(const char *json, size_t len, struct kb_s3_key *key);
const char *kb_s3_key_of_container(const char *json, size_t len, struct kb_s3_key *key);
const char *kb_s3_key_of_sts(const char *xml, size_t len, struct kb_s3_key *key);

/**
 * kb_s3_command_split() - split a command at blanks, with the quotes and backslashes of a shell
 *
 * Return: the words and a NULL in one allocation; or NULL if there is no word or an open quote.
 */
char **kb_s3_command_split(const char *command);

#endif /* KBROKER_TOOL_BACKUP_STORE_S3_KEY_H */

// SPDX-License-Identifier: GPL-2.0-or-later
/* Access keys, and the texts that deliver them; see s3_key.h. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "backup/store/s3_key.h"
#include "backup/store/s3_text.h"
#include "common/text.h"
#include "kbroker.h"

#define STS_RESULT "/AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/"

void kb_s3_forget(char *text)
{
	if (text)
		explicit_bzero(text, strlen(text));
	free(text);
}

bool kb_s3_same(const char *a, const char *b)
{
	return a && b ? !strcmp(a, b) : a == b;
}

bool kb_s3_fits_header(const char *text, bool may_have_blanks)
{
	for (const char *at = text; at && *at; at++)
		if (*at < (may_have_blanks ? ' ' : '!') || *at > '~' ||
		    at - text >= KB_S3_KEY_BYTES_MAX)
			return false;
	return true;
}

static char *copy(const char *text)
{
	return text && *text ? kb_strdup(text) : NULL;
}

void kb_s3_key_copy(struct kb_s3_key *to, const struct kb_s3_key *from)
{
	kb_s3_key_release(to);
	*to = (struct kb_s3_key){ copy(from->id), copy(from->secret), copy(from->token),
				  from->expires_ms, copy(from->origin), from->issued };
}

bool kb_s3_key_equal(const struct kb_s3_key *a, const struct kb_s3_key *b)
{
	return kb_s3_same(a->id, b->id) && kb_s3_same(a->secret, b->secret) &&
	       kb_s3_same(a->token, b->token);
}

void kb_s3_key_release(struct kb_s3_key *key)
{
	kb_s3_forget(key->id);
	kb_s3_forget(key->secret);
	kb_s3_forget(key->token);
	free(key->origin);
	memset(key, 0, sizeof(*key));
}

static const char *complete(struct kb_s3_key *key, const char *expiration)
{
	if (!key->id || !key->secret)
		return "it lacks AccessKeyId or SecretAccessKey";
	if (!kb_s3_fits_header(key->id, false) || !kb_s3_fits_header(key->secret, true) ||
	    !kb_s3_fits_header(key->token, false))
		return "the key is too long, or contains a space or a non-ASCII character";
	key->expires_ms = expiration ? kb_s3_time_parse(expiration) : 0;
	if (expiration && key->expires_ms <= 0)
		return "its Expiration is not a time like 2030-01-31T12:00:00Z";
	return NULL;
}

static const char *member(const json_t *object, const char *name)
{
	return json_string_value(json_object_get(object, name));
}

static const char *read_json(const char *json, size_t len, bool is_process, struct kb_s3_key *key)
{
	size_t mark = kt_bom_len(json, len);
	json_t *root = json_loadb(json + mark, len - mark, 0, NULL);
	const json_t *expiration = json_object_get(root, "Expiration");
	const char *why;

	key->id = copy(member(root, "AccessKeyId"));
	key->secret = copy(member(root, "SecretAccessKey"));
	key->token = copy(member(root, is_process ? "SessionToken" : "Token"));
	if (!json_is_object(root))
		why = memchr(json, 0, len) ? "it is not UTF-8" : "it is not a JSON object";
	else if (is_process && json_number_value(json_object_get(root, "Version")) != 1)
		why = "its Version is not the number 1";
	else
		why = complete(key, !expiration || json_is_null(expiration) ? NULL :
				    json_string_value(expiration) ?: "");
	json_decref(root);
	return why;
}

const char *kb_s3_key_of_process(const char *json, size_t len, struct kb_s3_key *key)
{
	return read_json(json, len, true, key);
}

const char *kb_s3_key_of_container(const char *json, size_t len, struct kb_s3_key *key)
{
	return read_json(json, len, false, key);
}

static char *element(const char *xml, size_t len, const char *path)
{
	char text[KB_S3_KEY_BYTES_MAX + 1], *result;

	result = kb_s3_element(xml, len, path, text, sizeof(text)) ?
		 copy(kt_trim(text, KT_SPACES)) : NULL;
	explicit_bzero(text, sizeof(text));
	return result;
}

const char *kb_s3_key_of_sts(const char *xml, size_t len, struct kb_s3_key *key)
{
	char *expiration = element(xml, len, STS_RESULT "Expiration");
	const char *why;

	key->id = element(xml, len, STS_RESULT "AccessKeyId");
	key->secret = element(xml, len, STS_RESULT "SecretAccessKey");
	key->token = element(xml, len, STS_RESULT "SessionToken");
	why = key->token ? complete(key, expiration ?: "") :
	      "it is not a complete result of AssumeRoleWithWebIdentity";
	free(expiration);
	return why;
}

/* Copies the word at @at to *@to. Returns its end, or NULL if a quote stays open. */
static const char *read_word(const char *at, char **to)
{
	char quote = 0;

	for (; *at && (quote || !strchr(" \t", *at)); at++) {
		if (*at == '\\' && at[1] && (!quote || (quote == '"' && strchr("\"\\", at[1]))))
			*(*to)++ = *++at;
		else if (quote ? *at == quote : *at == '"' || *at == '\'')
			quote = quote ? 0 : *at;
		else
			*(*to)++ = *at;
	}
	*(*to)++ = '\0';
	return quote ? NULL : at;
}

char **kb_s3_command_split(const char *command)
{
	size_t most = strlen(command) / 2 + 2, count = 0;
	char **words = kb_alloc(most * sizeof(*words) + strlen(command) + 1);
	char *to = (char *)(words + most);

	while (command) {
		command += strspn(command, " \t");
		/* The rest of the line can be a comment. */
		if (strchr("#;", *command))
			break;
		words[count++] = to;
		command = read_word(command, &to);
	}
	if (command && count)
		return words;
	free(words);
	return NULL;
}

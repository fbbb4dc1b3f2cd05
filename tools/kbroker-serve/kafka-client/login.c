// SPDX-License-Identifier: GPL-2.0-or-later
/* Takes the user's name and password from Java's JAAS. No message shows a word of the entry. */
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "common/file.h"
#include "common/text.h"

#define FILE_OPTION	"-Djava.security.auth.login.config="
#define FILE_MAX	(1 << 20)

static const char *skip_comments(const char *at)
{
	for (;;) {
		at += strspn(at, KT_SPACES);
		if (!strncmp(at, "//", 2))
			at += strcspn(at, "\r\n");
		else if (!strncmp(at, "/*", 2) && strstr(at + 2, "*/"))
			at = strstr(at + 2, "*/") + 2;
		else
			return at;
	}
}

/* Return: the next word, quoted string or punctuation mark, to be freed. It is "" at the end. */
static char *next_word(const char **at)
{
	const char *from = skip_comments(*at);
	char *word = kc_allocated(calloc(1, strlen(from) + 1)), *to = word;
	size_t length = strcspn(from, KT_SPACES "={};") ?: !!*from;
	char quote = *from;

	if (quote != '"' && quote != '\'') {
		*at = from + length;
		return memcpy(word, from, length);
	}
	for (from++; *from != quote; from++) {
		if (*from == '\\')
			from++;
		if (!*from)
			kc_fail("a quote in the JAAS configuration is not closed");
		*to++ = *from;
	}
	*at = from + 1;
	return word;
}

static bool next_is(const char **at, const char *wanted)
{
	char *word = next_word(at);
	bool is_same = !strcmp(word, wanted);

	free(word);
	return is_same;
}

/** kc_jaas_from_file() - the entry KafkaClient of the file that KAFKA_OPTS names, or NULL */
char *kc_jaas_from_file(void)
{
	const char *path = strstr(getenv("KAFKA_OPTS") ?: "", FILE_OPTION), *at, *why;
	char *text;

	if (!path)
		return NULL;
	path += strlen(FILE_OPTION);
	path += strspn(path, "=\"'");
	path = kc_format("%.*s", (int)strcspn(path, KT_SPACES "\"'"), path);
	text = kt_text_file_read(path, FILE_MAX, &why);
	if (!text)
		kc_fail("cannot read %s, which KAFKA_OPTS names: %s", path, why);
	for (at = text; *at; )
		if (next_is(&at, "KafkaClient") && next_is(&at, "{"))
			return kc_format("%s", at);
	kc_fail("%s has no section KafkaClient, and sasl.jaas.config is not set", path);
}

/** kc_set_login() - apply an entry: MODULE required NAME=VALUE...; */
void kc_set_login(rd_kafka_conf_t *conf, const char *entry)
{
	char *module = next_word(&entry), *user = NULL, *password = NULL;

	if (!strstr(module, "PlainLoginModule") && !strstr(module, "ScramLoginModule"))
		kc_fail("the JAAS configuration must name PlainLoginModule or ScramLoginModule");
	free(module);
	free(next_word(&entry));
	while (!strchr(";}", *skip_comments(entry))) {
		char *name = next_word(&entry), *value;

		if (!next_is(&entry, "="))
			kc_fail("an option of the JAAS configuration is not NAME=\"VALUE\"");
		value = next_word(&entry);
		if (!strcasecmp(name, "username"))
			user = value;
		else if (!strcasecmp(name, "password"))
			password = value;
		else if (!strcasecmp(name, "tokenauth") && !strcasecmp(value, "true"))
			kc_fail("librdkafka cannot log in with a delegation token");
		else
			free(value);
		free(name);
	}
	if (!user || !password)
		kc_fail("the JAAS configuration has no %s", user ? "password" : "username");
	kc_set(conf, "sasl.username", user);
	kc_set(conf, "sasl.password", password);
	free(user);
	free(password);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* The configs for tokens; see settings.h. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "settings.h"

/* Larger numbers are cut to this, so that sums of times cannot overflow. */
#define NUMBER_MAX	(1LL << 42)

void kt_settings_init(struct kt_settings *settings)
{
	*settings = (struct kt_settings){
		.subject_claim = "sub",
		.prefix = "oauth:",
		.skew_seconds = 30,
	};
}

static const char *set_text(char text[KT_VALUE_SIZE], const char *value)
{
	size_t len;

	while (isspace((unsigned char)*value))
		value++;
	for (len = strlen(value); len && isspace((unsigned char)value[len - 1]); len--)
		;
	snprintf(text, KT_VALUE_SIZE, "%.*s", (int)len, value);
	return len < KT_VALUE_SIZE ? NULL : "is too long";
}

static const char *set_number(int64_t *number, const char *value)
{
	char *end;

	*number = strtoll(value, &end, 10);
	if (*number > NUMBER_MAX)
		*number = NUMBER_MAX;
	return end == value || *end || *number < 0 ? "must be a non-negative number" : NULL;
}

const char *kt_settings_set(struct kt_settings *settings, const char *name, const char *value)
{
	const struct {
		const char *name;
		char *text;
		int64_t *number;
	} configs[] = {
		{ KT_CONFIG "jwks.endpoint.url", settings->origin.url },
		{ KT_CONFIG "jwks.endpoint.ca.file", settings->origin.ca_file },
		{ KT_CONFIG "expected.issuer", settings->issuer },
		{ KT_CONFIG "expected.audience", settings->audiences },
		{ KT_CONFIG "sub.claim.name", settings->subject_claim },
		{ KT_CONFIG "principal.prefix", settings->prefix },
		{ KT_CONFIG "clock.skew.seconds", NULL, &settings->skew_seconds },
		{ KT_CONFIG "jwks.endpoint.refresh.ms", NULL, &settings->refresh_ms },
		{ KT_CONFIG "jwks.endpoint.retry.backoff.ms", NULL, &settings->backoff_ms },
		{ KT_CONFIG "jwks.endpoint.retry.backoff.max.ms", NULL, &settings->backoff_max_ms },
		{ KT_CONFIG "jwks.max.age.ms", NULL, &settings->max_age_ms },
	};

	for (size_t i = 0; i < sizeof(configs) / sizeof(*configs); i++)
		if (!strcmp(name, configs[i].name))
			return configs[i].text ? set_text(configs[i].text, value) :
			       set_number(configs[i].number, value);
	return "is not a config for tokens";
}

const char *kt_origin_path(const struct kt_origin *origin)
{
	const char *path = origin->url + strlen("file:");

	if (strncasecmp(origin->url, "file:", strlen("file:")))
		return NULL;
	if (!strncmp(path, "//", 2))
		path += 2;
	return *path == '/' ? path : NULL;
}

const char *kt_settings_problem(const struct kt_settings *settings)
{
	const struct kt_origin *origin = &settings->origin;

	if (!origin->url[0])
		return KT_CONFIG "jwks.endpoint.url is not set";
	if (strncasecmp(origin->url, "https://", strlen("https://")) && !kt_origin_path(origin))
		return KT_CONFIG "jwks.endpoint.url must begin with https:// or file:///";
	if (origin->ca_file[0] && origin->ca_file[0] != '/')
		return KT_CONFIG "jwks.endpoint.ca.file must be an absolute path";
	if (!settings->issuer[0])
		return KT_CONFIG "expected.issuer is not set";
	if (!settings->audiences[strspn(settings->audiences, ", \t")])
		return KT_CONFIG "expected.audience is not set";
	if (!settings->subject_claim[0])
		return KT_CONFIG "sub.claim.name is empty";
	return NULL;
}

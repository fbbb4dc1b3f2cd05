/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The broker's configs for tokens. */
#ifndef KBROKER_TOKEND_SETTINGS_H
#define KBROKER_TOKEND_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include <linux/kbroker_netlink.h>

#define KT_CONFIG	"sasl.oauthbearer."
#define KT_VALUE_SIZE	(KBROKER_CONFIG_VALUE_MAX + 1)

/**
 * struct kt_origin - where keys come from
 * @url: the URL of the key set
 * @ca_file: the authorities for that URL, or "" for those of the system
 */
struct kt_origin {
	char url[KT_VALUE_SIZE];
	char ca_file[KT_VALUE_SIZE];
};

/** struct kt_settings - the name of the broker, and the configs that settings.c lists */
struct kt_settings {
	char broker[KBROKER_BROKER_NAME_MAX + 1];
	struct kt_origin origin;
	char issuer[KT_VALUE_SIZE];
	char audiences[KT_VALUE_SIZE];
	char subject_claim[KT_VALUE_SIZE];
	char prefix[KT_VALUE_SIZE];
	int64_t skew_seconds;
	int64_t refresh_ms;
	int64_t backoff_ms;
	int64_t backoff_max_ms;
	int64_t max_age_ms;
};

/** kt_settings_init() - set the defaults that a check without a broker needs */
void kt_settings_init(struct kt_settings *settings);
/** kt_settings_set() - take a config; returns NULL, or what is wrong with it */
const char *kt_settings_set(struct kt_settings *settings, const char *name, const char *value);
/** kt_settings_problem() - why no token can be checked with these settings, or NULL */
const char *kt_settings_problem(const struct kt_settings *settings);

/** kt_origin_path() - the absolute path in a URL of the scheme "file", or NULL */
const char *kt_origin_path(const struct kt_origin *origin);

#endif /* KBROKER_TOKEND_SETTINGS_H */

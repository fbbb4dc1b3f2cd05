// SPDX-License-Identifier: GPL-2.0-or-later
/* The store of a tier, and a topic's folder in it; see index.h. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/base64.h"
#include "kbroker.h"
#include "tier/index.h"

#define S3_CONFIG_DEFAULT	"/etc/kbroker/s3.conf"

int kb_tier_open(const char *location, bool create, struct kb_store **store)
{
	if (kb_opt_known("s3-config") && !kb_opt_has("s3-config") &&
	    !access(S3_CONFIG_DEFAULT, F_OK))
		kb_opt_set("s3-config", S3_CONFIG_DEFAULT);
	return kb_store_open(location, create, store);
}

char *kb_tier_id_of(const struct kb_topic *topic, char id[KB_TIER_ID_SIZE])
{
	const struct kb_config *config = kb_config_list_find(&topic->configs, KB_CONFIG_TIER_ID);
	char own[24];

	kbr_base64_print(topic->id, sizeof(topic->id), own);
	snprintf(id, KB_TIER_ID_SIZE, "%.22s",
		 config && config->value && kb_tier_is_id(config->value) ? config->value : own);
	return id;
}

bool kb_tier_is_enabled(const struct kb_topic *topic)
{
	const struct kb_config *config;

	config = kb_config_list_find(&topic->configs, KB_CONFIG_TIER_ENABLE);
	return config && config->value && !strcasecmp(config->value, "true");
}

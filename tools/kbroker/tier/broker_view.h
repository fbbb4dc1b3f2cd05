/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The broker and its topics, for the owner, the janitor and the commands. Unless noted, the
 * functions print nothing, and return 0 or a negative errno with the cause in kb_store_error().
 * They connect @nl if it is closed.
 */
#ifndef KBROKER_TOOL_TIER_BROKER_VIEW_H
#define KBROKER_TOOL_TIER_BROKER_VIEW_H

#include <limits.h>

#include "tier/owner.h"
#include "transfer/catalog.h"

#define KB_CONFIG_TIER_OWNER	"remote.log.storage.owner"
/* In that config, one of these and a unique text follow the token while a node seems a copy. */
#define KB_TOKEN_ASKED		'?'
#define KB_TOKEN_VOUCHED	'+'

/**
 * struct kb_retention - a broker's defaults of the configs that decide which records stay
 * @ms: of retention.ms
 * @bytes: of retention.bytes
 * @deletes: that of cleanup.policy has "delete"
 */
struct kb_retention {
	int64_t ms;
	int64_t bytes;
	bool deletes;
};

/**
 * struct kb_broker_view - a running broker
 * @origin: the id of its cluster, or else of its directory
 * @directory_id: the id of its directory
 * @dir: the path of that
 * @token: its remote.log.storage.owner up to @request, or ""
 * @request: the rest of that config from KB_TOKEN_ASKED or KB_TOKEN_VOUCHED on, or ""
 * @started_ms: when it has started
 * @deleted_retention_ms: its deleted.topic.retention.ms; negative for no limit
 * @retention: its defaults for topics
 * @clustered: it is a node of a cluster
 * @in_touch: it is standalone, or hears from its controller and has all topics
 */
struct kb_broker_view {
	char origin[KB_TIER_NAME_SIZE];
	char directory_id[24];
	char dir[PATH_MAX];
	char token[KB_TIER_NAME_SIZE];
	char request[KB_TIER_NAME_SIZE];
	int64_t started_ms;
	int64_t deleted_retention_ms;
	struct kb_retention retention;
	bool clustered;
	bool in_touch;
};

int kb_broker_view_load(struct kb_nl *nl, struct kb_broker_view *broker);
/** kb_broker_view_check_touch() - fail unless the broker is in touch */
int kb_broker_view_check_touch(const struct kb_broker_view *broker);
/**
 * kb_broker_view_set_token() - set remote.log.storage.owner for the whole cluster
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_broker_view_set_token(struct kb_nl *nl, const struct kb_broker_view *broker,
			     const char *token);

/**
 * struct kb_topics_view - the topics of a broker
 * @live: the existing ones, with only the configs that they set
 * @deleted: the names and ids of those that can be undeleted, oldest first
 */
struct kb_topics_view {
	struct kb_catalog live;
	struct kb_catalog deleted;
};

/** kb_topics_view_load() - replace the contents of @topics, which must be zeroed at first */
int kb_topics_view_load(struct kb_nl *nl, struct kb_topics_view *topics);
void kb_topics_view_free(struct kb_topics_view *topics);

/**
 * kb_topics_need_store() - can any records be only in the remote storage?
 *
 * Return: 1, 0 or a negative errno. A tiered partition whose log is not open here counts.
 */
int kb_topics_need_store(struct kb_nl *nl);

/** enum kb_tier_use - the use of a folder in the store */
enum kb_tier_use {
	KB_TIER_UNUSED,		/* no topic that the broker knows */
	KB_TIER_SWITCHED_OFF,	/* its topic is no longer tiered, and allows the deletion */
	KB_TIER_LAPSED,		/* its topic is not tiered, but may only have lost its configs */
	KB_TIER_DELETED,	/* its topic can be undeleted */
	KB_TIER_IN_USE,
	KB_TIER_CONFLICT,	/* several tiered topics use it */
};

/**
 * kb_topics_view_use() - find out who needs a folder
 * @topic_id: the topic that has last used it, or NULL if that is unknown
 * @user: result, unless it is NULL: the topic; NULL for KB_TIER_UNUSED
 */
enum kb_tier_use kb_topics_view_use(const struct kb_topics_view *topics, const char *tier_id,
				    const uint8_t *topic_id, const struct kb_topic **user);

#endif /* KBROKER_TOOL_TIER_BROKER_VIEW_H */

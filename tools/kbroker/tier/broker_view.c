// SPDX-License-Identifier: GPL-2.0-or-later
/* The broker and its topics; see broker_view.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kernel/objects.h"
#include "tier/broker_view.h"
#include "tier/index.h"
#include "transfer/catch_up.h"

/* Unlike kb_nl_call(), this does not wait for a broker that is starting. */
static int ask(struct kb_nl *nl, uint8_t cmd, int flags, kb_nl_handler handler, void *arg)
{
	int err = kb_nl_fd(nl) < 0 ? kb_nl_connect(nl) : 0;
	char reason[KB_NL_REASON_SIZE];
	struct nl_msg *msg;

	if (err)
		return kb_store_fail(-ENODEV, "cannot connect to the kbroker module: %s",
				     strerror(-err));
	msg = kb_request(nl, cmd, flags);
	err = kb_nl_exchange(nl, msg, handler, arg);
	nlmsg_free(msg);
	if (!err)
		return 0;
	kb_store_fail(err, "cannot use the broker: %s", kb_nl_reason(nl, err, reason));
	/* The module may have been loaded again, with another id of its family. */
	kb_nl_close(nl);
	return -ENODEV;
}

static void take_broker(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *cluster = msg->attrs[KBROKER_A_BROKER_CLUSTER_ID];
	struct kb_broker_view *broker = arg;

	if (kb_attr_u8(msg->attrs[KBROKER_A_BROKER_STATE]) != KBROKER_BROKER_STATE_RUNNING)
		return;
	broker->started_ms = kb_attr_u64(msg->attrs[KBROKER_A_BROKER_STARTED_MS]);
	kb_uuid_text(msg->attrs[KBROKER_A_BROKER_DIRECTORY_ID], broker->directory_id);
	snprintf(broker->origin, sizeof(broker->origin), "%s",
		 cluster ? kb_attr_text(cluster) : broker->directory_id);
	snprintf(broker->dir, sizeof(broker->dir), "%s",
		 kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]));
}

static int load_running(struct kb_nl *nl, struct kb_broker_view *broker)
{
	int err;

	*broker = (struct kb_broker_view) { .deleted_retention_ms = -1, .in_touch = true };
	err = ask(nl, KBROKER_CMD_BROKER_GET, 0, take_broker, broker);
	if (!err && !broker->origin[0])
		return kb_store_fail(-ENODEV, "the broker is starting or stopping");
	return err;
}

static void take_cluster(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_STATE]);
	struct kb_broker_view *broker = arg;

	broker->clustered = state != KBROKER_CLUSTER_STATE_STANDALONE;
	broker->in_touch = !broker->clustered || kb_cluster_is_in_touch(msg);
}

static void take_token(struct kb_broker_view *broker, const char *value)
{
	static const char separators[] = { KB_TOKEN_ASKED, KB_TOKEN_VOUCHED, '\0' };
	int len = (int)strcspn(value, separators);

	snprintf(broker->token, sizeof(broker->token), "%.*s", len, value);
	snprintf(broker->request, sizeof(broker->request), "%s", value + len);
}

static void take_config(const struct kb_nl_msg *msg, void *arg)
{
	const char *name = kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_NAME]);
	const char *value = kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_VALUE]);
	struct kb_broker_view *broker = arg;

	if (!strcmp(name, KB_CONFIG_TIER_OWNER))
		take_token(broker, value);
	else if (!strcmp(name, "deleted.topic.retention.ms"))
		broker->deleted_retention_ms = atoll(value);
	else if (!strcmp(name, "log.retention.ms"))
		broker->retention.ms = atoll(value);
	else if (!strcmp(name, "log.retention.bytes"))
		broker->retention.bytes = atoll(value);
	else if (!strcmp(name, "log.cleanup.policy"))
		broker->retention.deletes = strstr(value, "delete");
}

int kb_broker_view_load(struct kb_nl *nl, struct kb_broker_view *broker)
{
	return load_running(nl, broker) ?:
	       ask(nl, KBROKER_CMD_CLUSTER_GET, NLM_F_DUMP, take_cluster, broker) ?:
	       ask(nl, KBROKER_CMD_CONFIG_GET, NLM_F_DUMP, take_config, broker);
}

int kb_broker_view_check_touch(const struct kb_broker_view *broker)
{
	if (broker->in_touch)
		return 0;
	return kb_store_fail(-EHOSTDOWN, "this node has lost contact with its cluster");
}

int kb_broker_view_set_token(struct kb_nl *nl, const struct kb_broker_view *broker,
			     const char *token)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_BROKER_SET, 0);
	struct nlattr *nest = kb_put_nest(msg, broker->clustered ? KBROKER_A_BROKER_DEFAULT :
								   KBROKER_A_BROKER_CONFIG);
	uint32_t op = 0;
	int err;

	kb_put_text(msg, KBROKER_A_CONFIG_NAME, KB_CONFIG_TIER_OWNER);
	kb_put_text(msg, KBROKER_A_CONFIG_VALUE, token);
	nla_nest_end(msg, nest);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	return kb_op_result(nl, err, op, NULL, "cannot set " KB_CONFIG_TIER_OWNER);
}

static void take_live(const struct kb_nl_msg *msg, void *catalog)
{
	struct kb_topic *topic = kb_catalog_add(catalog, msg);
	struct nlattr *config[KBROKER_A_CONFIG_MAX + 1], *attr;
	int rem;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != KBROKER_A_TOPIC_CONFIG)
			continue;
		kb_attrs_parse(config, KBROKER_A_CONFIG_MAX, attr);
		kb_config_list_put(&topic->configs, kb_attr_text(config[KBROKER_A_CONFIG_NAME]),
				   kb_attr_text(config[KBROKER_A_CONFIG_VALUE]), false);
	}
}

static void take_deleted(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *id = msg->attrs[KBROKER_A_DELETED_ID];
	struct kb_catalog *catalog = arg;
	struct kb_topic *topic;

	if (!msg->attrs[KBROKER_A_DELETED_PARTITIONS] || !id || nla_len(id) != sizeof(topic->id))
		return;
	catalog->list = kb_realloc(catalog->list, (catalog->count + 1) * sizeof(*topic));
	topic = &catalog->list[catalog->count++];
	*topic = KB_TOPIC_INIT(kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_DELETED_NAME])));
	memcpy(topic->id, nla_data(id), sizeof(topic->id));
}

/* The lists of a broker that is starting or stopping lack topics. */
int kb_topics_view_load(struct kb_nl *nl, struct kb_topics_view *topics)
{
	struct kb_broker_view broker;
	int err;

	kb_topics_view_free(topics);
	err = load_running(nl, &broker) ?:
	      ask(nl, KBROKER_CMD_TOPIC_GET, NLM_F_DUMP, take_live, &topics->live) ?:
	      ask(nl, KBROKER_CMD_DELETED_GET, NLM_F_DUMP, take_deleted, &topics->deleted) ?:
	      load_running(nl, &broker);
	kb_catalog_sort(&topics->live);
	return err;
}

void kb_topics_view_free(struct kb_topics_view *topics)
{
	kb_catalog_free(&topics->live);
	kb_catalog_free(&topics->deleted);
}

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *local = msg->attrs[KBROKER_A_PARTITION_LOCAL_START];
	bool *needs = arg;

	if (!local || kb_attr_s64(local) > kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_START]))
		*needs = true;
}

int kb_topics_need_store(struct kb_nl *nl)
{
	struct kb_topics_view topics = { 0 };
	int err = kb_topics_view_load(nl, &topics);
	bool needs = false;

	for (size_t i = 0; !err && !needs && i < topics.live.count; i++) {
		struct nl_msg *msg;

		if (!kb_tier_is_enabled(&topics.live.list[i]))
			continue;
		msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
		kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topics.live.list[i].name);
		err = kb_nl_exchange(nl, msg, take_partition, &needs);
		nlmsg_free(msg);
		if (err)
			err = kb_store_fail(-ENODEV, "cannot list partitions: %s", strerror(-err));
	}
	kb_topics_view_free(&topics);
	return err ?: needs;
}

/* By default, a folder has the name of its topic's id. */
static const struct kb_topic *find_former(const struct kb_catalog *catalog, const char *tier_id,
					  const uint8_t *topic_id)
{
	uint8_t named[sizeof(catalog->list->id)];
	bool is_id = !kb_uuid_parse(tier_id, named);

	for (size_t i = 0; i < catalog->count; i++) {
		const struct kb_topic *topic = &catalog->list[i];

		if ((topic_id && !memcmp(topic->id, topic_id, sizeof(named))) ||
		    (is_id && !memcmp(topic->id, named, sizeof(named))))
			return topic;
	}
	return NULL;
}

static bool allows_deletion(const struct kb_topic *topic)
{
	const struct kb_config *config;

	config = kb_config_list_find(&topic->configs, "remote.log.delete.on.disable");
	return config && !strcasecmp(config->value, "true");
}

enum kb_tier_use kb_topics_view_use(const struct kb_topics_view *topics, const char *tier_id,
				    const uint8_t *topic_id, const struct kb_topic **user)
{
	const struct kb_topic *found = NULL;
	enum kb_tier_use use = KB_TIER_UNUSED;
	char id[KB_TIER_ID_SIZE];

	for (size_t i = 0; i < topics->live.count; i++) {
		const struct kb_topic *topic = &topics->live.list[i];

		if (!kb_tier_is_enabled(topic) || strcmp(kb_tier_id_of(topic, id), tier_id))
			continue;
		use = found ? KB_TIER_CONFLICT : KB_TIER_IN_USE;
		found = topic;
	}
	if (!found) {
		found = find_former(&topics->deleted, tier_id, topic_id);
		use = KB_TIER_DELETED;
	}
	if (!found) {
		found = find_former(&topics->live, tier_id, topic_id);
		use = !found ? KB_TIER_UNUSED :
		      allows_deletion(found) ? KB_TIER_SWITCHED_OFF : KB_TIER_LAPSED;
	}
	if (user)
		*user = found;
	return use;
}

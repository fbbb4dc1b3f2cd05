// SPDX-License-Identifier: GPL-2.0-or-later
/* The service's requests to the broker; see survey.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/first_error.h"
#include "kbroker.h"
#include "tier/survey.h"

/* The constants of FNV-1a */
#define HASH_FIRST	0xcbf29ce484222325ULL
#define HASH_PRIME	0x100000001b3ULL

static int connect_once(struct kb_nl *nl)
{
	return nl->sock ? 0 : kb_nl_connect(nl);
}

/* After an unexpected error, the module may have been loaded again under another family id. */
static int call(struct kb_nl *nl, struct nl_msg *msg, kb_nl_handler handler, void *arg)
{
	int err = kb_nl_exchange(nl, msg, handler, arg);

	nlmsg_free(msg);
	if (err && err != -ENODEV && err != -EAGAIN)
		kb_nl_close(nl);
	return err;
}

static uint64_t hash_attr(uint64_t hash, const struct nlattr *attr)
{
	const uint8_t *bytes = (const uint8_t *)attr;
	size_t i;

	for (i = 0; attr && i < attr->nla_len; i++)
		hash = (hash ^ bytes[i]) * HASH_PRIME;
	return hash;
}

/* ---- the broker ---- */

static void take_configs(const struct kb_nl_msg *msg, int type, struct kb_survey *survey)
{
	struct nlattr *attr;
	int left;

	nla_for_each_attr(attr, msg->head, msg->len, left) {
		const struct nlattr *name, *value;

		if (nla_type(attr) != type)
			continue;
		survey->stamp = hash_attr(survey->stamp, attr);
		name = nla_find(nla_data(attr), nla_len(attr), KBROKER_A_CONFIG_NAME);
		value = nla_find(nla_data(attr), nla_len(attr), KBROKER_A_CONFIG_VALUE);
		if (!name || strcmp(kb_attr_text(name), KB_CONFIG_TIER_LOCATION))
			continue;
		free(survey->location);
		survey->location = value && *kb_attr_text(value) ? kb_strdup(kb_attr_text(value)) :
				   NULL;
	}
}

static void take_broker(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_BROKER_STATE]);
	struct kb_survey *survey = arg;

	survey->running = state == KBROKER_BROKER_STATE_RUNNING;
	survey->stamp = HASH_FIRST;
	free(survey->location);
	survey->location = NULL;
	/* Each of these overrides those before it. */
	take_configs(msg, KBROKER_A_BROKER_DEFAULT, survey);
	take_configs(msg, KBROKER_A_BROKER_CONFIG, survey);
	take_configs(msg, KBROKER_A_BROKER_DYNAMIC, survey);
}

int kb_survey_broker(struct kb_nl *nl, struct kb_survey *survey)
{
	survey->running = false;
	return connect_once(nl) ?:
	       call(nl, kb_request(nl, KBROKER_CMD_BROKER_GET, 0), take_broker, survey);
}

static void take_membership(const struct kb_nl_msg *msg, void *in_touch)
{
	struct nlattr *const *attrs = msg->attrs;
	uint8_t state = kb_attr_u8(attrs[KBROKER_A_CLUSTER_STATE]);
	bool behind = kb_attr_u8(attrs[KBROKER_A_CLUSTER_CONTROLLER_LOST]) ||
		      kb_attr_u8(attrs[KBROKER_A_CLUSTER_LACKS_TOPICS]) ||
		      !kb_attr_u8(attrs[KBROKER_A_CLUSTER_DAEMON]);

	*(bool *)in_touch = state == KBROKER_CLUSTER_STATE_STANDALONE ||
			    (state == KBROKER_CLUSTER_STATE_ACTIVE && !behind);
}

bool kb_survey_in_touch(struct kb_nl *nl)
{
	bool in_touch = false;

	if (!connect_once(nl))
		call(nl, kb_request(nl, KBROKER_CMD_CLUSTER_GET, NLM_F_DUMP), take_membership,
		     &in_touch);
	return in_touch;
}

static void take_fd(const struct kb_nl_msg *msg, void *fd)
{
	*(int *)fd = (int)kb_attr_u32(msg->attrs[KBROKER_A_HASHER_FD]);
}

int kb_survey_open(struct kb_nl *nl)
{
	int fd = -EPROTO;

	return connect_once(nl) ?:
	       call(nl, kb_request(nl, KBROKER_CMD_TIER_NEW, 0), take_fd, &fd) ?: fd;
}

/* ---- topics ---- */

static void copy_id(const struct kb_nl_msg *msg, void *id)
{
	const struct nlattr *attr = msg->attrs[KBROKER_A_TOPIC_ID];

	if (attr)
		nla_memcpy(id, attr, sizeof(((struct kb_topic *)NULL)->id));
}

static void take_topic(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_survey *survey = arg;
	struct kb_surveyed_topic *found;
	struct nlattr *attr;
	int left;

	if (survey->count % 64 == 0)
		survey->topics = kb_realloc(survey->topics, (survey->count + 64) * sizeof(*found));
	found = &survey->topics[survey->count++];
	*found = (struct kb_surveyed_topic) {
		.topic.name = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_TOPIC_NAME])),
		.stamp = hash_attr(survey->stamp, msg->attrs[KBROKER_A_TOPIC_ID]),
	};
	copy_id(msg, found->topic.id);
	nla_for_each_attr(attr, msg->head, msg->len, left)
		if (nla_type(attr) == KBROKER_A_TOPIC_CONFIG)
			found->stamp = hash_attr(found->stamp, attr);
}

static int compare_names(const void *a, const void *b)
{
	const struct kb_surveyed_topic *left = a, *right = b;

	return strcmp(left->topic.name, right->topic.name);
}

static int compare_tiers(const void *a, const void *b)
{
	const struct kb_surveyed_topic *left = a, *right = b;

	return strcmp(left->tier_id, right->tier_id);
}

/* A topic that is being created or deleted has no configs yet, and is asked again next time. */
static void learn_rules(struct kb_nl *nl, const struct kb_survey *before,
			struct kb_surveyed_topic *found)
{
	const struct kb_surveyed_topic *known = !before->count ? NULL :
		bsearch(found, before->topics, before->count, sizeof(*found), compare_names);
	int ret;

	if (known && known->stamp == found->stamp) {
		found->tiered = known->tiered;
		found->rules = known->rules;
		strcpy(found->tier_id, known->tier_id);
		return;
	}
	kb_errors_mute(true);
	ret = connect_once(nl) ?: kb_topic_load_configs(nl, &found->topic);
	kb_errors_mute(false);
	if (ret || !found->topic.configs.count) {
		found->stamp = 0;
	} else if (kb_tier_is_enabled(&found->topic)) {
		found->tiered = true;
		found->rules = kb_tier_rules_of(&found->topic.configs);
		kb_tier_id_of(&found->topic, found->tier_id);
	}
	kb_config_list_free(&found->topic.configs);
}

static void find_conflicts(struct kb_surveyed_topic *topics, size_t count)
{
	size_t i;

	qsort(topics, count, sizeof(*topics), compare_tiers);
	for (i = 0; i < count; i++) {
		topics[i].rules.conflict = i && topics[i].tiered &&
					   !compare_tiers(&topics[i - 1], &topics[i]);
		if (topics[i].rules.conflict)
			topics[i - 1].rules.conflict = true;
	}
}

static void free_topics(struct kb_survey *survey)
{
	while (survey->count)
		free(survey->topics[--survey->count].topic.name);
	free(survey->topics);
}

int kb_survey_topics(struct kb_nl *nl, struct kb_survey *survey)
{
	struct kb_survey now = { .stamp = survey->stamp };
	size_t i;
	int err;

	err = connect_once(nl) ?:
	      call(nl, kb_request(nl, KBROKER_CMD_TOPIC_GET, NLM_F_DUMP), take_topic, &now);
	if (err) {
		free_topics(&now);
		return err;
	}
	for (i = 0; i < now.count; i++)
		learn_rules(nl, survey, &now.topics[i]);
	if (now.count) {
		find_conflicts(now.topics, now.count);
		qsort(now.topics, now.count, sizeof(*now.topics), compare_names);
	}
	free_topics(survey);
	survey->topics = now.topics;
	survey->count = now.count;
	return 0;
}

/* ---- partitions ---- */

struct asking {
	int64_t asked_ns;
	kb_survey_visit visit;
	void *arg;
};

static void take_log(const struct kb_nl_msg *msg, void *arg)
{
	struct nlattr *const *attrs = msg->attrs;
	uint8_t state = kb_attr_u8(attrs[KBROKER_A_PARTITION_REMOTE_STATE]);
	const struct asking *asking = arg;
	struct kb_tier_log log = {
		.asked_ns = asking->asked_ns,
		.epoch = kb_attr_s32(attrs[KBROKER_A_PARTITION_LEADER_EPOCH]),
		.start = kb_attr_s64(attrs[KBROKER_A_PARTITION_LOG_START]),
		.local_start = kb_attr_s64(attrs[KBROKER_A_PARTITION_LOCAL_START]),
		.remote_end = kb_attr_s64(attrs[KBROKER_A_PARTITION_REMOTE_END]),
		.stable_end = kb_attr_s64(attrs[KBROKER_A_PARTITION_LAST_STABLE_OFFSET]),
		.end = kb_attr_s64(attrs[KBROKER_A_PARTITION_LOG_END]),
		.bytes = kb_attr_u64(attrs[KBROKER_A_PARTITION_BYTES]),
		.lag_bytes = kb_attr_u64(attrs[KBROKER_A_PARTITION_REMOTE_LAG_BYTES]),
		.start_unknown = attrs[KBROKER_A_PARTITION_REMOTE_START_UNKNOWN],
		.has_report = state != KBROKER_REMOTE_STATE_NO_SERVICE &&
			      state != KBROKER_REMOTE_STATE_LOADING,
	};

	if (kb_attr_u8(attrs[KBROKER_A_PARTITION_STATE]) == KBROKER_PARTITION_STATE_LEADER &&
	    attrs[KBROKER_A_PARTITION_LOCAL_START] && attrs[KBROKER_A_PARTITION_LOG_END])
		asking->visit(asking->arg, (int32_t)kb_attr_u32(attrs[KBROKER_A_PARTITION_INDEX]),
			      &log);
}

/* A negative @partition stands for all. */
static int ask_logs(struct kb_nl *nl, const char *topic, int32_t partition, kb_survey_visit visit,
		    void *arg)
{
	struct asking asking = { kb_mono_ns(), visit, arg };
	int err = connect_once(nl);
	struct nl_msg *msg;

	if (err)
		return err;
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, partition < 0 ? NLM_F_DUMP : 0);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	if (partition >= 0)
		kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, (uint32_t)partition);
	return call(nl, msg, take_log, &asking);
}

int kb_survey_logs(struct kb_nl *nl, const char *topic, kb_survey_visit visit, void *arg)
{
	return ask_logs(nl, topic, -1, visit, arg);
}

static void copy_log(void *arg, int32_t partition, const struct kb_tier_log *log)
{
	(void)partition;
	*(struct kb_tier_log *)arg = *log;
}

static void take_history(const struct kb_nl_msg *msg, void *history)
{
	const struct nlattr *attr = msg->attrs[KBROKER_A_PARTITION_REMOTE_HISTORY];

	if (attr)
		kb_tier_history_decode(history, nla_data(attr), nla_len(attr));
}

int kb_survey_history(struct kb_nl *nl, const char *topic, int32_t partition,
		      struct kb_tier_history *history)
{
	int err = connect_once(nl);
	struct nl_msg *msg;

	if (err)
		return err;
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, 0);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, (uint32_t)partition);
	return call(nl, msg, take_history, history);
}

/* The broker names a partition by its topic's name, so the id is checked afterwards. */
int kb_survey_log(struct kb_nl *nl, const struct kb_topic *topic, int32_t partition,
		  struct kb_tier_log *log)
{
	uint8_t id[sizeof(topic->id)] = { 0 };
	struct nl_msg *msg;
	int err;

	*log = (struct kb_tier_log) { .epoch = -1 };
	err = ask_logs(nl, topic->name, partition, copy_log, log);
	if (err)
		return err;
	msg = kb_request(nl, KBROKER_CMD_TOPIC_GET, 0);
	kb_put_text(msg, KBROKER_A_TOPIC_NAME, topic->name);
	return call(nl, msg, copy_id, id) ?: memcmp(id, topic->id, sizeof(id)) ? -ENOENT : 0;
}

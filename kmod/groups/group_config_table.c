// SPDX-License-Identifier: GPL-2.0-only
/* The table of a group's configs; see group_config_table.h. */
#include <linux/ctype.h>
#include <linux/kbroker.h>
#include <linux/string.h>

#include "broker/topic.h"
#include "control/config_set.h"
#include "groups/group_config_table.h"

#define GROUP(field)		offsetof(struct kbr_group_config, field)
#define KBR_QUEUE_BACKOFF_MS	1000

/* Like the tables in control/config.c. "Default:" and "Values:" replace what the row would say. */
static const struct kbr_config_def kbr_group_configs[] = {
	/*
	 * The heartbeat interval for members with ``group.protocol=consumer``. It must be lower
	 * than ``consumer.session.timeout.ms``.
	 */
	{ "consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms", KBR_CONFIG_U32,
	  GROUP(consumer_heartbeat_ms), 1, INT_MAX },
	/*
	 * The time after which a member with ``group.protocol=consumer`` is removed if it sends no
	 * heartbeat. Members that use the classic protocol choose their own ``session.timeout.ms``.
	 */
	{ "consumer.session.timeout.ms", "group.consumer.session.timeout.ms", KBR_CONFIG_U32,
	  GROUP(consumer_session_ms), 1, INT_MAX },
	/*
	 * Whether the dead-letter topic is created automatically if it does not exist. Setting this
	 * to ``true`` also lifts the limit on the number of such topics.
	 * Kafka: a config of the cluster, and ``false`` by default.
	 */
	{ "errors.deadletterqueue.auto.create.topics.enable", NULL, KBR_CONFIG_BOOL,
	  GROUP(dead_create), .initial = 1 },
	/*
	 * Whether a dead letter contains the key, value and headers of its job. If ``false``, it
	 * only identifies the record that failed.
	 * Default: ``true``, except for a group of Kafka's clients that names a dead-letter topic
	 * Kafka: never copies the headers.
	 */
	{ "errors.deadletterqueue.copy.record.enable", NULL, KBR_CONFIG_BOOL, GROUP(dead_copy),
	  .initial = 1 },
	/*
	 * Whether a job that is rejected, or has reached the delivery limit, is written to the
	 * dead-letter topic. If ``false``, the job is dropped.
	 * Kafka: has no such config.
	 */
	{ "errors.deadletterqueue.enable", NULL, KBR_CONFIG_BOOL, GROUP(rules.dead_letters),
	  .initial = 1 },
	/*
	 * The topic for dead letters. If this is empty, they go to ``dlq.TOPIC.GROUP``.
	 * Values: empty, or the name of a topic that does not begin with ``__``
	 * Kafka: writes no dead letters without it.
	 */
	{ "errors.deadletterqueue.topic.name", NULL, KBR_CONFIG_TEXT, GROUP(dead_topic), .words = { "" } },
	/*
	 * The offset at which the group starts in a topic that it has not read before: the end, the
	 * beginning, or the records of a given age.
	 * Default: ``earliest`` for queues, otherwise ``latest``
	 * Values: ``latest``, ``earliest``, or an ISO 8601 duration as in ``by_duration:P1DT12H``
	 */
	{ "share.auto.offset.reset", NULL, KBR_CONFIG_TEXT, GROUP(reset), .words = { "latest", "earliest" } },
	/*
	 * The maximum delay that the ``__kbroker.deliver.at`` header can impose on a job. If the
	 * header's time is further in the future, the job becomes a dead letter when the group
	 * reaches it. With 0, the header is ignored.
	 * Kafka: has no such config, and ignores the header.
	 */
	{ "share.delay.max.ms", NULL, KBR_CONFIG_S64, GROUP(delay_max_ms),
	  0, KBR_SHARE_DELAY_MS_MAX, KBR_SHARE_DELAY_MS_MAX },
	/*
	 * The maximum number of delivery attempts for a job.
	 * Kafka: 2 to 25.
	 */
	{ "share.delivery.count.limit", "group.share.delivery.count.limit", KBR_CONFIG_U32,
	  GROUP(rules.delivery_limit), 1, 1000 },
	/*
	 * The heartbeat interval for Kafka share consumers. It must be lower than
	 * ``share.session.timeout.ms``.
	 */
	{ "share.heartbeat.interval.ms", "group.share.heartbeat.interval.ms", KBR_CONFIG_U32,
	  GROUP(heartbeat_ms), 1, INT_MAX },
	/*
	 * With ``read_committed``, the records of a transaction become jobs only when it commits.
	 * Default: ``read_committed`` for queues, otherwise ``read_uncommitted``
	 */
	{ "share.isolation.level", NULL, KBR_CONFIG_WORD, GROUP(committed),
	  .words = { "read_uncommitted", "read_committed" } },
	/*
	 * Whether a job is delivered only after all earlier jobs with its key in the partition are
	 * finished. Jobs without a key are not ordered.
	 * Kafka: has no such config.
	 */
	{ "share.order.by.key", NULL, KBR_CONFIG_BOOL, GROUP(ordered) },
	/*
	 * The maximum number of jobs in a partition that are held by workers.
	 * Kafka: also counts the finished jobs between them.
	 */
	{ "share.partition.max.record.locks", "group.share.partition.max.record.locks", KBR_CONFIG_U32,
	  GROUP(jobs_max), 1, KBR_SHARE_JOBS_MAX },
	/*
	 * The maximum number of jobs in a partition that are waiting for their delivery time, for
	 * an earlier job with the same key, or for a retry. At the limit, the group reads no
	 * further in the partition.
	 * Unit: jobs
	 * Kafka: has no such config.
	 */
	{ "share.partition.max.waiting", NULL, KBR_CONFIG_U32, GROUP(waiting_max),
	  1, KBR_SHARE_WAITING_MAX, KBR_SHARE_WAITING_MAX },
	/*
	 * Whether the delivery of jobs is paused. Workers can still finish the jobs that they hold.
	 * Changing it requires permission to alter the cluster.
	 * Kafka: has no such config.
	 */
	{ "share.paused", NULL, KBR_CONFIG_BOOL, GROUP(paused) },
	/*
	 * The maximum time for which a Kafka share consumer may hold a job. It does not apply to
	 * devices.
	 */
	{ "share.record.lock.duration.ms", "group.share.record.lock.duration.ms", KBR_CONFIG_U32,
	  GROUP(lock_ms), 1, 3600000 },
	/* Whether Kafka share consumers may renew the locks on their jobs. */
	{ "share.renew.acknowledge.enable", NULL, KBR_CONFIG_BOOL, GROUP(renew), .initial = 1 },
	/*
	 * The maximum wait before a failed job is delivered again.
	 * Kafka: has no such config.
	 */
	{ "share.retry.backoff.max.ms", NULL, KBR_CONFIG_U32, GROUP(rules.backoff_max_ms),
	  0, KBROKER_ACK_DELAY_MS_MAX, 60000 },
	/*
	 * The wait after a job's second failure. It doubles with each further failure. The first
	 * retry is always immediate.
	 * Default: 1000 (1 second) for queues, otherwise 0
	 * Kafka: has no such config, and retries immediately.
	 */
	{ "share.retry.backoff.ms", NULL, KBR_CONFIG_U32, GROUP(rules.backoff_ms), 0, KBROKER_ACK_DELAY_MS_MAX },
	/* The time after which a Kafka share consumer is removed if it sends no heartbeat. */
	{ "share.session.timeout.ms", "group.share.session.timeout.ms", KBR_CONFIG_U32,
	  GROUP(session_ms), 1, INT_MAX },
};

static const struct kbr_group_default *kbr_group_config_bounds(const struct kbr_config_def *def,
							       const struct kbr_broker_config *broker)
{
	switch (def->offset) {
	case GROUP(consumer_heartbeat_ms):
		return &broker->consumer_heartbeat_ms;
	case GROUP(consumer_session_ms):
		return &broker->consumer_session_ms;
	case GROUP(rules.delivery_limit):
		return &broker->share_deliveries;
	case GROUP(heartbeat_ms):
		return &broker->share_heartbeat_ms;
	case GROUP(jobs_max):
		return &broker->share_jobs;
	case GROUP(lock_ms):
		return &broker->share_lock_ms;
	case GROUP(session_ms):
		return &broker->share_session_ms;
	}
	return NULL;
}

static const struct kbr_config_def *kbr_group_config_find(const char *name, struct kbr_refusal *why)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_group_configs); i++)
		if (!strcmp(kbr_group_configs[i].name, name))
			return &kbr_group_configs[i];
	kbr_refuse(why, -EINVAL, 0, "%s is not a config of a group", name);
	return NULL;
}

int kbr_group_config_known(const char *name, struct kbr_refusal *why)
{
	return kbr_group_config_find(name, why) ? 0 : -EINVAL;
}

u32 kbr_group_config_level(const struct kbr_config_set *set)
{
	u32 level = 0, i;

	for (i = 0; i < set->count; i++)
		level = max_t(u32, level, kbr_group_config_find(set->entries[i].name, NULL)->level);
	return level;
}

int kbr_group_config_check_group(const struct kbr_str *name, struct kbr_refusal *why)
{
	bool valid = name->len > 0 && name->len <= KBR_GROUP_NAME_MAX;
	s32 i;

	for (i = 0; valid && i < name->len; i++)
		valid = (u8)name->at[i] >= ' ';
	if (valid)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "the name of a group with configs must have 1 to %d bytes and no control characters",
			  KBR_GROUP_NAME_MAX);
}

/* If *@text begins with a number and @letter: skip both, and return that many times @unit_ms. */
static s64 kbr_duration_part(const char **text, char letter, u32 unit_ms)
{
	const char *at = *text;
	s64 ms = 0;

	/* Ten digits cannot overflow. */
	for (; isdigit(*at) && at - *text < 10; at++)
		ms = ms * 10 + (*at - '0') * unit_ms;
	if (at == *text)
		return 0;
	if (letter == 'S' && *at == '.') {
		for (at++; isdigit(*at); at++) {
			unit_ms /= 10;
			ms += (*at - '0') * unit_ms;
		}
	}
	if (toupper(*at) != letter)
		return 0;
	*text = at + 1;
	return ms;
}

/* Parse an ISO 8601 duration (PnDTnHnMn.nS). Returns milliseconds, or -1 if @text is invalid. */
static s64 kbr_duration_parse(const char *text)
{
	const char *parts = text + 1;
	s64 ms;

	if (toupper(*text++) != 'P')
		return -1;
	ms = kbr_duration_part(&text, 'D', 24 * 60 * 60 * 1000);
	if (toupper(*text) == 'T') {
		parts = ++text;
		ms += kbr_duration_part(&text, 'H', 60 * 60 * 1000);
		ms += kbr_duration_part(&text, 'M', 60 * 1000);
		ms += kbr_duration_part(&text, 'S', 1000);
	}
	return *text || text == parts ? -1 : ms;
}

static int kbr_group_config_parse_text(const struct kbr_config_def *def, const char *text,
				       struct kbr_group_config *config, struct kbr_refusal *why)
{
	size_t prefix = str_has_prefix(text, "by_duration:");
	int word = match_string(def->words, KBR_WORDS_MAX, text);

	if (def->offset == GROUP(dead_topic)) {
		strscpy(config->dead_topic, text, sizeof(config->dead_topic));
		if (str_has_prefix(text, "__"))
			return kbr_refuse(why, -EINVAL, 0,
					  "config %s must not begin with \"__\", as internal topics do", def->name);
		return *text ? kbr_topic_name_check(text, why) : 0;
	}
	config->reset = word < 0 ? KBR_SHARE_BY_DURATION : word;
	config->reset_ms = prefix ? kbr_duration_parse(text + prefix) : 0;
	if (prefix ? config->reset_ms >= 0 : word >= 0)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "config %s must be latest, earliest, or like by_duration:P1DT2H30M, not \"%.40s\"",
			  def->name, text);
}

int kbr_group_config_check(const struct kbr_config_set *set, const struct kbr_broker_config *bounds,
			   struct kbr_refusal *why)
{
	struct kbr_group_config config;
	struct kbr_config_value value;
	unsigned int i;

	for (i = 0; i < set->count; i++) {
		const struct kbr_config_def *def = kbr_group_config_find(set->entries[i].name, why);
		const char *text = set->entries[i].value;
		const struct kbr_group_default *range;
		bool low;

		if (!def || (def->type == KBR_CONFIG_TEXT ? kbr_group_config_parse_text(def, text, &config, why) :
			     kbr_config_parse(def, def->name, 1, text, &value, why)))
			return -EINVAL;
		range = bounds ? kbr_group_config_bounds(def, bounds) : NULL;
		if (!range)
			continue;
		low = value.number < READ_ONCE(range->min);
		if (low || value.number > READ_ONCE(range->max))
			return kbr_refuse(why, -EINVAL, 0,
					  "config %s must be at %s %u, the broker's group.%.*s.%s%s",
					  def->name, low ? "least" : "most",
					  low ? READ_ONCE(range->min) : READ_ONCE(range->max),
					  (int)strcspn(def->name, "."), def->name,
					  low ? "min" : "max", strchr(def->name, '.'));
	}
	return 0;
}

static void kbr_group_config_default(struct kbr_group_config *config, const struct kbr_broker_config *broker,
				     u8 flags)
{
	struct kbr_config_value value;
	unsigned int i;

	memset(config, 0, sizeof(*config));
	for (i = 0; i < ARRAY_SIZE(kbr_group_configs); i++) {
		const struct kbr_group_default *range = kbr_group_config_bounds(&kbr_group_configs[i], broker);

		value.number = range ? READ_ONCE(range->value) : kbr_group_configs[i].initial;
		kbr_config_store(&kbr_group_configs[i], config, &value);
	}
	if (flags & KBR_SHARE_QUEUE) {
		config->reset = KBR_SHARE_EARLIEST;
		config->committed = true;
		config->rules.backoff_ms = KBR_QUEUE_BACKOFF_MS;
	}
}

static void kbr_group_config_fill(struct kbr_group_config *config,
				  const struct kbr_broker_config *broker,
				  const struct kbr_config_set *set, u8 flags)
{
	struct kbr_config_value value;
	unsigned int i;

	kbr_group_config_default(config, broker, flags);
	for (i = 0; i < set->count; i++) {
		const struct kbr_config_def *def = kbr_group_config_find(set->entries[i].name, NULL);
		const struct kbr_group_default *range = kbr_group_config_bounds(def, broker);

		if (def->type == KBR_CONFIG_TEXT) {
			kbr_group_config_parse_text(def, set->entries[i].value, config, NULL);
			continue;
		}
		kbr_config_parse(def, def->name, 1, set->entries[i].value, &value, NULL);
		/* Clamp the value, because the broker's limits may have changed since it was set. */
		if (range)
			value.number = clamp_t(s64, value.number, READ_ONCE(range->min), READ_ONCE(range->max));
		kbr_config_store(def, config, &value);
	}
	/* With Kafka's rules, the readers of a named topic get the records only on request. */
	if (config->dead_topic[0] && !(flags & KBR_SHARE_QUEUE) &&
	    !kbr_config_set_get(set, "errors.deadletterqueue.copy.record.enable"))
		config->dead_copy = false;
	config->dead_limited = !(flags & KBR_SHARE_MAY_CREATE) &&
		!kbr_config_set_get(set, "errors.deadletterqueue.auto.create.topics.enable");
}

void kbr_group_config_apply(struct kbr_group_config *config, const struct kbr_broker_config *broker,
			    const struct kbr_config_set *set, u8 flags)
{
	kbr_group_config_fill(config, broker, set, flags);
	if (config->heartbeat_ms >= config->session_ms)
		config->heartbeat_ms = DIV_ROUND_UP(config->session_ms, 3);
	if (config->consumer_heartbeat_ms >= config->consumer_session_ms)
		config->consumer_heartbeat_ms = DIV_ROUND_UP(config->consumer_session_ms, 3);
}

static int kbr_group_config_check_beat(const struct kbr_config_set *set, const char *name,
				       u32 heartbeat_ms, u32 session_ms, struct kbr_refusal *why)
{
	if (heartbeat_ms < session_ms || !kbr_config_set_get(set, name))
		return 0;
	return kbr_refuse(why, -EINVAL, 0, "config %s must be below %.*s.session.timeout.ms (%u)",
			  name, (int)strcspn(name, "."), name, session_ms);
}

int kbr_group_config_check_together(const struct kbr_broker_config *broker,
				    const struct kbr_config_set *set, struct kbr_refusal *why)
{
	struct kbr_group_config config;

	kbr_group_config_fill(&config, broker, set, 0);
	return kbr_group_config_check_beat(set, "share.heartbeat.interval.ms",
					   config.heartbeat_ms, config.session_ms, why) ?:
	       kbr_group_config_check_beat(set, "consumer.heartbeat.interval.ms",
					   config.consumer_heartbeat_ms, config.consumer_session_ms,
					   why);
}

const struct kbr_config_def *kbr_group_config_describe(const struct kbr_group_config *config,
						       const struct kbr_config_set *set, unsigned int index,
						       char *value)
{
	const struct kbr_config_def *def;

	if (index >= ARRAY_SIZE(kbr_group_configs))
		return NULL;
	def = &kbr_group_configs[index];
	if (def->type == KBR_CONFIG_TEXT)
		strscpy(value, kbr_config_set_get(set, def->name) ?:
			       def->words[def->offset == GROUP(reset) ? config->reset : 0], KBR_CONFIG_VALUE_MAX + 1);
	else
		kbr_config_print(def, config, value);
	return def;
}

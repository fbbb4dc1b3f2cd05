// SPDX-License-Identifier: GPL-2.0-or-later
/* The configs of a restored topic: while its records are written, and afterwards. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/restore/restoring.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

#define MIN_INSYNC	"min.insync.replicas"

/* With these nothing is deleted. */
static const char *const held[][2] = {
	{ "cleanup.policy", "delete" }, { "retention.ms", "-1" }, { "retention.bytes", "-1" },
};

/* Can @saved get @replicas, and be written now? Brokers that are down copy it later. */
static bool can_place(const struct kb_restoring *r, const struct kb_saved_topic *saved,
		      int32_t replicas)
{
	const struct kb_config *minimum = kb_config_list_find(&saved->topic.configs, MIN_INSYNC);
	int running = r->broker_info.brokers;

	if (replicas <= running)
		return true;
	return replicas <= running + r->broker_info.fenced && running > replicas / 2 &&
	       (!minimum || running >= atoi(minimum->value));
}

static int32_t choose_replicas(const struct kb_restoring *r, const struct kb_saved_topic *saved)
{
	int32_t replicas = saved->topic.replication_factor;

	if (r->replicas)
		return r->replicas;
	if (r->broker_info.clustered && !r->manifest.clustered)
		return 0;
	return can_place(r, saved, replicas) ? replicas : r->broker_info.brokers;
}

/* Nobody has chosen the default of seven days, so it does not shorten this broker's retention. */
static bool is_outlasted(const struct kb_restoring *r, const struct kb_config *retention)
{
	const struct kb_config *here = kb_config_list_find(&r->broker_info.configs,
							   "log.retention.ms");

	return here && retention->is_default && !strcmp(retention->value, KB_RETENTION_DEFAULT) &&
	       (atoll(here->value) < 0 || atoll(here->value) > atoll(retention->value));
}

/* Does the config mean nothing here? Lists of throttled replicas name the old brokers. */
static bool is_dropped(const struct kb_restoring *r, const struct kb_restore_target *target,
		       const struct kb_config *config)
{
	if (!strcmp(config->name, MIN_INSYNC))
		return config->is_default || target->replicas != target->saved->topic.replication_factor;
	if (!strcmp(config->name, KB_CONFIG_MIRROR))
		return !*config->value || strcmp(target->name, target->saved->topic.name) || r->until != KB_UNTIL_NONE;
	if (!strcmp(config->name, "retention.ms"))
		return is_outlasted(r, config);
	/* Only a topic that is attached gets its tier id (restore_tier.c). */
	if (!strcmp(config->name, KB_CONFIG_TIER_ID))
		return true;
	/* It has no effect, and a manifest may have another default for it. */
	if (!strcmp(config->name, "remote.copy.lag.bytes"))
		return config->is_default;
	return strstr(config->name, ".throttled.replicas");
}

/* The broker sees these configs only in the last step, but the warning of retention needs them first. */
static int check_limit(const struct kb_restore_target *target, const char *name)
{
	const struct kb_config *config = kb_config_list_find(&target->configs, name);
	int64_t value;

	return config && config->value ? kb_arg_s64(name, config->value, -1, INT64_MAX, &value) : KB_OK;
}

/* Dead letters stay with their @jobs, also if those are restored under another name. */
static void choose_guard(struct kb_restoring *r, struct kb_restore_target *target, const char *jobs)
{
	size_t i;

	for (i = 0; i < r->count; i++)
		if (!strcmp(r->targets[i].saved->topic.name, jobs))
			break;
	kb_config_list_put(&target->configs, KB_CONFIG_DEAD_SOURCE,
			   i < r->count ? r->targets[i].name : jobs, false);
}

int kb_restore_choose_configs(struct kb_restoring *r, struct kb_restore_target *target)
{
	const struct kb_config_list *saved = &target->saved->topic.configs;
	const char *text;
	char plain[24];
	size_t i;

	target->replicas = choose_replicas(r, target->saved);
	if (!can_place(r, target->saved, target->replicas))
		return kb_fail(EINVAL, "leave out --replication-factor, or start more brokers",
			       "%" PRId32 " replicas need as many brokers, but %d %s running", target->replicas,
			       r->broker_info.brokers, r->broker_info.brokers == 1 ? "is" : "are");
	for (i = 0; i < saved->count; i++)
		if (!strcmp(saved->list[i].name, KB_CONFIG_DEAD_SOURCE))
			choose_guard(r, target, saved->list[i].value);
		else if (!is_dropped(r, target, &saved->list[i]))
			kb_config_list_put(&target->configs, saved->list[i].name, saved->list[i].value,
					   saved->list[i].is_default);
	for (i = 0; (text = kb_opt_nth("config", i)); i++) {
		char *name = kb_asprintf("%.*s", (int)strcspn(text, "="), text);

		kb_config_list_put(&target->configs, name, kb_config_plain(name, strchr(text, '=') + 1, plain), false);
		free(name);
	}
	for (i = 0; (text = kb_opt_nth("delete-config", i)); i++)
		kb_config_list_put(&target->configs, text, NULL, false);
	return check_limit(target, "retention.ms") ?: check_limit(target, "retention.bytes");
}

bool kb_restore_same_configs(const struct kb_restore_target *target, const struct kb_topic *there)
{
	size_t i;

	for (i = 0; i < target->configs.count; i++) {
		const struct kb_config *wanted = &target->configs.list[i];
		const struct kb_config *has = kb_config_list_find(&there->configs, wanted->name);

		/* A broker without remote storage has restored it as an ordinary topic. */
		if (wanted->value && has && !kb_config_same(wanted->value, has->value) &&
		    strcmp(wanted->name, KB_CONFIG_TIER_ENABLE))
			return false;
	}
	return there->partitions == target->saved->topic.partitions && there->mode == target->saved->topic.mode &&
	       there->uid == kb_value_local_id(target->saved->owner, false);
}

static bool same_value(const char *a, const char *b)
{
	char *a_end, *b_end;

	return !strcasecmp(a, b) || (strtod(a, &a_end) == strtod(b, &b_end) && a_end > a && !*a_end && !*b_end);
}

int kb_restore_check_options(const struct kb_restoring *r, const struct kb_restore_target *target,
			     const struct kb_topic *there)
{
	static const char hint[] = "change it with 'kbroker topic alter', or delete it and restore it again";
	static const char *const options[] = { "config", "delete-config" };
	int ret = KB_OK;
	const char *text;
	size_t o, i;

	if (r->replicas && r->replicas != there->replication_factor)
		ret = kb_fail(EEXIST, hint,
			      "topic %s is already restored, so --replication-factor has no effect",
			      target->name);
	for (o = 0; o < ARRAY_SIZE(options); o++) {
		for (i = 0; (text = kb_opt_nth(options[o], i)); i++) {
			char *name = kb_asprintf("%.*s", (int)strcspn(text, "="), text);
			const struct kb_config *wanted = kb_config_list_find(&target->configs, name);
			const struct kb_config *has = kb_config_list_find(&there->configs, name);

			if (has && (wanted->value ? !same_value(wanted->value, has->value) : !has->is_default))
				ret = kb_fail(EEXIST, hint,
					      "topic %s is already restored, so '--%s %s' has no effect",
					      target->name,
					      options[o], text);
			free(name);
		}
	}
	return ret;
}

/**
 * struct limits - the retention of a restored topic
 * @ms: the age at which records expire, or -1
 * @bytes: the size of a partition, or -1
 * @from_arrival: copied records count as new, so only those that stay in their tier can be too old
 */
struct limits {
	int64_t ms;
	int64_t bytes;
	bool from_arrival;
};

static bool is_older(const struct kb_run *run, const struct limits *limits, bool surely)
{
	if (limits->ms < 0)
		return false;
	if (!limits->from_arrival)
		return (surely ? run->newest : run->oldest) < kb_now_ms() - limits->ms;
	return run->tier && run->tier->object &&
	       kb_tier_object_time(run->tier->object) < kb_now_ms() - limits->ms;
}

/* How many records retention deletes at once. An object at a limit counts unless @surely. */
static int64_t count_expired(const struct kb_saved_partition *part, int64_t end,
			     const struct limits *limits, bool surely)
{
	int64_t expired = 0, size = 0;
	size_t i;

	for (i = 0; i < part->count && part->runs[i].first < end; i++)
		size += part->runs[i].bytes;
	for (i = 0; i < part->count && part->runs[i].first < end; i++) {
		const struct kb_run *run = &part->runs[i];

		if (run->records && !is_older(run, limits, surely) &&
		    (limits->bytes < 0 || size - (surely ? run->bytes : 0) <= limits->bytes))
			break;
		expired += run->records;
		size -= run->bytes;
	}
	return expired;
}

static int check_deleted(const struct kb_restore_target *target)
{
	int64_t offsets = 0;

	for (int32_t p = 0; p < target->saved->topic.partitions; p++)
		offsets += target->ends[p] - target->saved->parts[p].start;
	if (target->deleted > offsets / 2)
		return kb_fail(ENODATA,
			       "delete it and restore it again, or leave it out with --exclude",
			       "topic %s was restored, but %" PRId64 " of the backup's %" PRId64
			       " offsets have since been deleted", target->name, target->deleted,
			       offsets);
	if (target->deleted)
		kb_warn_hint("if you need them, restore the topic with --as and '--config retention.ms=-1'",
			     "topic %s has deleted %" PRId64
			     " of the backup's offsets since it was restored",
			     target->name, target->deleted);
	return KB_OK;
}

/* A mirror's topic has no retention.bytes until its promotion, which a restore as an ordinary topic skips. */
static void warn_of_size(const struct kb_restore_target *target)
{
	const struct kb_config *limit = kb_config_list_find(&target->configs, "retention.bytes");
	const struct kb_config *source = kb_config_list_find(&target->configs, KB_CONFIG_MIRROR);

	if (kb_topic_mirror_source(&target->saved->topic) && !(source && source->value && *source->value) &&
	    limit && limit->value && !strcmp(limit->value, "-1"))
		kb_warn_hint("if the source had a limit, set it with 'kbroker topic alter'",
			     "topic %s has no size limit: it was a mirror, so the backup lacks its source's retention.bytes",
			     target->name);
}

/* Returns the age at which records expire that a hold of @target may keep, or -1. */
static int64_t held_ms(const struct kb_restore_target *target, int64_t retention_ms)
{
	const struct kb_config *groups = kb_config_list_find(&target->configs, KB_CONFIG_HOLD_GROUPS);
	const struct kb_config *max_ms = kb_config_list_find(&target->configs, KB_CONFIG_HOLD_MAX);

	if (!groups || !groups->value || !*groups->value)
		return retention_ms;
	/* For copied records, the time of a hold begins again. */
	if (!target->attaches)
		return -1;
	return kb_hold_retention_ms(retention_ms, max_ms ? max_ms->value : NULL);
}

int kb_restore_check_retention(struct kb_restoring *r, const struct kb_restore_target *target)
{
	const struct kb_config *policy = kb_config_list_find(&target->configs, "cleanup.policy");
	struct limits limits = {
		.ms = kb_config_number(&target->configs, "retention.ms"),
		.bytes = kb_config_number(&target->configs, "retention.bytes"),
		.from_arrival = kb_retention_counts_arrival(&r->nl),
	}, with_hold;
	int64_t most = 0, least = 0;
	int32_t p;

	if (!kb_target_unfinished(target))
		return check_deleted(target);
	if (policy && policy->value && !strstr(policy->value, "delete"))
		return KB_OK;
	warn_of_size(target);
	if (!target->records)
		return KB_OK;
	if (limits.from_arrival && !target->attaches)
		limits.ms = -1;
	with_hold = limits;
	with_hold.ms = held_ms(target, limits.ms);
	for (p = 0; p < target->saved->topic.partitions; p++) {
		most += count_expired(&target->saved->parts[p], target->ends[p], &limits, false);
		least += count_expired(&target->saved->parts[p], target->ends[p], &with_hold, true);
	}
	if (most > target->records)
		most = target->records;
	if (least > target->records / 2)
		return kb_fail(ETIME,
			       "'--config retention.ms=-1 --config retention.bytes=-1' keeps them",
			       "retention would immediately delete up to %" PRId64
			       " of the %" PRId64 " records of topic %s", most, target->records,
			       target->name);
	if (most)
		kb_warn("retention will delete up to %" PRId64 " of the %" PRId64
			" records of topic %s once it is restored; "
			"'--config retention.ms=-1 --config retention.bytes=-1' keeps them; "
			"if the restore has finished, delete the topic and restore it again",
			most, target->records, target->name);
	return KB_OK;
}

int kb_restore_create(struct kb_restoring *r, const struct kb_restore_target *target)
{
	struct kb_topic topic = {
		.name = target->name,
		.partitions = target->saved->topic.partitions,
		.replication_factor = target->replicas,
		.uid = kb_value_local_id(target->saved->owner, false),
		.gid = kb_value_local_id(target->saved->group, true),
		.mode = target->saved->topic.mode,
	};
	size_t i;
	int ret;

	for (i = 0; i < target->configs.count; i++)
		if (!target->configs.list[i].is_default)
			kb_config_list_put(&topic.configs, target->configs.list[i].name, target->configs.list[i].value,
					   false);
	for (i = 0; i < ARRAY_SIZE(held); i++)
		kb_config_list_put(&topic.configs, held[i][0], held[i][1], false);
	kb_config_list_put(&topic.configs, KB_CONFIG_MIRROR, target->source, false);
	ret = kb_topic_create(&r->nl, &topic);
	kb_config_list_free(&topic.configs);
	return ret;
}

int kb_restore_trim(struct kb_restoring *r, const struct kb_restore_target *target)
{
	int32_t p;

	for (p = 0; p < target->saved->topic.partitions; p++)
		if (target->saved->parts[p].start &&
		    kb_partition_trim(&r->nl, target->name, p, target->saved->parts[p].start))
			return KB_REFUSED;
	return KB_OK;
}

static void take_default(const struct kb_nl_msg *msg, void *defaults)
{
	kb_config_list_put(defaults, kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_NAME]),
			   kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_DEFAULT]), true);
}

/* A former default is set explicitly if this broker's default differs, so that the topic behaves as before. */
static void choose_changes(const struct kb_restore_target *target, const struct kb_config_list *defaults,
			   struct kb_config_list *changes)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(held); i++)
		kb_config_list_put(changes, held[i][0], NULL, false);
	kb_config_list_put(changes, KB_CONFIG_MIRROR, NULL, false);
	for (i = 0; i < target->configs.count; i++) {
		const struct kb_config *config = &target->configs.list[i];
		const struct kb_config *here = kb_config_list_find(defaults, config->name);

		if (config->is_default && (!here || !strcmp(here->value, config->value)))
			continue;
		kb_config_list_put(changes, config->name, config->value, false);
		if (config->is_default)
			kb_remark("topic %s keeps %s=%s, which was its broker's default; here that is %s", target->name,
				  config->name, kb_disarm(config->value), here->value);
	}
}

int kb_restore_finish(struct kb_restoring *r, struct kb_restore_target *target)
{
	struct nl_msg *msg = kb_request(&r->nl, KBROKER_CMD_CONFIG_GET, NLM_F_DUMP);
	struct kb_topic change = KB_TOPIC_INIT(target->name);
	struct kb_config_list defaults = { 0 };
	int ret;

	kb_put_text(msg, KBROKER_A_CONFIG_ENTRY_TOPIC, target->name);
	ret = kb_nl_call(&r->nl, msg, take_default, &defaults);
	if (ret) {
		ret = kb_nl_refused(&r->nl, ret, NULL, "cannot read the configs of topic %s", target->name);
	} else {
		choose_changes(target, &defaults, &change.configs);
		ret = kb_topic_change(&r->nl, &change);
	}
	if (ret == KB_OK)
		target->state = KB_TARGET_RESTORED;
	if (ret == KB_OK && kb_topic_mirror_source(&change))
		kb_remark("topic %s is restored as a mirror; "
			  "'kbroker mirror promote' makes it writable", target->name);
	kb_config_list_free(&defaults);
	kb_config_list_free(&change.configs);
	return ret;
}

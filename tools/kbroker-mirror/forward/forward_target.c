// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The topics of a forwarder at its target: creating them, and seeing that they keep what they get.
 *
 * A position has a mark: an offset of the target, and a time that no record below that offset has reached. Appends,
 * retention and compaction keep that true, so a younger record there proves that the log is another one. The
 * question for it moves no records over the link, and needs no right to read them.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker-mirror/configs.h"
#include "kbroker-mirror/forward/forward.h"
#include "kbroker-mirror/text.h"
#include "kernel/device.h"

/* The target is asked again after so long about a topic that is stopped, and about one that works. */
#define RETRY_MS	10000
#define VERIFY_MS	(5 * 60 * 1000)
/* Kafka's default of retention.ms */
#define WEEK_MS		(7 * 24 * 3600 * INT64_C(1000))

#define HINT_RESEND	"; start the mirror with --resend to send all records again"

/* ---- the configs of a new topic ---- */

/* The target is often the archive of a small machine, and records keep the timestamps that they have here. */
static bool would_harm(const struct kb_config *config)
{
	int64_t number = strtoll(config->value, NULL, 10);

	if (!strcmp(config->name, "retention.ms"))
		return number >= 0 && number <= WEEK_MS;
	if (!strcmp(config->name, "retention.bytes"))
		return number >= 0;
	if (!strcmp(config->name, "message.timestamp.before.max.ms"))
		return number != INT64_MAX;
	return !strcmp(config->name, "message.timestamp.type") && strcmp(config->value, "CreateTime");
}

/* Returns the names of those that are held back, to be freed; or NULL. */
static char *choose_configs(const struct kb_forward_topic *topic, struct kb_config_list *configs)
{
	char *held = NULL;
	size_t i;

	for (i = 0; i < topic->configs.count; i++) {
		const struct kb_config *config = &topic->configs.list[i];
		bool keeps = !strcmp(config->name, "retention.ms") ||
			     (!strcmp(config->name, "cleanup.policy") && strcmp(config->value, "delete"));

		if (config->is_default && !keeps)
			continue;
		if (!would_harm(config))
			kb_config_list_put(configs, config->name, config->value, false);
		else if (!config->is_default)
			kb_text_add(&held, "%s=%s", config->name, config->value);
	}
	return held;
}

static bool create(struct kb_session *session, struct kb_forward_topic *topic, int32_t *found, char **problem)
{
	struct kb_config_list configs = { 0 };
	/* The other thread renews the topic's own while this one waits. */
	char *held = choose_configs(topic, &configs);
	bool good = kb_session_find_topic(session, topic->handle, topic->count, &configs, found, problem);

	if (good && !*problem && held)
		kb_remark("topic %s lacks these configs at the target; "
			  "they would remove or refuse records, or change their timestamps: %s",
			  topic->target, held);
	kb_config_list_free(&configs);
	free(held);
	return good;
}

/* ---- what the target has ---- */

static char *find_obstacle(const struct kb_session *session, const struct kb_forward_topic *topic)
{
	const struct kb_mirror *mirror = session->fwd->mirror;

	if (strlen(topic->target) > KB_TOPIC_NAME_MAX)
		return kb_asprintf("with the prefix, its name has more than %d characters", KB_TOPIC_NAME_MAX);
	if (session->loops && kb_mirror_has_topic(mirror, topic->target))
		return kb_asprintf("the target is this broker, which would forward %s again; use --prefix",
				   topic->target);
	/* Its source may be the target, and its records would then go round for ever. */
	if (topic->is_mirror && !kb_patterns_have(&mirror->topics, topic->name))
		return kb_strdup("it is a mirror; --exclude it, or name it in full unless it follows the target");
	return NULL;
}

/* A stored position may lack the end of the target, which is then 0. */
static bool is_lost(const struct kb_forward_part *part, int32_t found, const int64_t *ends)
{
	const struct kb_forward_position *done = &part->done;

	if (!part->resumed || done->target < 0 || (done->last < 0 && !done->target_end))
		return false;
	return part->shrunk || done->target >= found ||
	       (ends[done->target] >= 0 && ends[done->target] < (done->target_end ?: 1));
}

static bool is_replaced(const struct kb_forward_part *part, int32_t found, const int64_t *young)
{
	const struct kb_forward_position *done = &part->done;

	if (part->topic->replaced && part->resumed && done->target_end)
		return true;
	return young && part->resumed && done->target >= 0 && done->target < found && young[done->target] >= 0 &&
	       young[done->target] < done->mark_end;
}

/* Returns the first offsets that are younger than all marks, to be freed; or NULL without a mark. */
static int64_t *ask_young(struct kb_session *session, const struct kb_forward_topic *topic, int32_t found)
{
	int64_t time_ms = 0;
	int32_t i;

	for (i = 0; i < topic->count; i++)
		if (topic->parts[i]->resumed)
			time_ms = MAX(time_ms, topic->parts[i]->done.mark_ms);
	return time_ms ? kb_session_offsets(session, topic->target, found, time_ms) : NULL;
}

/* Commits the positions that have moved, without records. */
static bool commit_positions(struct kb_session *session, struct kb_forward_topic *topic)
{
	size_t bytes = 0;
	int32_t i;

	if (!kb_session_begin(session) || !kb_positions_write(session, &bytes) || !kb_session_commit(session))
		return false;
	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];

		if (!kb_forward_has_moved(part))
			continue;
		kb_positions_committed(session, part);
		if (part->done.target >= 0)
			continue;
		kb_forward_rewind(part);
		part->shrunk = false;
		part->newest.end = 0;
		kb_warn("the target has lost records of %s/%" PRId32
			", so all of them are sent again", topic->name, i);
	}
	return true;
}

/* A mark only moves after it has been checked. The first one is committed at once, later ones with the next records. */
static bool move_marks(struct kb_session *session, struct kb_forward_topic *topic, int32_t found, const int64_t *ends,
		       const int64_t *young)
{
	int64_t now = kb_now_ms(), *first = NULL, end;
	bool any = false;
	int32_t i;

	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];
		struct kb_forward_position *done = &part->done;

		if (!part->resumed || done->target < 0 || done->target >= found || done->mark_end >= done->target_end ||
		    (done->mark_end && (!young || young[done->target] < 0)))
			continue;
		first = first ?: kb_session_offsets(session, topic->target, found, now);
		end = MIN(first[done->target], MIN(ends[done->target], done->target_end));
		if (end <= done->mark_end)
			continue;
		part->sent.mark_end = end;
		part->sent.mark_ms = now;
		if (done->mark_end)
			*done = part->sent;
		else
			any = true;
	}
	free(first);
	return !any || commit_positions(session, topic);
}

static bool check_losses(struct kb_session *session, struct kb_forward_topic *topic, int32_t found,
			 const int64_t *ends, const int64_t *young, char **problem)
{
	bool any = false;
	int32_t i;

	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];

		if (!is_lost(part, found, ends) && !is_replaced(part, found, young))
			continue;
		/* A snapshot takes the positions back, too. The next session reads them, and sends what is missing. */
		if (topic->trusted)
			return false;
		if (!session->fwd->mirror->resend) {
			*problem = kb_asprintf("the target has lost records that it received; "
					       "its topic %s %s" HINT_RESEND,
					       topic->target, !found ? "was deleted" :
					       is_lost(part, found, ends) ? "is shorter than it was" :
					       "was recreated or truncated");
			return true;
		}
		part->sent = (struct kb_forward_position) {
			.offset = part->start, .last = -1, .epoch = -1, .target = -1,
			.lost = part->done.lost, .lost_ms = part->done.lost_ms,
		};
		any = true;
	}
	topic->trusted = true;
	topic->replaced = false;
	/* The first records would make the target's logs look long enough, so the new positions go alone. */
	return any ? commit_positions(session, topic) : move_marks(session, topic, found, ends, young);
}

/* Waiting does not help against these errors. */
static bool is_refusal(rd_kafka_resp_err_t err)
{
	return err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
	       err == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED ||
	       err == RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION || err == RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE;
}

/* Returns why the topic must wait, to be freed; or NULL. */
static char *ask_retention(struct kb_session *session, struct kb_forward_topic *topic)
{
	struct kb_config_list configs;
	rd_kafka_resp_err_t err = kb_session_configs(session, topic->target, &configs);

	if (!topic->has_answer && is_refusal(err))
		kb_warn("the target does not show the configs of topic %s, so its retention may remove old records unnoticed: %s",
			topic->target, rd_kafka_err2str(err));
	topic->has_answer |= !err || is_refusal(err);
	/* If the target does not answer this time, its last answer holds. */
	if (configs.count) {
		const char *type = kb_configs_value(&configs, "message.timestamp.type", "");

		topic->target_retention_ms = kb_configs_retention_ms(&configs);
		topic->target_stamps = !strcmp(type, "LogAppendTime");
	}
	/* Retention counts from the arrival with LogAppendTime, and in a kbroker. */
	if (topic->target_stamps || kb_config_list_find(&configs, "flush.policy"))
		topic->target_retention_ms = -1;
	kb_config_list_free(&configs);
	if (topic->has_answer)
		return NULL;
	return kb_asprintf("the target does not send the configs of its topic %s, so its retention is unknown: %s",
			   topic->target, rd_kafka_err2str(err));
}

static void assign_partitions(struct kb_forward_topic *topic, int32_t found, const int64_t *ends)
{
	int32_t i;

	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];

		if (part->done.target < 0 || part->done.target >= found)
			part->done.target = i % found;
		part->sent.target = part->done.target;
		part->target_end = ends && ends[part->done.target] >= 0 ? ends[part->done.target] :
									  part->done.target_end;
	}
}

static bool look_up(struct kb_session *session, struct kb_forward_topic *topic, char **problem)
{
	int64_t *ends = NULL, *young = NULL;
	int32_t found = 0;
	bool good;

	if (!topic->handle)
		topic->handle = rd_kafka_topic_new(session->producer, topic->target, NULL);
	if (!topic->handle)
		return kb_session_fail(session, "%s", rd_kafka_err2str(rd_kafka_last_error()));
	good = kb_session_find_topic(session, topic->handle, 0, NULL, &found, problem);
	if (good && found) {
		ends = kb_session_offsets(session, topic->target, found, RD_KAFKA_OFFSET_END);
		young = ask_young(session, topic, found);
		if (!kb_target_identify(session, topic, found))
			*problem = kb_strdup("the target's topic has a new id, and cannot be read");
	}
	if (good && !*problem)
		good = check_losses(session, topic, found, ends, young, problem);
	if (good && !*problem && !found) {
		good = create(session, topic, &found, problem);
		if (good && !*problem)
			kb_target_identify(session, topic, found);
	}
	if (good && !*problem)
		*problem = ask_retention(session, topic);
	if (good && !*problem)
		assign_partitions(topic, found, ends);
	if (good && !*problem && kb_target_remember(topic))
		good = commit_positions(session, topic);
	free(young);
	free(ends);
	return good;
}

/** kb_target_prepare() - give the partitions that are new to the session their positions, and their places there */
bool kb_target_prepare(struct kb_session *session, struct kb_forward_topic *topic)
{
	bool due = false;
	char *problem;
	int32_t i;

	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];

		if (!part->resumed && part->fd >= 0) {
			kb_positions_resume(session, part);
			topic->retry_ms = 0;
		}
		due |= part->resumed && kb_mono_ms() >= topic->retry_ms;
	}
	if (!due)
		return true;
	problem = find_obstacle(session, topic);
	if (!problem && !look_up(session, topic, &problem))
		return false;
	if (problem && (!topic->stopped || strcmp(problem, topic->stopped)))
		kb_warn("topic %s is not forwarded: %s", topic->name, kb_disarm(problem));
	else if (!problem && topic->stopped)
		kb_remark("topic %s is being forwarded again", topic->name);
	free(topic->stopped);
	topic->stopped = problem;
	topic->retry_ms = kb_mono_ms() + (problem ? RETRY_MS : VERIFY_MS);
	return true;
}

/*
 * Could the record at @offset, whose timestamp is @age_ms old, have expired here, and only wait for
 * the rest of its segment? After a long outage each segment begins with such records, so a
 * partition that stopped for them would never catch up.
 */
static bool may_have_expired(const struct kb_forward_part *part, int64_t offset, int64_t age_ms)
{
	const struct kb_forward_topic *topic = part->topic;

	if (topic->retention_ms < 0 || age_ms <= topic->retention_ms)
		return false;
	if (offset >= part->caught_up_end &&
	    kb_now_ms() - part->caught_up_ms <= topic->retention_ms)
		return false;
	return age_ms - topic->retention_ms <=
	       kb_configs_number(&topic->configs, "segment.ms", WEEK_MS);
}

/** kb_target_would_remove() - stop before a record that has expired by the target's retention, but not by the local */
bool kb_target_would_remove(struct kb_forward_part *part, const struct kbroker_message *record)
{
	struct kb_forward_topic *topic = part->topic;
	int64_t age_ms;

	if (topic->target_retention_ms < 0 || record->timestamp <= 0)
		return false;
	age_ms = kb_now_ms() - record->timestamp;
	if (age_ms <= topic->target_retention_ms || may_have_expired(part, record->offset, age_ms))
		return false;
	kb_forward_stop(part, RETRY_MS, "the target would remove the record at offset %" PRId64
			" immediately, because it is older than retention.ms of the target's topic; "
			"raise that config",
			record->offset);
	topic->retry_ms = part->retry_ms < topic->retry_ms ? part->retry_ms : topic->retry_ms;
	return true;
}

/** kb_target_would_restamp() - stop before the timestamp 0, which librdkafka takes for "now" */
bool kb_target_would_restamp(struct kb_forward_part *part, const struct kbroker_message *record)
{
	struct kb_forward_topic *topic = part->topic;

	if (record->timestamp || topic->target_stamps)
		return false;
	kb_forward_stop(part, RETRY_MS, "the record at offset %" PRId64
			" has the timestamp 0, which librdkafka cannot send; to send it with a new one, set message.timestamp.type=LogAppendTime for the target's topic",
			record->offset);
	topic->retry_ms = part->retry_ms < topic->retry_ms ? part->retry_ms : topic->retry_ms;
	return true;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The positions at the target. Each source has a compacted topic of its own there, so that it reads nothing of
 * other sources and never waits for their transactions. Its partition 0 has these records, with JSON as values:
 *
 *	TOPIC-ID/PARTITION/TARGET-TOPIC	a position, in the transaction of the records before it
 *	checkpoint			all positions follow in the same transaction
 *	session				a session has begun
 *
 * Reading up to the end that a broker reports would not be safe. If the previous session has just
 * committed the position 200, a broker may still hide that transaction and show the position 100,
 * and 100 records would be sent twice. So a session first commits a record of its own, and reads
 * until that record arrives. It has then seen every earlier transaction, whichever broker answers.
 *
 * The connection may be slow, so the session reads only the end of the topic. It widens that window
 * until the window has a checkpoint or covers the whole topic.
 *
 * These invariants hold:
 *
 * - A position is committed in the same transaction as the records before it.
 * - A session uses the positions only after it has read its own record, and has read from a
 *   checkpoint or from the start of the topic.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "kbroker-mirror/configs.h"
#include "kbroker-mirror/forward/forward.h"

#define CHECKPOINT	"checkpoint"
#define SESSION		"session"
/* A checkpoint is due after this many records plus twice the checkpoint's own record count. */
#define CHECKPOINT_MIN	32
/* Offsets that are read at first; markers take half of them */
#define WINDOW		128
#define WAIT_MS		500

/* Distinguishes this process from another one with the same id */
static json_int_t own_token(void)
{
	static uint32_t token;

	if (!token && getrandom(&token, sizeof(token), GRND_INSECURE) != sizeof(token))
		token = (uint32_t)kb_mono_ns();
	return token;
}

static bool put(struct kb_session *session, const char *key, const json_t *json, size_t *bytes)
{
	char *value = json_dumps(json, JSON_COMPACT);
	int err;

	if (!value)
		return kb_session_fail(session, "out of memory");
	*bytes += strlen(key) + strlen(value);
	session->since_checkpoint++;
	err = rd_kafka_produce(session->positions_topic, 0, RD_KAFKA_MSG_F_COPY, value, strlen(value), key, strlen(key),
			       NULL);
	free(value);
	/* The commit has the reason why the transaction refuses records. */
	if (err && rd_kafka_last_error() != RD_KAFKA_RESP_ERR__STATE &&
	    rd_kafka_last_error() != RD_KAFKA_RESP_ERR__FATAL)
		return kb_session_fail(session, "cannot write to topic %s of the target: %s",
				       rd_kafka_topic_name(session->positions_topic),
				       rd_kafka_err2str(rd_kafka_last_error()));
	return true;
}

static bool put_writer(struct kb_session *session, const char *key, size_t *bytes)
{
	json_t *json = json_pack("{sssI}", "mirror", session->fwd->mirror->name, "process", own_token());
	bool good = put(session, key, json, bytes);

	json_decref(json);
	return good;
}

static bool put_checkpoint(struct kb_session *session, size_t *bytes)
{
	bool good = put_writer(session, CHECKPOINT, bytes);
	const char *key;
	json_t *json;

	json_object_foreach(session->positions, key, json)
		good = good && put(session, key, json, bytes);
	session->since_checkpoint = 0;
	return good;
}

/** kb_positions_write() - add the positions that have moved to the open transaction, and their size to @bytes */
bool kb_positions_write(struct kb_session *session, size_t *bytes)
{
	bool good = true;
	int32_t i;

	if (session->since_checkpoint > CHECKPOINT_MIN + 2 * json_object_size(session->positions))
		good = put_checkpoint(session, bytes);
	kb_forward_each_topic(topic, session->fwd) {
		for (i = 0; i < topic->count && good; i++) {
			const struct kb_forward_part *part = topic->parts[i];
			json_t *json;

			if (!kb_forward_has_moved(part))
				continue;
			json = kb_forward_position_json(part, &part->sent);
			good = put(session, part->key, json, bytes);
			json_decref(json);
		}
	}
	return good;
}

/* The state of a session while it reads the end of the topic */
struct reading {
	struct kb_session *session;
	rd_kafka_topic_t *topic;
	bool checkpoint;	/* a checkpoint was among the records read */
	bool complete;		/* the session's own record has arrived */
	json_t *writer;		/* the last earlier record that names a process, or NULL */
};

static bool take(struct reading *reading, const rd_kafka_message_t *message)
{
	struct kb_session *session = reading->session;
	char *key = kb_asprintf("%.*s", (int)message->key_len, message->key ? (const char *)message->key : "");
	json_t *json = json_loadb(message->payload, message->len, 0, NULL);
	bool good = true;

	session->since_checkpoint++;
	if (message->offset >= session->position_offset) {
		reading->complete = true;
	} else if (!strcmp(key, CHECKPOINT) || !strcmp(key, SESSION)) {
		json_decref(reading->writer);
		reading->writer = json_incref(json);
		if (!strcmp(key, CHECKPOINT)) {
			reading->checkpoint = true;
			session->since_checkpoint = 0;
		}
	} else if (!message->payload) {
		json_object_del(session->positions, key);
	} else if (json_is_integer(json_object_get(json, "offset"))) {
		json_object_set(session->positions, key, json);
	} else if (strchr(key, '/')) {
		good = kb_session_fail(session, "offset %" PRId64
				       " of the target's topic %s is not a valid position",
				       message->offset, rd_kafka_topic_name(reading->topic));
	}
	json_decref(json);
	free(key);
	return good;
}

static bool read_from(struct reading *reading, int64_t offset)
{
	struct kb_session *session = reading->session;
	int64_t until = kb_mono_ms() + session->timeout_ms;
	rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR__TIMED_OUT;
	rd_kafka_message_t *message;
	bool good = true;

	json_object_clear(session->positions);
	reading->complete = false;
	session->since_checkpoint = 0;
	rd_kafka_consume_start(reading->topic, 0, offset);
	while (good && !reading->complete && kb_mono_ms() < until && !kb_session_ending(session)) {
		pthread_mutex_unlock(&session->fwd->lock);
		message = rd_kafka_consume(reading->topic, 0, WAIT_MS);
		pthread_mutex_lock(&session->fwd->lock);
		if (!message)
			continue;
		if (message->err) {
			err = message->err;
			good = err != RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;
		} else {
			good = take(reading, message);
			until = kb_mono_ms() + session->timeout_ms;
		}
		rd_kafka_message_destroy(message);
	}
	pthread_mutex_unlock(&session->fwd->lock);
	rd_kafka_consume_stop(reading->topic, 0);
	pthread_mutex_lock(&session->fwd->lock);
	return reading->complete || kb_session_fail(session, "cannot read topic %s of the target: %s",
						    rd_kafka_topic_name(reading->topic), rd_kafka_err2str(err));
}

static rd_kafka_t *new_consumer(const struct kb_session *session)
{
	rd_kafka_conf_t *conf = kb_client_conf(session->fwd->mirror, NULL);

	if (!conf)
		return NULL;
	kb_client_set(conf, "isolation.level", "read_committed");
	kb_client_set(conf, "auto.offset.reset", "earliest");
	kb_client_set(conf, "enable.auto.commit", "false");
	kb_client_set(conf, "check.crcs", "true");
	kb_client_set(conf, "fetch.wait.max.ms", "100");
	kb_client_set(conf, "fetch.min.bytes", "1");
	kb_client_set(conf, "max.partition.fetch.bytes", "32768");
	return kb_client_new(RD_KAFKA_CONSUMER, conf);
}

static void check_writer(const struct reading *reading)
{
	const char *other = json_string_value(json_object_get(reading->writer, "mirror"));
	struct kb_forward *fwd = reading->session->fwd;
	json_int_t process = json_integer_value(json_object_get(reading->writer, "process"));
	/* The first session finds the record of this mirror's previous process. */
	bool is_first = !fwd->sessions++;
	char *name;

	if (!is_first && !fwd->shares_id && other && process != own_token()) {
		name = kb_disarm(kb_strdup(other));
		kb_warn("another process (mirror %.64s) forwards with the same id, and the two interrupt each other",
			name);
		fwd->shares_id = true;
		free(name);
	}
}

static bool read_positions(struct kb_session *session)
{
	int64_t window = WINDOW + 4 * (int64_t)json_object_size(session->fwd->hints);
	int64_t end = session->position_offset;
	rd_kafka_t *consumer = new_consumer(session);
	struct reading reading = { .session = session };
	bool good;

	assert(end >= 0);
	if (!consumer)
		return kb_session_fail(session, "cannot use the client's settings");
	reading.topic = rd_kafka_topic_new(consumer, rd_kafka_topic_name(session->positions_topic), NULL);
	good = reading.topic || kb_session_fail(session, "%s", rd_kafka_err2str(rd_kafka_last_error()));
	while (good) {
		good = read_from(&reading, window < end ? end - window : RD_KAFKA_OFFSET_BEGINNING);
		if (reading.checkpoint || window >= end)
			break;
		window *= 4;
	}
	assert(!good || (reading.complete && (reading.checkpoint || window >= end)));
	if (good)
		check_writer(&reading);
	json_decref(reading.writer);
	if (reading.topic)
		rd_kafka_topic_destroy(reading.topic);
	pthread_mutex_unlock(&session->fwd->lock);
	rd_kafka_destroy(consumer);
	pthread_mutex_lock(&session->fwd->lock);
	return good;
}

/* False if the target says that retention removes the records of @topic */
static bool is_compacted(struct kb_session *session, const char *topic)
{
	struct kb_config_list configs;
	bool compacted;

	kb_session_configs(session, topic, &configs);
	compacted = !kb_configs_policy_has(&configs, "delete");
	kb_config_list_free(&configs);
	return compacted;
}

static bool prepare_topic(struct kb_session *session)
{
	struct kb_config list[] = { { "cleanup.policy", "compact" }, { "segment.bytes", "16777216" } };
	const struct kb_config_list configs = { list, ARRAY_SIZE(list) };
	const char *name = rd_kafka_topic_name(session->positions_topic);
	int32_t partitions;
	char *problem;

	if (!kb_session_find_topic(session, session->positions_topic, 1, &configs, &partitions, &problem))
		return false;
	if (problem)
		kb_session_fail(session, "%s", problem);
	else if (!session->fwd->sessions && !is_compacted(session, name))
		kb_session_fail(session,
				"retention would remove the positions: set cleanup.policy=compact for topic %s there",
				name);
	free(problem);
	return !session->failure[0];
}

/** kb_positions_load() - read the committed positions into @session->positions */
bool kb_positions_load(struct kb_session *session)
{
	size_t bytes = 0;

	session->position_offset = -1;
	if (!prepare_topic(session) || !kb_session_begin(session) || !put_writer(session, SESSION, &bytes) ||
	    !kb_session_commit(session))
		return false;
	if (session->position_offset < 0)
		return kb_session_fail(session,
				       "the target has not reported the offset of a record");
	return read_positions(session);
}

/** kb_positions_committed() - the target has committed the partition's new position */
void kb_positions_committed(struct kb_session *session, struct kb_forward_part *part)
{
	part->done = part->sent;
	json_object_set_new(session->positions, part->key, kb_forward_position_json(part, &part->done));
}

/** kb_positions_resume() - resume a partition at the target's position */
void kb_positions_resume(struct kb_session *session, struct kb_forward_part *part)
{
	const json_t *json = json_object_get(session->positions, part->key);
	/* Without a position there, it begins where the log began when the mirror first saw it. */
	int64_t first = part->done.offset;

	if (!json && part->done.last >= 0) {
		kb_warn("the target has no position of %s/%" PRId32
			" under this id, so all records are sent again",
			part->topic->name, part->index);
		first = part->start;
	}
	kb_forward_position_from_json(&part->done, json);
	if (part->done.offset < 0)
		part->done.offset = first;
	kb_forward_rewind(part);
	part->newest.end = 0;
	part->resumed = true;
}

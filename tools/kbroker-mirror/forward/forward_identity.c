// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Is the target's topic the one that got the records? Its id tells. Without an id, or with a new
 * one as after a restore, the forwarder reads back a record that it has sent: the sample. A sample
 * is replaced only after a check, since later records may have gone to a new topic.
 */
#include "kbroker-mirror/forward/forward.h"
#include "kbroker-mirror/notes.h"

/* A sample costs a connection and a batch, so a session reads one only so often for a topic. */
#define SAMPLE_MS	(3600 * 1000)
#define WAIT_MS		500

enum verdict { NO_ANSWER, UNKNOWN, SAME, OTHER };

struct kb_forward_sample kb_forward_sample_of(const rd_kafka_message_t *message)
{
	uint64_t hash = kb_hash(KB_HASH_INIT, message->key ?: "", message->key_len);

	return (struct kb_forward_sample) {
		message->offset + 1, kb_hash(hash, message->payload ?: "", message->len) >> 32,
	};
}

/* Retention or compaction may have removed the sample, or this user may not read it. */
static enum verdict judge(const rd_kafka_message_t *message, struct kb_forward_sample sample)
{
	static atomic_flag said = ATOMIC_FLAG_INIT;
	bool denied = message->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;

	if (denied && !atomic_flag_test_and_set(&said))
		kb_remark("without the Read ACL at the target, the mirror may not notice a recreated topic");
	if (message->err && !denied && message->err != RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET &&
	    message->err != RD_KAFKA_RESP_ERR__PARTITION_EOF)
		return NO_ANSWER;
	if (message->err || message->offset + 1 != sample.end)
		return UNKNOWN;
	return kb_forward_sample_of(message).hash == sample.hash ? SAME : OTHER;
}

/* It runs without the forwarder's lock. */
static enum verdict read_back(const struct kb_session *session, const char *name,
			      int32_t partition, struct kb_forward_sample sample)
{
	rd_kafka_conf_t *conf = kb_client_conf(session->fwd->mirror, NULL);
	int64_t until = kb_mono_ms() + session->timeout_ms / 4;
	rd_kafka_message_t *message = NULL;
	enum verdict verdict = NO_ANSWER;
	rd_kafka_topic_t *topic;
	rd_kafka_t *consumer;

	if (!conf)
		return NO_ANSWER;
	kb_client_set(conf, "isolation.level", "read_uncommitted");
	kb_client_set(conf, "auto.offset.reset", "error");
	kb_client_set(conf, "enable.auto.commit", "false");
	kb_client_set(conf, "enable.partition.eof", "true");
	kb_client_set(conf, "max.partition.fetch.bytes", "1024");
	kb_client_set(conf, "queued.min.messages", "1");
	consumer = kb_client_new(RD_KAFKA_CONSUMER, conf);
	topic = consumer ? rd_kafka_topic_new(consumer, name, NULL) : NULL;
	if (topic && !rd_kafka_consume_start(topic, partition, sample.end - 1)) {
		while (!message && kb_mono_ms() < until && !kb_interrupted())
			message = rd_kafka_consume(topic, partition, WAIT_MS);
		rd_kafka_consume_stop(topic, partition);
	}
	if (message) {
		verdict = judge(message, sample);
		rd_kafka_message_destroy(message);
	}
	if (topic)
		rd_kafka_topic_destroy(topic);
	if (consumer)
		rd_kafka_destroy(consumer);
	return verdict;
}

/** kb_target_identify() - check whether the target's topic is another one; false if it must wait */
bool kb_target_identify(struct kb_session *session, struct kb_forward_topic *topic, int32_t found)
{
	struct kb_forward_position best = { 0 };
	enum verdict verdict = UNKNOWN;
	bool new_id = false;
	int32_t i;

	topic->target_id = kb_session_topic_id(session, topic->handle);
	topic->identified = (topic->target_id && !topic->replaced) ||
			    kb_mono_ms() >= topic->sample_ms;
	if (!topic->identified)
		return true;
	for (i = 0; i < topic->count; i++) {
		const struct kb_forward_position *done = &topic->parts[i]->done;

		if (!topic->parts[i]->resumed || !done->target_end ||
		    (topic->target_id && done->target_id == topic->target_id))
			continue;
		new_id |= topic->target_id && done->target_id;
		/* The busiest partition is the least likely to have lost its sample. */
		if (done->target >= 0 && done->target < found && done->sample.end > best.sample.end)
			best = *done;
	}
	if (best.sample.end) {
		pthread_mutex_unlock(&session->fwd->lock);
		verdict = read_back(session, topic->target, best.target, best.sample);
		pthread_mutex_lock(&session->fwd->lock);
		topic->identified = verdict != NO_ANSWER;
		if (!topic->identified)
			return !new_id;
		topic->sample_ms = kb_mono_ms() + SAMPLE_MS;
	}
	topic->replaced = verdict == OTHER ||
			  (verdict == UNKNOWN && (topic->target_id ? new_id : topic->replaced));
	return true;
}

/** kb_target_remember() - put the id and new samples into the positions; true if a commit is due */
bool kb_target_remember(struct kb_forward_topic *topic)
{
	bool due = false;
	int32_t i;

	for (i = 0; i < topic->count && topic->identified; i++) {
		struct kb_forward_part *part = topic->parts[i];

		if (!part->resumed)
			continue;
		part->sent.target_id = topic->target_id ?: part->sent.target_id;
		if (part->newest.end)
			part->sent.sample = part->newest;
		/* A later sample, and the id of an unused partition, go with the next records. */
		if (!part->done.target_end ||
		    (part->done.sample.end && part->sent.target_id == part->done.target_id))
			part->done = part->sent;
		due |= kb_forward_has_moved(part);
	}
	return due;
}

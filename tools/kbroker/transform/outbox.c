// SPDX-License-Identifier: GPL-2.0-or-later
/* A topic that is written, and its waiting records; see outbox.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include <kbroker/error.h>
#include <kbroker/transaction.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "groups/holding.h"
#include "kernel/objects.h"
#include "lib/lib.h"
#include "transform/options.h"
#include "transform/outbox.h"
#include "transform/stall.h"

/* The records are flushed as soon as all were sent, so a batch can wait until it is full. */
#define LINGER_MS	1000
/* More than a batch with one line needs besides that line */
#define FRAME_BYTES	128

/* ---- opening ---- */

static bool config_has(struct kb_nl *nl, const char *topic, const char *name, const char *word,
		       bool unknown)
{
	char *value = kb_config_value(nl, topic, name);
	bool has = value ? !!strstr(value, word) : unknown;

	free(value);
	return has;
}

/* Outside of the broker's network namespace, the configs are not known. */
static void load_configs(const char *topic, struct kb_topic_rules *rules)
{
	struct kb_nl nl;

	rules->before_ms = INT64_MAX;
	rules->after_ms = INT64_MAX;
	if (kb_nl_connect(&nl))
		return;
	rules->needs_key = config_has(&nl, topic, "cleanup.policy", "compact", rules->needs_key);
	if (config_has(&nl, topic, "message.timestamp.type", "CreateTime", false)) {
		rules->before_ms = kb_config_integer(&nl, topic, "message.timestamp.before.max.ms",
						     INT64_MAX);
		rules->after_ms = kb_config_integer(&nl, topic, "message.timestamp.after.max.ms",
						    INT64_MAX);
	}
	kb_nl_close(&nl);
}

static int load_rules(struct kb_outbox *outbox)
{
	struct kbroker_info info;
	int fd, ret = kb_partition_open(&outbox->dev, -1, O_WRONLY, &fd);

	if (ret != KB_OK)
		return ret;
	ret = kb_device_info(&outbox->dev, fd, &info);
	close(fd);
	if (ret != KB_OK)
		return ret;
	outbox->rules.bytes_max = MIN(info.batch_bytes_max, KBR_BATCH_BYTES_MAX);
	load_configs(outbox->dev.topic, &outbox->rules);
	return KB_OK;
}

static int open_producer(struct kb_outbox *outbox)
{
	struct kbroker_producer_config config = KBROKER_PRODUCER_CONFIG_INIT;
	char *root = kb_device_root();
	int err;

	config.mount = root;
	config.codec = outbox->codec;
	config.linger_ms = LINGER_MS;
	err = kbroker_producer_open(&outbox->producer, outbox->dev.topic, &config);
	free(root);
	return err;
}

int kb_outbox_open(struct kb_outbox *outbox)
{
	int err;

	if (load_rules(outbox))
		return KB_REFUSED;
	if (outbox->lines && outbox->rules.needs_key)
		return kb_fail(ENOKEY, NULL, "topic %s is compacted, but lines have no keys",
			       outbox->dev.topic);
	err = open_producer(outbox);
	return err ? kb_fail_errno(-err, "cannot produce to topic %s", outbox->dev.topic) : KB_OK;
}

void kb_outbox_close(struct kb_outbox *outbox)
{
	kbroker_producer_close(outbox->producer);
	outbox->producer = NULL;
	kb_pile_free(&outbox->held);
}

bool kb_outbox_review(struct kb_outbox *outbox, int refusal)
{
	const struct kb_topic_rules old = outbox->rules, *now = &outbox->rules;

	if (load_rules(outbox))
		return true;
	outbox->rules.needs_key |= refusal == ENOKEY;
	return old.bytes_max != now->bytes_max || old.needs_key != now->needs_key ||
	       old.before_ms != now->before_ms || old.after_ms != now->after_ms;
}

/* ---- adding ---- */

static bool refuse(const struct kb_outbox *outbox, const char *what, const char *config,
		   struct kb_fault *fault)
{
	const char *topic = outbox->dev.topic;

	kb_fault_set(fault, KB_FAULT_TOPIC, "topic %s does not accept %s", topic, what);
	if (config)
		kb_fault_hint(fault, "'kbroker topic alter %s --config %s=N' changes the limit",
			      topic, config);
	return false;
}

static bool check_size(const struct kb_outbox *outbox, const struct kbroker_message *message,
		       struct kb_fault *fault)
{
	struct kbr_record rec = { 0 };
	char what[64];

	if (kbl_message_to_record(message, &rec) &&
	    KBR_BATCH_HEADER_LEN + kbr_record_size(&rec, 0, 0) <= outbox->rules.bytes_max)
		return true;
	snprintf(what, sizeof(what), "a record of %zu bytes",
		 message->key_len + message->value_len + message->headers_len);
	return refuse(outbox, what, "max.message.bytes", fault);
}

/* Returns -1 if @time is too old by this node's clock, 1 if it is too new, and otherwise 0. */
static int judge_time(const struct kb_outbox *outbox, int64_t time)
{
	int64_t age = time < 0 ? 0 : kb_now_ms() - time;

	return age > outbox->rules.before_ms ? -1 : -age > outbox->rules.after_ms;
}

/* This skips ahead by the longest line that certainly fits. */
static bool check_lines(const struct kb_outbox *outbox, const char *text, const char *end,
			struct kb_fault *fault)
{
	size_t fits = MAX(outbox->rules.bytes_max, FRAME_BYTES) - FRAME_BYTES;
	struct kbroker_message line = KBROKER_MESSAGE_INIT;
	const char *newline;

	for (; end - text > (ptrdiff_t)fits; text = newline + 1) {
		newline = memrchr(text, '\n', fits);
		if (newline)
			continue;
		newline = memchr(text, '\n', (size_t)(end - text)) ?: end;
		line.value = text;
		line.value_len = (size_t)(newline - text);
		if (!check_size(outbox, &line, fault))
			return false;
	}
	return true;
}

bool kb_outbox_add(struct kb_outbox *outbox, const struct kbroker_message *message,
		   struct kb_fault *fault)
{
	const char *text = message->value;

	if (outbox->rules.needs_key && !message->key)
		return refuse(outbox, "a record without a key, because it is compacted", NULL,
			      fault);
	if (message->headers_count > KBR_RECORD_HEADERS_MAX)
		return refuse(outbox, "a record with so many headers", NULL, fault);
	if (!(outbox->lines ? check_lines(outbox, text, text + message->value_len, fault) :
			      check_size(outbox, message, fault)))
		return false;
	/* The leader's clock decides. */
	if (judge_time(outbox, message->timestamp))
		outbox->probes = true;
	kb_pile_add(&outbox->held, message);
	return true;
}

/* ---- writing ---- */

/* The number stays the same for a transaction, so that no partition's records are divided. */
static void count_partitions(struct kb_outbox *outbox)
{
	uint32_t partitions = kbroker_producer_partitions(outbox->producer);

	if (outbox->partitions && partitions != outbox->partitions)
		kb_warn("topic %s now has %u partitions, so the output may move to other partitions",
			outbox->dev.topic, partitions);
	outbox->partitions = partitions;
}

static int32_t route(const struct kb_outbox *outbox, const struct kbroker_message *message)
{
	if (outbox->partitioner == KB_SAME_PARTITION || !message->key)
		return (int32_t)((uint32_t)message->partition % outbox->partitions);
	return (int32_t)kbroker_partition_of(outbox->partitioner, message->key, message->key_len,
					     outbox->partitions);
}

/* In a pile, a newline follows the value. */
static int send_lines(struct kbroker_producer *producer, struct kbroker_message *line)
{
	const char *text = line->value, *end = text + line->value_len;
	int err = 0;

	for (; text <= end && !err; text += line->value_len + 1) {
		line->value = text;
		line->value_len = (size_t)((const char *)rawmemchr(text, '\n') - text);
		err = kbroker_producer_send(producer, line, NULL);
		line->timestamp = KBROKER_TIME_SAME;
	}
	return err;
}

static int send_from(const struct kb_outbox *outbox, size_t from)
{
	struct kbroker_message message;
	int err = 0;
	size_t i;

	for (i = from; i < outbox->held.count && !err; i++) {
		message = kb_pile_get(&outbox->held, i);
		message.partition = route(outbox, &message);
		kb_stall_sent(message.partition);
		err = outbox->lines ? send_lines(outbox->producer, &message) :
		      kbroker_producer_send(outbox->producer, &message, NULL);
	}
	return err;
}

int kb_outbox_write(struct kb_outbox *outbox)
{
	int err;

	count_partitions(outbox);
	kb_stall_enter(KB_WAIT_WRITE, outbox->dev.topic);
	err = send_from(outbox, 0);
	kb_pile_cut(&outbox->held, 0);
	return err ?: kbroker_producer_flush(outbox->producer, -1);
}

bool kb_outbox_is_refusal(int err)
{
	return err == -EMSGSIZE || err == -ENOKEY || err == -ETIME || err == -EBADMSG ||
	       err == -EINVAL;
}

/* Sends an empty record with the current time to the partition of each record. */
static int send_blanks(const struct kb_outbox *outbox, size_t from)
{
	struct kbroker_message blank = KBROKER_MESSAGE_INIT, message;
	int err = 0;
	size_t i;

	blank.key = "";
	blank.value = "";
	for (i = from; i < outbox->held.count && !err; i++) {
		message = kb_pile_get(&outbox->held, i);
		blank.partition = route(outbox, &message);
		kb_stall_sent(blank.partition);
		err = kbroker_producer_send(outbox->producer, &blank, NULL);
	}
	return err;
}

/* Calls @send in a transaction that is aborted. Returns 0 or a negative errno. */
static int try_write(const struct kb_outbox *outbox, size_t from,
		     int (*send)(const struct kb_outbox *outbox, size_t from))
{
	struct kb_outbox probe = *outbox;
	int transaction, err;

	probe.producer = NULL;
	kb_stall_enter(KB_WAIT_TRANSACTION, outbox->dev.topic);
	transaction = open_producer(&probe) ?: kbroker_producer_begin(probe.producer, 0);
	err = MIN(transaction, 0);
	if (!err) {
		probe.partitions = kbroker_producer_partitions(probe.producer);
		kb_stall_enter(KB_WAIT_WRITE, outbox->dev.topic);
		err = send(&probe, from) ?: kbroker_producer_flush(probe.producer, -1);
		kb_stall_enter(KB_WAIT_TRANSACTION, outbox->dev.topic);
		kbroker_producer_abort(probe.producer, transaction);
		close(transaction);
	}
	kbroker_producer_close(probe.producer);
	kb_stall_enter(KB_WAIT_NONE, NULL);
	return err;
}

/* Returns the timestamp that is furthest from @now, or @now if the records have none. */
static int64_t find_far_time(const struct kb_outbox *outbox, size_t from, int64_t now)
{
	int64_t far = now, time;

	for (; from < outbox->held.count; from++) {
		time = kb_pile_get(&outbox->held, from).timestamp;
		if (judge_time(outbox, time))
			return time;
		if (time >= 0 && llabs(time - now) > llabs(far - now))
			far = time;
	}
	return far;
}

const char *kb_outbox_cause(int err)
{
	if (err == -ETIME)
		return "a leader refuses the current time, so its clock or this node's is wrong";
	return err == -ECANCELED ? "the transaction was aborted" : kbroker_strerror(err);
}

static bool probe_failed(const struct kb_outbox *outbox, enum kb_fault_kind kind, int err,
			 struct kb_fault *fault)
{
	char *held = err == -ENOSPC ? kb_hold_refusal(outbox->dev.topic) : NULL;
	bool ret = kb_fault_set(fault, kind, "cannot produce to topic %s: %s", outbox->dev.topic,
				held ?: kb_outbox_cause(err));

	free(held);
	return ret;
}

static bool refuse_time(const struct kb_outbox *outbox, size_t from, struct kb_fault *fault)
{
	int64_t now = kb_now_ms(), time = find_far_time(outbox, from, now);
	bool old = time < now;

	if (time == now)
		return probe_failed(outbox, KB_FAULT_HALT, -ETIME, fault);
	refuse(outbox, old ? "such an old timestamp" : "a timestamp so far in the future", NULL,
	       fault);
	fault->time = old ? -1 : 1;
	return kb_fault_hint(fault, "%s, 'kbroker topic alter %s --config %s=N' changes the limit",
			     "if the broker's clock is right", outbox->dev.topic,
			     old ? "message.timestamp.before.max.ms" :
				   "message.timestamp.after.max.ms");
}

bool kb_outbox_probe(const struct kb_outbox *outbox, size_t from, struct kb_fault *fault)
{
	int err = try_write(outbox, from, send_from), other;

	if (!err)
		return true;
	other = kb_outbox_is_refusal(err) ? try_write(outbox, from, send_blanks) : err;
	if (other)
		return probe_failed(outbox, KB_FAULT_HALT, other, fault);
	return err == -ETIME ? refuse_time(outbox, from, fault) :
	       probe_failed(outbox, KB_FAULT_TOPIC, err, fault);
}

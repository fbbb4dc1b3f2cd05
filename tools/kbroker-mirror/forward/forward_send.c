// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The link of a forwarder: one session after the other, and in each one transaction after the other.
 *
 * A transaction grows while the link commits it quickly, and begins small in each session, so it fits its
 * time-out on any link. Its size also bounds the memory.
 *
 * The target refuses whole batches. To find the record that it means, the partition then gets transactions of
 * its own, with half as many records after each refusal. A refusal of one record stops the partition.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "kbroker-mirror/forward/forward.h"
#include "kernel/device.h"

#define TXN_BYTES_MIN	(4 * 1024)
#define TXN_BYTES_FIRST	(32 * 1024)
#define TXN_BYTES_MAX	(8 * 1024 * 1024)
#define TXN_RECORDS_MAX	20000
/* A transaction aims at this part of its time-out. Half of that must hold its round trips, or it never grows. */
#define TXN_TIME_PART	4
/* The shortest time between the beginnings of transactions that are not full */
#define TXN_GAP_MS	50

/* Bytes on the link beside keys, values and headers, about: of a record, a partition's batch, and a transaction */
#define RECORD_COST	12
#define BATCH_COST	200
#define TXN_COST	1500

#define BATCH_BYTES_MAX	1000000
#define BATCH_BYTES_MIN	1024

#define IDLE_MS		250
#define PING_MS		60000
/* A partition gets its first mark so long after its first records; see forward_target.c. */
#define MARK_MS		2000
/* Pauses double from the first value to the second: between sessions, and before a refused record is sent again */
#define SESSION_MIN_MS	250
#define SESSION_MAX_MS	15000
#define REFUSED_MIN_MS	5000
#define REFUSED_MAX_MS	(3600 * 1000)

/**
 * struct link - the state of the link's thread
 * @fwd: the forwarder
 * @session: the current session
 * @batch_bytes: limit of a batch; it shrinks if the target refuses batches, but none of their records
 * @too_large: the last refusal was for the size
 * @failures: sessions in a row that have ended before they worked
 * @allowed_ms: when the next transaction may begin
 * @look_ms: when a new connection may next cause a look at all topics
 * @txn_bytes: size of a full transaction
 * @turn: number of the partition that the next transaction begins with, among all
 * @alone: the only partition of the transaction, or NULL
 * @open: the transaction has begun
 * @full: it has all the records that it may take
 * @records: its records
 * @bytes: their keys, values and headers
 * @cost: its bytes on the link, before compression
 */
struct link {
	struct kb_forward *fwd;
	struct kb_session session;
	int batch_bytes;
	bool too_large;
	unsigned int failures;
	int64_t allowed_ms;
	int64_t look_ms;
	size_t txn_bytes;
	size_t turn;
	struct kb_forward_part *alone;
	bool open;
	bool full;
	int64_t records;
	size_t bytes;
	size_t cost;
};

static int64_t clamp(int64_t value, int64_t min, int64_t max)
{
	return value < min ? min : value > max ? max : value;
}

/* Waits for new records, too, if @for_records. */
static void wait_until(struct link *link, int64_t until_ms, bool for_records)
{
	struct epoll_event events[64];
	int64_t left;
	int count;

	do {
		left = clamp(until_ms - kb_mono_ms(), 0, IDLE_MS);
		pthread_mutex_unlock(&link->fwd->lock);
		count = for_records ? epoll_wait(link->fwd->epoll, events, ARRAY_SIZE(events), (int)left) :
				      kb_poll(NULL, 0, (int)left);
		pthread_mutex_lock(&link->fwd->lock);
		if (!link->session.producer)
			kb_forward_drop_topics(link->fwd, false);
	} while (count <= 0 && kb_mono_ms() < until_ms && !link->fwd->ending && !kb_interrupted());
	while (count-- > 0)
		((struct kb_forward_part *)events[count].data.ptr)->ready = true;
}

/* ---- filling a transaction ---- */

static rd_kafka_headers_t *copy_headers(const struct kbroker_message *record)
{
	rd_kafka_headers_t *headers = record->headers_count ? rd_kafka_headers_new(record->headers_count) : NULL;
	struct kbroker_message_header header;
	size_t at = 0;

	while (headers && kbroker_header_next(record, &at, &header) == 1)
		rd_kafka_header_add(headers, header.key, (ssize_t)header.key_len, header.value,
				    (ssize_t)header.value_len);
	return headers;
}

static const char *remedy(rd_kafka_resp_err_t err)
{
	switch (err) {
	case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
		return "it is too large; raise max.message.bytes of the topic there";
	case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
		return "it is too large; raise segment.bytes of the topic there";
	case RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP:
		return "its timestamp is out of range; raise message.timestamp.before.max.ms or .after.max.ms there";
	case RD_KAFKA_RESP_ERR_INVALID_RECORD:
	case RD_KAFKA_RESP_ERR_INVALID_MSG:
		return "it is not valid for the topic there; a compacted topic needs keys";
	case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
		return "this user may not write to the topic there; add an ACL";
	case RD_KAFKA_RESP_ERR_POLICY_VIOLATION:
	case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION:
		return "the target's topic does not accept these records; "
		       "if it is a mirror, promote it first";
	default:
		return rd_kafka_err2str(err);
	}
}

static void stop_refused(struct kb_forward_part *part, int64_t offset, const char *why)
{
	part->pause_ms = clamp(2 * part->pause_ms, REFUSED_MIN_MS, REFUSED_MAX_MS);
	kb_forward_stop(part, part->pause_ms, "the target refuses the record at offset %" PRId64 ": %s", offset, why);
}

static bool begin(struct link *link)
{
	link->open = link->open || kb_session_begin(&link->session);
	return link->open;
}

static bool take(void *arg, struct kb_forward_part *part, const struct kbroker_message *record)
{
	size_t bytes = record->key_len + record->value_len + record->headers_len;
	size_t cost = bytes + RECORD_COST + (part->records ? 0 : BATCH_COST);
	struct link *link = arg;
	rd_kafka_headers_t *headers;
	rd_kafka_resp_err_t err;

	if (kb_target_would_remove(part, record) || kb_target_would_restamp(part, record))
		return false;
	link->full = link->records >= (link->alone ? part->suspect_max : TXN_RECORDS_MAX) ||
		     (link->records && link->cost + cost > link->txn_bytes) || !begin(link);
	if (link->full)
		return false;
	headers = copy_headers(record);
	err = rd_kafka_producev(link->session.producer, RD_KAFKA_V_RKT(part->topic->handle),
				RD_KAFKA_V_PARTITION(part->sent.target), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
				RD_KAFKA_V_KEY(record->key, record->key_len),
				RD_KAFKA_V_VALUE((void *)record->value, record->value_len), RD_KAFKA_V_HEADERS(headers),
				RD_KAFKA_V_TIMESTAMP(record->timestamp), RD_KAFKA_V_OPAQUE(part), RD_KAFKA_V_END);
	if (err) {
		if (headers)
			rd_kafka_headers_destroy(headers);
		/* The commit has the reason why the transaction refuses records. */
		if (err == RD_KAFKA_RESP_ERR__STATE || err == RD_KAFKA_RESP_ERR__FATAL)
			link->full = true;
		else if (err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE)
			stop_refused(part, record->offset,
				     "it is larger than message.max.bytes of the client's settings");
		else
			link->full = !kb_session_fail(&link->session, "cannot write to topic %s of the target: %s",
						      part->topic->target, rd_kafka_err2str(err));
		return false;
	}
	if (!part->records++) {
		part->first_ms = record->timestamp;
		part->delivered.end = 0;
	}
	/* The target tells the offsets only after the position has been sent. */
	if (part->target_end + part->records > part->sent.target_end)
		part->sent.target_end = part->target_end + part->records;
	link->records++;
	link->bytes += bytes;
	link->cost += cost;
	return true;
}

static bool can_send(const struct kb_forward_part *part, int64_t now)
{
	return part->ready && part->resumed && part->fd >= 0 && part->sent.target >= 0 && part->topic->handle &&
	       !part->topic->stopped && (!part->stopped || now >= part->retry_ms);
}

/* Returns the partitions that may have something to send; free() the list. */
static struct kb_forward_part **candidates(const struct kb_forward *fwd, size_t *count)
{
	struct kb_forward_part **list;
	int64_t now = kb_mono_ms();
	size_t all = 0;
	int32_t i;

	kb_forward_each_topic(topic, fwd)
		all += (size_t)topic->count;
	list = kb_alloc(all * sizeof(*list));
	*count = 0;
	kb_forward_each_topic(topic, fwd)
		for (i = 0; i < topic->count; i++)
			if (can_send(topic->parts[i], now))
				list[(*count)++] = topic->parts[i];
	return list;
}

/* The partitions take turns, read by read, and also in being the first. */
static void fill(struct link *link)
{
	struct kb_forward_part **list, **slot, *part;
	size_t count, i, first = link->turn++;
	bool more = true;

	link->open = false;
	link->full = false;
	link->alone = NULL;
	link->records = 0;
	link->bytes = 0;
	link->cost = 0;
	list = candidates(link->fwd, &count);
	while (more && !link->full) {
		more = false;
		for (i = 0; i < count && !link->full; i++) {
			slot = &list[(first + i) % count];
			part = *slot;
			if (!part || (link->alone ? part != link->alone : part->suspect_max && link->records))
				continue;
			if (part->suspect_max)
				link->alone = part;
			if (kb_forward_read(link->fwd, part, take, link))
				more = true;
			else
				*slot = NULL;
			if (!link->records)
				link->alone = NULL;
			if (kb_forward_has_moved(part))
				link->full |= !begin(link);
		}
	}
	free(list);
}

/* ---- its end ---- */

/* Return: false if the batches must get smaller, which takes a new session. */
static bool clear_suspicion(struct link *link, struct kb_forward_part *part)
{
	bool was_batch = link->too_large && !part->stopped && part->done.offset >= part->suspect_end;

	if (part->stopped || part->done.offset >= part->suspect_end)
		part->suspect_max = 0;
	if (!was_batch || link->batch_bytes <= BATCH_BYTES_MIN)
		return true;
	link->batch_bytes /= 4;
	return false;
}

static bool committed(struct link *link)
{
	struct kb_forward *fwd = link->fwd;
	bool go_on = true;
	int32_t i;

	kb_forward_each_topic(topic, fwd) {
		for (i = 0; i < topic->count; i++) {
			struct kb_forward_part *part = topic->parts[i];

			if (!kb_forward_has_moved(part))
				continue;
			if (!part->done.target_end)
				topic->retry_ms = clamp(topic->retry_ms, 0, kb_mono_ms() + MARK_MS);
			kb_positions_committed(&link->session, part);
			if (part->records)
				part->newest = part->delivered;
			part->records = 0;
			/* kb_target_prepare() stops its topic. */
			if (part->shrunk)
				topic->retry_ms = 0;
			if (part->suspect_max)
				go_on &= clear_suspicion(link, part);
			/* One that has stopped within this transaction stays so. */
			if (kb_mono_ms() >= part->retry_ms)
				kb_forward_unstop(part);
		}
	}
	fwd->records += link->records;
	fwd->bytes += (int64_t)link->bytes;
	return go_on;
}

static bool refused(struct link *link)
{
	struct kb_session *session = &link->session;
	struct kb_forward_part *part = session->refused;
	int32_t i;

	link->too_large = session->refusal == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
			  session->refusal == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
	if (link->records == 1)
		stop_refused(part, part->sent.last, remedy(session->refusal));
	/* The batch may have had records of several partitions. */
	for (i = 0; i < part->topic->count; i++) {
		struct kb_forward_part *other = part->topic->parts[i];

		if (!other->records || other->sent.target != part->sent.target)
			continue;
		other->suspect_end = other->sent.offset;
		other->suspect_max = (other->records + 1) / 2;
	}
	/* The target does answer. */
	link->failures = 0;
	if (!kb_session_abort(session))
		return false;
	kb_forward_each_topic(topic, link->fwd)
		for (i = 0; i < topic->count; i++)
			if (kb_forward_has_moved(topic->parts[i]))
				kb_forward_rewind(topic->parts[i]);
	return true;
}

static size_t txn_bytes_max(const struct link *link)
{
	int64_t rate = link->fwd->mirror->rate;

	return (size_t)(rate ? clamp(rate / 2, TXN_BYTES_MIN, TXN_BYTES_MAX) : TXN_BYTES_MAX);
}

static void pace(struct link *link, int64_t began_ms)
{
	int64_t rate = link->fwd->mirror->rate, took = kb_mono_ms() - began_ms;
	int64_t aim = link->session.timeout_ms / TXN_TIME_PART, bytes = (int64_t)link->txn_bytes;

	if (took > aim)
		bytes /= 2;
	else if (link->full && took < aim / 2)
		bytes *= took < aim / 8 ? 4 : 2;
	link->txn_bytes = (size_t)clamp(bytes, TXN_BYTES_MIN, (int64_t)txn_bytes_max(link));
	link->allowed_ms = began_ms + (link->full ? 0 : TXN_GAP_MS);
	if (rate)
		link->allowed_ms += (int64_t)(link->cost + TXN_COST) * 1000 / rate;
}

static bool transact(struct link *link, int64_t began_ms)
{
	struct kb_session *session = &link->session;
	bool done = !session->failure[0] && kb_positions_write(session, &link->cost) && kb_session_commit(session);

	pace(link, began_ms);
	if (done)
		return committed(link);
	return session->refused && refused(link);
}

/* ---- sessions ---- */

static bool is_current(const struct link *link)
{
	const char *id = link->session.id;

	/* Another directory of the local broker is another source. */
	return link->fwd->mirror->id || !strcmp(id + strlen(KB_FORWARD_ID_PREFIX), link->fwd->cluster_id);
}

static bool prepare(struct link *link)
{
	int64_t began_ms = kb_mono_ms();
	/* A broker that keeps dropping its connections must leave most of the time to the records. */
	bool reconnected = began_ms >= link->look_ms && atomic_exchange(&link->session.reconnected, false);

	kb_forward_drop_topics(link->fwd, false);
	kb_forward_each_topic(topic, link->fwd) {
		/* The target may have been put back from a snapshot meanwhile. */
		if (reconnected)
			topic->retry_ms = 0;
		if (!topic->gone && !kb_target_prepare(&link->session, topic))
			return false;
	}
	if (reconnected)
		link->look_ms = kb_mono_ms() + 9 * (kb_mono_ms() - began_ms);
	return is_current(link);
}

static void run_session(struct link *link)
{
	struct kb_session *session = &link->session;
	int64_t began_ms, heard_ms = kb_mono_ms();

	link->txn_bytes = (size_t)clamp(TXN_BYTES_FIRST >> clamp(link->failures, 0, 3), 0,
					(int64_t)txn_bytes_max(link));
	while (!kb_session_ending(session) && prepare(link)) {
		began_ms = kb_mono_ms();
		fill(link);
		if (link->open) {
			if (!transact(link, began_ms))
				return;
			heard_ms = kb_mono_ms();
		} else {
			rd_kafka_poll(session->producer, 0);
			if (session->failure[0])
				return;
			if (session->trouble[0] || began_ms - heard_ms >= PING_MS) {
				if (!kb_session_ping(session))
					return;
				heard_ms = kb_mono_ms();
			}
		}
		link->failures = 0;
		kb_forward_set_state(link->fwd, KB_MIRROR_UP, NULL);
		wait_until(link, link->allowed_ms, false);
		/* A partition that is busy must not hide the events of the others. */
		wait_until(link, kb_mono_ms() + (link->open ? 0 : IDLE_MS), true);
	}
}

int kb_forward_link(struct kb_forward *fwd)
{
	struct link link = { .fwd = fwd, .batch_bytes = BATCH_BYTES_MAX };
	struct kb_session *session = &link.session;
	int64_t pause_ms;
	int ret = KB_OK;

	while (!ret && !fwd->ending && !kb_interrupted()) {
		pause_ms = SESSION_MIN_MS;
		if (fwd->running) {
			ret = kb_session_open(session, fwd, link.batch_bytes);
			if (!ret && kb_session_connect(session) && kb_positions_load(session))
				run_session(&link);
			/* One failure is no news: the target may have forgotten the producer of an idle link. */
			if (session->failure[0] && !kb_session_ending(session) &&
			    (link.failures++ || fwd->state != KB_MIRROR_UP))
				kb_forward_set_state(fwd, KB_MIRROR_DOWN, session->failure);
			kb_session_close(session);
			session->producer = NULL;
			pause_ms = clamp(pause_ms << clamp(link.failures, 0, 8), 0, SESSION_MAX_MS);
		}
		wait_until(&link, kb_mono_ms() + pause_ms, false);
		wait_until(&link, link.allowed_ms, false);
	}
	return ret;
}

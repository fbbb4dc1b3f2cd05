// SPDX-License-Identifier: GPL-2.0-or-later
/* The connections and the timing of a keyed load; see keyed.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>

#include "bench/keyed.h"
#include "bench/spread.h"

/* At a fixed rate, a producer sends once in this time, like one with linger.ms=1. */
#define TICK_NS		KB_NS_PER_MS
#define LOOK_NS		(200 * KB_NS_PER_MS)
/* Records that were due in the measured time are still sent for so long after it. */
#define GRACE_NS	KB_NS
#define PATIENCE_S	60
#define UNREAD_BYTES	(50 << 20)
#define REPLY_MAX	(64u << 20)

/** struct request - a Produce with this many @records that @began at that time */
struct request {
	int64_t began;
	uint32_t records;
};

/**
 * struct connection - a producer's or the consumer's connection to a leader
 * @spread: the leader's partitions
 * @consumes: it is the consumer's
 * @fd: its socket
 * @tls: its TLS session, or NULL
 * @out: the latest request
 * @out_at: bytes of it that the socket has taken
 * @in: replies that are not complete
 * @in_len: bytes of them
 * @in_size: room for them
 * @asked: requests that have begun
 * @answered: requests that are complete
 * @requests: a ring of those in flight
 * @sent: records in all requests
 * @acked: records in the complete ones
 * @first_due: at a fixed rate, when its first record is due
 * @interval: the ns between its records
 * @seed: with --jitter, it determines where in its interval each record is due; else 0
 * @next: it begins no request before this time
 */
struct connection {
	struct kb_spread *spread;
	bool consumes;
	int fd;
	struct kb_stream_tls *tls;
	struct kbr_wire_writer out;
	size_t out_at;
	uint8_t *in;
	size_t in_len;
	size_t in_size;
	uint64_t asked;
	uint64_t answered;
	struct request *requests;
	uint64_t sent;
	uint64_t acked;
	int64_t first_due;
	double interval;
	uint64_t seed;
	int64_t next;
};

/**
 * struct keyed - a run
 * @target: the cluster
 * @load: the load
 * @run: the result
 * @spreads: one for each leader
 * @leaders: how many
 * @connections: first those of the producers, then those of the consumer
 * @fds: their sockets
 * @producers: connections of producers
 * @count: all connections
 * @phase: how far the run is
 * @from: when the measured time begins, or has begun
 * @to: when it has ended; INT64_MAX until then
 * @budget: the records that --max-bytes allows for the measured time
 * @before: records that were done before that time; until then, the most that may be
 * @sent: records that were sent
 * @acked: records that were acknowledged
 * @read: records that the consumer has read
 * @moved: when a record was last acknowledged or read, or none had to be
 */
struct keyed {
	struct kb_target *target;
	const struct kb_load *load;
	struct kb_run *run;
	struct kb_spread *spreads;
	size_t leaders;
	struct connection *connections;
	struct pollfd *fds;
	size_t producers;
	size_t count;
	enum { LEAD_IN, MEASURING, DRAINING } phase;
	int64_t from;
	int64_t to;
	uint64_t budget;
	uint64_t before;
	uint64_t sent;
	uint64_t acked;
	uint64_t read;
	int64_t moved;
};

static uint64_t done(const struct keyed *k)
{
	return k->load->tail ? MIN(k->read, k->acked) : k->acked;
}

/* The records that may still be sent */
static uint64_t allowed(const struct keyed *k)
{
	return k->before + k->budget - MIN(k->sent, k->before + k->budget);
}

/* A hash of @number between 0 and 1, so that a record's due time need not be stored */
static double scatter(uint64_t number)
{
	int i;

	for (i = 0; i < 3; i++)
		number = (number ^ number >> 32) * 0x9e3779b97f4a7c15;
	return (double)(number >> 32) / 0x1p32;
}

static int64_t due_of(const struct connection *c, uint64_t record)
{
	double place = (double)record + (c->seed ? scatter(c->seed + record) : 0);

	return c->first_due + (int64_t)(place * c->interval);
}

/* A record has a latency if it was @due in the measured time. */
static void time_record(struct keyed *k, int64_t due, int64_t now)
{
	if (due >= k->from && due < k->to)
		kb_histogram_count(&k->run->latency, (uint64_t)(now - due), 1);
}

static int take_reply(struct keyed *k, struct connection *c, struct kbr_wire_reader *r)
{
	uint64_t read = k->read, i;
	int64_t now = kb_mono_ns();
	struct request *request;

	if (c->answered == c->asked)
		return kb_leaders_malformed(k->target);
	request = &c->requests[c->answered++ % (uint64_t)k->load->in_flight];
	if (c->consumes) {
		k->run->fetches += k->phase == MEASURING;
		if (kb_spread_fetched(c->spread, r, &k->read))
			return KB_REFUSED;
		if (k->read > read)
			k->moved = now;
		return KB_OK;
	}
	k->run->requests += k->phase == MEASURING;
	if (k->load->rate) {
		for (i = 0; i < request->records; i++)
			time_record(k, due_of(c, c->acked + i), now);
	} else {
		kb_histogram_count(&k->run->latency, (uint64_t)(now - request->began), 1);
	}
	c->acked += request->records;
	k->acked += request->records;
	k->moved = now;
	return kb_spread_produced(c->spread, r);
}

/* Call this after a send or receive that has returned @ret, and moved no byte. */
static int check_socket(const struct keyed *k, ssize_t ret)
{
	if (ret && errno == EAGAIN)
		return KB_OK;
	return kb_fail(0, NULL, "%s: a connection has ended: %s", k->target->name,
		       ret ? strerror(errno) : "the broker has closed it");
}

static int receive_some(struct keyed *k, struct connection *c)
{
	struct kbr_wire_reader r;
	size_t at, len;
	ssize_t got;

	do {
		if (c->in_len == REPLY_MAX)
			return kb_leaders_malformed(k->target);
		if (c->in_len == c->in_size) {
			c->in_size = c->in_size * 4 ?: 65536;
			c->in = kb_realloc(c->in, c->in_size);
		}
		got = kb_stream_receive(c->fd, c->tls, c->in + c->in_len, c->in_size - c->in_len);
		if (got <= 0)
			return check_socket(k, got);
		c->in_len += (size_t)got;
		for (at = 0; (len = kb_kafka_frame(c->in + at, c->in_len - at, &r)); at += len)
			if (take_reply(k, c, &r))
				return KB_REFUSED;
		c->in_len -= at;
		if (at)
			memmove(c->in, c->in + at, c->in_len);
	} while (c->in_len || kb_stream_pending(c->tls));
	return KB_OK;
}

static int send_some(struct keyed *k, struct connection *c)
{
	ssize_t sent;

	for (; c->out_at < c->out.len; c->out_at += (size_t)sent) {
		sent = kb_stream_send(c->fd, c->tls, c->out.buf + c->out_at,
				      c->out.len - c->out_at);
		if (sent <= 0)
			return check_socket(k, sent);
	}
	return KB_OK;
}

/*
 * At full speed, the producers wait for a consumer that lags. Unread records have cost time, but do
 * not count, so they must stay a small part of a short run, too.
 */
static bool consumer_lags(const struct keyed *k)
{
	uint64_t in_flight = k->producers * (uint64_t)k->load->in_flight * k->load->batch_records;
	uint64_t unread = k->acked - done(k);

	return unread > MAX(in_flight, k->acked / 10) ||
	       unread > kb_load_records_in(k->load, UNREAD_BYTES);
}

/* When @c may begin its next request; INT64_MAX if it waits for the broker, or is done. */
static int64_t ready_at(const struct keyed *k, const struct connection *c, int64_t now)
{
	const struct kb_load *load = k->load;

	if (c->out_at < c->out.len)
		return INT64_MAX;
	if (c->consumes)
		return c->asked == c->answered ? now : INT64_MAX;
	if (c->asked - c->answered == (uint64_t)load->in_flight || !allowed(k))
		return INT64_MAX;
	if (load->rate)
		return due_of(c, c->sent) < k->to && now - GRACE_NS < k->to ? c->next : INT64_MAX;
	return k->phase == DRAINING || consumer_lags(k) ? INT64_MAX : now;
}

static void begin_request(struct keyed *k, struct connection *c, int64_t now)
{
	struct request *request = &c->requests[c->asked++ % (uint64_t)k->load->in_flight];
	uint32_t most = (uint32_t)MIN(k->load->batch_records, allowed(k)), count = most;

	c->out_at = 0;
	if (c->consumes) {
		kb_spread_fetch(c->spread, &c->out);
		return;
	}
	if (k->load->rate) {
		for (count = 1; count < most && due_of(c, c->sent + count) <= now; count++)
			;
		c->next = due_of(c, c->sent + count);
		/* Producers that wait for the same tick share a wake-up. */
		if (c->next > now && !k->load->jitter)
			c->next = roundup(c->next, TICK_NS);
	}
	kb_spread_produce(c->spread, &c->out, count);
	*request = (struct request){ now, count };
	c->sent += count;
	k->sent += count;
}

/* Begin or end the measured time if that is due. Returns when to look again. */
static int64_t advance(struct keyed *k, int64_t now)
{
	int64_t end;

	if (k->phase == LEAD_IN) {
		if (now < k->from && done(k) < k->before)
			return k->from;
		k->phase = MEASURING;
		k->before = done(k);
		k->from = MIN(k->from, now);
		kb_load_mark(k->load, "begin");
		kb_run_begin(k->run);
	}
	end = k->from + k->load->duration_ms * KB_NS_PER_MS;
	/* However short a run is, it has a record. */
	if (k->phase == MEASURING && done(k) - k->before >= (now < end ? k->budget : 1)) {
		kb_run_end(k->run);
		kb_load_mark(k->load, "end");
		k->phase = DRAINING;
		k->to = now;
		k->run->records = done(k) - k->before;
	}
	return now < end ? end : INT64_MAX;
}

/* Serve the sockets, for which this waits until @wake at the latest. */
static int serve(struct keyed *k, int64_t wake)
{
	int64_t ns = wake - kb_mono_ns();
	struct timespec timeout = { 0, MIN(MAX(ns, 0), LOOK_NS) };
	size_t i;

	if (ppoll(k->fds, k->count, &timeout, NULL) < 0)
		return errno == EINTR ? KB_OK : kb_fail_errno(errno, "cannot wait for the broker");
	for (i = 0; i < k->count; i++)
		if ((k->fds[i].revents & ~POLLOUT && receive_some(k, &k->connections[i])) ||
		    (k->fds[i].revents & POLLOUT && send_some(k, &k->connections[i])))
			return KB_REFUSED;
	return KB_OK;
}

static int drive(struct keyed *k)
{
	size_t i;

	while (!kb_interrupted()) {
		int64_t now = kb_mono_ns(), look = advance(k, now), next = INT64_MAX;

		if (done(k) == k->sent)
			k->moved = now;
		if (now - k->moved > (int64_t)PATIENCE_S * KB_NS)
			return kb_fail(ETIMEDOUT, NULL, "%s: no record has been %s for %d seconds",
				       k->target->name,
				       k->acked < k->sent ? "acknowledged" : "read", PATIENCE_S);
		for (i = 0; i < k->count; i++) {
			struct connection *c = &k->connections[i];

			if (ready_at(k, c, now) <= now) {
				begin_request(k, c, now);
				if (send_some(k, c))
					return KB_REFUSED;
			}
			next = MIN(next, ready_at(k, c, now));
			k->fds[i].events = c->out_at < c->out.len ? POLLIN | POLLOUT : POLLIN;
		}
		if (k->phase == DRAINING && next == INT64_MAX && done(k) == k->sent)
			return KB_OK;
		if (serve(k, MIN(look, next)))
			break;
	}
	return KB_REFUSED;
}

/* A leader gets the share of the rate that it has of the partitions. */
static void schedule(struct keyed *k)
{
	const struct kb_load *load = k->load;
	int64_t now = kb_mono_ns();
	size_t i;

	k->from = now + load->lead_in_ms * KB_NS_PER_MS;
	k->to = INT64_MAX;
	k->budget = kb_load_records_in(load, load->max_bytes);
	k->before = k->budget / KB_LEAD_IN_PARTS;
	for (i = 0; i < k->producers && load->rate; i++) {
		struct connection *c = &k->connections[i];

		c->interval = (double)(load->clients * load->partitions) * KB_NS /
			      (double)(load->rate * c->spread->count);
		c->first_due = now + (int64_t)(c->interval * (double)i / (double)k->producers);
		c->seed = load->jitter ? (uint64_t)(i + 1) << 40 : 0;
		c->next = due_of(c, 0);
	}
}

static int connect_all(struct keyed *k)
{
	const struct kb_leaders *leaders = k->target->data;
	const struct kb_leader *leader;
	size_t i, all;

	for (leader = leaders->of; leader < leaders->of + k->load->partitions; leader++) {
		for (i = 0; i < k->leaders && k->spreads[i].leader.id != leader->id; i++)
			;
		if (i < k->leaders)
			continue;
		k->spreads = kb_realloc(k->spreads, ++k->leaders * sizeof(*k->spreads));
		kb_spread_init(&k->spreads[i], k->target, k->load, leader);
	}
	k->producers = k->leaders * (size_t)k->load->clients;
	all = k->producers + k->leaders * k->load->tail;
	k->connections = kb_alloc(all * sizeof(*k->connections));
	k->fds = kb_alloc(all * sizeof(*k->fds));
	for (i = 0; i < all; i++) {
		struct connection *c = &k->connections[k->count++];

		c->spread = &k->spreads[i % k->leaders];
		c->consumes = i >= k->producers;
		c->requests = kb_alloc((size_t)k->load->in_flight * sizeof(*c->requests));
		if (kb_kafka_open(&c->spread->leader.address, &c->fd, &c->tls))
			return KB_REFUSED;
		fcntl(c->fd, F_SETFL, O_NONBLOCK);
		k->fds[i].fd = c->fd;
	}
	return KB_OK;
}

static uint64_t sum_of_ends(const struct keyed *k)
{
	const struct kb_leaders *leaders = k->target->data;
	uint64_t sum = 0;
	int64_t i;

	for (i = 0; i < k->load->partitions; i++)
		sum += (uint64_t)leaders->of[i].end;
	return sum;
}

static int check_stored(struct keyed *k)
{
	uint64_t before = sum_of_ends(k);
	int64_t stored;

	if (kb_leaders_wait(k->target, k->load))
		return KB_REFUSED;
	stored = (int64_t)(sum_of_ends(k) - before);
	if (stored == (int64_t)k->acked)
		return KB_OK;
	return kb_fail(0, stored > (int64_t)k->acked ? "use a topic without other producers" : NULL,
		       "%s: topic %s got %" PRId64 " records, but %" PRIu64 " were acknowledged",
		       k->target->name, k->load->topic, stored, k->acked);
}

int kb_keyed_run(struct kb_target *target, const struct kb_load *load, struct kb_run *run)
{
	struct keyed k = { target, load, memset(run, 0, sizeof(*run)) };
	int ret = connect_all(&k);
	struct connection *c;

	if (ret == KB_OK) {
		/* A record that is sent late counts as slow. */
		prctl(PR_SET_TIMERSLACK, 1);
		schedule(&k);
		ret = drive(&k);
	}
	run->produced = k.acked;
	/* A broker that catches up after the lead-in is not faster than the rate. */
	if (load->rate)
		run->ns = MAX(run->ns,
			      (int64_t)((double)run->records * KB_NS / (double)load->rate));
	for (c = k.connections; c < k.connections + k.count; c++) {
		if (ret == KB_OK && load->rate && !c->consumes)
			kb_run_count_unsent(run, MAX(due_of(c, c->sent), k.from), k.to,
					    c->interval);
		kb_stream_close(c->fd, c->tls);
		kbr_wire_writer_free(&c->out);
		free(c->requests);
		free(c->in);
	}
	while (k.leaders--) {
		ret = ret ?: kb_spread_leave(&k.spreads[k.leaders]);
		kb_spread_free(&k.spreads[k.leaders]);
	}
	free(k.spreads);
	free(k.connections);
	free(k.fds);
	return ret ?: check_stored(&k);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Workers with a connection each, all in one thread: Kafka's share consumers, and pull consumers of NATS.
 * A worker sends its acknowledgements together with its request for the next jobs, as Kafka's clients do,
 * and waits for the answers to both.
 */
#include <err.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "bench/kafka_client.h"
#include "clients/listener.h"
#include "codec/kafka_error.h"
#include "jobs.h"
#include "nats.h"

#define BUFFER_BYTES	(1 << 20)
#define AGAIN_US	20000
#define FETCH_WAIT_MS	500
#define RESOURCE_TOPIC	2
#define RESOURCE_GROUP	32
#define ACCEPT		1
/* The most messages that NATS allows in an atomic batch */
#define NATS_BATCH	1000

/**
 * struct worker - a connection
 * @fd: its socket
 * @name: its member id, or the subject of its replies
 * @epoch: of its next request in the share session
 * @held: jobs that its next request accepts
 * @accepting: jobs that its last request accepts
 * @confirmed: NATS has answered the last acknowledgment of these
 * @acks: the encoded acknowledgements of @held
 * @in: bytes that have arrived
 * @len: how many
 */
struct worker {
	int fd;
	char name[24];
	int32_t epoch;
	int64_t held;
	int64_t accepting;
	bool confirmed;
	struct kbr_wire_writer acks;
	uint8_t in[BUFFER_BYTES];
	size_t len;
};

/**
 * struct protocol - how workers talk to a server
 * @join: connect, and become a worker
 * @ask: accept the jobs that are held, and ask for more
 * @take: look at the bytes that have arrived; true if the answer is complete
 */
struct protocol {
	void (*join)(struct jobs_run *run, struct worker *w);
	void (*ask)(struct jobs_run *run, struct worker *w);
	bool (*take)(struct jobs_run *run, struct worker *w);
};

static void send_all(const struct worker *w, const struct kbr_wire_writer *out)
{
	must(!out->err && write(w->fd, out->buf, out->len) == (ssize_t)out->len, "send");
}

static void ask(struct jobs_run *run, const struct protocol *protocol, struct worker *w)
{
	protocol->ask(run, w);
	w->accepting = w->held;
	w->held = 0;
	w->acks.len = 0;
}

static bool receive(struct jobs_run *run, const struct protocol *protocol, struct worker *w)
{
	ssize_t n = read(w->fd, w->in + w->len, sizeof(w->in) - w->len);

	must(n > 0, "receive");
	w->len += n;
	return protocol->take(run, w);
}

static void get_first_jobs(struct jobs_run *run, const struct protocol *protocol, struct worker *w)
{
	int64_t give_up = kb_mono_ms() + KB_KAFKA_TIMEOUT_MS;

	while (!w->held) {
		if (kb_mono_ms() > give_up)
			errx(1, "%s delivers no jobs", run->target.name);
		ask(run, protocol, w);
		while (!receive(run, protocol, w))
			;
	}
}

/* The time begins when all workers hold jobs. A job counts with the answer to the request that accepts it. */
static void drive(struct jobs_run *run, const struct protocol *protocol)
{
	struct worker *workers = kb_alloc(run->load.clients * sizeof(*workers)), *end = workers + run->load.clients, *w;
	int epoll = epoll_create1(0), n;
	struct epoll_event events[64];
	int64_t began;

	for (w = workers; w < end; w++) {
		struct epoll_event event = { EPOLLIN, { .ptr = w } };

		kbr_wire_writer_init(&w->acks, BUFFER_BYTES, true);
		protocol->join(run, w);
		must(!epoll_ctl(epoll, EPOLL_CTL_ADD, w->fd, &event), "watch a connection");
	}
	for (w = workers; w < end; w++)
		get_first_jobs(run, protocol, w);
	began = kb_mono_ns();
	for (w = workers; w < end; w++)
		ask(run, protocol, w);
	while (run->done < run->limit && (!run->done || run->ns < run->load.duration_ms * 1000000)) {
		n = epoll_wait(epoll, events, ARRAY_SIZE(events), KB_KAFKA_TIMEOUT_MS);
		if (n <= 0)
			errx(1, "%s does not answer", run->target.name);
		while (n--) {
			w = events[n].data.ptr;
			if (!receive(run, protocol, w))
				continue;
			run->done += w->accepting;
			ask(run, protocol, w);
		}
		run->ns = kb_mono_ns() - began;
	}
	for (w = workers; w < end; w++) {
		close(w->fd);
		kbr_wire_writer_free(&w->acks);
	}
	free(workers);
}

/* ---- Kafka's protocol ---- */

/* The target's address, and later that of the group's coordinator */
static struct kb_address broker;
static uint8_t topic_id[16];

static void begin_flexible(struct kbr_wire_writer *out, enum kbr_api_key key, int16_t version)
{
	kb_kafka_begin(out, key, version);
	out->flexible = true;
	kbr_put_tags(out);
}

/* The rest of the header, and the throttle time */
static void skip_flexible(struct kbr_wire_reader *r)
{
	r->flexible = true;
	kbr_get_tags(r);
	kbr_get_s32(r);
}

static void expect_no_error(struct kbr_wire_reader *r, const char *what)
{
	int16_t code = kbr_get_s16(r);
	char name[32];

	kbr_get_nullable_string(r);
	if (code || r->bad)
		errx(1, "cannot %s: %s", what, r->bad ? "the reply is malformed" : kb_kafka_error(code, name));
}

/* @value NULL deletes it. */
static void set_config(int8_t type, const char *resource, const char *name, const char *value)
{
	struct kbr_wire_writer out;
	struct kbr_wire_reader r;
	uint8_t *reply;

	kb_kafka_begin(&out, KBR_API_INCREMENTAL_ALTER_CONFIGS, 0);
	kbr_put_count(&out, 1);
	kbr_put_s8(&out, type);
	kbr_put_string(&out, resource);
	kbr_put_count(&out, 1);
	kbr_put_string(&out, name);
	kbr_put_s8(&out, !value);
	kbr_put_string(&out, value);
	kbr_put_bool(&out, false);
	must_ok(kb_kafka_ask(&broker, &out, &reply, &r));
	kbr_get_s32(&r);
	kbr_get_count(&r);
	expect_no_error(&r, "set a config");
	free(reply);
	/* Kafka's controller answers before its broker knows. */
	usleep(5 * AGAIN_US);
}

/* The question creates the coordinator's topic. */
static void find_coordinator(const char *group)
{
	struct kbr_wire_writer out;
	struct kbr_wire_reader r;
	struct kbr_str host;
	uint8_t *reply;

	kb_kafka_begin(&out, KBR_API_FIND_COORDINATOR, 1);
	kbr_put_string(&out, group);
	kbr_put_s8(&out, 0);
	must_ok(kb_kafka_ask(&broker, &out, &reply, &r));
	kbr_get_s32(&r);
	if (!kbr_get_s16(&r)) {
		kbr_get_nullable_string(&r);
		kbr_get_s32(&r);
		host = kbr_get_string(&r);
		broker.port = kbr_get_s32(&r);
		if (r.bad || kbr_str_copy(&host, broker.host, sizeof(broker.host)))
			errx(1, "cannot find the coordinator: the reply is malformed");
	}
	free(reply);
}

/* Join the group; whether the member has got the partition */
static bool heartbeat(const char *topic, const char *member)
{
	struct kbr_wire_reader r, peek;
	struct kbr_wire_writer out;
	bool assigned = false;
	uint8_t *reply;
	int16_t code;

	begin_flexible(&out, KBR_API_SHARE_GROUP_HEARTBEAT, 1);
	kbr_put_string(&out, topic);
	kbr_put_string(&out, member);
	kbr_put_s32(&out, 0);
	kbr_put_string(&out, NULL);
	kbr_put_count(&out, 1);
	kbr_put_string(&out, topic);
	kbr_put_tags(&out);
	must_ok(kb_kafka_ask(&broker, &out, &reply, &r));
	skip_flexible(&r);
	peek = r;
	code = kbr_get_s16(&peek);
	if (code < KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS || code > KBR_KAFKA_NOT_COORDINATOR) {
		expect_no_error(&r, "join the group");
		kbr_get_nullable_string(&r);
		kbr_get_s32(&r);
		kbr_get_s32(&r);
		assigned = kbr_get_struct(&r) && kbr_get_count(&r) > 0;
	}
	if (assigned)
		kbr_get_uuid(&r, topic_id);
	free(reply);
	return assigned;
}

static void kafka_join(struct jobs_run *run, struct worker *w)
{
	int64_t give_up = kb_mono_ms() + 4 * KB_KAFKA_TIMEOUT_MS;
	struct kb_client at_leader = { &run->load };
	static int members;

	/* the form of a UUID */
	snprintf(w->name, sizeof(w->name), "%021dA", ++members);
	while (!heartbeat(run->load.topic, w->name)) {
		if (kb_mono_ms() > give_up)
			errx(1, "%s assigns no partition", run->target.name);
		find_coordinator(run->load.topic);
		usleep(AGAIN_US);
	}
	/* The topic exists from the first assignment on. */
	if (members == 1 && run->sync_state)
		set_config(RESOURCE_TOPIC, "__share_group_state", "flush.messages", "1");
	must_ok(run->target.ops->open(&run->target, &at_leader));
	free(at_leader.request);
	w->fd = at_leader.fd;
}

static void kafka_ask(struct jobs_run *run, struct worker *w)
{
	struct kbr_wire_writer out;

	begin_flexible(&out, KBR_API_SHARE_FETCH, 1);
	kbr_put_string(&out, run->load.topic);
	kbr_put_string(&out, w->name);
	kbr_put_s32(&out, w->epoch++);
	kbr_put_s32(&out, FETCH_WAIT_MS);
	kbr_put_s32(&out, 1);
	kbr_put_s32(&out, BUFFER_BYTES / 2);
	kbr_put_s32(&out, run->load.batch_records);
	kbr_put_s32(&out, run->load.batch_records);
	kbr_put_count(&out, 1);
	kbr_put_uuid(&out, topic_id);
	kbr_put_count(&out, 1);
	kbr_put_s32(&out, 0);
	if (w->held)
		kbr_put_raw(&out, w->acks.buf, w->acks.len);
	else
		kbr_put_count(&out, 0);
	kbr_put_tags(&out);
	kbr_put_tags(&out);
	kbr_put_count(&out, 0);
	kbr_put_tags(&out);
	kb_kafka_end(&out);
	send_all(w, &out);
	kbr_wire_writer_free(&out);
}

static void take_ranges(struct kbr_wire_reader *r, struct worker *w)
{
	int32_t count = kbr_get_count(r);

	kbr_put_count(&w->acks, count);
	while (count-- > 0) {
		int64_t first = kbr_get_s64(r), last = kbr_get_s64(r);

		if (kbr_get_s16(r) != 1)
			errx(1, "a job was delivered twice");
		kbr_get_tags(r);
		kbr_put_s64(&w->acks, first);
		kbr_put_s64(&w->acks, last);
		kbr_put_count(&w->acks, 1);
		kbr_put_s8(&w->acks, ACCEPT);
		kbr_put_tags(&w->acks);
		w->held += last - first + 1;
	}
}

static bool kafka_take(struct jobs_run *run, struct worker *w)
{
	struct kbr_wire_reader r;
	uint8_t id[16];

	(void)run;
	if (!kb_kafka_frame(w->in, w->len, &r))
		return false;
	w->len = 0;
	skip_flexible(&r);
	expect_no_error(&r, "fetch");
	kbr_get_s32(&r);
	if (!kbr_get_count(&r))
		return true;
	kbr_get_uuid(&r, id);
	if (!kbr_get_count(&r))
		return true;
	kbr_get_s32(&r);
	expect_no_error(&r, "fetch from the partition");
	expect_no_error(&r, "acknowledge");
	/* the leader and its epoch */
	kbr_get_s64(&r);
	kbr_get_tags(&r);
	kbr_get_nullable_bytes(&r);
	take_ranges(&r, w);
	return true;
}

void jobs_by_kafka(struct jobs_run *run)
{
	static const struct protocol kafka = { kafka_join, kafka_ask, kafka_take };

	kb_listener_split(run->target.name, broker.host, &broker.port);
	set_config(RESOURCE_GROUP, run->load.topic, "share.auto.offset.reset", "earliest");
	if (run->keys)
		set_config(RESOURCE_GROUP, run->load.topic, "share.order.by.key", "true");
	drive(run, &kafka);
	if (run->sync_state)
		set_config(RESOURCE_TOPIC, "__share_group_state", "flush.messages", NULL);
}

/* ---- NATS JetStream ---- */

static void nats_join(struct jobs_run *run, struct worker *w)
{
	unsigned int inbox;

	must_ok(nats_connect(&run->target, false, &w->fd, &inbox));
	snprintf(w->name, sizeof(w->name), "r%u", inbox);
}

static void nats_pull(struct jobs_run *run, struct worker *w)
{
	char count[16], pull[512];
	int len = sprintf(count, "%u", run->load.batch_records);

	len = sprintf(pull, "PUB $JS.API.CONSUMER.MSG.NEXT.%s.c %s %d\r\n%s\r\n", run->load.topic, w->name, len, count);
	kbr_put_raw(&w->acks, pull, len);
	send_all(w, &w->acks);
	w->confirmed = !w->held;
}

/*
 * A job is "MSG SUBJECT ID REPLY-TO BYTES", and an empty message to REPLY-TO accepts it. The server handles
 * these messages in order, so only the last one of a turn asks for an answer, which is empty too.
 */
static bool nats_take_jobs(struct jobs_run *run, struct worker *w)
{
	const char *at = (const char *)w->in, *payload, *to, *end;
	size_t whole;

	for (; (whole = nats_parse(at, w->len, &payload)); at += whole, w->len -= whole) {
		if (!payload && *at != '-')
			continue;
		if (payload && !w->confirmed && at + whole - payload == strlen("\r\n")) {
			w->confirmed = true;
			continue;
		}
		to = payload ? memmem(at, payload - at, "$JS.ACK.", strlen("$JS.ACK.")) : NULL;
		if (!to)
			errx(1, "%s: %.*s", run->target.name, (int)whole, at);
		end = memrchr(at, ' ', payload - at);
		kbr_put_raw(&w->acks, "PUB ", strlen("PUB "));
		kbr_put_raw(&w->acks, to, end + 1 - to);
		if (++w->held == run->load.batch_records) {
			kbr_put_raw(&w->acks, w->name, strlen(w->name));
			kbr_put_s8(&w->acks, ' ');
		}
		kbr_put_raw(&w->acks, "0\r\n\r\n", strlen("0\r\n\r\n"));
	}
	memmove(w->in, at, w->len);
	return w->confirmed && w->held == run->load.batch_records;
}

/* The messages of an atomic batch share their flush, without which a synced server would take minutes to fill. */
void jobs_fill_nats(struct jobs_run *run, uint64_t count)
{
	int size = (int)run->load.value_bytes, fd, len, i;
	char headers[128], reply[NATS_REPLY_MAX], to[16];
	unsigned int inbox, batch;
	FILE *out;

	must_ok(nats_connect(&run->target, true, &fd, &inbox));
	out = fdopen(fd, "w");
	must(out, "buffer a connection");
	sprintf(to, "r%u ", inbox);
	for (batch = 0; batch * NATS_BATCH < count; batch++) {
		for (i = 1; i <= NATS_BATCH; i++) {
			len = sprintf(headers, "NATS/1.0\r\nNats-Batch-Id:%u\r\nNats-Batch-Sequence:%d\r\n%s\r\n",
				      batch, i, i == NATS_BATCH ? "Nats-Batch-Commit:1\r\n" : "");
			fprintf(out, "HPUB s %s%d %d\r\n%s%*s\r\n", i == NATS_BATCH ? to : "", len, len + size, headers,
				size, "");
		}
		must(!fflush(out), "send");
		must_ok(nats_await(&run->target, fd, reply));
	}
	fclose(out);
}

/* The limit of unfinished jobs is the default of Kafka and kbroker. */
void jobs_by_nats(struct jobs_run *run)
{
	static const struct protocol nats = { nats_join, nats_pull, nats_take_jobs };
	const char *config = "{\"durable_name\": \"c\", \"ack_policy\": \"explicit\", \"max_ack_pending\": 2000}";
	char name[sizeof(run->load.topic) + 2], request[512], reply[NATS_REPLY_MAX];

	snprintf(name, sizeof(name), "%s.c", run->load.topic);
	snprintf(request, sizeof(request), "{\"stream_name\": \"%s\", \"config\": %s}", run->load.topic, config);
	must_ok(nats_ask(&run->target, "CONSUMER.DURABLE.CREATE", name, request, reply));
	drive(run, &nats);
}

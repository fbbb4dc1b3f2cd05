// SPDX-License-Identifier: GPL-2.0-only
/*
 * kbroker-jobs HOW TARGET WORKERS TAKE JOBS MS [KEYS]: fill a new queue of one partition, and time its workers,
 * who take TAKE jobs at a time, until they have accepted JOBS or, over the network, worked for MS. With KEYS,
 * which only kbroker can do, the jobs have so many keys and are delivered in the order of their key. Prints JSON.
 *
 * HOW is a name in the table below, and TARGET one of "kbroker bench compare" (targets.c).
 */
#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <kbroker/batch.h>

#include "bench/run.h"
#include "jobs.h"
#include "nats.h"

#define VALUE_BYTES	100
#define BATCH_BYTES	(1 << 20)
#define FILL_AHEAD	32
#define SETTLE_MS	300

static const struct kb_cmd command = { .summary = "measure a queue" };
struct kb_state kb = { .cmd = &command };

static const struct how {
	const char *name;
	void (*work)(struct jobs_run *run);
	bool sync_state;
	bool sync_once;
	int replicas;
} hows[] = {
	{ "device", jobs_by_device },
	{ "device-once", jobs_by_device, .sync_once = true },
	{ "takeover", jobs_take_over },
	{ "kafka", jobs_by_kafka },
	{ "kafka-synced", jobs_by_kafka, .sync_state = true },
	{ "kafka-replicated", jobs_by_kafka, .replicas = 3 },
	{ "nats", jobs_by_nats },
	{ "nats-replicated", jobs_by_nats, .replicas = 3 },
};

void must(bool good, const char *what)
{
	if (!good)
		err(1, "cannot %s", what);
}

void must_ok(int status)
{
	if (status != KB_OK)
		exit(status);
}

static int64_t number(const char *text)
{
	int64_t value;

	must_ok(kb_arg_s64("argument", text, 1, INT32_MAX, &value));
	return value;
}

/*
 * A stored batch is what a worker takes, so that no server sends a record twice. Each batch has the next keys,
 * and all batches have the same length.
 */
static void make_batch(struct jobs_run *run)
{
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	static const char value[VALUE_BYTES];
	struct kb_load *load = &run->load;
	static struct kbroker_batch *batch;
	static uint64_t made;
	uint32_t key;

	message.value = value;
	message.value_len = sizeof(value);
	if (run->keys) {
		message.key = &key;
		message.key_len = sizeof(key);
	}
	must(batch || !kbroker_batch_new(&batch, BATCH_BYTES, KBROKER_CODEC_NONE, KBROKER_LEVEL_DEFAULT),
	     "begin a batch");
	kbroker_batch_reset(batch);
	message.timestamp = kb_now_ms();
	while (kbroker_batch_count(batch) < load->batch_records) {
		key = made++ % (run->keys ?: 1);
		must(!kbroker_batch_add(batch, &message), "fill a batch");
	}
	must(!kbroker_batch_finish(batch, &load->batch, &load->batch_len), "finish a batch");
}

/* Send FILL_AHEAD Produce requests, each of which ends with its batch, and wait for their replies. */
static void produce_some(struct jobs_run *run, struct kb_client *client)
{
	const struct kb_load *load = &run->load;
	static uint8_t replies[BATCH_BYTES];
	size_t len = 0, at = 0;
	ssize_t n;
	int i;

	for (i = 0; i < FILL_AHEAD; i++) {
		make_batch(run);
		memcpy(client->request + client->request_len - load->batch_len, load->batch, load->batch_len);
		must(write(client->fd, client->request, client->request_len) == (ssize_t)client->request_len, "send");
	}
	for (client->answered = 0; client->answered < FILL_AHEAD && !*client->failure;) {
		n = read(client->fd, replies + len, sizeof(replies) - len);
		must(n > 0, "receive");
		for (len += n; (n = run->target.ops->take(client, replies + at, len - at)) > 0;)
			at += n;
	}
}

static void produce(struct jobs_run *run, uint64_t count)
{
	const struct kb_target_ops *ops = run->target.ops;
	struct kb_client client = { &run->load };

	must_ok(ops->open(&run->target, &client));
	while (client.records < count) {
		if (ops->call) {
			make_batch(run);
			ops->call(&client);
		} else {
			produce_some(run, &client);
		}
		if (*client.failure)
			errx(1, "%s", client.failure);
	}
	close(client.fd);
	free(client.request);
}

/* With spare jobs, so that no worker ever finds the queue empty */
static void fill(struct jobs_run *run, const struct how *how)
{
	uint64_t count = run->limit + 4 * run->load.clients * run->load.batch_records;

	if (how->work == jobs_by_nats)
		jobs_fill_nats(run, count);
	else
		produce(run, count);
	/* Otherwise the first flush of acknowledgements would wait for these records. */
	sync();
	kb_bench_settle(SETTLE_MS);
}

int main(int argc, char **argv)
{
	struct jobs_run run = { .load = { .value_bytes = VALUE_BYTES, .partitions = 1 } };
	const struct how *how = NULL;
	size_t i;

	for (i = 0; (argc == 7 || argc == 8) && i < ARRAY_SIZE(hows); i++)
		if (!strcmp(argv[1], hows[i].name))
			how = &hows[i];
	if (!how)
		errx(2, "expected HOW TARGET WORKERS TAKE JOBS MS [KEYS]");
	run.sync_state = how->sync_state;
	run.sync_once = how->sync_once;
	run.keys = argc == 8 ? number(argv[7]) : 0;
	run.load.replicas = how->replicas ?: 1;
	run.target = (struct kb_target){ argv[2], &kb_target_devices };
	run.load.clients = number(argv[3]);
	run.load.batch_records = number(argv[4]);
	run.limit = number(argv[5]);
	run.load.duration_ms = number(argv[6]);
	snprintf(run.load.topic, sizeof(run.load.topic), "jobs-%" PRId64, kb_now_ms());
	make_batch(&run);
	if (how->work == jobs_by_nats)
		must_ok(nats_target(&run.target));
	else if (strcmp(run.target.name, "devices"))
		must_ok(kb_target_kafka(&run.target));
	must_ok(run.target.ops->create(&run.target, &run.load));
	if (how->work != jobs_take_over)
		fill(&run, how);
	how->work(&run);
	if (run.done)
		printf("{\"jobs\": %" PRId64 ", \"seconds\": %.9f, \"ended\": %.3f}\n", run.done, run.ns / 1e9,
		       kb_now_ms() / 1e3);
	return run.target.ops->remove(&run.target, &run.load);
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker bench compare"; see compare.h. Each run has a new topic. The targets take turns
 * within each round, so that what else happens on the machine meets all of them.
 */
#include <inttypes.h>
#include <kbroker/kbroker.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "bench/compare.h"
#include "bench/run.h"
#include "json.h"

#define ROUNDS_MAX	100
#define BULK_BYTES	65536
/* The most that a batch of one record adds to its value */
#define FRAMING		100

const struct kb_opt kb_bench_compare_opts[] = {
	{ "clients", 0, "N", "number of connections or open devices (default: 1)" },
	{ "batch-size", 0, "BYTES", "size of the batch in a request (default: one record)" },
	{ "in-flight", 0, "N", "requests of a connection that wait for their replies (default: 1)" },
	{ "rate", 0, "N", "records per second of all clients together (default: as many as possible)" },
	{ "consume", 0, NULL, "fill the topic, and measure how fast it is read" },
	{ "flush", 0, "sync|async|both", "whether records are on disk when they are acknowledged (default: both)" },
	{ "size", 's', "BYTES", "size of a value (default: 100)" },
	{ "partitions", 0, "N", "number of partitions (default: 1)" },
	{ "replication-factor", 0, "N", "number of replicas of each partition (default: 1)" },
	{ "duration", 0, "TIME", "length of a run (default: 2s)" },
	{ "max-bytes", 0, "BYTES", "end a run when it has produced so much (default: 256M)" },
	{ "rounds", 0, "N", "how often each run is made (default: 3)" },
	{ "threads", 0, "N", "threads that serve the connections (default: one for four processors)" },
	{ 0 }
};

/**
 * struct shape - the parameters in which the loads of one command differ; see struct kb_load
 * @clients: number of clients
 * @batch_bytes: most bytes of a batch; it has at least one record
 * @in_flight: outstanding requests per client
 * @rate: records per second; 0 for no limit
 * @consume: the clients read instead of producing
 */
struct shape {
	int64_t clients;
	int64_t batch_bytes;
	int64_t in_flight;
	int64_t rate;
	bool consume;
};

static const struct shape usual_shapes[] = {
	{ 1, 0, 1 }, { 16, 0, 1 }, { 256, 0, 1 }, { 1, BULK_BYTES, 5 }, { 16, 0, 1, 500 },
	{ 1, BULK_BYTES, 1, 0, true },
};

enum figure { RATE, P50, P99, P999, MACHINE, OWN, FIGURES };

static const char *const figure_names[FIGURES] = {
	"records_per_second", "p50_us", "p99_us", "p999_us", "machine_us_per_record", "own_us_per_record",
};

/**
 * struct result - one load on one target
 * @load: the load, without its batch
 * @target: name of the target
 * @rounds: how many have run
 * @figures: of each
 */
struct result {
	struct kb_load load;
	const char *target;
	size_t rounds;
	double figures[FIGURES][ROUNDS_MAX];
};

/**
 * struct comparison - the command
 * @common: the parameters that all loads share
 * @rounds: for each load
 * @targets: the targets
 * @count: number of @targets
 * @results: for each load that has begun, one for each target
 * @results_count: number of @results
 * @runs: runs started
 * @runs_wanted: runs planned
 * @progress: the progress line
 */
struct comparison {
	struct kb_load common;
	int64_t rounds;
	struct kb_target *targets;
	size_t count;
	struct result *results;
	size_t results_count;
	unsigned int runs;
	unsigned int runs_wanted;
	struct kb_progress progress;
};

/* xorshift64* */
char *kb_bench_text(uint64_t seed, size_t size)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	uint64_t x = seed * 0x9e3779b97f4a7c15u + 1;
	char *text = kb_alloc(size);
	size_t i;

	for (i = 0; i < size; i++) {
		x ^= x >> 12;
		x ^= x << 25;
		x ^= x >> 27;
		text[i] = digits[(x * 0x2545f4914f6cdd1du) >> 58];
	}
	return text;
}

/* Give @load its batch, which lasts until the result is freed. */
static struct kbroker_batch *make_batch(struct kb_load *load, size_t bytes)
{
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	size_t size = (size_t)load->value_bytes, room = bytes > size + FRAMING ? bytes : size + FRAMING;
	char *text = kb_bench_text(1, room + size);
	struct kbroker_batch *batch;

	if (kbroker_batch_new(&batch, room, KBROKER_CODEC_NONE, KBROKER_LEVEL_DEFAULT))
		abort();
	message.value = text;
	message.value_len = size;
	message.timestamp = kb_now_ms();
	while (!kbroker_batch_add(batch, &message) && kbroker_batch_length(batch) + size < bytes)
		message.value = (const char *)message.value + size;
	free(text);
	load->batch_records = kbroker_batch_count(batch);
	if (kbroker_batch_finish(batch, &load->batch, &load->batch_len))
		abort();
	return batch;
}

static int fill(struct kb_target *target, const struct kb_load *load, struct kb_run *run)
{
	struct kb_load filler = *load;
	int ret;

	filler.consume = false;
	filler.clients = load->partitions;
	filler.in_flight = 5;
	ret = kb_bench_run(target, &filler, run);
	kb_bench_settle(load->duration_ms);
	return ret;
}

static int run_once(struct comparison *c, struct kb_target *target, struct kb_load *load, struct result *result)
{
	double (*figures)[ROUNDS_MAX] = result->figures;
	struct kb_run run;
	int ret;

	kb_progress_update(&c->progress, c->runs++, c->runs_wanted, "%s", target->name);
	snprintf(load->topic, sizeof(load->topic), "kbroker-bench-%" PRIx64 "-%d-%u", kb_now_ms(), getpid(), c->runs);
	ret = target->ops->create(target, load);
	if (ret != KB_OK)
		return ret;
	kb_bench_settle(load->duration_ms);
	if (load->consume)
		ret = fill(target, load, &run);
	if (ret == KB_OK)
		ret = kb_bench_run(target, load, &run);
	if (target->ops->remove(target, load) != KB_OK || ret != KB_OK || kb_interrupted())
		return KB_REFUSED;
	if (!run.records)
		return kb_fail(0, "try a longer --duration", "%s: no record was read", target->name);
	figures[RATE][result->rounds] = (double)run.records * 1e9 / (double)run.ns;
	figures[P50][result->rounds] = (double)kb_histogram_ns(&run.latency, 0.5) / 1e3;
	figures[P99][result->rounds] = (double)kb_histogram_ns(&run.latency, 0.99) / 1e3;
	figures[P999][result->rounds] = (double)kb_histogram_ns(&run.latency, 0.999) / 1e3;
	figures[MACHINE][result->rounds] = (double)run.machine_ns / 1e3 / (double)run.records;
	figures[OWN][result->rounds++] = (double)run.own_ns / 1e3 / (double)run.records;
	return KB_OK;
}

static int run_load(struct comparison *c, const struct shape *shape, bool durable)
{
	struct kb_load load = c->common;
	struct kbroker_batch *batch = make_batch(&load, (size_t)shape->batch_bytes);
	size_t round, i, n;
	struct result *results;
	int ret = KB_OK;

	load.clients = shape->clients;
	load.in_flight = shape->in_flight;
	load.rate = shape->rate;
	load.consume = shape->consume;
	load.durable = durable;
	c->results = kb_realloc(c->results, (c->results_count + c->count) * sizeof(*c->results));
	results = &c->results[c->results_count];
	c->results_count += c->count;
	for (i = 0; i < c->count; i++) {
		results[i] = (struct result){ load, c->targets[i].name };
		if (c->targets[i].ops->call)
			results[i].load.in_flight = 1;
	}
	for (round = 0; round < (size_t)c->rounds; round++) {
		for (i = 0; i < c->count && ret == KB_OK; i++) {
			n = (round + i) % c->count;
			ret = run_once(c, &c->targets[n], &load, &results[n]);
		}
	}
	kbroker_batch_free(batch);
	return ret;
}

static int by_value(const void *a, const void *b)
{
	return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

/* The least figure of the rounds, their median or the largest, if @share is 0, 0.5 or 1 */
static double figure_of(const struct result *result, enum figure figure, double share)
{
	double sorted[ROUNDS_MAX], at = share * (double)(result->rounds - 1);

	memcpy(sorted, result->figures[figure], sizeof(sorted));
	qsort(sorted, result->rounds, sizeof(*sorted), by_value);
	return (sorted[(size_t)at] + sorted[(size_t)(at + 0.5)]) / 2;
}

static void describe(struct kb_table *tab, const struct kb_load *load)
{
	char size[16], more[80] = "";
	int len = 0;

	if (load->batch_records > 1 && !load->consume)
		len = snprintf(more, sizeof(more), ", batches of %s", kb_human_bytes(load->batch_len, size));
	if (load->rate)
		snprintf(more + len, sizeof(more) - (size_t)len, ", %" PRId64 "/s", load->rate);
	kb_table_cell(tab, "%" PRId64 " %s%s%s", load->clients, load->consume ? "consumer" : "producer",
		      load->clients == 1 ? "" : "s", more);
}

static int print_table(const struct comparison *c)
{
	static const char *const heads[] = { "LOAD", "FLUSH", "TARGET", ">RECORDS/S", ">SPREAD", ">MEDIAN-MS",
		">99%-MS", ">99.9%-MS", ">CPU-US" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct result *result;
	enum figure figure;

	for (result = c->results; result < c->results + c->results_count; result++) {
		if (!result->rounds)
			continue;
		describe(tab, &result->load);
		kb_table_cell(tab, "%s", result->load.durable ? "sync" : "async");
		kb_table_cell(tab, "%s", result->target);
		kb_table_cell(tab, "%.0f", figure_of(result, RATE, 0.5));
		if (result->rounds > 1)
			kb_table_cell(tab, "%.0f%%", 100 * (figure_of(result, RATE, 1) - figure_of(result, RATE, 0)) /
						     figure_of(result, RATE, 0.5));
		else
			kb_table_cell(tab, "-");
		for (figure = P50; figure <= P999; figure++)
			kb_table_cell(tab, "%.3f", figure_of(result, figure, 0.5) / 1e3);
		kb_table_cell(tab, "%.2f", figure_of(result, MACHINE, 0.5));
	}
	return kb_table_print(tab);
}

static void print_result(struct kb_json *js, const struct result *result)
{
	const struct kb_load *load = &result->load;
	enum figure figure;
	size_t round;

	kb_json_object(js, NULL);
	kb_json_string(js, "target", result->target);
	kb_json_string(js, "load", load->consume ? "consume" : "produce");
	kb_json_string(js, "flush", load->durable ? "sync" : "async");
	kb_json_s64(js, "clients", load->clients);
	kb_json_s64(js, "in_flight", load->in_flight);
	kb_json_known(js, "rate", load->rate ?: -1);
	kb_json_u64(js, "batch_records", load->batch_records);
	kb_json_u64(js, "batch_bytes", load->batch_len);
	for (figure = 0; figure < FIGURES; figure++)
		kb_json_double(js, figure_names[figure], figure_of(result, figure, 0.5));
	kb_json_array(js, "rounds");
	for (round = 0; round < result->rounds; round++) {
		kb_json_object(js, NULL);
		for (figure = 0; figure < FIGURES; figure++)
			kb_json_double(js, figure_names[figure], result->figures[figure][round]);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
	kb_json_object_end(js);
}

static int print_json(const struct comparison *c)
{
	struct utsname un;
	struct kb_json js;
	size_t i;

	uname(&un);
	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "bench", "compare");
	kb_json_s64(&js, "size", c->common.value_bytes);
	kb_json_s64(&js, "partitions", c->common.partitions);
	kb_json_s64(&js, "replication_factor", c->common.replicas);
	kb_json_array(&js, "results");
	for (i = 0; i < c->results_count; i++)
		if (c->results[i].rounds)
			print_result(&js, &c->results[i]);
	kb_json_array_end(&js);
	kb_json_string(&js, "kernel", un.release);
	kb_json_s64(&js, "processors", sysconf(_SC_NPROCESSORS_ONLN));
	kb_json_string(&js, "tool", KB_VERSION);
	kb_json_object_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

static int read_options(struct comparison *c, struct shape *shape)
{
	struct kb_load *load = &c->common;

	*load = (struct kb_load){ .threads = sysconf(_SC_NPROCESSORS_ONLN) / 4 ?: 1, .duration_ms = 2000,
				  .max_bytes = 256 << 20, .value_bytes = 100, .partitions = 1, .replicas = 1 };
	*shape = (struct shape){ .clients = 1, .in_flight = 1, .consume = kb_opt_has("consume") };
	c->rounds = 3;
	if (shape->consume && (kb_opt_has("rate") || kb_opt_has("in-flight")))
		return kb_usage("--rate and --in-flight are for producers, not for --consume");
	if (shape->consume)
		shape->batch_bytes = BULK_BYTES;
	return kb_opt_s64("clients", 1, 10000, &shape->clients) ?:
	       kb_opt_size("batch-size", 1, 16 << 20, &shape->batch_bytes) ?:
	       kb_opt_s64("in-flight", 1, 1000, &shape->in_flight) ?:
	       kb_opt_s64("rate", 1, 1000000000, &shape->rate) ?:
	       kb_opt_size("size", 0, 16 << 20, &load->value_bytes) ?:
	       kb_opt_s64("partitions", 1, 10000, &load->partitions) ?:
	       kb_opt_s64("replication-factor", 1, INT16_MAX, &load->replicas) ?:
	       kb_opt_ms("duration", 1, 3600000, &load->duration_ms) ?:
	       kb_opt_size("max-bytes", 1, INT64_MAX, &load->max_bytes) ?:
	       kb_opt_s64("rounds", 1, ROUNDS_MAX, &c->rounds) ?:
	       kb_opt_s64("threads", 1, 1000, &load->threads);
}

/* Whether a shape is run with that policy. Readers do not notice the difference. */
static bool is_wanted(const struct shape *shape, bool durable)
{
	const char *flush = kb_opt_get("flush") ?: "both";

	return strcmp(flush, "both") ? durable == !strcmp(flush, "sync") : !(durable && shape->consume);
}

static int run_all(struct comparison *c, const struct shape *shapes, size_t count)
{
	struct rlimit files;
	int ret = KB_OK;
	size_t i;

	if (!getrlimit(RLIMIT_NOFILE, &files)) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	for (i = 0; i < 2 * count; i++)
		c->runs_wanted += is_wanted(&shapes[i % count], i < count) * c->count * (size_t)c->rounds;
	kb_signals_catch();
	kb_progress_start(&c->progress, "comparing");
	for (i = 0; i < 2 * count && ret == KB_OK; i++)
		if (is_wanted(&shapes[i % count], i < count))
			ret = run_load(c, &shapes[i % count], i < count);
	kb_progress_end(&c->progress);
	/* Show the partial results after a failure or a signal, too. */
	if (c->results[0].rounds)
		ret = (kb.json ? print_json(c) : print_table(c)) ?: ret;
	return ret;
}

int kb_bench_compare(int argc, char **argv)
{
	bool usual = !kb_opt_has("clients") && !kb_opt_has("batch-size") && !kb_opt_has("in-flight") &&
		     !kb_opt_has("rate") && !kb_opt_has("consume");
	struct comparison c = { .targets = kb_alloc((size_t)argc * sizeof(*c.targets)) };
	struct shape shape;
	int ret = read_options(&c, &shape);

	for (; c.count < (size_t)argc && ret == KB_OK; c.count++) {
		c.targets[c.count] = (struct kb_target){ argv[c.count], &kb_target_devices };
		if (strcasecmp(argv[c.count], "devices"))
			ret = kb_target_kafka(&c.targets[c.count]);
	}
	if (ret == KB_OK)
		ret = usual ? run_all(&c, usual_shapes, ARRAY_SIZE(usual_shapes)) : run_all(&c, &shape, 1);
	while (c.count--)
		free(c.targets[c.count].data);
	free(c.targets);
	free(c.results);
	return ret;
}

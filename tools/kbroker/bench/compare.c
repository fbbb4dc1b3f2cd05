// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker bench compare": the same loads on several targets. These take turns within each round,
 * so that what else happens on the machine meets all of them.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "bench/commands.h"
#include "bench/rounds.h"
#include "bench/trial.h"
#include "cli/json.h"

#define BULK_BYTES	65536

const struct kb_opt kb_bench_compare_opts[] = {
	{ "clients", 0, "N", "number of connections or open devices (default: 1)" },
	{ "batch-size", 0, "BYTES", "size of the batch in a request (default: one record)" },
	{ "in-flight", 0, "N", "in-flight requests per connection (default: 1)" },
	{ "rate", 0, "N", "records per second of all clients together (default: as many as possible)" },
	{ "consume", 0, NULL, "fill the topic, and measure how fast it is read" },
	{ "keyed", 0, NULL, "spread each request over the partitions, as producers with keys do" },
	{ "tail", 0, NULL, "like --keyed, with a consumer that follows all partitions" },
	{ "jitter", 0, NULL, "with --keyed and --rate, send each record at a random time" },
	{ "flush", 0, "sync|async|both", "whether records are on disk when they are acknowledged (default: both)" },
	{ "size", 's', "BYTES", "size of a value (default: 100)" },
	{ "partitions", 0, "N", "number of partitions (default: 1)" },
	{ "replication-factor", 0, "N", "number of replicas of each partition (default: 1)" },
	{ "topic", 0, "TOPIC", "produce to this topic, which may already exist, and keep it" },
	{ "lead-in", 0, "TIME", "warm-up time before measuring (default: a fifth of the run)" },
	{ "duration", 0, "TIME", "length of a run (default: 2s)" },
	{ "max-bytes", 0, "BYTES", "end a run after this many bytes (default: 256M)" },
	{ "rounds", 0, "N", "number of times to repeat each run (default: 3)" },
	{ "threads", 0, "N",
	  "threads that serve the connections (default: one per four processors)" },
	{ "marks", 0, NULL, "print 'begin' and 'end' on standard error around each measurement" },
	KB_OPT_BENCH_CA,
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

static const struct shape keyed_shape = { 4, 256 << 10, 5 };

/** struct result - the @rounds of one @load on one @target */
struct result {
	struct kb_load load;
	struct kb_target *target;
	struct kb_rounds rounds;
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
 * @cut_short: --max-bytes has ended a keyed run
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
	bool cut_short;
	struct kb_progress progress;
};

static int run_once(struct comparison *c, struct result *result)
{
	struct kb_load *load = &result->load;
	struct kb_run run;

	kb_progress_update(&c->progress, c->runs++, c->runs_wanted, "%s", result->target->name);
	if (kb_trial(result->target, load, &run))
		return KB_REFUSED;
	kb_rounds_add(&result->rounds, &run);
	c->cut_short |= load->keyed && run.records >= kb_load_records_in(load, load->max_bytes);
	return KB_OK;
}

static int run_load(struct comparison *c, const struct shape *shape, bool durable)
{
	struct kb_load load = c->common;
	struct result *results;
	size_t round, i;
	int ret = KB_OK;

	load.clients = shape->clients;
	load.batch_bytes = shape->batch_bytes;
	load.in_flight = shape->in_flight;
	load.rate = shape->rate;
	load.consume = shape->consume;
	load.durable = durable;
	c->results = kb_realloc(c->results, (c->results_count + c->count) * sizeof(*c->results));
	results = &c->results[c->results_count];
	c->results_count += c->count;
	for (i = 0; i < c->count; i++) {
		results[i] = (struct result){ load, &c->targets[i] };
		if (c->targets[i].ops->call)
			results[i].load.in_flight = 1;
		if (c->targets[i].ops->call && load.keyed)
			results[i].load.clients = 1;
	}
	for (round = 0; round < (size_t)c->rounds; round++)
		for (i = 0; i < c->count && ret == KB_OK; i++)
			ret = run_once(c, &results[(round + i) % c->count]);
	return ret;
}

/* A topic that was there before has its own policy. */
static const char *flush_of(const struct result *result)
{
	if (result->load.keep && !result->target->created)
		return "kept";
	return result->load.durable ? "sync" : "async";
}

static void describe(struct kb_table *tab, const struct kb_load *load)
{
	char size[16], more[80] = "";
	int len = 0;

	if (load->keyed)
		len = snprintf(more, sizeof(more), ", keyed%s", load->tail ? ", tailed" : "");
	else if (load->batch_records > 1 && !load->consume)
		len = snprintf(more, sizeof(more), ", batches of %s", kb_human_bytes(load->batch_len, size));
	if (load->rate)
		snprintf(more + len, sizeof(more) - (size_t)len, ", %" PRId64 "/s", load->rate);
	kb_table_cell(tab, "%" PRId64 " %s%s%s", load->clients, load->consume ? "consumer" : "producer",
		      load->clients == 1 ? "" : "s", more);
}

static int print_table(const struct comparison *c)
{
	static const char *const heads[] = { "LOAD", "FLUSH", "TARGET", ">RECORDS/S", ">SPREAD", ">MEDIAN-MS",
		">99%-MS", ">99.9%-MS", ">CPU-US", ">CLIENT-US" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads) - !c->common.keyed);
	const struct result *result;
	enum kb_figure figure;

	for (result = c->results; result < c->results + c->results_count; result++) {
		if (!result->rounds.count)
			continue;
		describe(tab, &result->load);
		kb_table_cell(tab, "%s", flush_of(result));
		kb_table_cell(tab, "%s", result->target->name);
		kb_rounds_cell(tab, &result->rounds, KB_FIGURE_RATE, 1, 0);
		kb_rounds_spread(tab, &result->rounds);
		for (figure = KB_FIGURE_P50; figure <= KB_FIGURE_P999; figure++)
			kb_rounds_cell(tab, &result->rounds, figure, 0.001, 3);
		kb_rounds_cell(tab, &result->rounds, KB_FIGURE_MACHINE, 1, 2);
		if (c->common.keyed)
			kb_rounds_cell(tab, &result->rounds, KB_FIGURE_OWN, 1, 2);
	}
	return kb_table_print(tab);
}

static void print_result(struct kb_json *js, const struct result *result)
{
	const struct kb_load *load = &result->load;

	kb_json_object(js, NULL);
	kb_json_string(js, "target", result->target->name);
	kb_json_string(js, "load", load->consume ? "consume" : "produce");
	kb_json_string(js, "flush", flush_of(result));
	kb_json_s64(js, "clients", load->clients);
	kb_json_s64(js, "in_flight", load->in_flight);
	kb_json_known(js, "rate", load->rate ?: -1);
	kb_json_u64(js, "batch_records", load->batch_records);
	kb_json_u64(js, "batch_bytes", load->batch_len);
	kb_json_bool(js, "keyed", load->keyed);
	kb_json_bool(js, "tail", load->tail);
	kb_json_bool(js, "jitter", load->jitter);
	kb_rounds_json(js, &result->rounds);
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
		if (c->results[i].rounds.count)
			print_result(&js, &c->results[i]);
	kb_json_array_end(&js);
	kb_json_string(&js, "kernel", un.release);
	kb_json_s64(&js, "processors", sysconf(_SC_NPROCESSORS_ONLN));
	kb_json_string(&js, "tool", KB_VERSION);
	kb_json_object_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

static int read_lead_in(struct kb_load *load)
{
	load->lead_in_ms = load->duration_ms / KB_LEAD_IN_PARTS ?: 1;
	return kb_opt_ms("lead-in", 0, 3600000, &load->lead_in_ms);
}

static int read_topic(struct kb_load *load)
{
	const char *name = kb_opt_get("topic");

	if (!name)
		return KB_OK;
	if (!strcmp(kb_opt_get("flush") ?: "", "both"))
		return kb_usage("--topic allows only one flush policy: give --flush sync or --flush async");
	load->keep = true;
	snprintf(load->topic, sizeof(load->topic), "%s", name);
	return kb_check_topic(name);
}

static int read_options(struct comparison *c, struct shape *shape)
{
	struct kb_load *load = &c->common;

	*load = (struct kb_load){ .threads = sysconf(_SC_NPROCESSORS_ONLN) / 4 ?: 1, .duration_ms = 2000,
				  .max_bytes = 256 << 20, .value_bytes = 100, .partitions = 1, .replicas = 1 };
	*shape = (struct shape){ .clients = 1, .in_flight = 1, .consume = kb_opt_has("consume") };
	c->rounds = 3;
	load->marks = kb_opt_has("marks");
	load->tail = kb_opt_has("tail");
	load->keyed = load->tail || kb_opt_has("keyed");
	if (shape->consume && (load->keyed || kb_opt_has("topic")))
		return kb_usage("--keyed, --tail and --topic are for producers, not for --consume");
	if (load->keyed && kb_opt_has("threads"))
		return kb_usage("--threads does not apply to keyed loads, which have one thread");
	load->jitter = kb_opt_has("jitter");
	if (load->jitter && !(load->keyed && kb_opt_has("rate")))
		return kb_usage("--jitter needs --rate, and --keyed or --tail");
	if (load->keyed)
		*shape = keyed_shape;
	if (shape->consume && (kb_opt_has("rate") || kb_opt_has("in-flight")))
		return kb_usage("--rate and --in-flight are for producers, not for --consume");
	if (shape->consume)
		shape->batch_bytes = BULK_BYTES;
	return kb_opt_s64("clients", 1, 10000, &shape->clients) ?:
	       kb_opt_size("batch-size", 1, (load->keyed ? 4 : 16) << 20, &shape->batch_bytes) ?:
	       kb_opt_s64("in-flight", 1, 1000, &shape->in_flight) ?:
	       kb_opt_s64("rate", 1, 1000000000, &shape->rate) ?:
	       kb_opt_size("size", 0, 16 << 20, &load->value_bytes) ?:
	       kb_opt_s64("partitions", 1, 10000, &load->partitions) ?:
	       kb_opt_s64("replication-factor", 1, INT16_MAX, &load->replicas) ?:
	       kb_opt_ms("duration", 1, 3600000, &load->duration_ms) ?:
	       kb_opt_size("max-bytes", 1, INT64_MAX, &load->max_bytes) ?:
	       kb_opt_s64("rounds", 1, KB_ROUNDS_MAX, &c->rounds) ?:
	       kb_opt_s64("threads", 1, 1000, &load->threads) ?:
	       read_lead_in(load) ?: read_topic(load);
}

/* Whether a shape is run with that policy. Readers do not notice the difference. */
static bool is_wanted(const struct shape *shape, bool durable)
{
	const char *flush = kb_opt_get("flush") ?: kb_opt_has("topic") ? "sync" : "both";

	if (shape->consume && kb_opt_has("topic"))
		return false;
	return strcmp(flush, "both") ? durable == !strcmp(flush, "sync") : !(durable && shape->consume);
}

static int run_all(struct comparison *c, const struct shape *shapes, size_t count)
{
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < 2 * count; i++)
		c->runs_wanted += is_wanted(&shapes[i % count], i < count) * c->count * (size_t)c->rounds;
	kb_trial_prepare();
	kb_progress_start(&c->progress, "comparing");
	for (i = 0; i < 2 * count && ret == KB_OK; i++)
		if (is_wanted(&shapes[i % count], i < count))
			ret = run_load(c, &shapes[i % count], i < count);
	kb_progress_end(&c->progress);
	if (c->cut_short && kb_opt_has("duration") && !kb_opt_has("max-bytes"))
		kb_remark("a run ended before its --duration; --max-bytes allows longer runs");
	/* Show the partial results after a failure or a signal, too. */
	if (c->results[0].rounds.count)
		ret = (kb.json ? print_json(c) : print_table(c)) ?: ret;
	return ret;
}

int kb_bench_compare(int argc, char **argv)
{
	bool usual = !kb_opt_has("clients") && !kb_opt_has("batch-size") && !kb_opt_has("in-flight") &&
		     !kb_opt_has("rate") && !kb_opt_has("consume") && !kb_opt_has("keyed") &&
		     !kb_opt_has("tail");
	struct comparison c = { .targets = kb_alloc((size_t)argc * sizeof(*c.targets)) };
	struct shape shape;
	int ret = read_options(&c, &shape);

	for (; c.count < (size_t)argc && ret == KB_OK; c.count++) {
		c.targets[c.count] = (struct kb_target){ argv[c.count], &kb_target_devices };
		if (strcasecmp(argv[c.count], "devices"))
			ret = kb_target_kafka(&c.targets[c.count]);
		if (ret == KB_OK && c.common.keyed && !c.targets[c.count].ops->keyed)
			ret = kb_usage("%s does not support keyed loads", argv[c.count]);
	}
	if (ret == KB_OK)
		ret = usual ? run_all(&c, usual_shapes, ARRAY_SIZE(usual_shapes)) : run_all(&c, &shape, 1);
	while (c.count--)
		free(c.targets[c.count].data);
	free(c.targets);
	free(c.results);
	return ret;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker bench report": a fixed list of loads on this machine's disk, devices and listener. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "bench/commands.h"
#include "bench/leaders.h"
#include "bench/report.h"
#include "bench/trial.h"
#include "codec/journal.h"
#include "kernel/objects.h"
#include "node/running.h"

#define BULK_BYTES	(256 << 10)
#define PIPE_BYTES	(64 << 10)
#define PACED_RATE	10000
#define LEAST_BYTES	(1 << 20)
/* The room for a partition's directory and its partly filled blocks */
#define PARTITION_BYTES	(64 << 10)
/* A lead-in can be longer by the requests in flight, and by what its consumer has not read. */
#define OVERRUN_BYTES	(64 << 20)
#define JOURNAL_BYTES	(2 * (int64_t)KBR_JOURNAL_FILE_MAX)
/* How long the files of the last run may take to go */
#define ROOM_WAIT_MS	30000

const struct kb_opt kb_bench_report_opts[] = {
	{ "dry-run", 0, NULL, "only show what the command would do" },
	{ "yes", 'y', NULL, "do not ask for confirmation if the broker has topics" },
	{ "duration", 0, "TIME", "length of a run (default: 3s)" },
	{ "max-bytes", 0, "BYTES", "end a run after this many bytes (default: up to 1G)" },
	{ "rounds", 0, "N", "number of times to repeat each run (default: 3)" },
	{ "partitions", 0, "N", "maximum number of partitions in a topic (default: 1000)" },
	{ "replication-factor", 0, "N", "number of replicas of each partition (default: 1)" },
	{ "listener", 0, "ADDRESS", "the broker's listener (default: one without TLS and SASL)" },
	KB_OPT_BENCH_CA,
	{ 0 }
};

/**
 * struct survey - the command
 * @report: its results
 * @broker: the broker
 * @common: the parameters of all loads, and the most partitions
 * @rounds: for each row
 * @targets: by enum kb_report_path; the listener has no name if there is none
 * @works: a run on that path has succeeded
 * @address: of the listener that was found, or ""
 */
struct survey {
	struct kb_report report;
	struct kb_running broker;
	struct kb_load common;
	int64_t rounds;
	struct kb_target targets[KB_REPORT_PATHS];
	bool works[KB_REPORT_PATHS];
	char address[KBROKER_ADDRESS_MAX + 16];
};

/* The new row has one client that writes single records to one partition. */
static struct kb_report_row *add_row(struct survey *s, enum kb_report_path path, const char *title)
{
	struct kb_report *report = &s->report;
	struct kb_report_row *row;

	report->rows = kb_realloc(report->rows, (report->count + 1) * sizeof(*row));
	row = &report->rows[report->count++];
	*row = (struct kb_report_row){ path, .load = s->common };
	row->load.partitions = 1;
	snprintf(row->title, sizeof(row->title), "%s", title);
	return row;
}

/* Add rows with one partition, a hundred, and the most. */
static void add_keyed(struct survey *s, enum kb_report_path path, const char *title, int64_t rate)
{
	int64_t most = s->common.partitions, counts[] = { 0, 1, MIN(100, most), most };
	struct kb_report_row *row;
	size_t i;

	for (i = 1; i < ARRAY_SIZE(counts) && counts[i] > counts[i - 1]; i++) {
		row = add_row(s, path, "");
		snprintf(row->title, sizeof(row->title), "%s, %" PRId64 " partition%s", title,
			 counts[i], i == 1 ? "" : "s");
		row->load.keyed = true;
		row->load.tail = path == KB_REPORT_LISTENER;
		row->load.partitions = counts[i];
		row->load.batch_bytes = BULK_BYTES;
		row->load.clients = 4;
		row->load.in_flight = 5;
		row->load.rate = rate;
	}
}

static void add_rows(struct survey *s, enum kb_report_path path)
{
	struct kb_load *load;

	add_row(s, path, "1 writer of single records");
	add_row(s, path, "16 writers of single records")->load.clients = 16;
	if (path == KB_REPORT_DEVICES) {
		load = &add_row(s, path, "lines as from a pipe")->load;
		load->pipe = true;
		load->batch_bytes = PIPE_BYTES;
		add_keyed(s, path, "libkbroker", 0);
	} else {
		add_keyed(s, path, "tailed", 0);
		add_keyed(s, path, "tailed, 10000/s", PACED_RATE);
	}
	load = &add_row(s, path, "1 reader")->load;
	load->consume = true;
	load->batch_bytes = BULK_BYTES;
}

/* A data-only listener creates no topics. */
static void take_listener(const struct kb_nl_msg *msg, void *arg)
{
	const char *host = kb_attr_text(msg->attrs[KBROKER_A_LISTENER_ADDRESS]);
	struct survey *s = arg;

	if (*s->address || msg->attrs[KBROKER_A_LISTENER_CERTIFICATE] ||
	    kb_attr_u8(msg->attrs[KBROKER_A_LISTENER_SASL]) ||
	    msg->attrs[KBROKER_A_LISTENER_DATA_ONLY])
		return;
	if (!strcmp(host, "0.0.0.0"))
		host = "127.0.0.1";
	else if (!strcmp(host, "::"))
		host = "::1";
	kb_host_port(s->address, sizeof(s->address), host,
		     kb_attr_u16(msg->attrs[KBROKER_A_LISTENER_PORT]));
}

static void take_topic(const struct kb_nl_msg *msg, void *arg)
{
	const char *name = kb_attr_text(msg->attrs[KBROKER_A_TOPIC_NAME]);

	(void)arg;
	if (!strncmp(name, KB_BENCH_TOPIC_PREFIX, strlen(KB_BENCH_TOPIC_PREFIX)))
		kb_warn("topic %s is from another benchmark; delete it if that benchmark has ended",
			name);
}

static int find_broker(struct survey *s)
{
	struct kb_target *listener = &s->targets[KB_REPORT_LISTENER];
	struct kb_nl nl;
	int err;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	err = kb_check_broker(&nl) ?:
	      kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_TOPIC_GET, NLM_F_DUMP), take_topic, s) ?:
	      kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_LISTENER_GET, NLM_F_DUMP),
			 take_listener, s);
	if (err)
		kb_nl_refused(&nl, err, NULL, "cannot measure the broker");
	kb_nl_close(&nl);
	if (err)
		return KB_REFUSED;
	kb_running_get(kb_broker_name(), &s->broker);
	if (s->common.replicas > 1 && !s->broker.member)
		return kb_fail(EINVAL, NULL,
			       "--replication-factor: this broker is not in a cluster");
	if (access(s->broker.dir, W_OK))
		return kb_fail(errno, "run this command as root, where the broker was started",
			       "cannot write in the broker's directory %s: %s", s->broker.dir,
			       strerror(errno));
	s->targets[KB_REPORT_DEVICES] = (struct kb_target){ "devices", &kb_target_devices };
	listener->name = kb_opt_get("listener") ?: *s->address ? s->address : NULL;
	return listener->name ? kb_target_kafka(listener) : KB_OK;
}

/* The most that a run takes on a disk, with its lead-in, batch headers and the journal's growth */
static int64_t room_needed(const struct kb_load *load)
{
	return (load->max_bytes + MIN(load->max_bytes, OVERRUN_BYTES)) / 3 * 4 +
	       MIN(2 * load->max_bytes, JOURNAL_BYTES) + load->partitions * PARTITION_BYTES;
}

static int await_room(const struct survey *s, int64_t ms)
{
	int64_t end = kb_mono_ms() + ms, needed = room_needed(&s->common);
	char size[16];

	while (kb_disk_spare(s->broker.dir) < needed && !kb_interrupted()) {
		if (kb_mono_ms() >= end)
			return kb_fail(ENOSPC, "try a lower --max-bytes or --partitions",
				       "a run needs %s, more than half of the free space in %s",
				       kb_human_bytes((uint64_t)needed, size), s->broker.dir);
		usleep(100000);
	}
	return kb_interrupted() ? KB_REFUSED : KB_OK;
}

static int plan(struct survey *s)
{
	struct kb_load *load = &s->common;
	enum kb_disk_way way;
	int ret;

	*load = (struct kb_load){ .durable = true, .clients = 1, .threads = 1, .in_flight = 1,
				  .duration_ms = 3000, .max_bytes = 1 << 30, .partitions = 1000,
				  .value_bytes = KB_DISK_RECORD_BYTES, .replicas = 1 };
	s->rounds = 3;
	ret = kb_opt_ms("duration", 1, 3600000, &load->duration_ms) ?:
	      kb_opt_size("max-bytes", LEAST_BYTES, 1LL << 40, &load->max_bytes) ?:
	      kb_opt_s64("rounds", 1, KB_ROUNDS_MAX, &s->rounds) ?:
	      kb_opt_s64("partitions", 1, 10000, &load->partitions) ?:
	      kb_opt_s64("replication-factor", 1, INT16_MAX, &load->replicas) ?: find_broker(s);
	if (ret != KB_OK)
		return ret;
	load->lead_in_ms = load->duration_ms / KB_LEAD_IN_PARTS ?: 1;
	/* The default leaves a margin, since the journal and the other topics grow. */
	while (!kb_opt_has("max-bytes") && load->max_bytes > LEAST_BYTES &&
	       2 * room_needed(load) > kb_disk_spare(s->broker.dir))
		load->max_bytes /= 2;
	for (way = 0; way < KB_DISK_SYNC; way++)
		add_row(s, KB_REPORT_DISK, kb_disk_ways[way])->way = way;
	add_row(s, KB_REPORT_DISK, "a sync after each write")->way = KB_DISK_SYNC;
	add_rows(s, KB_REPORT_DEVICES);
	if (s->targets[KB_REPORT_LISTENER].name)
		add_rows(s, KB_REPORT_LISTENER);
	return await_room(s, 0);
}

static void announce(const struct survey *s)
{
	const char *listener = s->targets[KB_REPORT_LISTENER].name;
	int64_t runs = (int64_t)s->report.count * s->rounds;
	char size[16], span[24];

	kb_remark("%" PRId64 " runs of up to %s will load the disk%s%s",
		  runs, kb_human_span(s->common.duration_ms, span),
		  listener ? ", the devices and the listener " : " and the devices",
		  listener ?: "");
	kb_remark("each run uses up to %s in %s, for a file or a topic %s* that it removes",
		  kb_human_bytes((uint64_t)room_needed(&s->common), size), s->broker.dir,
		  KB_BENCH_TOPIC_PREFIX);
	kb_remark("mirrors, backups and consumers that read all topics will copy these, too");
	if (s->broker.member)
		kb_remark("the topics also load the other nodes, whose free space is not checked");
	if (!listener)
		kb_remark("no listener is measured: none allows creating topics without TLS and SASL");
}

static void describe(struct survey *s)
{
	const struct kb_target *listener = &s->targets[KB_REPORT_LISTENER];
	struct kb_facts *facts = &s->report.facts;
	const struct kb_leaders *leaders = listener->data;
	char date[16], size[16];
	time_t now = time(NULL);
	struct kb_run idle;

	strftime(date, sizeof(date), "%F", gmtime(&now));
	kb_facts_add(facts, "date", "%s", date);
	kb_facts_of_machine(facts, s->broker.dir);
	kb_facts_add(facts, "broker", "%s, replication factor %" PRId64, s->broker.member ?
		     "in a cluster, whose other disks and processors are not measured" : "alone",
		     s->common.replicas);
	kb_facts_add(facts, "listener", "%s", !leaders ? "not measured" :
		     leaders->bootstrap.tls ? "with TLS" : "without TLS");
	kb_run_begin(&idle);
	kb_poll(NULL, 0, (int)MIN(s->common.duration_ms, 1000));
	kb_run_end(&idle);
	kb_facts_add(facts, "background", "%.2f processors were busy before the runs",
		     (double)idle.machine_ns / (double)idle.ns);
	kb_facts_add(facts, "runs", "%" PRId64 " of each load, in turn, of at most %g s and %s",
		     s->rounds, (double)s->common.duration_ms / 1e3,
		     kb_human_bytes((uint64_t)s->common.max_bytes, size));
}

/* If the first load of a path fails, the others would only repeat its error. */
static int give_up(struct survey *s, struct kb_report_row *failed)
{
	struct kb_report_row *row;
	struct kb_running now;

	failed->rounds.count = 0;
	for (row = s->report.rows; row < s->report.rows + s->report.count; row++)
		row->failed |= row->path == failed->path && !s->works[row->path];
	kb_running_get(kb_broker_name(), &now);
	if (!now.found && !kb_interrupted())
		return kb_fail(ENODEV, NULL, "the broker has stopped; there is no report");
	return KB_OK;
}

static int run_row(struct survey *s, struct kb_report_row *row)
{
	struct kb_load *load = &row->load;
	struct kb_run run;

	if (row->path == KB_REPORT_DISK) {
		kb_bench_settle(load->duration_ms);
		row->failed = kb_disk_run(s->broker.dir, row->way, load->duration_ms,
					  load->max_bytes, &run);
	} else {
		row->failed = kb_trial(&s->targets[row->path], load, &run);
	}
	if (row->failed)
		return give_up(s, row);
	s->works[row->path] = true;
	if (run.records)
		kb_rounds_add(&row->rounds, &run);
	return KB_OK;
}

/* Every other round runs backwards, so that no row always meets the remains of the same one. */
static int measure(struct survey *s)
{
	size_t count = s->report.count, runs = count * (size_t)s->rounds, n;
	struct kb_progress progress;
	struct kb_report_row *row;

	describe(s);
	kb_progress_start(&progress, "measuring");
	for (n = 0; n < runs && await_room(s, ROOM_WAIT_MS) == KB_OK; n++) {
		row = &s->report.rows[n / count % 2 ? count - 1 - n % count : n % count];
		kb_progress_update(&progress, n, runs, "%s", row->title);
		if (!row->failed && run_row(s, row))
			break;
	}
	kb_progress_end(&progress);
	if (kb_interrupted())
		return kb_fail(EINTR, NULL, "the measurement was interrupted; there is no report");
	return n == runs ? KB_OK : KB_REFUSED;
}

/* Print the report to @fd instead of standard output. */
static int save(const struct kb_report *report, int fd)
{
	int out = dup(STDOUT_FILENO), ret;
	bool color = kb.color;

	if (out < 0 || dup2(fd, STDOUT_FILENO) < 0)
		return kb_fail_errno(errno, "cannot write the report");
	kb.color = false;
	ret = kb_report_print(report);
	kb.color = color;
	clearerr(stdout);
	dup2(out, STDOUT_FILENO);
	close(out);
	return ret;
}

/* Without a @report, this only checks that the file can be created. */
static int write_file(const struct kb_report *report, const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666), ret;

	if (fd < 0)
		return kb_fail(errno, NULL, "cannot create %s: %s", path, strerror(errno));
	ret = report ? save(report, fd) : KB_OK;
	if (close(fd) && ret == KB_OK)
		ret = kb_fail(errno, NULL, "cannot write %s: %s", path, strerror(errno));
	if (ret != KB_OK || !report)
		unlink(path);
	return ret;
}

static int measure_into(struct survey *s, const char *path)
{
	int ret;

	if (write_file(NULL, path) || measure(s))
		return KB_REFUSED;
	ret = write_file(&s->report, path);
	if (kb_report_print(&s->report) || ret)
		return KB_REFUSED;
	kb_remark("the report is in %s", path);
	return KB_OK;
}

static int carry_out(struct survey *s, const char *path)
{
	time_t now = time(NULL);
	size_t failed = 0, i;
	char name[64], *inside = NULL;
	struct stat st;
	int ret;

	if (s->broker.topics && !kb_opt_has("yes") &&
	    !kb_confirm("The broker has topics. Continue?"))
		return kb_fail(0, "--yes measures it anyway",
			       "the broker has topics, and the benchmark would slow down their clients");
	strftime(name, sizeof(name), "kbroker-bench-%Y%m%d-%H%M%S", localtime(&now));
	strcat(name, kb.json ? ".json" : ".txt");
	if (path && !stat(path, &st) && S_ISDIR(st.st_mode))
		inside = kb_asprintf("%s/%s", path, name);
	kb_trial_prepare();
	if (path && !strcmp(path, "-"))
		ret = measure(s) ?: kb_report_print(&s->report);
	else
		ret = measure_into(s, inside ?: path ?: name);
	free(inside);
	for (i = 0; i < s->report.count; i++)
		failed += s->report.rows[i].failed;
	return ret ?: failed ? kb_fail(0, NULL, "%zu of the loads failed", failed) : KB_OK;
}

int kb_bench_report(int argc, char **argv)
{
	struct survey s = { 0 };
	int ret = plan(&s);

	if (ret == KB_OK)
		announce(&s);
	if (ret == KB_OK && !kb_opt_has("dry-run"))
		ret = carry_out(&s, argc ? argv[0] : NULL);
	free(s.targets[KB_REPORT_LISTENER].data);
	free(s.report.facts.list);
	free(s.report.rows);
	return ret;
}

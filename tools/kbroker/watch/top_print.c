// SPDX-License-Identifier: GPL-2.0-only
/* The watched broker as text; see top.h. Tables have the busiest entries first. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "groups/queue.h"
#include "kbroker.h"
#include "objects.h"
#include "watch/rank.h"
#include "watch/top.h"

/* A table with fewer lines than this says nothing. */
#define TABLE_MIN 4

/* ---- cells ---- */

/* A terminal gets numbers as people read them, a pipe as programs do. */
static void rate_cell(struct kb_table *tab, double rate)
{
	if (rate < 0)
		kb_table_cell(tab, "-");
	else
		kb_table_cell(tab, rate < 10 || !kb.out_tty ? "%.1f" : "%.0f", rate);
}

static void bytes_cell(struct kb_table *tab, double bytes)
{
	char text[16];

	if (bytes < 0)
		kb_table_cell(tab, "-");
	else if (kb.out_tty)
		kb_table_cell(tab, "%s", kb_human_bytes((uint64_t)bytes, text));
	else
		kb_table_cell(tab, "%.0f", bytes);
}

/* a time within which a share of requests ended */
static const char *time_text(double ms, char text[16])
{
	if (ms < 0)
		strcpy(text, "-");
	else if (ms < 1000)
		snprintf(text, 16, "%g ms", ms);
	else
		snprintf(text, 16, "%g s", ms / 1000);
	return text;
}

static void time_cell(struct kb_table *tab, double ms)
{
	char text[16];

	if (kb.out_tty || ms < 0)
		kb_table_cell(tab, "%s", time_text(ms, text));
	else
		kb_table_cell(tab, "%g", ms);
}

/* ---- the order of rows ---- */

static double topic_weight(const struct kb_snap *now, size_t i)
{
	const struct kb_snap_topic *topic = &now->topics[i];

	/* trouble first, the broker's own topics last */
	if (topic->broken || topic->leaderless)
		return 1e18;
	return topic->internal ? -2 : topic->rate;
}

static double group_weight(const struct kb_snap *now, size_t i)
{
	return (double)now->lags[i].records;
}

static double mirror_weight(const struct kb_snap *now, size_t i)
{
	const struct kb_mirror_status *mirror = &now->mirrors.list[i];

	return mirror->state == KB_MIRROR_UP ? (double)kb_mirror_sum(mirror->parts, mirror->parts_count).lag : 1e19;
}

static double process_weight(const struct kb_snap *now, size_t i)
{
	return (double)now->processes[i].records;
}

static double peer_weight(const struct kb_snap *now, size_t i)
{
	(void)now;
	(void)i;
	return 0;
}

/* ---- rows ---- */

static void topic_row(struct kb_table *tab, const struct kb_snap *now, size_t i)
{
	const struct kb_snap_topic *topic = &now->topics[i];

	kb_table_cell(tab, "%s", topic->name);
	rate_cell(tab, topic->rate);
	bytes_cell(tab, topic->byte_rate);
	time_cell(tab, topic->times[KB_PRODUCE].p99);
	time_cell(tab, topic->times[KB_FETCH].p99);
	kb_table_cell(tab, "%" PRId64, topic->records);
	bytes_cell(tab, (double)topic->bytes);
	kb_table_cell(tab, "%zu", topic->count);
	kb_table_cell(tab, "%zu", topic->leaderless);
	kb_table_cell(tab, "%zu", topic->behind);
	kb_table_cell(tab, "%zu", topic->broken);
}

static void group_row(struct kb_table *tab, const struct kb_snap *now, size_t i)
{
	const struct kb_group *group = &now->groups.list[i];

	kb_table_cell(tab, "%s", group->name);
	kb_table_cell(tab, "%s", group->state);
	kb_table_cell(tab, "%" PRIu32, group->members_count);
	rate_cell(tab, now->group_rates[i]);
	kb_table_cell(tab, "%" PRId64 "%s", now->lags[i].records, now->lags[i].unknown ? "+" : "");
	kb_table_span(tab, now->lags[i].ms);
}

static void queue_row(struct kb_table *tab, const struct kb_snap *now, size_t i)
{
	const struct kb_group *group = &now->groups.list[i];
	struct kb_queue sum;

	kb_queue_sum(group, &sum);
	kb_table_cell(tab, "%s", group->name);
	kb_table_known(tab, group->members_count);
	rate_cell(tab, now->group_rates[i]);
	kb_table_cell(tab, "%" PRId64 "%s", KB_QUEUE(&sum, WAITING), now->lags[i].unknown ? "+" : "");
	kb_table_known(tab, KB_QUEUE(&sum, WORKING));
	kb_table_known(tab, KB_QUEUE(&sum, DELAYED));
	kb_table_known(tab, KB_QUEUE(&sum, RETRIES));
	kb_table_known(tab, KB_QUEUE(&sum, DEAD));
	kb_table_known(tab, KB_QUEUE(&sum, LOST));
	kb_table_span(tab, now->lags[i].records ? now->lags[i].ms : -1);
	if (!group->jobs_count)
		kb_table_cell(tab, "-");
	else if (group->jobs->pid < 0)
		kb_table_cell(tab, "%s%s", kb_job_worker(group->jobs), group->jobs_count > 1 ? ",..." : "");
	else
		kb_table_cell(tab, "%s[%" PRId64 "]%s", group->jobs->name, group->jobs->pid,
			      group->jobs_count > 1 ? ",..." : "");
}

static void mirror_row(struct kb_table *tab, const struct kb_snap *now, size_t i)
{
	kb_mirror_row(tab, &now->mirrors.list[i]);
}

static void process_row(struct kb_table *tab, const struct kb_snap *now, size_t i)
{
	const struct kb_snap_process *process = &now->processes[i];
	bool reads = process->direction & KBROKER_DIRECTION_READ;
	bool writes = process->direction & KBROKER_DIRECTION_WRITE;

	kb_table_cell(tab, "%s", process->name);
	kb_table_cell(tab, "%" PRIu32, process->pid);
	kb_table_cell(tab, "%s", process->topic);
	kb_table_cell(tab, "%s%s%s", reads ? "read" : "", reads && writes ? "+" : "", writes ? "write" : "");
	rate_cell(tab, process->rate);
	if (process->follows)
		kb_table_cell(tab, "%" PRId64, process->records);
	else
		kb_table_cell(tab, "-");
	kb_table_span(tab, process->follows ? process->lag_ms : -1);
	kb_table_cell(tab, "%" PRIu64, process->lost);
}

static void peer_row(struct kb_table *tab, const struct kb_snap *now, size_t i)
{
	const struct kb_snap_peer *peer = &now->peers[i];

	kb_table_cell(tab, "%" PRId32, peer->id);
	kb_table_cell(tab, "%s", peer->address);
	kb_table_cell(tab, "%s", peer->fenced ? "fenced" : "alive");
	kb_table_cell(tab, "%zu", peer->leads);
	kb_table_cell(tab, "%zu", peer->replicas);
	kb_table_cell(tab, "%zu", peer->behind);
}

/* ---- tables ---- */

static const char *const topic_heads[] = { "TOPIC", ">RECORDS/S", ">BYTES/S", ">PRODUCE-P99", ">FETCH-P99",
	">RECORDS", ">BYTES", ">PARTITIONS", ">LEADERLESS", ">UNDER-REPLICATED", ">OFFLINE" };
static const char *const group_heads[] = { "GROUP", "STATE", ">MEMBERS", ">RECORDS/S", ">LAG", ">LAG-TIME" };
static const char *const queue_heads[] = { "QUEUE", ">WORKERS", ">JOBS/S", ">WAITING", ">WORKING", ">DELAYED",
	">RETRIES", ">DEAD", ">LOST", ">OLDEST", "HELD-BY" };
static const char *const process_heads[] = { "PROCESS", ">PID", "TOPIC", "OPENED-FOR", ">RECORDS/S", ">LAG",
	">LAG-TIME", ">LOST" };
static const char *const peer_heads[] = { "BROKER", "ADDRESS", "STATE", ">LEADS", ">REPLICAS", ">OUT-OF-SYNC" };

/* what a narrow terminal does not show, the least important first */
static const char *const topic_spare[] = { "RECORDS", "PARTITIONS", "BYTES", "FETCH-P99", "PRODUCE-P99",
	"BYTES/S", NULL };
static const char *const group_spare[] = { "MEMBERS", NULL };
static const char *const queue_spare[] = { "HELD-BY", "DELAYED", "LOST", "RETRIES", "WORKERS", NULL };
static const char *const mirror_spare[] = { "PARTITIONS", "PEER", "AT-RISK", "STOPPED", "LOST", NULL };
static const char *const process_spare[] = { "OPENED-FOR", "RECORDS/S", NULL };
static const char *const peer_spare[] = { "REPLICAS", NULL };

static const struct {
	const char *const *heads;
	const char *const *spare;
	size_t columns;
	double (*weight)(const struct kb_snap *now, size_t i);
	void (*row)(struct kb_table *tab, const struct kb_snap *now, size_t i);
} tables[] = {
	[KB_TOP_TOPICS] = { topic_heads, topic_spare, ARRAY_SIZE(topic_heads), topic_weight, topic_row },
	[KB_TOP_GROUPS] = { group_heads, group_spare, ARRAY_SIZE(group_heads), group_weight, group_row },
	[KB_TOP_QUEUES] = { queue_heads, queue_spare, ARRAY_SIZE(queue_heads), group_weight, queue_row },
	[KB_TOP_MIRRORS] = { kb_mirror_heads, mirror_spare, KB_MIRROR_COLUMNS, mirror_weight, mirror_row },
	[KB_TOP_PROCESSES] = { process_heads, process_spare, ARRAY_SIZE(process_heads), process_weight, process_row },
	[KB_TOP_BROKERS] = { peer_heads, peer_spare, ARRAY_SIZE(peer_heads), peer_weight, peer_row },
};

/* Two tables divide the list of groups between them. */
static bool belongs(const struct kb_snap *now, enum kb_top_part part, size_t i)
{
	return (part != KB_TOP_GROUPS && part != KB_TOP_QUEUES) || now->groups.list[i].share == (part == KB_TOP_QUEUES);
}

static size_t entries(const struct kb_snap *now, enum kb_top_part part)
{
	size_t count = 0, i;

	switch (part) {
	case KB_TOP_TOPICS:
		return now->topics_count;
	case KB_TOP_GROUPS:
	case KB_TOP_QUEUES:
		for (i = 0; i < now->groups.count; i++)
			count += belongs(now, part, i);
		return count;
	case KB_TOP_MIRRORS:
		return now->mirrors.count;
	case KB_TOP_PROCESSES:
		return now->processes_count;
	case KB_TOP_BROKERS:
		return now->peers_count;
	default:
		return 0;
	}
}

static void print_table(const struct kb_snap *now, enum kb_top_part part, size_t rows, size_t columns)
{
	size_t count = entries(now, part), i, n;
	struct kb_rank *list = kb_alloc(count * sizeof(*list));
	struct kb_table *tab = kb_table_new(tables[part].heads, tables[part].columns);

	for (i = 0, n = 0; n < count; i++)
		if (belongs(now, part, i))
			list[n++] = (struct kb_rank){ i, tables[part].weight(now, i) };
	kb_rank_sort(list, count);
	for (i = 0; i < count && i < rows; i++)
		tables[part].row(tab, now, list[i].index);
	putchar('\n');
	kb_table_fit(tab, columns, tables[part].spare);
	kb_table_print(tab);
	free(list);
}

/* Each table gets its share of the lines, and what the ones before it have left. */
static void print_tables(const struct kb_snap *now, size_t rows, size_t columns)
{
	size_t left = 0, share, need, part;

	for (part = 0; part < KB_TOP_ALL; part++)
		left += entries(now, (enum kb_top_part)part) > 0;
	for (part = 0; part < KB_TOP_ALL; part++) {
		/* an empty line and the headings */
		need = entries(now, (enum kb_top_part)part) + 2;
		if (need == 2)
			continue;
		share = rows / left--;
		if (need < share)
			share = need;
		if (share < TABLE_MIN && share < need)
			continue;
		print_table(now, (enum kb_top_part)part, share - 2, columns);
		rows -= share;
	}
}

/* ---- the lines above them ---- */

static void print_head(const struct kb_snap *now)
{
	char time[40], span[24];

	kb_human_time(now->at_ms, time);
	if (now->broker.name)
		kb_section("broker %s (%" PRId32 "), %s, started %s ago, %s", now->broker.name, now->broker.id,
			   kb_broker_state_name(now->broker.state),
			   kb_human_span(now->at_ms - now->broker.started_ms, span), time);
	else
		kb_section("no broker, %s", time);
}

static void print_figures(const struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	struct kb_moment last = kb_watch_last(watch);
	const struct kb_snap_times *produce = &now->times[KB_PRODUCE], *fetch = &now->times[KB_FETCH];
	char in[16], left[16], written[16], unsynced[16], text[4][16], age[24];
	size_t unknown = 0, i;

	for (i = 0; i < now->groups.count; i++)
		unknown += now->lags[i].unknown;
	if (watch->seconds)
		kb_field("records", "%.0f/s produced (%s/s), %.0f/s consumed by groups, lag %" PRId64 "%s", last.in,
			 kb_human_bytes((uint64_t)last.in_bytes, in), last.out, last.lag, unknown ? "+" : "");
	kb_field("latency", "produce %s, 99 %% within %s; fetch %s, 99 %% within %s", time_text(produce->p50, text[0]),
		 time_text(produce->p99, text[1]), time_text(fetch->p50, text[2]), time_text(fetch->p99, text[3]));
	if (now->disk.sized)
		kb_field("disk", "%s, %s free, %s/s written, %.0f %% busy", now->disk.device,
			 kb_human_bytes(now->disk.free, left),
			 kb_human_bytes(now->disk.write_rate > 0 ? (uint64_t)now->disk.write_rate : 0, written),
			 now->disk.busy > 0 ? now->disk.busy * 100 : 0);
	kb_field("syncs", "%.0f/s, %.1f ms each, %s unsynced", now->broker.sync_rate > 0 ? now->broker.sync_rate : 0,
		 now->broker.sync_ms > 0 ? now->broker.sync_ms : 0, kb_human_bytes(now->broker.unsynced, unsynced));
	for (i = 0; i < now->backups.count; i++) {
		const struct kb_fresh_place *place = &now->backups.list[i];

		kb_field("backup", "%s%s, to %s", place->good ? kb_human_span(now->at_ms - place->since_ms, age) :
			 "none",
			 place->good ? " old" : " yet", place->place);
	}
}

/* returns the lines used */
static size_t print_notices(const struct kb_notices *notices, size_t rows)
{
	size_t i, lines = 0;

	for (i = 0; i < notices->count && lines + 2 <= rows; i++) {
		const struct kb_notice *notice = &notices->list[i];
		char *text = kb_disarm(kb_strdup(notice->text)), *command = kb_disarm(kb_strdup(notice->command));
		bool error = notice->level == KB_NOTICE_ERROR;

		printf("%s%s%s %s\n    %s\n", kb_color(error ? KB_RED : KB_YELLOW), error ? "error" : "warning",
		       kb_color(KB_RESET), text, command);
		free(text);
		free(command);
		lines += 2;
	}
	return lines;
}

void kb_top_print(const struct kb_watch *watch, enum kb_top_part part, size_t rows, size_t columns)
{
	const struct kb_snap *now = &watch->now;
	bool running = now->broker.name && now->broker.state == KBROKER_BROKER_STATE_RUNNING;
	size_t used = running ? 5 + now->backups.count : 1;

	print_head(now);
	if (running)
		print_figures(watch);
	rows = rows > used ? rows - used : 0;
	/* with much trouble there is still a table */
	used = print_notices(&watch->notices, rows / 2);
	rows = rows > used ? rows - used : 0;
	if (!running || rows < TABLE_MIN)
		return;
	if (part == KB_TOP_ALL)
		print_tables(now, rows, columns);
	else
		print_table(now, part, rows - 2, columns);
}

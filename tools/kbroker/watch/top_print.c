// SPDX-License-Identifier: GPL-2.0-or-later
/* The watched broker as text; see top.h. Tables have the busiest entries first. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "groups/queue.h"
#include "kbroker.h"
#include "kernel/objects.h"
#include "watch/rank.h"
#include "watch/top.h"
#include "watch/wrap.h"

/* lines of a table beside its rows: an empty one and the headings */
#define TABLE_HEAD	2
/* A table gets this many rows before the next table gets any. */
#define TABLE_ROWS_MIN	3
/* the width of a topic's rates, size and produce time, with enough of its name */
#define TOPIC_WIDTH_MIN	70
/* the place of the figures on a screen */
#define FIGURE_INDENT	10

/**
 * struct page - one attempt to fill the screen
 * @watch: the broker
 * @columns: characters that fit into a line, SIZE_MAX for all
 * @rows: lines that are left for notices and tables
 * @notices: notices that are shown
 * @hidden: rows of each table that are left out
 * @hidden_columns: columns that the tables shown lack
 */
struct page {
	const struct kb_watch *watch;
	size_t columns;
	size_t rows;
	size_t notices;
	size_t hidden[KB_TOP_ALL];
	size_t hidden_columns;
};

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
	if (topic->internal)
		return -2;
	/* Idle topics lie between -1 and 0, the largest first. */
	return topic->rate > 0 ? topic->rate : -1 / ((double)topic->bytes + 1);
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
	kb_group_span_cell(tab, now->lags[i].ms, now->lags[i].at_least);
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
	kb_table_known(tab, KB_QUEUE(&sum, BLOCKED));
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
	if (process->records >= 0)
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
	">OFFSETS", ">BYTES", ">PARTITIONS", ">LEADERLESS", ">UNDER-REPLICATED", ">OFFLINE" };
/* Scripts find the offsets under the heading RECORDS, as in JSON. */
static const char *const script_topic_heads[ARRAY_SIZE(topic_heads)] = { "TOPIC", ">RECORDS/S", ">BYTES/S",
	">PRODUCE-P99", ">FETCH-P99", ">RECORDS", ">BYTES", ">PARTITIONS", ">LEADERLESS", ">UNDER-REPLICATED",
	">OFFLINE" };
static const char *const group_heads[] = { "GROUP", "STATE", ">MEMBERS", ">RECORDS/S", ">LAG", ">LAG-TIME" };
static const char *const queue_heads[] = { "QUEUE", ">WORKERS", ">JOBS/S", ">WAITING", ">WORKING", ">DELAYED",
	">RETRIES", ">DEAD", ">LOST", ">OLDEST", "HELD-BY", ">BLOCKED" };
static const char *const process_heads[] = { "PROCESS", ">PID", "TOPIC", "OPENED-FOR", ">RECORDS/S", ">LAG",
	">LAG-TIME", ">LOST" };
static const char *const peer_heads[] = { "BROKER", "ADDRESS", "STATE", ">LEADS", ">REPLICAS", ">OUT-OF-SYNC" };

/* Columns that a narrow terminal omits, the least important first */
static const char *const group_spare[] = { "MEMBERS", NULL };
static const char *const queue_spare[] = { "HELD-BY", "BLOCKED", "DELAYED", "LOST", "RETRIES", "WORKERS", NULL };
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
	[KB_TOP_TOPICS] = { topic_heads, NULL, ARRAY_SIZE(topic_heads), topic_weight, topic_row },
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

/* the spare columns of topics; one that counts trouble goes first if it is all zeros, and stays otherwise */
static void choose_topic_spare(const struct kb_snap *now, size_t columns, const char **spare)
{
	static const char *const heads[] = { "OFFLINE", "UNDER-REPLICATED", "LEADERLESS" };
	size_t trouble[ARRAY_SIZE(heads)] = { 0 }, width = TOPIC_WIDTH_MIN, i;

	for (i = 0; i < now->topics_count; i++) {
		trouble[0] += now->topics[i].broken;
		trouble[1] += now->topics[i].behind;
		trouble[2] += now->topics[i].leaderless;
	}
	for (i = 0; i < ARRAY_SIZE(heads); i++) {
		if (trouble[i])
			width += strlen(heads[i]) + 2;
		else
			*spare++ = heads[i];
	}
	*spare++ = "OFFSETS";
	*spare++ = "FETCH-P99";
	*spare++ = "PARTITIONS";
	/* In a wider terminal long names are cut instead. */
	if (columns < width) {
		*spare++ = "PRODUCE-P99";
		*spare++ = "BYTES/S";
		*spare++ = "BYTES";
	}
	*spare = NULL;
}

/* the number of headings, which are words in capitals, in the first line of a table */
static size_t count_heads(const char *text)
{
	bool in_word = false;
	size_t count = 0;

	for (; *text && *text != '\n'; text++) {
		if (*text == ' ' || *text == '\t') {
			in_word = false;
		} else if (*text >= 'A' && *text <= 'Z' && !in_word) {
			in_word = true;
			count++;
		}
	}
	return count;
}

static void print_table(struct page *page, enum kb_top_part part, size_t rows)
{
	const struct kb_snap *now = &page->watch->now;
	size_t count = entries(now, part), i, n;
	struct kb_rank *list = kb_alloc(count * sizeof(*list));
	const bool script = part == KB_TOP_TOPICS && page->columns == SIZE_MAX;
	struct kb_table *tab = kb_table_new(script ? script_topic_heads : tables[part].heads, tables[part].columns);
	const char *topic_spare[ARRAY_SIZE(topic_heads)];
	struct kb_draft draft;

	for (i = 0, n = 0; n < count; i++)
		if (belongs(now, part, i))
			list[n++] = (struct kb_rank){ i, tables[part].weight(now, i) };
	kb_rank_sort(list, count);
	for (i = 0; i < count && i < rows; i++)
		tables[part].row(tab, now, list[i].index);
	page->hidden[part] = count - i;
	if (part == KB_TOP_TOPICS)
		choose_topic_spare(now, page->columns, topic_spare);
	kb_table_fit(tab, page->columns, part == KB_TOP_TOPICS ? topic_spare : tables[part].spare);
	kb_draft_begin(&draft);
	kb_table_print(tab);
	kb_draft_end(&draft);
	page->hidden_columns += tables[part].columns - count_heads(draft.text);
	printf("\n%s", draft.text);
	free(draft.text);
	free(list);
}

/* The tables get a few rows each, in their order, and then the remaining lines in turn. */
static void print_tables(struct page *page)
{
	size_t rows[KB_TOP_ALL] = { 0 }, part, before;

	for (part = 0; part < KB_TOP_ALL; part++) {
		size_t first = MIN(page->hidden[part], TABLE_ROWS_MIN);

		if (first && TABLE_HEAD + first <= page->rows) {
			rows[part] = first;
			page->rows -= TABLE_HEAD + first;
		}
	}
	do {
		before = page->rows;
		for (part = 0; part < KB_TOP_ALL && page->rows; part++) {
			if (rows[part] && rows[part] < page->hidden[part]) {
				rows[part]++;
				page->rows--;
			}
		}
	} while (page->rows != before);
	for (part = 0; part < KB_TOP_ALL; part++)
		if (rows[part])
			print_table(page, (enum kb_top_part)part, rows[part]);
}

/* ---- the lines above them ---- */

static void print_head(const struct kb_snap *now, size_t columns)
{
	/* Scripts find the time after the last comma. */
	const char *before_time = columns == SIZE_MAX ? "," : "; now";
	char time[40], span[24], *text;

	kb_human_time(now->at_ms, time);
	if (now->broker.name)
		text = kb_asprintf("broker %s (%" PRId32 "), %s, started %s ago%s %s", now->broker.name,
				   now->broker.id, kb_broker_state_name(now->broker.state),
				   kb_human_span(now->at_ms - now->broker.started_ms, span), before_time, time);
	else
		text = kb_asprintf("no broker, %s", time);
	fputs(kb_color(KB_BOLD), stdout);
	kb_wrap_text(kb_disarm(text), 0, 2, columns);
	fputs(kb_color(KB_RESET), stdout);
	free(text);
}

/* takes @text, which is malloc()ed */
static void print_figure(size_t columns, const char *name, char *text)
{
	if (columns == SIZE_MAX) {
		kb_field(name, "%s", text);
	} else {
		printf("  %s%-*s%s", kb_color(KB_DIM), FIGURE_INDENT - 2, name, kb_color(KB_RESET));
		kb_wrap_text(kb_disarm(text), FIGURE_INDENT, FIGURE_INDENT, columns);
	}
	free(text);
}

static void print_remote(const struct kb_snap *now, size_t columns)
{
	struct kb_remote_sum sum = { 0 };
	char size[16], lag[16], span[24];

	for (size_t i = 0; i < now->parts_count; i++)
		kb_remote_add(&sum, &now->parts[i].remote);
	if (sum.tiered)
		print_figure(columns, "remote",
			     kb_asprintf("%s stored, upload lag %s, %s",
					 kb_human_bytes(sum.bytes, size),
					 kb_human_bytes(sum.lag_bytes, lag),
					 kb_human_span((int64_t)sum.lag_ms, span)));
}

static void print_figures(const struct kb_watch *watch, size_t columns)
{
	const struct kb_snap *now = &watch->now;
	struct kb_moment last = kb_watch_last(watch);
	const struct kb_snap_times *produce = &now->times[KB_PRODUCE], *fetch = &now->times[KB_FETCH];
	char in[16], left[16], written[16], unsynced[16], text[4][16], age[24];
	size_t unknown = 0, i;

	for (i = 0; i < now->groups.count; i++)
		unknown += now->lags[i].unknown;
	if (watch->seconds)
		print_figure(columns, "records",
			     kb_asprintf("%.0f/s produced (%s/s), %.0f/s consumed by groups, lag %" PRId64 "%s",
					 last.in, kb_human_bytes((uint64_t)last.in_bytes, in), last.out, last.lag,
					 unknown ? "+" : ""));
	print_figure(columns, "latency",
		     kb_asprintf("produce %s, 99 %% within %s; fetch %s, 99 %% within %s",
				 time_text(produce->p50, text[0]), time_text(produce->p99, text[1]),
				 time_text(fetch->p50, text[2]), time_text(fetch->p99, text[3])));
	if (now->disk.sized)
		print_figure(columns, "disk",
			     kb_asprintf("%s, %s free, %s/s written, %.0f %% busy", now->disk.device,
					 kb_human_bytes(now->disk.free, left),
					 kb_human_bytes((uint64_t)MAX(now->disk.write_rate, 0), written),
					 MAX(now->disk.busy, 0) * 100));
	print_figure(columns, "syncs",
		     kb_asprintf("%.0f/s, %.1f ms each, %s unsynced", MAX(now->broker.sync_rate, 0),
				 MAX(now->broker.sync_ms, 0), kb_human_bytes(now->broker.unsynced, unsynced)));
	print_remote(now, columns);
	for (i = 0; i < now->backups.count; i++) {
		const struct kb_fresh_place *place = &now->backups.list[i];
		const char *span = place->good ? kb_human_span(now->at_ms - place->since_ms, age) : "none";

		print_figure(columns, "backup",
			     kb_asprintf("%s %s, to %s", span, place->good ? "old" : "yet", place->place));
	}
}

static void print_notice(const struct kb_notice *notice, size_t columns)
{
	char *text = kb_disarm(kb_asprintf(notice->on_node ? "%s On node %d:" : "%s", notice->text,
					   notice->node));
	char *command = kb_disarm(kb_strdup(notice->command));
	bool error = notice->level >= KB_NOTICE_ERROR;
	const char *level = kb_notice_level_name(notice);

	printf("%s%s%s ", kb_color(error ? KB_RED : KB_YELLOW), level, kb_color(KB_RESET));
	kb_wrap_text(text, strlen(level) + 1, 2, columns);
	kb_wrap_command(command, columns);
	free(text);
	free(command);
}

/* Notices are shown whole or not at all. They leave @keep lines to the tables, but the first one may take these. */
static void print_notices(struct page *page, size_t keep)
{
	const struct kb_notices *notices = &page->watch->notices;
	struct kb_draft draft;
	bool fits = true;
	size_t lines;

	while (fits && page->notices < notices->count) {
		kb_draft_begin(&draft);
		print_notice(&notices->list[page->notices], page->columns);
		lines = kb_draft_end(&draft);
		fits = lines + (page->notices ? keep : 0) <= page->rows;
		if (fits) {
			fputs(draft.text, stdout);
			page->rows -= lines;
			page->notices++;
		}
		free(draft.text);
	}
}

/* ---- the whole screen ---- */

/* @hint: the key that shows them; @any: the list has begun */
static void list_hidden(size_t count, const char *one, const char *many, const char *hint, bool *any)
{
	if (!count)
		return;
	printf("%s%zu %s%s", *any ? ", " : "not shown: ", count, count == 1 ? one : many, hint);
	*any = true;
}

static void print_hidden(const struct page *page, enum kb_top_part view)
{
	static const struct {
		const char *one, *many, *hint;
	} names[] = {
		[KB_TOP_TOPICS] = { "topic", "topics", " (t)" },
		[KB_TOP_GROUPS] = { "group", "groups", " (g)" },
		[KB_TOP_QUEUES] = { "queue", "queues", " (j)" },
		[KB_TOP_MIRRORS] = { "mirror", "mirrors", " (m)" },
		[KB_TOP_PROCESSES] = { "process", "processes", " (p)" },
		[KB_TOP_BROKERS] = { "broker", "brokers", " (b)" },
	};
	const struct kb_notices *notices = &page->watch->notices;
	const char *hint = view == KB_TOP_NOTICES ? "" : " (w)";
	struct kb_draft draft;
	size_t errors = 0, i;
	bool any = false;

	for (i = page->notices; i < notices->count; i++)
		errors += notices->list[i].level >= KB_NOTICE_ERROR;
	kb_draft_begin(&draft);
	list_hidden(errors, "error", "errors", hint, &any);
	list_hidden(notices->count - page->notices - errors, "warning", "warnings", hint, &any);
	for (i = 0; i < KB_TOP_ALL; i++)
		list_hidden(page->hidden[i], names[i].one, names[i].many, i == view ? "" : names[i].hint, &any);
	list_hidden(page->hidden_columns, "column", "columns", "", &any);
	fputs("; --batch prints all", stdout);
	kb_draft_end(&draft);
	if (any) {
		fputs(kb_color(errors ? KB_RED : KB_BOLD), stdout);
		kb_wrap_text(draft.text, 0, 2, page->columns);
		fputs(kb_color(KB_RESET), stdout);
	}
	free(draft.text);
}

/* @rows: lines for notices and tables */
static void print_page(const struct kb_watch *watch, enum kb_top_part view, size_t rows, size_t columns)
{
	struct page page = { .watch = watch, .columns = columns, .rows = rows };
	const struct kb_snap *now = &watch->now;
	bool running = now->broker.name && now->broker.state == KBROKER_BROKER_STATE_RUNNING;
	size_t need = 0, part;

	print_head(now, columns);
	if (running)
		print_figures(watch, columns);
	else
		view = KB_TOP_NOTICES;
	for (part = 0; part < KB_TOP_ALL; part++) {
		if (view == KB_TOP_ALL || view == part)
			page.hidden[part] = entries(now, (enum kb_top_part)part);
		if (page.hidden[part])
			need += TABLE_HEAD + page.hidden[part];
	}
	if (view == KB_TOP_ALL || view == KB_TOP_NOTICES) {
		print_notices(&page, MIN(need, rows / 2));
		print_tables(&page);
	} else if (rows > TABLE_HEAD) {
		print_table(&page, view, rows - TABLE_HEAD);
	}
	print_hidden(&page, view);
}

/* The figures and the last line take as many lines as their texts need, so the rest shrinks until the page fits. */
void kb_top_print(const struct kb_watch *watch, enum kb_top_part part, size_t rows, size_t columns)
{
	struct kb_draft draft;
	size_t room;

	for (room = rows; ; room--) {
		kb_draft_begin(&draft);
		print_page(watch, part, room, MAX(columns, KB_WRAP_COLUMNS_MIN));
		if (kb_draft_end(&draft) <= rows || !room)
			break;
		free(draft.text);
	}
	fputs(draft.text, stdout);
	free(draft.text);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker log check": print the findings about a partition's directory, or about a broker's. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "broker/hidden_files.h"
#include "log/check.h"
#include "log/inventory.h"

static int status_of(const struct kb_problems *problems)
{
	if (problems->errors || (problems->warnings && kb_opt_has("strict")))
		return KB_REFUSED;
	return KB_OK;
}

static void print_json(const struct kb_checked *c, struct kb_json *js)
{
	const struct kb_scan *scan = &c->scan;

	kb_json_object(js, NULL);
	kb_json_string(js, "directory", scan->dir.path);
	kb_json_string(js, "topic", scan->dir.topic);
	kb_json_s64(js, "partition", scan->dir.partition);
	kb_json_array(js, "problems");
	kb_problems_print(&c->problems, js);
	kb_json_array_end(js);
	kb_json_u64(js, "segments", scan->dir.segments_count);
	kb_json_u64(js, "batches", c->batches);
	kb_json_u64(js, "records", c->records);
	kb_json_u64(js, "bytes", c->bytes);
	kb_json_u64(js, "journal_bytes", scan->journal_bytes);
	kb_json_s64(js, "start_offset", c->start);
	kb_json_s64(js, "end_offset", scan->next);
	kb_json_s64(js, "recovery_point", scan->log->offset[KB_RECOVERY_POINTS]);
	kb_json_bool(js, "clean", scan->dir.clean);
	kb_json_u64(js, "errors", c->problems.errors);
	kb_json_u64(js, "warnings", c->problems.warnings);
	kb_json_object_end(js);
}

static void print_text(const struct kb_checked *c)
{
	const struct kb_problems *problems = &c->problems;
	const struct kb_scan *scan = &c->scan;
	char size[16];

	kb_problems_print(problems, NULL);
	printf("%s%s%s: %s: %zu segments, %" PRIu64 " batches, %" PRIu64 " records, %s",
	       kb_color(problems->errors ? KB_RED : KB_GREEN), problems->errors ? "BAD" : "good",
	       kb_color(KB_RESET), scan->dir.path, scan->dir.segments_count, c->batches, c->records,
	       kb_human_bytes(c->bytes, size));
	if (scan->journal_bytes)
		printf(" (%s only in the journal)", kb_human_bytes(scan->journal_bytes, size));
	if (c->start >= 0)
		printf(", offsets %" PRId64 " to %" PRId64, c->start, scan->next - 1);
	if (problems->count)
		printf(", %u errors, %u warnings", problems->errors, problems->warnings);
	putchar('\n');
}

/* @quiet: print nothing unless it has an error. @damaged is set if it has. */
static int check_log(const struct kb_log *log, bool quiet, bool *damaged, struct kb_json *js)
{
	struct kb_checked c;
	int ret = kb_check_log(log, &c);

	if (ret == KB_OK && !c.scan.dir.segments_count && !log->own)
		ret = kb_fail(ENOENT, "a partition directory is BROKER-DIRECTORY/TOPIC-PARTITION",
			      "%s is not a partition directory: it has no .log file", log->path);
	if (ret == KB_OK && (!quiet || c.problems.errors)) {
		if (kb.json)
			print_json(&c, js);
		else
			print_text(&c);
		ret = status_of(&c.problems);
		*damaged |= c.problems.errors > 0;
	}
	kb_checked_release(&c);
	return ret;
}

static void advise(const struct kb_brokerdir *inv)
{
	if (kb.json || !kb_is_broker_dir(inv->top))
		return;
	printf("%sStop the broker, and run 'kbroker repair --dir %s'. It asks before it acts.\n",
	       inv->member ? "A cluster copies corrupt logs from other replicas. If it cannot:\n" :
			     "", inv->top);
}

static int check_broker(const char *path, struct kb_json *js)
{
	struct kb_brokerdir inv;
	const struct kb_log *log;
	bool damaged;
	size_t i;
	int ret;

	kb_brokerdir_take(path, &inv);
	damaged = inv.problems.errors;
	ret = status_of(&inv.problems);
	if (inv.error)
		ret = kb_fail(inv.error, NULL, "cannot read directory %s: %s", path,
			      strerror(inv.error));
	for (i = 0; i < inv.count; i++) {
		log = &inv.logs[i];
		if (log->kind == KB_LOG_LIVE || log->kind == KB_LOG_DELETED)
			ret |= check_log(log, log->kind == KB_LOG_DELETED, &damaged, js);
	}
	if (kb.json && inv.problems.count) {
		kb_json_object(js, NULL);
		kb_json_string(js, "directory", path);
		kb_json_array(js, "problems");
		kb_problems_print(&inv.problems, js);
		kb_json_array_end(js);
		kb_json_u64(js, "errors", inv.problems.errors);
		kb_json_u64(js, "warnings", inv.problems.warnings);
		kb_json_object_end(js);
	} else {
		kb_problems_print(&inv.problems, js);
	}
	if (damaged)
		advise(&inv);
	kb_brokerdir_release(&inv);
	return kb_hidden_warn(path) && kb_opt_has("strict") ? KB_REFUSED : ret;
}

/* The directory above tells what the log should have, even if the log's own one is missing. */
static int check_partition(const char *path, struct kb_json *js)
{
	char *real = realpath(path, NULL) ?: kb_asprintf("%s%s", *path == '/' ? "" : "./", path);
	char *name = strrchr(real, '/') + 1, *above = kb_asprintf("%.*s", (int)(name - real), real);
	struct kb_log log = { .topic = name, .partition = -1, .may_gap = true };
	struct kb_brokerdir inv;
	bool damaged = false;
	size_t i;
	int ret;

	kb_brokerdir_take(above, &inv);
	for (i = 0; i < inv.count; i++)
		if (!strcmp(strrchr(inv.logs[i].path, '/') + 1, name))
			log = inv.logs[i];
	log.top = inv.top;
	log.path = kb_strdup(path);
	ret = check_log(&log, false, &damaged, js);
	if (damaged)
		advise(&inv);
	kb_brokerdir_release(&inv);
	free(log.path);
	free(above);
	free(real);
	return ret;
}

static int check_path(const char *path, void *js)
{
	return kb_is_broker_dir(path) ? check_broker(path, js) : check_partition(path, js);
}

/** kb_log_check() - "kbroker log check DIR..." */
int kb_log_check(int argc, char **argv)
{
	struct kb_json js;
	int ret;

	kb_json_init(&js, stdout, true);
	if (kb.json)
		kb_json_array(&js, NULL);
	ret = kb_each_arg(argc, argv, check_path, &js);
	if (kb.json) {
		kb_json_array_end(&js);
		kb_json_finish(&js);
	}
	return ret;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Waits for readiness, and prints the report; see ready.h. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "broker/ready.h"

#define STEP_MS		250
#define PARTITIONS_MAX	10

json_t *kb_ready_report(const char *readiness, const char *message)
{
	return json_pack("{sb ss ss*}", "ready", !message, "readiness", readiness,
			 "message", message);
}

bool kb_ready_is(const json_t *report)
{
	return json_is_true(json_object_get(report, "ready"));
}

static const char *text_of(const json_t *object, const char *name)
{
	return json_string_value(json_object_get(object, name)) ?: "";
}

static long long number_of(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

static void print_partition(const json_t *part)
{
	const char *awaited = text_of(part, "awaited");
	long long lag = number_of(part, "lag"), leader = number_of(part, "leader");

	printf("  %s/%lld ", text_of(part, "topic"), number_of(part, "partition"));
	if (!strcmp(awaited, "state"))
		puts("has not been received from the controller, or its log cannot be created");
	else if (!strcmp(awaited, "log"))
		puts("has a log that is lost or being repaired");
	else if (leader < 0)
		puts("is changing its leader");
	else if (!json_object_get(part, "lag"))
		printf("has not been fetched from node %lld yet\n", leader);
	else if (lag)
		printf("is %lld record%s behind node %lld\n", lag, lag == 1 ? "" : "s", leader);
	else
		printf("has caught up with node %lld, but is not in the ISR yet\n", leader);
}

static void print_node(const json_t *report)
{
	const json_t *parts = json_object_get(report, "partitions");
	size_t count = json_array_size(parts);
	char *message = kb_advice(text_of(report, "message"));

	if (json_object_get(report, "node"))
		printf("Node %lld", number_of(report, "node"));
	else
		fputs("The broker", stdout);
	if (kb_ready_is(report))
		puts(" is ready.");
	else
		printf(" is not ready: %s.\n", message);
	free(message);
	for (size_t i = 0; i < MIN(count, PARTITIONS_MAX); i++)
		print_partition(json_array_get(parts, i));
	if (count > PARTITIONS_MAX)
		printf("  and %zu more, which --json lists\n", count - PARTITIONS_MAX);
}

static void print_report(const json_t *report)
{
	const json_t *nodes = json_object_get(report, "nodes");

	if (kb.json) {
		json_dumpf(report, stdout, JSON_INDENT(2));
		putchar('\n');
		return;
	}
	if (kb.quiet)
		return;
	if (!json_array_size(nodes))
		print_node(report);
	for (size_t i = 0; i < json_array_size(nodes); i++)
		print_node(json_array_get(nodes, i));
}

static int left_until(int64_t end_ms)
{
	return MAX(MIN(end_ms - kb_mono_ms(), INT_MAX), 0);
}

/* Returns the last report. */
static json_t *wait_until(kb_ready_source source, int64_t end_ms)
{
	struct kb_progress progress;
	json_t *report;

	kb_progress_start(&progress, "not ready:");
	for (;;) {
		report = source(progress.on, left_until(end_ms));
		if (!report || kb_ready_is(report) || !left_until(end_ms))
			break;
		kb_progress_update(&progress, 0, 0, "%s", text_of(report, "message"));
		json_decref(report);
		kb_poll(NULL, 0, MIN(left_until(end_ms), STEP_MS));
	}
	kb_progress_end(&progress);
	return report;
}

int kb_ready_run(kb_ready_source source)
{
	int64_t timeout_ms = kb_opt_has("wait") ? INT64_MAX / 2 : 0;
	json_t *report;
	bool is_ready;

	if (kb_arg_span("--timeout", kb_opt_get("timeout"), 0, INT32_MAX, &timeout_ms))
		return KB_USAGE;
	report = timeout_ms ? wait_until(source, kb_mono_ms() + timeout_ms) : source(!kb.quiet, 0);
	if (timeout_ms && !kb.quiet && !strcmp(text_of(report, "readiness"), "catching-up")) {
		json_decref(report);
		report = source(true, 0);
	}
	if (!report)
		return KB_REFUSED;
	is_ready = kb_ready_is(report);
	print_report(report);
	json_decref(report);
	return kb_out_check() ?: is_ready ? KB_OK : KB_REFUSED;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* The status of mirrors as JSON and as tables; see status.h. What is not known is null, or a dash. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/json.h"
#include "kbroker.h"
#include "mirror/status.h"

/* Stopped partitions of a mirror that are named below the table */
#define NAMED_MAX 10

/* The last lag of a mirror that has ended would look healthy. */
static struct kb_mirror_sum current_sum(const struct kb_mirror_status *mirror)
{
	struct kb_mirror_sum sum = kb_mirror_sum(mirror->parts, mirror->parts_count);

	if (mirror->state >= KB_MIRROR_STALLED) {
		sum.lag = -1;
		sum.lag_ms = -1;
	}
	return sum;
}

void kb_mirror_part_json(struct kb_json *js, const struct kb_mirror_part *part)
{
	kb_json_object(js, NULL);
	kb_json_name(js, "topic", part->topic);
	kb_json_known(js, "partition", part->partition);
	kb_json_known(js, "position", part->position);
	kb_json_known(js, "end_offset", part->end);
	kb_json_known(js, "lag_records", kb_mirror_part_lag(part));
	kb_json_known(js, "lag_ms", part->lag_ms);
	kb_json_s64(js, "at_risk_records", part->at_risk);
	kb_json_s64(js, "lost_records", part->lost);
	kb_json_known(js, "lost_at_ms", part->lost_ms ?: -1);
	kb_json_name(js, "stopped", part->stopped);
	kb_json_name(js, "waiting", part->waiting);
	kb_json_object_end(js);
}

void kb_mirror_json(struct kb_json *js, const struct kb_mirror_status *mirror, bool parts)
{
	struct kb_mirror_sum sum = current_sum(mirror);
	size_t i;

	kb_json_object(js, NULL);
	kb_json_name(js, "mirror", mirror->name);
	kb_json_string(js, "direction", kb_mirror_direction_name(mirror->direction));
	kb_json_name(js, "peer", mirror->peer ? mirror->peer : "");
	kb_json_string(js, "state", kb_mirror_state_name(mirror->state));
	kb_json_name(js, "error", mirror->error);
	kb_json_known(js, "pid", mirror->state == KB_MIRROR_ENDED ? -1 : mirror->pid);
	kb_json_s64(js, "since_ms", mirror->since_ms);
	kb_json_s64(js, "updated_ms", mirror->updated_ms);
	kb_json_s64(js, "records", mirror->records);
	kb_json_s64(js, "bytes", mirror->bytes);
	if (mirror->rate < 0)
		kb_json_null(js, "records_per_second");
	else
		kb_json_double(js, "records_per_second", mirror->rate);
	kb_json_u64(js, "partitions", sum.partitions);
	kb_json_u64(js, "stopped", sum.stopped);
	kb_json_known(js, "lag_records", sum.lag);
	kb_json_known(js, "lag_ms", sum.lag_ms);
	kb_json_s64(js, "at_risk_records", sum.at_risk);
	kb_json_s64(js, "lost_records", sum.lost);
	if (parts) {
		kb_json_array(js, "partitions_list");
		for (i = 0; i < mirror->parts_count; i++)
			kb_mirror_part_json(js, &mirror->parts[i]);
		kb_json_array_end(js);
	}
	kb_json_object_end(js);
}

const char *const kb_mirror_heads[] = { "MIRROR", "DIRECTION", "PEER", "STATE", ">PARTITIONS", ">RECORDS/S", ">LAG",
	">LAG-TIME", ">STOPPED", ">AT-RISK", ">LOST" };

void kb_mirror_row(struct kb_table *tab, const struct kb_mirror_status *mirror)
{
	struct kb_mirror_sum sum = current_sum(mirror);

	kb_table_cell(tab, "%s", mirror->name);
	kb_table_cell(tab, "%s", kb_mirror_direction_name(mirror->direction));
	kb_table_cell(tab, "%s", mirror->peer);
	kb_table_cell(tab, "%s", kb_mirror_state_name(mirror->state));
	kb_table_cell(tab, "%zu", sum.partitions);
	if (mirror->rate < 0)
		kb_table_cell(tab, "-");
	else
		kb_table_cell(tab, mirror->rate < 10 || !kb.out_tty ? "%.1f" : "%.0f", mirror->rate);
	kb_table_known(tab, sum.lag);
	kb_table_span(tab, sum.lag_ms);
	kb_table_cell(tab, "%zu", sum.stopped);
	kb_table_known(tab, sum.at_risk);
	kb_table_known(tab, sum.lost);
}

static void part_row(struct kb_table *tab, const char *mirror, const struct kb_mirror_part *part)
{
	kb_table_cell(tab, "%s", mirror);
	kb_table_cell(tab, "%s", part->topic);
	kb_table_known(tab, part->partition);
	kb_table_known(tab, part->position);
	kb_table_known(tab, part->end);
	kb_table_known(tab, kb_mirror_part_lag(part));
	kb_table_span(tab, part->lag_ms);
	kb_table_known(tab, part->at_risk);
	kb_table_known(tab, part->lost);
	kb_table_cell(tab, "%s", part->stopped ? part->stopped : "-");
}

static int print_parts(const struct kb_mirrors *mirrors)
{
	static const char *const heads[] = { "MIRROR", "TOPIC", ">PARTITION", ">POSITION", ">END", ">LAG", ">LAG-TIME",
		">AT-RISK", ">LOST", "STOPPED" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	size_t i, n;

	for (i = 0; i < mirrors->count; i++)
		for (n = 0; n < mirrors->list[i].parts_count; n++)
			part_row(tab, mirrors->list[i].name, &mirrors->list[i].parts[n]);
	return kb_table_print(tab);
}

char *kb_mirror_part_name(const struct kb_mirror_part *part)
{
	return part->partition < 0 ? kb_strdup(part->topic) : kb_asprintf("%s/%" PRId32, part->topic, part->partition);
}

static void remark_stopped(const struct kb_mirror_status *mirror)
{
	size_t i, stopped = 0;
	char *name;

	for (i = 0; i < mirror->parts_count; i++) {
		if (!mirror->parts[i].stopped || stopped++ >= NAMED_MAX)
			continue;
		name = kb_mirror_part_name(&mirror->parts[i]);
		kb_remark("%s: %s is stopped: %s", mirror->name, name, mirror->parts[i].stopped);
		free(name);
	}
	if (stopped > NAMED_MAX)
		kb_remark("%s: %zu more partitions are stopped", mirror->name, stopped - NAMED_MAX);
}

static void remark_waiting(const struct kb_mirror_status *mirror)
{
	const struct kb_mirror_part *first = NULL;
	size_t i, count = 0;
	char *name;

	for (i = 0; i < mirror->parts_count && mirror->state == KB_MIRROR_UP; i++)
		if (mirror->parts[i].waiting && !count++)
			first = &mirror->parts[i];
	if (!first)
		return;
	name = kb_mirror_part_name(first);
	kb_remark("%s: %s waits for %s", mirror->name, name, first->waiting);
	if (count > 1)
		kb_remark("%s: %zu more partitions are waiting", mirror->name, count - 1);
	free(name);
}

int kb_mirrors_print(const struct kb_mirrors *mirrors, bool parts)
{
	struct kb_table *tab;
	struct kb_json js;
	size_t i;
	int ret;

	if (kb.json) {
		kb_json_init(&js, stdout, kb.out_tty);
		kb_json_array(&js, NULL);
		for (i = 0; i < mirrors->count; i++)
			kb_mirror_json(&js, &mirrors->list[i], true);
		kb_json_array_end(&js);
		kb_json_finish(&js);
		return kb_out_check();
	}
	if (parts) {
		ret = print_parts(mirrors);
	} else {
		tab = kb_table_new(kb_mirror_heads, KB_MIRROR_COLUMNS);
		for (i = 0; i < mirrors->count; i++)
			kb_mirror_row(tab, &mirrors->list[i]);
		ret = kb_table_print(tab);
	}
	for (i = 0; i < mirrors->count; i++) {
		if (mirrors->list[i].error)
			kb_remark("%s: %s", mirrors->list[i].name, mirrors->list[i].error);
		if (!parts)
			remark_stopped(&mirrors->list[i]);
		remark_waiting(&mirrors->list[i]);
	}
	return ret;
}

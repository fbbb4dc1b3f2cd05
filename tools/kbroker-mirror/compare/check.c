// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker mirror --check" and "--acls": compare a following mirror with its source, and print the result. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker-mirror/compare/access.h"
#include "kbroker-mirror/compare/compare.h"
#include "kbroker-mirror/text.h"
#include "mirror/program.h"

/* --compression is advised if it saves this part of the room. */
#define WORTH_PACKING	0.25

static void note_left_out(struct kb_comparison *c)
{
	struct kb_patterns names = { 0 };
	size_t i;

	for (i = 0; i < c->survey->left_out.count; i++) {
		const char *name = c->survey->left_out.list[i];

		/* kb_compare_topics() has named the others. */
		if (!kb_is_of_brokers(name) &&
		    (c->mirror->topics.count || kb_patterns_match(&c->mirror->excluded, name)))
			kb_patterns_add(&names, name);
	}
	kb_compare_note_names(c, "these topics are excluded by the mirror's patterns", &names);
	kb_patterns_free(&names);
	if (!c->survey->count)
		kb_finding_add(&c->findings, KB_FINDING_DIFFERS, NULL,
			       "the source has no topic for this mirror, or shows none to this user");
}

static double room_of(const struct kb_pair *pair)
{
	return kb_pair_codec(pair) ? pair->packed : pair->bytes;
}

static void note_room(struct kb_comparison *c)
{
	double room = 0, packed = 0;
	char size[16];
	size_t i;

	for (i = 0; i < c->count; i++) {
		room += room_of(&c->pairs[i]);
		packed += c->pairs[i].packed;
	}
	if (room >= 1)
		kb_finding_add(&c->findings, KB_FINDING_NOTE, NULL,
			       "the records that are not copied yet need about %s for each replica",
			       kb_human_bytes(room, size));
	if (c->mirror->codec < 0 && packed < (1 - WORTH_PACKING) * room)
		kb_finding_add(&c->findings, KB_FINDING_NOTE, NULL,
			       "--compression zstd is advisable: with it they need about %s",
			       kb_human_bytes(packed, size));
}

static int compare(struct kb_comparison *c, int64_t samples)
{
	struct kb_source *committed = kb_source_new(c->mirror, KB_SOURCE_COMMITTED);
	struct kb_fetcher *fetcher = committed ? kb_fetcher_new(c->mirror) : NULL;
	static struct kb_source_groups groups;
	int ret;

	if (!fetcher)
		return KB_REFUSED;
	c->stable = kb_source_survey(committed, false);
	kb_source_groups(c->source, &groups);
	c->groups = &groups;
	ret = kb_compare_topics(c) ?: kb_compare_groups(c, true) ?: kb_compare_records(c, fetcher, samples) ?:
	      kb_estimate(c, fetcher);
	if (ret)
		return ret;
	kb_compare_configs(c);
	note_left_out(c);
	note_room(c);
	return KB_OK;
}

/* ---- the result ---- */

static const char *local_state(const struct kb_pair *pair)
{
	return !pair->local ? "missing" : pair->followed ? "mirror" : pair->promoted ? "promoted" : "local";
}

static void print_table(const struct kb_comparison *c)
{
	static const char *const heads[] = { "TOPIC", ">PARTITIONS", "HERE", ">EQUAL", ">TO-COPY", ">DISK" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct kb_pair *pair;
	char size[16];

	for (pair = c->pairs; pair < c->pairs + c->count; pair++) {
		kb_table_cell(tab, "%s", pair->source->name);
		kb_table_known(tab, pair->source->partitions);
		kb_table_cell(tab, "%s", local_state(pair));
		kb_table_known(tab, pair->compared);
		kb_table_known(tab, pair->missing);
		kb_table_cell(tab, "%s", kb_human_bytes(room_of(pair), size));
	}
	kb_table_print(tab);
}

static void print_json(const struct kb_comparison *c)
{
	const struct kb_pair *pair;
	struct kb_json js;

	kb_json_init(&js, stdout, kb.out_tty);
	kb_json_object(&js, NULL);
	kb_json_array(&js, "topics");
	for (pair = c->pairs; pair < c->pairs + c->count; pair++) {
		kb_json_object(&js, NULL);
		kb_json_name(&js, "topic", pair->source->name);
		kb_json_s64(&js, "partitions", pair->source->partitions);
		kb_json_string(&js, "here", local_state(pair));
		kb_json_s64(&js, "equal_records", pair->compared);
		kb_json_s64(&js, "offsets_to_copy", pair->missing);
		kb_json_s64(&js, "disk_bytes", room_of(pair));
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_findings_print(&c->findings, &js);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static int print(const struct kb_comparison *c)
{
	enum kb_finding_kind worst = kb_findings_worst(&c->findings, NULL);

	if (kb.json) {
		print_json(c);
	} else {
		if (c->count)
			print_table(c);
		kb_findings_print(&c->findings, NULL);
	}
	fflush(stdout);
	if (worst == KB_FINDING_DIFFERS)
		return kb_fail(EIO, NULL, "this broker differs from the source");
	return worst == KB_FINDING_BEHIND ? KB_MIRROR_BEHIND : KB_OK;
}

int kb_mirror_compare(const struct kb_mirror *mirror, const struct kb_mirror_compare *how)
{
	struct kb_comparison c = { .mirror = mirror };
	struct kb_nl nl;
	int ret = KB_OK;

	kb_mirror_program();
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	c.nl = &nl;
	c.source = kb_source_new(mirror, 0);
	if (!c.source)
		return KB_REFUSED;
	c.survey = kb_source_survey(c.source, how->check);
	if (!c.survey->answered)
		kb_client_exit(kb_fail(EHOSTUNREACH, NULL, "cannot query the source: %s",
				       c.survey->error));
	if (how->check)
		ret = compare(&c, how->samples);
	if (!ret && how->acls)
		ret = kb_access_copy(&(struct kb_access) {
			.nl = &nl, .mirror = mirror, .source = c.source, .quotas_path = how->quotas_path,
			.dry = how->check, .findings = &c.findings,
		});
	kb_client_exit(ret ?: print(&c));
}

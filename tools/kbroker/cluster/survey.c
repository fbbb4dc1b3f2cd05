// SPDX-License-Identifier: GPL-2.0-or-later
/* Surveying the surviving nodes of a cluster; see survey.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/json.h"
#include "cluster/survey.h"
#include "node/daemon.h"

#define WORDS_MAX	7

static void take_line(struct kb_survey *survey, char *line)
{
	const char *word[WORDS_MAX];
	size_t i;

	for (i = 0; i < WORDS_MAX; i++)
		word[i] = strsep(&line, " ") ?: "";
	if (!strcmp(word[0], "log")) {
		survey->last = strtoull(word[1], NULL, 10);
		survey->level = atoi(word[2]);
		survey->partitions = atoi(word[3]);
		survey->recovering = strcmp(word[4], "settled");
		survey->rescuing = !strcmp(word[4], "rescuing");
	} else if (!strcmp(word[0], "node")) {
		survey->node = kb_realloc(survey->node, (survey->nodes + 1) * sizeof(*survey->node));
		survey->node[survey->nodes++] = (struct kb_survey_node) {
			.id = atoi(word[1]),
			.address = word[2],
			.voter = !strcmp(word[3], "voter"),
			.broker = !strcmp(word[4], "broker"),
			.found = word[5],
			.survives = !strcmp(word[6], "survives"),
		};
	} else if (!strcmp(word[0], "behind") || !strcmp(word[0], "gone")) {
		survey->risk = kb_realloc(survey->risk, (survey->risks + 1) * sizeof(*survey->risk));
		survey->risk[survey->risks++] = (struct kb_survey_risk) {
			.gone = !strcmp(word[0], "gone"),
			.topic = word[1],
			.partitions = word[2],
			.count = atoi(word[3]),
		};
	}
}

static int compare_nodes(const void *a, const void *b)
{
	return ((const struct kb_survey_node *)a)->id - ((const struct kb_survey_node *)b)->id;
}

int kb_survey_take(const char *dir, const char *survivors, struct kb_survey *survey)
{
	char *const argv[] = { "kbrokerd", "--dir", (char *)dir, "--survey", "--", (char *)survivors, NULL };
	char *rest;
	int status;

	memset(survey, 0, sizeof(*survey));
	status = kb_daemon_run(argv, &survey->text);
	if (status < 0)
		return KB_REFUSED;
	rest = survey->text;
	if (status == KB_USAGE && survivors)
		return kb_usage("--survivors: %s", strsep(&rest, "\n"));
	if (status)
		return kb_fail(EIO,
			       "nothing was changed; "
			       "remove the cause, or start on another survivor; "
			       "if no daemon has a log left, see --rescue of 'kbroker cluster init'",
			       "cannot rescue the cluster: %s", strsep(&rest, "\n"));
	while (rest)
		take_line(survey, strsep(&rest, "\n"));
	if (survey->nodes)
		qsort(survey->node, survey->nodes, sizeof(*survey->node), compare_nodes);
	return KB_OK;
}

void kb_survey_free(struct kb_survey *survey)
{
	free(survey->text);
	free(survey->node);
	free(survey->risk);
}

const struct kb_survey_node *kb_survey_find(const struct kb_survey *survey, const char *found)
{
	size_t i;

	for (i = 0; i < survey->nodes; i++)
		if (!strcmp(survey->node[i].found, found))
			return &survey->node[i];
	return NULL;
}

/* A daemon that is named as a survivor may have lost its log, and one that is outdated has. */
static bool can_vote(const struct kb_survey_node *node)
{
	return node->voter && strcmp(node->found, "silent") && strcmp(node->found, "foreign") &&
	       strcmp(node->found, "outdated");
}

static bool is_majority(const struct kb_survey *survey, bool with_named)
{
	size_t voters = 0, there = 0, i;

	for (i = 0; i < survey->nodes; i++) {
		const struct kb_survey_node *node = &survey->node[i];

		voters += node->voter;
		there += can_vote(node) ||
			 (with_named && node->voter && node->survives && !strcmp(node->found, "silent"));
	}
	return 2 * there > voters;
}

bool kb_survey_has_majority(const struct kb_survey *survey)
{
	return is_majority(survey, false);
}

bool kb_survey_names_majority(const struct kb_survey *survey)
{
	return is_majority(survey, true);
}

char *kb_survey_ids(const struct kb_survey *survey, bool survives)
{
	char *ids = kb_alloc(survey->nodes * sizeof(",-2147483648") + 1), *at = ids;
	size_t i;

	*at = '\0';
	for (i = 0; i < survey->nodes; i++)
		if (survey->node[i].survives == survives)
			at += sprintf(at, "%s%d", at == ids ? "" : ",", survey->node[i].id);
	return ids;
}

static void print_json(const struct kb_survey *survey)
{
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_u64(&js, "last_entry", survey->last);
	kb_json_known(&js, "partitions", survey->recovering ? -1 : (int64_t)survey->partitions);
	kb_json_array(&js, "nodes");
	for (i = 0; i < survey->nodes; i++) {
		kb_json_object(&js, NULL);
		kb_json_s64(&js, "id", survey->node[i].id);
		kb_json_string(&js, "address", survey->node[i].address);
		kb_json_string(&js, "daemon", survey->node[i].found);
		kb_json_bool(&js, "survives", survey->node[i].survives);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_array(&js, "at_risk");
	for (i = 0; i < survey->risks; i++) {
		kb_json_object(&js, NULL);
		kb_json_string(&js, "topic", survey->risk[i].topic);
		kb_json_string(&js, "partitions", survey->risk[i].partitions);
		kb_json_bool(&js, "has_replica", !survey->risk[i].gone);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static void print_nodes(const struct kb_survey *survey)
{
	static const char *const heads[] = { "NODE", "ADDRESS", "DAEMON", "FATE" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	size_t i;

	for (i = 0; i < survey->nodes; i++) {
		kb_table_cell(tab, "%d", survey->node[i].id);
		kb_table_cell(tab, "%s", survey->node[i].address);
		kb_table_cell(tab, "%s", survey->node[i].found);
		kb_table_cell(tab, "%s", survey->node[i].survives ? "survives" : "lost");
	}
	kb_table_print(tab);
}

static void print_risks(const struct kb_survey *survey)
{
	static const char *const heads[] = { "TOPIC", "REPLICA LEFT", "LOSS", "PARTITIONS" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	unsigned int count = 0;
	size_t i;

	for (i = 0; i < survey->risks; i++) {
		kb_table_cell(tab, "%s", survey->risk[i].topic);
		kb_table_cell(tab, "%s", survey->risk[i].gone ? "none" : "not in sync");
		kb_table_cell(tab, "%s", survey->risk[i].gone ? "all records" : "latest records");
		kb_table_cell(tab, "%s", survey->risk[i].partitions);
		count += survey->risk[i].count;
	}
	printf("\n%u of %u partitions may have lost records:\n\n", count, survey->partitions);
	kb_table_print(tab);
	puts("\n"
	     "A survivor may still have a replica that was moved away recently: 'kbroker topic list --deleted'");
	puts("shows it there, and 'kbroker topic undelete --partition' copies its records into a new topic.");
	puts("\nGroups may skip or repeat records afterwards, and transactions may stay open:");
	puts("see 'rescue' in kbroker-cluster(8).");
}

/* The log describes the replicas that such a node had before it became an old copy. */
static bool print_outdated(const struct kb_survey *survey)
{
	bool any = false;
	size_t i;

	for (i = 0; i < survey->nodes; i++) {
		if (!survey->node[i].survives || strcmp(survey->node[i].found, "outdated"))
			continue;
		printf("%sNode %d is outdated, so its replicas may lack acknowledged records.\n",
		       any ? "" : "\n", survey->node[i].id);
		any = true;
	}
	return any;
}

void kb_survey_print(const struct kb_survey *survey)
{
	const struct kb_survey_node *ahead = kb_survey_find(survey, "ahead");
	bool outdated;

	if (kb.json) {
		print_json(survey);
		return;
	}
	print_nodes(survey);
	outdated = print_outdated(survey);
	if (survey->recovering)
		puts("\nThe cluster was being recovered, so any partition may have lost records.");
	else if (survey->risks)
		print_risks(survey);
	else if (!outdated)
		printf("\nEach partition (%u in all) has a replica on a survivor that was in sync.\n",
		       survey->partitions);
	printf("This is based on this node's metadata, up to entry %" PRIu64
	       " of the cluster's log.\n", survey->last);
	puts("If it was stopped or cut off before the others were lost, any partition may lack");
	puts("later records, and later topics, configs, users, ACLs and quotas are missing.");
	if (ahead)
		printf("Node %d has newer metadata: start the rescue there instead.\n", ahead->id);
}

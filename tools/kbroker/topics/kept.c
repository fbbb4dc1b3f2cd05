// SPDX-License-Identifier: GPL-2.0-or-later
/* Lists and discards the files that a broker keeps apart from its topics; see kept.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kernel/objects.h"
#include "topics/kept.h"

#define HINT_LIST	"'kbroker topic list --deleted' lists what this node has kept"

const struct kb_opt kb_discard_opts[] = {
	{ "partition", 0, "N", "remove only the records of this partition" },
	{ "directory", 0, "NAME", "remove only this directory" },
	{ "id", 0, "UUID", "remove only the records of the topic with this id" },
	{ "yes", 'y', NULL, "do not ask" },
	{ 0 }
};

/* The list has shown an entry that does not expire. */
static bool listed_pinned;

int kb_kept_filter_parse(struct kb_kept_filter *filter, const char *topic)
{
	const char *directory = kb_opt_get("directory");

	*filter = (struct kb_kept_filter){
		.topic = topic, .partition = -1, .directory = directory, .has_id = kb_opt_has("id"),
	};
	if (directory && (!*directory || strchr(directory, '/')))
		return kb_usage("--directory needs a name without '/', as in %s",
				"'kbroker topic list --deleted'");
	if (kb_opt_uuid("id", filter->id) ||
	    kb_opt_s64("partition", 0, KBROKER_TOPIC_PARTITIONS_MAX - 1, &filter->partition))
		return KB_USAGE;
	return KB_OK;
}

bool kb_kept_matches(const struct kb_kept_filter *filter, const struct kb_nl_msg *msg)
{
	const struct nlattr *partition = msg->attrs[KBROKER_A_DELETED_PARTITION];
	const char *directory = kb_attr_text(msg->attrs[KBROKER_A_DELETED_DIRECTORY]);
	const char *topic = kb_attr_text(msg->attrs[KBROKER_A_DELETED_NAME]);
	const struct nlattr *id = msg->attrs[KBROKER_A_DELETED_ID];

	return partition && !strcmp(topic, filter->topic) &&
	       (filter->partition < 0 || filter->partition == kb_attr_u32(partition)) &&
	       (!filter->directory || !strcmp(directory, filter->directory)) &&
	       (!filter->has_id || (id && !nla_memcmp(id, filter->id, KBROKER_UUID_SIZE)));
}

static const char *size_text(const struct kb_nl_msg *msg, char size[16])
{
	const struct nlattr *bytes = msg->attrs[KBROKER_A_DELETED_BYTES];

	return bytes ? kb_human_bytes(kb_attr_u64(bytes), size) : "?";
}

static void deleted_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	const struct nlattr *partition = msg->attrs[KBROKER_A_DELETED_PARTITION];
	const struct nlattr *until = msg->attrs[KBROKER_A_DELETED_UNTIL_MS];
	int64_t deleted_ms = kb_attr_s64(msg->attrs[KBROKER_A_DELETED_DELETED_MS]);
	bool stray = msg->attrs[KBROKER_A_DELETED_STRAY];
	const char *part = msg->attrs[KBROKER_A_DELETED_DIVERGED] ? "end of" : "only";
	const struct nlattr *directory = msg->attrs[KBROKER_A_DELETED_DIRECTORY];
	char size[16], time[40], id[24];

	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_DELETED_NAME]));
	if (partition)
		kb_table_cell(tab, "%s %" PRIu32, stray ? "stray" : part, kb_attr_u32(partition));
	else
		kb_table_known(tab, kb_attr_u32(msg->attrs[KBROKER_A_DELETED_PARTITIONS]));
	kb_table_cell(tab, "%s", size_text(msg, size));
	kb_table_cell(tab, "%s", kb_human_time(stray ? -1 : deleted_ms, time));
	kb_table_cell(tab, "%s", kb_human_time(until ? kb_attr_s64(until) : -1, time));
	kb_table_cell(tab, "%s", kb_uuid_text(msg->attrs[KBROKER_A_DELETED_ID], id));
	if (kb.out_tty)
		kb_table_cell(tab, "%s", directory ? kb_attr_text(directory) : "-");
	listed_pinned |= !!msg->attrs[KBROKER_A_DELETED_PINNED];
}

int kb_kept_list(void)
{
	static const char *const heads[] = {
		"TOPIC", ">PARTITIONS", ">SIZE", "DELETED", "KEPT UNTIL", "ID", "DIRECTORY"
	};
	/* Scripts rely on the columns of a piped table, so only a terminal gets the last one. */
	const struct kb_list deleted = {
		heads, ARRAY_SIZE(heads) - !kb.out_tty, deleted_row, NULL, kb_deleted_attrs,
		.of_broker = true
	};
	int ret = kb_list_command(KBROKER_CMD_DELETED_GET, &deleted, "deleted topics");

	if (ret == KB_OK && listed_pinned)
		kb_remark("records that were set aside and stray directories do not expire; %s",
			  "'kbroker topic discard TOPIC' removes them");
	return ret;
}

/**
 * struct choice - the directories that are to be discarded
 * @filter: selects them
 * @directories: their names
 * @count: entries of @directories
 * @summary: a line for each of them
 */
struct choice {
	struct kb_kept_filter filter;
	char **directories;
	size_t count;
	FILE *summary;
};

static void choose(const struct kb_nl_msg *msg, void *arg)
{
	const char *directory = kb_attr_text(msg->attrs[KBROKER_A_DELETED_DIRECTORY]);
	struct choice *c = arg;
	char size[16], *shown;

	if (!kb_kept_matches(&c->filter, msg))
		return;
	c->directories = kb_realloc(c->directories, (c->count + 1) * sizeof(*c->directories));
	c->directories[c->count++] = kb_strdup(directory);
	shown = kb_disarm(kb_strdup(directory));
	fprintf(c->summary, "  %s (%s)\n", shown, size_text(msg, size));
	free(shown);
}

static int confirm(const struct choice *c, const char *summary)
{
	char *question = kb_asprintf("These may hold the last copy of acknowledged records:\n%s%s",
				     summary, "Remove them permanently?");
	bool agreed = kb_opt_has("yes") || kb_confirm(question);

	free(question);
	return agreed ? KB_OK : kb_fail(ECANCELED, "--yes removes them without asking",
					"the records of %s were not discarded", c->filter.topic);
}

/* Collect the directories, and ask the user. */
static int decide(struct kb_nl *nl, struct choice *c)
{
	char *summary = NULL;
	size_t len;
	int ret;

	c->summary = open_memstream(&summary, &len);
	if (!c->summary)
		abort();
	ret = kb_nl_call(nl, kb_request(nl, KBROKER_CMD_DELETED_GET, NLM_F_DUMP), choose, c);
	fclose(c->summary);
	if (!ret && !c->count)
		ret = kb_check_broker(nl);
	if (ret)
		ret = kb_nl_refused(nl, ret, NULL, "cannot list the records that were set aside");
	else if (!c->count)
		ret = kb_fail(ENOENT, HINT_LIST "; a deleted topic needs 'topic delete --now'",
			      "this node has set aside no such records of %s", c->filter.topic);
	else
		ret = confirm(c, summary);
	free(summary);
	return ret;
}

static int discard(struct kb_nl *nl, const char *topic, const char *directory)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_DELETED_DEL, 0);
	uint32_t op = 0;
	int err;

	kb_put_text(msg, KBROKER_A_DELETED_NAME, topic);
	kb_put_text(msg, KBROKER_A_DELETED_DIRECTORY, directory);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	return kb_op_result(nl, err, op, NULL, "cannot discard %s", directory);
}

int kb_kept_discard(int argc, char **argv)
{
	struct choice c = { 0 };
	struct kb_nl nl;
	size_t i;
	int ret;

	(void)argc;
	if (kb_kept_filter_parse(&c.filter, argv[0]))
		return KB_USAGE;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = decide(&nl, &c);
	for (i = 0; i < c.count; i++) {
		ret = ret ?: discard(&nl, c.filter.topic, c.directories[i]);
		free(c.directories[i]);
	}
	if (ret == KB_OK)
		kb_note("removed %zu director%s", c.count, c.count == 1 ? "y" : "ies");
	free(c.directories);
	kb_nl_close(&nl);
	return ret;
}

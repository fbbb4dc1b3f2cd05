// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker partition": show partitions and who has them open, delete old records. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "groups/unsaved.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "kernel/objects.h"
#include "topics/partitions.h"
#include "topics/tiers.h"

static const struct kb_opt delete_opts[] = {
	{ "offset", 'o', "latest|N|@TIME",
	  "delete the records below this offset; latest: below the high watermark", true },
	{ "before-time", 0, "TIME",
	  "delete the records before the first one at or after this time" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

static const char *const partition_heads[] = { "TOPIC", ">PARTITION", "STATE", ">LEADER", ">EPOCH", ">START",
	">HIGH-WATERMARK", ">END", ">SYNCED", ">SEGMENTS", ">BYTES", ">READERS", ">WRITERS", "REPLICAS", "ISR" };

/* an attribute that repeats as "1,2,3"; "-" if there is none */
static char *ids_text(const struct kb_nl_msg *msg, int type)
{
	char *text = NULL, *longer;
	struct nlattr *attr;
	int rem;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != type)
			continue;
		longer = kb_asprintf("%s%s%" PRId32, text ? text : "", text ? "," : "", kb_attr_s32(attr));
		free(text);
		text = longer;
	}
	return text ? text : kb_strdup("-");
}

static void partition_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	char size[16];
	uint64_t bytes = kb_attr_u64(msg->attrs[KBROKER_A_PARTITION_BYTES]);
	char *replicas = ids_text(msg, KBROKER_A_PARTITION_REPLICA);
	char *isr = ids_text(msg, KBROKER_A_PARTITION_ISR);

	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_PARTITION_TOPIC]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]));
	kb_table_cell(tab, "%s", kb_attr_word(kb_partition_attrs, msg, KBROKER_A_PARTITION_STATE));
	kb_table_cell(tab, "%" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER]));
	kb_table_cell(tab, "%" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER_EPOCH]));
	kb_table_cell(tab, "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_START]));
	kb_table_cell(tab, "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_HIGH_WATERMARK]));
	kb_table_cell(tab, "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_END]));
	kb_table_cell(tab, "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_SYNCED_END]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_SEGMENTS]));
	if (kb.out_tty)
		kb_table_cell(tab, "%s", kb_human_bytes(bytes, size));
	else
		kb_table_cell(tab, "%" PRIu64, bytes);
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_READERS]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_WRITERS]));
	kb_table_cell(tab, "%s", replicas);
	kb_table_cell(tab, "%s", isr);
	free(replicas);
	free(isr);
}

static const struct kb_list partitions = {
	partition_heads, ARRAY_SIZE(partition_heads), partition_row, NULL, kb_partition_attrs,
	.of_broker = true
};

/* partitions of @topic (NULL: of all), or the one @index (-1: all) */
static struct nl_msg *get_request(struct kb_nl *nl, const char *topic, int64_t index)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, index < 0 ? NLM_F_DUMP : 0);

	if (topic)
		kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	if (index >= 0)
		kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, (uint32_t)index);
	return msg;
}

static int not_shown(struct kb_nl *nl, int ret, const char *topic)
{
	if (!topic)
		return kb_nl_refused(nl, ret, NULL, "cannot list the partitions");
	return kb_nl_refused(nl, ret, ret == -ENOENT ? "'kbroker partition list' lists the partitions" : NULL,
			     "cannot show partitions of topic %s", topic);
}

int kb_partitions_print(struct kb_nl *nl, const char *topic)
{
	int ret = kb_list_table(nl, get_request(nl, topic, -1), &partitions);

	return ret ? not_shown(nl, ret, topic) : KB_OK;
}

int kb_partitions_json(struct kb_nl *nl, struct kb_json *js, const char *topic)
{
	int ret = kb_list_member(nl, get_request(nl, topic, -1), &partitions, js, "partitions_list");

	return ret ? not_shown(nl, ret, topic) : KB_OK;
}

static int cmd_list(int argc, char **argv)
{
	const char *topic = argc ? argv[0] : NULL;
	struct kb_nl nl;
	int ret;

	ret = topic ? kb_check_topic(topic) : KB_OK;
	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_list_print(&nl, get_request(&nl, topic, -1), &partitions);
	if (ret)
		ret = not_shown(&nl, ret, topic);
	kb_nl_close(&nl);
	return ret == KB_OK ? kb_out_check() : ret;
}

/**
 * struct txn_owner - the owner of a transaction
 * @producer: its producer id
 * @name: result: "transactional id X" or "process N (COMMAND)"; NULL: not known here
 */
struct txn_owner {
	int64_t producer;
	char *name;
};

static void take_owner(const struct kb_nl_msg *msg, void *arg)
{
	struct txn_owner *owner = arg;

	if (owner->name || kb_attr_s64(msg->attrs[KBROKER_A_TRANSACTION_PRODUCER_ID]) != owner->producer)
		return;
	if (msg->attrs[KBROKER_A_TRANSACTION_PID])
		owner->name = kb_asprintf("process %" PRIu32 " (%s)",
					  kb_attr_u32(msg->attrs[KBROKER_A_TRANSACTION_PID]),
					  kb_attr_text(msg->attrs[KBROKER_A_TRANSACTION_COMM]));
	else
		owner->name = kb_asprintf("transactional id %s",
					  kb_attr_text(msg->attrs[KBROKER_A_TRANSACTION_ID]));
}

/* Only the coordinator knows, and it tells only root. */
static char *owner_of(int64_t producer)
{
	struct txn_owner owner = { .producer = producer };
	struct kb_nl nl;

	if (!kb_nl_connect(&nl)) {
		kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_TRANSACTION_GET, NLM_F_DUMP), take_owner, &owner);
		kb_nl_close(&nl);
	}
	return owner.name ? owner.name : kb_asprintf("producer id %" PRId64, producer);
}

/* Prints the transaction that blocks readers of committed records. Modules without transactions report none. */
static void transaction_text(const struct kb_nl_msg *msg)
{
	const struct nlattr *stable = msg->attrs[KBROKER_A_PARTITION_LAST_STABLE_OFFSET];
	const struct nlattr *producer = msg->attrs[KBROKER_A_PARTITION_TXN_PRODUCER];
	char time[40], *owner;

	if (stable)
		kb_field("last stable offset", "%" PRId64, kb_attr_s64(stable));
	if (!producer)
		return;
	owner = owner_of(kb_attr_s64(producer));
	kb_field("open transaction", "of %s, from offset %" PRId64 " on, since %s", owner,
		 kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_TXN_OFFSET]),
		 kb_human_time(kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_TXN_BEGAN_MS]), time));
	free(owner);
}

static void partition_text(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *error = msg->attrs[KBROKER_A_PARTITION_ERROR];
	const struct nlattr *compacted = msg->attrs[KBROKER_A_PARTITION_COMPACTED_END];
	const struct nlattr *percent = msg->attrs[KBROKER_A_PARTITION_COMPACTION_PERCENT];
	const struct nlattr *damage = msg->attrs[KBROKER_A_PARTITION_DAMAGED_OFFSET];
	char *replicas = ids_text(msg, KBROKER_A_PARTITION_REPLICA);
	char *isr = ids_text(msg, KBROKER_A_PARTITION_ISR);
	char size[16];

	(void)arg;
	kb_section("%s partition %" PRIu32, kb_attr_text(msg->attrs[KBROKER_A_PARTITION_TOPIC]),
		   kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]));
	kb_field("state", "%s%s%s", kb_attr_word(kb_partition_attrs, msg, KBROKER_A_PARTITION_STATE),
		 error ? ", " : "", error ? strerror((int)kb_attr_u32(error)) : "");
	if (damage)
		kb_field("damaged", "from offset %" PRId64 " on: see 'kbroker log check'",
			 kb_attr_s64(damage));
	kb_field("leader", "%" PRId32 ", epoch %" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER]),
		 kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER_EPOCH]));
	kb_field("replicas", "%s, in sync: %s", replicas, isr);
	kb_field("log start", "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_START]));
	kb_field("high watermark", "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_HIGH_WATERMARK]));
	transaction_text(msg);
	kb_field("log end", "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_END]));
	kb_field("synced end", "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_SYNCED_END]));
	kb_field("segments", "%" PRIu32 ", %s", kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_SEGMENTS]),
		 kb_human_bytes(kb_attr_u64(msg->attrs[KBROKER_A_PARTITION_BYTES]), size));
	kb_field("unsynced", "%s",
		 kb_human_bytes(kb_attr_u64(msg->attrs[KBROKER_A_PARTITION_UNSYNCED_BYTES]), size));
	kb_tiers_print_partition(msg);
	kb_field("readers", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_READERS]));
	kb_field("writers", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_WRITERS]));
	if (compacted)
		kb_field("compacted", "up to offset %" PRId64, kb_attr_s64(compacted));
	if (percent)
		kb_field("compacting", "%" PRIu32 "%% done", kb_attr_u32(percent));
	free(replicas);
	free(isr);
}

static void u64_cell(struct kb_table *tab, const struct nlattr *attr)
{
	if (attr)
		kb_table_cell(tab, "%" PRIu64, kb_attr_u64(attr));
	else
		kb_table_cell(tab, "-");
}

static void handle_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	uint8_t dir = kb_attr_u8(msg->attrs[KBROKER_A_HANDLE_DIRECTION]);
	const struct nlattr *lag_ms = msg->attrs[KBROKER_A_HANDLE_LAG_MS];
	char span[24];

	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_HANDLE_PARTITION]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_HANDLE_PID]));
	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_HANDLE_COMM]));
	kb_table_cell(tab, "%s%s%s", dir & KBROKER_DIRECTION_READ ? "read" : "", dir == 3 ? "+" : "",
		      dir & KBROKER_DIRECTION_WRITE ? "write" : "");
	kb_table_cell(tab, "%s%s", kb_attr_word(kb_handle_attrs, msg, KBROKER_A_HANDLE_FORMAT),
		      msg->attrs[KBROKER_A_HANDLE_ALL] ? " (all)" : "");
	if (msg->attrs[KBROKER_A_HANDLE_POSITION])
		kb_table_cell(tab, "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_HANDLE_POSITION]));
	else
		kb_table_cell(tab, "-");
	u64_cell(tab, msg->attrs[KBROKER_A_HANDLE_LAG_RECORDS]);
	u64_cell(tab, msg->attrs[KBROKER_A_HANDLE_LAG_BYTES]);
	if (!kb.out_tty)
		u64_cell(tab, lag_ms);
	else
		kb_table_cell(tab, "%s", lag_ms ? kb_human_span(kb_attr_s64(lag_ms), span) : "-");
	u64_cell(tab, msg->attrs[KBROKER_A_HANDLE_LOST]);
}

/* the open devices; with --json as a member of the object that is open in @js */
static int show_handles(struct kb_nl *nl, const char *topic, int64_t index, struct kb_json *js)
{
	static const char *const heads[] = { ">PARTITION", ">PID", "COMMAND", "OPENED-FOR", "FORMAT",
		">POSITION", ">LAG-RECORDS", ">LAG-BYTES", ">LAG-TIME", ">LOST" };
	static const struct kb_list handles = {
		heads, ARRAY_SIZE(heads), handle_row, NULL, kb_handle_attrs, .hide_empty = true
	};
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_HANDLE_GET, NLM_F_DUMP);
	int ret;

	kb_put_text(msg, KBROKER_A_HANDLE_TOPIC, topic);
	if (index >= 0)
		kb_put_u32(msg, KBROKER_A_HANDLE_PARTITION, (uint32_t)index);
	ret = kb.json ? kb_list_member(nl, msg, &handles, js, "open") :
			kb_list_table(nl, msg, &handles);
	if (ret == -EPERM) {
		kb_note("only root can see which processes have it open");
		return KB_OK;
	}
	return ret ? kb_nl_refused(nl, ret, NULL, "cannot list the processes that have topic %s open", topic) : KB_OK;
}

/**
 * struct described - the JSON document of "partition describe"
 * @js: document
 * @begun: it has a partition; the document is left out if the kernel refuses the request
 */
struct described {
	struct kb_json js;
	bool begun;
};

static void describe_json(const struct kb_nl_msg *msg, void *arg)
{
	struct described *doc = arg;

	if (!doc->begun) {
		kb_json_object(&doc->js, NULL);
		kb_json_array(&doc->js, "partitions");
	}
	doc->begun = true;
	kb_json_object(&doc->js, NULL);
	kb_attrs_json(&doc->js, kb_partition_attrs, msg);
	kb_json_object_end(&doc->js);
}

static int parse_index(int argc, char **argv, int64_t *index)
{
	*index = -1;
	return argc > 1 ? kb_arg_s64("PARTITION", argv[1], 0, KBROKER_PARTITION_MAX, index) : KB_OK;
}

static int cmd_describe(int argc, char **argv)
{
	struct described doc = { 0 };
	struct kb_nl nl;
	int64_t index;
	int ret;

	ret = kb_check_topic(argv[0]);
	if (ret == KB_OK)
		ret = parse_index(argc, argv, &index);
	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	kb_json_init(&doc.js, stdout, true);
	ret = kb_nl_call(&nl, get_request(&nl, argv[0], index), kb.json ? describe_json : partition_text, &doc);
	if (ret) {
		ret = not_shown(&nl, ret, argv[0]);
		goto out;
	}
	if (kb.json)
		kb_json_array_end(&doc.js);
	ret = show_handles(&nl, argv[0], index, &doc.js);
	if (kb.json) {
		kb_json_object_end(&doc.js);
		kb_json_finish(&doc.js);
	}
out:
	kb_nl_close(&nl);
	return ret == KB_OK ? kb_out_check() : ret;
}

struct extent {
	uint32_t index;
	uint64_t start;
	uint64_t bytes;
};

struct extents {
	struct extent *list;
	size_t count;
};

static void take_extent(const struct kb_nl_msg *msg, void *arg)
{
	struct extents *all = arg;

	all->list = kb_realloc(all->list, (all->count + 1) * sizeof(*all->list));
	all->list[all->count++] = (struct extent) {
		.index = kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]),
		.start = kb_attr_u64(msg->attrs[KBROKER_A_PARTITION_LOG_START]),
		.bytes = kb_attr_u64(msg->attrs[KBROKER_A_PARTITION_BYTES]),
	};
}

/* Whole segment files go: one stays as long as it holds a record that is kept. */
static void say_deleted(struct kb_nl *nl, const char *topic, const struct extent *before)
{
	struct extents now = { 0 };
	char size[16];

	if (!kb_nl_call(nl, get_request(nl, topic, before->index), take_extent, &now) && now.count == 1)
		printf("%s partition %" PRIu32 ": begins at offset %" PRIu64 ", %s freed on this broker\n", topic,
		       before->index, now.list->start,
		       kb_human_bytes(before->bytes > now.list->bytes ? before->bytes - now.list->bytes : 0, size));
	free(now.list);
}

static int delete_records(struct kb_nl *nl, const char *topic, const struct extent *before, int64_t offset)
{
	uint32_t index = before->index;
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_PARTITION_SET, 0);
	uint32_t op = 0;
	int ret;

	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, index);
	kb_put_u64(msg, KBROKER_A_PARTITION_LOG_START, (uint64_t)offset);
	ret = kb_nl_call(nl, msg, kb_op_take_id, &op);
	ret = kb_op_result(nl, ret, op,
			   ret == -ERANGE ? "'kbroker partition list' shows the end of each partition" : NULL,
			   "cannot delete records of %s partition %" PRIu32, topic, index);
	if (ret == KB_OK && !kb.json && !kb_opt_has("no-wait"))
		say_deleted(nl, topic, before);
	return ret;
}

static int delete_from(struct kb_nl *nl, const char *topic, const struct extents *all, int64_t offset,
		       const int64_t *time)
{
	struct kb_topic_dev dev = { 0 };
	struct kb_unsaved unsaved;
	int ret = KB_OK, one;
	size_t i;

	kb_unsaved_begin(&unsaved, nl, topic);
	if (time)
		ret = kb_topic_dev_find(topic, &dev);
	for (i = 0; i < all->count && ret != KB_USAGE && !(time && !dev.dir); i++) {
		one = time ? kb_offset_of_time(&dev, (int32_t)all->list[i].index, *time, &offset) : KB_OK;
		if (one == KB_OK)
			one = delete_records(nl, topic, &all->list[i], offset);
		if (one != KB_OK)
			ret = one;
		else
			kb_unsaved_deleted(&unsaved, all->list[i].index, offset);
	}
	kb_unsaved_end(&unsaved, false);
	kb_topic_dev_release(&dev);
	return ret;
}

static int cmd_delete_records(int argc, char **argv)
{
	const char *offset_text = kb_opt_get("offset"), *time_text = kb_opt_get("before-time");
	struct extents all = { 0 };
	struct kb_start start = { 0 };
	struct kb_nl nl;
	int64_t index;
	int ret;

	ret = kb_check_topic(argv[0]);
	if (ret == KB_OK)
		ret = parse_index(argc, argv, &index);
	if (ret == KB_OK && !offset_text == !time_text)
		ret = kb_usage("give either --offset or --before-time");
	if (ret == KB_OK && offset_text)
		ret = kb_parse_start("offset", offset_text, &start);
	if (ret == KB_OK && time_text) {
		start.kind = KB_START_TIME;
		ret = kb_parse_time("--before-time", time_text, &start.value);
	}
	/* Kafka's -1 means the end here, and the last record elsewhere */
	if (ret == KB_OK && (start.kind == KB_START_BACK || start.kind == KB_START_BEGINNING))
		ret = kb_usage("--offset: '%s' is not latest, N or @TIME", offset_text);
	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_nl_call(&nl, get_request(&nl, argv[0], index), take_extent, &all);
	if (ret)
		ret = not_shown(&nl, ret, argv[0]);
	else
		ret = delete_from(&nl, argv[0], &all, start.kind == KB_START_END ? -1 : start.value,
				  start.kind == KB_START_TIME ? &start.value : NULL);
	free(all.list);
	kb_nl_close(&nl);
	return ret == KB_OK ? kb_out_check() : ret;
}

const struct kb_cmd kb_cmds_partition[] = {
	{ "list", "[TOPIC]", "list the partitions of a topic, or of all topics", NULL, cmd_list },
	{ "describe", "TOPIC [PARTITION]", "show partitions and the processes that have them open", NULL,
	  cmd_describe },
	{ "delete-records", "TOPIC [PARTITION]", "delete the records before an offset or a time", delete_opts,
	  cmd_delete_records },
	{ 0 }
};

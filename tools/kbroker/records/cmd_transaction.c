// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker transaction": show transactional ids, abort their transactions. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "kbroker.h"
#include "kernel/objects.h"
#include "records/transaction.h"

static const struct kb_opt run_opts[] = { KB_TRANSACTION_TIMEOUT_OPT, { 0 } };

static void transaction_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	const struct nlattr *began = msg->attrs[KBROKER_A_TRANSACTION_BEGAN_MS];
	const struct nlattr *pid = msg->attrs[KBROKER_A_TRANSACTION_PID];
	char span[24];

	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_TRANSACTION_ID]));
	kb_table_cell(tab, "%s", kb_attr_word(kb_transaction_attrs, msg, KBROKER_A_TRANSACTION_STATE));
	kb_table_cell(tab, "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_TRANSACTION_PRODUCER_ID]));
	kb_table_cell(tab, "%" PRIu16, kb_attr_u16(msg->attrs[KBROKER_A_TRANSACTION_PRODUCER_EPOCH]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_TRANSACTION_PARTITIONS]));
	kb_table_cell(tab, "%s", began ? kb_human_span(kb_now_ms() - kb_attr_s64(began), span) : "-");
	if (pid)
		kb_table_cell(tab, "%" PRIu32, kb_attr_u32(pid));
	else
		kb_table_cell(tab, "-");
	kb_table_cell(tab, "%s", pid ? kb_attr_text(msg->attrs[KBROKER_A_TRANSACTION_COMM]) : "-");
}

static int cmd_list(int argc, char **argv)
{
	static const char *const heads[] = { "TRANSACTIONAL-ID", "STATE", ">PRODUCER-ID", ">EPOCH",
		">PARTITIONS", ">OPEN", ">PID", "COMMAND" };
	static const struct kb_list ids = { heads, ARRAY_SIZE(heads), transaction_row, NULL,
		kb_transaction_attrs, .of_broker = true };

	(void)argc;
	(void)argv;
	return kb_list_command(KBROKER_CMD_TRANSACTION_GET, &ids, "transactional ids");
}

/* call @each for the name of each partition that is listed; how many there were */
static uint32_t each_partition(const struct kb_nl_msg *msg, void (*each)(const char *name, void *arg), void *arg)
{
	struct nlattr *attr;
	uint32_t count = 0;
	int rem;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != KBROKER_A_TRANSACTION_PARTITION)
			continue;
		each(kb_attr_text(attr), arg);
		count++;
	}
	return count;
}

static void print_partition(const char *name, void *arg)
{
	(void)arg;
	kb_field("partition", "%s", name);
}

static void json_partition(const char *name, void *arg)
{
	kb_json_string(arg, NULL, name);
}

static void describe_text(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *began = msg->attrs[KBROKER_A_TRANSACTION_BEGAN_MS];
	uint32_t all = kb_attr_u32(msg->attrs[KBROKER_A_TRANSACTION_PARTITIONS]), listed;
	char text[40];

	(void)arg;
	kb_section("transactional id %s", kb_attr_text(msg->attrs[KBROKER_A_TRANSACTION_ID]));
	kb_field("state", "%s", kb_attr_word(kb_transaction_attrs, msg, KBROKER_A_TRANSACTION_STATE));
	kb_field("producer", "id %" PRId64 ", epoch %" PRIu16,
		 kb_attr_s64(msg->attrs[KBROKER_A_TRANSACTION_PRODUCER_ID]),
		 kb_attr_u16(msg->attrs[KBROKER_A_TRANSACTION_PRODUCER_EPOCH]));
	kb_field("time-out", "%s",
		 kb_human_span((int64_t)kb_attr_u32(msg->attrs[KBROKER_A_TRANSACTION_TIMEOUT_MS]), text));
	if (began)
		kb_field("open since", "%s", kb_human_time(kb_attr_s64(began), text));
	if (msg->attrs[KBROKER_A_TRANSACTION_PID])
		kb_field("begun by", "process %" PRIu32 " (%s)", kb_attr_u32(msg->attrs[KBROKER_A_TRANSACTION_PID]),
			 kb_attr_text(msg->attrs[KBROKER_A_TRANSACTION_COMM]));
	listed = each_partition(msg, print_partition, NULL);
	if (listed < all)
		kb_field("partition", "and %" PRIu32 " more", all - listed);
}

static void describe_json(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_json *js = arg;

	kb_json_object(js, NULL);
	kb_attrs_json(js, kb_transaction_attrs, msg);
	kb_json_array(js, "partition_list");
	each_partition(msg, json_partition, js);
	kb_json_array_end(js);
	kb_json_object_end(js);
}

static const char *hint_of(int err)
{
	if (err == -ENOENT || err == -EINVAL)
		return "'kbroker transaction list' lists those that this broker coordinates";
	return err == -EREMOTE ? "run this command on that broker" : NULL;
}

/* a request about the transactional id @id */
static int call(uint8_t cmd, const char *id, kb_nl_handler each, void *arg, const char *what)
{
	struct nl_msg *msg;
	struct kb_nl nl;
	int ret;

	if (!*id || strlen(id) > KBROKER_TRANSACTIONAL_ID_MAX)
		return kb_usage("ID: a transactional id has 1 to %d bytes", KBROKER_TRANSACTIONAL_ID_MAX);
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	msg = kb_request(&nl, cmd, 0);
	kb_put_text(msg, KBROKER_A_TRANSACTION_ID, id);
	ret = kb_nl_call(&nl, msg, each, arg);
	if (ret)
		ret = kb_nl_refused(&nl, ret, hint_of(ret), "cannot %s %s", what, id);
	kb_nl_close(&nl);
	return ret;
}

static int cmd_describe(int argc, char **argv)
{
	struct kb_json js;
	int ret;

	(void)argc;
	kb_json_init(&js, stdout, true);
	ret = call(KBROKER_CMD_TRANSACTION_GET, argv[0], kb.json ? describe_json : describe_text, &js,
		   "show transactional id");
	if (ret == KB_OK && kb.json)
		kb_json_finish(&js);
	return ret == KB_OK ? kb_out_check() : ret;
}

static int cmd_abort(int argc, char **argv)
{
	(void)argc;
	return call(KBROKER_CMD_TRANSACTION_ABORT, argv[0], NULL, NULL, "abort the transaction of");
}

const struct kb_cmd kb_cmds_transaction[] = {
	{ "list", NULL, "list the transactional ids that this broker coordinates", NULL, cmd_list },
	{ "describe", "ID", "show a transactional id and the partitions of its transaction", NULL, cmd_describe },
	{ "abort", "ID", "abort the open transaction of a transactional id", NULL, cmd_abort },
	{ "run", "COMMAND [ARGUMENT...]",
	  "run a command, with all its 'kbroker produce' calls in one transaction", run_opts,
	  kb_transaction_run, .runs_other = true },
	{ 0 }
};

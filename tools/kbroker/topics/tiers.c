// SPDX-License-Identifier: GPL-2.0-or-later
/* The local and the remote storage of a tiered topic, as the describe commands show them. */
#include <inttypes.h>

#include "kbroker.h"
#include "kernel/objects.h"
#include "kernel/remote.h"
#include "topics/tiers.h"

/**
 * struct tiers - the partitions of a tiered topic
 * @table: has a row for each one with a replica here
 * @here: number of these
 * @away: number of the others
 * @local_bytes: the size of those that are here
 * @sum: their remote storage
 */
struct tiers {
	struct kb_table *table;
	size_t here;
	size_t away;
	uint64_t local_bytes;
	struct kb_remote_sum sum;
};

static void size_cell(struct kb_table *table, uint64_t bytes)
{
	char size[16];

	if (kb.out_tty)
		kb_table_cell(table, "%s", kb_human_bytes(bytes, size));
	else
		kb_table_cell(table, "%" PRIu64, bytes);
}

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	uint64_t bytes = kb_attr_u64(msg->attrs[KBROKER_A_PARTITION_BYTES]);
	struct kb_remote remote = kb_remote_of(msg);
	struct tiers *tiers = arg;
	struct kb_table *table = tiers->table;
	char span[24];

	if (!remote.tiered) {
		tiers->away++;
		return;
	}
	tiers->here++;
	tiers->local_bytes += bytes;
	kb_remote_add(&tiers->sum, &remote);
	kb_table_cell(table, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]));
	kb_table_cell(table, "%s",
		      kb_attr_word(kb_partition_attrs, msg, KBROKER_A_PARTITION_REMOTE_STATE));
	kb_table_cell(table, "%" PRId64, remote.local_start);
	kb_table_cell(table, "%" PRId64, remote.end);
	size_cell(table, bytes);
	size_cell(table, remote.bytes);
	size_cell(table, remote.lag_bytes);
	if (kb.out_tty)
		kb_table_cell(table, "%s", kb_human_span((int64_t)remote.lag_ms, span));
	else
		kb_table_cell(table, "%" PRIu64, remote.lag_ms);
	if (remote.lost_end)
		kb_table_cell(table, "%" PRId64 "-%" PRId64, remote.lost_start,
			      remote.lost_end - 1);
	else
		kb_table_cell(table, "-");
}

static void print_lag(uint64_t bytes, uint64_t ms)
{
	char size[16], span[24];

	if (bytes)
		kb_field("upload lag", "%s, %s", kb_human_bytes(bytes, size),
			 kb_human_span((int64_t)ms, span));
	else
		kb_field("upload lag", "none");
}

int kb_tiers_print(struct kb_nl *nl, const char *topic)
{
	static const char *const heads[] = {
		">PARTITION", "STORE", ">LOCAL-START", ">REMOTE-END", ">LOCAL-BYTES",
		">REMOTE-BYTES", ">LAG-BYTES", ">LAG-TIME", "LOST",
	};
	struct tiers tiers = { 0 };
	struct nl_msg *msg;
	char size[16];
	int err;

	if (!kb_config_is_true(nl, topic, "remote.storage.enable"))
		return KB_OK;
	tiers.table = kb_table_new(heads, ARRAY_SIZE(heads));
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	err = kb_nl_call(nl, msg, take_partition, &tiers);
	if (err) {
		kb_table_free(tiers.table);
		return kb_nl_refused(nl, err, NULL, "cannot show the tiers of topic %s", topic);
	}
	kb_section("tiered storage of %s", topic);
	if (tiers.away)
		kb_field("not shown", "%zu of %zu partitions, which only their replicas know",
			 tiers.away, tiers.away + tiers.here);
	if (!tiers.here) {
		kb_table_free(tiers.table);
		return KB_OK;
	}
	kb_field("local size", "%s", kb_human_bytes(tiers.local_bytes, size));
	kb_field("remote size", "%s", kb_human_bytes(tiers.sum.bytes, size));
	print_lag(tiers.sum.lag_bytes, tiers.sum.lag_ms);
	kb_table_print(tiers.table);
	return KB_OK;
}

void kb_tiers_print_partition(const struct kb_nl_msg *partition)
{
	struct kb_remote remote = kb_remote_of(partition);
	char size[16];

	if (!remote.tiered)
		return;
	kb_field("local start", "%" PRId64 "%s", remote.local_start,
		 remote.start_unknown ? "; the log start is not known yet" : "");
	kb_field("remote end", "%" PRId64, remote.end);
	kb_field("remote size", "%s", kb_human_bytes(remote.bytes, size));
	print_lag(remote.lag_bytes, remote.lag_ms);
	if (remote.has_state)
		kb_field("store", "%s", kb_attr_word(kb_partition_attrs, partition,
						     KBROKER_A_PARTITION_REMOTE_STATE));
	if (remote.lost_end)
		kb_field("lost in store", "offsets %" PRId64 " to %" PRId64 ": see '%s'",
			 remote.lost_start, remote.lost_end - 1, "kbroker tier verify");
}

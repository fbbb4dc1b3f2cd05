// SPDX-License-Identifier: GPL-2.0-or-later
/* The attributes that describe the remote storage of a tiered partition. */
#include <sys/param.h>

#include "kernel/remote.h"

const char *const kb_remote_states[] = {
	"ok", "no-service", "loading", "failing", "not-owner", "conflict",
};

struct kb_remote kb_remote_of(const struct kb_nl_msg *partition)
{
	struct nlattr *const *attrs = partition->attrs;
	const struct nlattr *local = attrs[KBROKER_A_PARTITION_LOCAL_START];

	return (struct kb_remote){
		.tiered = local,
		.has_state = attrs[KBROKER_A_PARTITION_REMOTE_STATE],
		.start_unknown = attrs[KBROKER_A_PARTITION_REMOTE_START_UNKNOWN],
		.state = kb_attr_u8(attrs[KBROKER_A_PARTITION_REMOTE_STATE]),
		.local_start = kb_attr_s64(local ? local : attrs[KBROKER_A_PARTITION_LOG_START]),
		.end = kb_attr_s64(attrs[KBROKER_A_PARTITION_REMOTE_END]),
		.bytes = kb_attr_u64(attrs[KBROKER_A_PARTITION_REMOTE_BYTES]),
		.lag_bytes = kb_attr_u64(attrs[KBROKER_A_PARTITION_REMOTE_LAG_BYTES]),
		.lag_ms = kb_attr_u64(attrs[KBROKER_A_PARTITION_REMOTE_LAG_MS]),
		.lost_start = kb_attr_s64(attrs[KBROKER_A_PARTITION_REMOTE_LOST_START]),
		.lost_end = kb_attr_s64(attrs[KBROKER_A_PARTITION_REMOTE_LOST_END]),
	};
}

void kb_remote_add(struct kb_remote_sum *sum, const struct kb_remote *remote)
{
	sum->tiered |= remote->tiered;
	sum->bytes += remote->bytes;
	sum->lag_bytes += remote->lag_bytes;
	sum->lag_ms = MAX(sum->lag_ms, remote->lag_ms);
}

uint64_t kb_remote_total(const struct kb_remote *remote, uint64_t local_bytes)
{
	return MAX(remote->bytes + remote->lag_bytes, local_bytes);
}

uint64_t kb_partition_total(const struct kb_nl_msg *partition)
{
	struct kb_remote remote = kb_remote_of(partition);

	return kb_remote_total(&remote, kb_attr_u64(partition->attrs[KBROKER_A_PARTITION_BYTES]));
}

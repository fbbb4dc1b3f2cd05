// SPDX-License-Identifier: GPL-2.0-only
/* Decodes the records of share groups in __consumer_offsets, which no tool of Kafka's knows. */
#include <errno.h>
#include <string.h>

#include "base/base64.h"
#include "codec/proto/group_record.h"
#include "codec/share_state.h"
#include "log/share_record.h"

static void print_state(const struct kbr_share_value *value)
{
	struct kbr_share_summary sum;
	int err = kbr_share_state_check(&value->state, &sum);
	char time[40];

	printf(" leader_epoch=%d token=%llx sequence=%llu", value->leader_epoch,
	       (unsigned long long)value->token, (unsigned long long)value->seq);
	if (value->deleted_ms >= 0)
		printf(" topic_deleted=%s", kb_human_time(value->deleted_ms, time));
	if (err)
		fputs(err == -ENODATA ? " (no start yet)" : " (malformed state)", stdout);
	else
		printf(" start=%lld next=%lld unfinished=%u accepted=%llu dead=%llu",
		       (long long)sum.start, (long long)sum.next, sum.count,
		       (unsigned long long)sum.totals.accepted, (unsigned long long)sum.totals.dead);
}

void kb_share_record_print(const struct kb_rec *rec)
{
	struct kbr_share_value value;
	struct kbr_group_key key;
	char id[KBR_UUID_TEXT_LEN + 1];

	if (!rec->topic || strcmp(rec->topic, "__consumer_offsets") || !rec->key.data ||
	    kbr_group_key_decode(&key, rec->key.data, rec->key.len))
		return;
	kbr_uuid_print(key.topic_id, id);
	if (key.kind == KBR_GROUP_RECORD_SHARE_STATE)
		printf("      share state: topic_id=%s partition=%d", id, key.partition);
	else if (key.kind == KBR_GROUP_RECORD_SHARE)
		fputs("      share group:", stdout);
	else
		return;
	if (!rec->value.data) {
		fputs(" (deleted)", stdout);
	} else if (kbr_share_value_decode(&value, key.kind, rec->value.data, rec->value.len)) {
		fputs(" (malformed, or of a newer version)", stdout);
	} else {
		printf(" flags=%u", value.flags);
		if (key.kind == KBR_GROUP_RECORD_SHARE_STATE)
			print_state(&value);
	}
	putchar('\n');
}

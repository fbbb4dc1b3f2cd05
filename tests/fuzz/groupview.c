// SPDX-License-Identifier: GPL-2.0-only
/*
 * Pages of groups from another broker: a page that passes its check can be read without an
 * error, exactly to its end and within its limits. The same holds for a place in the view.
 */
#include <string.h>

#include "codec/proto/group_wire.h"
#include "fuzz.h"

static void fuzz_text(const struct kbr_str *text, s32 max, const uint8_t *data, size_t size)
{
	FUZZ_HOLDS(text->len >= 0 && text->len <= max);
	FUZZ_HOLDS(!text->len || ((const uint8_t *)text->at >= data &&
				  (const uint8_t *)text->at + text->len <= data + size));
}

static void fuzz_group(struct kbr_wire_reader *r, const uint8_t *data, size_t size)
{
	struct kbr_group_view_entry entry;

	kbr_group_get_view_entry(r, &entry);
	fuzz_text(&entry.name, KBR_GROUP_NAME_MAX, data, size);
	fuzz_text(&entry.protocol, KBR_GROUP_TEXT_MAX, data, size);
	fuzz_text(&entry.leader, KBR_GROUP_TEXT_MAX, data, size);
}

static void fuzz_member(struct kbr_wire_reader *r, const uint8_t *data, size_t size)
{
	struct kbr_group_member_view_entry entry;
	u32 i;

	kbr_group_get_member(r, &entry);
	fuzz_text(&entry.group, KBR_GROUP_NAME_MAX, data, size);
	if (!entry.device) {
		fuzz_text(&entry.id, KBR_GROUP_TEXT_MAX, data, size);
		fuzz_text(&entry.assignment, KBR_GROUP_PART_MAX, data, size);
		return;
	}
	fuzz_text(&entry.comm, KBR_GROUP_COMM_MAX, data, size);
	fuzz_text(&entry.topic, KBR_TOPIC_NAME_MAX, data, size);
	FUZZ_HOLDS(entry.count <= KBR_GROUP_LIST_MAX);
	for (i = 0; i < entry.count; i++)
		FUZZ_HOLDS((u32)kbr_get_s32(&entry.list) < KBR_TOPIC_PARTITIONS_MAX);
	FUZZ_HOLDS(!entry.list.bad);
}

static void fuzz_offset(struct kbr_wire_reader *r, const uint8_t *data, size_t size)
{
	struct kbr_group_offset_view_entry entry;

	kbr_group_get_offset(r, &entry);
	fuzz_text(&entry.topic, KBR_TOPIC_NAME_MAX, data, size);
	FUZZ_HOLDS(entry.partition >= 0 && entry.partition < KBR_TOPIC_PARTITIONS_MAX);
	FUZZ_HOLDS(entry.offset >= -1 && entry.lag >= 0);
}

static void fuzz_queue(struct kbr_wire_reader *r, const uint8_t *data, size_t size)
{
	struct kbr_group_queue_view_entry entry;

	kbr_group_get_queue(r, &entry);
	fuzz_text(&entry.group, KBR_GROUP_NAME_MAX, data, size);
	fuzz_text(&entry.topic, KBR_TOPIC_NAME_MAX, data, size);
	FUZZ_HOLDS(entry.partition >= 0 && entry.partition < KBR_TOPIC_PARTITIONS_MAX);
}

static void fuzz_run(struct kbr_wire_reader *r, const uint8_t *data, size_t size)
{
	struct kbr_share_run run;

	(void)data;
	(void)size;
	kbr_share_run_read(r, &run);
	FUZZ_HOLDS(run.first >= 0 && run.first + run.count >= run.first && run.state <= KBR_JOB_UNREAD);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const entries[])(struct kbr_wire_reader *r, const uint8_t *data, size_t size) = {
		[KBR_GROUP_VIEW_GROUPS] = fuzz_group,
		[KBR_GROUP_VIEW_MEMBERS] = fuzz_member,
		[KBR_GROUP_VIEW_OFFSETS] = fuzz_offset,
		[KBR_GROUP_VIEW_QUEUES] = fuzz_queue,
		[KBR_GROUP_VIEW_RUNS] = fuzz_run,
	};
	struct kbr_group_place next;
	struct kbr_wire_reader r;
	s32 count;
	u8 kind;

	kbr_wire_reader_init(&r, data, size, false);
	if (!kbr_group_place_check(&r)) {
		kbr_group_get_place(&r, &next);
		FUZZ_HOLDS(!r.bad && !kbr_wire_reader_left(&r) && next.kind < KBR_GROUP_VIEW_KINDS);
	}
	for (kind = 0; kind < KBR_GROUP_VIEW_KINDS; kind++) {
		kbr_wire_reader_init(&r, data, size, false);
		if (kbr_group_page_check(&r, kind))
			continue;
		kbr_get_bool(&r);
		kbr_group_get_place(&r, &next);
		FUZZ_HOLDS(next.kind == kind);
		for (count = kbr_get_count(&r); count > 0; count--)
			entries[kind](&r, data, size);
		FUZZ_HOLDS(!r.bad && !kbr_wire_reader_left(&r));
	}
	return 0;
}

// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Messages about consumer groups between the brokers of a cluster; see
 * group_wire.h.
 */
#include <linux/errno.h>

#include "codec/proto/group_wire.h"

/* ---- writing ---- */

void kbr_group_put_place(struct kbr_wire_writer *w, const struct kbr_group_place *place)
{
	kbr_put_s8(w, place->kind);
	kbr_put_bool(w, place->one);
	kbr_put_bool(w, place->inside);
	kbr_put_str(w, &place->group);
	kbr_put_str(w, &place->topic);
	kbr_put_s32(w, place->partition);
	kbr_put_s32(w, place->nth);
	kbr_put_s32(w, place->part);
}

/* Write a string, truncated to KBR_GROUP_TEXT_MAX bytes. A null string is written as empty. */
static void kbr_group_put_text(struct kbr_wire_writer *w, const struct kbr_str *text)
{
	struct kbr_str cut = { .at = text->at, .len = text->len };

	if (cut.len < 0)
		cut.len = 0;
	if (cut.len > KBR_GROUP_TEXT_MAX)
		cut.len = KBR_GROUP_TEXT_MAX;
	if (!cut.len)
		cut.at = "";
	kbr_put_str(w, &cut);
}

void kbr_group_put_view_entry(struct kbr_wire_writer *w, const struct kbr_group_view_entry *entry)
{
	kbr_put_str(w, &entry->name);
	kbr_put_s8(w, entry->kind);
	kbr_put_s8(w, entry->state);
	kbr_put_s32(w, entry->generation);
	kbr_put_s32(w, entry->members);
	kbr_put_s32(w, entry->offsets);
	kbr_group_put_text(w, &entry->protocol_type);
	kbr_group_put_text(w, &entry->protocol);
	kbr_group_put_text(w, &entry->leader);
	kbr_put_s64(w, entry->state_ms);
	kbr_put_s64(w, entry->bytes);
}

static void kbr_group_put_client(struct kbr_wire_writer *w,
				 const struct kbr_group_member_view_entry *entry)
{
	kbr_group_put_text(w, &entry->id);
	if (entry->instance_id.len < 0)
		kbr_put_string(w, NULL);
	else
		kbr_group_put_text(w, &entry->instance_id);
	kbr_group_put_text(w, &entry->client_id);
	kbr_group_put_text(w, &entry->client_host);
	kbr_put_s32(w, entry->session_timeout_ms);
	kbr_put_s32(w, entry->rebalance_timeout_ms);
	kbr_put_bytes(w, entry->assignment.len > 0 ? entry->assignment.at : "",
		      entry->assignment.len > 0 ? entry->assignment.len : 0);
}

static void kbr_group_put_device(struct kbr_wire_writer *w,
				 const struct kbr_group_member_view_entry *entry)
{
	u32 i;

	kbr_put_s32(w, entry->node);
	kbr_put_s32(w, entry->pid);
	kbr_put_str(w, &entry->comm);
	kbr_put_str(w, &entry->topic);
	kbr_put_count(w, entry->count);
	for (i = 0; i < entry->count; i++)
		kbr_put_s32(w, entry->partitions[i]);
}

void kbr_group_put_member(struct kbr_wire_writer *w, const struct kbr_group_member_view_entry *entry)
{
	kbr_put_str(w, &entry->group);
	kbr_put_s32(w, entry->nth);
	kbr_put_bool(w, entry->device);
	if (entry->device)
		kbr_group_put_device(w, entry);
	else
		kbr_group_put_client(w, entry);
}

void kbr_group_put_offset(struct kbr_wire_writer *w, const struct kbr_group_offset_view_entry *entry)
{
	kbr_put_str(w, &entry->group);
	kbr_put_str(w, &entry->topic);
	kbr_put_s32(w, entry->partition);
	kbr_put_s64(w, entry->offset);
	kbr_put_s64(w, entry->commit_ms);
	kbr_put_s64(w, entry->expire_ms);
	kbr_put_s64(w, entry->position);
	kbr_put_bool(w, entry->placed);
	if (!entry->placed)
		return;
	kbr_put_s64(w, entry->start);
	kbr_put_s64(w, entry->end);
	kbr_put_s64(w, entry->from);
	kbr_put_s64(w, entry->lag);
	kbr_put_s64(w, entry->lag_bytes);
	kbr_put_s64(w, entry->lag_ms);
}

void kbr_group_put_queue(struct kbr_wire_writer *w, const struct kbr_group_queue_view_entry *entry)
{
	int i;

	kbr_put_str(w, &entry->group);
	kbr_put_str(w, &entry->topic);
	kbr_put_s32(w, entry->partition);
	kbr_put_s8(w, entry->flags | KBR_FIGURES_MARK);
	kbr_put_s64(w, entry->token);
	kbr_put_bytes(w, entry->stuck.len ? entry->stuck.at : "", entry->stuck.len);
	for (i = 0; i < KBR_FIGURES; i++)
		kbr_put_s64(w, entry->figures[i]);
}

void kbr_group_put_job(struct kbr_wire_writer *w, const struct kbr_group_job_view_entry *entry)
{
	kbr_put_s64(w, entry->offset);
	kbr_put_s16(w, entry->count);
	kbr_put_s16(w, entry->deliveries);
	kbr_put_s32(w, entry->node);
	kbr_put_s32(w, entry->pid);
	kbr_group_put_text(w, &entry->name);
}

/* ---- reading ---- */

void kbr_group_get_place(struct kbr_wire_reader *r, struct kbr_group_place *place)
{
	place->kind = kbr_get_s8(r);
	place->one = kbr_get_bool(r);
	place->inside = kbr_get_bool(r);
	place->group = kbr_get_nullable_string(r);
	place->topic = kbr_get_string(r);
	place->partition = kbr_get_s32(r);
	place->nth = kbr_get_s32(r);
	place->part = kbr_get_s32(r);
}

void kbr_group_get_view_entry(struct kbr_wire_reader *r, struct kbr_group_view_entry *entry)
{
	entry->name = kbr_get_string(r);
	entry->kind = kbr_get_s8(r);
	entry->state = kbr_get_s8(r);
	entry->generation = kbr_get_s32(r);
	entry->members = kbr_get_s32(r);
	entry->offsets = kbr_get_s32(r);
	entry->protocol_type = kbr_get_string(r);
	entry->protocol = kbr_get_string(r);
	entry->leader = kbr_get_string(r);
	entry->state_ms = kbr_get_s64(r);
	entry->bytes = kbr_get_s64(r);
}

static void kbr_group_get_client(struct kbr_wire_reader *r, struct kbr_group_member_view_entry *entry)
{
	entry->id = kbr_get_string(r);
	entry->instance_id = kbr_get_nullable_string(r);
	entry->client_id = kbr_get_string(r);
	entry->client_host = kbr_get_string(r);
	entry->session_timeout_ms = kbr_get_s32(r);
	entry->rebalance_timeout_ms = kbr_get_s32(r);
	entry->assignment = kbr_get_bytes(r);
}

static void kbr_group_get_device(struct kbr_wire_reader *r, struct kbr_group_member_view_entry *entry)
{
	s32 count, i;

	entry->node = kbr_get_s32(r);
	entry->pid = kbr_get_s32(r);
	entry->comm = kbr_get_string(r);
	entry->topic = kbr_get_string(r);
	count = kbr_get_count(r);
	entry->count = count;
	entry->list = *r;
	for (i = 0; i < count && !r->bad; i++)
		kbr_get_s32(r);
}

void kbr_group_get_member(struct kbr_wire_reader *r, struct kbr_group_member_view_entry *entry)
{
	*entry = (struct kbr_group_member_view_entry){ .node = -1 };
	entry->group = kbr_get_string(r);
	entry->nth = kbr_get_s32(r);
	entry->device = kbr_get_bool(r);
	if (entry->device)
		kbr_group_get_device(r, entry);
	else
		kbr_group_get_client(r, entry);
}

void kbr_group_get_offset(struct kbr_wire_reader *r, struct kbr_group_offset_view_entry *entry)
{
	*entry = (struct kbr_group_offset_view_entry){ .lag_ms = -1 };
	entry->group = kbr_get_string(r);
	entry->topic = kbr_get_string(r);
	entry->partition = kbr_get_s32(r);
	entry->offset = kbr_get_s64(r);
	entry->commit_ms = kbr_get_s64(r);
	entry->expire_ms = kbr_get_s64(r);
	entry->position = kbr_get_s64(r);
	entry->placed = kbr_get_bool(r);
	if (!entry->placed)
		return;
	entry->start = kbr_get_s64(r);
	entry->end = kbr_get_s64(r);
	entry->from = kbr_get_s64(r);
	entry->lag = kbr_get_s64(r);
	entry->lag_bytes = kbr_get_s64(r);
	entry->lag_ms = kbr_get_s64(r);
}

/* ---- checking ---- */

/* The empty name is valid, because a group without a name can commit offsets. */
static bool kbr_group_name_fits(const struct kbr_str *name)
{
	return name->len <= KBR_GROUP_NAME_MAX;
}

static bool kbr_group_topic_fits(const struct kbr_str *name)
{
	return name->len > 0 && name->len <= KBR_TOPIC_NAME_MAX;
}

static bool kbr_group_text_fits(const struct kbr_str *text)
{
	return text->len <= KBR_GROUP_TEXT_MAX;
}

static bool kbr_group_partition_fits(s32 partition)
{
	return partition >= 0 && partition < KBR_TOPIC_PARTITIONS_MAX;
}

static bool kbr_group_place_valid(const struct kbr_group_place *place)
{
	return place->kind < KBR_GROUP_VIEW_KINDS && place->group.len <= KBR_GROUP_NAME_MAX &&
	       (place->group.len >= 0 || (!place->one && !place->inside)) &&
	       place->topic.len <= KBR_TOPIC_NAME_MAX && place->partition >= -1 &&
	       place->partition < KBR_TOPIC_PARTITIONS_MAX && (s32)place->nth >= 0 &&
	       ((s32)place->part >= 0 || place->kind == KBR_GROUP_VIEW_RUNS);
}

int kbr_group_place_check(const struct kbr_wire_reader *reader)
{
	struct kbr_wire_reader copy = *reader;
	struct kbr_group_place place;

	kbr_group_get_place(&copy, &place);
	return copy.bad || kbr_wire_reader_left(&copy) || !kbr_group_place_valid(&place) ?
	       -EPROTO : 0;
}

static bool kbr_group_view_entry_valid(struct kbr_wire_reader *r)
{
	struct kbr_group_view_entry entry;

	kbr_group_get_view_entry(r, &entry);
	return !r->bad && kbr_group_name_fits(&entry.name) && (s32)entry.members >= 0 &&
	       (s32)entry.offsets >= 0 && kbr_group_text_fits(&entry.protocol_type) &&
	       kbr_group_text_fits(&entry.protocol) && kbr_group_text_fits(&entry.leader) &&
	       (s64)entry.bytes >= 0;
}

static bool kbr_group_list_valid(const struct kbr_group_member_view_entry *entry)
{
	struct kbr_wire_reader list = entry->list;
	u32 i;

	for (i = 0; i < entry->count; i++)
		if (!kbr_group_partition_fits(kbr_get_s32(&list)))
			return false;
	return !list.bad;
}

static bool kbr_group_member_valid(struct kbr_wire_reader *r)
{
	struct kbr_group_member_view_entry entry;

	kbr_group_get_member(r, &entry);
	if (r->bad || !kbr_group_name_fits(&entry.group) || (s32)entry.nth < 0)
		return false;
	if (entry.device)
		return entry.node >= -1 && entry.comm.len <= KBR_GROUP_COMM_MAX &&
		       kbr_group_topic_fits(&entry.topic) && entry.count <= KBR_GROUP_LIST_MAX &&
		       kbr_group_list_valid(&entry);
	return kbr_group_text_fits(&entry.id) && kbr_group_text_fits(&entry.instance_id) &&
	       kbr_group_text_fits(&entry.client_id) && kbr_group_text_fits(&entry.client_host) &&
	       entry.assignment.len <= KBR_GROUP_PART_MAX;
}

static bool kbr_group_offset_valid(struct kbr_wire_reader *r)
{
	struct kbr_group_offset_view_entry entry;

	kbr_group_get_offset(r, &entry);
	return !r->bad && kbr_group_name_fits(&entry.group) && kbr_group_topic_fits(&entry.topic) &&
	       kbr_group_partition_fits(entry.partition) && entry.offset >= -1 &&
	       entry.expire_ms >= -1 && entry.position >= -1 && entry.start >= 0 && entry.end >= 0 &&
	       entry.from >= 0 && entry.lag >= 0 && entry.lag_bytes >= 0 && entry.lag_ms >= -1;
}

void kbr_group_get_queue(struct kbr_wire_reader *r, struct kbr_group_queue_view_entry *entry)
{
	int i;

	entry->group = kbr_get_string(r);
	entry->topic = kbr_get_string(r);
	entry->partition = kbr_get_s32(r);
	entry->flags = kbr_get_s8(r) & ~KBR_FIGURES_MARK;
	entry->token = kbr_get_s64(r);
	entry->stuck = kbr_get_bytes(r);
	for (i = 0; i < KBR_FIGURES; i++)
		entry->figures[i] = kbr_get_s64(r);
	if (!kbr_group_name_fits(&entry->group) || !kbr_group_topic_fits(&entry->topic) ||
	    !kbr_group_partition_fits(entry->partition) || entry->stuck.len > KBR_GROUP_STUCK_MAX)
		r->bad = true;
}

void kbr_group_get_job(struct kbr_wire_reader *r, struct kbr_group_job_view_entry *entry)
{
	entry->offset = kbr_get_s64(r);
	entry->count = kbr_get_s16(r);
	entry->deliveries = kbr_get_s16(r);
	entry->node = kbr_get_s32(r);
	entry->pid = kbr_get_s32(r);
	entry->name = kbr_get_string(r);
	if (!kbr_group_text_fits(&entry->name))
		r->bad = true;
}

static bool kbr_group_queue_valid(struct kbr_wire_reader *r)
{
	struct kbr_group_queue_view_entry entry;

	kbr_group_get_queue(r, &entry);
	return !r->bad;
}

static bool kbr_group_run_valid(struct kbr_wire_reader *r)
{
	struct kbr_share_run run;

	kbr_share_run_read(r, &run);
	return !r->bad && run.first >= 0 && run.first <= S64_MAX - run.count && run.state <= KBR_JOB_UNREAD;
}

int kbr_group_page_check(const struct kbr_wire_reader *reader, u8 kind)
{
	static bool (*const valid[])(struct kbr_wire_reader *r) = {
		[KBR_GROUP_VIEW_GROUPS] = kbr_group_view_entry_valid,
		[KBR_GROUP_VIEW_MEMBERS] = kbr_group_member_valid,
		[KBR_GROUP_VIEW_OFFSETS] = kbr_group_offset_valid,
		[KBR_GROUP_VIEW_QUEUES] = kbr_group_queue_valid,
		[KBR_GROUP_VIEW_RUNS] = kbr_group_run_valid,
	};
	struct kbr_wire_reader copy = *reader, *r = &copy;
	struct kbr_group_place next;
	s32 count;

	kbr_get_bool(r);
	kbr_group_get_place(r, &next);
	if (r->bad || next.kind != kind || !kbr_group_place_valid(&next))
		return -EPROTO;
	for (count = kbr_get_count(r); count > 0; count--)
		if (!valid[kind](r))
			return -EPROTO;
	return r->bad || kbr_wire_reader_left(r) ? -EPROTO : 0;
}

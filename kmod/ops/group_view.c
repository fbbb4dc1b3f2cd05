// SPDX-License-Identifier: GPL-2.0-only
/*
 * Builds pages of the consumer groups that this broker coordinates; see
 * group_view.h. Each page begins at the place that the previous one has named.
 * A group that is deleted in between is skipped; a new one may or may not be
 * seen.
 */
#include <linux/mm.h>
#include <linux/sched.h>
#include <linux/sizes.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "broker/partition_lag.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"
#include "devgroups/devgroup.h"
#include "devgroups/devgroup_offsets.h"
#include "groups/group_internal.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/share/log.h"
#include "groups/share/pages.h"
#include "kbr_hex.h"
#include "ops/group_view.h"
#include "share/look.h"
#include "share/positions.h"

static_assert(KBR_GROUP_COMM_MAX == TASK_COMM_LEN - 1);

/* Maximum number of groups visited for one page. This bounds the work in views where most groups have no entry. */
#define KBR_GROUP_VIEW_GROUPS_MAX	1000

/**
 * struct kbr_group_viewing - a page under construction
 * @broker: whose groups
 * @w: the writer for the entries
 * @from: the writer's length when the page began
 * @at: the current position; its strings point into @name and @topic
 * @name: name of the group
 * @topic: name of the topic
 * @count: number of entries written
 * @groups: groups that were looked at
 * @done: the view is complete
 * @list: buffer for the partitions of a device
 * @read: scratch: the next partition that the group's devices read
 * @runs: scratch: runs of jobs
 */
struct kbr_group_viewing {
	struct kbr_broker *broker;
	struct kbr_wire_writer *w;
	size_t from;
	struct kbr_group_place at;
	char name[KBR_GROUP_NAME_MAX];
	char topic[KBR_TOPIC_NAME_MAX + 1];
	s32 count;
	unsigned int groups;
	bool done;
	u32 *list;
	struct kbr_devgroup_place read;
	struct kbr_share_run runs[32];
};

static bool kbr_group_view_full(const struct kbr_group_viewing *v)
{
	return v->w->err || v->w->len - v->from >= KBR_GROUP_PAGE_BYTES ||
	       v->groups >= KBR_GROUP_VIEW_GROUPS_MAX ||
	       (v->at.kind == KBR_GROUP_VIEW_QUEUES && v->count >= KBR_GROUP_QUEUES_MAX);
}

static void kbr_group_view_set_name(struct kbr_group_viewing *v, const struct kbr_str *name)
{
	v->at.group.at = v->name;
	v->at.group.len = min_t(s32, name->len, sizeof(v->name));
	if (name->len > 0)
		memmove(v->name, name->at, v->at.group.len);
}

static void kbr_group_view_set_topic(struct kbr_group_viewing *v, const char *topic, s32 partition)
{
	strscpy(v->topic, topic, sizeof(v->topic));
	v->at.topic.at = v->topic;
	v->at.topic.len = strlen(v->topic);
	v->at.partition = partition;
}

/* The current group is complete: reset the position for the next group. */
static void kbr_group_view_leave(struct kbr_group_viewing *v)
{
	v->at.inside = false;
	v->at.nth = 0;
	v->at.part = 0;
	kbr_group_view_set_topic(v, "", -1);
	v->done = v->at.one;
	v->groups++;
}

/* Return a reference to the current group, or else to the next one; NULL at the end of the view. */
static struct kbr_group *kbr_group_view_enter(struct kbr_group_viewing *v)
{
	struct kbr_group *group = NULL;
	struct kbr_str name;
	s16 code;

	if (v->done)
		return NULL;
	if (v->at.inside) {
		group = kbr_group_find(v->broker, &v->at.group, false, &code);
		if (group)
			return group;
		/* The group was deleted or has moved while it was partly listed. */
		kbr_group_view_leave(v);
		if (v->done)
			return NULL;
	}
	while ((group = kbr_group_next(v->broker, &v->at.group))) {
		name = kbr_group_name(group);
		kbr_group_view_set_name(v, &name);
		kbr_group_put(group);
		/* The table may hold groups that are deleted or not yet created. kbr_group_find() skips these. */
		group = kbr_group_find(v->broker, &v->at.group, false, &code);
		if (group)
			break;
	}
	v->done = !group;
	v->at.inside = group;
	return group;
}

/* ---- groups ---- */

void kbr_group_tell_locked(struct kbr_group *group, struct kbr_group_view_entry *entry)
{
	struct kbr_group_info info;

	kbr_group_info_locked(group, &info);
	*entry = (struct kbr_group_view_entry){
		.name = kbr_group_name(group),
		.kind = info.kind,
		.state = info.state,
		.generation = info.generation,
		.members = info.members,
		.offsets = info.offsets,
		.protocol_type = info.protocol_type,
		.protocol = info.protocol,
		.leader = info.leader,
		.state_ms = info.state_ms,
		.bytes = info.bytes,
	};
}

static bool kbr_group_view_group(struct kbr_group_viewing *v, struct kbr_group *group)
{
	struct kbr_group_view_entry entry;

	kbr_group_lock(group);
	kbr_group_tell_locked(group, &entry);
	kbr_group_put_view_entry(v->w, &entry);
	kbr_group_unlock(group);
	v->count++;
	return true;
}

/* ---- members ---- */

/* Write the members of @group that are Kafka clients. Return: true if all are written. */
static bool kbr_group_view_clients(struct kbr_group_viewing *v, struct kbr_group *group)
{
	struct kbr_group_member_info info;
	struct kbr_group_member_view_entry entry;
	struct kbr_wire_writer parts;
	bool more;
	u32 part;

	kbr_group_lock(group);
	more = kbr_group_member_locked(group, v->at.nth, &info);
	while (more && !kbr_group_view_full(v)) {
		kbr_wire_writer_init(&parts, SZ_16M, false);
		if (info.share) {
			kbr_consumer_put_parts(group, &parts, &info.share->assigned);
			info.assignment = (struct kbr_str){ parts.buf, parts.err ? 0 : parts.len };
		}
		/* The member may have received a shorter assignment since the previous page. */
		part = min_t(u32, v->at.part, max(info.assignment.len, 0));
		entry = (struct kbr_group_member_view_entry){
			.group = v->at.group, .nth = v->at.nth,
			.id = info.id, .instance_id = info.instance_id,
			.client_id = info.client_id, .client_host = info.client_host,
			.session_timeout_ms = info.session_timeout_ms,
			.rebalance_timeout_ms = info.rebalance_timeout_ms,
			.assignment.at = info.assignment.at + part,
			.assignment.len = min_t(s32, info.assignment.len - part,
						KBR_GROUP_PART_MAX),
		};
		kbr_group_put_member(v->w, &entry);
		kbr_wire_writer_free(&parts);
		v->count++;
		v->at.part = part + max(entry.assignment.len, 0);
		if ((s32)v->at.part < info.assignment.len)
			continue;
		v->at.part = 0;
		v->at.nth++;
		more = kbr_group_member_next_locked(group, &info);
	}
	kbr_group_unlock(group);
	return !more && !kbr_group_view_full(v);
}

/* Write the members of @group that are devices, numbered after its @clients. Return: true if all are written. */
static bool kbr_group_view_devices(struct kbr_group_viewing *v, struct kbr_group *group, u32 clients)
{
	struct kbr_group_member_view_entry entry;
	struct kbr_devgroup_member_info info;
	u32 count, part;

	if (!v->list)
		v->list = kvmalloc_array(KBR_TOPIC_PARTITIONS_MAX, sizeof(*v->list), GFP_KERNEL);
	if (!v->list) {
		v->w->err = -ENOMEM;
		return false;
	}
	while (!kbr_group_view_full(v)) {
		if (!kbr_devgroup_nth_member(group, v->at.nth - clients, &info, v->list,
					     KBR_TOPIC_PARTITIONS_MAX))
			return true;
		count = min_t(u32, info.count, KBR_TOPIC_PARTITIONS_MAX);
		part = min(v->at.part, count);
		entry = (struct kbr_group_member_view_entry){
			.group = v->at.group, .nth = v->at.nth, .device = true,
			.node = info.node, .pid = info.pid,
			.comm = { info.comm, strnlen(info.comm, KBR_GROUP_COMM_MAX) },
			.topic = { info.topic, strlen(info.topic) },
			.count = min_t(u32, count - part, KBR_GROUP_LIST_MAX),
			.partitions = v->list + part,
		};
		kbr_group_put_member(v->w, &entry);
		v->count++;
		v->at.part = part + entry.count;
		if (v->at.part < count)
			continue;
		v->at.part = 0;
		v->at.nth++;
		cond_resched();
	}
	return false;
}

static bool kbr_group_view_members(struct kbr_group_viewing *v, struct kbr_group *group)
{
	struct kbr_group_info info;

	if (!kbr_group_view_clients(v, group))
		return false;
	kbr_group_lock(group);
	kbr_group_info_locked(group, &info);
	kbr_group_unlock(group);
	/* The coordinator knows only how many devices work on a share group, so they cannot be listed. */
	return !info.devices || info.kind == KBR_GROUP_SHARE ||
	       kbr_group_view_devices(v, group, min_t(u32, info.members - info.devices, v->at.nth));
}

/* ---- offsets ---- */

void kbr_group_tell_place(struct kbr_broker *broker, const char *name,
			  struct kbr_group_offset_view_entry *entry, bool bound)
{
	struct kbr_topic *topic = kbr_topic_lookup(broker, name);
	s64 position = entry->position < 0 ? entry->offset : entry->position;
	struct kbr_partition_lag lag;
	struct kbr_partition *part;

	if (!topic)
		return;
	part = kbr_topic_partition(topic, entry->partition);
	if (part)
		kbr_replica_refresh_hw(part);
	if (part && kbr_replica_knows_bounds(part) &&
	    !kbr_partition_get_readable_lag(part, position, &lag)) {
		entry->placed = true;
		entry->start = lag.start;
		entry->end = lag.hw;
		entry->from = lag.position;
		entry->lag = lag.records;
		entry->lag_bytes = lag.bytes;
		entry->lag_ms = lag.in_store && !bound ? -1 : lag.ms;
	}
	kbr_topic_put(topic);
}

/* Find the next committed offset of @group after the view's position, and copy its topic name to @topic. */
static bool kbr_group_view_committed(struct kbr_group_viewing *v, struct kbr_group *group,
				     struct kbr_group_offset_view_entry *entry,
				     char topic[KBR_TOPIC_NAME_MAX + 1])
{
	struct kbr_str after = { .at = v->topic, .len = v->topic[0] ? v->at.topic.len : -1 };
	struct kbr_group_offset found;
	bool any;

	kbr_group_lock(group);
	any = kbr_group_offset_next_locked(group, &after, v->at.partition, &found) &&
	      !kbr_str_copy(&found.topic, topic, KBR_TOPIC_NAME_MAX + 1);
	if (any) {
		entry->partition = found.partition;
		entry->offset = found.offset;
		entry->commit_ms = found.commit_ms;
		entry->expire_ms = max(found.expire_ms, -1LL);
	}
	kbr_group_unlock(group);
	return any;
}

/* Advance to the next partition for which @group has a committed offset or a reading device. */
static bool kbr_group_view_next(struct kbr_group_viewing *v, struct kbr_group *group,
				struct kbr_group_offset_view_entry *entry)
{
	char topic[KBR_TOPIC_NAME_MAX + 1];
	bool committed;
	int order;

	*entry = (struct kbr_group_offset_view_entry){ .group = v->at.group, .position = -1 };
	committed = kbr_group_view_committed(v, group, entry, topic);
	if (kbr_devgroup_group_next(group, v->topic, v->at.partition, &v->read)) {
		order = committed ? strcmp(v->read.topic, topic) ?:
				    (s32)v->read.partition - entry->partition : -1;
		if (order < 0) {
			strscpy(topic, v->read.topic, sizeof(topic));
			entry->partition = v->read.partition;
			entry->offset = -1;
			entry->commit_ms = 0;
			entry->expire_ms = -1;
		}
		if (order <= 0)
			entry->position = max(v->read.counted, -1LL);
	} else if (!committed) {
		return false;
	}
	kbr_group_view_set_topic(v, topic, entry->partition);
	entry->topic = v->at.topic;
	return true;
}

static bool kbr_group_view_offsets(struct kbr_group_viewing *v, struct kbr_group *group)
{
	struct kbr_group_offset_view_entry entry;

	while (!kbr_group_view_full(v)) {
		if (!kbr_group_view_next(v, group, &entry))
			return true;
		kbr_group_tell_place(v->broker, v->topic, &entry, false);
		kbr_group_put_offset(v->w, &entry);
		v->count++;
		cond_resched();
	}
	return false;
}

/* ---- partitions of share groups ---- */

/* Write the next partition of @topic, or else advance to the next topic. Return: false after the last topic. */
static bool kbr_group_view_queue_locked(struct kbr_group_viewing *v, struct kbr_group *group, struct kbr_topic *topic,
					const u8 *id)
{
	struct kbr_group_queue_view_entry entry = { .group = v->at.group, .partition = v->at.partition + 1 };
	struct kbr_share_entry *stored = topic ? kbr_share_entry_find(group, id, 0) : NULL;
	char hex[2 * sizeof(topic->id) + 1] = "";

	if (!stored || entry.partition >= (s32)kbr_topic_partitions(topic)) {
		stored = kbr_share_entry_after(group, id, S32_MAX);
		if (stored)
			bin2hex(hex, stored->part.topic, sizeof(stored->part.topic));
		kbr_group_view_set_topic(v, hex, -1);
		return stored;
	}
	entry.topic = (struct kbr_str){ topic->name, strlen(topic->name) };
	entry.flags = group->share->self.value.flags | stored->value.flags;
	stored = kbr_share_entry_find(group, id, entry.partition);
	entry.token = stored ? stored->value.token : 0;
	kbr_share_look_stored(&entry, stored ? &stored->value.state : NULL);
	kbr_group_put_queue(v->w, &entry);
	v->at.partition++;
	v->count++;
	return true;
}

static bool kbr_group_view_queues(struct kbr_group_viewing *v, struct kbr_group *group)
{
	struct kbr_topic *topic;
	bool more = true, begun;
	u8 id[16];

	while (more && !kbr_group_view_full(v)) {
		begun = !hex2bin(id, v->topic, sizeof(id));
		topic = begun ? kbr_topic_lookup_id(v->broker, id) : NULL;
		kbr_group_lock(group);
		more = !kbr_share_group_check_locked(group) &&
		       kbr_group_view_queue_locked(v, group, topic, begun ? id : NULL);
		kbr_group_unlock(group);
		kbr_topic_put(topic);
		cond_resched();
	}
	return !more;
}

/* Write some of the stored runs of one partition. Return: true after the last one. */
static bool kbr_group_view_runs(struct kbr_group_viewing *v, struct kbr_group *group)
{
	struct kbr_topic *topic = kbr_topic_lookup(v->broker, v->topic);
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, v->at.partition) : NULL;
	s64 from = (s64)v->at.nth << 32 | v->at.part;
	struct kbr_share_summary sum = { .next = -1 };
	const struct kbr_share_entry *head = NULL;
	struct kbr_share_run *run;
	u32 count = 0;

	kbr_group_lock(group);
	if (part && !kbr_share_group_check_locked(group))
		head = kbr_share_entry_find(group, topic->id, part->index);
	if (head)
		count = kbr_share_pages_runs(group, head, from, true, v->runs,
					     ARRAY_SIZE(v->runs), &sum);
	kbr_group_unlock(group);
	/* If a crash has cut the log, the records that took the lost offsets are new jobs (J15). */
	if (sum.next >= 0 && kbr_partition_state(part) == KBR_PARTITION_LEADER)
		sum.next = min(sum.next, kbr_share_common_end(part, &sum.origin));
	kbr_topic_put(topic);
	for (run = v->runs; run < v->runs + count && run->first < sum.next; run++, v->count++) {
		run->count = min_t(s64, run->count, sum.next - run->first);
		kbr_share_run_put(v->w, run);
		from = run->first + run->count;
	}
	v->at.nth = upper_32_bits(from);
	v->at.part = lower_32_bits(from);
	if (run == v->runs + ARRAY_SIZE(v->runs))
		return false;
	if (sum.next >= 0) {
		kbr_share_run_put(v->w, &(struct kbr_share_run) { .first = sum.next });
		v->count++;
	}
	return true;
}

/* ---- pages ---- */

static void kbr_group_view_entries(struct kbr_group_viewing *v)
{
	static bool (*const views[])(struct kbr_group_viewing *v, struct kbr_group *group) = {
		[KBR_GROUP_VIEW_GROUPS] = kbr_group_view_group,
		[KBR_GROUP_VIEW_MEMBERS] = kbr_group_view_members,
		[KBR_GROUP_VIEW_OFFSETS] = kbr_group_view_offsets,
		[KBR_GROUP_VIEW_QUEUES] = kbr_group_view_queues,
		[KBR_GROUP_VIEW_RUNS] = kbr_group_view_runs,
	};
	struct kbr_group *group;

	while (!kbr_group_view_full(v) && (group = kbr_group_view_enter(v))) {
		if (views[v->at.kind](v, group))
			kbr_group_view_leave(v);
		kbr_group_put(group);
		cond_resched();
	}
}

/* Can the view be served? For a single group, also check that it exists and is coordinated here. */
static s16 kbr_group_view_check(struct kbr_broker *broker, const struct kbr_group_place *from)
{
	struct kbr_group *group;
	int err;
	s16 code;

	err = kbr_groups_ready(broker, false);
	if (err == -EAGAIN || !kbr_cluster_is_informed(broker))
		return KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (err == -ENOENT)
		return from->one ? KBR_KAFKA_GROUP_ID_NOT_FOUND : KBR_KAFKA_NONE;
	if (err)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (!from->one)
		return KBR_KAFKA_NONE;
	group = kbr_group_find(broker, &from->group, false, &code);
	if (!group)
		return code;
	kbr_group_put(group);
	return KBR_KAFKA_NONE;
}

s16 kbr_group_view(struct kbr_broker *broker, const struct kbr_group_place *from,
		   struct kbr_wire_writer *w)
{
	struct kbr_group_viewing *v;
	struct kbr_wire_writer entries;
	s16 code;

	code = kbr_group_view_check(broker, from);
	if (code)
		return code;
	v = kzalloc(sizeof(*v), GFP_KERNEL);
	if (!v)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	kbr_wire_writer_init(&entries, KBR_GROUP_PAGE_MAX, false);
	v->broker = broker;
	v->w = &entries;
	v->at = *from;
	v->at.inside |= from->one;
	if (from->group.len >= 0)
		kbr_group_view_set_name(v, &from->group);
	memcpy(v->topic, from->topic.at, min_t(s32, from->topic.len, KBR_TOPIC_NAME_MAX));
	v->at.topic.at = v->topic;
	v->done = kbr_groups_ready(broker, false);
	kbr_group_view_entries(v);
	/* The next position precedes the entries on the wire but is known only now, hence the second writer. */
	kbr_put_bool(w, !v->done);
	kbr_group_put_place(w, &v->at);
	kbr_put_count(w, v->count);
	kbr_put_raw(w, entries.buf, entries.len);
	if (entries.err)
		w->err = entries.err;
	kbr_wire_writer_free(&entries);
	kvfree(v->list);
	kfree(v);
	return KBR_KAFKA_NONE;
}

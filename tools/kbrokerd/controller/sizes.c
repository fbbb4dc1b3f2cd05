// SPDX-License-Identifier: GPL-2.0-or-later
/* The brokers' reports of their logs and disks; see sizes.h. */
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/state/goals.h"
#include "sizes.h"

/* A report counts as recent for this many report intervals */
#define RECENT		3
/* Minimum encoded size of a KBD_A_MOVE that names a topic */
#define MOVE_SIZE_MIN	8

/**
 * struct kbd_size - a log
 * @topic: UUID of its topic
 * @partition: its number
 * @bytes: its size
 */
struct kbd_size {
	u8 topic[KBD_UUID_SIZE];
	u32 partition;
	u64 bytes;
};

static struct kbd_size size_of(const struct kbd_ref *ref, u64 bytes)
{
	struct kbd_size size = { .partition = ref->partition, .bytes = bytes };

	memcpy(size.topic, ref->topic->id, KBD_UUID_SIZE);
	return size;
}

static int compare_sizes(const void *a, const void *b)
{
	return memcmp(a, b, KBD_UUID_SIZE + sizeof(u32));
}

void kbd_sizes_clear(struct kbd_sizes *sizes)
{
	struct kbd_disk *disk;

	while ((disk = sizes->first)) {
		sizes->first = disk->next;
		free(disk->logs.size);
		free(disk->coming.size);
		free(disk);
	}
}

struct kbd_disk *kbd_sizes_disk(const struct kbd_sizes *sizes, s32 id)
{
	struct kbd_disk *disk = sizes->first;

	while (disk && disk->id != id)
		disk = disk->next;
	return disk;
}

static void add_logs(struct kbd_size_list *list, const struct kbd_state *state, const struct kbd_message *msg)
{
	struct kbd_attr attr;
	struct kbd_move log;
	size_t pos = 0;

	list->size = reallocarray(list->size, list->count + msg->len / MOVE_SIZE_MIN + 1, sizeof(*list->size));
	if (!list->size)
		abort();
	while (list->count < KBD_PARTITIONS_MAX && kbd_each(msg->body, msg->len, &pos, &attr))
		if (attr.type == KBD_A_MOVE && kbd_move_read(state, &attr, &log))
			list->size[list->count++] = size_of(&log.ref, log.bytes);
}

void kbd_sizes_hear(struct kbd_sizes *sizes, const struct kbd_state *state, const struct kbd_message *msg, u64 now_ms)
{
	u64 number = kbd_u64(&msg->attr[KBD_A_INDEX]);
	struct kbd_attr node[KBD_NODE_END];
	struct kbd_disk *disk;
	s32 id;

	kbd_open(&msg->attr[KBD_A_NODE], node, KBD_NODE_END);
	id = kbd_u32(&node[KBD_NODE_ID]);
	if (!kbd_member_find(state, id))
		return;
	disk = kbd_sizes_disk(sizes, id);
	if (!disk) {
		disk = malloc(sizeof(*disk));
		if (!disk)
			abort();
		*disk = (struct kbd_disk) { .next = sizes->first, .id = id };
		sizes->first = disk;
	}
	if (!number)
		disk->coming.count = 0;
	else if (number != disk->messages)
		return;
	disk->messages = number + 1;
	add_logs(&disk->coming, state, msg);
	if (!kbd_u8(&msg->attr[KBD_A_LAST]))
		return;
	free(disk->logs.size);
	disk->logs = disk->coming;
	disk->coming = (struct kbd_size_list) { 0 };
	disk->messages = 0;
	qsort(disk->logs.size, disk->logs.count, sizeof(*disk->logs.size), compare_sizes);
	disk->size = kbd_u64(&node[KBD_NODE_DISK_SIZE]);
	disk->free = kbd_u64(&node[KBD_NODE_DISK_FREE]);
	disk->at_ms = now_ms;
	disk->complete = true;
}

s32 kbd_sizes_awaited(const struct kbd_sizes *sizes, const struct kbd_state *state, u64 now_ms)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++) {
		s32 id = state->brokers.broker[i].id;
		const struct kbd_disk *disk = kbd_sizes_disk(sizes, id);

		if (kbd_broker_stores(&state->brokers, id) &&
		    (!disk || !disk->complete || now_ms - disk->at_ms > RECENT * kbd_sizes_interval(state)))
			return id;
	}
	return KBD_NO_BROKER;
}

static u64 log_bytes(const struct kbd_sizes *sizes, const struct kbd_ref *ref, s32 id)
{
	const struct kbd_disk *disk = kbd_sizes_disk(sizes, id);
	const struct kbd_size key = size_of(ref, 0), *size;

	if (!disk || !disk->complete)
		return 0;
	size = bsearch(&key, disk->logs.size, disk->logs.count, sizeof(key), compare_sizes);
	return size ? size->bytes : 0;
}

u64 kbd_sizes_partition(const struct kbd_sizes *sizes, const struct kbd_ref *ref)
{
	return log_bytes(sizes, ref, ref->topic->partition[ref->partition].leader);
}

u64 kbd_sizes_lacking(const struct kbd_sizes *sizes, const struct kbd_ref *ref, s32 id)
{
	u64 all, has;

	if (kbd_set_has(&ref->topic->partition[ref->partition].isr, id))
		return 0;
	all = kbd_sizes_partition(sizes, ref);
	has = log_bytes(sizes, ref, id);
	return all > has ? all - has : 0;
}

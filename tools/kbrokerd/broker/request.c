// SPDX-License-Identifier: GPL-2.0-or-later
/* Translates the kernel's requests into messages for the controller. */
#include <errno.h>
#include <string.h>

#include "request.h"

static const struct kbd_attr *find_attr(const struct kbd_buf *attrs, u16 type, struct kbd_attr *attr)
{
	size_t pos = KBD_HEADER_SIZE;

	while (kbd_each(attrs->data, attrs->len, &pos, attr))
		if (attr->type == type)
			return attr;
	return NULL;
}

u8 kbd_request_kind(const struct kbd_buf *attrs)
{
	struct kbd_attr attr;

	return find_attr(attrs, KBROKER_A_REQUEST_KIND, &attr) ? kbd_u8(&attr) : 0;
}

void kbd_request_put_topic_id(const u8 *incarnation, u64 id, struct kbd_buf *buf)
{
	u8 uuid[KBD_UUID_SIZE];
	unsigned int i;

	memcpy(uuid, incarnation, sizeof(uuid));
	for (i = 0; i < 4; i++) {
		uuid[3 - i] ^= id >> (8 * i);
		uuid[15 - i] ^= id >> (32 + 8 * i);
	}
	kbd_put(buf, KBROKER_A_REQUEST_TOPIC_ID, uuid, sizeof(uuid));
}

int kbd_request_put_command(const struct kbd_state *state, const struct kbd_buf *attrs,
			    struct kbd_buf *buf)
{
	u8 kind = kbd_request_kind(attrs);
	struct kbd_attr id, number, list;
	const struct kbd_topic *topic;
	size_t nest;

	kbd_begin(buf, kind == KBROKER_REQUEST_KIND_REASSIGN ? KBD_REASSIGN : KBD_ELECT);
	if (kind == KBROKER_REQUEST_KIND_ELECT_UNCLEAN)
		kbd_put_u8(buf, KBD_A_UNCLEAN, 1);
	if (!find_attr(attrs, KBROKER_A_REQUEST_TOPIC_ID, &id) || id.len != KBD_UUID_SIZE ||
	    !find_attr(attrs, KBROKER_A_REQUEST_PARTITION, &number))
		return 0;
	nest = kbd_nest(buf, KBD_A_REPLICA);
	kbd_put(buf, KBROKER_A_REPLICA_TOPIC_ID, id.data, id.len);
	kbd_put_u32(buf, KBROKER_A_REPLICA_PARTITION, kbd_u32(&number));
	if (kind == KBROKER_REQUEST_KIND_REASSIGN &&
	    find_attr(attrs, KBROKER_A_REQUEST_ASSIGNMENT, &list) && list.len > sizeof(u32)) {
		/* Skip the count that precedes the replica ids. */
		kbd_put(buf, KBROKER_A_REPLICA_REPLICAS, list.data + sizeof(u32),
			list.len - sizeof(u32));
	} else if (kind == KBROKER_REQUEST_KIND_REASSIGN) {
		topic = kbd_topic_by_id(state, id.data);
		if (!topic || kbd_u32(&number) >= topic->partitions ||
		    !topic->partition[kbd_u32(&number)].from.count)
			return -ESRCH;
		kbd_put_set(buf, KBROKER_A_REPLICA_REPLICAS,
			    &topic->partition[kbd_u32(&number)].from);
	}
	kbd_nest_end(buf, nest);
	return 0;
}

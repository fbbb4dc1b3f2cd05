// SPDX-License-Identifier: GPL-2.0-only
/* The daemon's messages have the same bytes on every machine, and netlink's those of the machine. */
#include <string.h>

#include <linux/netlink.h>

#include "kbrokerd/state/encode.h"
#include "tap.h"

static const u8 request[] = {
	1, 4, 0, 0,						/* version 1, KBD_REQUEST */
	6, 0, KBROKER_A_REQUEST_MODE, 0,	0x01, 0xa4, 0, 0,
	8, 0, KBROKER_A_REQUEST_UID, 0,		0x81, 2, 3, 4,
	12, 0, KBROKER_A_REQUEST_ISR, 0,	0, 0, 0, 1, 0, 0, 1, 2,
	7, 0, KBROKER_A_REQUEST_TOPIC, 0,	0xc3, 0xa9, 0, 0,
	24, 0, 65, 0x80,					/* KBD_A_PEER */
	8, 0, KBROKER_A_PEER_ID, 0,		0, 0, 0, 7,
	12, 0, KBROKER_A_PEER_EPOCH, 0,		0xf1, 2, 3, 4, 5, 6, 7, 8,
};

static void test_write(void)
{
	static const s32 ids[] = { 1, 0x102 };
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u16(&buf, KBROKER_A_REQUEST_MODE, 0644);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_UID, 0x81020304);
	kbd_put_ids(&buf, KBROKER_A_REQUEST_ISR, ids, 2);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, "\xc3\xa9");
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, 7);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, 0xf102030405060708);
	kbd_nest_end(&buf, nest);
	expect_bytes(buf.data, buf.len, request, sizeof(request));
	kbd_buf_free(&buf);
}

static void test_read(void)
{
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	struct kbd_set isr;

	if (!expect_eq(kbd_decode(&msg, request, sizeof(request), why), 0))
		return;
	expect_eq(kbd_u16(&msg.attr[KBROKER_A_REQUEST_MODE]), 0644);
	expect_eq(kbd_u32(&msg.attr[KBROKER_A_REQUEST_UID]), 0x81020304);
	expect(kbd_ids(&msg.attr[KBROKER_A_REQUEST_ISR], &isr) && isr.count == 2 && isr.id[1] == 0x102);
	expect(!strcmp(kbd_text(&msg.attr[KBROKER_A_REQUEST_TOPIC]), "\xc3\xa9"));
	kbd_open(&msg.attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	expect_eq(kbd_u32(&peer[KBROKER_A_PEER_ID]), 7);
	expect_eq(kbd_u64(&peer[KBROKER_A_PEER_EPOCH]), 0xf102030405060708);
}

/* Attributes as the kernel has them: a value, a nest in a nest, and a value behind both */
static const struct {
	struct nlattr first;
	u8 first_value[4];
	struct nlattr outer, inner, deep;
	u8 deep_value[260];
	struct nlattr last;
	u8 last_value[4];
} native = {
	.first = { 7, 1 }, .first_value = { 1, 2, 3 },
	.outer = { 272, 2 | NLA_F_NESTED }, .inner = { 268, 3 | NLA_F_NESTED },
	.deep = { 264, 4 }, .deep_value = { 8, 0, 1, 0, [259] = 9 },
	.last = { 8, 5 }, .last_value = { 4, 5, 6, 7 },
};

static const u8 stored[] = {
	7, 0, 1, 0,	1, 2, 3, 0,
	0x10, 1, 2, 0x80,	0x0c, 1, 3, 0x80,
	0x08, 1, 4, 0,	8, 0, 1, 0, [279] = 9,
	8, 0, 5, 0,	4, 5, 6, 7,
};

static void test_netlink(void)
{
	const size_t start = KBD_HEADER_SIZE + sizeof(struct nlattr);
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_FOUND);
	kbd_put_netlink(&buf, KBD_A_TOPIC, &native, sizeof(native));
	expect_bytes(buf.data, start, "\1\x12\0\0\x24\1\x42\0", 8);
	expect_bytes(buf.data + start, buf.len - start, stored, sizeof(stored));
	kbd_to_netlink(buf.data + start, buf.len - start);
	expect_bytes(buf.data + start, buf.len - start, &native, sizeof(native));
	kbd_buf_free(&buf);
}

const struct tap_case encode_cases[] = {
	{ "encode: a message has the same bytes on every machine", test_write },
	{ "encode: and is read from them", test_read },
	{ "encode: the kernel's attributes keep their values, both ways", test_netlink },
	{ NULL, NULL }
};

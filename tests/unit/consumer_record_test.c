// SPDX-License-Identifier: GPL-2.0-only
/* Records of the consumer group protocol: Kafka's bytes, every length, and random damage. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "codec/proto/consumer_record.h"
#include "tap.h"
#include "unit.h"

static struct kbr_str str(const char *text)
{
	return (struct kbr_str) { .at = text, .len = text ? (s32)strlen(text) : -1 };
}

static bool same(const struct kbr_str *got, const char *want)
{
	return want ? kbr_str_equal(got, want) : got->len < 0;
}

/* As Kafka's ConsumerGroupCurrentMemberAssignmentValue has them: two partitions of topic 01...01 */
static void test_current(void)
{
	static const u8 bytes[] = {
		0, 0, 0, 0, 0, 5, 0, 0, 0, 4, 1,
		2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1,
		3, 0, 0, 0, 2, 0, 0, 0, 7, 1, 0, 9, 3, 0, 0, 0, 3, 0, 0, 0, 5,
		1, 0,
	};
	struct kbr_group_part parts[] = { { .partition = 2, .epoch = 3 }, { .partition = 7, .epoch = 5 } };
	struct kbr_group_current_value value = { .epoch = 5, .previous_epoch = 4, .state = 1 };
	struct kbr_group_part got[2];
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;
	size_t len;
	u8 *exact;

	memset(parts[0].topic, 1, 16);
	memset(parts[1].topic, 1, 16);
	kbr_wire_writer_init(&w, 1000, false);
	kbr_group_current_encode(&w, &value, parts, 2, NULL, 0);
	expect_bytes(w.buf, w.len, bytes, sizeof(bytes));
	kbr_wire_writer_free(&w);
	memset(&value, 0, sizeof(value));
	expect_eq(kbr_group_current_decode(&value, &r, bytes, sizeof(bytes)), 0);
	expect_eq(value.epoch, 5);
	expect_eq(value.previous_epoch, 4);
	expect_eq(value.state, 1);
	expect_eq(kbr_group_parts_get(&r, got, 2, true), 2);
	expect_bytes(got, sizeof(got), parts, sizeof(parts));
	expect_eq(kbr_group_parts_get(&r, got, 2, true), 0);
	expect(!r.bad);
	for (len = 0; len < sizeof(bytes) - 1; len++) {
		tap_context("%zu bytes", len);
		exact = unit_exact(bytes, len);
		if (!kbr_group_current_decode(&value, &r, exact, len)) {
			kbr_group_parts_get(&r, got, 1, true);
			kbr_group_parts_get(&r, got, 1, true);
			expect(r.bad);
		}
		free(exact);
	}
}

static void test_client(void)
{
	const struct kbr_str names[] = { str("t"), str("u") };
	const struct kbr_group_protocol protocols[] = { { str("range"), str("meta") }, { str("x"), str("") } };
	struct kbr_group_client_value value = {
		.instance_id = str("i"), .rack = str(NULL), .client_id = str("c"), .client_host = str("/h"),
		.regex = str("t.*"), .assignor = str("uniform"), .rebalance_timeout_ms = 300,
		.classic = true, .session_timeout_ms = 45, .protocols_count = 2, .protocols = protocols,
		.names_count = 2, .names = names,
	}, got;
	struct kbr_group_protocol protocol;
	struct kbr_wire_writer w;
	struct kbr_str name;
	size_t len, round;
	u8 *exact;

	kbr_wire_writer_init(&w, 1000, false);
	kbr_group_client_encode(&w, &value);
	expect_eq(kbr_group_client_decode(&got, w.buf, w.len), 0);
	expect(same(&got.instance_id, "i") && same(&got.rack, NULL) && same(&got.regex, "t.*"));
	expect(same(&got.client_id, "c") && same(&got.client_host, "/h") && same(&got.assignor, "uniform"));
	expect_eq(got.rebalance_timeout_ms, 300);
	expect(got.classic);
	expect_eq(got.session_timeout_ms, 45);
	expect_eq(got.names_count, 2);
	name = kbr_get_string(&got.names_at);
	expect(same(&name, "t"));
	expect_eq(got.protocols_count, 2);
	kbr_group_protocol_get(&got.protocols_at, &protocol);
	expect(same(&protocol.name, "range") && same(&protocol.metadata, "meta"));
	for (len = 0; len < w.len; len++) {
		tap_context("%zu bytes", len);
		exact = unit_exact(w.buf, len);
		expect_eq(kbr_group_client_decode(&got, exact, len), -EBADMSG);
		free(exact);
	}
	for (round = 0; round < 20000; round++) {
		exact = unit_exact(w.buf, w.len);
		exact[tap_random_below(w.len)] = (u8)tap_random();
		kbr_group_client_decode(&got, exact, w.len);
		free(exact);
	}
	kbr_wire_writer_free(&w);
}

/* A subscription of version 3, and an assignment with and without data of an assignor */
static void test_classic(void)
{
	static const char sub[] = "\0\3\0\0\0\1\0\1t\xff\xff\xff\xff\0\0\0\1\0\1t\0\0\0\1\0\0\0\4\0\0\0\7\0\1r";
	static const char assignment[] = "\0\1\0\0\0\1\0\1t\0\0\0\1\0\0\0\4\0\0\0\1x";
	struct kbr_str text = { .at = sub, .len = sizeof(sub) - 1 };
	struct kbr_group_subscription got;
	struct kbr_wire_reader r;
	s32 count;

	expect_eq(kbr_group_subscription_decode(&got, &text), 0);
	expect_eq(got.names_count, 1);
	expect_eq(got.owned_count, 1);
	expect(same(&got.rack, "r"));
	text.len--;
	expect_eq(kbr_group_subscription_decode(&got, &text), -EBADMSG);
	text = (struct kbr_str) { .at = assignment, .len = sizeof(assignment) - 1 };
	expect_eq(kbr_group_assignment_decode(&r, &count, &text), -EOPNOTSUPP);
	text.len = -1;
	expect_eq(kbr_group_assignment_decode(&r, &count, &text), 0);
	expect_eq(count, 0);
}

const struct tap_case consumer_record_cases[] = {
	{ "consumer records: where a member is", test_current },
	{ "consumer records: what its client said", test_client },
	{ "consumer records: metadata of the classic protocol", test_classic },
	{ NULL, NULL }
};

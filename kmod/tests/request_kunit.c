// SPDX-License-Identifier: GPL-2.0-only
/* What holds for the requests of all APIs. */
#include <kunit/test.h>

#include "server/fetch_session.h"
#include "tests/lib/server_test.h"

/* Elements of a long array */
#define KBR_REQUEST_TEST_MANY	500

static void kbr_request_test_put_value(struct kbr_wire_writer *w, u8 type)
{
	static const u8 bytes[] = {
		[KBR_FIELD_BOOL] = 1, [KBR_FIELD_S8] = 1, [KBR_FIELD_S16] = 2, [KBR_FIELD_S32] = 4,
		[KBR_FIELD_S64] = 8, [KBR_FIELD_F64] = 8, [KBR_FIELD_UUID] = 16,
	};
	static const u8 zeros[16];

	if (type == KBR_FIELD_STRING)
		kbr_put_string(w, "x");
	else if (type == KBR_FIELD_BYTES)
		kbr_put_bytes(w, "", 0);
	else
		kbr_put_raw(w, zeros, bytes[type]);
}

/* The array @many is long, and all others are empty. */
static void kbr_request_test_put(struct kbr_wire_writer *w, const struct kbr_field *field, s16 version,
				 const struct kbr_field *many)
{
	s32 count;

	for (; field->type != KBR_FIELD_END; field++) {
		if (version < field->min || version > field->max)
			continue;
		count = 1;
		if (field->type == KBR_FIELD_ARRAY) {
			count = field == many ? KBR_REQUEST_TEST_MANY : 0;
			kbr_put_count(w, count);
		} else if (field->type == KBR_FIELD_STRUCT && field->nullable) {
			kbr_put_struct(w, true);
		}
		for (; count > 0; count--) {
			if (field->fields)
				kbr_request_test_put(w, field->fields, version, many);
			else
				kbr_request_test_put_value(w, field->type_of ?: field->type);
		}
	}
	kbr_put_tags(w);
}

/* Once its connection is to be closed, no request goes on through a long array. */
static void kbr_request_test_futile(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	const struct kbr_field *field;
	struct kbr_test_request *tr;
	const struct kbr_api *api;

	/* from now on there is a coordinator */
	tr = kbr_test_request(ts, KBR_API_FIND_COORDINATOR, 0);
	kbr_put_string(&tr->body, "x");
	kbr_test_ask(tr);
	kbr_test_release(tr);

	set_bit(KBR_CONN_CLOSE, &ts->conn.flags);
	for (api = kbr_apis; api->key < KBR_API_PRIVATE; api++) {
		for (field = api->request; field->type != KBR_FIELD_END; field++) {
			if (field->most <= KBR_REQUEST_FEW_MAX || field->max < api->max)
				continue;
			tr = kbr_test_request(ts, api->key, api->max);
			kbr_request_test_put(&tr->body, api->request, api->max, field);
			kbr_test_send(tr);
			KUNIT_EXPECT_LT_MSG(test, tr->req.reply.len, KBR_REQUEST_TEST_MANY, "%s of %s",
					    field->name, api->name);
			kbr_test_release(tr);
		}
	}
	kbr_fetch_sessions_forget(&ts->server);
	kbr_test_server_end(ts);
}

static struct kunit_case kbr_request_test_cases[] = {
	KUNIT_CASE(kbr_request_test_futile),
	{}
};

static struct kunit_suite kbr_request_test_suite = {
	.name = "kbroker_request",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_request_test_cases,
};

kunit_test_suite(kbr_request_test_suite);

// SPDX-License-Identifier: GPL-2.0-only
/* Quotas as text, and their numbers compared with those of the processor. */
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "codec/auth/quota.h"
#include "tap.h"

static void quota_entities(void)
{
	static const char *const good[] = {
		"user", "user=alice", "client-id=a%20b%25%7F", "user client-id=x=y", "user=b client-id", "ip=::1", "ip",
		"cgroup=/", "cgroup=/a.slice/b%20c/...", "cgroup=/1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16",
	};
	static const char *const bad[] = {
		"", " ", "users=a", "user=", "user=a  client-id",
		"user=a user=b", "client-id user", "user=a ip", "user=%2", "user=%00", "user=%zz",
		"cgroup", "cgroup=a", "cgroup=/a/", "cgroup=//a", "cgroup=/a/.", "cgroup=/../a", "user=a cgroup=/",
		"ip cgroup=/", "cgroup=/1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16/17",
	};
	char text[KBR_QUOTA_TEXT_MAX + 1];
	struct kbr_quota_entity entity;
	unsigned int i;

	for (i = 0; i < sizeof(good) / sizeof(*good); i++) {
		expect_eq(kbr_quota_parse_entity(good[i], &entity), 0);
		expect_eq(kbr_quota_print_entity(&entity, text), (int)strlen(good[i]));
		expect(!strcmp(text, good[i]));
	}
	for (i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		tap_context("%s", bad[i]);
		expect_eq(kbr_quota_parse_entity(bad[i], &entity), -EBADMSG);
	}
	tap_context("%s", "");
	kbr_quota_parse_entity("client-id=a%20b%25%7F", &entity);
	expect(!strcmp(entity.name[KBR_QUOTA_CLIENT], "a b%\x7f"));
	/* two of the longest names fit, unless they are all of odd characters */
	entity.parts = 3;
	memset(entity.name[0], 'x', KBR_QUOTA_NAME_MAX);
	memset(entity.name[1], 'y', KBR_QUOTA_NAME_MAX);
	entity.name[0][KBR_QUOTA_NAME_MAX] = '\0';
	entity.name[1][KBR_QUOTA_NAME_MAX] = '\0';
	expect(kbr_quota_print_entity(&entity, text) > 2 * KBR_QUOTA_NAME_MAX);
	memset(entity.name[0], ' ', KBR_QUOTA_NAME_MAX);
	expect_eq(kbr_quota_print_entity(&entity, text), -ENAMETOOLONG);
}

static void quota_cgroups(void)
{
	static const char *const paths[][2] = {
		{ "/", "/" }, { "///", "/" }, { "/a//b/", "/a/b" }, { "//.a/a./", "/.a/a." },
	};
	char path[20];
	unsigned int i;

	for (i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
		tap_context("%s", paths[i][0]);
		snprintf(path, sizeof(path), "%s", paths[i][0]);
		expect(kbr_quota_tidy_cgroup(path) && !strcmp(path, paths[i][1]));
	}
}

static void quota_limits(void)
{
	static const char *const good[] = {
		"", "producer_byte_rate=1", "consumer_byte_rate=9007199254740992 request_percentage=50.005",
		"request_percentage=0.500", "connection_creation_rate=20", "controller_mutation_rate=0.250",
	};
	static const char *const bad[] = {
		"producer_byte_rate", "producer_byte_rate=", "producer_byte_rate=0", "producer_byte_rate=1.5",
		"producer_byte_rate=-1",
		"producer_byte_rate=9007199254740993", "producer_byte_rate=1 producer_byte_rate=1",
		"request_percentage=1.5",
		"request_percentage=1.", "other=1", "producer_byte_rate=99999999999999999999999",
	};
	char text[KBR_QUOTA_TEXT_MAX + 1];
	struct kbr_quota_limits limits;
	unsigned int i;

	for (i = 0; i < sizeof(good) / sizeof(*good); i++) {
		expect_eq(kbr_quota_parse_limits(good[i], &limits), 0);
		expect_eq(kbr_quota_print_limits(&limits, text), (int)strlen(good[i]));
		expect(!strcmp(text, good[i]));
	}
	for (i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		tap_context("%s", bad[i]);
		expect_eq(kbr_quota_parse_limits(bad[i], &limits), -EBADMSG);
	}
}

static u64 bits_of(double number)
{
	u64 bits;

	memcpy(&bits, &number, sizeof(bits));
	return bits;
}

static void quota_doubles(void)
{
	static const double none[] = {
		0, -1, -0.5, 1e300, HUGE_VAL, -HUGE_VAL, NAN, 1.0 / (1ull << 40), 0.5, 1.25, 9007199254740992.0,
	};
	unsigned int i, round;
	u64 limit;

	for (i = 0; i < sizeof(none) / sizeof(*none); i++)
		expect_eq(kbr_quota_from_double(KBR_QUOTA_PRODUCE, bits_of(none[i])), 0);
	expect_eq(kbr_quota_from_double(KBR_QUOTA_REQUEST, bits_of(0.5)), 500);
	expect_eq(kbr_quota_from_double(KBR_QUOTA_REQUEST, bits_of(0.0004)), 0);
	expect_eq(kbr_quota_from_double(KBR_QUOTA_REQUEST, bits_of(1e14)), 0);
	for (round = 0; round < 10000; round++) {
		limit = (tap_random() >> (12 + tap_random_below(51))) + 1;
		expect_eq(kbr_quota_to_double(KBR_QUOTA_FETCH, limit), bits_of((double)limit));
		if (limit < 1ull << 53)
			expect_eq(kbr_quota_from_double(KBR_QUOTA_FETCH, bits_of((double)limit)), limit);
		limit >>= 10;
		if (!limit)
			continue;
		expect_eq(kbr_quota_to_double(KBR_QUOTA_REQUEST, limit), bits_of((double)limit / 1000));
		expect_eq(kbr_quota_from_double(KBR_QUOTA_REQUEST, bits_of((double)limit / 1000)), limit);
	}
}

const struct tap_case quota_cases[] = {
	{ "quota: whom it is for, as text", quota_entities },
	{ "quota: paths of cgroups", quota_cgroups },
	{ "quota: limits as text", quota_limits },
	{ "quota: numbers of requests", quota_doubles },
	{ NULL, NULL }
};

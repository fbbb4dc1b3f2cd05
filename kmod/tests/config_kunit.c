// SPDX-License-Identifier: GPL-2.0-only
/*
 * Configs: sets, strict values, ranges, Kafka's names for larger units, and refusals with
 * their reasons.
 */
#include <kunit/test.h>
#include <linux/mm.h>

#include "control/config.h"
#include "control/config_set.h"

static void kbr_config_test_set(struct kunit *test)
{
	struct kbr_config_set set = {}, copy;
	char name[KBR_CONFIG_NAME_MAX + 2];

	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&set, "b", "2"), 0);
	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&set, "a", "1"), 0);
	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&set, "c", "3"), 0);
	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&set, "b", "4"), 0);
	KUNIT_EXPECT_EQ(test, set.count, 3);
	KUNIT_EXPECT_STREQ(test, set.entries[0].name, "a");
	KUNIT_EXPECT_STREQ(test, set.entries[2].name, "c");
	KUNIT_EXPECT_STREQ(test, kbr_config_set_get(&set, "b"), "4");
	KUNIT_EXPECT_NULL(test, kbr_config_set_get(&set, "d"));
	KUNIT_EXPECT_EQ(test, kbr_config_set_copy(&copy, &set), 0);
	KUNIT_EXPECT_EQ(test, kbr_config_set_del(&set, "b"), 0);
	KUNIT_EXPECT_EQ(test, kbr_config_set_del(&set, "b"), -ENOENT);
	KUNIT_EXPECT_STREQ(test, kbr_config_set_get(&copy, "b"), "4");
	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&set, "", "x"), -EINVAL);
	memset(name, 'n', sizeof(name) - 1);
	name[sizeof(name) - 1] = '\0';
	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&set, name, "x"), -EINVAL);
	kbr_config_set_free(&set);
	kbr_config_set_free(&copy);
	KUNIT_EXPECT_EQ(test, set.count, 0);
}

/* The default of log.segment.files.max follows the machine's memory. */
static void kbr_config_test_files(struct kunit *test)
{
	struct kbr_broker_config *config = kunit_kzalloc(test, sizeof(*config), GFP_KERNEL);
	unsigned long mib = totalram_pages() >> (20 - PAGE_SHIFT);

	KUNIT_ASSERT_NOT_NULL(test, config);
	kbr_broker_config_default(config);
	KUNIT_EXPECT_GE(test, config->files_max, clamp(2 * mib, 1024UL, 200000UL));
	KUNIT_EXPECT_LE(test, config->files_max, clamp(2 * mib + 1, 1024UL, 200000UL));
}

static void kbr_config_test_set_bounded(struct kunit *test)
{
	struct kbr_config_set set = {};
	char name[8];
	int i, err = 0;

	for (i = 0; i < 1000 && !err; i++) {
		snprintf(name, sizeof(name), "n%d", i);
		err = kbr_config_set_put(&set, name, "x");
	}
	KUNIT_EXPECT_EQ(test, err, -E2BIG);
	KUNIT_EXPECT_LE(test, set.count, 128);
	kbr_config_set_free(&set);
}

static const struct kbr_config_case {
	const char *name;
	const char *value;
	int err;
	const char *says;
} kbr_config_cases[] = {
	{ "retention.ms", "1000", 0, NULL },
	{ "retention.ms", "-1", 0, NULL },
	{ "retention.ms", "-2", -EINVAL, "between" },
	{ "retention.ms", "+5", 0, NULL },
	{ "retention.ms", " 5", 0, NULL },
	{ "retention.ms", "5\r\n", 0, NULL },
	{ "retention.ms", "5 5", -EINVAL, "whole number" },
	{ "retention.ms", "+-5", -EINVAL, "whole number" },
	{ "retention.ms", "+", -EINVAL, "whole number" },
	{ "retention.ms", "5s", -EINVAL, "whole number" },
	{ "retention.ms", "", -EINVAL, "whole number" },
	{ "retention.ms", "-", -EINVAL, "whole number" },
	{ "retention.ms", "9223372036854775807", 0, NULL },
	{ "retention.ms", "9223372036854775808", -EINVAL, "whole number" },
	{ "segment.bytes", "16384", 0, NULL },
	{ "segment.bytes", "16383", -EINVAL, "between 16384 and 2147483647" },
	{ "segment.bytes", "2147483648", -EINVAL, "between" },
	{ "segment.bytes", "-1", -EINVAL, "at least 16384" },
	{ "max.message.bytes", "104857601", -EINVAL, "between" },
	{ "cleanup.policy", "delete", 0, NULL },
	{ "cleanup.policy", "compact", 0, NULL },
	{ "cleanup.policy", "compact,delete", 0, NULL },
	{ "cleanup.policy", "delete, compact", 0, NULL },
	{ "cleanup.policy", "", 0, NULL },
	{ "cleanup.policy", "Compact", -EINVAL, "delete, compact, or compact,delete" },
	{ "cleanup.policy", "compact,", -EINVAL, "delete, compact, or compact,delete" },
	{ "cleanup.policy", "compact delete", -EINVAL, "delete, compact, or compact,delete" },
	{ "cleanup.policy", "compact,delete,shrink", -EINVAL, "not \"compact,delete,shrink\"" },
	{ "retention.hold.groups", "", 0, NULL },
	{ "retention.hold.groups", "a b , __mirror:c", 0, NULL },
	{ "retention.hold.groups", "a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p", 0, NULL },
	{ "retention.hold.groups", "a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q", -EINVAL, "more than 16 groups" },
	{ "retention.hold.groups", "a,", -EINVAL, "one comma between them" },
	{ "retention.hold.groups", "a, ,b", -EINVAL, "one comma between them" },
	{ "retention.hold.max.ms", "-1", 0, NULL },
	{ "retention.hold.max.ms", "-2", -EINVAL, "between" },
	{ "flush.policy", "sync", 0, NULL },
	{ "flush.policy", "async", 0, NULL },
	{ "flush.policy", "Async", -EINVAL, "sync or async" },
	{ "message.timestamp.type", "LogAppendTime", 0, NULL },
	{ "message.timestamp.type", "logappendtime", -EINVAL, "CreateTime or LogAppendTime" },
	{ "compression.type", "producer", 0, NULL },
	{ "compression.type", " gzip ", 0, NULL },
	{ "compression.type", "GZIP", -EINVAL, "one of producer, uncompressed, gzip, snappy, lz4, zstd" },
	{ "leader.replication.throttled.replicas", "*", 0, NULL },
	{ "leader.replication.throttled.replicas", "none", 0, NULL },
	{ "leader.replication.throttled.replicas", "0:1,1:2,99:2147483647", 0, NULL },
	{ "leader.replication.throttled.replicas", "0:1 , 1:2", 0, NULL },
	{ "leader.replication.throttled.replicas", "", 0, NULL },
	{ "leader.replication.throttled.replicas",
	  "0:1,0:2,0:3,0:4,0:5,0:6,0:7,0:8,1:1,1:2,1:3,1:4,1:5,1:6,1:7,1:8", 0, NULL },
	{ "leader.replication.throttled.replicas",
	  "0:1,0:2,0:3,0:4,0:5,0:6,0:7,0:8,1:1,1:2,1:3,1:4,1:5,1:6,1:7,1:8,1:9",
	  0, NULL },
	{ "leader.replication.throttled.replicas", "0 :1", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0: 1", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0:", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0:1,", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0:1;1:1", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0:-1", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "*,0:1", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "0:2147483648", -EINVAL, "PARTITION:BROKER" },
	{ "leader.replication.throttled.replicas", "99999999999999999999:1", -EINVAL, "PARTITION:BROKER" },
	{ "unclean.leader.election.enable", "true", 0, NULL },
	{ "unclean.leader.election.enable", "yes", -EINVAL, "true or false" },
	{ "unclean.leader.election.enable", " True", 0, NULL },
	{ "preallocate", "TRUE", 0, NULL },
	{ "delete.retention.ms", "1", 0, NULL },
	{ "delete.retention.ms", "-1", -EINVAL, "at least 0" },
	{ "compression.zstd.level", "-131072", 0, NULL },
	{ "compression.zstd.level", "-131073", -EINVAL, "between -131072 and 22" },
	{ "local.retention.ms", "-2", 0, NULL },
	{ "local.retention.ms", "-3", -EINVAL, "between -2" },
	{ "remote.storage.enable", "False", 0, NULL },
	{ "remote.storage.enable", "true", 0, NULL },
	{ "min.cleanable.dirty.ratio", "1", 0, NULL },
	{ "min.cleanable.dirty.ratio", "1.000000001", -EINVAL, "between 0 and 1" },
	{ "min.cleanable.dirty.ratio", "99999999999999999999", -EINVAL, "between 0 and 1" },
	{ "min.cleanable.dirty.ratio", "-0.5", -EINVAL, "between 0 and 1" },
	{ "min.cleanable.dirty.ratio", ".", -EINVAL, "between 0 and 1" },
	{ "max.compaction.lag.ms", "0", -EINVAL, "between 1" },
	{ "min.cleanable.dirty.ratio", "0", 0, NULL },
	{ "min.cleanable.dirty.ratio", ".5", 0, NULL },
	{ "min.cleanable.dirty.ratio", "2", -EINVAL, "between 0 and 1" },
	{ "min.cleanable.dirty.ratio", "", -EINVAL, "between 0 and 1" },
	{ "retention.minutes", "1", -EINVAL, "is not a config of" },
	/* what is longer than segment.ms counts as that, as in Kafka */
	{ "segment.jitter.ms", "604800001", 0, NULL },
};

static void kbr_config_case_desc(const struct kbr_config_case *c, char *desc)
{
	snprintf(desc, KUNIT_PARAM_DESC_SIZE, "%s=%s", c->name, c->value);
	strreplace(desc, '\n', '~');
	strreplace(desc, '\r', '~');
}

KUNIT_ARRAY_PARAM(kbr_config, kbr_config_cases, kbr_config_case_desc);

static void kbr_config_test_topic(struct kunit *test)
{
	const struct kbr_config_case *c = test->param_value;
	struct kbr_broker_config *broker = kunit_kzalloc(test, sizeof(*broker), GFP_KERNEL);
	struct kbr_topic_config config;
	struct kbr_config_set set = {};
	struct kbr_refusal why = {};

	KUNIT_ASSERT_NOT_NULL(test, broker);
	kbr_broker_config_default(broker);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, c->name, c->value), 0);
	KUNIT_EXPECT_EQ(test, kbr_topic_config_apply(&config, broker, &set, &why), c->err);
	if (c->says)
		KUNIT_EXPECT_TRUE_MSG(test, strstr(why.text, c->says), "it says: %s", why.text);
	kbr_config_set_free(&set);
}

/* What Kafka ignores in a value is not stored; configs without effect are inherited and shown. */
static void kbr_config_test_shown(struct kunit *test)
{
	static const struct {
		const char *name;
		const char *value;
		const char *stored;
		const char *shown;
	} cases[] = {
		{ "retention.ms", "\t+5 \r\n", "5", "5" },
		{ "unclean.leader.election.enable", " True ", "true", "true" },
		{ "remote.log.copy.disable", "TRUE", "true", "true" },
		{ "leader.replication.throttled.replicas", " 0:1 , 1:2", "0:1,1:2", "0:1,1:2" },
		{ "leader.replication.throttled.replicas", " ", "", "" },
		{ "cleanup.policy", "delete, compact", "delete,compact", "delete,compact" },
		{ "compression.type", "zstd", "zstd", "zstd" },
		{ "compression.gzip.level", "-1", "-1", "-1" },
		{ "min.cleanable.dirty.ratio", ".25", ".25", "0.25" },
		{ "min.cleanable.dirty.ratio", "01", "01", "1.0" },
		{ "min.cleanable.dirty.ratio", "0.0000000001", "0.0000000001", "0.0" },
		{ "min.cleanable.dirty.ratio", "0", "0", "0.0" },
		{ "min.cleanable.dirty.ratio", "0.250", "0.250", "0.25" },
		{ "min.cleanable.dirty.ratio", "0.000000001", "0.000000001", "0.000000001" },
	};
	struct kbr_broker_config *broker = kunit_kzalloc(test, sizeof(*broker), GFP_KERNEL);
	struct kbr_topic_config *config = kunit_kzalloc(test, sizeof(*config), GFP_KERNEL);
	char *value = kunit_kzalloc(test, KBR_CONFIG_VALUE_MAX + 1, GFP_KERNEL);
	struct kbr_config_set set = {}, none = {};
	bool is_default, found;
	unsigned int i, index;
	const char *name;

	KUNIT_ASSERT_TRUE(test, broker && config && value);
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		found = false;
		kbr_broker_config_default(broker);
		KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, cases[i].name, cases[i].value), 0);
		KUNIT_EXPECT_STREQ(test, kbr_config_set_get(&set, cases[i].name), cases[i].stored);
		KUNIT_EXPECT_EQ(test, kbr_topic_config_apply(config, broker, &set, NULL), 0);
		kbr_topic_config_publish(&broker->topic, config);
		KUNIT_EXPECT_EQ(test, kbr_topic_config_apply(config, broker, &none, NULL), 0);
		for (index = 0; (name = kbr_topic_config_describe(config, &set, index, value, &is_default)); index++) {
			if (strcmp(name, cases[i].name))
				continue;
			found = true;
			KUNIT_EXPECT_STREQ(test, value, cases[i].shown);
			KUNIT_EXPECT_FALSE(test, is_default);
		}
		KUNIT_EXPECT_TRUE_MSG(test, found, "%s is not shown", cases[i].name);
		kbr_config_set_free(&set);
	}
}

/* A list is inherited, altered and told as it was written. */
static void kbr_config_test_throttled(struct kunit *test)
{
	char *value = kunit_kzalloc(test, KBR_CONFIG_VALUE_MAX + 1, GFP_KERNEL);
	struct kbr_broker_config *broker = kunit_kzalloc(test, sizeof(*broker), GFP_KERNEL);
	static const char * const texts[] = {
		"3:7,4:0", "none", "*",
		"0:1,1:1,2:1,3:1,4:1,5:1,6:1,7:1,8:1,9:1,10:1,11:1,12:1,13:1,14:1,15:1,16:1",
	};
	struct kbr_topic_config *config, *now;
	struct kbr_config_set set = {};
	struct kbr_refusal why = {};
	unsigned int i, index;
	bool is_default;
	const char *name;

	config = kunit_kcalloc(test, 2, sizeof(*config), GFP_KERNEL);
	KUNIT_ASSERT_TRUE(test, value && broker && config);
	now = config + 1;
	for (i = 0; i < ARRAY_SIZE(texts); i++) {
		KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, "follower.replication.throttled.replicas",
							 texts[i]), 0);
		KUNIT_ASSERT_EQ(test, kbr_broker_config_apply(broker, &set, &why), 0);
		KUNIT_ASSERT_EQ(test, kbr_topic_config_apply(config, broker, &(struct kbr_config_set) { },
							     &why), 0);
		kbr_topic_config_publish(now, config);
		for (index = 0; (name = kbr_topic_config_describe(now, &set, index, value, &is_default)); index++)
			if (!strcmp(name, "follower.replication.throttled.replicas"))
				KUNIT_EXPECT_STREQ(test, value, texts[i]);
		KUNIT_EXPECT_EQ(test, kbr_throttled_has(&now->follower_throttled, 3, 7), i != 1);
		KUNIT_EXPECT_EQ(test, kbr_throttled_has(&now->follower_throttled, 4, 0), i != 1);
		KUNIT_EXPECT_EQ(test, kbr_throttled_has(&now->follower_throttled, 3, 0), i >= 2);
		KUNIT_EXPECT_TRUE(test, kbr_throttled_has(&now->leader_throttled, 3, 0));
	}
	kbr_config_set_free(&set);
}

static void kbr_config_test_inherit(struct kunit *test)
{
	struct kbr_broker_config *broker = kunit_kzalloc(test, sizeof(*broker), GFP_KERNEL);
	struct kbr_topic_config config;
	struct kbr_config_set set = {}, own = {};
	char *value = kunit_kzalloc(test, KBR_CONFIG_VALUE_MAX + 1, GFP_KERNEL);
	bool is_default, found = false;
	const char *name;
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, broker);
	KUNIT_ASSERT_NOT_NULL(test, value);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, "log.retention.hours", "2"), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_config_apply(broker, &set, NULL), 0);
	KUNIT_EXPECT_EQ(test, broker->topic.log.retention_ms, 7200000);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, "log.retention.minutes", "5"), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_config_apply(broker, &set, NULL), 0);
	KUNIT_EXPECT_EQ(test, broker->topic.log.retention_ms, 300000);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, "log.retention.ms", "77"), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_config_apply(broker, &set, NULL), 0);
	KUNIT_EXPECT_EQ(test, broker->topic.log.retention_ms, 77);
	KUNIT_EXPECT_EQ(test, kbr_topic_config_apply(&config, broker, &own, NULL), 0);
	KUNIT_EXPECT_EQ(test, config.log.retention_ms, 77);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&own, "retention.ms", "-1"), 0);
	KUNIT_EXPECT_EQ(test, kbr_topic_config_apply(&config, broker, &own, NULL), 0);
	KUNIT_EXPECT_EQ(test, config.log.retention_ms, -1);
	for (i = 0; (name = kbr_topic_config_describe(&config, &own, i, value, &is_default)); i++) {
		if (strcmp(name, "retention.ms"))
			continue;
		found = true;
		KUNIT_EXPECT_STREQ(test, value, "-1");
		KUNIT_EXPECT_FALSE(test, is_default);
	}
	KUNIT_EXPECT_TRUE(test, found);
	kbr_config_set_free(&set);
	kbr_config_set_free(&own);
}

/* What one broker has set counts, also if all brokers have it in other units. */
static void kbr_config_test_overlay(struct kunit *test)
{
	struct kbr_broker_config *config = kunit_kzalloc(test, sizeof(*config), GFP_KERNEL);
	struct kbr_config_set all = {}, below = {}, above = {};

	KUNIT_ASSERT_NOT_NULL(test, config);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&below, "log.retention.ms", "1000"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&below, "num.partitions", "7"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&above, "log.retention.hours", "48"), 0);
	KUNIT_ASSERT_EQ(test, kbr_broker_config_overlay(&all, &below, &above), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_config_apply(config, &all, NULL), 0);
	KUNIT_EXPECT_EQ(test, config->topic.log.retention_ms, 48LL * 3600 * 1000);
	KUNIT_EXPECT_EQ(test, config->num_partitions, 7U);
	kbr_config_set_free(&all);
	kbr_config_set_free(&below);
	kbr_config_set_free(&above);
}

/* Every value that is shown is one that would be accepted. */
static void kbr_config_test_describe(struct kunit *test)
{
	struct kbr_broker_config *broker = kunit_kcalloc(test, 2, sizeof(*broker), GFP_KERNEL);
	struct kbr_topic_config config;
	struct kbr_config_set set = {};
	char *value = kunit_kzalloc(test, KBR_CONFIG_VALUE_MAX + 1, GFP_KERNEL);
	struct kbr_refusal why = {};
	const char *name;
	bool is_default;
	unsigned int i;

	KUNIT_ASSERT_TRUE(test, value && broker);
	kbr_broker_config_default(broker);
	for (i = 0; (name = kbr_broker_config_describe(broker, &set, i, value, &is_default)); i++) {
		KUNIT_EXPECT_TRUE(test, is_default);
		KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, name, value), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_broker_config_apply(broker + 1, &set, &why), 0, "%s: %s",
				    name, why.text);
		kbr_config_set_free(&set);
	}
	KUNIT_EXPECT_GT(test, i, 20);
	KUNIT_EXPECT_EQ(test, kbr_topic_config_apply(&config, broker, &set, NULL), 0);
	for (i = 0; (name = kbr_topic_config_describe(&config, &set, i, value, &is_default)); i++) {
		if (!*name)
			continue;
		KUNIT_ASSERT_EQ(test, kbr_config_set_put(&set, name, value), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_topic_config_apply(&config, broker, &set, &why), 0,
				    "%s: %s", name, why.text);
		kbr_config_set_free(&set);
	}
	KUNIT_EXPECT_NULL(test, kbr_topic_config_describe(&config, &set, i + 1, value, &is_default));
}

static struct kunit_case kbr_config_test_cases[] = {
	KUNIT_CASE(kbr_config_test_set),
	KUNIT_CASE(kbr_config_test_files),
	KUNIT_CASE(kbr_config_test_set_bounded),
	KUNIT_CASE_PARAM(kbr_config_test_topic, kbr_config_gen_params),
	KUNIT_CASE(kbr_config_test_shown),
	KUNIT_CASE(kbr_config_test_throttled),
	KUNIT_CASE(kbr_config_test_inherit),
	KUNIT_CASE(kbr_config_test_overlay),
	KUNIT_CASE(kbr_config_test_describe),
	{}
};

static struct kunit_suite kbr_config_suite = {
	.name = "kbroker_config",
	.test_cases = kbr_config_test_cases,
};

kunit_test_suite(kbr_config_suite);

// SPDX-License-Identifier: GPL-2.0-only
/* Shared limits: many uids or many addresses do not give one party more than its part. */
#include <kunit/test.h>
#include <linux/cred.h>
#include <linux/slab.h>
#include <linux/user_namespace.h>
#include <net/ipv6.h>

#include "base/client_memory.h"
#include "broker/handle.h"
#include "tests/lib/broker_test.h"

#define KBR_LIMIT_TEST_PART	(KBR_TOPIC_OPENS_MAX / KBR_USER_LIMIT_PARTS)
/* First of the subordinate uids */
#define KBR_LIMIT_TEST_UIDS	100000

/**
 * struct kbr_limit_test - the fixture
 * @test: the running test
 * @tb: a broker
 * @topic: its topic
 * @handles: room for all opens that the topic can have, and one more
 * @count: those in use
 */
struct kbr_limit_test {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_handle *handles;
	unsigned int count;
};

static void kbr_limit_test_begin(struct kunit *test, struct kbr_limit_test *lt)
{
	*lt = (struct kbr_limit_test){ .test = test, .tb = kbr_test_init(test) };
	KUNIT_ASSERT_EQ(test, kbr_test_start(lt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(lt->tb, "t", 1, NULL, NULL), 0);
	lt->topic = kbr_test_topic(lt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, lt->topic);
	lt->handles = kvcalloc(KBR_TOPIC_OPENS_MAX + 1, sizeof(*lt->handles), GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, lt->handles);
}

static void kbr_limit_test_end(struct kbr_limit_test *lt)
{
	while (lt->count)
		kbr_handle_del(&lt->handles[--lt->count]);
	KUNIT_EXPECT_TRUE(lt->test, xa_empty(&lt->topic->opens.users));
	kvfree(lt->handles);
	kbr_topic_put(lt->topic);
	kbr_test_exit(lt->tb);
}

/* As much of a user namespace as tells whose it is; its uid 0 is @root */
static struct user_namespace *kbr_limit_test_ns(struct kunit *test, struct user_namespace *parent,
						uid_t owner, uid_t root)
{
	struct user_namespace *ns = kunit_kzalloc(test, sizeof(*ns), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, ns);
	ns->parent = parent;
	ns->level = parent->level + 1;
	ns->owner = KUIDT_INIT(owner);
	ns->uid_map.nr_extents = 1;
	ns->uid_map.extent[0] = (struct uid_gid_extent){ .lower_first = root, .count = 65536 };
	return ns;
}

/* How often can @uid, in @ns, still open the topic? */
static unsigned int kbr_limit_test_fill(struct kbr_limit_test *lt, struct user_namespace *ns, uid_t uid)
{
	struct cred *cred = prepare_creds();
	unsigned int before = lt->count;
	const struct cred *old;

	KUNIT_ASSERT_NOT_NULL(lt->test, cred);
	cred->fsuid = KUIDT_INIT(uid);
	swap(cred->user_ns, ns);
	old = override_creds(cred);
	while (lt->count <= KBR_TOPIC_OPENS_MAX &&
	       !kbr_handle_add(&lt->handles[lt->count], lt->topic, 0, FMODE_READ))
		lt->count++;
	revert_creds(old);
	swap(cred->user_ns, ns);
	put_cred(cred);
	return lt->count - before;
}

/* The subordinate uids of a user count as that user, in nested namespaces too. */
static void kbr_limit_test_subordinate(struct kunit *test)
{
	struct user_namespace *outer = kbr_limit_test_ns(test, &init_user_ns, 1000, KBR_LIMIT_TEST_UIDS);
	struct user_namespace *inner = kbr_limit_test_ns(test, outer, KBR_LIMIT_TEST_UIDS + 2,
							 KBR_LIMIT_TEST_UIDS + 3);
	struct kbr_limit_test lt;

	kbr_limit_test_begin(test, &lt);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, outer, KBR_LIMIT_TEST_UIDS), KBR_LIMIT_TEST_PART);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, outer, KBR_LIMIT_TEST_UIDS + 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, inner, KBR_LIMIT_TEST_UIDS + 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, &init_user_ns, 1000), 0);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, &init_user_ns, 1001), KBR_LIMIT_TEST_PART);
	kbr_limit_test_end(&lt);
}

/* A container that root has made is one user, and that is not root. */
static void kbr_limit_test_container(struct kunit *test)
{
	struct user_namespace *mapped = kbr_limit_test_ns(test, &init_user_ns, 0, KBR_LIMIT_TEST_UIDS);
	struct user_namespace *same = kbr_limit_test_ns(test, &init_user_ns, 0, 0);
	struct kbr_limit_test lt;

	kbr_limit_test_begin(test, &lt);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, mapped, KBR_LIMIT_TEST_UIDS + 1), KBR_LIMIT_TEST_PART);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, mapped, KBR_LIMIT_TEST_UIDS + 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, same, 1000), KBR_LIMIT_TEST_PART);
	kbr_limit_test_end(&lt);
}

/* However many users there are, an eighth is left for root. */
static void kbr_limit_test_reserve(struct kunit *test)
{
	struct kbr_limit_test lt;
	uid_t uid;

	kbr_limit_test_begin(test, &lt);
	for (uid = 1000; uid < 1006; uid++)
		kbr_limit_test_fill(&lt, &init_user_ns, uid);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_fill(&lt, &init_user_ns, 0), KBR_TOPIC_OPENS_MAX / 8);
	KUNIT_EXPECT_EQ(test, lt.count, KBR_TOPIC_OPENS_MAX);
	kbr_limit_test_end(&lt);
}

static u16 kbr_limit_test_holder6(u32 a, u32 b, u32 c, u32 d)
{
	struct sockaddr_storage address = { .ss_family = AF_INET6 };

	ipv6_addr_set(&((struct sockaddr_in6 *)&address)->sin6_addr, htonl(a), htonl(b), htonl(c), htonl(d));
	return kbr_holder_of_host(&address);
}

static u16 kbr_limit_test_holder4(u32 host)
{
	struct sockaddr_storage address = { .ss_family = AF_INET };

	((struct sockaddr_in *)&address)->sin_addr.s_addr = htonl(host);
	return kbr_holder_of_host(&address);
}

/* An IPv6 network is one client; neighbours are never taken for each other. */
static void kbr_limit_test_hosts(struct kunit *test)
{
	u16 network = kbr_limit_test_holder6(0x20010db8, 0, 0, 1);
	DECLARE_BITMAP(seen, KBR_HOLDERS) = { BIT(KBR_HOLDER_NONE) };
	unsigned int i, others = 0;

	for (i = 0; i < 256; i++) {
		others += kbr_limit_test_holder6(0x20010db8, 0, i << 24, i) != network;
		__set_bit(kbr_limit_test_holder4(0xc0000200 + i), seen);
	}
	KUNIT_EXPECT_EQ(test, others, 0);
	KUNIT_EXPECT_EQ(test, bitmap_weight(seen, KBR_HOLDERS), 1 + 256);
	KUNIT_EXPECT_NE(test, kbr_limit_test_holder6(0x20010db8, 1, 0, 1), network);
	KUNIT_EXPECT_EQ(test, kbr_limit_test_holder6(0, 0, 0xffff, 0xc0000207), kbr_limit_test_holder4(0xc0000207));
}

/* Share groups store the ids of clients, so these must not depend on the module's random key. */
static void kbr_limit_test_ids(struct kunit *test)
{
	u16 holder = kbr_limit_test_holder4(0xc0000207);

	KUNIT_EXPECT_EQ(test, kbr_holder_id(holder), 0x09cf157fd9aa0007ULL);
	KUNIT_EXPECT_EQ(test, kbr_holder_of_id(0x09cf157fd9aa0007ULL), holder);
	KUNIT_EXPECT_EQ(test, kbr_holder_id(KBR_HOLDER_NONE), 0);
}

static struct kunit_case kbr_limit_test_cases[] = {
	KUNIT_CASE(kbr_limit_test_subordinate),
	KUNIT_CASE(kbr_limit_test_container),
	KUNIT_CASE(kbr_limit_test_reserve),
	KUNIT_CASE(kbr_limit_test_hosts),
	KUNIT_CASE(kbr_limit_test_ids),
	{}
};

static struct kunit_suite kbr_limit_test_suite = {
	.name = "kbroker_limit",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_limit_test_cases,
};

kunit_test_suite(kbr_limit_test_suite);

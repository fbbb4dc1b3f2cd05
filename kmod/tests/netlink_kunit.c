// SPDX-License-Identifier: GPL-2.0-only
/*
 * The checks that the netlink front end makes itself, with messages that the test builds.
 * The selftests test what needs a socket.
 */
#include <kunit/test.h>
#include <linux/completion.h>
#include <linux/prandom.h>
#include <linux/slab.h>
#include <net/net_namespace.h>
#include <net/sock.h>

#include "tests/lib/broker_test.h"
#include "control/config_set.h"
#include "kbr_genetlink.h"
#include "netlink/nl.h"
#include "netlink/nl_deferred.h"

#define NL_TEST_ROOM	(256U << 10)

/**
 * struct nl_test - a request under construction
 * @skb: it
 * @info: what a handler gets
 * @extack: refusal
 * @set: configs with a value
 * @del: configs without
 */
struct nl_test {
	struct sk_buff *skb;
	struct genl_info info;
	struct netlink_ext_ack extack;
	struct kbr_config_set set;
	struct kbr_config_set del;
};

static int nl_test_init(struct kunit *test)
{
	struct nl_test *t = kunit_kzalloc(test, sizeof(*t), GFP_KERNEL);
	struct nlmsghdr *nlh;

	if (!t)
		return -ENOMEM;
	test->priv = t;
	t->skb = nlmsg_new(NL_TEST_ROOM, GFP_KERNEL);
	if (!t->skb)
		return -ENOMEM;
	nlh = nlmsg_put(t->skb, 0, 0, 0, GENL_HDRLEN, 0);
	t->info.nlhdr = nlh;
	t->info.extack = &t->extack;
	return 0;
}

static void nl_test_exit(struct kunit *test)
{
	struct nl_test *t = test->priv;

	if (!t)
		return;
	kbr_config_set_free(&t->set);
	kbr_config_set_free(&t->del);
	nlmsg_free(t->skb);
}

/* The request as it is now; @t->info then describes it. */
static const struct nlmsghdr *nl_test_end(struct nl_test *t)
{
	nlmsg_end(t->skb, nlmsg_hdr(t->skb));
	t->info.nlhdr = nlmsg_hdr(t->skb);
	memset(&t->extack, 0, sizeof(t->extack));
	return t->info.nlhdr;
}

static int nl_test_parse(struct nl_test *t, struct nlattr **tb, int max)
{
	const struct nlmsghdr *nlh = nl_test_end(t);

	return nla_parse(tb, max, nlmsg_attrdata(nlh, GENL_HDRLEN), nlmsg_attrlen(nlh, GENL_HDRLEN),
			 NULL, NULL);
}

static void nl_test_config(struct kunit *test, int type, const char *name, const char *value)
{
	struct nl_test *t = test->priv;
	struct nlattr *nest = nla_nest_start(t->skb, type);

	KUNIT_ASSERT_NOT_NULL(test, nest);
	if (name)
		KUNIT_ASSERT_EQ(test, nla_put_string(t->skb, KBROKER_A_CONFIG_NAME, name), 0);
	if (value)
		KUNIT_ASSERT_EQ(test, nla_put_string(t->skb, KBROKER_A_CONFIG_VALUE, value), 0);
	nla_nest_end(t->skb, nest);
}

static void nl_unique(struct kunit *test)
{
	struct nl_test *t = test->priv;
	const struct nlmsghdr *nlh;

	KUNIT_EXPECT_EQ(test, kbr_nl_check_unique(nl_test_end(t), 0, &t->extack), 0);
	KUNIT_ASSERT_EQ(test, nla_put_string(t->skb, KBROKER_A_TOPIC_NAME, "a"), 0);
	KUNIT_ASSERT_EQ(test, kbr_nl_put_u32(t->skb, KBROKER_A_TOPIC_PARTITIONS, 1), 0);
	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "a", "1");
	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "b", "1");
	nlh = nl_test_end(t);
	KUNIT_EXPECT_EQ(test, kbr_nl_check_unique(nlh, BIT_ULL(KBROKER_A_TOPIC_CONFIG), &t->extack), 0);
	/* the same with nothing that may be repeated */
	KUNIT_EXPECT_EQ(test, kbr_nl_check_unique(nlh, 0, &t->extack), -EINVAL);
	KUNIT_EXPECT_EQ(test, nla_type(t->extack.bad_attr), KBROKER_A_TOPIC_CONFIG);
}

/* The flag of a nest does not make it another attribute. */
static void nl_unique_flags(struct kunit *test)
{
	struct nl_test *t = test->priv;

	KUNIT_ASSERT_EQ(test, nla_put_string(t->skb, KBROKER_A_TOPIC_NAME, "a"), 0);
	KUNIT_ASSERT_EQ(test, nla_put_string(t->skb, KBROKER_A_TOPIC_NAME | NLA_F_NESTED, "b"), 0);
	KUNIT_EXPECT_EQ(test, kbr_nl_check_unique(nl_test_end(t), 0, &t->extack), -EINVAL);
	KUNIT_EXPECT_STREQ(test, t->extack._msg ?: "", "the attribute is given twice");
}

static void nl_text(struct kunit *test)
{
	struct nl_test *t = test->priv;
	const struct nlattr *attr;

	KUNIT_EXPECT_EQ(test, kbr_nl_check_text(NULL, &t->extack), 0);
	KUNIT_ASSERT_EQ(test, nla_put_string(t->skb, KBROKER_A_TOPIC_NAME, "orders"), 0);
	attr = nlmsg_attrdata(nl_test_end(t), GENL_HDRLEN);
	KUNIT_EXPECT_EQ(test, kbr_nl_check_text(attr, &t->extack), 0);
	KUNIT_ASSERT_EQ(test, nla_put(t->skb, KBROKER_A_TOPIC_NAME, 8, "or\0ders"), 0);
	attr = nlmsg_attrdata(nl_test_end(t), GENL_HDRLEN);
	attr = (const void *)attr + nla_total_size(nla_len(attr));
	KUNIT_EXPECT_EQ(test, kbr_nl_check_text(attr, &t->extack), -EINVAL);
	KUNIT_EXPECT_PTR_EQ(test, t->extack.bad_attr, attr);
}

static void nl_configs(struct kunit *test)
{
	struct nl_test *t = test->priv;

	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "segment.bytes", "1048576");
	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "retention.ms", NULL);
	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "flush.policy", "");
	nl_test_end(t);
	KUNIT_ASSERT_EQ(test, kbr_nl_get_configs(&t->info, KBROKER_A_TOPIC_CONFIG, &t->set, &t->del), 0);
	KUNIT_EXPECT_EQ(test, t->set.count, 2U);
	KUNIT_EXPECT_EQ(test, t->del.count, 1U);
	KUNIT_EXPECT_STREQ(test, kbr_config_set_get(&t->set, "segment.bytes") ?: "", "1048576");
	KUNIT_EXPECT_STREQ(test, kbr_config_set_get(&t->set, "flush.policy") ?: "none", "");
	KUNIT_EXPECT_NOT_NULL(test, kbr_config_set_get(&t->del, "retention.ms"));
}

/* Set and reset of one config in one request contradict each other. */
static void nl_configs_contradict(struct kunit *test)
{
	struct nl_test *t = test->priv;

	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "retention.ms", NULL);
	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "retention.ms", "1");
	nl_test_end(t);
	KUNIT_EXPECT_EQ(test, kbr_nl_get_configs(&t->info, KBROKER_A_TOPIC_CONFIG, &t->set, &t->del),
			-EINVAL);
	KUNIT_EXPECT_STREQ(test, t->extack._msg ?: "", "config retention.ms is given twice");
}

/* Where configs can't be reset one without a value is refused. */
static void nl_configs_need_values(struct kunit *test)
{
	struct nl_test *t = test->priv;

	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "retention.ms", NULL);
	nl_test_end(t);
	KUNIT_EXPECT_EQ(test, kbr_nl_get_configs(&t->info, KBROKER_A_TOPIC_CONFIG, &t->set, NULL),
			-EINVAL);
	KUNIT_EXPECT_STREQ(test, t->extack._msg ?: "", "config retention.ms needs a value");
}

static void nl_configs_bounded(struct kunit *test)
{
	struct nl_test *t = test->priv;
	char name[16];
	int i;

	for (i = 0; i < 1000; i++) {
		snprintf(name, sizeof(name), "c%d", i);
		nl_test_config(test, KBROKER_A_TOPIC_CONFIG, name, "1");
	}
	nl_test_end(t);
	KUNIT_EXPECT_EQ(test, kbr_nl_get_configs(&t->info, KBROKER_A_TOPIC_CONFIG, &t->set, &t->del),
			-E2BIG);
	KUNIT_EXPECT_LE(test, t->set.count, 128U);
}

/* Whatever is inside a nest: an answer, a sentence with every refusal, and bounds kept. */
static void nl_configs_garbage(struct kunit *test)
{
	struct nl_test *t = test->priv;
	struct rnd_state rnd;
	u8 bytes[48];
	int i;

	prandom_seed_state(&rnd, 7);
	for (i = 0; i < 5000; i++) {
		u32 len = prandom_u32_state(&rnd) % (sizeof(bytes) + 1);
		int err;

		prandom_bytes_state(&rnd, bytes, sizeof(bytes));
		/* often nearly right: a length that fits, a type that there is */
		if (i & 1) {
			bytes[0] = len;
			bytes[1] = 0;
			bytes[2] = 1 + (i >> 1 & 1);
			bytes[3] = 0;
		}
		skb_trim(t->skb, NLMSG_HDRLEN + GENL_HDRLEN);
		KUNIT_ASSERT_EQ(test, nla_put(t->skb, KBROKER_A_TOPIC_CONFIG | NLA_F_NESTED, len, bytes), 0);
		nl_test_end(t);
		err = kbr_nl_get_configs(&t->info, KBROKER_A_TOPIC_CONFIG, &t->set, &t->del);
		if (err)
			KUNIT_EXPECT_NOT_NULL(test, t->extack._msg);
		kbr_config_set_free(&t->set);
		kbr_config_set_free(&t->del);
		memset(&t->set, 0, sizeof(t->set));
		memset(&t->del, 0, sizeof(t->del));
	}
}

/* The config that a refusal speaks of is the attribute it points at. */
static void nl_refused_config(struct kunit *test)
{
	struct nl_test *t = test->priv;
	struct kbr_refusal why = {};
	const struct nlattr *second;

	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "retention.ms", "1");
	nl_test_config(test, KBROKER_A_TOPIC_CONFIG, "segment.bytes", "tiny");
	nl_test_end(t);
	second = nlmsg_attrdata(t->info.nlhdr, GENL_HDRLEN);
	second = (const void *)second + nla_total_size(nla_len(second));
	kbr_refuse(&why, -EINVAL, 0, "config %s must be a whole number", "segment.bytes");
	KUNIT_EXPECT_EQ(test, kbr_nl_refused(&t->info, -EINVAL, &why, NULL, KBROKER_A_TOPIC_CONFIG), -EINVAL);
	KUNIT_EXPECT_PTR_EQ(test, t->extack.bad_attr, second);
	KUNIT_EXPECT_STREQ(test, t->extack._msg, "config segment.bytes must be a whole number");
	/* without a sentence there is one for the errno */
	why.text[0] = '\0';
	kbr_nl_refused(&t->info, -EEXIST, &why, NULL, 0);
	KUNIT_EXPECT_STREQ(test, t->extack._msg, "the object already exists");
}

/* A sentence stays while others are refused; a long one is cut, not overrun. */
static void nl_refuse_stays(struct kunit *test)
{
	struct nl_test *t = test->priv;
	struct netlink_ext_ack other = {};
	char *text = kunit_kzalloc(test, 1000, GFP_KERNEL);
	int i;

	KUNIT_ASSERT_NOT_NULL(test, text);
	KUNIT_EXPECT_EQ(test, kbr_nl_refuse(&t->extack, NULL, -EBUSY, "number %d", 42), -EBUSY);
	memset(text, 'x', 999);
	for (i = 0; i < 60; i++)
		kbr_nl_refuse(&other, NULL, -EINVAL, "%s", text);
	KUNIT_EXPECT_STREQ(test, t->extack._msg, "number 42");
	KUNIT_EXPECT_EQ(test, strlen(other._msg), sizeof_field(struct kbr_refusal, text) - 1);
	KUNIT_EXPECT_EQ(test, kbr_nl_refuse(NULL, NULL, -EPERM, "nobody listens"), -EPERM);
}

static void nl_op(struct kunit *test)
{
	struct nl_test *t = test->priv;
	struct kbr_op *op = kunit_kzalloc(test, sizeof(*op), GFP_KERNEL);
	struct nlattr *tb[KBROKER_A_OP_MAX + 1];

	KUNIT_ASSERT_NOT_NULL(test, op);
	op->id = 7;
	op->kind = KBR_OP_TOPIC_CREATE;
	op->state = KBR_OP_FAILED;
	op->error = -ENOSPC;
	op->done = 3;
	op->total = 9;
	strscpy(op->object, "orders", sizeof(op->object));
	strscpy(op->why.text, "the disk is full", sizeof(op->why.text));
	KUNIT_ASSERT_EQ(test, kbr_nl_op_fill(t->skb, op), 0);
	KUNIT_ASSERT_EQ(test, nl_test_parse(t, tb, KBROKER_A_OP_MAX), 0);
	KUNIT_ASSERT_NOT_NULL(test, tb[KBROKER_A_OP_ID]);
	KUNIT_ASSERT_NOT_NULL(test, tb[KBROKER_A_OP_ERROR]);
	KUNIT_ASSERT_NOT_NULL(test, tb[KBROKER_A_OP_TOTAL]);
	KUNIT_ASSERT_NOT_NULL(test, tb[KBROKER_A_OP_STATE]);
	KUNIT_ASSERT_NOT_NULL(test, tb[KBROKER_A_OP_MESSAGE]);
	KUNIT_EXPECT_EQ(test, be32_to_cpu(nla_get_be32(tb[KBROKER_A_OP_ID])), 7U);
	KUNIT_EXPECT_EQ(test, be32_to_cpu(nla_get_be32(tb[KBROKER_A_OP_ERROR])), (u32)ENOSPC);
	KUNIT_EXPECT_EQ(test, be32_to_cpu(nla_get_be32(tb[KBROKER_A_OP_TOTAL])), 9U);
	KUNIT_EXPECT_EQ(test, nla_get_u8(tb[KBROKER_A_OP_STATE]), KBROKER_OP_STATE_FAILED);
	KUNIT_EXPECT_STREQ(test, nla_data(tb[KBROKER_A_OP_MESSAGE]), "the disk is full");

	/* While it runs there is no error, and its sentence may be half written. */
	op->state = KBR_OP_RUNNING;
	skb_trim(t->skb, NLMSG_HDRLEN + GENL_HDRLEN);
	KUNIT_ASSERT_EQ(test, kbr_nl_op_fill(t->skb, op), 0);
	KUNIT_ASSERT_EQ(test, nl_test_parse(t, tb, KBROKER_A_OP_MAX), 0);
	KUNIT_EXPECT_NULL(test, tb[KBROKER_A_OP_ERROR]);
	KUNIT_EXPECT_NULL(test, tb[KBROKER_A_OP_MESSAGE]);
}

/* An object that does not fit is an error, whatever attribute was the last that did. */
static void nl_op_room(struct kunit *test)
{
	struct kbr_op *op = kunit_kzalloc(test, sizeof(*op), GFP_KERNEL);
	unsigned int room, full = 0;

	KUNIT_ASSERT_NOT_NULL(test, op);
	op->id = 1;
	op->state = KBR_OP_FAILED;
	op->error = -EIO;
	op->total = 1;
	strscpy(op->object, "orders", sizeof(op->object));
	strscpy(op->why.text, "why", sizeof(op->why.text));
	for (room = 0; room < 256; room++) {
		struct sk_buff *skb = alloc_skb(512, GFP_KERNEL);
		int err;

		KUNIT_ASSERT_NOT_NULL(test, skb);
		skb_reserve(skb, skb_tailroom(skb) - room);
		err = kbr_nl_op_fill(skb, op);
		if (!err && !full)
			full = room;
		KUNIT_EXPECT_EQ(test, err, full ? 0 : -EMSGSIZE);
		kfree_skb(skb);
	}
	KUNIT_EXPECT_GT(test, full, 40U);
}

/* Every command that changes something, and those that name processes, need privilege. */
static void nl_privilege(struct kunit *test)
{
	unsigned int i;

	for (i = 0; i < kbr_nl_family.n_ops; i++) {
		const struct genl_ops *op = &kbr_nl_family.ops[i];
		bool open = op->cmd == KBROKER_CMD_MODULE_GET || op->cmd == KBROKER_CMD_BROKER_GET ||
			    op->cmd == KBROKER_CMD_TOPIC_GET || op->cmd == KBROKER_CMD_PARTITION_GET ||
			    op->cmd == KBROKER_CMD_OP_GET || op->cmd == KBROKER_CMD_CONFIG_GET ||
			    op->cmd == KBROKER_CMD_LISTENER_GET || op->cmd == KBROKER_CMD_GROUP_GET ||
			    op->cmd == KBROKER_CMD_GROUP_OFFSET_GET ||
			    op->cmd == KBROKER_CMD_CLUSTER_GET || op->cmd == KBROKER_CMD_PEER_GET ||
			    op->cmd == KBROKER_CMD_REQUEST_GET ||
			    op->cmd == KBROKER_CMD_REPLICA_GET || op->cmd == KBROKER_CMD_QUEUE_GET ||
			    op->cmd == KBROKER_CMD_DELETED_GET || op->cmd == KBROKER_CMD_GROUP_CONFIG_GET ||
			    op->cmd == KBROKER_CMD_LATENCY_GET || op->cmd == KBROKER_CMD_BACKLOG_GET;

		KUNIT_EXPECT_EQ_MSG(test, !(op->flags & GENL_ADMIN_PERM), open, "command %u", op->cmd);
		/* strictly checked, and within what kbr_nl_check_unique() looks at */
		KUNIT_EXPECT_EQ(test, op->validate, 0);
		KUNIT_EXPECT_LT(test, op->maxattr, 64U);
		KUNIT_EXPECT_EQ(test, !op->dumpit, !op->start);
		KUNIT_EXPECT_EQ(test, !op->dumpit, !op->done);
	}
	KUNIT_EXPECT_TRUE(test, kbr_nl_family.parallel_ops);
	KUNIT_EXPECT_TRUE(test, kbr_nl_family.netnsok);
}

/* ---- requests that wait ---- */

static DECLARE_COMPLETION(nl_deferred_go);
static atomic_t nl_deferred_begun;

/* 0, or -ETIMEDOUT: the test could not go on while this waited */
static int nl_deferred_wait(struct sk_buff *skb, struct genl_info *info)
{
	atomic_inc(&nl_deferred_begun);
	return wait_for_completion_timeout(&nl_deferred_go, 60 * HZ) ? 0 : -ETIMEDOUT;
}

static int nl_deferred_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_deferred_do(skb, info, nl_deferred_wait);
}

/* The dump has so many messages, each a part of its own, and then ends with that result */
static unsigned int nl_deferred_parts;
static int nl_deferred_result;
static unsigned int nl_deferred_ended;
static DECLARE_COMPLETION(nl_deferred_read);

static int nl_deferred_start(struct netlink_callback *cb)
{
	cb->args[1] = (long)kbr_compat_dump_attrs(cb)[1];
	return cb->args[1] ? 0 : -EINVAL;
}

static struct genl_family nl_deferred_family;

static int nl_deferred_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	atomic_inc(&nl_deferred_begun);
	/* What the core has set is there, also where the worker does not know of it. */
	if (cb->module != THIS_MODULE)
		return -EFAULT;
	if (!wait_for_completion_timeout(&nl_deferred_go, 5 * HZ))
		return -ETIMEDOUT;
	if (cb->args[0] == nl_deferred_parts) {
		if (nl_deferred_result)
			NL_SET_ERR_MSG_ATTR(cb->extack, (struct nlattr *)cb->args[1], "why");
		return nl_deferred_result;
	}
	if (!genlmsg_put(skb, NETLINK_CB(cb->skb).portid, cb->nlh->nlmsg_seq, &nl_deferred_family,
			 NLM_F_MULTI, 1))
		return -EMSGSIZE;
	cb->args[0]++;
	return skb->len;
}

static int nl_deferred_done(struct netlink_callback *cb)
{
	/* The worker is slower than the reader. */
	wait_for_completion_timeout(&nl_deferred_read, HZ);
	WRITE_ONCE(nl_deferred_ended, nl_deferred_ended + 1);
	return 0;
}

static int nl_deferred_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_deferred_dump(cb, nl_deferred_start, nl_deferred_dumpit, nl_deferred_done);
}

static const struct nla_policy nl_deferred_policy[KBR_NL_DEFERRED_ATTRS] = {
	[1] = { .type = NLA_U32 },
};

static const struct genl_ops nl_deferred_ops[] = {
	{
		.cmd = 1,
		.doit = nl_deferred_doit,
		.start = nl_deferred_dump_start,
		.dumpit = nl_deferred_dumpit,
		.done = nl_deferred_done,
		.policy = nl_deferred_policy,
		.maxattr = ARRAY_SIZE(nl_deferred_policy) - 1,
	},
};

static struct genl_family nl_deferred_family = {
	.name = "kbr_test",
	.version = 1,
	.netnsok = true,
	.parallel_ops = true,
	.module = THIS_MODULE,
	.ops = nl_deferred_ops,
	.n_ops = ARRAY_SIZE(nl_deferred_ops),
};

static struct genl_family nl_other_family = {
	.name = "kbr_other",
	.version = 1,
	.module = THIS_MODULE,
};

/* While requests wait others can register families; then they are answered in order. */
static void nl_deferred(struct kunit *test)
{
	struct {
		struct nlmsghdr nlh;
		struct genlmsghdr genl;
	} request[2] = {};
	struct {
		struct nlmsghdr nlh;
		struct nlmsgerr err;
	} answer;
	struct kvec vec = { .iov_base = request, .iov_len = sizeof(request) };
	struct msghdr msg = {};
	struct socket *sock;
	unsigned int i;

	reinit_completion(&nl_deferred_go);
	KUNIT_ASSERT_EQ(test, genl_register_family(&nl_deferred_family), 0);
	KUNIT_ASSERT_EQ(test, sock_create_kern(&init_net, AF_NETLINK, SOCK_RAW, NETLINK_GENERIC,
					       &sock), 0);
	sock->sk->sk_rcvtimeo = 20 * HZ;
	for (i = 0; i < ARRAY_SIZE(request); i++) {
		request[i].nlh.nlmsg_len = sizeof(request[i]);
		request[i].nlh.nlmsg_type = nl_deferred_family.id;
		request[i].nlh.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
		request[i].nlh.nlmsg_seq = 7 + i;
		request[i].genl.cmd = 1;
		request[i].genl.version = 1;
	}
	KUNIT_EXPECT_EQ(test, kernel_sendmsg(sock, &msg, &vec, 1, sizeof(request)),
			(int)sizeof(request));
	KUNIT_EXPECT_EQ(test, genl_register_family(&nl_other_family), 0);
	complete_all(&nl_deferred_go);
	for (i = 0; i < ARRAY_SIZE(request); i++) {
		vec = (struct kvec) { .iov_base = &answer, .iov_len = sizeof(answer) };
		KUNIT_ASSERT_EQ(test, kernel_recvmsg(sock, &msg, &vec, 1, sizeof(answer), 0),
				(int)sizeof(answer));
		KUNIT_EXPECT_EQ(test, answer.nlh.nlmsg_type, NLMSG_ERROR);
		KUNIT_EXPECT_EQ(test, answer.nlh.nlmsg_seq, 7 + i);
		KUNIT_EXPECT_EQ(test, answer.err.error, 0);
	}
	sock_release(sock);
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_other_family), 0);
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_deferred_family), 0);
}

/* The error that @sock is answered with; then it is closed. */
static int nl_deferred_answer(struct socket *sock)
{
	struct {
		struct nlmsghdr nlh;
		struct nlmsgerr err;
	} answer;
	struct kvec vec = { .iov_base = &answer, .iov_len = sizeof(answer) };
	struct msghdr msg = {};
	int len;

	sock->sk->sk_rcvtimeo = 20 * HZ;
	len = kernel_recvmsg(sock, &msg, &vec, 1, sizeof(answer), 0);
	sock_release(sock);
	return len < 0 ? len : answer.err.error;
}

/* All requests that a user may have wait at once, so they take no worker from others. The next is refused. */
static void nl_deferred_many(struct kunit *test)
{
	struct socket **sock = kunit_kcalloc(test, KBR_NL_DEFERRED_USER_MAX + 1, sizeof(*sock), GFP_KERNEL);
	struct {
		struct nlmsghdr nlh;
		struct genlmsghdr genl;
	} request = {
		.nlh.nlmsg_len = sizeof(request),
		.nlh.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK,
		.genl.cmd = 1,
	};
	struct kvec vec = { .iov_base = &request, .iov_len = sizeof(request) };
	struct msghdr msg = {};
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, sock);
	reinit_completion(&nl_deferred_go);
	atomic_set(&nl_deferred_begun, 0);
	KUNIT_ASSERT_EQ(test, genl_register_family(&nl_deferred_family), 0);
	request.nlh.nlmsg_type = nl_deferred_family.id;
	for (i = 0; i <= KBR_NL_DEFERRED_USER_MAX; i++) {
		KUNIT_ASSERT_EQ(test, sock_create_kern(&init_net, AF_NETLINK, SOCK_RAW, NETLINK_GENERIC,
						       &sock[i]), 0);
		KUNIT_EXPECT_EQ(test, kernel_sendmsg(sock[i], &msg, &vec, 1, sizeof(request)),
				(int)sizeof(request));
	}
	KUNIT_EXPECT_EQ(test, nl_deferred_answer(sock[KBR_NL_DEFERRED_USER_MAX]), -EBUSY);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(atomic_read(&nl_deferred_begun) == KBR_NL_DEFERRED_USER_MAX));
	complete_all(&nl_deferred_go);
	for (i = 0; i < KBR_NL_DEFERRED_USER_MAX; i++)
		KUNIT_EXPECT_EQ(test, nl_deferred_answer(sock[i]), 0);
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_deferred_family), 0);
}

/**
 * struct nl_deferred_end - NLMSG_DONE
 * @nlh: its header
 * @result: of the dump
 * @attrs: the reason
 */
struct nl_deferred_end {
	struct nlmsghdr nlh;
	int result;
	struct nlattr attrs[16];
};

/* The next message, read as libnl does it: a look first. */
static void nl_deferred_receive(struct kunit *test, struct socket *sock, struct nl_deferred_end *got, int type)
{
	struct kvec vec = { .iov_base = got, .iov_len = sizeof(*got) };
	struct msghdr msg = {};

	KUNIT_EXPECT_GE(test, kernel_recvmsg(sock, &msg, &vec, 1, sizeof(*got), MSG_PEEK), NLMSG_HDRLEN);
	KUNIT_EXPECT_GE(test, kernel_recvmsg(sock, &msg, &vec, 1, sizeof(*got), 0), NLMSG_HDRLEN);
	KUNIT_EXPECT_EQ(test, got->nlh.nlmsg_type, type);
	KUNIT_EXPECT_EQ(test, got->nlh.nlmsg_seq, 7);
}

static void nl_deferred_ask(struct kunit *test, struct socket *sock)
{
	struct {
		struct nlmsghdr nlh;
		struct genlmsghdr genl;
		struct nlattr attr;
		u32 value;
	} request = {
		.nlh.nlmsg_len = sizeof(request),
		.nlh.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_DUMP,
		.nlh.nlmsg_seq = 7,
		.genl.cmd = 1,
		.attr.nla_len = sizeof(struct nlattr) + sizeof(u32),
		.attr.nla_type = 1,
	};
	struct kvec vec = { .iov_base = &request, .iov_len = sizeof(request) };
	struct msghdr msg = {};

	request.nlh.nlmsg_type = nl_deferred_family.id;
	KUNIT_EXPECT_EQ(test, kernel_sendmsg(sock, &msg, &vec, 1, sizeof(request)), (int)sizeof(request));
}

/* A socket that has asked for a dump of @parts, which has begun and waits for nl_deferred_go */
static struct socket *nl_deferred_begin(struct kunit *test, unsigned int parts, int result)
{
	struct socket *sock;

	atomic_set(&nl_deferred_begun, 0);
	reinit_completion(&nl_deferred_go);
	reinit_completion(&nl_deferred_read);
	nl_deferred_parts = parts;
	nl_deferred_result = result;
	nl_deferred_ended = 0;
	KUNIT_ASSERT_EQ(test, genl_register_family(&nl_deferred_family), 0);
	KUNIT_ASSERT_EQ(test, sock_create_kern(&init_net, AF_NETLINK, SOCK_RAW, NETLINK_GENERIC,
					       &sock), 0);
	sock->sk->sk_rcvtimeo = 20 * HZ;
	nl_deferred_ask(test, sock);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(atomic_read(&nl_deferred_begun)));
	return sock;
}

/*
 * While a dump waits, its socket can ask for another one, and other families can be registered.
 * Each has @parts, and the end of the second is read into @end.
 */
static void nl_deferred_dump(struct kunit *test, unsigned int parts, int result, struct nl_deferred_end *end)
{
	struct socket *sock = nl_deferred_begin(test, parts, result);
	struct kvec vec = {};
	struct msghdr msg = {};
	unsigned int dump, i;

	nl_deferred_ask(test, sock);
	KUNIT_EXPECT_EQ(test, genl_register_family(&nl_other_family), 0);
	complete_all(&nl_deferred_go);
	for (dump = 0; dump < 2; dump++) {
		for (i = 0; i < parts; i++)
			nl_deferred_receive(test, sock, end, nl_deferred_family.id);
		nl_deferred_receive(test, sock, end, NLMSG_DONE);
		KUNIT_EXPECT_EQ(test, end->result, result);
	}
	complete_all(&nl_deferred_read);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(READ_ONCE(nl_deferred_ended) == 2));
	/* Nothing follows, and the socket has no error. */
	KUNIT_EXPECT_EQ(test, kernel_recvmsg(sock, &msg, &vec, 1, 0, MSG_DONTWAIT), -EAGAIN);
	sock_release(sock);
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_other_family), 0);
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_deferred_family), 0);
}

static void nl_deferred_dumps(struct kunit *test)
{
	struct nl_deferred_end end = {};

	nl_deferred_dump(test, 3, 0, &end);
	nl_deferred_dump(test, 1, 0, &end);
	/* more than the socket holds */
	nl_deferred_dump(test, 1000, 0, &end);
}

/* A socket that has room for less than a part gets all of them, also if its reader is slow. */
static void nl_deferred_dump_small(struct kunit *test)
{
	struct socket *sock = nl_deferred_begin(test, 3, 0);
	struct nl_deferred_end end = {};
	unsigned int i;

	sock_set_rcvbuf(sock->sk, 0);
	complete_all(&nl_deferred_read);
	complete_all(&nl_deferred_go);
	for (i = 0; i <= 3; i++) {
		msleep(20);
		nl_deferred_receive(test, sock, &end, i < 3 ? nl_deferred_family.id : NLMSG_DONE);
	}
	sock_release(sock);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(READ_ONCE(nl_deferred_ended) == 1));
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_deferred_family), 0);
}

/* A dump that nobody reads stops at half of the socket's buffer, and ends with the socket. */
static void nl_deferred_dump_unread(struct kunit *test)
{
	struct socket *sock = nl_deferred_begin(test, UINT_MAX, 0);
	struct sock *sk = sock->sk;

	complete_all(&nl_deferred_read);
	complete_all(&nl_deferred_go);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(sk_rmem_alloc_get(sk)));
	msleep(50);
	KUNIT_EXPECT_LE(test, sk_rmem_alloc_get(sk), sk->sk_rcvbuf / 2);
	KUNIT_EXPECT_EQ(test, READ_ONCE(nl_deferred_ended), 0);
	sock_release(sock);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(READ_ONCE(nl_deferred_ended) == 1));
	KUNIT_EXPECT_EQ(test, genl_unregister_family(&nl_deferred_family), 0);
}

/* The reader is quicker than the worker. */
static void nl_deferred_dump_empty(struct kunit *test)
{
	struct nl_deferred_end end = {};

	nl_deferred_dump(test, 0, 0, &end);
	KUNIT_EXPECT_EQ(test, end.nlh.nlmsg_flags, NLM_F_MULTI);
}

static void nl_deferred_dump_refused(struct kunit *test)
{
	struct nl_deferred_end end = {};
	const struct nlattr *why, *where;

	nl_deferred_dump(test, 0, -ENOENT, &end);
	KUNIT_EXPECT_EQ(test, end.nlh.nlmsg_flags, NLM_F_MULTI | NLM_F_ACK_TLVS);
	why = nlmsg_find_attr(&end.nlh, sizeof(end.result), NLMSGERR_ATTR_MSG);
	where = nlmsg_find_attr(&end.nlh, sizeof(end.result), NLMSGERR_ATTR_OFFS);
	KUNIT_ASSERT_TRUE(test, why && where);
	KUNIT_EXPECT_STREQ(test, nla_data(why), "why");
	KUNIT_EXPECT_EQ(test, nla_get_u32(where), NLMSG_HDRLEN + GENL_HDRLEN);
}

static struct kunit_case nl_cases[] = {
	KUNIT_CASE(nl_unique),
	KUNIT_CASE(nl_unique_flags),
	KUNIT_CASE(nl_text),
	KUNIT_CASE(nl_configs),
	KUNIT_CASE(nl_configs_contradict),
	KUNIT_CASE(nl_configs_need_values),
	KUNIT_CASE(nl_configs_bounded),
	KUNIT_CASE(nl_configs_garbage),
	KUNIT_CASE(nl_refused_config),
	KUNIT_CASE(nl_refuse_stays),
	KUNIT_CASE(nl_op),
	KUNIT_CASE(nl_op_room),
	KUNIT_CASE(nl_privilege),
	KUNIT_CASE(nl_deferred_many),
	KUNIT_CASE(nl_deferred),
	KUNIT_CASE(nl_deferred_dumps),
	KUNIT_CASE(nl_deferred_dump_small),
	KUNIT_CASE(nl_deferred_dump_unread),
	KUNIT_CASE(nl_deferred_dump_empty),
	KUNIT_CASE(nl_deferred_dump_refused),
	{ }
};

static struct kunit_suite nl_suite = {
	.name = "kbroker_netlink",
	.init = nl_test_init,
	.exit = nl_test_exit,
	.test_cases = nl_cases,
};

kunit_test_suite(nl_suite);

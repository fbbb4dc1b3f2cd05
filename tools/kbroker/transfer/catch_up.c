// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Catching up with the controller; see catch_up.h. The broker's state is only the last word of its
 * daemon, which may have died or hung since. So an empty change is sent through the cluster's log.
 */
#include <errno.h>
#include <string.h>

#include "kernel/objects.h"
#include "transfer/catch_up.h"

/* Enough for a node that has just started, or for an election */
#define WAIT_MS	30000

/**
 * struct standing - the broker's answers
 * @clustered: it is a node of a cluster
 * @in_touch: it has a daemon, and by that daemon's last word a session and all topics
 * @pending: the empty change has not ended
 * @error: the errno with which that has failed, or 0
 */
struct standing {
	bool clustered;
	bool in_touch;
	bool pending;
	int error;
};

bool kb_cluster_is_in_touch(const struct kb_nl_msg *msg)
{
	return kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_STATE]) == KBROKER_CLUSTER_STATE_ACTIVE &&
	       kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_DAEMON]) &&
	       !kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_CONTROLLER_LOST]) &&
	       !kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_LACKS_TOPICS]);
}

static void take_cluster(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_STATE]);
	struct standing *s = arg;

	s->clustered = state != KBROKER_CLUSTER_STATE_STANDALONE;
	s->in_touch = kb_cluster_is_in_touch(msg);
}

static void take_op(const struct kb_nl_msg *msg, void *arg)
{
	const char *state = kb_attr_word(kb_op_attrs, msg, KBROKER_A_OP_STATE);
	struct standing *s = arg;

	s->pending = strcmp(state, "done") && strcmp(state, "failed");
	s->error = (int)kb_attr_u32(msg->attrs[KBROKER_A_OP_ERROR]);
}

static bool pass_barrier(struct kb_nl *nl, struct standing *s, int64_t deadline)
{
	uint32_t op = 0;
	int err = kb_nl_call(nl, kb_request(nl, KBROKER_CMD_BROKER_SET, 0), kb_op_take_id, &op);

	/* Without root, the command's own requests fail with a better message. */
	if (err)
		return err == -EPERM;
	do {
		struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_OP_GET, 0);

		kb_put_u32(msg, KBROKER_A_OP_ID, op);
		err = kb_nl_call(nl, msg, take_op, s);
	} while (!err && s->pending && kb_mono_ms() < deadline && !kb_poll(NULL, 0, 20));
	return !err && !s->pending && !s->error;
}

int kb_catch_up(struct kb_nl *nl, bool *clustered)
{
	int64_t deadline = kb_mono_ms() + WAIT_MS;
	struct standing s = { 0 };
	bool passed = false;
	int err;

	do {
		struct nl_msg *msg = kb_request(nl, KBROKER_CMD_CLUSTER_GET, NLM_F_DUMP);

		err = kb_nl_call(nl, msg, take_cluster, &s);
		if (err)
			return kb_nl_refused(nl, err, NULL, "cannot use the broker");
		if (clustered)
			*clustered = s.clustered;
		if (!s.clustered || (passed && s.in_touch))
			return KB_OK;
		passed = s.in_touch && pass_barrier(nl, &s, deadline);
	} while (passed || (kb_mono_ms() < deadline && !kb_poll(NULL, 0, 100)));
	if (kb_interrupted())
		return kb_fail(EINTR, "run the same command again to continue", "interrupted");
	return kb_fail(EHOSTDOWN, "'kbroker cluster status' shows why; or use another node",
		       "this node has lost contact with its cluster, so its topics may be outdated");
}

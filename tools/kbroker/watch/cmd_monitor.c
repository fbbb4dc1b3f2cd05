// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker monitor": print the whole state, a marker, then a line for each change.
 * The command subscribes to events before it reads the state, so that it misses
 * none. If the kernel drops events, it prints state and marker again.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "kbroker.h"
#include "kernel/objects.h"

static const struct kb_opt monitor_opts[] = {
	{ "audit", 0, NULL, "print only audit events: denied requests and permission changes" },
	{ "count", 'c', "N", "stop after N changes" },
	{ "no-state", 0, NULL, "print changes only" },
	{ "timeout-ms", 0, "MS", "stop after this time without a change" },
	{ 0 }
};

/* the objects in the order in which the state is printed */
static const struct {
	const char *name;
	uint8_t get;
	uint8_t ntf;
	const struct kb_attr_def *attrs;
} objects[] = {
	{ "broker", KBROKER_CMD_BROKER_GET, KBROKER_CMD_BROKER_NTF, kb_broker_attrs },
	{ "listener", KBROKER_CMD_LISTENER_GET, KBROKER_CMD_LISTENER_NTF, kb_listener_attrs },
	{ "topic", KBROKER_CMD_TOPIC_GET, KBROKER_CMD_TOPIC_NTF, kb_topic_attrs },
	{ "partition", KBROKER_CMD_PARTITION_GET, KBROKER_CMD_PARTITION_NTF, kb_partition_attrs },
	{ "group", KBROKER_CMD_GROUP_GET, KBROKER_CMD_GROUP_NTF, kb_group_attrs },
	{ "cluster", KBROKER_CMD_CLUSTER_GET, KBROKER_CMD_CLUSTER_NTF, kb_cluster_attrs },
	{ "peer", KBROKER_CMD_PEER_GET, KBROKER_CMD_PEER_NTF, kb_peer_attrs },
	{ "request", KBROKER_CMD_REQUEST_GET, KBROKER_CMD_REQUEST_NTF, kb_request_attrs },
	{ "op", KBROKER_CMD_OP_GET, KBROKER_CMD_OP_NTF, kb_op_attrs },
};

static const char *const audit_kinds[] = {
	[KBROKER_AUDIT_KIND_REFUSAL] = "refusal",
	[KBROKER_AUDIT_KIND_OPEN_REFUSAL] = "open-refusal",
	[KBROKER_AUDIT_KIND_LOGIN_FAILURE] = "login-failure",
	[KBROKER_AUDIT_KIND_REQUEST] = "rights-request",
	[KBROKER_AUDIT_KIND_CHANGE] = "rights-change",
};

static void print(const char *kind, const char *name, const struct kb_attr_def *attrs,
		  const struct kb_nl_msg *msg)
{
	struct kb_json js;

	if (kb.json) {
		kb_json_init(&js, stdout, false);
		kb_json_object(&js, NULL);
		kb_json_string(&js, kind, name);
		kb_attrs_json(&js, attrs, msg);
		kb_json_object_end(&js);
		kb_json_finish(&js);
		return;
	}
	printf("%s %s", kind, name);
	kb_attrs_line(stdout, attrs, msg);
	putchar('\n');
}

static void print_state(const struct kb_nl_msg *msg, void *arg)
{
	size_t i;

	(void)arg;
	for (i = 0; i < ARRAY_SIZE(objects); i++)
		if (objects[i].ntf == msg->cmd || objects[i].get == msg->cmd)
			print("state", objects[i].name, objects[i].attrs, msg);
}

static void print_change(const struct kb_nl_msg *msg, void *arg)
{
	int64_t *left = arg;
	size_t i;

	if (msg->cmd == KBROKER_CMD_AUDIT_NTF && *left > 0) {
		i = kb_attr_u8(msg->attrs[KBROKER_A_AUDIT_KIND]);
		print("event", i < ARRAY_SIZE(audit_kinds) ? audit_kinds[i] : "audit", kb_audit_attrs, msg);
		(*left)--;
	}
	for (i = 0; i < ARRAY_SIZE(objects) && *left > 0 && !kb_opt_has("audit"); i++) {
		if (objects[i].ntf != msg->cmd)
			continue;
		print("event", objects[i].name, objects[i].attrs, msg);
		(*left)--;
	}
}

static int full_state(struct kb_nl *nl)
{
	size_t i;
	int ret;

	for (i = 0; i < ARRAY_SIZE(objects) && !kb_opt_has("no-state") && !kb_opt_has("audit"); i++) {
		ret = kb_nl_call(nl, kb_nl_request(nl, objects[i].get, NLM_F_DUMP), print_state, NULL);
		/* without a broker there is nothing to print, and its start will be an event */
		if (ret && ret != -ENODEV && ret != -ENOENT && ret != -EAGAIN)
			return kb_nl_refused(nl, ret, NULL, "cannot read the state of the broker");
	}
	puts(kb.json ? "{\"marker\":true}" : "-- changes --");
	return kb_out_check();
}

/* The kernel has kept a record of the audit trail from us. Changes still come. */
static int miss_trail(void)
{
	static bool warned;

	if (kb_opt_has("audit"))
		return kb_fail(EPERM, "see the kernel's audit records",
			       "on Linux 6.1 a container's network namespace gets no audit trail");
	if (!warned)
		kb_warn_hint("read the kernel's audit records instead",
			     "on Linux 6.1 a container's network namespace gets no audit trail");
	warned = true;
	return kb_out_check();
}

static int follow(struct kb_nl *nl, struct kb_nl *events, int64_t left, int timeout_ms)
{
	int ret = KB_OK, n;

	while (left > 0 && ret == KB_OK) {
		n = kb_wait_input(kb_nl_fd(events), timeout_ms);
		if (n <= 0)
			break;
		n = kb_nl_receive(events, print_change, &left);
		if (n == -ENOBUFS) {
			kb_warn("some changes were lost because they were read too slowly; printing the whole state again");
			ret = full_state(nl);
		} else if (n == -EPERM) {
			ret = miss_trail();
		} else if (n) {
			ret = kb_fail(-n, NULL, "cannot read events: %s", strerror(-n));
		} else {
			ret = kb_out_check();
		}
	}
	return ret;
}

static int cmd_monitor(int argc, char **argv)
{
	int64_t left = INT64_MAX, timeout_ms = -1;
	struct kb_nl nl, events;
	int ret;

	(void)argc;
	(void)argv;
	ret = kb_opt_s64("count", 0, INT64_MAX, &left);
	if (ret == KB_OK)
		ret = kb_opt_ms("timeout-ms", 0, INT32_MAX, &timeout_ms);
	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_nl_open_events(&events);
	if (ret == KB_OK) {
		/* for root only */
		if (kb_nl_subscribe(&events, KBROKER_MCGRP_AUDIT) && kb_opt_has("audit"))
			ret = kb_fail(EPERM, NULL,
				      "cannot read the audit trail: this requires root");
		kb_signals_catch();
		if (ret == KB_OK)
			ret = full_state(&nl);
		if (ret == KB_OK)
			ret = follow(&nl, &events, left, (int)timeout_ms);
		kb_nl_close(&events);
	}
	kb_nl_close(&nl);
	return ret;
}

const struct kb_cmd kb_cmds_monitor[] = {
	{ NULL, NULL, "print the current state and a marker, then stream every change",
	  monitor_opts, cmd_monitor },
	{ 0 }
};

// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker broker ready": the report on this network namespace's broker; see ready.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "broker/ready.h"
#include "common/left.h"
#include "host/serve_socket.h"
#include "kernel/objects.h"
#include "node/daemon.h"

const struct kb_opt kb_broker_ready_opts[] = { KB_OPTS_READY, { 0 } };

/**
 * struct answer - the kernel's answers
 * @found: there is a broker
 * @report: the report on it; NULL if its module has no readiness
 * @is_catching_up: its partitions can explain why it is not ready
 * @partitions: the awaited partitions
 * @lag: the sum of their known lags
 */
struct answer {
	bool found;
	json_t *report;
	bool is_catching_up;
	json_t *partitions;
	int64_t lag;
};

static const char *explain(const struct kb_nl_msg *msg, uint8_t readiness)
{
	switch (readiness) {
	case KBROKER_READINESS_READY:
		return NULL;
	case KBROKER_READINESS_STARTING:
		return "it is opening its logs";
	case KBROKER_READINESS_STOPPING:
		return "it is stopping";
	case KBROKER_READINESS_OUTCAST:
		return "its records may differ from the cluster's; see 'kbroker cluster status'";
	}
	if (!kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_DAEMON]))
		return "its daemon kbrokerd is not running";
	if (kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_CONTROLLER_LOST]))
		return "it is waiting for a controller, which needs a majority of the nodes";
	if (readiness == KBROKER_READINESS_NO_CONTROLLER)
		return "it is waiting for a session with the controller";
	return "it is catching up with the cluster";
}

static void take_cluster(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t readiness = kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_READINESS]);
	const char *word = kb_attr_word(kb_cluster_attrs, msg, KBROKER_A_CLUSTER_READINESS);
	struct answer *answer = arg;

	answer->found = true;
	json_decref(answer->report);
	answer->report = kb_ready_report(word, explain(msg, readiness));
	answer->is_catching_up = readiness == KBROKER_READINESS_CATCHING_UP &&
				 kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_DAEMON]);
	if (msg->attrs[KBROKER_A_CLUSTER_CLUSTER_ID])
		json_object_set_new(answer->report, "node",
				    json_integer(kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_ID])));
}

static void take_replica(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *leader = msg->attrs[KBROKER_A_REPLICA_LEADER];
	const struct nlattr *lag = msg->attrs[KBROKER_A_REPLICA_LAG];
	struct answer *answer = arg;
	json_t *part;

	if (!msg->attrs[KBROKER_A_REPLICA_AWAITED])
		return;
	part = json_pack("{ss si ss si}",
			 "topic", kb_attr_text(msg->attrs[KBROKER_A_REPLICA_TOPIC]),
			 "partition", (int)kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_PARTITION]),
			 "awaited", kb_attr_word(kb_replica_attrs, msg, KBROKER_A_REPLICA_AWAITED),
			 "leader", leader ? kb_attr_s32(leader) : -1);
	if (lag) {
		json_object_set_new(part, "lag", json_integer(kb_attr_s64(lag)));
		answer->lag += kb_attr_s64(lag);
	}
	json_array_append_new(answer->partitions, part);
}

static int compare_lags(const void *a, const void *b)
{
	json_int_t x = json_integer_value(json_object_get(*(json_t *const *)a, "lag"));
	json_int_t y = json_integer_value(json_object_get(*(json_t *const *)b, "lag"));

	return (x < y) - (x > y);
}

/* Returns a copy of @partitions that begins with the largest lag. */
static json_t *sorted(const json_t *partitions)
{
	size_t count = json_array_size(partitions);
	json_t **list = kb_alloc((count + 1) * sizeof(*list)), *copy = json_array();

	for (size_t i = 0; i < count; i++)
		list[i] = json_array_get(partitions, i);
	qsort(list, count, sizeof(*list), compare_lags);
	for (size_t i = 0; i < count; i++)
		json_array_append(copy, list[i]);
	free(list);
	return copy;
}

/* The readiness stands without these details, so an error only leaves them out. */
static void add_partitions(struct kb_nl *nl, struct answer *answer)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_REPLICA_GET, NLM_F_DUMP);
	char behind[64] = "";
	size_t count;

	answer->partitions = json_array();
	count = kb_nl_call(nl, msg, take_replica, answer) ? 0 : json_array_size(answer->partitions);
	if (answer->lag)
		snprintf(behind, sizeof(behind), ", and lacks at least %" PRId64 " record%s",
			 answer->lag, answer->lag == 1 ? "" : "s");
	if (count) {
		json_object_set_new(answer->report, "message",
				    json_sprintf("it is not in sync in %zu partition%s%s", count,
						 count == 1 ? "" : "s", behind));
		json_object_set_new(answer->report, "partitions", sorted(answer->partitions));
	}
	json_decref(answer->partitions);
}

static json_t *report_stopped(const char *cause)
{
	const char *hint = kb_serve_hint();
	char *message = kb_asprintf("%s%s%s", cause, hint ? "; " : "", hint ?: "");
	json_t *report = kb_ready_report("stopped", message);

	free(message);
	return report;
}

/* The kernel knows only that it has no controller. */
static void explain_removal(json_t *report)
{
	char *dir = kb_daemon_dir();

	if (kb_daemon_has(dir, KBD_LEFT))
		json_object_update_new(report, kb_ready_report("left", "it has left its cluster"));
	free(dir);
}

static json_t *ask_broker(struct kb_nl *nl, bool detailed)
{
	struct answer answer = { 0 };
	int err = kb_nl_call(nl, kb_request(nl, KBROKER_CMD_CLUSTER_GET, NLM_F_DUMP), take_cluster,
			     &answer);

	if (!answer.found && err && err != -ENOENT && err != -ENODEV)
		kb_nl_refused(nl, err, NULL, "cannot read the broker's readiness");
	else if (!answer.found)
		return report_stopped("it is not running");
	else if (detailed && answer.is_catching_up)
		add_partitions(nl, &answer);
	if (json_object_get(answer.report, "node"))
		explain_removal(answer.report);
	return answer.report;
}

/* The module may be loaded or replaced during a wait, so each report has its own connection. */
static json_t *ask_kernel(bool detailed, int left_ms)
{
	struct kb_nl nl;
	json_t *report;
	int err = kb_nl_connect(&nl);

	(void)left_ms;
	/* With EIO, the module is being loaded or unloaded. */
	if (err == -ENOENT || err == -EIO)
		return report_stopped("the kbroker module is not loaded");
	if (err) {
		kb_fail_errno(-err, "cannot connect to the kbroker module");
		return NULL;
	}
	report = ask_broker(&nl, detailed);
	kb_nl_close(&nl);
	return report;
}

int kb_broker_ready(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	return kb_ready_run(ask_kernel);
}

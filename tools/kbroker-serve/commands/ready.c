// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker serve ready": the host's side of guest/readiness.c. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "broker/ready.h"
#include "cli/first_error.h"
#include "client.h"
#include "kbroker-serve/base/process.h"
#include "kbroker-serve/machine/boot_files.h"
#include "ready.h"
#include "serve/program.h"

/* The time for an answer. A broker that is starting gives none until its ports are open. */
#define ANSWER_MS	5000
#define QEMU_ANSWER_MS	60000

static int answer_ms = ANSWER_MS;

static json_t *without_nodes(const char *readiness, const char *message)
{
	json_t *report = kb_ready_report(readiness, message);

	json_object_set_new(report, "nodes", json_array());
	return report;
}

/* The report on the whole is that of the first node that is not ready. It takes @nodes over. */
static json_t *sum_up(json_t *nodes)
{
	json_t *first = NULL, *report, *node;
	size_t i;

	json_array_foreach(nodes, i, node) {
		/* A node of --nodes that is down cannot tell its id. */
		if (json_array_size(nodes) > 1)
			json_object_set_new(node, "node", json_integer(i + 1));
		if (!first && !kb_ready_is(node))
			first = node;
	}
	report = kb_ready_report(json_string_value(json_object_get(first, "readiness")) ?: "ready",
				 json_string_value(json_object_get(first, "message")));
	json_object_set_new(report, "nodes", nodes);
	return report;
}

static json_t *explain_silence(int err)
{
	if (err == ETIMEDOUT)
		return without_nodes("starting", "it is still starting, or does not answer");
	if (err == ENOENT || err == ECONNREFUSED || err == ECONNRESET)
		return without_nodes("stopped", kb_first_error());
	kb_fail(err, NULL, "%s", kb_first_error());
	return NULL;
}

/* Returns the report in the guest's answer, or NULL if that has none. */
static json_t *read_answer(int status, const char *text)
{
	json_t *nodes = json_loads(text, 0, NULL);

	if (!status && json_array_size(nodes))
		return sum_up(nodes);
	json_decref(nodes);
	if (status == KS_IS_STOPPING || status > 128)
		return without_nodes("stopping", "it is stopping");
	return NULL;
}

bool ks_ready_word(int status, const char *text, char *word, size_t size)
{
	json_t *report = read_answer(status, text);
	const char *found = json_string_value(json_object_get(report, "readiness")) ?: "unknown";
	bool is_ready = kb_ready_is(report);

	snprintf(word, size, "%.*s", (int)strspn(found, "abcdefghijklmnopqrstuvwxyz-"), found);
	json_decref(report);
	return is_ready;
}

static json_t *ask_guest(bool detailed, int left_ms)
{
	struct ks_frame request = { KS_READINESS };
	json_t *report;
	char *text;
	int status;

	ks_word(&request, "%s", detailed ? "detailed" : "");
	kb_errors_mute(true);
	status = ks_client_collect(&request, MAX(left_ms, answer_ms), &text);
	kb_errors_mute(false);
	report = read_answer(status, text);
	free(request.body);
	free(text);
	if (report)
		return report;
	if (status < 0)
		return explain_silence(kb_first_errno());
	kb_fail(EOPNOTSUPP, "if it runs an older version, restart it",
		"the running broker cannot report its readiness");
	return NULL;
}

int kb_serve_ready(int argc, char **argv)
{
	struct ks_boot_files files;
	int64_t port;

	if (kb_opt_s64("port", 1, UINT16_MAX, &port))
		return KB_USAGE;
	ks_fill_standard_descriptors();
	if (ks_boot_files_open(&files) && files.arch)
		answer_ms = QEMU_ANSWER_MS;
	return kb_ready_run(ask_guest);
}

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The report has the host, the launcher, "kbroker report" inside, and the log; see report.h. A part
 * that fails is replaced by the reason.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/version.h"
#include "cli/first_error.h"
#include "client.h"
#include "common/file.h"
#include "host/serve_socket.h"
#include "kbroker.h"
#include "kbroker-serve/directory/search.h"
#include "logs.h"
#include "report.h"
#include "watch/cmd_report.h"

#define LOG_LINES	3000
#define STATUS_MS	20000
/* Each step inside ends after 20 seconds, and then prints something. */
#define SILENCE_MS	60000

/*
 * These run on the host. $dir is the data directory. They read no file there, because root may be
 * reporting on another user's directory, in which any name can be a link.
 */
static const char *const host_commands[] = {
	"uname -srvm; nproc; grep -s PRETTY_NAME /etc/os-release",
	"id; ulimit -Hn; grep -s -e MemTotal -e MemAvailable -e Swap /proc/meminfo",
	"grep -s . /proc/pressure/* /sys/fs/cgroup/memory.max /sys/kernel/security/lsm",
	"env | grep -E '^(KAFKA|KBROKER)_[A-Za-z0-9_]*=' | cut -d = -f 1 | sort",
	"[ -n \"$dir\" ] && cd \"$dir\" && pwd && df -hT . && ls -lasq",
};

/**
 * struct parts - the sections that are collected before the file is created
 * @options: the launcher's options, or NULL
 * @status: the output of "status --json", or NULL
 * @inside: the output of "kbroker report", or the reason for its absence
 * @log: the end of the log, or the reason for its absence
 */
static struct parts {
	char *options;
	char *status;
	char *inside;
	char *log;
} parts;

static char *ask(const struct ks_frame *request, const char *part, int timeout_ms, bool *failed)
{
	char *what = kb_asprintf("%s, for up to %d seconds in all", part, timeout_ms / 1000);
	char *text;
	int status;

	kb_errors_mute(true);
	status = ks_client_await(request, what, timeout_ms, &text);
	free(what);
	kb_errors_mute(false);
	*failed = status;
	if (status < 0)
		return kb_asprintf("%s[%s]\n", text, kb_first_error());
	return status ? kb_asprintf("%s[exit status %d]\n", text, status) : text;
}

/* The value of any NAME=VALUE may be a secret, and so may the arguments of the user's command. */
static char *read_options(const char *dir)
{
	int fd = ks_socket_connect(dir);
	struct ks_frame line = { 0 };
	struct ucred peer = { 0 };
	char *text = kb_strdup(""), *value;

	getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof(peer) });
	close(fd);
	line.body = kt_file_read(kb_asprintf("/proc/%d/cmdline", peer.pid), 1 << 20, &line.len);
	if (!line.body)
		return NULL;
	for (char **word = ks_words(&line); *word && strcmp(*word, "--"); word++) {
		value = strchr(*word, '=');
		if (value && !strncmp(*word, "--", 2))
			value = strchr(value + 1, '=');
		if (value)
			value[1] = '\0';
		text = kb_asprintf("%s%s%s\n", text, kb_disarm(*word), value ? "***" : "");
	}
	return text;
}

/* The address of the web page ends with its token. */
static void read_status(void)
{
	struct ks_frame request = { KS_STATUS };
	char *token, *end;
	bool failed;

	ks_word(&request, "status-json");
	parts.status = ask(&request, "its status", STATUS_MS, &failed);
	if (failed)
		kb_warn_hint(kb_asprintf("'%s status' shows the reason", kb.via),
			     "the broker did not report its status, so the report may lack parts");
	token = strstr(parts.status, "/#");
	end = token ? strchrnul(token, '"') : NULL;
	if (token)
		memmove(token + 1, end, strlen(end) + 1);
}

/* The status lists the nodes that "node" has taken down, unless all are down. */
static void choose_node(struct ks_frame *request)
{
	int node = 1;

	while (strstr(parts.status, kb_asprintf("{\"node\":%d,\"state\":", node)))
		node++;
	if (node == 1)
		return;
	kb_remark("node 1 is down, so the report describes node %d", node);
	ks_word(request, "--netns=" KB_BROKER_DEFAULT "%d", node);
	ks_word(request, "--broker=" KB_BROKER_DEFAULT "%d", node);
}

static void read_inside(void)
{
	struct ks_frame request = { KS_EXEC };
	bool failed;

	ks_word(&request, "/run");
	ks_word(&request, "kbroker");
	if (kb.netns)
		ks_word(&request, "--netns=%s", kb.netns);
	if (kb.broker)
		ks_word(&request, "--broker=%s", kb.broker);
	else if (!kb.netns)
		choose_node(&request);
	ks_word(&request, "report");
	ks_word(&request, "-");
	parts.inside = ask(&request, "its topics and clients", SILENCE_MS, &failed);
	if (failed)
		kb_warn_hint("send it anyway; it has the log and the host's state",
			     "the report is incomplete, because the broker did not answer fully");
}

static void read_parts(void)
{
	const char *dir;

	kb_errors_mute(true);
	dir = ks_client_directory();
	parts.log = dir ? ks_logs_read(dir, LOG_LINES) : NULL;
	kb_errors_mute(false);
	if (!parts.log) {
		parts.log = kb_asprintf("[%s]\n", kb_first_error());
		kb_warn("the report has no log: %s", kb_first_error());
	}
	setenv("dir", dir ?: "", 1);
	if (!dir || !ks_search_is_running(dir)) {
		parts.inside = kb_strdup("[the broker is not running]\n");
		kb_remark("the broker is not running, so the report lacks its topics and clients");
		return;
	}
	/* The search may have found a broker that a session would not find by itself. */
	setenv(KS_DATA_VARIABLE, dir, 1);
	parts.options = read_options(dir);
	read_status();
	read_inside();
}

static void print_part(FILE *out, const char *title, char *text)
{
	if (!text)
		return;
	fprintf(out, "\n# %s\n", title);
	kb_report_add(out, text);
}

/* The guest must not control the terminal, on which the report may be printed. */
static char *disarmed(char *text)
{
	for (char *at = text, end; at && *at; at += !!end) {
		size_t len = strcspn(at, "\t\n");

		end = at[len];
		at[len] = '\0';
		at = kb_disarm(at) + len;
		*at = end;
	}
	return text;
}

static void collect(FILE *out)
{
	fputs("# On the host, with kbroker-serve " KBR_VERSION "\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(host_commands) && !kb_interrupted(); i++)
		kb_report_run(out, host_commands[i]);
	print_part(out, "The launcher's command line", parts.options);
	print_part(out, "kbroker-serve status --json", disarmed(parts.status));
	print_part(out, "kbroker-serve logs", parts.log);
	print_part(out, "Inside", disarmed(parts.inside));
}

int ks_report(const char *name)
{
	/* Ctrl-C ends this process until the file is created, also while the broker hangs. */
	read_parts();
	return kb_report_write(name, collect);
}

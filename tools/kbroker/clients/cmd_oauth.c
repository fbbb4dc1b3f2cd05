// SPDX-License-Identifier: GPL-2.0-or-later
/* kbroker oauth check. kbroker-tokend does the work; see tools/tokend/explain.h. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/json.h"
#include "clients/oauth_setup.h"
#include "kbroker.h"
#include "node/daemon.h"

/** struct findings - the lines of the daemon's output; a missing one is NULL */
struct findings {
	const char *verdict;
	const char *reason;
	const char *detail;
	const char *principal;
	const char *expires_ms;
	const char *warning;
	const char *broker;
};

static int open_input(const char *path)
{
	/* A terminal would echo the token, and cut it at 4095 bytes. */
	if (!path || !strcmp(path, "-"))
		return isatty(STDIN_FILENO) ? kb_usage("give the token in a file or pipe") : KB_OK;
	if (freopen(path, "r", stdin))
		return KB_OK;
	if (strstr(path, "eyJ"))
		return kb_usage("give the token in a file or pipe: all users can see arguments");
	return kb_fail_errno(errno, "cannot read %s", path);
}

static int run_daemon(char **output)
{
	size_t count = 0;
	char **argv;
	int status;

	while (kb_opt_nth("config", count))
		count++;
	argv = kb_alloc((count + 3) * sizeof(*argv));
	argv[0] = "kbroker-tokend";
	argv[1] = "--explain";
	for (size_t i = 0; i <= count; i++)
		argv[i + 2] = (char *)kb_opt_nth("config", i);
	status = kb_daemon_run(argv, output);
	free(argv);
	if (status <= 0)
		return status ? KB_REFUSED : KB_OK;
	(*output)[strcspn(*output, "\n")] = '\0';
	if (status == KB_USAGE)
		return kb_usage("--config: %s", *output);
	return kb_fail(EINVAL, NULL, "%s", **output ? kb_disarm(*output) : "kbroker-tokend failed");
}

static void read_findings(char *output, struct findings *found)
{
	const struct {
		const char *name;
		const char **value;
	} lines[] = {
		{ "verdict", &found->verdict }, { "reason", &found->reason },
		{ "detail", &found->detail }, { "principal", &found->principal },
		{ "expires_ms", &found->expires_ms }, { "warning", &found->warning },
		{ "broker", &found->broker },
	};
	char *value, *name;

	while ((value = strsep(&output, "\n"))) {
		name = strsep(&value, "=");
		for (size_t i = 0; value && i < ARRAY_SIZE(lines); i++)
			if (!strcmp(name, lines[i].name))
				*lines[i].value = kb_disarm(value);
	}
}

static void print_text(struct kb_json *js, const char *name, const char *value)
{
	if (value && kb.json)
		kb_json_bytes(js, name, value, strlen(value));
	else if (value)
		kb_field(name, "%s", value);
}

static void print_findings(const struct findings *found)
{
	struct kb_json js;
	char time[40];

	kb_json_init(&js, stdout, kb.out_tty);
	if (kb.json)
		kb_json_object(&js, NULL);
	print_text(&js, "verdict", found->verdict);
	print_text(&js, "reason", found->reason);
	print_text(&js, "detail", found->detail);
	print_text(&js, "principal", found->principal);
	if (found->expires_ms && kb.json)
		kb_json_s64(&js, "expires_ms", atoll(found->expires_ms));
	else if (found->expires_ms)
		kb_field("expires", "%s", kb_human_time(atoll(found->expires_ms), time));
	if (kb.json) {
		kb_json_object_end(&js);
		kb_json_finish(&js);
	}
}

/* A good token does not help while the set-up is incomplete, or the daemon fails. */
static int check_broker(const struct findings *found)
{
	struct kt_token_health health;
	struct kb_nl nl;
	bool offered;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	offered = kb_oauth_health(&nl, &health);
	kb_nl_close(&nl);
	if (!offered || health.trouble == KT_TOKENS_UNUSABLE)
		return kb_fail(EINVAL, NULL, "the token is valid, but cannot log in: %s",
			       offered ? health.why : "no listener has OAUTHBEARER");
	if (health.trouble && !found->warning)
		kb_warn_hint("if this persists, check the daemon's proxy and its permission to read the files",
			     "kbroker-tokend has a problem: %s", health.why);
	return KB_OK;
}

static int oauth_check(int argc, char **argv)
{
	struct findings found = { .verdict = "undecided" };
	char *output = NULL;
	int ret = open_input(argc ? argv[0] : NULL) ?: run_daemon(&output);

	if (ret == KB_OK)
		read_findings(output, &found);
	if (ret == KB_OK && kb.broker && strcmp(kb.broker, found.broker ?: ""))
		ret = kb_fail(ENODEV, NULL, "this network namespace has no broker '%s'", kb.broker);
	if (ret == KB_OK) {
		print_findings(&found);
		if (found.warning)
			kb_warn_hint("fix the cause before the broker's saved keys become too old",
				     "this check could not fetch current keys: %s", found.warning);
		if (strcmp(found.verdict, "accepted"))
			ret = KB_REFUSED;
		else if (!kb_opt_has("config"))
			ret = check_broker(&found);
	}
	free(output);
	return ret;
}

static const struct kb_opt check_opts[] = {
	{ "config", 0, "NAME=VALUE", "override a broker config for this check; repeatable" },
	{ 0 }
};

const struct kb_cmd kb_cmds_oauth[] = {
	{ "check", "[FILE]", "validate a token, and explain why the broker would reject it",
	  check_opts,
	  oauth_check },
	{ 0 }
};

// SPDX-License-Identifier: GPL-2.0-or-later
/* Explains the verdict on one token; see explain.h. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include <linux/kbroker_verifier.h>

#include "common/clock.h"
#include "common/text.h"
#include "confine.h"
#include "explain.h"
#include "fetch.h"
#include "jwks.h"
#include "kernel.h"
#include "saved.h"
#include "token.h"

#define INPUT_MAX	(1 << 20)
#define TOKEN_MAX	(KBROKER_TOKEN_MESSAGE_MAX - strlen("n,,\1auth=Bearer \1\1"))

static __attribute__((format(printf, 2, 3))) int fail(int status, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	putchar('\n');
	return status;
}

static void print(const char *name, const char *prefix, const char *value)
{
	if (!value || !*value)
		return;
	printf("%s=%s", name, prefix);
	for (; *value; value++)
		putchar(iscntrl((unsigned char)*value) ? '?' : *value);
	putchar('\n');
}

static int read_settings(char **configs, struct kt_settings *settings)
{
	char reason[KB_NL_REASON_SIZE], *value;
	const char *wrong;
	struct kb_nl nl;
	int err;

	kt_settings_init(settings);
	err = kb_nl_connect(&nl) ?: kt_kernel_settings(&nl, settings);
	kb_nl_close(&nl);
	if (err && settings->broker[0])
		return fail(1, "cannot read the configs: %s", kb_nl_reason(&nl, err, reason));
	if (err && !*configs)
		return fail(1,
			    "no broker is running: start it, or specify its configs with --config");
	for (; *configs; configs++) {
		value = *configs;
		strsep(&value, "=");
		wrong = value ? kt_settings_set(settings, *configs, value) : "needs a value";
		if (wrong)
			return fail(2, "%s %s", *configs, wrong);
	}
	return 0;
}

/* People copy tokens from a header of HTTP, with quotes, and from terminals that wrap lines. */
static void unwrap(char *text, struct kt_message *message)
{
	const char *scheme = strcasestr(text, "Bearer ");

	*message = (struct kt_message){ .token = text };
	for (const char *at = scheme ? scheme + strlen("Bearer ") : text; *at; at++)
		if (!isspace((unsigned char)*at) && !strchr("\"'", *at))
			text[message->token_len++] = *at;
}

static int read_token(struct kt_message *message)
{
	static char text[INPUT_MAX];
	size_t len = fread(text, 1, sizeof(text) - 1, stdin);
	json_auto_t *response = NULL;

	if (ferror(stdin))
		return fail(1, "cannot read the token: %s", strerror(errno));
	if (memchr(text, 0, len))
		return fail(1, "the input " KT_NOT_UTF8);
	response = json_loadb(text, kt_bom_remove(text, len), 0, NULL);
	if (*kt_json_text(response, "error"))
		return fail(1, "the provider has sent no token, but the error '%.200s'",
			    *kt_json_text(response, "error_description") ?
			    kt_json_text(response, "error_description") :
			    kt_json_text(response, "error"));
	if (response)
		snprintf(text, sizeof(text), "%s", kt_json_text(response, "access_token"));
	unwrap(text, message);
	if (!message->token_len)
		return fail(1, "the input has no %s", response ? "member 'access_token'" : "token");
	return 0;
}

/* Return: false if the daemon would leave the token undecided. */
static bool decide(const struct kt_message *message, const struct kt_settings *settings,
		   struct kt_verdict *verdict)
{
	static char problem[KT_PROBLEM_SIZE];
	atomic_bool cancelled = false;
	json_auto_t *keys = NULL;
	int64_t fetched_ms;

	*verdict = (struct kt_verdict){ .reason = kt_settings_problem(settings) };
	if (verdict->reason)
		return false;
	if (message->token_len > TOKEN_MAX) {
		kt_refuse(verdict, "the token is too long", "the limit is %zu bytes", TOKEN_MAX);
		return true;
	}
	keys = kt_fetch(&settings->origin, &cancelled, problem) ?:
	       kt_saved_read(settings, &fetched_ms);
	if (!*problem && !kt_jwks_usable(keys))
		snprintf(problem, sizeof(problem), KT_NO_KEYS);
	kt_token_check(message, settings, keys, kt_wall_ms(), verdict);
	if (verdict->lacks_key && *problem) {
		*verdict = (struct kt_verdict){ .reason = problem };
		return false;
	}
	print("warning", kt_jwks_usable(keys) ? "using the saved keys: " : "", problem);
	return true;
}

int kt_explain(char **configs)
{
	struct kt_message message = { 0 };
	struct kt_settings settings;
	struct kt_verdict verdict;
	int status = kt_fetch_init() ? kt_confine(false) : -ENOMEM;
	bool decided;

	if (status)
		return fail(1, "cannot start the check: %s", strerror(-status));
	status = read_settings(configs, &settings) ?: read_token(&message);
	if (status)
		return status;
	decided = decide(&message, &settings, &verdict);
	print("verdict", "", !decided ? "undecided" : verdict.reason ? "refused" : "accepted");
	print("reason", "", verdict.reason);
	print("detail", "", verdict.detail);
	print("principal", "User:", verdict.name);
	if (!verdict.reason)
		printf("expires_ms=%" PRId64 "\n", verdict.expires_ms);
	print("broker", "", settings.broker);
	return 0;
}

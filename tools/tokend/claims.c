// SPDX-License-Identifier: GPL-2.0-or-later
/* The checks of claims; see claims.h. */
#include <inttypes.h>
#include <string.h>

#include "claims.h"
#include "jwks.h"

/* The end of the year 9999. A later time is most likely in milliseconds, and would never come. */
#define SECONDS_MAX	253402300799.0

static bool check_issuer(const json_t *claims, const char *expected, struct kt_verdict *verdict)
{
	const char *issuer = kt_json_text(claims, "iss");

	if (!*issuer)
		return kt_refuse(verdict, "the token has no issuer",
				 "its claim 'iss' must be '%s'", expected);
	return !strcmp(issuer, expected) ||
	       kt_refuse(verdict, "the token's issuer is not " KT_CONFIG "expected.issuer",
			 "the config has '%s', and the token has '%s'", expected, issuer);
}

static bool is_listed(const char *word, const char *list)
{
	size_t len;

	while (*(list += strspn(list, ", \t"))) {
		for (len = strcspn(list, ","); strchr(" \t", list[len - 1]); len--)
			;
		if (!strncmp(word, list, len) && !word[len])
			return true;
		list += len;
	}
	return false;
}

/* The claim is a string, or an array of them. */
static const char *nth_audience(const json_t *claim, size_t n)
{
	return json_string_value(json_is_array(claim) || n ? json_array_get(claim, n) : claim);
}

/* Amazon Cognito's access tokens have no audience, so the client's id stands in for it. */
static const json_t *audience_claim(const json_t *claims)
{
	const json_t *claim = json_object_get(claims, "aud");

	if (!claim && !strcmp(kt_json_text(claims, "token_use"), "access"))
		return json_object_get(claims, "client_id");
	return claim;
}

static bool check_audience(const json_t *claims, const char *expected, struct kt_verdict *verdict)
{
	const json_t *claim = audience_claim(claims);
	const char *audience;
	size_t i;

	for (i = 0; (audience = nth_audience(claim, i)); i++)
		if (is_listed(audience, expected))
			return true;
	if (!i)
		return kt_refuse(verdict, "the token has no audience",
				 "configure the provider to put '%s' in the claim 'aud'", expected);
	kt_refuse(verdict, "the token's audience is not in " KT_CONFIG "expected.audience",
		  "the config has '%s', and the token has ", expected);
	for (i = 0; (audience = nth_audience(claim, i)); i++)
		kt_refuse_add(verdict, i, audience);
	return false;
}

/* A missing claim gives 0. */
static bool take_time(const json_t *claims, const char *name, int64_t *ms,
		      struct kt_verdict *verdict)
{
	const json_t *claim = json_object_get(claims, name);
	double seconds = json_number_value(claim);

	if ((claim && !json_is_number(claim)) || seconds < 0 || seconds > SECONDS_MAX)
		return kt_refuse(verdict, "the token has a malformed time",
				 "its claim '%s' must be a number of seconds since 1970", name);
	*ms = (int64_t)(seconds * 1000);
	return true;
}

static bool check_times(const json_t *claims, int64_t skew_ms, int64_t now_ms,
			struct kt_verdict *verdict)
{
	int64_t begins_ms = 0, left_ms;

	if (!json_object_get(claims, "exp"))
		return kt_refuse(verdict, "the token has no expiry", "it needs the claim 'exp'");
	if (!take_time(claims, "exp", &verdict->expires_ms, verdict) ||
	    !take_time(claims, "nbf", &begins_ms, verdict))
		return false;
	left_ms = verdict->expires_ms - now_ms;
	if (left_ms + skew_ms <= 0)
		return kt_refuse(verdict, "the token has expired",
				 "by this machine's clock, that was %" PRId64 " seconds ago",
				 -left_ms / 1000);
	if (begins_ms - skew_ms > now_ms)
		return kt_refuse(verdict, "the token is not valid yet",
				 "by this machine's clock, it will be in %" PRId64 " seconds",
				 (begins_ms - now_ms) / 1000);
	verdict->lifetime_ms = left_ms > 0 ? left_ms : left_ms + skew_ms;
	return true;
}

bool kt_claims_check(const json_t *claims, const struct kt_settings *settings, int64_t now_ms,
		     struct kt_verdict *verdict)
{
	return check_issuer(claims, settings->issuer, verdict) &&
	       check_audience(claims, settings->audiences, verdict) &&
	       check_times(claims, settings->skew_seconds * 1000, now_ms, verdict);
}

/* In UTF-8, the controls U+0080 to U+009F have two bytes. */
static bool has_control(const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		if (*at < ' ' || *at == 0x7f || (*at == 0xc2 && at[1] < 0xa0))
			return true;
	return false;
}

static bool refuse_nameless(const json_t *claims, const char *wanted, struct kt_verdict *verdict)
{
	const char *name;
	json_t *value;
	size_t n = 0;

	kt_refuse(verdict, "the token has no subject",
		  KT_CONFIG "sub.claim.name is '%s', and the token's string claims are ", wanted);
	json_object_foreach((json_t *)claims, name, value)
		if (json_string_length(value))
			kt_refuse_add(verdict, n++, name);
	return false;
}

bool kt_claims_name(const json_t *claims, const struct kt_settings *settings, const char *authzid,
		    struct kt_verdict *verdict)
{
	const char *subject = kt_json_text(claims, settings->subject_claim);
	char name[sizeof(verdict->name)] = "";
	size_t len = strlen(settings->prefix) + strlen(subject);

	if (!*subject)
		return refuse_nameless(claims, settings->subject_claim, verdict);
	if (len >= sizeof(name))
		return kt_refuse(verdict, "the token's subject is too long",
				 "with the prefix it has %zu bytes, and the limit is %d", len,
				 KBROKER_USER_NAME_MAX);
	stpcpy(stpcpy(name, settings->prefix), subject);
	if (has_control(name) || *subject == ' ' || name[len - 1] == ' ')
		return kt_refuse(verdict,
				 "the token's subject has control characters, or leading or trailing spaces",
				 "the name would be '%s'", name);
	if (!strcmp(name, "ANONYMOUS") || !strcmp(name, "*"))
		return kt_refuse(verdict, "the token's subject is a reserved name",
				 "'%s' needs " KT_CONFIG "principal.prefix", name);
	memcpy(verdict->name, name, sizeof(name));
	return !*authzid || !strcmp(authzid, subject) ||
	       kt_refuse(verdict, "the client's authorization id is not the token's subject",
			 "the subject is '%s'", subject);
}

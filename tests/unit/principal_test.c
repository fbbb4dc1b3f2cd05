// SPDX-License-Identifier: GPL-2.0-only
/* Rules that make principals of the subjects of certificates. The names are those that Kafka makes. */
#include <string.h>

#include "../../tools/tlsd/principal.h"
#include "tap.h"

#define COUNT(a)	(sizeof(a) / sizeof((a)[0]))
#define SEVERAL		"RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:^CN=(.*?),OU=(.*?),O=(.*?)$/$1@$2/U ,\r\n DEFAULT"

/* The name, or why there is none */
static const char *name_of(const char *text, const char *subject)
{
	static char name[KBROKER_SUBJECT_MAX + 1], why[KT_WHY_SIZE];
	struct kt_rules *rules = kt_rules_parse(text, why);
	const char *fault = rules ? kt_rules_apply(rules, subject, name) : why;

	tap_context("%s with %.60s: %.200s", text, subject, fault ?: name);
	kt_rules_free(rules);
	return fault ?: name;
}

static void principal_names(void)
{
	static const char *const cases[][3] = {
		{ "DEFAULT", "CN=a,O=b", "CN=a,O=b" },
		{ SEVERAL, "CN=Billing,OU=Services,O=Example", "billing" },
		{ SEVERAL, "CN=Ann,OU=Sales,O=Example", "ANN@SALES" },
		{ SEVERAL, "CN=Ann", "CN=Ann" },
		{ "DEFAULT,RULE:^CN=(.*)$/$1/", "CN=a", "CN=a" },
		{ ",RULE:^CN=(.*)$/$1/,,", "CN=a", "a" },
		/* a part of the subject is not enough */
		{ "RULE:CN=(a)/$1/,DEFAULT", "CN=ab", "CN=ab" },
		{ "RULE:^CN=(a)$/$1/,DEFAULT", "CN=a\n", "CN=a\n" },
		{ "RULE:^CN=(a|ab)$/$1/", "CN=ab", "ab" },
		/* all matches are replaced */
		{ "RULE:.*/x/", "CN=a", "xx" },
		{ "RULE:CN=(.*?)/<$1>/", "CN=ab", "<>ab" },
		{ "RULE:(.*?)/-/", "é=a", "-é-=-a-" },
		{ "RULE:^CN=(\\w+)\\/(\\d{1,3})$/$2\\/$1\\$/", "CN=a/12", "12/a$" },
		{ "RULE:^CN=(.*)\\\\, (.*)$/$2,$1/", "CN=Lee\\, Ann", "Ann,Lee" },
		{ "RULE:^CN=(?<who>.*)$/${who}-$0/", "CN=a", "a-CN=a" },
		{ "RULE:^CN=(x)?(.*)$/$1$2/", "CN=a", "a" },
		{ "RULE:^CN=(.*)$/$12@$4/", "CN=a", "a2@$4" },
		{ "RULE:^(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)$/$10$1/", "CN=abcdefg", "gC" },
		{ "RULE:^cn=(?i)(.*),o=x$/$1/,RULE:(?i)^cn=(.*),o=x$/$1/L", "CN=ÄNNE,O=X", "änne" },
	};
	size_t i;

	for (i = 0; i < COUNT(cases); i++)
		expect(!strcmp(name_of(cases[i][0], cases[i][1]), cases[i][2]));
	expect(!strcmp(name_of(" rule:^CN=(.*)$/$1/u\r\n", "CN=a"), "A"));
}

static void principal_refusals(void)
{
	static const char *const cases[][3] = {
		{ "RULE:^CN=a$/a/", "CN=b", "no principal mapping rule matches" },
		{ "RULE:^CN=(x?).*$/$1/,DEFAULT", "CN=b", "an empty name" },
		{ "RULE:^CN=a$/a/,DEFAULT", "CN=\xff", "cannot be applied" },
		{ "RULE:^(a+)+$/a/,DEFAULT", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab", "cannot be applied" },
		{ " , ", "", "are empty" },
		{ "DEFAULT,RULE:a/b", "", "rule 2 is invalid: it is neither" },
		{ "RULE:a/b\\/", "", "rule 1 is invalid: it is neither" },
		{ "CN=(.*)/$1/", "", "it is neither" },
		{ "RULE:(a/b/", "", "missing closing parenthesis" },
		{ "RULE:a/b/LU", "", "a comma must follow it, not 'U'" },
		{ "DEFAULT RULE:a/b/", "", "a comma must follow" },
		{ "RULE:a/$/", "", "names no group" },
		{ "RULE:(?<a>a)/${b}/", "", "names no group" },
	};
	char subject[KBROKER_SUBJECT_MAX + 1] = "";
	size_t i;

	for (i = 0; i < COUNT(cases); i++)
		expect(strstr(name_of(cases[i][0], cases[i][1]), cases[i][2]));
	memset(subject, 'a', KBROKER_SUBJECT_MAX);
	expect_eq(strlen(name_of("RULE:^(.*)$/$1/U", subject)), KBROKER_SUBJECT_MAX);
	expect(strstr(name_of("RULE:^(.*)$/$1b/", subject), "too long"));
}

const struct tap_case principal_cases[] = {
	{ "principals: names of subjects", principal_names },
	{ "principals: wrong rules, and subjects without a name", principal_refusals },
	{ NULL, NULL }
};

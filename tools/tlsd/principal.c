// SPDX-License-Identifier: GPL-2.0-or-later
/* Rules for principals; see principal.h. The patterns are PCRE2's, which are close to Java's. */
#define PCRE2_CODE_UNIT_WIDTH 8

#include <ctype.h>
#include <pcre2.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "principal.h"

#define SPACES		" \t\r\n"
#define NAME_SIZE	(KBROKER_SUBJECT_MAX + 1)
/* Limits of one regex match, in steps and KiB of heap, because other clients' handshakes wait meanwhile */
#define STEPS_MAX	200000
#define HEAP_MAX	4096

#define TOO_LONG	"the name that the rules derive from its subject is too long"
#define UNDECIDED	"the rules cannot be applied to its subject: a pattern takes too long, or it is not UTF-8"

/**
 * struct rule - one rule
 * @next: the rule that is tried next
 * @pattern: the compiled pattern; NULL for DEFAULT
 * @groups: number of capture groups in @pattern
 * @replacement: as it was written
 * @letters: 'L' or 'U' to convert the result to lower or upper case, or 0
 */
struct rule {
	struct rule *next;
	pcre2_code *pattern;
	uint32_t groups;
	char *replacement;
	char letters;
};

/**
 * struct kt_rules - all rules of a listener
 * @first: head of the list
 * @limits: resource limits for each match
 * @everything: a pattern that matches any text, for change_case()
 */
struct kt_rules {
	struct rule *first;
	pcre2_match_context *limits;
	pcre2_code *everything;
};

/**
 * struct name - a name that is being written
 * @text: room for NAME_SIZE bytes
 * @len: its length; NAME_SIZE or more: it does not fit
 */
struct name {
	char *text;
	size_t len;
};

static void append(struct name *name, const char *part, size_t len)
{
	if (name->len + len < NAME_SIZE) {
		memcpy(name->text + name->len, part, len);
		name->text[name->len + len] = '\0';
	}
	name->len += len;
}

/* ---- replacements ---- */

/*
 * Parse the group reference "$1" or "${name}" at *@at, and advance *@at past it. As in Java, digits are consumed as
 * long as they form a valid group number. Return: the group, or -1 if there is no such group.
 */
static int take_group(const struct rule *rule, const char **at)
{
	const char *next = *at + 1;
	char label[64];
	size_t len;
	int group;

	if (*next == '{') {
		len = strcspn(++next, "}");
		if (!next[len] || len >= sizeof(label))
			return -1;
		snprintf(label, sizeof(label), "%.*s", (int)len, next);
		group = pcre2_substring_number_from_name(rule->pattern, (PCRE2_SPTR)label);
		next += len + 1;
	} else if (isdigit((unsigned char)*next)) {
		group = *next++ - '0';
		while (isdigit((unsigned char)*next) && (uint32_t)(group * 10 + *next - '0') <= rule->groups)
			group = group * 10 + *next++ - '0';
	} else {
		return -1;
	}
	if (group < 0 || (uint32_t)group > rule->groups)
		return -1;
	*at = next;
	return group;
}

/* Check the syntax of the replacement. As in Kafka, "$7" is literal text if there is no such group. */
static bool is_replacement(const struct rule *rule)
{
	const char *at = rule->replacement;

	while (*at) {
		if (*at == '\\')
			at += 2;
		else if (*at != '$' || isdigit((unsigned char)at[1]))
			at++;
		else if (take_group(rule, &at) < 0)
			return false;
	}
	return true;
}

static void expand(const struct rule *rule, const char *subject, const PCRE2_SIZE *found, struct name *name)
{
	const char *at = rule->replacement;
	int group;

	while (*at) {
		group = *at == '$' ? take_group(rule, &at) : -1;
		if (group < 0) {
			at += *at == '\\';
			append(name, at++, 1);
		} else if (found[2 * group] < found[2 * group + 1]) {
			append(name, subject + found[2 * group], found[2 * group + 1] - found[2 * group]);
		}
	}
}

/* ---- parsing ---- */

/* The next "/" that has no backslash before it, or NULL */
static const char *find_slash(const char *at)
{
	while (*at && *at != '/')
		at += *at == '\\' && at[1] ? 2 : 1;
	return *at ? at : NULL;
}

static pcre2_code *compile(const char *pattern, size_t len, char *why, size_t size)
{
	PCRE2_SIZE offset;
	int err;
	pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, len, PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &err, &offset,
					 NULL);

	if (!code)
		pcre2_get_error_message(err, (PCRE2_UCHAR *)why, size);
	return code;
}

/* Read "DEFAULT" or "RULE:pattern/replacement/[LU]" at @at. Return: what follows it, or NULL and @why. */
static const char *parse_rule(struct rule *rule, const char *at, char *why, size_t size)
{
	const char *middle, *end;

	if (!strncasecmp(at, "DEFAULT", 7))
		return at + 7;
	middle = strncasecmp(at, "RULE:", 5) ? NULL : find_slash(at + 5);
	end = middle ? find_slash(middle + 1) : NULL;
	if (!end) {
		snprintf(why, size, "it is neither DEFAULT nor RULE:pattern/replacement/");
		return NULL;
	}
	rule->pattern = compile(at + 5, (size_t)(middle - at - 5), why, size);
	if (!rule->pattern)
		return NULL;
	pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &rule->groups);
	rule->replacement = strndup(middle + 1, (size_t)(end - middle - 1));
	if (!rule->replacement)
		return NULL;
	if (!is_replacement(rule)) {
		snprintf(why, size, "a '$' in its replacement names no group; write '\\$' for the character");
		return NULL;
	}
	if (*++end && strchr("LUlu", *end))
		rule->letters = (char)toupper((unsigned char)*end++);
	return end;
}

struct kt_rules *kt_rules_parse(const char *text, char why[KT_WHY_SIZE])
{
	struct kt_rules *rules = calloc(1, sizeof(*rules));
	char fault[160] = "out of memory";
	unsigned int count = 0;
	struct rule **last;

	snprintf(why, KT_WHY_SIZE, "%s", fault);
	if (!rules)
		return NULL;
	rules->limits = pcre2_match_context_create(NULL);
	rules->everything = compile("(?s).+", PCRE2_ZERO_TERMINATED, fault, sizeof(fault));
	if (!rules->limits || !rules->everything)
		goto fail;
	pcre2_set_match_limit(rules->limits, STEPS_MAX);
	pcre2_set_heap_limit(rules->limits, HEAP_MAX);
	for (last = &rules->first; *(text += strspn(text, "," SPACES)); last = &(*last)->next) {
		count++;
		*last = calloc(1, sizeof(**last));
		text = *last ? parse_rule(*last, text, fault, sizeof(fault)) : NULL;
		if (text) {
			text += strspn(text, SPACES);
			if (!*text || *text == ',')
				continue;
			snprintf(fault, sizeof(fault), "a comma must follow it, not '%.20s'", text);
		}
		snprintf(why, KT_WHY_SIZE, "principal mapping rule %u is invalid: %s",
			 count, fault);
		goto fail;
	}
	if (count)
		return rules;
	snprintf(why, KT_WHY_SIZE, "the principal mapping rules are empty");
fail:
	kt_rules_free(rules);
	return NULL;
}

void kt_rules_free(struct kt_rules *rules)
{
	struct rule *rule;

	if (!rules)
		return;
	while ((rule = rules->first)) {
		rules->first = rule->next;
		pcre2_code_free(rule->pattern);
		free(rule->replacement);
		free(rule);
	}
	pcre2_match_context_free(rules->limits);
	pcre2_code_free(rules->everything);
	free(rules);
}

/* ---- applying ---- */

static int search(const struct kt_rules *rules, const struct rule *rule, const char *subject, size_t from,
		  uint32_t options, pcre2_match_data *match)
{
	return pcre2_match(rule->pattern, (PCRE2_SPTR)subject, PCRE2_ZERO_TERMINATED, from, options, match,
			   rules->limits);
}

/*
 * Replace every match in the subject, as Kafka does with Java's replaceAll(), so that a pattern without "^" and "$"
 * gives the same names as in Kafka. Return: false if matching has failed.
 */
static bool replace_all(const struct kt_rules *rules, const struct rule *rule, const char *subject,
			pcre2_match_data *match, struct name *name)
{
	const PCRE2_SIZE *found = pcre2_get_ovector_pointer(match);
	size_t len = strlen(subject), from = 0, copied = 0;
	int ret;

	while (from <= len) {
		ret = search(rules, rule, subject, from, 0, match);
		if (ret == PCRE2_ERROR_NOMATCH)
			break;
		if (ret < 0 || found[0] < copied || found[1] < found[0])
			return false;
		append(name, subject + copied, found[0] - copied);
		expand(rule, subject, found, name);
		copied = found[1];
		/* After an empty match, continue after the next UTF-8 character. */
		for (from = found[1] + (found[0] == found[1]); from < len && (subject[from] & 0xc0) == 0x80; from++)
			;
	}
	append(name, subject + copied, len - copied);
	return true;
}

static bool change_case(const struct kt_rules *rules, char letters, char *name)
{
	const char replacement[] = { '\\', letters, '$', '0', '\0' };
	PCRE2_SIZE size = NAME_SIZE;
	char changed[NAME_SIZE];

	if (pcre2_substitute(rules->everything, (PCRE2_SPTR)name, PCRE2_ZERO_TERMINATED, 0, PCRE2_SUBSTITUTE_EXTENDED,
			     NULL, NULL, (PCRE2_SPTR)replacement, PCRE2_ZERO_TERMINATED, (PCRE2_UCHAR *)changed,
			     &size) < 0)
		return false;
	memcpy(name, changed, size + 1);
	return true;
}

/* Return: NULL, or why there is no name. *@applies is false if the next rule is to be tried. */
static const char *apply_rule(const struct kt_rules *rules, const struct rule *rule, const char *subject,
			      struct name *name, bool *applies)
{
	pcre2_match_data *match = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
	int ret = match ? search(rules, rule, subject, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED, match) :
			  PCRE2_ERROR_NOMEMORY;
	bool done = ret >= 0 && replace_all(rules, rule, subject, match, name);

	pcre2_match_data_free(match);
	/* Stop after a matching error, because a later rule could give the client the wrong name. */
	*applies = ret != PCRE2_ERROR_NOMATCH;
	if (!done)
		return UNDECIDED;
	if (name->len >= NAME_SIZE || (rule->letters && !change_case(rules, rule->letters, name->text)))
		return TOO_LONG;
	return name->len || !subject[0] ? NULL : "the rules map its subject to an empty name";
}

const char *kt_rules_apply(const struct kt_rules *rules, const char *subject, char name[KBROKER_SUBJECT_MAX + 1])
{
	struct name result = { .text = name };
	const struct rule *rule;
	const char *why;
	bool applies;

	name[0] = '\0';
	for (rule = rules->first; rule; rule = rule->next) {
		if (!rule->pattern) {
			append(&result, subject, strlen(subject));
			return result.len < NAME_SIZE ? NULL : TOO_LONG;
		}
		why = apply_rule(rules, rule, subject, &result, &applies);
		if (applies)
			return why;
	}
	return "no principal mapping rule matches its subject";
}

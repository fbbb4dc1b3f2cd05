// SPDX-License-Identifier: GPL-2.0-only
/* Rules for principals, a NUL, and the subject of a certificate. A name is complete, or there is none. */
#include <string.h>

#include "fuzz.h"
#include "tools/tlsd/principal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char why[KT_WHY_SIZE], name[KBROKER_SUBJECT_MAX + 1], *text, *subject;
	struct kt_rules *rules;
	size_t skip;

	if (!size)
		return 0;
	text = strndup((const char *)data, size < KBROKER_PRINCIPAL_RULES_MAX ? size : KBROKER_PRINCIPAL_RULES_MAX);
	skip = strlen(text) + (strlen(text) < size);
	subject = strndup((const char *)data + skip,
			  size - skip < KBROKER_SUBJECT_MAX ? size - skip : KBROKER_SUBJECT_MAX);
	rules = kt_rules_parse(text, why);
	FUZZ_HOLDS(rules || why[0]);
	if (rules && !kt_rules_apply(rules, subject, name))
		FUZZ_HOLDS(memchr(name, 0, sizeof(name)) && (name[0] || !subject[0]));
	kt_rules_free(rules);
	free(subject);
	free(text);
	return 0;
}

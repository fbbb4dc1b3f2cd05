// SPDX-License-Identifier: GPL-2.0-only
/*
 * Regular expressions that consumers subscribe to: an expression, a zero byte, and a name. One that is
 * refused has a reason, and one that is not gives the same answer each time.
 */
#include <string.h>

#include "base/limits.h"
#include "codec/regex.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data, *why = NULL;
	const struct kbr_str pattern = { .at = text, .len = (s32)strnlen(text, size) };
	size_t at = (size_t)pattern.len + ((size_t)pattern.len < size);
	size_t len = size - at < KBR_TOPIC_NAME_MAX ? size - at : KBR_TOPIC_NAME_MAX;
	struct kbr_regex *regex = kbr_regex_compile(&pattern, &why);
	bool matches;

	FUZZ_HOLDS(regex || why);
	if (!regex)
		return 0;
	matches = kbr_regex_match(regex, text + at, len);
	kbr_regex_match(regex, "orders", 6);
	FUZZ_HOLDS(kbr_regex_match(regex, text + at, len) == matches);
	kbr_regex_free(regex);
	return 0;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * Texts of quotas, which a broker reads from its disk or from the cluster's controller, and numbers
 * from clients. The first byte selects what they are. What is accepted has one text only.
 */
#include <string.h>

#include "codec/auth/quota.h"
#include "fuzz.h"

static void fuzz_entity(const char *text)
{
	static struct kbr_quota_entity entity, again;
	char out[KBR_QUOTA_TEXT_MAX + 1], same[KBR_QUOTA_TEXT_MAX + 1];

	if (kbr_quota_parse_entity(text, &entity) || kbr_quota_print_entity(&entity, out) < 0)
		return;
	FUZZ_HOLDS(kbr_quota_is_entity(entity.parts));
	FUZZ_HOLDS(!kbr_quota_parse_entity(out, &again) && !memcmp(&entity, &again, sizeof(entity)));
	FUZZ_HOLDS(kbr_quota_print_entity(&again, same) == (int)strlen(out) && !strcmp(out, same));
}

static void fuzz_limits(const char *text)
{
	struct kbr_quota_limits limits, again;
	char out[KBR_QUOTA_TEXT_MAX + 1];

	if (kbr_quota_parse_limits(text, &limits))
		return;
	FUZZ_HOLDS(kbr_quota_print_limits(&limits, out) == (int)strlen(out));
	FUZZ_HOLDS(!kbr_quota_parse_limits(out, &again) && !memcmp(&limits, &again, sizeof(limits)));
}

static void fuzz_number(enum kbr_quota_kind kind, u64 bits)
{
	u64 limit = kbr_quota_from_double(kind, bits);

	FUZZ_HOLDS(limit <= KBR_QUOTA_LIMIT_MAX);
	if (limit)
		FUZZ_HOLDS(kbr_quota_from_double(kind, kbr_quota_to_double(kind, limit)) == limit);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char text[2048];
	u64 bits;

	if (!size || size > sizeof(text))
		return 0;
	memcpy(text, data + 1, size - 1);
	text[size - 1] = '\0';
	if (data[0] % 3 == 0) {
		fuzz_entity(text);
	} else if (data[0] % 3 == 1) {
		fuzz_limits(text);
	} else if (size > sizeof(bits)) {
		memcpy(&bits, data + 1, sizeof(bits));
		fuzz_number(data[0] & 1 ? KBR_QUOTA_REQUEST : KBR_QUOTA_PRODUCE, bits);
	}
	return 0;
}

// SPDX-License-Identifier: GPL-2.0-only
/*
 * A worker's answer in words (J19). One that is understood begins with its verb, and has a reason that lies within the
 * text. It means the same in capitals, and when it is written again in its plainest form.
 */
#include "chardev/words.h"
#include "tests/fuzz/fuzz.h"

#define BLANKS	" \t\r\n"
#define BOM	"\xef\xbb\xbf"

static const char * const verbs[] = {
	[KBR_SHARE_ACCEPT] = "accept", [KBR_SHARE_RELEASE] = "retry", [KBR_SHARE_REJECT] = "reject",
	[KBR_SHARE_RENEW] = "renew", [KBR_SHARE_LATER] = "later",
};

static void expect_same(const char *text, size_t len, s32 partition, const struct kbr_share_ack *ack)
{
	struct kbr_share_ack other;
	s32 where;

	FUZZ_HOLDS(!kbr_words_parse(text, len, &where, &other));
	FUZZ_HOLDS(where == partition && (where < 0 || other.first == ack->first));
	FUZZ_HOLDS(other.type == ack->type && other.delay_ms == ack->delay_ms && other.reason.len == ack->reason.len);
}

static void write_again(s32 partition, const struct kbr_share_ack *ack)
{
	char *text = malloc(100 + ack->reason.len), *at = text;

	at += sprintf(at, "%s ", verbs[ack->type]);
	if (partition >= 0)
		at += sprintf(at, "%d:%lld ", partition, (long long)ack->first);
	if (ack->delay_ms)
		at += sprintf(at, "%ums ", ack->delay_ms);
	at = mempcpy(stpcpy(at, "-- "), ack->reason.at, ack->reason.len);
	*at = 0;
	expect_same(text, at - text, partition, ack);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = memcpy(calloc(1, size + 1), data, size);
	const char *verb = text + str_has_prefix(text, BOM);
	struct kbr_share_ack ack;
	s32 partition;

	if (!kbr_words_parse(text, size, &partition, &ack)) {
		FUZZ_HOLDS(ack.type < ARRAY_SIZE(verbs) && verbs[ack.type]);
		FUZZ_HOLDS(!strncasecmp(verb + strspn(verb, BLANKS), verbs[ack.type], strlen(verbs[ack.type])));
		FUZZ_HOLDS(partition == -1 || (partition >= 0 && ack.first >= 0));
		FUZZ_HOLDS(ack.type == KBR_SHARE_RELEASE || !ack.delay_ms == (ack.type != KBR_SHARE_LATER));
		FUZZ_HOLDS(ack.reason.len >= 0 && ack.reason.at >= text);
		FUZZ_HOLDS(ack.reason.at + ack.reason.len <= text + size);
		write_again(partition, &ack);
		for (size_t i = 0; i < size; i++)
			text[i] = toupper(text[i]);
		expect_same(text, size, partition, &ack);
	}
	free(text);
	return 0;
}

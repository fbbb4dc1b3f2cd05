// SPDX-License-Identifier: GPL-2.0-only
/*
 * Messages of SCRAM and PLAIN, which come from clients before they have authenticated. The first byte
 * selects the message. What is found lies inside the message, and base64 has the same meaning
 * after it was encoded again.
 */
#include <string.h>

#include "codec/auth/plain.h"
#include "codec/auth/scram.h"
#include "fuzz.h"

static int inside(const struct kbr_str *part, const struct kbr_str *text)
{
	return part->len >= 0 && part->at >= text->at && part->at + part->len <= text->at + text->len;
}

static void fuzz_first(const struct kbr_str *text)
{
	struct kbr_scram_first first;

	if (kbr_scram_parse_first(text, &first))
		return;
	FUZZ_HOLDS(inside(&first.head, text) && inside(&first.bare, text) && inside(&first.nonce, &first.bare));
	FUZZ_HOLDS(first.head.at == text->at && first.head.len + first.bare.len == text->len);
	FUZZ_HOLDS(first.nonce.len > 0 && !memchr(first.nonce.at, ',', first.nonce.len));
	FUZZ_HOLDS(kbr_scram_is_name(first.user, strlen(first.user)));
}

static void fuzz_final(const struct kbr_str *text)
{
	struct kbr_scram_final final;

	if (kbr_scram_parse_final(text, &final))
		return;
	FUZZ_HOLDS(inside(&final.head, text) && inside(&final.nonce, text) && inside(&final.bare, text));
	FUZZ_HOLDS(final.proof_len > 0 && final.proof_len <= sizeof(final.proof));
	FUZZ_HOLDS(final.bare.at == text->at && !memcmp(final.bare.at + final.bare.len, ",p=", 3));
}

static void fuzz_base64(const struct kbr_str *text)
{
	char again[KBR_SCRAM_BASE64_LEN(256) + 1];
	uint8_t data[256], same[256];
	struct kbr_str second = { .at = again };
	int len = kbr_scram_decode(text, data, sizeof(data));

	if (len <= 0)
		return;
	second.len = (s32)kbr_scram_encode(data, (size_t)len, again);
	FUZZ_HOLDS(second.len == text->len);
	FUZZ_HOLDS(kbr_scram_decode(&second, same, sizeof(same)) == len && !memcmp(data, same, (size_t)len));
}

static void fuzz_plain(const struct kbr_str *text)
{
	struct kbr_str user, password;

	if (kbr_plain_parse(text, &user, &password))
		return;
	FUZZ_HOLDS(inside(&user, text) && inside(&password, text) && kbr_scram_is_name(user.at, user.len));
	FUZZ_HOLDS(password.len > 0 && password.len <= KBR_PLAIN_PASSWORD_MAX);
	FUZZ_HOLDS(password.at == user.at + user.len + 1 && password.at + password.len == text->at + text->len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kbr_str text = { .at = (const char *)data + 1, .len = (s32)size - 1 };

	if (!size)
		return 0;
	if (data[0] % 4 == 0)
		fuzz_first(&text);
	else if (data[0] % 4 == 1)
		fuzz_final(&text);
	else if (data[0] % 4 == 2)
		fuzz_base64(&text);
	else
		fuzz_plain(&text);
	return 0;
}

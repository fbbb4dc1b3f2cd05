// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Reads the messages of SCRAM; see scram.h. */
#include <linux/errno.h>
#include <linux/string.h>

#include "codec/auth/scram.h"

/* ---- base64 ---- */

static const char kbr_scram_alphabet[] =
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

size_t kbr_scram_encode(const void *data, size_t len, char *text)
{
	const u8 *at = data;
	char *out = text;

	while (len) {
		size_t some = len < 3 ? len : 3;
		u32 bits = at[0] << 16 | (some > 1 ? at[1] << 8 : 0) | (some > 2 ? at[2] : 0);

		*out++ = kbr_scram_alphabet[bits >> 18];
		*out++ = kbr_scram_alphabet[bits >> 12 & 63];
		*out++ = some > 1 ? kbr_scram_alphabet[bits >> 6 & 63] : '=';
		*out++ = some > 2 ? kbr_scram_alphabet[bits & 63] : '=';
		at += some;
		len -= some;
	}
	*out = '\0';
	return out - text;
}

static int kbr_scram_digit(char c)
{
	const char *at = c ? strchr(kbr_scram_alphabet, c) : NULL;

	return at ? at - kbr_scram_alphabet : -1;
}

int kbr_scram_decode(const struct kbr_str *text, void *data, size_t size)
{
	s32 i, len = text->len;
	u32 bits = 0;
	u8 *out = data;

	if (len <= 0 || len % 4)
		return -EPROTO;
	len -= text->at[len - 1] == '=';
	len -= text->at[len - 1] == '=';
	if ((size_t)len * 6 / 8 > size)
		return -EPROTO;
	for (i = 0; i < len; i++) {
		int digit = kbr_scram_digit(text->at[i]);

		if (digit < 0)
			return -EPROTO;
		bits = bits << 6 | digit;
		/* The second, third and fourth digit of a group each complete a byte. */
		if (i % 4)
			*out++ = (u8)(bits >> (6 - 2 * (i % 4)));
	}
	return out - (u8 *)data;
}

size_t kbr_scram_salt(const u8 random[KBR_SCRAM_RANDOM_LEN], char salt[KBR_SCRAM_SALT_LEN + 1])
{
	char digits[KBR_SCRAM_SALT_LEN];
	u8 number[KBR_SCRAM_RANDOM_LEN];
	size_t len = 0, i;

	memcpy(number, random, sizeof(number));
	number[0] &= 3;
	/* Repeated division by 36 yields the digits from the last to the first. */
	while (len < sizeof(digits)) {
		u32 rest = 0;
		u8 any = 0;

		for (i = 0; i < sizeof(number); i++) {
			rest = rest << 8 | number[i];
			number[i] = rest / 36;
			rest %= 36;
			any |= number[i];
		}
		digits[len++] = rest < 10 ? '0' + rest : 'a' + rest - 10;
		if (!any)
			break;
	}
	for (i = 0; i < len; i++)
		salt[i] = digits[len - 1 - i];
	salt[len] = '\0';
	return len;
}

/* ---- names ---- */

/* Returns the length of the UTF-8 character at @at, or 0 if it is invalid or a control character. */
static size_t kbr_scram_char_len(const u8 *at, size_t left)
{
	size_t len = at[0] < 0x80 ? 1 : at[0] < 0xc2 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 :
		     at[0] < 0xf5 ? 4 : 0;
	size_t i;

	if (!len || len > left || at[0] < 0x20 || at[0] == 0x7f)
		return 0;
	for (i = 1; i < len; i++)
		if ((at[i] & 0xc0) != 0x80)
			return 0;
	/* Refuse overlong encodings, surrogates, values above U+10FFFF, and C1 control characters. */
	if ((at[0] == 0xe0 && at[1] < 0xa0) || (at[0] == 0xed && at[1] > 0x9f) ||
	    (at[0] == 0xf0 && at[1] < 0x90) || (at[0] == 0xf4 && at[1] > 0x8f) ||
	    (at[0] == 0xc2 && at[1] < 0xa0))
		return 0;
	return len;
}

bool kbr_scram_is_name(const char *name, size_t len)
{
	size_t at, step;

	if (!len || len > KBR_SCRAM_USER_MAX)
		return false;
	for (at = 0; at < len; at += step) {
		step = kbr_scram_char_len((const u8 *)name + at, len - at);
		if (!step)
			return false;
	}
	return true;
}

/* Decode a SCRAM user name, in which "=2C" and "=3D" stand for "," and "=". */
static int kbr_scram_get_name(const struct kbr_str *text, char name[KBR_SCRAM_USER_MAX + 1])
{
	size_t len = 0;
	s32 i;

	for (i = 0; i < text->len; i++) {
		char c = text->at[i];

		if (c == '=') {
			if (text->len - i < 3)
				return -EPROTO;
			if (!memcmp(text->at + i, "=2C", 3))
				c = ',';
			else if (memcmp(text->at + i, "=3D", 3))
				return -EPROTO;
			i += 2;
		}
		if (len == KBR_SCRAM_USER_MAX)
			return -EPROTO;
		name[len++] = c;
	}
	name[len] = '\0';
	return kbr_scram_is_name(name, len) ? 0 : -EPROTO;
}

/* ---- messages ---- */

/* Parse the next attribute, which must be @key, and advance @text past its comma. */
static int kbr_scram_take(struct kbr_str *text, char key, struct kbr_str *value)
{
	const char *comma;
	s32 len;

	if (text->len < 2 || text->at[0] != key || text->at[1] != '=')
		return -EPROTO;
	comma = memchr(text->at, ',', text->len);
	len = comma ? comma - text->at : text->len;
	*value = (struct kbr_str) { .at = text->at + 2, .len = len - 2 };
	len += !!comma;
	text->at += len;
	text->len -= len;
	return 0;
}

/* A nonce is printable ASCII. It cannot contain a comma, because a comma ends the attribute. */
static bool kbr_scram_is_nonce(const struct kbr_str *nonce)
{
	s32 i;

	for (i = 0; i < nonce->len; i++)
		if (nonce->at[i] < 0x21 || nonce->at[i] > 0x7e)
			return false;
	return nonce->len;
}

/* Parse the GS2 header: "n," or "y," (no channel binding), an optional "a=NAME", and a comma. */
static int kbr_scram_take_head(struct kbr_str *text, struct kbr_str *as)
{
	if (text->len < 3 || text->at[1] != ',')
		return text->len > 2 && text->at[0] == 'p' && text->at[1] == '=' ? -EOPNOTSUPP :
										   -EPROTO;
	if (text->at[0] != 'n' && text->at[0] != 'y')
		return -EPROTO;
	text->at += 2;
	text->len -= 2;
	*as = (struct kbr_str) { .len = -1 };
	if (text->at[0] != ',')
		return kbr_scram_take(text, 'a', as);
	text->at++;
	text->len--;
	return 0;
}

int kbr_scram_parse_first(const struct kbr_str *text, struct kbr_scram_first *first)
{
	struct kbr_str rest = *text, as, name;
	int err;

	if (text->len < 0 || text->len > KBR_SCRAM_MESSAGE_MAX)
		return -EPROTO;
	err = kbr_scram_take_head(&rest, &as);
	if (err)
		return err;
	first->head = (struct kbr_str) { .at = text->at, .len = rest.at - text->at };
	first->bare = rest;
	if (kbr_scram_take(&rest, 'n', &name) || kbr_scram_take(&rest, 'r', &first->nonce) ||
	    kbr_scram_get_name(&name, first->user) || !kbr_scram_is_nonce(&first->nonce))
		return -EPROTO;
	/* A client may not act as another user. Extensions after the nonce are ignored. */
	if (as.len >= 0 && (as.len != name.len || memcmp(as.at, name.at, as.len)))
		return -EOPNOTSUPP;
	return 0;
}

int kbr_scram_parse_final(const struct kbr_str *text, struct kbr_scram_final *final)
{
	struct kbr_str rest = *text, proof;
	int len;

	if (text->len < 0 || text->len > KBR_SCRAM_MESSAGE_MAX)
		return -EPROTO;
	if (kbr_scram_take(&rest, 'c', &final->head) || kbr_scram_take(&rest, 'r', &final->nonce))
		return -EPROTO;
	/* Extensions may come before the proof, which is the last attribute. */
	while (rest.len > 0 && rest.at[0] != 'p')
		if (rest.len < 2 || kbr_scram_take(&rest, rest.at[0], &proof))
			return -EPROTO;
	final->bare = (struct kbr_str) { .at = text->at, .len = rest.at - text->at - 1 };
	if (kbr_scram_take(&rest, 'p', &proof) || rest.len)
		return -EPROTO;
	len = kbr_scram_decode(&proof, final->proof, sizeof(final->proof));
	if (len < 0)
		return len;
	final->proof_len = len;
	return 0;
}

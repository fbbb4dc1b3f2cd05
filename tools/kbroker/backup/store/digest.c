// SPDX-License-Identifier: GPL-2.0-or-later
/* Checksums and their text; see digest.h. */
#include <nettle/base16.h>
#include <nettle/sha2.h>

#include "backup/store/digest.h"

void kb_digest(const void *data, size_t len, uint8_t digest[KB_DIGEST_LEN])
{
	struct sha256_ctx sha;

	sha256_init(&sha);
	sha256_update(&sha, len, data);
	sha256_digest(&sha, KB_DIGEST_LEN, digest);
}

char *kb_hex_print(const void *data, size_t len, char *text)
{
	base16_encode_update(text, len, data);
	text[2 * len] = '\0';
	return text;
}

// SPDX-License-Identifier: GPL-2.0-or-later
/* Checksums and their text; see digest.h. */
#include <nettle/base16.h>
#include <nettle/md5.h>
#include <nettle/nettle-meta.h>
#include <nettle/sha2.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/store/digest.h"

#define SLICE_BYTES	((size_t)128 << 10)

/*
 * The user-mode kernel of kbroker-serve notices its sockets and its disk only at a system call or
 * at a tick. Without a call between the slices, each step of a producer's request waits for a tick.
 */
void kb_breathe(void)
{
	getppid();
}

static void hash(const struct nettle_hash *kind, void *state, const uint8_t *data, size_t len,
		 uint8_t *digest)
{
	kind->init(state);
	for (size_t at = 0; at < len; at += SLICE_BYTES) {
		if (at)
			kb_breathe();
		kind->update(state, MIN(len - at, SLICE_BYTES), data + at);
	}
	kind->digest(state, kind->digest_size, digest);
}

void kb_digest(const void *data, size_t len, uint8_t digest[KB_DIGEST_LEN])
{
	struct sha256_ctx sha;

	hash(&nettle_sha256, &sha, data, len, digest);
}

void kb_digest_md5(const void *data, size_t len, uint8_t digest[KB_MD5_LEN])
{
	struct md5_ctx md5;

	hash(&nettle_md5, &md5, data, len, digest);
}

char *kb_hex_print(const void *data, size_t len, char *text)
{
	base16_encode_update(text, len, data);
	text[2 * len] = '\0';
	return text;
}

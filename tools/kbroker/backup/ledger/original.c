// SPDX-License-Identifier: GPL-2.0-or-later
/* The notes of restores; see original.h. README.rst describes their format. */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/ledger/original.h"
#include "base/base64.h"
#include "kbroker.h"

struct note {
	uint8_t digest[KB_DIGEST_LEN];
	uint8_t id[16];
	uint64_t backup;
	uint64_t ends[];
};

#define NOTE_BYTES(count)	(sizeof(struct note) + (count) * sizeof(uint64_t))

static char *key_of(const void *id, char key[KB_KEY_SIZE])
{
	kbr_uuid_print(id, stpcpy(key, KB_KEY_RESTORES));
	return key;
}

static uint8_t *checksum(const struct note *note, size_t len, uint8_t digest[KB_DIGEST_LEN])
{
	kb_digest((const uint8_t *)note + KB_DIGEST_LEN, len - KB_DIGEST_LEN, digest);
	return digest;
}

int kb_original_save(struct kb_store *store, const void *id, const struct kb_original *original)
{
	size_t len = NOTE_BYTES(original->count);
	struct note *note = kb_alloc(len);
	char key[KB_KEY_SIZE];
	int32_t p;
	int err;

	memcpy(note->id, original->id, sizeof(note->id));
	note->backup = htobe64(original->backup);
	for (p = 0; p < original->count; p++)
		note->ends[p] = htobe64(original->ends[p]);
	checksum(note, len, note->digest);
	err = store->ops->put(store, key_of(id, key), note, len);
	free(note);
	return err;
}

static int parse(const struct note *note, size_t len, struct kb_original *original)
{
	uint8_t digest[KB_DIGEST_LEN];
	int32_t p;

	if (len < NOTE_BYTES(1) || memcmp(checksum(note, len, digest), note->digest, KB_DIGEST_LEN))
		return -EBADMSG;
	memcpy(original->id, note->id, sizeof(note->id));
	original->backup = be64toh(note->backup);
	original->count = (len - sizeof(*note)) / sizeof(*note->ends);
	original->ends = kb_alloc(original->count * sizeof(*original->ends));
	for (p = 0; p < original->count; p++)
		original->ends[p] = be64toh(note->ends[p]);
	return 0;
}

int kb_original_load(struct kb_store *store, const void *id, struct kb_original *original)
{
	size_t room = NOTE_BYTES(KBROKER_TOPIC_PARTITIONS_MAX), len;
	struct note *note = kb_alloc(room);
	char key[KB_KEY_SIZE];
	int err;

	*original = (struct kb_original) { 0 };
	err = store->ops->get(store, key_of(id, key), note, room, &len) ?:
	      parse(note, len, original);
	free(note);
	return err == -EFBIG || kb_run_is_lost(store, err) ? -ENOENT : err;
}

bool kb_original_is_unused(const struct kb_ledger *ledger, const char *key, int64_t modified_ms)
{
	size_t prefix = strlen(KB_KEY_RESTORES);
	uint8_t id[16];

	return !strncmp(key, KB_KEY_RESTORES, prefix) && !kbr_uuid_parse(key + prefix, id) &&
	       kb_now_ms() - modified_ms > ledger->span_ms &&
	       !kb_extents_find_id(&ledger->extents, id);
}

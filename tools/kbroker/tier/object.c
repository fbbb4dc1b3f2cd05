// SPDX-License-Identifier: GPL-2.0-or-later
/* The batches in an object of a tier; see index.h. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "kbroker.h"
#include "tier/index.h"
#include "transfer/mirror_batch.h"

_Static_assert(KB_TIER_FILLER_LEN == KBR_BATCH_HEADER_LEN, "a filler is only a header");

static bool decode(struct kbr_batch *batch, const uint8_t *data, size_t at, size_t len)
{
	return !kbr_batch_decode(batch, data + at, len - at) && batch->size <= len - at;
}

/* A checksum proves only that the key names these bytes. */
static bool has_batches(const struct kb_tier_object *object, const uint8_t *data)
{
	int64_t next = object->first;
	struct kbr_batch batch;
	size_t at;

	for (at = 0; at < object->bytes; at += batch.size) {
		if (!decode(&batch, data, at, object->bytes) || batch.base_offset < next ||
		    kbr_batch_last_offset(&batch) >= object->end)
			return false;
		next = kbr_batch_last_offset(&batch) + 1;
	}
	return next == object->end;
}

static void checksum(const struct kb_store *store, const uint8_t *data, size_t len,
		     uint8_t digest[KB_DIGEST_LEN])
{
	kb_digest(data, len, digest);
	kb_store_blind(store, digest);
}

int kb_tier_object_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			struct kb_buffer *buffer)
{
	struct kb_store *store = folder->store;
	uint8_t digest[KB_DIGEST_LEN];
	char key[KB_TIER_KEY_SIZE];
	size_t len = 0;
	int err;

	kb_tier_object_key(folder, object, key);
	if (object->bytes > KB_OBJECT_BYTES + KBR_BATCH_BYTES_MAX)
		return kb_store_fail(-EBADMSG, "%s/%s is damaged: it is too large", store->location,
				     key);
	kb_buffer_reserve(buffer, object->bytes ?: 1);
	err = store->ops->get(store, key, buffer->data, object->bytes, &len);
	if (err == -ENOENT)
		return kb_store_fail(err, "%s/%s is missing", store->location, key);
	if (err == -EFBIG || (!err && len != object->bytes))
		return kb_store_fail(-EBADMSG, "%s/%s is damaged: its size has changed",
				     store->location, key);
	if (err)
		return err;
	if (len > strlen(KB_ENCRYPTED_MAGIC) &&
	    !memcmp(buffer->data, KB_ENCRYPTED_MAGIC, strlen(KB_ENCRYPTED_MAGIC)))
		return kb_store_fail(-ENOKEY, "%s/%s is encrypted; name its key with --key-file",
				     store->location, key);
	checksum(store, buffer->data, len, digest);
	if (memcmp(digest, object->digest, sizeof(digest)))
		return kb_store_fail(-EBADMSG, "%s/%s is damaged: its checksum is wrong",
				     store->location, key);
	if (!has_batches(object, buffer->data))
		return kb_store_fail(-EBADMSG, "%s/%s does not have the batches that its name says",
				     store->location, key);
	return 0;
}

struct kb_tier_clip kb_tier_clip(const uint8_t *data, size_t len, int64_t first, int64_t end)
{
	struct kb_tier_clip clip = { .end = first };
	struct kbr_batch batch;
	size_t at;

	for (at = 0; at < len && decode(&batch, data, at, len); at += batch.size) {
		int64_t last = kbr_batch_last_offset(&batch);

		if (last >= end)
			break;
		if (last < first) {
			clip.at += batch.size;
			continue;
		}
		clip.len += batch.size;
		clip.end = last + 1;
	}
	return clip;
}

void kb_tier_filler(uint8_t batch[KB_TIER_FILLER_LEN], int64_t first, int64_t end)
{
	int32_t count = end - first < INT32_MAX ? (int32_t)(end - first) : INT32_MAX;

	kb_batch_make_empty(batch, end - count, count);
}

void kb_tier_fingerprint(const struct kb_store *store, const uint8_t *header,
			 uint8_t fingerprint[KB_TIER_FINGERPRINT_LEN])
{
	uint8_t digest[KB_DIGEST_LEN];

	checksum(store, header, KBR_BATCH_HEADER_LEN, digest);
	memcpy(fingerprint, digest, KB_TIER_FINGERPRINT_LEN);
}

int kb_tier_object_describe(const struct kb_store *store, uint8_t *data,
			    struct kb_tier_object *object)
{
	int64_t next = object->first;
	const uint8_t *last = NULL;
	struct kbr_batch batch;
	size_t at;

	object->newest_ms = 0;
	object->last_batch = object->end;
	for (at = 0; at < object->bytes; at += batch.size) {
		if (!decode(&batch, data, at, object->bytes) || batch.base_offset < next ||
		    kbr_batch_last_offset(&batch) >= object->end ||
		    kbr_batch_check_crc(data + at, batch.size))
			return kb_store_fail(-EBADMSG, "the log is damaged at offset %" PRId64
					     "; see 'kbroker log check'", next);
		if (batch.max_timestamp > object->newest_ms)
			object->newest_ms = batch.max_timestamp;
		object->last_batch = batch.base_offset;
		next = kbr_batch_last_offset(&batch) + 1;
		last = data + at;
	}
	memset(object->fingerprint, 0, sizeof(object->fingerprint));
	if (last)
		kb_tier_fingerprint(store, last, object->fingerprint);
	if (next < object->end) {
		kb_tier_filler(data + object->bytes, next, object->end);
		object->bytes += KB_TIER_FILLER_LEN;
	}
	checksum(store, data, object->bytes, object->digest);
	return 0;
}

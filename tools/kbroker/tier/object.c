// SPDX-License-Identifier: GPL-2.0-or-later
/* The batches in an object of a tier; see index.h. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "codec/crc32c.h"
#include "kbroker.h"
#include "tier/table.h"
#include "transfer/mirror_batch.h"

#define MAGIC_LEN	(sizeof(KB_ENCRYPTED_MAGIC) - 1)
#define WRONG_CHECKSUM	"is corrupt: its checksum is wrong"
#define WRONG_BATCHES	"has batches that do not match its name"

_Static_assert(KB_TIER_FILLER_LEN == KBR_BATCH_HEADER_LEN, "a filler is only a header");

static bool decode(struct kbr_batch *batch, const uint8_t *data, size_t at, size_t len)
{
	return !kbr_batch_decode(batch, data + at, len - at) && batch->size <= len - at;
}

/* A checksum proves only that the key names these bytes. */
static bool has_batches(const uint8_t *data, size_t len, int64_t next, int64_t end)
{
	struct kbr_batch batch;
	size_t at;

	for (at = 0; at < len; at += batch.size) {
		if (!decode(&batch, data, at, len) || batch.base_offset < next ||
		    kbr_batch_last_offset(&batch) >= end)
			return false;
		next = kbr_batch_last_offset(&batch) + 1;
	}
	return next == end;
}

static void checksum(const struct kb_store *store, const uint8_t *data, size_t len,
		     uint8_t digest[KB_DIGEST_LEN])
{
	kb_digest(data, len, digest);
	kb_store_blind(store, digest);
}

static bool has_digest(const struct kb_store *store, const struct kb_tier_object *object,
		       const uint8_t *data, size_t len)
{
	uint8_t digest[KB_DIGEST_LEN];

	checksum(store, data, len, digest);
	return !memcmp(digest, object->digest, sizeof(digest));
}

static int fail(const struct kb_tier_folder *folder, const struct kb_tier_object *object, int err,
		const char *what)
{
	char key[KB_TIER_KEY_SIZE];

	return kb_store_fail(err, "%s/%s %s", folder->store->location,
			     kb_tier_object_key(folder, object, key), what);
}

static int check_size(const struct kb_tier_folder *folder, const struct kb_tier_object *object)
{
	if (object->bytes > KB_OBJECT_BYTES + KBR_BATCH_BYTES_MAX)
		return fail(folder, object, -EBADMSG, "is corrupt: it is too large");
	return 0;
}

/* Reads @len bytes from position @at, without verifying them. */
static int download(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
		    size_t at, size_t len, uint8_t *data)
{
	struct kb_store *store = folder->store;
	uint64_t size = object->bytes;
	char key[KB_TIER_KEY_SIZE];
	int err;

	kb_tier_object_key(folder, object, key);
	if (len < object->bytes) {
		err = store->ops->get_range(store, key, at, len, data, &size);
	} else {
		err = store->ops->get(store, key, data, len, &len);
		size = len;
	}
	if (err == -ENOENT)
		return fail(folder, object, err, "is missing");
	if (err == -EFBIG || err == -ERANGE || (!err && size != object->bytes))
		return fail(folder, object, -EBADMSG, "is corrupt: its size has changed");
	if (!err && !at && len >= MAGIC_LEN && !memcmp(data, KB_ENCRYPTED_MAGIC, MAGIC_LEN))
		return fail(folder, object, -ENOKEY, "is encrypted; pass its key with --key-file");
	return err;
}

static int verify_table(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			const uint8_t *data, struct kb_tier_table *table)
{
	if (!has_digest(folder->store, object, data, object->bytes - kb_tier_batch_bytes(object)))
		return fail(folder, object, -EBADMSG, WRONG_CHECKSUM);
	if (!kb_tier_table_decode(table, object, data))
		return fail(folder, object, -EBADMSG, WRONG_BATCHES);
	return 0;
}

static int verify_span(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
		       const struct kb_tier_table *table, struct kb_tier_span span,
		       const uint8_t *data)
{
	for (size_t i = span.from; i < span.to; i++) {
		const struct kb_tier_block *block = &table->blocks[i];
		size_t len = block->stop - kb_tier_block_at(table, i);

		if (kbr_crc32c(0, data, len) != block->crc)
			return fail(folder, object, -EBADMSG, WRONG_CHECKSUM);
		if (!has_batches(data, len, i ? block[-1].end : object->first, block->end))
			return fail(folder, object, -EBADMSG, WRONG_BATCHES);
		data += len;
	}
	return 0;
}

int kb_tier_object_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			struct kb_buffer *buffer)
{
	size_t len = kb_tier_batch_bytes(object);
	int err = check_size(folder, object);
	struct kb_tier_table table;

	if (err)
		return err;
	kb_buffer_reserve(buffer, object->bytes ?: 1);
	err = download(folder, object, 0, object->bytes, buffer->data);
	if (err)
		return err;
	if (object->branch.id)
		return verify_table(folder, object, buffer->data + len, &table) ?:
		       verify_span(folder, object, &table, (struct kb_tier_span) { 0, table.count },
				   buffer->data);
	if (!has_digest(folder->store, object, buffer->data, len))
		return fail(folder, object, -EBADMSG, WRONG_CHECKSUM);
	if (!has_batches(buffer->data, len, object->first, object->end))
		return fail(folder, object, -EBADMSG, WRONG_BATCHES);
	return 0;
}

int kb_tier_table_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
		       struct kb_tier_table *table)
{
	size_t at = kb_tier_batch_bytes(object);
	uint8_t data[KB_TIER_TABLE_MAX];
	int err = check_size(folder, object) ?:
		  download(folder, object, at, object->bytes - at, data);

	if (err || !verify_table(folder, object, data, table))
		return err;
	/* Only its beginning tells an encrypted object from a damaged one. */
	return download(folder, object, 0, MIN(object->bytes, MAGIC_LEN), data) ?: -EBADMSG;
}

int kb_tier_span_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
		      const struct kb_tier_table *table, struct kb_tier_span span,
		      struct kb_buffer *buffer)
{
	size_t at = kb_tier_block_at(table, span.from), len = kb_tier_block_at(table, span.to) - at;

	kb_buffer_reserve(buffer, len);
	return download(folder, object, at, len, buffer->data) ?:
	       verify_span(folder, object, table, span, buffer->data);
}

int kb_tier_object_write(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			 struct kb_buffer *buffer)
{
	struct kb_store *store = folder->store;
	uint8_t *copy = buffer->data + object->bytes;
	char key[KB_TIER_KEY_SIZE];
	int err = kb_store_put_checked(store, kb_tier_object_key(folder, object, key), buffer->data,
				       object->bytes);

	if (err)
		return err;
	/* A large batch is not held twice. */
	if (object->bytes > buffer->room / 2)
		return kb_tier_object_read(folder, object, buffer);
	err = download(folder, object, 0, object->bytes, copy);
	if (!err && memcmp(copy, buffer->data, object->bytes))
		return fail(folder, object, -EBADMSG, WRONG_CHECKSUM);
	return err;
}

struct kb_tier_clip kb_tier_clip(const uint8_t *data, size_t len, int64_t first, int64_t end)
{
	struct kb_tier_clip clip = { .end = first, .cut = end };
	struct kbr_batch batch;
	size_t at;

	for (at = 0; at < len && decode(&batch, data, at, len); at += batch.size) {
		int64_t last = kbr_batch_last_offset(&batch);

		if (last >= end) {
			if (batch.records_count && batch.base_offset < end)
				clip.cut = MAX(batch.base_offset, first);
			break;
		}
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
	struct kb_tier_table table = { 0 };
	const uint8_t *last = NULL;
	struct kbr_batch batch;
	size_t at;

	object->newest_ms = 0;
	object->last_batch = object->end;
	for (at = 0; at < object->bytes; at += batch.size) {
		if (!decode(&batch, data, at, object->bytes) || batch.base_offset < next ||
		    kbr_batch_last_offset(&batch) >= object->end ||
		    kbr_batch_check_crc(data + at, batch.size))
			return kb_store_fail(-EBADMSG,
					     "the log is corrupt at offset %" PRId64
					     "; see 'kbroker log check'", next);
		if (batch.max_timestamp > object->newest_ms)
			object->newest_ms = batch.max_timestamp;
		object->last_batch = batch.base_offset;
		next = kbr_batch_last_offset(&batch) + 1;
		last = data + at;
		kb_tier_table_add(&table, &batch, last);
	}
	memset(object->fingerprint, 0, sizeof(object->fingerprint));
	if (last)
		kb_tier_fingerprint(store, last, object->fingerprint);
	if (next < object->end) {
		kb_tier_filler(data + object->bytes, next, object->end);
		object->bytes += KB_TIER_FILLER_LEN;
		if (decode(&batch, data, at, object->bytes))
			kb_tier_table_add(&table, &batch, data + at);
	}
	at = object->bytes;
	object->bytes += kb_tier_table_encode(&table, data + at);
	checksum(store, data + at, object->bytes - at, object->digest);
	return 0;
}

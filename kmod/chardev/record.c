// SPDX-License-Identifier: GPL-2.0-only
/*
 * The format "record": one struct kbroker_record, key, value and headers in a call.
 *
 * Kafka encodes headers with variable-length numbers, the device with fixed-size ones: this file converts between them.
 */
#include <linux/string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "chardev/open.h"
#include "chardev/reader.h"
#include "chardev/record.h"
#include "codec/murmur2.h"
#include "codec/varint.h"

/** kbr_record_user_size() - compute the sizes of @rec and its headers in the record format; 0 or -EBADMSG */
int kbr_record_user_size(const struct kbr_record *rec, size_t *size, u32 *headers_len)
{
	const u8 *end = rec->headers + rec->headers_len;
	const u8 *pos = rec->headers;
	struct kbr_header header;
	size_t len = 0;
	u32 i;

	for (i = 0; i < rec->headers_count; i++) {
		if (kbr_header_next(&pos, end, &header) != 1)
			return -EBADMSG;
		len += sizeof(struct kbroker_header) + header.key_len + header.value_len;
	}
	*size = sizeof(struct kbroker_record) + rec->key_len + rec->value_len + len;
	if (*size > U32_MAX)
		return -EBADMSG;
	*headers_len = len;
	return 0;
}

static bool kbr_record_put(const void *bytes, size_t len, struct iov_iter *to)
{
	return copy_to_iter(bytes, len, to) == len;
}

static bool kbr_record_put_headers(const struct kbr_record *rec, struct iov_iter *to)
{
	const u8 *end = rec->headers + rec->headers_len;
	const u8 *pos = rec->headers;
	struct kbr_header header;
	u32 i;

	for (i = 0; i < rec->headers_count; i++) {
		struct kbroker_header user;

		if (kbr_header_next(&pos, end, &header) != 1)
			return false;
		user.key_len = header.key_len;
		user.value_len = header.value ? (s32)header.value_len : -1;
		if (!kbr_record_put(&user, sizeof(user), to) ||
		    !kbr_record_put(header.key, header.key_len, to) ||
		    !kbr_record_put(header.value, header.value_len, to))
			return false;
	}
	return true;
}

/* Copy @rec to the user, with additional @flags. Returns its size, -EMSGSIZE, -EFAULT or -EBADMSG. */
ssize_t kbr_record_copy(const struct kbr_record *rec, s32 partition, s32 leader_epoch, u32 flags, struct iov_iter *to)
{
	struct kbroker_record user;
	u32 headers_len;
	size_t size;
	int ret;

	ret = kbr_record_user_size(rec, &size, &headers_len);
	if (ret)
		return ret;
	if (size > iov_iter_count(to))
		return -EMSGSIZE;
	user = (struct kbroker_record) {
		.size = size,
		.flags = flags | (rec->key ? 0 : KBROKER_RECORD_NULL_KEY) |
			 (rec->value ? 0 : KBROKER_RECORD_NULL_VALUE),
		.partition = partition,
		.headers_count = rec->headers_count,
		.offset = rec->offset,
		.timestamp = rec->timestamp,
		.key_len = rec->key_len,
		.value_len = rec->value_len,
		.headers_len = headers_len,
		.leader_epoch = leader_epoch,
	};
	if (!kbr_record_put(&user, sizeof(user), to) ||
	    !kbr_record_put(rec->key, rec->key_len, to) ||
	    !kbr_record_put(rec->value, rec->value_len, to) ||
	    !kbr_record_put_headers(rec, to))
		return -EFAULT;
	return size;
}

/*
 * Read the next record.
 *
 * Context: reader lock held. Return: its size; 0 nothing to read now; -EMSGSIZE it does not fit; -EFAULT;
 * kbr_reader_next()'s errors. After an error it is still the next record.
 */
ssize_t kbr_record_read(struct kbr_open *open, struct iov_iter *to)
{
	struct kbr_reader *reader = &open->reader;
	ssize_t ret;

	ret = kbr_reader_next(open);
	if (ret <= 0)
		return ret;
	ret = kbr_record_copy(&reader->rec, reader->part->index, reader->it.batch.leader_epoch, 0, to);
	if (ret > 0)
		kbr_reader_consume(open);
	return ret;
}

/* Check R1 to R3 of the ABI, as far as they concern only the struct. */
static int kbr_record_check(const struct kbroker_record *user, size_t count)
{
	u64 sum = (u64)sizeof(*user) + user->key_len + user->value_len + user->headers_len;

	if (user->size != count || sum != count)
		return -EINVAL;
	if (user->flags & ~KBROKER_RECORD_FLAGS)
		return -EINVAL;
	if ((user->flags & KBROKER_RECORD_NULL_KEY) && user->key_len)
		return -EINVAL;
	if ((user->flags & KBROKER_RECORD_NULL_VALUE) && user->value_len)
		return -EINVAL;
	if (user->headers_count > KBR_RECORD_HEADERS_MAX)
		return -EINVAL;
	if (user->partition < -1 || user->offset || user->leader_epoch || user->timestamp < -1)
		return -EINVAL;
	return 0;
}

/* Re-encode the headers for Kafka in place, as no varint here exceeds 4 bytes. Returns the new size or -EINVAL. */
static ssize_t kbr_record_pack_headers(u8 *buf, size_t len, u32 count)
{
	const u8 *from = buf, *end = buf + len;
	struct kbroker_header user;
	u8 *to = buf;
	u32 i, value_len;

	BUILD_BUG_ON(KBR_BATCH_BYTES_MAX >= 1u << 27);
	for (i = 0; i < count; i++) {
		if (end - from < (ptrdiff_t)sizeof(user))
			return -EINVAL;
		memcpy(&user, from, sizeof(user));
		from += sizeof(user);
		if (user.value_len < -1)
			return -EINVAL;
		value_len = user.value_len < 0 ? 0 : user.value_len;
		if ((u64)user.key_len + value_len > (u64)(end - from))
			return -EINVAL;
		to = kbr_varint_encode(to, user.key_len);
		memmove(to, from, user.key_len);
		to += user.key_len;
		from += user.key_len;
		to = kbr_varint_encode(to, user.value_len);
		memmove(to, from, value_len);
		to += value_len;
		from += value_len;
	}
	return from == end ? to - buf : -EINVAL;
}

/* R2, R2a: the partition that a record asks for, or NULL. Its key is in the writer's stage. */
static struct kbr_partition *kbr_record_pick(struct kbr_open *open, const struct kbroker_record *user)
{
	s32 partition = user->partition;

	if (user->flags & KBROKER_RECORD_BY_KEY) {
		if (open->part || partition >= 0)
			return NULL;
		if (!(user->flags & KBROKER_RECORD_NULL_KEY))
			partition = (kbr_murmur2(open->writer.stage, user->key_len) & S32_MAX) %
				    kbr_topic_partitions(kbr_open_topic(open));
	}
	if (partition < 0)
		return kbr_writer_pick(open);
	if (open->part)
		return (u32)partition == open->part->index ? open->part : NULL;
	return kbr_topic_partition(kbr_open_topic(open), partition);
}

/**
 * kbr_record_write() - append one record
 * @open: the open
 * @from: the user's bytes
 * @write: the write's options; receives where the record went
 *
 * Context: writer lock held. Return: its size; -EINVAL, -EMSGSIZE, -ETIME as
 * the ABI says; -EFAULT; -ENOMEM; kbr_writer_append()'s errors.
 */
ssize_t kbr_record_write(struct kbr_open *open, struct iov_iter *from, struct kbr_write *write)
{
	size_t batch_max = kbr_writer_batch_max(open);
	struct kbr_writer *writer = &open->writer;
	size_t count = iov_iter_count(from);
	struct kbr_produce produce = { };
	struct kbr_batch_builder bld;
	struct kbr_partition *part;
	struct kbroker_record user;
	struct kbr_record rec;
	ssize_t headers_len;
	size_t size, rest;
	int err;

	if (count < sizeof(user))
		return -EINVAL;
	if (!copy_from_iter_full(&user, sizeof(user), from))
		return -EFAULT;
	err = kbr_record_check(&user, count);
	if (err)
		return err;
	/* Refuse an oversized record before copying it: encoding saves at most the headers' fixed length fields. */
	rest = count - sizeof(user);
	if (rest - min(rest, (size_t)user.headers_count * sizeof(struct kbroker_header)) >
	    batch_max)
		return -EMSGSIZE;
	/* Reserve at least one byte, so that an empty key gets a non-NULL pointer and differs from a null key. */
	err = kbr_writer_reserve_stage(writer, max_t(size_t, rest, 1), 0);
	if (err)
		return err;
	if (!copy_from_iter_full(writer->stage, rest, from))
		return -EFAULT;
	part = kbr_record_pick(open, &user);
	if (!part)
		return -EINVAL;

	rec = (struct kbr_record) {
		.timestamp = user.timestamp < 0 ? kbr_clock_now_ms() : user.timestamp,
		.key = user.flags & KBROKER_RECORD_NULL_KEY ? NULL : writer->stage,
		.value = user.flags & KBROKER_RECORD_NULL_VALUE ?
			 NULL : writer->stage + user.key_len,
		.headers = writer->stage + user.key_len + user.value_len,
		.key_len = user.key_len,
		.value_len = user.value_len,
		.headers_count = user.headers_count,
	};
	headers_len = kbr_record_pack_headers((u8 *)rec.headers, user.headers_len,
					      user.headers_count);
	if (headers_len < 0)
		return headers_len;
	rec.headers_len = headers_len;
	size = KBR_BATCH_HEADER_LEN + kbr_record_size(&rec, 0, 0);
	if (size > batch_max)
		return -EMSGSIZE;
	err = kbr_writer_reserve(writer, size, 0);
	if (err)
		return err;
	kbr_batch_builder_init(&bld, writer->buf, size);
	err = kbr_batch_builder_add(&bld, &rec);
	if (err)
		return err;
	/* The partition's validation enforces the topic's rules for keys and timestamps. */
	produce.buf = writer->buf;
	produce.len = kbr_batch_builder_finish(&bld);
	err = kbr_writer_append(open, part, &produce, write);
	return err ?: count;
}

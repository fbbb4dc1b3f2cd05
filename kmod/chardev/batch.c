// SPDX-License-Identifier: GPL-2.0-only
/*
 * The format "batch": record batches of Kafka's v2 format, one or many in a call. A read copies them from the page
 * cache straight to the user's memory. A write copies them once, and the partition validates them.
 */
#include <linux/mm.h>

#include "base/limits.h"
#include "chardev/batch.h"
#include "chardev/member.h"
#include "chardev/open.h"
#include "chardev/reader.h"
#include "devgroups/devgroup_progress.h"

/* The most bytes that one read loads from the log when aborted batches must be filtered out */
#define KBR_BATCH_KEPT_BYTES	(256u << 10)

/* Return 1 if partition @index has records at the position, 0 if not, or -EPIPE if retention overtook the reader. */
static int kbr_batch_look(struct kbr_open *open, unsigned int index)
{
	int err = kbr_reader_check_start(open, index);
	struct kbr_partition *part;

	if (err)
		return err;
	part = kbr_reader_partition(open, index);
	return kbr_cursor_pos(open, index)->offset < kbr_reader_end(open, part);
}

/**
 * struct kbr_batches - whole batches in memory
 * @data: the first batch
 * @len: total bytes
 * @end: offset after the last batch
 */
struct kbr_batches {
	const u8 *data;
	size_t len;
	s64 end;
};

/*
 * Copy as many whole batches as fit, from *@offset on. *@offset moves past them, or to the first batch if none fits.
 * Returns the bytes copied; 0 if there is no batch; -EMSGSIZE with the needed size in @room; -EBADMSG; -EFAULT.
 */
static ssize_t kbr_batch_copy(const struct kbr_batches *from, s64 *offset, struct iov_iter *to,
			      size_t *room)
{
	size_t at = 0, start = 0, fit = iov_iter_count(to);
	s64 next = *offset;
	struct kbr_batch batch;

	for (; at < from->len; at += batch.size) {
		if (next == *offset)
			start = at;
		if (kbr_batch_decode(&batch, from->data + at, from->len - at) ||
		    batch.size > from->len - at) {
			if (next == *offset)
				return -EBADMSG;
			break;
		}
		if (kbr_batch_last_offset(&batch) < *offset)
			continue;
		if (at + batch.size - start > fit) {
			if (next > *offset)
				break;
			*offset = max(next, batch.base_offset);
			*room = batch.size;
			return -EMSGSIZE;
		}
		next = kbr_batch_last_offset(&batch) + 1;
	}
	if (next == *offset) {
		*offset = from->end;
		return 0;
	}
	if (copy_to_iter(from->data + start, at - start, to) != at - start)
		return -EFAULT;
	*offset = at == from->len ? from->end : next;
	return at - start;
}

/* Record that the user has received the batches from the position up to @next. */
static void kbr_batch_given(struct kbr_open *open, unsigned int index, s64 next)
{
	struct kbr_open_group *group = kbr_open_group(open);

	if (group && group->progress)	/* G23 */
		kbr_devgroup_lend(&group->member, page_address(group->progress), kbr_cursor_share(open, index),
				  kbr_reader_position(open, index), next);
	kbr_reader_given(open, index, next);
}

/* Advance the position to @next after kbr_batch_copy(), which returned @ret. */
static void kbr_batch_copied(struct kbr_open *open, unsigned int index, ssize_t ret, s64 next)
{
	struct kbr_log_pos *pos = kbr_cursor_pos(open, index);

	if (ret > 0)
		kbr_batch_given(open, index, next);
	else if (next > kbr_reader_position(open, index))
		kbr_reader_skip(open, index, next);
	if (pos->offset != next)
		*pos = (struct kbr_log_pos) { .offset = next };
}

/* kbr_batch_read_from() for a partition that is read at its leader. */
static ssize_t kbr_batch_read_remote(struct kbr_open *open, unsigned int index,
				     struct iov_iter *to, size_t *room)
{
	struct kbr_log_pos *pos = kbr_cursor_pos(open, index);
	struct kbr_remote_chunk *chunk;
	struct kbr_batches batches;
	ssize_t ret;
	s64 next;

	do {
		ret = kbr_reader_look_remote(open, index, &chunk);
		if (ret <= 0)
			return ret;
		batches = (struct kbr_batches) { chunk->data, chunk->len, chunk->end };
		if (unlikely(chunk->aborted.count)) {
			ret = kbr_reader_keep_chunk(open, chunk);
			if (ret < 0) {
				kbr_remote_put_chunk(chunk);
				return ret;
			}
			batches.data = open->reader.buf;
			batches.len = ret;
		}
		next = pos->offset;
		ret = kbr_batch_copy(&batches, &next, to, room);
		kbr_batch_copied(open, index, ret, next);
		if (next == chunk->end)
			kbr_reader_took_remote(open, index, chunk);
		else
			kbr_remote_put_chunk(chunk);
	} while (!ret);
	if (ret > 0)
		open->handle.read_any = true;
	return ret;
}

/* kbr_batch_read_from() for a range with aborted batches, which are filtered out in the reader's buffer. */
static ssize_t kbr_batch_read_kept(struct kbr_open *open, unsigned int index,
				   struct iov_iter *to, size_t *room)
{
	size_t want = clamp_t(size_t, iov_iter_count(to), PAGE_SIZE, KBR_BATCH_KEPT_BYTES);
	struct kbr_batches batches;
	ssize_t ret;
	s64 next;

	ret = kbr_reader_fetch(open, index, want);
	if (ret <= 0)
		return ret;
	batches = (struct kbr_batches) {
		open->reader.buf, ret, kbr_cursor_pos(open, index)->offset
	};
	next = kbr_reader_position(open, index);
	ret = kbr_batch_copy(&batches, &next, to, room);
	kbr_batch_copied(open, index, ret, next);
	return ret;
}

/* Copy batches of one partition to @to. Returns bytes, 0 if there are none, -EMSGSIZE with @room set, or -errno. */
static ssize_t kbr_batch_read_from(struct kbr_open *open, unsigned int index,
				   struct iov_iter *to, size_t *room)
{
	struct kbr_partition *part = kbr_reader_partition(open, index);
	struct kbr_log_committed committed = { .direct = true };
	struct kbr_log_pos *pos = kbr_cursor_pos(open, index);
	ssize_t ret;

	if (unlikely(kbr_reader_is_remote(part, pos->offset)))
		return kbr_batch_read_remote(open, index, to, room);
	for (;;) {
		ret = kbr_batch_look(open, index);
		if (ret <= 0)
			return ret;
		ret = kbr_reader_read(open, part, pos, to, room,
				      unlikely(open->handle.uncommitted) ? NULL : &committed);
		if (ret != -ERANGE)
			break;
		if (pos->offset >= kbr_log_start(&part->log)) {
			/* The log was truncated below the position. */
			kbr_reader_seek(open, index, kbr_partition_hw(part));
			ret = 0;
			break;
		}
	}
	if (unlikely(ret == -EUCLEAN))
		ret = kbr_batch_read_kept(open, index, to, room);
	else if (ret > 0)
		kbr_batch_given(open, index, pos->offset);
	if (unlikely(committed.aborted.txn))
		kvfree(committed.aborted.txn);
	if (ret > 0)
		open->handle.read_any = true;
	/* Without records the position can still move: backwards, if a failed sync truncated the log. */
	if (!ret)
		WRITE_ONCE(*kbr_cursor_position(open, index), pos->offset);
	/* The replica has just left this broker; the next read asks the leader. */
	return ret == -EREMOTE ? 0 : ret;
}

/* Try the partitions round-robin, until one returns batches or an error. */
static ssize_t kbr_batch_serve(struct kbr_open *open, struct iov_iter *to, size_t *room,
			       unsigned int *index)
{
	struct kbr_reader *reader = &open->reader;
	unsigned int tried, count;
	ssize_t ret;

	reader->urged = false;
	ret = kbr_reader_grow(open);
	if (ret)
		return ret;
	count = kbr_reader_cursors(open)->count;
	for (tried = 0; tried < count; tried++) {
		*index = reader->turn < count ? reader->turn : 0;
		ret = kbr_batch_read_from(open, *index, to, room);
		/* If the buffer is too small, keep the turn, so that a retry gets the same batch. */
		if (ret == -EMSGSIZE)
			return ret;
		reader->turn = *index + 1;
		if (ret)
			return ret;
	}
	return 0;
}

/*
 * Read whole batches from the position on, as many as fit.
 *
 * Context: reader lock held. Return: bytes; 0 nothing to read now; -EMSGSIZE
 * the next batch does not fit; -EPIPE overtaken; else kbr_partition_read()'s.
 */
ssize_t kbr_batch_read(struct kbr_open *open, struct iov_iter *to)
{
	unsigned int index;
	size_t room;

	return kbr_batch_serve(open, to, &room, &index);
}

/**
 * kbr_batch_next() - describe the batch that the next read would return, for KBROKER_IOC_NEXT
 * @open: the open
 * @next: out: the answer
 *
 * Context: reader lock held. Return: 0 with @next (partition -1: nothing); -errno as kbr_batch_read().
 */
int kbr_batch_next(struct kbr_open *open, struct kbroker_next *next)
{
	struct iov_iter none;
	unsigned int index;
	size_t room = 0;
	ssize_t ret;

	iov_iter_kvec(&none, ITER_DEST, NULL, 0, 0);
	ret = kbr_batch_serve(open, &none, &room, &index);
	if (ret != -EMSGSIZE)
		return ret;
	next->partition = kbr_reader_partition(open, index)->index;
	next->offset = kbr_reader_position(open, index);
	next->size = room;
	return 0;
}

/*
 * Return the size of the leading whole batches in @buf, or of the first batch if that exceeds @len; 0 if the first
 * header is invalid. @most is set if the count has reached KBR_WRITE_BATCHES_MAX.
 */
static size_t kbr_batch_whole(const u8 *buf, size_t len, bool *most)
{
	unsigned int count = 0;
	struct kbr_batch batch;
	size_t pos = 0;

	while (count < KBR_WRITE_BATCHES_MAX && !kbr_batch_decode(&batch, buf + pos, len - pos)) {
		if (batch.size > len - pos)
			return pos ?: batch.size;
		pos += batch.size;
		count++;
	}
	*most = count == KBR_WRITE_BATCHES_MAX;
	return pos;
}

/**
 * kbr_batch_write() - append whole batches
 * @open: the open
 * @part: the partition, or NULL for the open's next one
 * @from: the user's bytes
 * @write: the write's options; receives where the records went
 *
 * Context: writer lock held. Return: bytes taken (whole batches); -EBADMSG one fails validation; -EMSGSIZE one is over
 * max.message.bytes; -ETIME; -EFAULT; -ENOMEM; kbr_writer_append()'s errors.
 */
ssize_t kbr_batch_write(struct kbr_open *open, struct kbr_partition *part, struct iov_iter *from,
			struct kbr_write *write)
{
	struct kbr_writer *writer = &open->writer;
	size_t count = iov_iter_count(from);
	size_t len = min_t(size_t, count, write->step ?: KBR_WRITE_BYTES_MAX);
	struct kbr_produce produce = { .mirror = writer->mirror, .defer_sync = write->defer_sync };
	bool most = false;
	size_t whole = 0;
	int err;

	err = kbr_writer_reserve(writer, len, 0);
	if (err)
		return err;
	if (!copy_from_iter_full(writer->buf, len, from))
		return -EFAULT;
	/* A large write may be accepted only in part; the caller must write the remaining batches again. */
	if (len < count || len > KBR_WRITE_BATCHES_MAX * KBR_BATCH_HEADER_LEN)
		whole = kbr_batch_whole(writer->buf, len, &most);
	if (len < count && !whole)
		return -EBADMSG;
	if (len < count && whole > len) {
		/* A single batch exceeds that limit, so copy the rest of it. */
		if (!writer->mirror && whole > kbr_writer_batch_max(open))
			return -EMSGSIZE;
		if (whole > count)
			return -EBADMSG;
		err = kbr_writer_reserve(writer, whole, len);
		if (err)
			return err;
		if (!copy_from_iter_full(writer->buf + len, whole - len, from))
			return -EFAULT;
		len = whole;
	} else if (len < count || most) {
		iov_iter_revert(from, len - whole);
		len = whole;
	}
	part = part ?: kbr_writer_pick(open);
	if (!part)
		return -ENODEV;
	produce.buf = writer->buf;
	produce.len = len;
	err = kbr_writer_append(open, part, &produce, write);
	/* B2: every malformed batch fails with EBADMSG. EMSGSIZE, ETIME and ENOKEY report the topic's own limits. */
	if (err == -EINVAL || err == -EFBIG || err == -EOPNOTSUPP)
		err = -EBADMSG;
	return err ?: len;
}

// SPDX-License-Identifier: LGPL-2.1-or-later
/* Reading the record format of the devices; see records.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib.h"
#include "records.h"

int kbl_buffer_reserve(struct kbl_buffer *buf, size_t size)
{
	u8 *fresh;

	if (buf->size >= size)
		return 0;
	fresh = malloc(size);
	if (!fresh)
		return -ENOMEM;
	free(buf->bytes);
	buf->bytes = fresh;
	buf->size = size;
	return 0;
}

int kbl_buffer_fit_next(struct kbl_buffer *buf, int fd)
{
	struct kbroker_next next;

	if (ioctl(fd, KBROKER_IOC_NEXT, &next))
		return -errno;
	/* it may have gone to another member meanwhile */
	if (next.partition < 0)
		return 0;
	return kbl_buffer_reserve(buf, next.size);
}

/* The device's headers at @at as messages have them: shorter, since lengths are packed */
static int kbl_record_headers(struct kbl_buffer *headers, const struct kbroker_record *rec, const u8 *at,
			      struct kbroker_message *message)
{
	const u8 *end = at + rec->headers_len;
	struct kbroker_message_header header;
	struct kbroker_header user;
	size_t len = 0;
	ssize_t ret;
	u32 i;

	ret = kbl_buffer_reserve(headers, (size_t)rec->headers_len + 1);
	if (ret)
		return ret;
	for (i = 0; i < rec->headers_count; i++) {
		if (end - at < (ptrdiff_t)sizeof(user))
			return -EIO;
		memcpy(&user, at, sizeof(user));
		at += sizeof(user);
		header.key = (const char *)at;
		header.key_len = user.key_len;
		header.value = user.value_len < 0 ? NULL : at + user.key_len;
		header.value_len = user.value_len < 0 ? 0 : user.value_len;
		if (header.key_len + header.value_len > (size_t)(end - at))
			return -EIO;
		at += header.key_len + header.value_len;
		ret = kbroker_header_encode(headers->bytes + len, headers->size - len, &header);
		if (ret < 0)
			return ret;
		len += ret;
	}
	message->headers = headers->bytes;
	message->headers_len = len;
	message->headers_count = rec->headers_count;
	return 0;
}

int kbl_record_decode(const u8 *bytes, size_t len, struct kbl_buffer *headers, struct kbroker_message *message)
{
	struct kbroker_record rec;
	const u8 *at = bytes + sizeof(rec);

	if (len < sizeof(rec))
		return -EIO;
	memcpy(&rec, bytes, sizeof(rec));
	if (rec.size != len ||
	    sizeof(rec) + (u64)rec.key_len + rec.value_len + rec.headers_len != len)
		return -EIO;
	*message = (struct kbroker_message) {
		.key = rec.flags & KBROKER_RECORD_NULL_KEY ? NULL : at,
		.key_len = rec.key_len,
		.value = rec.flags & KBROKER_RECORD_NULL_VALUE ? NULL : at + rec.key_len,
		.value_len = rec.value_len,
		.partition = rec.partition,
		.offset = rec.offset,
		.timestamp = rec.timestamp,
		.leader_epoch = rec.leader_epoch,
	};
	return kbl_record_headers(headers, &rec, at + rec.key_len + rec.value_len, message);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reading the record format of the devices, for consumer group members and share group workers. */
#ifndef _KB_LIB_RECORDS_H
#define _KB_LIB_RECORDS_H

#include <kbroker/message.h>

/**
 * struct kbl_buffer - memory that grows; all zeros is empty
 * @bytes: the memory, which its owner frees
 * @size: its size
 */
struct kbl_buffer {
	uint8_t *bytes;
	size_t size;
};

/** kbl_buffer_reserve() - make room for @size bytes, which loses the contents; 0 or -ENOMEM */
int kbl_buffer_reserve(struct kbl_buffer *buf, size_t size);
/** kbl_buffer_fit_next() - make room for the next read of @fd, after EMSGSIZE; 0 or a negative errno */
int kbl_buffer_fit_next(struct kbl_buffer *buf, int fd);

/**
 * kbl_record_decode() - turn a struct kbroker_record and its payload into a message
 * @bytes: the record
 * @len: its size
 * @headers: memory for the headers of the message
 * @message: result, pointing into @bytes and @headers
 *
 * Return: 0; -ENOMEM; -EIO if the record is malformed.
 */
int kbl_record_decode(const uint8_t *bytes, size_t len, struct kbl_buffer *headers, struct kbroker_message *message);

#endif /* _KB_LIB_RECORDS_H */

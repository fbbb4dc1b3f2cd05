/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Declarations that the files of libkbroker share. */
#ifndef _KB_LIB_LIB_H
#define _KB_LIB_LIB_H

#include <string.h>
#include <time.h>
#include <linux/kbroker.h>
#include <linux/kbroker_netlink.h>
#include <linux/limits.h>
#include <linux/types.h>

#include <kbroker/batch.h>

#include "codec/record.h"

static inline s64 kbl_time_ms(const struct timespec *time)
{
	/* An unsigned 32-bit division compiles to one multiplication. */
	return (s64)time->tv_sec * 1000 + (u32)time->tv_nsec / 1000000;
}

/* the wall clock, ms since the epoch */
static inline s64 kbl_now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return kbl_time_ms(&now);
}

/* the monotonic clock, in ms */
static inline s64 kbl_monotonic_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return kbl_time_ms(&now);
}

/* The wall clock in ms as of the last timer tick, which is cheap to read but a few ms behind */
static inline s64 kbl_tick_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME_COARSE, &now);
	return kbl_time_ms(&now);
}

/**
 * struct kbroker_batch - a batch being built
 * @builder: the uncompressed batch
 * @buf: its memory
 * @size: bytes of @buf
 * @codec: enum kbroker_codec
 * @packer: compression; NULL for none
 * @packed: memory of the compressed batch, allocated when it is first needed
 */
struct kbroker_batch {
	struct kbr_batch_builder builder;
	u8 *buf;
	size_t size;
	int codec;
	struct kbl_packer *packer;
	u8 *packed;
};

/** kbl_batch_grow() - enlarge a batch without a codec to @size bytes; 0 or -ENOMEM */
int kbl_batch_grow(struct kbroker_batch *batch, size_t size);

/**
 * kbl_batch_pack() - make a compressed copy of a batch
 * @batch: the batch
 * @packer: a compressor
 * @codec: its codec
 * @to: has room for a header and kbl_pack_bound() bytes
 *
 * Return: the size of the copy; 0 if it would not be smaller; -ENOMEM.
 */
ssize_t kbl_batch_pack(const struct kbroker_batch *batch, struct kbl_packer *packer, int codec,
		       u8 *to);

/* Converts @message to the codec's record, except for the timestamp. Returns false if a length is too large. */
static inline bool kbl_message_to_record(const struct kbroker_message *message,
					 struct kbr_record *rec)
{
	/* The record's length fields have 32 bits. The batch builder checks the other limits. */
	if (unlikely((message->key_len | message->value_len | message->headers_len) > S32_MAX))
		return false;
	rec->key = message->key;
	rec->value = message->value;
	rec->headers = message->headers;
	rec->key_len = (u32)message->key_len;
	rec->value_len = (u32)message->value_len;
	rec->headers_len = (u32)message->headers_len;
	rec->headers_count = message->headers_count;
	return true;
}

/**
 * kbl_config_copy() - take over the caller's settings, which lacked their flags before version 0.5
 * @to: the defaults, which are overwritten
 * @from: the settings, which begin with their size; may be NULL
 * @size: bytes of @to
 *
 * Return: false if the settings have neither of the two sizes.
 */
static inline bool kbl_config_copy(void *to, const void *from, size_t size)
{
	size_t has;

	if (!from)
		return true;
	has = *(const size_t *)from;
	/* Some 32-bit machines have padding before the flags. */
	if (has != size && has != size - sizeof(u64) &&
	    has != size - sizeof(u64) - (__alignof__(struct { u64 flags; }) - sizeof(size_t)))
		return false;
	memcpy(to, from, has);
	return true;
}

/** kbl_mount() - the directory of the devices: @mount, or the default if that is NULL */
const char *kbl_mount(const char *mount);

/**
 * kbl_device_open() - open a topic's device file in batch format, with O_NONBLOCK
 * @mount: where the devices are; NULL for the default
 * @topic: the topic
 * @partition: a partition, or -1 for "all"
 * @flags: O_RDONLY or O_WRONLY
 *
 * Return: a descriptor; -EINVAL for a name that can't be a topic's; -ENOPKG if the module is
 * older than 0.7.0; or an error of open(2) or the device.
 */
int kbl_device_open(const char *mount, const char *topic, int partition, int flags);

/**
 * kbl_node_open() - like kbl_device_open(), for the topic's device file @node and the KBROKER_FORMAT_* @format
 *
 * A signal makes it return -EINTR.
 */
int kbl_node_open(const char *mount, const char *topic, const char *node, int flags, __u32 format);

#define KBL_QUEUE_NODE_MAX	(KBROKER_GROUP_NAME_MAX + sizeof("+"))

/** kbl_queue_node() - write the name of @group's queue to @node; false if it can have none */
bool kbl_queue_node(char node[KBL_QUEUE_NODE_MAX], const char *group);

/** kbl_close() - close *@fd unless it is negative, and set it to -1 */
void kbl_close(int *fd);

/** kbl_device_info() - KBROKER_IOC_GET_INFO; 0 or a negative errno */
int kbl_device_info(int fd, struct kbroker_info *info);

/** kbl_device_position() - KBROKER_IOC_GET_POSITION; 0 or a negative errno */
int kbl_device_position(int fd, int partition, struct kbroker_position *position);

#endif /* _KB_LIB_LIB_H */

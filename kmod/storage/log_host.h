/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Under kbroker-serve, the host often has a segment in its own cache, and this kernel has not.
 * Its bytes then go from there to the client's socket, and never enter this kernel's cache.
 */
#ifndef _KBR_STORAGE_LOG_HOST_H
#define _KBR_STORAGE_LOG_HOST_H

#include <linux/types.h>

struct kbr_batch;
struct kbr_file;
struct kbr_log_slice;
struct sock;

/**
 * struct kbr_host_window - a piece of a segment that was read from the host for its batch headers
 * @buf: for kfree(); with NULL, the headers come from this kernel's cache
 * @pos: the position of the piece
 * @len: its length
 */
struct kbr_host_window {
	u8 *buf;
	u32 pos;
	u32 len;
};

/** kbr_host_has() - does the host seem to be the only one that has cached this range? */
bool kbr_host_has(struct kbr_file *file, loff_t pos, size_t len);
/** kbr_host_window_open() - give @window its buffer if only the host has @slice, and tell so */
bool kbr_host_window_open(struct kbr_host_window *window, const struct kbr_log_slice *slice);
/** kbr_host_next_header() - like kbr_segment_header(), for the batch that follows @batch */
int kbr_host_next_header(struct kbr_host_window *window, struct kbr_file *file, u32 pos, u32 end,
			 struct kbr_batch *batch);
/**
 * kbr_host_send() - have the host send a copy of some of the @len bytes of @slice at position @pos
 *
 * Return: their number; -EAGAIN if the socket is full; 0 if they must take the usual way.
 */
ssize_t kbr_host_send(const struct kbr_log_slice *slice, struct sock *sk, loff_t pos, size_t len);

#endif /* _KBR_STORAGE_LOG_HOST_H */

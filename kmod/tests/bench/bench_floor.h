/* SPDX-License-Identifier: GPL-2.0-only */
/* The protocol of the floor, a server that does only what any broker must do. Its client is in user space. */
#ifndef _KBR_TESTS_BENCH_FLOOR_H
#define _KBR_TESTS_BENCH_FLOOR_H

#include <linux/types.h>

#define KBR_FLOOR_PORT		7001
#define KBR_FLOOR_REQUEST_MAX	(128u << 10)
#define KBR_FLOOR_REPLY_MAX	(1u << 20)

/**
 * struct kbr_floor_request - the beginning of a request
 * @len: bytes of the whole request
 * @reply_len: bytes of its reply
 * @durable: before the reply, the request overwrites a part of a file, and that is synced
 */
struct kbr_floor_request {
	__u32 len;
	__u32 reply_len;
	__u32 durable;
};

#endif /* _KBR_TESTS_BENCH_FLOOR_H */

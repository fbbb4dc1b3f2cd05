/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The errnos that the module uses, and Kafka's error codes.
 *
 * An error of the table in error.c reaches the user of a device as its errno
 * and a Kafka client as its code. Functions may also return the errnos of
 * every system call, which have no code: ENOMEM, EINTR, EAGAIN, EFAULT, E2BIG
 * and the like.
 */
#ifndef _KBR_BASE_ERROR_H
#define _KBR_BASE_ERROR_H

#include <linux/types.h>

s16 kbr_error_to_kafka(int err);
int kbr_error_from_kafka(s16 code);
const char *kbr_error_name(int err);

#endif /* _KBR_BASE_ERROR_H */

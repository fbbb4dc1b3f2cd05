/* SPDX-License-Identifier: GPL-2.0-only */
/* The words in which a worker answers a job; see words.c. */
#ifndef _KBR_CHARDEV_WORDS_H
#define _KBR_CHARDEV_WORDS_H

#include "codec/share_ack.h"

/**
 * kbr_words_parse() - parse an answer of @len bytes, which a NUL follows
 * @partition: out: the partition of the job that the answer names, or -1
 * @ack: out; its reason points into @text, and may exceed KBROKER_REASON_MAX
 *
 * Return: 0 or -EINVAL.
 */
int kbr_words_parse(const char *text, size_t len, s32 *partition, struct kbr_share_ack *ack);

#endif /* _KBR_CHARDEV_WORDS_H */

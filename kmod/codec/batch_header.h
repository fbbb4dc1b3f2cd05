/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Private to batch.c and validate.c: reads a header and reports which of its
 * fields is wrong.
 */
#ifndef _KBR_CODEC_BATCH_HEADER_H
#define _KBR_CODEC_BATCH_HEADER_H

#include "codec/batch.h"

/*
 * Decode the KBR_BATCH_HEADER_LEN bytes at @buf. Only headers that are invalid from any source, client or disk,
 * are refused; @batch is then undefined.
 */
enum kbr_batch_fault kbr_batch_read_header(struct kbr_batch *batch, const void *buf);

#endif /* _KBR_CODEC_BATCH_HEADER_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/* The scrub verifies the logs' checksums in the background; see scrub.c. */
#ifndef _KBR_OPS_SCRUB_H
#define _KBR_OPS_SCRUB_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_partition;

void kbr_scrub_run(struct kbr_broker *broker, s64 now_ms);
/** kbr_scrub_suspect() - look at the damage that a reader of @part has met; in an I/O section */
void kbr_scrub_suspect(struct kbr_partition *part);

#endif /* _KBR_OPS_SCRUB_H */

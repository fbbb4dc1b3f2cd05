/* SPDX-License-Identifier: GPL-2.0-only */
/* The scrub: checksums of the logs, a little at a time; see scrub.c. */
#ifndef _KBR_OPS_SCRUB_H
#define _KBR_OPS_SCRUB_H

#include <linux/types.h>

struct kbr_broker;

/** kbr_scrub_run() - check what is due now, for a while; upkeep */
void kbr_scrub_run(struct kbr_broker *broker, s64 now_ms);

#endif /* _KBR_OPS_SCRUB_H */

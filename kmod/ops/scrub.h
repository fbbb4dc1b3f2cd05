/* SPDX-License-Identifier: GPL-2.0-only */
/* The scrub verifies the logs' checksums in the background; see scrub.c. */
#ifndef _KBR_OPS_SCRUB_H
#define _KBR_OPS_SCRUB_H

#include <linux/types.h>

struct kbr_broker;

void kbr_scrub_run(struct kbr_broker *broker, s64 now_ms);

#endif /* _KBR_OPS_SCRUB_H */

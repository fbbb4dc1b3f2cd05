/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A naive model of codec/share_table.h, after J7 to J16 of the devices' ABI. It has a cell for every
 * offset of a short log, and each function looks at all of them.
 */
#ifndef _KBR_UNIT_SHARE_MODEL_H
#define _KBR_UNIT_SHARE_MODEL_H

#include "codec/share_table.h"

#define MODEL_OFFSETS	160

/* Offsets that were never delivered are KBR_JOB_FINISHED, too. */
struct model {
	struct kbr_share_job cell[MODEL_OFFSETS];
	s64 next;
	u32 limit;
	struct kbr_share_totals totals;
};

#define model_for_each(job, m) \
	for (struct kbr_share_job *(job) = (m)->cell; (job) < (m)->cell + MODEL_OFFSETS; (job)++)

/* The faults of a list of acknowledgements */
#define MODEL_MALFORMED	1
#define MODEL_NOT_HELD	2

void model_init(struct model *m, s64 start, u32 limit);
s64 model_peek(struct model *m, s64 from, u16 *deliveries);
void model_acquire(struct model *m, s64 offset, const struct kbr_share_actor *by);
void model_skip(struct model *m, s64 first, s64 end);
int model_ack(struct model *m, const struct kbr_share_ack *acks, u32 count, s64 from, const struct kbr_share_actor *by);
bool model_release(struct model *m, const struct kbr_share_actor *by);
bool model_expire(struct model *m, const struct kbr_share_actor *by);
void model_archive(struct model *m, s64 offset, bool written);
void model_retry(struct model *m, s64 offset, const struct kbr_share_actor *by);
int model_redrive(struct model *m, s64 offset);
u64 model_trim(struct model *m, s64 start);
void model_cut(struct model *m, s64 end);
/* Another leader takes over, whose clock is @shift ahead. */
void model_reload(struct model *m, s64 shift);

#endif /* _KBR_UNIT_SHARE_MODEL_H */

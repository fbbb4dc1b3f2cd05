/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A naive model of share/table.h, after the rules J of the devices' ABI. It has a cell for every
 * offset of a short log, and each function looks at all of them.
 */
#ifndef _KBR_UNIT_SHARE_MODEL_H
#define _KBR_UNIT_SHARE_MODEL_H

#include "share/table.h"

#define MODEL_OFFSETS	448
#define MODEL_KEYS	40

/* A change that no write has covered yet, and one that a write has covered */
#define MODEL_UNSENT	1
#define MODEL_SENT	2

/**
 * struct cell - an offset
 * @offset: the offset
 * @key: the key of its record, below MODEL_KEYS; 0 for none
 * @delay: the delay that its record asks for, or 0
 * @gone: the log has lost the record
 * @state: never KBR_JOB_BLOCKED; offsets from model.next on are KBR_JOB_FINISHED, too
 * @due: as in struct kbr_share_job
 * @holder: likewise
 * @deliveries: likewise
 * @unexamined: the record has to be read
 * @recheck: it has to be read again after the delay
 * @keyed: the job is known to be ordered by @key
 * @unstored: MODEL_UNSENT and MODEL_SENT, if a job that was ordered is finished and that is not stored
 */
struct cell {
	s64 offset;
	u8 key;
	u32 delay;
	bool gone;
	u8 state;
	s64 due;
	u32 holder;
	u16 deliveries;
	bool unexamined;
	bool recheck;
	bool keyed;
	u8 unstored;
};

/* @unstored is like that of a cell, for jobs whose keys are not known. The others are as in struct kbr_share_table. */
struct model {
	struct cell cell[MODEL_OFFSETS];
	s64 next;
	s64 plain;
	u32 limit;
	u32 waiting_max;
	bool ordered;
	s64 held_last;
	u8 unstored;
	struct kbr_share_totals totals;
};

#define model_for_each(job, m) \
	for (struct cell *(job) = (m)->cell; (job) < (m)->cell + MODEL_OFFSETS; (job)++)

/* The faults of a list of acknowledgements */
#define MODEL_MALFORMED	1
#define MODEL_NOT_HELD	2

static inline struct cell *model_cell(struct model *m, s64 offset)
{
	return &m->cell[offset - m->cell[0].offset];
}

void model_init(struct model *m, s64 start);
void model_order(struct model *m, bool ordered);
/* Set @blocked for each available job that waits for its key, and return their number. */
u32 model_blocked(struct model *m, bool blocked[MODEL_OFFSETS]);
s64 model_unexamined(struct model *m);
bool model_examine(struct model *m, s64 offset, s64 due);
s64 model_peek(struct model *m, s64 from, u16 *deliveries);
void model_acquire(struct model *m, s64 offset, const struct kbr_share_actor *by);
void model_skip(struct model *m, s64 first, s64 end);
int model_ack(struct model *m, const struct kbr_share_ack *acks, u32 count, s64 from, const struct kbr_share_actor *by);
bool model_release(struct model *m, const struct kbr_share_actor *by);
bool model_expire(struct model *m, const struct kbr_share_actor *by);
void model_archive(struct model *m, s64 offset, bool written);
void model_reject(struct model *m, s64 offset, const struct kbr_share_actor *by);
int model_redrive(struct model *m, s64 offset);
int model_cancel(struct model *m, s64 first, s64 end, bool counted);
int model_revoke(struct model *m, s64 first, s64 end);
u64 model_trim(struct model *m, s64 start);
void model_cut(struct model *m, s64 end);
/* A write is sent, or @confirmed. */
void model_write(struct model *m, bool confirmed);

#endif /* _KBR_UNIT_SHARE_MODEL_H */

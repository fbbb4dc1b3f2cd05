/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Writing the batches that are due; only the producer's thread uses this. */
#ifndef _KB_LIB_ROUND_H
#define _KB_LIB_ROUND_H

#include "producer.h"

/** kbl_round_new() - make the state that a producer keeps between rounds; 0, -EINVAL or -ENOMEM */
int kbl_round_new(struct kbroker_producer *p);
/** kbl_round_free() - free that state, which may be NULL */
void kbl_round_free(struct kbl_round *round);
/** kbl_round_write() - write @batches, which are of one era, and give each its final result */
void kbl_round_write(struct kbroker_producer *p, struct kbl_pbatch *batches);

#endif /* _KB_LIB_ROUND_H */

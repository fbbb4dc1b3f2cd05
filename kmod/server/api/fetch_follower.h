/* SPDX-License-Identifier: GPL-2.0-only */
/* The steps of a Fetch that only a follower needs. */
#ifndef _KBR_SERVER_API_FETCH_FOLLOWER_H
#define _KBR_SERVER_API_FETCH_FOLLOWER_H

#include "server/api/fetch_state.h"

/* Is @fp for a follower with an empty log, which has not got the producers before its start? */
static inline bool kbr_fetch_lacks_producers(const struct kbr_request *req,
					     const struct kbr_fetch_part *fp)
{
	return kbr_fetch_is_replica(req) && (fp->last_epoch < 0 || fp->empty) && fp->offset > 0 &&
	       !fp->diverges && !fp->throttled &&
	       (fp->producers_at != fp->offset || fp->told.hw < 0);
}

/*
 * Report a follower's progress on @fp to the replication code. This runs once per request for each
 * due partition; one that the request does not list keeps the offsets of the previous request.
 * @ret is the result of looking up the partition.
 */
void kbr_fetch_note(struct kbr_request *req, struct kbr_fetch_part *fp, int ret, s64 now_ms);
/* Check that the follower's log was compared, and that this broker still leads in its epoch. */
int kbr_fetch_check_replica(struct kbr_fetch_part *fp);
/* Like kbr_partition_map(), for a follower: map up to the log end. */
int kbr_fetch_map_replica(struct kbr_request *req, struct kbr_fetch_part *fp, size_t max,
			  struct kbr_log_slice *slice);
/* The value of KBR_TAG_FETCH_AGE for the committed records in @slice, or 0 if they need none. */
s64 kbr_fetch_age_ms(const struct kbr_fetch_part *fp, const struct kbr_log_slice *slice);
/* Write the tagged field with the tiers of @fp. A follower asks again for a history left out. */
void kbr_fetch_answer_tier(struct kbr_wire_writer *w, const struct kbr_fetch_part *fp);
/* Put the producers that @fp lacks into @answer. Return false if @fp must wait for the next. */
bool kbr_fetch_find_producers(struct kbr_fetch_answer *answer, struct kbr_fetch_part *fp);
/*
 * Can a follower's new high watermark wait for records? If so, limit that wait. The first one after
 * an error, a refresh or an election cannot, nor can those of a broker that is stopping.
 */
bool kbr_fetch_defer_hw(struct kbr_fetch_state *state, const struct kbr_fetch_part *fp);
/* Charge the records of a final response to the replication throttle, and note their departure. */
void kbr_fetch_charge(const struct kbr_request *req);

#endif /* _KBR_SERVER_API_FETCH_FOLLOWER_H */

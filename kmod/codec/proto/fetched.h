/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Reads the response to a Fetch request of version 12 for a follower.
 * kbr_fetched_open() checks the whole response against the schema, since it
 * comes from another machine. The parts are then read in order:
 *
 *	kbr_fetched_open()
 *	for each of kbr_get_count() topics: kbr_get_string()
 *		for each of kbr_get_count() partitions: kbr_fetched_get_part()
 *		kbr_get_tags()
 *
 * Pure functions.
 */
#ifndef _KBR_CODEC_PROTO_FETCHED_H
#define _KBR_CODEC_PROTO_FETCHED_H

#include <linux/types.h>

#include "codec/wire.h"

#define KBR_FETCHED_VERSION	12

/**
 * struct kbr_fetched_head - the top-level fields of a Fetch response
 * @correlation: correlation id of the request
 * @code: Kafka's error
 * @session: id of the fetch session
 */
struct kbr_fetched_head {
	s32 correlation;
	s16 code;
	s32 session;
};

/**
 * struct kbr_fetched_part - one partition
 * @index: its number
 * @code: Kafka's error
 * @hw: the leader's high watermark
 * @stable: its last stable offset
 * @start: its log start; if @tiered, the first offset on its disk
 * @floor: its log start, which includes remote storage; -1 if the leader has lost it
 * @tiered: the partition is tiered, and the response is for a follower
 * @remote_end: if @tiered: the offset up to which remote storage has the log
 * @remote_bytes: if @tiered: the partition's size there
 * @prior_epoch: with @history: the leader epoch of the record before @start, or -1
 * @history_sum: with @history: the checksum of the leader's history
 * @history: that history, unless it was left out
 * @aborted_count: entries of @aborted
 * @aborted: aborted transactions among the records: kbr_fetched_get_aborted()
 * @diverges: the follower's log diverges from the leader's before the fetch offset
 * @diverging_epoch: with @diverges: the leader's largest epoch that is not above the follower's last epoch
 * @diverging_end: with @diverges: end offset of that epoch in the leader's log
 * @cleaned: offset up to which all replicas are compacted; -1 if not reported
 * @age_ms: see KBR_TAG_FETCH_AGE; 0 if not reported
 * @producers: see KBR_TAG_FETCH_PRODUCERS; empty, or points into the response
 * @records: consecutive batches, of which the last may be truncated; points into the response
 */
struct kbr_fetched_part {
	s32 index;
	s16 code;
	s64 hw;
	s64 stable;
	s64 start;
	s64 floor;
	bool tiered;
	s64 remote_end;
	s64 remote_bytes;
	s32 prior_epoch;
	u32 history_sum;
	struct kbr_str history;
	s32 aborted_count;
	struct kbr_wire_reader aborted;
	bool diverges;
	s32 diverging_epoch;
	s64 diverging_end;
	s64 cleaned;
	s64 age_ms;
	struct kbr_str producers;
	struct kbr_str records;
};

/** kbr_fetched_open() - validate a frame of @len bytes and read its head; returns 0 or -EPROTO */
int kbr_fetched_open(struct kbr_wire_reader *r, const void *buf, size_t len,
		     struct kbr_fetched_head *head);
void kbr_fetched_get_part(struct kbr_wire_reader *r, struct kbr_fetched_part *part);
/** kbr_fetched_get_aborted() - the next of @part's aborted transactions: its producer and first offset */
void kbr_fetched_get_aborted(struct kbr_fetched_part *part, s64 *producer, s64 *first);
/** kbr_fetched_trim() - remove the whole batches below offset @end from the front of @records */
void kbr_fetched_trim(struct kbr_str *records, s64 end);

#endif /* _KBR_CODEC_PROTO_FETCHED_H */

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds a transaction among the coordinator's records. For devices and in transaction.version 2 its
 * producer epoch names it. Older clients keep their epoch, so their transaction is found by the
 * time of the marker before it. That needs one clock, and a history without holes.
 */
#include <stdlib.h>

#include "codec/proto/proto.h"
#include "codec/proto/txn_record.h"
#include "log/array.h"
#include "repair/decisions.h"
#include "repair/repair.h"

/**
 * struct kb_txn_state - a record of __transaction_state
 * @value: its contents
 * @run: no record is missing between two with the same number
 * @own: its id is that of a device
 * @joined: its transaction includes the log
 * @current: no later record is missing
 */
struct kb_txn_state {
	struct kbr_txn_value value;
	size_t run;
	bool own;
	bool joined;
	bool current;
};

/* ---- read ---- */

static bool begins_with(const struct kbr_str *text, const char *prefix)
{
	return (size_t)text->len >= strlen(prefix) && !memcmp(text->at, prefix, strlen(prefix));
}

static bool next_topic_has_log(struct kb_decisions *all, struct kbr_wire_reader *topics)
{
	const struct kb_log *log = all->log;
	struct kbr_wire_reader partitions;
	struct kbr_str name;
	int32_t count = kbr_txn_value_get_topic(topics, &name, &partitions);
	bool has = false;
	uint8_t id[16];

	while (count-- > 0)
		has |= kbr_get_s32(&partitions) == log->partition;
	if (kbr_get_identity(&partitions, id))
		return has && !memcmp(id, log->id, sizeof(id));
	has &= (size_t)name.len == strlen(log->topic) && begins_with(&name, log->topic);
	/* The name alone may be that of an earlier topic, so this record proves nothing. */
	all->run += has && strcmp(log->topic, KB_GROUPS_TOPIC);
	return has;
}

static void take_record(struct kb_decisions *all, const struct kb_rec *rec)
{
	struct kb_txn_state state = { 0 };
	struct kbr_wire_reader topics;
	struct kbr_str id;
	int32_t i;

	all->run += rec->offset != all->next;
	all->next = rec->offset + 1;
	if (!rec->key.len || !rec->value.len ||
	    kbr_txn_key_decode(&id, rec->key.data, rec->key.len) ||
	    begins_with(&id, KB_OWED_PREFIX))
		return;
	if (kbr_txn_value_decode(&state.value, &topics, rec->value.data, rec->value.len)) {
		all->run++;
		return;
	}
	for (i = 0; i < state.value.topics; i++)
		state.joined |= next_topic_has_log(all, &topics);
	state.own = begins_with(&id, KB_OWN_PREFIX);
	state.run = all->run;
	*kb_push(all->states, all->count) = state;
}

static void take_batch(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct kb_batch_walk walk = { 0 };
	struct kb_rec rec = { 0 };

	if (!kb_walk_start(&walk, &seg->batch, seg->data))
		while (kb_walk_next(&walk, &rec) > 0)
			take_record(scan->arg, &rec);
	kb_walk_end(&walk);
	free(walk.headers);
}

int kb_decisions_read(struct kb_decisions *all, const struct kb_brokerdir *inv,
		      const struct kb_log *log)
{
	int ret = KB_OK;
	size_t i, at;

	*all = (struct kb_decisions){ .log = log };
	for (i = 0; i < inv->count && ret == KB_OK; i++) {
		struct kb_scan scan = { .log = &inv->logs[i], .batch = take_batch, .arg = all };

		if (!scan.log->assigned || strcmp(scan.log->topic, KB_TXN_TOPIC))
			continue;
		all->run++;
		ret = kb_scan_open(&scan) ?: kb_scan_run(&scan);
		for (at = all->count; at-- && all->states[at].run == all->run;)
			all->states[at].current = !scan.open_end && scan.next == all->next;
		kb_scan_release(&scan);
	}
	return ret;
}

/* ---- find ---- */

static enum kb_outcome outcome_of(const struct kbr_txn_value *value)
{
	return value->state == KBR_TXN_PREPARE_COMMIT || value->state == KBR_TXN_COMPLETE_COMMIT ?
	       KB_TXN_COMMITTED : KB_TXN_ABORTED;
}

/* On a node, only a completed decision is known to have reached the other replicas. */
static enum kb_outcome find_by_epoch(const struct kb_decisions *all, const struct kb_txn_key *key)
{
	enum kb_outcome found = KB_TXN_UNKNOWN;
	bool open;
	size_t i;

	for (i = 0; i < all->count; i++) {
		const struct kb_txn_state *state = &all->states[i];
		const struct kbr_txn_value *value = &state->value;

		if (kbr_txn_value_decides(value, state->own, key->producer, key->epoch) &&
		    !(all->log->replica && kbr_txn_state_ending(value->state)))
			return outcome_of(value);
		if (value->producer_id != key->producer || all->log->replica)
			continue;
		open = value->state == KBR_TXN_ONGOING && value->producer_epoch == key->epoch &&
		       state->current && (state->own || value->version >= KBR_TXN_VERSION_2);
		found = open ? KB_TXN_GOES_ON : KB_TXN_UNKNOWN;
	}
	return found;
}

/* @seen has a bit for the outcome of each transaction that may be the wanted one. */
static enum kb_outcome agreed(unsigned int seen)
{
	return __builtin_popcount(seen) == 1 ? __builtin_ctz(seen) : KB_TXN_UNKNOWN;
}

static bool precedes(const struct kbr_txn_value *value, const struct kb_txn_key *key)
{
	return value->update_ms < key->after || value->producer_epoch < key->epoch ||
	       (value->producer_epoch == key->epoch && value->state == KBR_TXN_EMPTY);
}

static enum kb_outcome find_by_time(const struct kb_decisions *all, const struct kb_txn_key *key)
{
	const struct kb_txn_state *last = NULL;
	unsigned int seen = 0;
	bool open = false;
	size_t i;

	for (i = 0; i < all->count; i++) {
		const struct kb_txn_state *state = &all->states[i];
		const struct kbr_txn_value *value = &state->value;

		if (value->producer_id != key->producer)
			continue;
		if (last && value->update_ms < last->value.update_ms)
			return KB_TXN_UNKNOWN;
		if (precedes(value, key) ? open || seen : !last || state->run != last->run)
			return KB_TXN_UNKNOWN;
		last = state;
		if (open && kbr_txn_state_ending(value->state)) {
			seen |= 1U << outcome_of(value);
			/* A decision in the marker's millisecond may be that marker's own. */
			if (key->next && value->update_ms > key->after)
				return agreed(seen);
		}
		if (value->producer_epoch > key->epoch)
			return agreed(seen);
		open = value->state == KBR_TXN_ONGOING && state->joined &&
		       value->producer_epoch == key->epoch && value->update_ms >= key->after;
	}
	return last && last->current ? agreed(seen | open << KB_TXN_GOES_ON) : KB_TXN_UNKNOWN;
}

enum kb_outcome kb_decisions_find(const struct kb_decisions *all, const struct kb_txn_key *key)
{
	enum kb_outcome outcome = find_by_epoch(all, key);

	return outcome == KB_TXN_UNKNOWN && !all->log->replica ? find_by_time(all, key) : outcome;
}

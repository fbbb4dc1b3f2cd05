// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A coordinator that has lost records would give out producer epochs again, which the partitions
 * refuse. So a repair deletes each transactional id that has a later epoch in a log. Its next
 * producer gets a new producer id, and the broker ends what the old one has left open.
 */
#include <stdlib.h>

#include "log/array.h"
#include "repair/decisions.h"
#include "repair/repair.h"

/* A key has a version and the length of the id before that id. */
#define KEY_HEAD	4

/**
 * struct txn_id - a record about a transactional id
 * @plan: that of its log
 * @key: its key, with a NUL behind it
 * @len: length of @key
 * @offset: its offset
 * @producer: its producer id; -1 if the record is a tombstone, or not the id's last one
 * @epoch: its producer epoch
 * @outdated: a batch has a later epoch
 */
struct txn_id {
	struct kb_log_plan *plan;
	char *key;
	size_t len;
	int64_t offset;
	int64_t producer;
	int64_t epoch;
	bool outdated;
};

struct txn_ids {
	struct kb_log_plan *plan;
	struct txn_id *list;
	size_t count;
};

static void take_record(struct txn_ids *ids, const struct kb_rec *rec)
{
	const char *value = rec->value.len >= 12 ? rec->value.data : NULL;
	char *key = memcpy(kb_alloc(rec->key.len + 1), rec->key.data, rec->key.len);

	if (!strncmp(key + KEY_HEAD, KB_OWED_PREFIX, strlen(KB_OWED_PREFIX)))
		value = NULL;
	*kb_push(ids->list, ids->count) = (struct txn_id){
		ids->plan, key, rec->key.len, rec->offset,
		value ? kb_be(value + 2, 8) : -1, value ? kb_be(value + 10, 2) : 0,
	};
}

static void take_states(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct kb_batch_walk walk = { 0 };
	struct kb_rec rec = { 0 };

	if (!kb_walk_start(&walk, &seg->batch, seg->data))
		while (kb_walk_next(&walk, &rec) > 0)
			if (rec.key.len >= KEY_HEAD)
				take_record(scan->arg, &rec);
	kb_walk_end(&walk);
	free(walk.headers);
}

static int compare_keys(const struct txn_id *a, const struct txn_id *b)
{
	return (a->len > b->len) - (a->len < b->len) ?: memcmp(a->key, b->key, a->len);
}

static int by_key(const void *left, const void *right)
{
	const struct txn_id *a = left, *b = right;

	return compare_keys(a, b) ?: (a->offset > b->offset) - (a->offset < b->offset);
}

static int by_producer(const void *left, const void *right)
{
	const struct txn_id *a = left, *b = right;

	return (a->producer > b->producer) - (a->producer < b->producer);
}

static void index_producers(struct txn_ids *ids)
{
	size_t i;

	qsort(ids->list, ids->count, sizeof(*ids->list), by_key);
	for (i = 1; i < ids->count; i++)
		if (!compare_keys(&ids->list[i - 1], &ids->list[i]))
			ids->list[i - 1].producer = -1;
	qsort(ids->list, ids->count, sizeof(*ids->list), by_producer);
}

static void take_epoch(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct txn_id key = { .producer = seg->batch.producer_id }, *id;
	struct txn_ids *ids = scan->arg;

	id = bsearch(&key, ids->list, ids->count, sizeof(key), by_producer);
	if (id && key.producer >= 0 && seg->batch.producer_epoch > id->epoch)
		id->outdated = true;
}

static int read_log(struct kb_scan scan)
{
	int ret = kb_scan_open(&scan) ?: kb_scan_run(&scan);

	kb_scan_release(&scan);
	return ret;
}

static void delete_id(struct kb_repair *r, const struct txn_id *id)
{
	kb_repair_will(r, kb_log_name(id->plan->log),
		       "delete the transactional id %s, whose last epoch is lost",
		       id->key + KEY_HEAD);
	kb_plan_append(id->plan, (struct kbr_record){ .key = (u8 *)id->key, .key_len = id->len });
}

/** kb_plan_txn_ids() - append tombstones to the logs of __transaction_state with a loss */
int kb_plan_txn_ids(struct kb_repair *r)
{
	struct txn_ids ids = { 0 };
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < r->count && ret == KB_OK; i++) {
		ids.plan = &r->plans[i];
		if (!ids.plan->left && !strcmp(ids.plan->log->topic, KB_TXN_TOPIC) &&
		    kb_scan_has_loss(&ids.plan->found.scan))
			ret = read_log((struct kb_scan){ ids.plan->log, take_states, NULL, &ids });
	}
	if (ids.count)
		index_producers(&ids);
	for (i = 0; ids.count && i < r->inv.count && ret == KB_OK; i++)
		if (r->inv.logs[i].assigned)
			ret = read_log((struct kb_scan){ &r->inv.logs[i], take_epoch, NULL, &ids });
	for (i = 0; i < ids.count; i++) {
		if (ids.list[i].outdated)
			delete_id(r, &ids.list[i]);
		free(ids.list[i].key);
	}
	free(ids.list);
	return ret;
}

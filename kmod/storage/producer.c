// SPDX-License-Identifier: GPL-2.0-only
/*
 * The table of idempotent producers; producer.h explains it. This file uses no files. It builds and
 * parses the bytes of a snapshot, which the log writes and recovery.c finds.
 */
#include <linux/atomic.h>
#include <linux/kernel.h>
#include <linux/list.h>
#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "base/limits.h"
#include "codec/crc32c.h"
#include "codec/txn_marker.h"
#include "storage/producer.h"
#include "storage/txn_open.h"

#define KBR_PRODUCER_BITS_MIN	3
#define KBR_PRODUCER_BITS_MAX	15
#define KBR_SNAPSHOT_VERSION	1
#define KBR_SNAPSHOT_CRC_START	6
/* Producers looked at for one to forget */
#define KBR_PRODUCER_SCAN	64

/** struct kbr_snapshot_head - start of a .snapshot file */
struct kbr_snapshot_head {
	__be16 version;
	__be32 crc;
	__be32 count;
} __packed;
static_assert(sizeof(struct kbr_snapshot_head) == 10);

/** struct kbr_snapshot_entry - one producer in it */
struct kbr_snapshot_entry {
	__be64 id;
	__be16 epoch;
	__be32 last_sequence;
	__be64 last_offset;
	__be32 offset_delta;
	__be64 timestamp;
	__be32 coordinator_epoch;
	__be64 txn_first_offset;
} __packed;
static_assert(sizeof(struct kbr_snapshot_entry) == 46);

/**
 * struct kbr_producer_batch - one remembered batch
 * @last_offset: offset of its last record
 * @timestamp: its max timestamp
 * @last_sequence: sequence of its last record
 * @delta: last minus first offset
 */
struct kbr_producer_batch {
	s64 last_offset;
	s64 timestamp;
	s32 last_sequence;
	s32 delta;
};

/**
 * struct kbr_producer - one producer
 * @node: links the producer into its hash bucket
 * @idle: in the table's list, latest append last
 * @id: the producer id on its batches, and the key of the hash table
 * @txn: its open transaction, or NULL
 * @owner: the last owner that kbr_producer_check_txn() has verified, 0 none; only in memory
 * @changed: kbr_txn_open.changes at the producer's last append that invalidates guards
 * @noted: kbr_txn_open.changes before the last of its batches and markers
 * @timestamp: timestamp of the producer's last batch, -1 unknown
 * @heard_ms: monotonic time of the last append or load; @timestamp cannot serve, since clients choose it
 * @epoch: the producer epoch of its last batch or marker; -1 before the first
 * @checked_epoch: epoch after the batches checked in this append
 * @opening: number of the append that has reserved memory for a transaction of this producer
 * @ending: number of the append in which a marker ends the open transaction
 * @coordinator_epoch: of the last transaction marker, -1 none
 * @checked: append in which @checked_epoch and @checked_sequence were noted
 * @checked_sequence: last sequence after those batches
 * @count: entries of @batch in use; a new epoch resets it to 0
 * @known: appended before; false: only checked so far
 * @transactional: its last batch was part of a transaction, or a marker
 * @partial: @batch began with a snapshot's entry, so the log may have earlier batches
 * @batch: its last batches in this epoch, oldest first
 */
struct kbr_producer {
	struct hlist_node node;
	struct list_head idle;
	s64 id;
	struct kbr_txn_range *txn;
	u64 owner;
	u64 changed;
	u64 noted;
	s64 timestamp;
	s64 heard_ms;
	s16 epoch;
	s16 checked_epoch;
	u32 opening;
	u32 ending;
	s32 coordinator_epoch;
	u32 checked;
	s32 checked_sequence;
	u8 count;
	bool known;
	bool transactional;
	bool partial;
	struct kbr_producer_batch batch[KBR_PRODUCER_BATCHES];
};

/**
 * struct kbr_producer_table - the producers of one log
 * @count: producers in the table, including those that were only checked so far (READ_ONCE)
 * @bits: log2 of the buckets
 * @append: number of the append being checked
 * @opening: transactions that this append may open
 * @skipped: producers that this append has moved to the end of @idle, because they cannot be evicted
 * @retired: its producers no longer count among those of all logs
 * @spare_count: entries of @spare
 * @spare: preallocated transaction ranges
 * @open: where transactions go when they are opened
 * @idle: by last append, longest idle first
 * @bucket: the hash table, with 2^@bits chains of producers
 * @forgot: guards up to this one may be void for a producer that was forgotten
 * @factor: the multiplier of the hash function; random, since clients choose their ids
 */
struct kbr_producer_table {
	unsigned int count;
	unsigned int bits;
	u32 append;
	unsigned int opening;
	unsigned int skipped;
	bool retired;
	unsigned int spare_count;
	struct list_head spare;
	struct kbr_txn_open *open;
	struct list_head idle;
	struct hlist_head *bucket;
	u64 forgot;
	u64 factor;
};

/* Producers of all logs of all brokers */
static atomic_long_t kbr_producers;
unsigned long kbr_producers_all_max;

static struct hlist_head *kbr_producer_bucket(const struct kbr_producer_table *table, s64 id)
{
	return &table->bucket[(u64)id * table->factor >> (64 - table->bits)];
}

static unsigned long kbr_producers_limit(void)
{
	const unsigned long per_page = PAGE_SIZE / roundup_pow_of_two(sizeof(struct kbr_producer));

	return kbr_producers_all_max ?: totalram_pages() / KBR_PRODUCERS_RAM_PART * per_page;
}

/* Is @table full, allowing for @spare additional producers? While memory is short, only small tables grow. */
static bool kbr_producer_is_full(const struct kbr_producer_table *table, unsigned int spare)
{
	if (table->count < KBR_PRODUCERS_FEW + spare)
		return false;
	return table->count >= KBR_PRODUCERS_MAX + spare ||
	       atomic_long_read(&kbr_producers) >= kbr_producers_limit() + spare;
}

/* Large tables leave an eighth of the memory for others to grow in. */
static bool kbr_producer_must_give_way(const struct kbr_producer_table *table)
{
	return table->count > KBR_PRODUCERS_MANY &&
	       atomic_long_read(&kbr_producers) > kbr_producers_limit() / 8 * 7;
}

static struct hlist_head *kbr_producer_buckets(unsigned int bits)
{
	return kvcalloc(1U << bits, sizeof(struct hlist_head), GFP_KERNEL_ACCOUNT);
}

struct kbr_producer_table *kbr_producer_table_create(struct kbr_txn_open *open)
{
	struct kbr_producer_table *table = kzalloc(sizeof(*table), GFP_KERNEL_ACCOUNT);

	if (!table)
		return NULL;
	INIT_LIST_HEAD(&table->idle);
	INIT_LIST_HEAD(&table->spare);
	table->open = open;
	/* New producers have checked == 0, which must not match: followers and recovery run no checks. */
	table->append = 1;
	/* Invalidate old guards: the replaced table may have had a marker that a waiting batch must not follow. */
	table->forgot = open->changes;
	table->factor = get_random_u64() | 1;
	table->bits = KBR_PRODUCER_BITS_MIN;
	table->bucket = kbr_producer_buckets(table->bits);
	if (!table->bucket) {
		kfree(table);
		return NULL;
	}
	return table;
}

void kbr_producer_table_move(struct kbr_producer_table *table, struct kbr_txn_open *open)
{
	table->open = open;
}

void kbr_producer_table_retire(struct kbr_producer_table *table)
{
	if (!table || table->retired)
		return;
	table->retired = true;
	atomic_long_sub(table->count, &kbr_producers);
}

static void kbr_producer_forget(struct kbr_producer_table *table, struct kbr_producer *prod)
{
	hlist_del(&prod->node);
	list_del(&prod->idle);
	WRITE_ONCE(table->count, table->count - 1);
	if (!table->retired)
		atomic_long_dec(&kbr_producers);
	kfree(prod);
}

/* Eviction invalidates guards, since the producer's marker may have arrived while a batch was being verified. */
static void kbr_producer_evict(struct kbr_producer_table *table, struct kbr_producer *prod)
{
	WARN_ON_ONCE(prod->txn);
	table->forgot = max(table->forgot, prod->noted + 1);
	table->open->changes++;
	kbr_producer_forget(table, prod);
}

void kbr_producer_table_destroy(struct kbr_producer_table *table)
{
	struct kbr_txn_range *range, *after;
	struct kbr_producer *prod, *next;

	if (!table)
		return;
	list_for_each_entry_safe(prod, next, &table->idle, idle)
		kbr_producer_forget(table, prod);
	list_for_each_entry_safe(range, after, &table->spare, node)
		kfree(range);
	kvfree(table->bucket);
	kfree(table);
}

bool kbr_producer_any_txn(const struct kbr_producer_table *table)
{
	const struct kbr_producer *prod;

	if (!table)
		return false;
	list_for_each_entry(prod, &table->idle, idle)
		if (prod->txn || prod->coordinator_epoch >= 0)
			return true;
	return false;
}

unsigned int kbr_producer_table_count(const struct kbr_producer_table *table)
{
	return table ? READ_ONCE(table->count) : 0;
}

static struct kbr_producer *kbr_producer_find(const struct kbr_producer_table *table, s64 id)
{
	struct kbr_producer *prod;

	hlist_for_each_entry(prod, kbr_producer_bucket(table, id), node)
		if (prod->id == id)
			return prod;
	return NULL;
}

/* Twice the buckets; without memory the chains just get longer. */
static void kbr_producer_grow(struct kbr_producer_table *table)
{
	struct hlist_head *bucket;
	struct kbr_producer *prod;

	if (table->count < 2U << table->bits || table->bits >= KBR_PRODUCER_BITS_MAX)
		return;
	bucket = kbr_producer_buckets(table->bits + 1);
	if (!bucket)
		return;
	kvfree(table->bucket);
	table->bucket = bucket;
	table->bits++;
	list_for_each_entry(prod, &table->idle, idle)
		hlist_add_head(&prod->node, kbr_producer_bucket(table, prod->id));
}

/*
 * Evict a producer if the table is full. A producer stays if this append has checked it, or if it has an open
 * transaction. If the scan finds only such producers, the table exceeds its limit for a while.
 */
static bool kbr_producer_make_room(struct kbr_producer_table *table)
{
	unsigned int scan = table->count < 2 * KBR_PRODUCERS_MAX ? KBR_PRODUCER_SCAN : table->count;
	struct kbr_producer *prod;

	if (likely(!kbr_producer_is_full(table, 0)))
		return true;
	while (scan--) {
		prod = list_first_entry(&table->idle, struct kbr_producer, idle);
		if (!prod->txn && prod->checked != table->append) {
			kbr_producer_evict(table, prod);
			return true;
		}
		list_move_tail(&prod->idle, &table->idle);
		table->skipped++;
	}
	return table->count < 2 * KBR_PRODUCERS_MAX;
}

static struct kbr_producer *kbr_producer_add(struct kbr_producer_table *table, s64 id)
{
	struct kbr_producer *prod;

	if (!kbr_producer_make_room(table))
		return NULL;
	prod = kzalloc(sizeof(*prod), GFP_KERNEL_ACCOUNT);
	if (!prod)
		return NULL;
	prod->id = id;
	prod->timestamp = -1;
	prod->heard_ms = kbr_clock_mono_ms();
	prod->coordinator_epoch = -1;
	prod->epoch = -1;
	WRITE_ONCE(table->count, table->count + 1);
	if (!table->retired)
		atomic_long_inc(&kbr_producers);
	kbr_producer_grow(table);
	hlist_add_head(&prod->node, kbr_producer_bucket(table, id));
	list_add_tail(&prod->idle, &table->idle);
	return prod;
}

void kbr_producer_begin(struct kbr_producer_table *table)
{
	if (!++table->append)
		table->append = 1;
	table->opening = 0;
	table->skipped = 0;
}

static s32 kbr_producer_last_sequence(const struct kbr_batch *batch)
{
	return ((u32)batch->base_sequence + (u32)batch->last_offset_delta) & S32_MAX;
}

/* Sequences wrap from S32_MAX to 0. */
static s32 kbr_producer_next_sequence(s32 sequence)
{
	return ((u32)sequence + 1) & S32_MAX;
}

/* Could the log have the original of @batch, which precedes the remembered batches? */
static bool kbr_producer_may_lack(const struct kbr_producer *prod, const struct kbr_batch *batch,
				  struct kbr_producer_hit *hit)
{
	const struct kbr_producer_batch *oldest = &prod->batch[0];
	u32 distance = (u32)oldest->last_sequence - kbr_producer_last_sequence(batch);

	if (!prod->count)
		return false;
	/* Since sequences wrap, half of them count as earlier, and half as later. */
	distance &= S32_MAX;
	if (distance <= oldest->delta || distance > S32_MAX / 2)
		return false;
	/* Each sequence in between has taken an offset. */
	hit->last_offset = oldest->last_offset - distance;
	hit->base_offset = prod->txn ? prod->txn->first : 0;
	hit->late = !prod->partial || prod->count == KBR_PRODUCER_BATCHES;
	return hit->last_offset - batch->last_offset_delta >= hit->base_offset;
}

/* Return 1 if @batch is a duplicate, 0 if it is not, or KBR_PRODUCER_EARLIER. */
static int kbr_producer_repeats(const struct kbr_producer *prod, const struct kbr_batch *batch,
				struct kbr_producer_hit *hit)
{
	unsigned int i;

	/* The broker's own batches have no sequence, and are never retried. */
	if (prod->epoch != batch->producer_epoch || batch->base_sequence < 0)
		return 0;
	/* Without an open transaction, a matching batch belongs to an earlier transaction and is no duplicate. */
	if (batch->attributes & KBR_BATCH_TRANSACTIONAL && !prod->txn)
		return 0;
	for (i = 0; i < prod->count; i++) {
		const struct kbr_producer_batch *b = &prod->batch[i];

		if (b->last_sequence != kbr_producer_last_sequence(batch) ||
		    b->delta != batch->last_offset_delta)
			continue;
		hit->base_offset = b->last_offset - b->delta;
		hit->last_offset = b->last_offset;
		hit->timestamp = b->timestamp;
		return 1;
	}
	return kbr_producer_may_lack(prod, batch, hit) ? KBR_PRODUCER_EARLIER : 0;
}

static struct kbr_producer *kbr_producer_find_or_add(struct kbr_producer_table *table, s64 id)
{
	return kbr_producer_find(table, id) ?: kbr_producer_add(table, id);
}

int kbr_producer_check(struct kbr_producer_table *table, const struct kbr_batch *batch,
		       struct kbr_producer_hit *hit)
{
	struct kbr_producer *prod = kbr_producer_find_or_add(table, batch->producer_id);
	bool in_txn = batch->attributes & KBR_BATCH_TRANSACTIONAL;
	s32 sequence = -1;
	bool known;
	s16 epoch;

	if (!prod)
		return -ENOMEM;
	if (prod->transactional && !in_txn)
		return -EUNATCH;
	if (prod->checked == table->append) {
		known = true;
		epoch = prod->checked_epoch;
		sequence = prod->checked_sequence;
	} else {
		int repeats = prod->known ? kbr_producer_repeats(prod, batch, hit) : 0;

		if (repeats)
			return repeats;
		known = in_txn ? prod->transactional : prod->known;
		epoch = prod->epoch;
		if (prod->count)
			sequence = prod->batch[prod->count - 1].last_sequence;
	}
	if (known) {
		if (batch->producer_epoch < epoch)
			return -EKEYEXPIRED;
		if (batch->base_sequence >= 0 &&
		    (batch->producer_epoch > epoch ? batch->base_sequence != 0 :
		     sequence >= 0 && batch->base_sequence != kbr_producer_next_sequence(sequence)))
			return -EILSEQ;
	}
	prod->checked = table->append;
	prod->checked_epoch = batch->producer_epoch;
	prod->checked_sequence = kbr_producer_last_sequence(batch);
	/* Mark the producer as recently used, so that this append does not evict it. */
	list_move_tail(&prod->idle, &table->idle);
	return 0;
}

/* Reserve memory for a transaction that the append may open. */
static int kbr_producer_reserve(struct kbr_producer_table *table, struct kbr_producer *prod)
{
	struct kbr_txn_range *range;

	if (prod->opening == table->append)
		return 0;
	if (table->spare_count <= table->opening) {
		range = kzalloc(sizeof(*range), GFP_KERNEL_ACCOUNT);
		if (!range)
			return -ENOMEM;
		list_add(&range->node, &table->spare);
		table->spare_count++;
	}
	table->opening++;
	prod->opening = table->append;
	return 0;
}

/*
 * A guard detects a marker that arrives while the caller asks the coordinator. If the log has
 * counted 41 changes, the first call returns the guard 42. A marker that invalidates guards then
 * sets the producer's @changed to 42 or more, so the second call asks for another verification.
 *
 * If the producer was evicted meanwhile, its @changed is lost. The table's @forgot stands in for
 * it. That covers all evicted producers, so it may cause a needless verification.
 */
int kbr_producer_check_txn(struct kbr_producer_table *table, const struct kbr_batch *batch,
			   u64 owner, u64 *guard)
{
	struct kbr_producer *prod = kbr_producer_find(table, batch->producer_id);
	bool open;

	if (WARN_ON_ONCE(!prod))
		return -EINVAL;
	open = prod->txn && prod->epoch == batch->producer_epoch;
	if (open && (!owner || owner == prod->owner))
		return 0;
	if (!*guard || (prod->transactional ? prod->changed : table->forgot) >= *guard) {
		*guard = table->open->changes + 1;
		return -ENOTCONN;
	}
	prod->owner = owner;
	if (open)
		return 0;
	return prod->txn ? -EOWNERDEAD : kbr_producer_reserve(table, prod);
}

int kbr_producer_check_first(const struct kbr_producer_table *table, const struct kbr_batch *batch)
{
	const struct kbr_producer *prod = kbr_producer_find(table, batch->producer_id);
	bool in_txn = batch->attributes & KBR_BATCH_TRANSACTIONAL;
	bool begun = prod && prod->count && prod->transactional == in_txn;

	return batch->base_sequence > 0 && !begun ? -EILSEQ : 0;
}

int kbr_producer_check_marker(struct kbr_producer_table *table, const struct kbr_txn_marker *marker)
{
	struct kbr_producer *prod = kbr_producer_find_or_add(table, marker->producer_id);

	if (!prod)
		return -ENOMEM;
	if (prod->transactional && marker->producer_epoch < prod->epoch)
		return -EKEYEXPIRED;
	if (marker->raised && prod->txn && marker->producer_epoch == prod->epoch)
		return -EKEYEXPIRED;
	if (marker->guard && (!prod->txn || max(prod->changed, table->forgot) >= marker->guard))
		return -EKEYEXPIRED;
	if (marker->coordinator_epoch < prod->coordinator_epoch)
		return -EKEYREVOKED;
	prod->checked = table->append;
	list_move_tail(&prod->idle, &table->idle);
	return 0;
}

int kbr_producer_expect(struct kbr_producer_table *table, const struct kbr_batch *batch)
{
	struct kbr_producer *prod = kbr_producer_find_or_add(table, batch->producer_id);
	int err = 0;

	if (!prod)
		return -ENOMEM;
	if (batch->attributes & KBR_BATCH_CONTROL) {
		/* A batch after this marker opens a new transaction. */
		prod->ending = table->append;
		prod->opening = 0;
	} else if (!prod->txn || prod->ending == table->append) {
		err = kbr_producer_reserve(table, prod);
	}
	prod->checked = table->append;
	list_move_tail(&prod->idle, &table->idle);
	return err;
}

/*
 * Forget the producers that only the failed append has added. The checks have moved their producers
 * to the end of the idle list, so the walk begins there. kbr_producer_make_room() may have moved
 * @skipped others among them, and the walk passes over that many before it stops.
 */
void kbr_producer_abort(struct kbr_producer_table *table)
{
	struct kbr_producer *prod, *next;

	list_for_each_entry_safe_reverse(prod, next, &table->idle, idle) {
		if (prod->checked != table->append && !table->skipped--)
			break;
		if (!prod->known)
			kbr_producer_forget(table, prod);
	}
	/* Start a new append number, so that the remaining producers no longer count as checked. */
	kbr_producer_begin(table);
}

static void kbr_producer_remember(struct kbr_producer *prod, const struct kbr_batch *batch)
{
	struct kbr_producer_batch *b;

	if (!prod->count)
		prod->partial = false;
	if (prod->count == KBR_PRODUCER_BATCHES) {
		memmove(&prod->batch[0], &prod->batch[1],
			(KBR_PRODUCER_BATCHES - 1) * sizeof(*prod->batch));
		prod->count--;
	}
	b = &prod->batch[prod->count++];
	b->last_offset = kbr_batch_last_offset(batch);
	b->timestamp = batch->max_timestamp;
	b->last_sequence = kbr_producer_last_sequence(batch);
	b->delta = batch->last_offset_delta;
}

/* Update the producer of the appended @batch. Returns NULL if out of memory. */
static struct kbr_producer *kbr_producer_note(struct kbr_producer_table *table,
					      const struct kbr_batch *batch)
{
	struct kbr_producer *prod = kbr_producer_find_or_add(table, batch->producer_id);
	bool in_txn = batch->attributes & KBR_BATCH_TRANSACTIONAL;

	if (!prod)
		return NULL;
	/* The leader may have forgotten the id's transactions. A snapshot must say the same. */
	if (!in_txn)
		prod->coordinator_epoch = -1;
	if (!prod->known || prod->epoch != batch->producer_epoch || prod->transactional != in_txn) {
		prod->known = true;
		prod->transactional = in_txn;
		prod->epoch = batch->producer_epoch;
		prod->count = 0;
	}
	prod->noted = table->open->changes;
	prod->timestamp = batch->max_timestamp;
	prod->heard_ms = kbr_clock_mono_ms();
	list_move_tail(&prod->idle, &table->idle);
	return prod;
}

static int kbr_producer_open_txn(struct kbr_producer_table *table, struct kbr_producer *prod,
				 s64 first, s64 began_ms)
{
	struct kbr_txn_range *range;

	range = list_first_entry_or_null(&table->spare, struct kbr_txn_range, node);
	if (range) {
		list_del(&range->node);
		table->spare_count--;
	} else {
		range = kzalloc(sizeof(*range), GFP_KERNEL_ACCOUNT);
		if (!range)
			return -ENOMEM;
	}
	range->producer = prod->id;
	range->first = first;
	range->last = S64_MAX;
	range->began_ms = began_ms;
	prod->txn = range;
	kbr_txn_open_add(table->open, range);
	return 0;
}

int kbr_producer_update(struct kbr_producer_table *table, const struct kbr_batch *batch)
{
	struct kbr_producer *prod = kbr_producer_note(table, batch);

	if (!prod)
		return -ENOMEM;
	prod->changed = ++table->open->changes;
	if (batch->base_sequence >= 0)
		kbr_producer_remember(prod, batch);
	if (!(batch->attributes & KBR_BATCH_TRANSACTIONAL) || prod->txn)
		return 0;
	return kbr_producer_open_txn(table, prod, batch->base_offset, batch->max_timestamp);
}

int kbr_producer_end(struct kbr_producer_table *table, const struct kbr_batch *batch,
		     const struct kbr_txn_marker *marker, s64 *first)
{
	struct kbr_producer *prod = kbr_producer_note(table, batch);

	*first = -1;
	if (!prod)
		return -ENOMEM;
	/* A raised marker keeps guards valid, as the next transaction's first batch is often being verified. */
	if (!marker || !marker->raised)
		prod->changed = ++table->open->changes;
	if (marker)
		prod->coordinator_epoch = max(prod->coordinator_epoch, marker->coordinator_epoch);
	if (!prod->txn)
		return 0;
	*first = prod->txn->first;
	kbr_txn_open_end(table->open, prod->txn, kbr_batch_last_offset(batch));
	prod->txn = NULL;
	return 0;
}

void kbr_producer_expire(struct kbr_producer_table *table, s64 mono_ms, s64 expiration_ms)
{
	struct kbr_producer *prod, *next;

	list_for_each_entry_safe(prod, next, &table->idle, idle)
		if (!prod->txn && (mono_ms - expiration_ms >= prod->heard_ms ||
				   kbr_producer_is_full(table, 1) || kbr_producer_must_give_way(table)))
			kbr_producer_evict(table, prod);
}

bool kbr_producer_ends(const struct kbr_producer_table *table, const struct kbr_batch *batch)
{
	const struct kbr_producer *prod = table ? kbr_producer_find(table, batch->producer_id) : NULL;

	if (!prod || !prod->known)
		return false;
	if (prod->count)
		return prod->batch[prod->count - 1].last_offset == kbr_batch_last_offset(batch);
	return batch->attributes & KBR_BATCH_CONTROL && prod->epoch == batch->producer_epoch;
}

static void kbr_producer_encode_one(const struct kbr_producer *prod, struct kbr_snapshot_entry *e)
{
	const struct kbr_producer_batch *b = prod->count ? &prod->batch[prod->count - 1] : NULL;

	e->id = cpu_to_be64(prod->id);
	e->epoch = cpu_to_be16(prod->epoch);
	e->last_sequence = cpu_to_be32(b ? b->last_sequence : -1);
	e->last_offset = cpu_to_be64(b ? b->last_offset : -1);
	e->offset_delta = cpu_to_be32(b ? b->delta : 0);
	e->timestamp = cpu_to_be64(b ? b->timestamp : prod->timestamp);
	e->coordinator_epoch = cpu_to_be32(prod->coordinator_epoch);
	e->txn_first_offset = cpu_to_be64(prod->txn ? prod->txn->first : -1);
}

static u32 kbr_producer_crc(const void *buf, size_t len)
{
	return kbr_crc32c(0, buf + KBR_SNAPSHOT_CRC_START, len - KBR_SNAPSHOT_CRC_START);
}

/* Complete the snapshot at @head, which has @count entries. Return its length. */
static size_t kbr_producer_seal(struct kbr_snapshot_head *head, u32 count)
{
	size_t len = sizeof(*head) + count * sizeof(struct kbr_snapshot_entry);

	head->version = cpu_to_be16(KBR_SNAPSHOT_VERSION);
	head->count = cpu_to_be32(count);
	head->crc = cpu_to_be32(kbr_producer_crc(head, len));
	return len;
}

static bool kbr_producer_entry_is_txn(const struct kbr_snapshot_entry *e)
{
	return (s64)be64_to_cpu(e->txn_first_offset) >= 0 ||
	       (s32)be32_to_cpu(e->coordinator_epoch) >= 0;
}

int kbr_producer_encode(const struct kbr_producer_table *table, void **buf, size_t *len)
{
	struct kbr_snapshot_head *head;
	struct kbr_snapshot_entry *e;
	const struct kbr_producer *prod;
	u32 count = 0;

	head = kvmalloc(sizeof(*head) + kbr_producer_table_count(table) * sizeof(*e),
			GFP_KERNEL_ACCOUNT);
	if (!head)
		return -ENOMEM;
	e = (struct kbr_snapshot_entry *)(head + 1);
	if (table)
		list_for_each_entry(prod, &table->idle, idle)
			if (prod->known)
				kbr_producer_encode_one(prod, &e[count++]);
	*len = kbr_producer_seal(head, count);
	*buf = head;
	return 0;
}

size_t kbr_producer_keep_before(void *buf, s64 offset)
{
	struct kbr_snapshot_head *head = buf;
	struct kbr_snapshot_entry *e = (void *)(head + 1);
	u32 count = 0, i;

	for (i = 0; i < be32_to_cpu(head->count); i++)
		if ((s64)be64_to_cpu(e[i].last_offset) < offset &&
		    !kbr_producer_entry_is_txn(&e[i]))
			e[count++] = e[i];
	return count ? kbr_producer_seal(head, count) : 0;
}

bool kbr_producer_view(const void *buf, size_t len, u32 n, struct kbr_producer_view *view)
{
	const struct kbr_snapshot_head *head = buf;
	const struct kbr_snapshot_entry *e = (const void *)(head + 1);

	if (len < sizeof(*head) || n >= (len - sizeof(*head)) / sizeof(*e))
		return false;
	e += n;
	view->id = be64_to_cpu(e->id);
	view->epoch = be16_to_cpu(e->epoch);
	view->last_sequence = be32_to_cpu(e->last_sequence);
	view->last_timestamp = be64_to_cpu(e->timestamp);
	view->coordinator_epoch = be32_to_cpu(e->coordinator_epoch);
	view->txn_first = be64_to_cpu(e->txn_first_offset);
	return true;
}

static int kbr_producer_decode_one(struct kbr_producer_table *table,
				   const struct kbr_snapshot_entry *e)
{
	s64 id = be64_to_cpu(e->id), last_offset = be64_to_cpu(e->last_offset);
	s64 txn_first = be64_to_cpu(e->txn_first_offset);
	s32 sequence = be32_to_cpu(e->last_sequence), delta = be32_to_cpu(e->offset_delta);
	struct kbr_producer *prod;

	if (id < 0 || kbr_producer_find(table, id) || delta < 0 || delta > last_offset + 1)
		return -EBADMSG;
	prod = kbr_producer_add(table, id);
	if (!prod)
		return -ENOMEM;
	prod->known = true;
	prod->epoch = be16_to_cpu(e->epoch);
	prod->coordinator_epoch = be32_to_cpu(e->coordinator_epoch);
	prod->transactional = kbr_producer_entry_is_txn(e);
	prod->timestamp = be64_to_cpu(e->timestamp);
	prod->changed = table->open->changes;
	if (last_offset >= 0 && sequence >= 0) {
		prod->count = 1;
		prod->partial = true;
		prod->batch[0].last_offset = last_offset;
		prod->batch[0].timestamp = be64_to_cpu(e->timestamp);
		prod->batch[0].last_sequence = sequence;
		prod->batch[0].delta = delta;
	}
	return txn_first < 0 ? 0 : kbr_producer_open_txn(table, prod, txn_first, prod->timestamp);
}

int kbr_producer_decode(struct kbr_producer_table *table, const void *buf, size_t len)
{
	const struct kbr_snapshot_head *head = buf;
	const struct kbr_snapshot_entry *e = (const void *)(head + 1);
	u32 count, i;
	int err;

	if (len < sizeof(*head) || be16_to_cpu(head->version) != KBR_SNAPSHOT_VERSION)
		return -EBADMSG;
	count = be32_to_cpu(head->count);
	if (count > 2 * KBR_PRODUCERS_MAX || len != sizeof(*head) + count * sizeof(*e) ||
	    be32_to_cpu(head->crc) != kbr_producer_crc(buf, len))
		return -EBADMSG;
	for (i = 0; i < count; i++) {
		err = kbr_producer_decode_one(table, &e[i]);
		if (err)
			return err;
	}
	return 0;
}

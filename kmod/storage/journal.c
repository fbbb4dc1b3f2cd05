// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes the journal; see journal.h.
 *
 * One lap is active. The other file holds the lap before until all its members are flushed. The
 * work then gives that file a new header, which makes it the spare. When the active lap has ended
 * and there is a spare, the two change places.
 *
 * A file grows with its first laps, and always ahead of its rounds, so a reader knows when it was cut short. For
 * a small round it grows by zeros. The next rounds then overwrite blocks, and need no commit of the file system.
 *
 * A round makes only itself durable, since it need not flush the disk's cache. Headers, growth,
 * markers and segments have syncs of their own.
 */
#include <linux/err.h>
#include <linux/minmax.h>
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "kbr_workqueue.h"
#include "storage/log.h"

/* No page has parts of two rounds, since some file systems write pages whole. */
#define KBR_JOURNAL_BLOCK	((u32)clamp(PAGE_SIZE, (ulong)KBR_JOURNAL_BLOCK_MIN, (ulong)KBR_JOURNAL_BLOCK_MAX))
/* A file takes at most this part of the free space. With less than the minimum no lap begins. */
#define KBR_JOURNAL_SHARE	32
#define KBR_JOURNAL_FREE_MIN	(8U << 20)
/*
 * A file grows by as many bytes as it has, but at most by this many rounds, and within these
 * limits. A small round writes these bytes as zeros while its writers wait.
 */
#define KBR_JOURNAL_GROWTH	32
#define KBR_JOURNAL_GROWTH_MIN	(256U << 10)
#define KBR_JOURNAL_GROWTH_MAX	(2U << 20)
#define KBR_JOURNAL_SMALL_ROUND	(512U << 10)
/* Each time a lap has grown by this part of its limit, some logs of the one before are flushed. */
#define KBR_JOURNAL_STEPS	256
/*
 * The members' dirty pages may take this part of the memory, up to the maximum. At about twice
 * that part, Linux would write them all back at once.
 */
#define KBR_JOURNAL_DIRTY_SHARE	20
#define KBR_JOURNAL_DIRTY_MAX	(64U << 20)
/* The budget has at least this much for each log, or thousands would be flushed for each record. */
#define KBR_JOURNAL_DIRTY_LOG	(2 * PAGE_SIZE)
/* The flusher gets about this many bytes at a time. They share one commit of the file system. */
#define KBR_JOURNAL_DIRTY_SLICE	(512U << 10)

static void kbr_journal_work(struct work_struct *work);
static void kbr_journal_tick(struct work_struct *work);
static const struct kbr_sync_ops kbr_journal_idle_ops;

void kbr_journal_init(struct kbr_journal *journal, struct kbr_log_env *env)
{
	*journal = (struct kbr_journal) {
		.env = env,
		.active = 1,
		.idle = HZ,
		.create_syncs = KBR_JOURNAL_CREATE_SYNCS,
		.join_syncs = KBR_JOURNAL_JOIN_SYNCS,
		.file_max = KBR_JOURNAL_FILE_MAX,
		.dirty_max = min_t(u64, totalram_pages() / KBR_JOURNAL_DIRTY_SHARE * PAGE_SIZE,
				   KBR_JOURNAL_DIRTY_MAX),
	};
	spin_lock_init(&journal->lock);
	mutex_init(&journal->rewrite_lock);
	INIT_LIST_HEAD(&journal->lap[0].members);
	INIT_LIST_HEAD(&journal->lap[1].members);
	INIT_LIST_HEAD(&journal->waiting);
	INIT_WORK(&journal->work, kbr_journal_work);
	INIT_DELAYED_WORK(&journal->tick, kbr_journal_tick);
	kbr_sync_target_init(&journal->sync, &kbr_journal_idle_ops);
}

/* ---- the budget of dirty pages ---- */

static void kbr_journal_charge_locked(struct kbr_journal *journal,
				      struct kbr_journal_member *member, u32 bytes)
{
	lockdep_assert_held(&journal->lock);
	if (list_empty(&member->waiting)) {
		list_add_tail(&member->waiting, &journal->waiting);
		/* The first and the last page are written whole. */
		bytes += PAGE_SIZE;
	}
	member->dirty += bytes;
	journal->dirty += bytes;
}

static void kbr_journal_refund_locked(struct kbr_journal *journal,
				      struct kbr_journal_member *member)
{
	lockdep_assert_held(&journal->lock);
	list_del_init(&member->waiting);
	journal->dirty -= member->dirty;
	member->dirty = 0;
}

/*
 * Have the members flushed that have waited longest, once the budget is exceeded by a slice. Bytes
 * then leave the page cache as evenly as they arrive, however many logs they belong to.
 */
static void kbr_journal_write_back_locked(struct kbr_journal *journal)
{
	u64 budget = max_t(u64, journal->dirty_max, journal->markers * KBR_JOURNAL_DIRTY_LOG);
	struct kbr_journal_member *member;

	lockdep_assert_held(&journal->lock);
	if (journal->dirty < budget + KBR_JOURNAL_DIRTY_SLICE || !journal->env->syncer)
		return;
	while (journal->dirty > budget) {
		member = list_first_entry(&journal->waiting, struct kbr_journal_member, waiting);
		kbr_journal_refund_locked(journal, member);
		kbr_syncer_request(journal->env->flusher, member->flush, 0);
	}
}

/* ---- laps ---- */

/* Can the file of the previous lap be reused? */
static bool kbr_journal_can_free_locked(struct kbr_journal *journal)
{
	lockdep_assert_held(&journal->lock);
	return !journal->spare && !journal->pinned && !journal->stopped &&
	       list_empty(&journal->lap[!journal->active].members);
}

static void kbr_journal_kick_locked(struct kbr_journal *journal)
{
	if (kbr_journal_can_free_locked(journal) && journal->env->syncer)
		queue_work(system_dfl_wq, &journal->work);
}

/* Begin the next lap if the active one has ended, its last round is committed, and there is a spare. */
static void kbr_journal_turn_locked(struct kbr_journal *journal)
{
	struct list_head *node;

	lockdep_assert_held(&journal->lock);
	if (journal->open || journal->len || !journal->spare)
		return;
	journal->unasked = 0;
	list_for_each(node, &journal->lap[journal->active].members)
		journal->unasked++;
	journal->previous = journal->lap[journal->active].end;
	journal->active = !journal->active;
	journal->spare = false;
	WRITE_ONCE(journal->open, true);
	kbr_journal_kick_locked(journal);
}

/*
 * Have the previous lap's next members flushed, so that all are after @steps such calls. Writers
 * would wait behind the write-back of a whole lap.
 */
static void kbr_journal_flush_locked(struct kbr_journal *journal, unsigned int steps)
{
	unsigned int i = !journal->active, count = DIV_ROUND_UP(journal->unasked, steps);
	struct list_head *members = &journal->lap[i].members;
	struct kbr_journal_member *member;

	lockdep_assert_held(&journal->lock);
	journal->unasked -= count;
	while (count-- && !list_empty(members) && journal->env->syncer) {
		member = list_first_entry(members, struct kbr_journal_member, node[i]);
		kbr_syncer_request(journal->env->flusher, member->flush, 0);
		list_rotate_left(members);
	}
}

/* @lap has grown by @size bytes. The flusher gets its second half to finish the lap before. */
static void kbr_journal_pace_locked(struct kbr_journal *journal, struct kbr_journal_lap *lap,
				    u32 size)
{
	u32 step = max(lap->limit / KBR_JOURNAL_STEPS, size), half = lap->limit / 2;

	if (lap->end % step < size)
		kbr_journal_flush_locked(journal, 1 + (half - min(lap->end, half)) / step);
}

/* End the active lap, and have the members of both laps flushed at once. */
static void kbr_journal_end_lap_locked(struct kbr_journal *journal)
{
	struct kbr_journal_member *member;
	unsigned int i = journal->active;

	lockdep_assert_held(&journal->lock);
	WRITE_ONCE(journal->open, false);
	kbr_journal_flush_locked(journal, 1);
	if (journal->env->syncer)
		list_for_each_entry(member, &journal->lap[i].members, node[i])
			kbr_syncer_request(journal->env->flusher, member->flush, 0);
	kbr_journal_turn_locked(journal);
}

/* End the active lap. If the next one can begin, its rounds pace the flushes. */
static void kbr_journal_next_lap_locked(struct kbr_journal *journal)
{
	if (!journal->spare) {
		kbr_journal_end_lap_locked(journal);
		return;
	}
	WRITE_ONCE(journal->open, false);
	kbr_journal_turn_locked(journal);
}

/* Returns the size limit for a file that now has @size bytes, or 0 if the disk is too full for a lap. */
static u32 kbr_journal_limit(struct kbr_journal *journal, u32 size)
{
	u64 total, avail;

	if (kbr_dir_stat_space(journal->env->dir, &total, &avail) || avail + size < KBR_JOURNAL_FREE_MIN)
		return 0;
	return round_down(min_t(u64, journal->file_max, div_u64(avail + size, KBR_JOURNAL_SHARE)), KBR_JOURNAL_BLOCK);
}

/* Give the file of @lap the header of lap @number, which voids its rounds. */
static int kbr_journal_prepare(struct kbr_journal *journal, struct kbr_journal_lap *lap, u64 number)
{
	void *block = kvzalloc(KBR_JOURNAL_BLOCK, GFP_KERNEL);
	u32 size;
	int err;

	if (!block)
		return -ENOMEM;
	lap->header.salt += (number - lap->header.lap) * KBR_JOURNAL_SALT_STEP;
	lap->header.lap = number;
	kbr_journal_header_encode(&lap->header, block);
	err = kbr_file_write(lap->file, block, KBR_JOURNAL_BLOCK, 0) ?: kbr_file_sync(lap->file);
	kvfree(block);
	if (err)
		return err;
	/* The header comes first: under the old one, a shorter file would look damaged. */
	lap->end = KBR_JOURNAL_BLOCK;
	lap->size = kbr_file_size(lap->file);
	lap->limit = kbr_journal_limit(journal, lap->size);
	size = lap->failed ? lap->end : clamp(lap->limit, lap->end, lap->size);
	if (size < lap->size) {
		err = kbr_file_truncate(lap->file, size) ?: kbr_file_sync(lap->file);
		lap->size = size;
	}
	lap->failed = err;
	return err ?: lap->limit ? 0 : -ENOSPC;
}

static void kbr_journal_close_files(struct kbr_journal *journal)
{
	unsigned int i;

	for (i = 0; i < 2; i++) {
		kbr_file_close(journal->lap[i].file);
		journal->lap[i].file = NULL;
	}
	kvfree(journal->buf);
	journal->buf = NULL;
}

/* Open file @i by its name, with a new header and nothing behind it. */
static int kbr_journal_make_file(struct kbr_journal *journal, unsigned int i, u64 number)
{
	struct kbr_journal_lap *lap = &journal->lap[i];
	struct kbr_dir *dir = journal->env->dir;
	struct kbr_file *file;
	int err;

	err = kbr_file_open(dir, kbr_journal_name(i),
			    KBR_FILE_CREATE | KBR_FILE_RECORDS | KBR_FILE_DIRECT, &file);
	if (err)
		return err;
	kbr_file_close(lap->file);
	lap->file = file;
	lap->failed = true;
	return kbr_journal_prepare(journal, lap, number) ?: kbr_dir_sync(dir, "");
}

static int kbr_journal_announce(struct kbr_journal *journal, u32 id)
{
	struct kbr_log_env *env = journal->env;

	return env->announce_journal ? env->announce_journal(env, id || journal->foreign, id) : 0;
}

/* Both files exist before meta.properties names them, and it does so before any marker exists. */
static void kbr_journal_create(struct kbr_journal *journal)
{
	const struct kbr_journal_header header = {
		.id = get_random_u32() ?: 1, .block = KBR_JOURNAL_BLOCK, .salt = get_random_u64(),
	};

	if (!kbr_journal_limit(journal, 0))
		return;
	journal->announced = true;
	journal->lap[0].header = header;
	journal->lap[1].header = header;
	journal->buf = kvmalloc(KBR_JOURNAL_ROUND_MAX, GFP_KERNEL);
	if (!journal->buf || kbr_journal_make_file(journal, 0, 0) ||
	    kbr_journal_make_file(journal, 1, 1) || kbr_journal_announce(journal, header.id)) {
		kbr_journal_close_files(journal);
		return;
	}
	spin_lock(&journal->lock);
	journal->active = 0;
	journal->spare = true;
	WRITE_ONCE(journal->open, true);
	spin_unlock(&journal->lock);
}

void kbr_journal_tend(struct kbr_journal *journal)
{
	struct kbr_journal_lap *lap;
	bool free, renew;
	u64 number;
	int err;

	if (journal->kept && READ_ONCE(journal->dismissed) && !kbr_journal_unlink(journal))
		WRITE_ONCE(journal->kept, false);
	spin_lock(&journal->lock);
	free = kbr_journal_can_free_locked(journal);
	lap = &journal->lap[!journal->active];
	number = journal->lap[journal->active].header.lap + 1;
	renew = lap->renew;
	lap->renew &= !free;
	spin_unlock(&journal->lock);
	if (!free || journal->kept)
		return;
	if (!journal->buf) {
		kbr_journal_create(journal);
		return;
	}
	/* The next lap cannot begin without a spare. After an error, the next checkpoint retries. */
	err = renew ? kbr_journal_make_file(journal, number % 2, number) :
		      kbr_journal_prepare(journal, lap, number);
	spin_lock(&journal->lock);
	lap->renew |= renew && err;
	journal->spare = !err && !lap->renew;
	kbr_journal_turn_locked(journal);
	spin_unlock(&journal->lock);
}

bool kbr_journal_renew(struct kbr_journal *journal)
{
	bool stays;

	spin_lock(&journal->lock);
	stays = journal->pinned || READ_ONCE(journal->kept);
	if (journal->open || journal->counter) {
		journal->lap[0].renew = true;
		journal->lap[1].renew = true;
		journal->spare = false;
		kbr_journal_end_lap_locked(journal);
		kbr_journal_kick_locked(journal);
	}
	spin_unlock(&journal->lock);
	return !stays;
}

static void kbr_journal_lost(struct kbr_journal *journal)
{
	if (journal->env->bad_journal)
		journal->env->bad_journal(journal->env);
	kbr_journal_renew(journal);
}

/* Would a start find file @i, with its header and its length? A failed read proves nothing. */
static bool kbr_journal_file_is_intact(struct kbr_journal *journal, unsigned int i)
{
	u8 found[KBR_JOURNAL_HEADER_LEN], own[KBR_JOURNAL_HEADER_LEN];
	struct kbr_journal_lap *lap = &journal->lap[i];
	struct kbr_file *file;
	bool in_use;
	ssize_t got;
	u32 end;

	spin_lock(&journal->lock);
	in_use = journal->open && !lap->renew && (i == journal->active || journal->spare);
	end = lap->end;
	spin_unlock(&journal->lock);
	if (!in_use)
		return true;
	if (kbr_file_verify(lap->file, end, end))
		return false;
	got = kbr_file_open(journal->env->dir, kbr_journal_name(i), KBR_FILE_RDONLY, &file);
	if (got)
		return got != -ENOENT;
	got = kbr_file_read(file, found, sizeof(found), 0);
	kbr_file_close(file);
	kbr_journal_header_encode(&lap->header, own);
	return got < 0 || (got == sizeof(own) && !memcmp(found, own, got));
}

static void kbr_journal_work(struct work_struct *work)
{
	struct kbr_journal *journal = container_of(work, struct kbr_journal, work);

	if (!kbr_journal_file_is_intact(journal, 0) || !kbr_journal_file_is_intact(journal, 1))
		kbr_journal_lost(journal);
	kbr_journal_tend(journal);
}

void kbr_journal_watch(struct kbr_journal *journal)
{
	spin_lock(&journal->lock);
	if (journal->open && journal->spare && !journal->stopped && journal->env->syncer)
		queue_work(system_dfl_wq, &journal->work);
	spin_unlock(&journal->lock);
}

void kbr_journal_dismiss(struct kbr_journal *journal)
{
	spin_lock(&journal->lock);
	WRITE_ONCE(journal->dismissed, !journal->unwritten && !journal->replay);
	kbr_journal_kick_locked(journal);
	spin_unlock(&journal->lock);
}

void kbr_journal_note_small_sync(struct kbr_journal *journal)
{
	if (READ_ONCE(journal->open) || ++journal->small_syncs < journal->create_syncs)
		return;
	journal->small_syncs = 0;
	spin_lock(&journal->lock);
	/* Only checkpoints retry an existing journal; otherwise a failing disk would slow down every sync. */
	if (!journal->counter)
		kbr_journal_kick_locked(journal);
	spin_unlock(&journal->lock);
}

bool kbr_journal_checkpoint(struct kbr_journal *journal)
{
	bool markers;

	spin_lock(&journal->lock);
	if (journal->open && journal->spare && journal->lap[journal->active].end > KBR_JOURNAL_BLOCK)
		kbr_journal_next_lap_locked(journal);
	else if (journal->counter)
		kbr_journal_kick_locked(journal);
	markers = journal->markers;
	spin_unlock(&journal->lock);
	return markers;
}

/* ---- members ---- */

u64 kbr_journal_join(struct kbr_journal *journal)
{
	u64 token = 0;

	spin_lock(&journal->lock);
	if (journal->open && journal->counter < U32_MAX) {
		token = (u64)journal->lap[0].header.id << 32 | ++journal->counter;
		journal->markers++;
	}
	spin_unlock(&journal->lock);
	return token;
}

void kbr_journal_leave(struct kbr_journal *journal)
{
	spin_lock(&journal->lock);
	journal->markers--;
	spin_unlock(&journal->lock);
}

void kbr_journal_release(struct kbr_journal *journal, struct kbr_journal_member *member, s64 flushed)
{
	unsigned int i;

	spin_lock(&journal->lock);
	/* The budget overlooks the few entries that were added during the flush. */
	kbr_journal_refund_locked(journal, member);
	for (i = 0; i < 2; i++) {
		if (list_empty(&member->node[i]) || member->end[i] > flushed)
			continue;
		list_del_init(&member->node[i]);
		if (i != journal->active)
			kbr_journal_kick_locked(journal);
	}
	spin_unlock(&journal->lock);
}

void kbr_journal_pin(struct kbr_journal *journal, struct kbr_journal_member *member)
{
	spin_lock(&journal->lock);
	kbr_journal_refund_locked(journal, member);
	journal->pinned |= !list_empty(&member->node[0]) || !list_empty(&member->node[1]);
	list_del_init(&member->node[0]);
	list_del_init(&member->node[1]);
	spin_unlock(&journal->lock);
}

/* ---- rounds ---- */

/* The bytes of the next round so far. It begins with the receipts of the last one. */
static u32 kbr_journal_used(const struct kbr_journal *journal)
{
	return journal->len ?: KBR_JOURNAL_ROUND_LEN + KBR_JOURNAL_ENTRY_LEN + journal->last.len;
}

/* A receipt is shorter than its entry, so those of a round fit into the buffer. */
void kbr_journal_add_receipt(struct kbr_journal *journal, const struct kbr_journal_receipt *got)
{
	if (WARN_ON_ONCE(journal->len))
		return;
	kbr_journal_receipt_encode(got, journal->buf + kbr_journal_used(journal));
	journal->last.len += KBR_JOURNAL_RECEIPT_LEN;
	if (journal->env->syncer && !delayed_work_pending(&journal->tick))
		queue_delayed_work(system_dfl_wq, &journal->tick, journal->idle);
}

void *kbr_journal_space(struct kbr_journal *journal, u32 len)
{
	u32 at = kbr_journal_used(journal) + KBR_JOURNAL_ENTRY_LEN;

	return at + len <= KBR_JOURNAL_ROUND_MAX ? journal->buf + at : NULL;
}

static bool kbr_journal_has_room_locked(const struct kbr_journal *journal, u32 len)
{
	const struct kbr_journal_lap *lap = &journal->lap[journal->active];

	return journal->open && lap->end + len + KBR_JOURNAL_BLOCK <= lap->limit;
}

struct kbr_file *kbr_journal_add(struct kbr_journal *journal, struct kbr_journal_member *member,
				 const struct kbr_journal_entry *entry, s64 end)
{
	u32 at = kbr_journal_used(journal), len = at + KBR_JOURNAL_ENTRY_LEN + entry->len;
	struct kbr_file *file = ERR_PTR(journal->len ? -ENOBUFS : -ENOSPC);
	unsigned int i;

	kbr_journal_entry_encode(entry, journal->buf + at);
	spin_lock(&journal->lock);
	if (!kbr_journal_has_room_locked(journal, len) && journal->open && !journal->len &&
	    journal->lap[journal->active].end > KBR_JOURNAL_BLOCK)
		kbr_journal_next_lap_locked(journal);
	if (kbr_journal_has_room_locked(journal, len)) {
		i = journal->active;
		if (list_empty(&member->node[i]))
			list_add_tail(&member->node[i], &journal->lap[i].members);
		member->end[i] = end;
		kbr_journal_charge_locked(journal, member, entry->len);
		journal->len = len;
		file = journal->lap[i].file;
	}
	spin_unlock(&journal->lock);
	return file;
}

/* Durably extend the file beyond the round of @size bytes. The rest of the round's buffer supplies the zeros. */
static int kbr_journal_grow(struct kbr_journal *journal, struct kbr_journal_lap *lap, u32 size)
{
	u32 end = lap->end + size, at = lap->size, len;
	u32 growth = min(end, size * KBR_JOURNAL_GROWTH);
	int err = 0;

	growth = clamp(growth, KBR_JOURNAL_GROWTH_MIN, KBR_JOURNAL_GROWTH_MAX);
	lap->size = min(end + growth, lap->limit);
	if (size > KBR_JOURNAL_SMALL_ROUND)
		return kbr_file_truncate(lap->file, lap->size) ?: kbr_file_sync(lap->file);
	for (; at < lap->size && !err; at += len) {
		len = min(lap->size - at, KBR_JOURNAL_ROUND_MAX - size);
		memset(journal->buf + size, 0, len);
		err = kbr_file_write(lap->file, journal->buf + size, len, at);
	}
	return err ?: kbr_file_sync(lap->file);
}

static int kbr_journal_write(struct kbr_journal *journal, struct kbr_journal_lap *lap, u32 size)
{
	int err = lap->end + size < lap->size ? 0 : kbr_journal_grow(journal, lap, size);

	memset(journal->buf + journal->len, 0, size - journal->len);
	kbr_journal_entry_encode(&journal->last, journal->buf + KBR_JOURNAL_ROUND_LEN);
	kbr_journal_round_seal(journal->buf, journal->len, lap->header.salt, journal->previous);
	return err ?: kbr_file_write_synced(lap->file, journal->buf, size, lap->end);
}

int kbr_journal_commit(struct kbr_journal *journal)
{
	/* The active lap does not change while a round is being built. */
	struct kbr_journal_lap *lap = &journal->lap[journal->active];
	u32 size = round_up(journal->len, KBR_JOURNAL_BLOCK);
	int err = kbr_journal_write(journal, lap, size);

	if (!err && kbr_file_verify(lap->file, lap->size, lap->size)) {
		kbr_journal_lost(journal);
		err = -ESTALE;
	}
	spin_lock(&journal->lock);
	journal->len = 0;
	if (err) {
		lap->failed = true;
		kbr_journal_end_lap_locked(journal);
	} else {
		journal->last.base = lap->header.lap;
		journal->last.pos = lap->end;
		journal->last.len = 0;
		WRITE_ONCE(journal->committed, jiffies);
		lap->end += size;
		kbr_journal_pace_locked(journal, lap, size);
		kbr_journal_write_back_locked(journal);
		kbr_journal_turn_locked(journal);
	}
	spin_unlock(&journal->lock);
	return err;
}

/* ---- the last receipts ---- */

/* If a log has begun a round, that one takes the receipts. */
static int kbr_journal_idle_collect(struct kbr_sync_target *target, struct kbr_file **files,
				    unsigned int max)
{
	struct kbr_journal *journal = container_of(target, struct kbr_journal, sync);
	bool begins = !journal->len && journal->last.len;
	u32 len = kbr_journal_used(journal);

	spin_lock(&journal->lock);
	kbr_journal_flush_locked(journal, 1);
	if (begins && journal->open && !kbr_journal_has_room_locked(journal, len))
		kbr_journal_end_lap_locked(journal);
	begins = begins && kbr_journal_has_room_locked(journal, len);
	if (begins)
		journal->len = len;
	spin_unlock(&journal->lock);
	if (begins)
		kbr_journal_commit(journal);
	return 0;
}

static void kbr_journal_idle_done(struct kbr_sync_target *target, int err)
{
}

static const struct kbr_sync_ops kbr_journal_idle_ops = {
	.collect = kbr_journal_idle_collect,
	.done = kbr_journal_idle_done,
};

static void kbr_journal_tick(struct work_struct *work)
{
	struct kbr_journal *journal = container_of(work, struct kbr_journal, tick.work);
	long left = READ_ONCE(journal->committed) + journal->idle - jiffies;

	kbr_journal_watch(journal);
	if (left > 0)
		queue_delayed_work(system_dfl_wq, &journal->tick, left);
	else
		kbr_syncer_request(journal->env->journal_syncer, &journal->sync, 0);
}

/* ---- the end ---- */

void kbr_journal_stop(struct kbr_journal *journal)
{
	spin_lock(&journal->lock);
	journal->stopped = true;
	spin_unlock(&journal->lock);
	cancel_delayed_work_sync(&journal->tick);
	if (journal->env->journal_syncer)
		kbr_syncer_close(journal->env->journal_syncer, &journal->sync);
	cancel_work_sync(&journal->work);
	kbr_journal_end_replay(journal);
	kbr_journal_close_files(journal);
}

int kbr_journal_unlink(struct kbr_journal *journal)
{
	struct kbr_dir *dir = journal->env->dir;
	int err = kbr_journal_announce(journal, 0);
	struct kbr_file *file;
	unsigned int i;

	/* A start would miss files that meta.properties names, but their blocks may go before. */
	for (i = 0; i < 2 && err == -ENOSPC; i++) {
		if (kbr_file_open(dir, kbr_journal_name(i), KBR_FILE_TRUNC, &file))
			continue;
		kbr_file_sync(file);
		kbr_file_close(file);
		err = kbr_journal_announce(journal, 0);
	}
	for (i = 0; i < 2 && !err; i++) {
		err = kbr_dir_unlink(dir, kbr_journal_name(i));
		if (err == -ENOENT)
			err = 0;
	}
	err = err ?: kbr_dir_sync(dir, "");
	journal->announced = err;
	return err;
}

int kbr_journal_remove(struct kbr_journal *journal)
{
	kbr_journal_stop(journal);
	if (journal->markers || (journal->kept && !journal->dismissed))
		return -EBUSY;
	return journal->announced ? kbr_journal_unlink(journal) : 0;
}

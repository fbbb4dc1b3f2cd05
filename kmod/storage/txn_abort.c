// SPDX-License-Identifier: GPL-2.0-only
/* Aborted transactions; see txn_abort.h. */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "codec/crc32c.h"
#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_internal.h"
#include "storage/txn_abort.h"

/* The initial capacity of a list */
#define KBR_ABORTS_ROOM		8
/* Entries that are read from a file at once, and have one checksum in memory */
#define KBR_ABORTS_CHUNK	120

void kbr_txn_disk_encode(const struct kbr_txn_aborted *txn, struct kbr_txn_disk *d)
{
	*d = (struct kbr_txn_disk) {
		.producer = cpu_to_be64(txn->producer),
		.first = cpu_to_be64(txn->first),
		.last = cpu_to_be64(txn->last),
		.stable = cpu_to_be64(txn->stable),
	};
}

static int kbr_txn_disk_decode(const struct kbr_txn_disk *d, struct kbr_txn_aborted *txn)
{
	if (d->version)
		return -EBADMSG;
	*txn = (struct kbr_txn_aborted) {
		.producer = be64_to_cpu(d->producer),
		.first = be64_to_cpu(d->first),
		.last = be64_to_cpu(d->last),
		.stable = be64_to_cpu(d->stable),
	};
	return 0;
}

static int kbr_aborts_open(struct kbr_log *log, s64 base, const char *suffix, unsigned int flags,
			   struct kbr_file **file)
{
	char *path = kbr_segment_path(log, base, suffix);
	int err = path ? kbr_file_open(log->env->dir, path, flags, file) : -ENOMEM;

	kfree(path);
	return err;
}

/* ---- a segment's entries in memory ---- */

/* Copy @old into a new list with room for @room entries. Returns NULL if out of memory. */
static struct kbr_aborts *kbr_aborts_grown(const struct kbr_aborts *old, size_t room)
{
	struct kbr_aborts *new;

	new = kvmalloc(struct_size(new, txn, room), GFP_KERNEL_ACCOUNT);
	if (!new)
		return NULL;
	new->count = old ? old->count : 0;
	new->saved = old ? old->saved : 0;
	new->room = room;
	new->stale = old && old->stale;
	new->rebuilt = old && old->rebuilt;
	new->sparse = false;
	new->failed = 0;
	if (new->count)
		memcpy(new->txn, old->txn, new->count * sizeof(*new->txn));
	return new;
}

static void kbr_aborts_publish(struct kbr_log *log, struct kbr_segment *seg, struct kbr_aborts *new)
{
	struct kbr_aborts *old = rcu_replace_pointer(seg->aborts, new, lockdep_is_held(&log->lock));

	if (old)
		kvfree_rcu(old, rcu);
	if (new->stale) {
		seg->meta_dirty = true;
		WRITE_ONCE(log->meta_dirty, true);
	}
}

static void kbr_aborts_push(struct kbr_aborts *aborts, const struct kbr_txn_aborted *txn)
{
	struct kbr_txn_aborted *new = &aborts->txn[aborts->count];
	struct kbr_txn_disk d;

	kbr_txn_disk_encode(txn, &d);
	*new = *txn;
	new->crc = kbr_crc32c(aborts->count ? new[-1].crc : 0, &d, sizeof(d));
	new->seen = false;
	/* pairs with the acquire in kbr_aborts_visit_memory() */
	smp_store_release(&aborts->count, aborts->count + 1);
}

/* A copy of @list, whose entries are all in the file unless @rebuilt; NULL on -ENOMEM */
static struct kbr_aborts *kbr_aborts_from_list(const struct kbr_aborted_list *list, bool rebuilt)
{
	struct kbr_aborts *aborts = kbr_aborts_grown(NULL, list->count);

	if (!aborts)
		return NULL;
	while (aborts->count < list->count)
		kbr_aborts_push(aborts, &list->txn[aborts->count]);
	aborts->saved = rebuilt ? 0 : aborts->count;
	aborts->stale = rebuilt;
	aborts->rebuilt = rebuilt;
	return aborts;
}

/* A closed segment gets no more entries. Once they are saved, only their checksums stay in memory. */
static void kbr_aborts_drop_closed(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_aborts *old = kbr_aborts_of_locked(log, seg), *new;

	if (!old || !old->count || old->sparse || old->saved != old->count || old->stale ||
	    seg == kbr_log_active_locked(log))
		return;
	new = kbr_aborts_grown(NULL, DIV_ROUND_UP(old->count, KBR_ABORTS_CHUNK));
	if (!new)
		return;
	for (; new->count < new->room; new->count++)
		new->txn[new->count] = old->txn[min((new->count + 1) * KBR_ABORTS_CHUNK, old->count) - 1];
	new->saved = old->count;
	new->sparse = true;
	kbr_aborts_publish(log, seg, new);
}

static int kbr_aborts_load_locked(struct kbr_log *log, struct kbr_segment *seg);

bool kbr_aborts_full_locked(const struct kbr_log *log, struct kbr_segment *seg, unsigned int count)
{
	const struct kbr_aborts *aborts = kbr_aborts_of_locked(log, seg);

	return aborts && aborts->count && aborts->count + count > KBR_ABORTED_MAX;
}

int kbr_aborts_reserve_locked(struct kbr_log *log, struct kbr_segment *seg, unsigned int count)
{
	struct kbr_aborts *old = kbr_aborts_of_locked(log, seg), *new;
	int err;

	if (old && old->sparse) {
		err = kbr_aborts_load_locked(log, seg);
		if (err)
			return err;
		old = kbr_aborts_of_locked(log, seg);
	}
	if (old && old->room - old->count >= count)
		return 0;
	new = kbr_aborts_grown(old, max_t(size_t, KBR_ABORTS_ROOM,
					  old ? 2 * (size_t)old->count + count : count));
	if (!new)
		return -ENOMEM;
	kbr_aborts_publish(log, seg, new);
	return 0;
}

void kbr_aborts_add_locked(struct kbr_log *log, struct kbr_segment *seg,
			   const struct kbr_txn_aborted *txn)
{
	struct kbr_aborts *aborts = kbr_aborts_of_locked(log, seg);

	if (WARN_ON_ONCE(!aborts || aborts->count == aborts->room))
		return;
	kbr_aborts_push(aborts, txn);
	WRITE_ONCE(seg->aborted, true);
	WRITE_ONCE(log->aborted, true);
	seg->meta_dirty = true;
	WRITE_ONCE(log->meta_dirty, true);
}

/* ---- lookups ---- */

/* Add @txn to @list if it overlaps the range. Returns 0, 1 if no later entry can overlap, or -ENOSPC. */
static int kbr_aborts_take(struct kbr_aborted_list *list, const struct kbr_txn_aborted *txn,
			   s64 from, s64 to)
{
	if (txn->last >= from && txn->first < to) {
		if (list->count == list->room)
			return -ENOSPC;
		list->txn[list->count++] = *txn;
	}
	return txn->stable >= to;
}

/**
 * struct kbr_aborts_chunk - a part of a .txnindex
 * @first: number of its first entry
 * @count: entries
 * @seed: CRC-32C of the file before it
 * @crc: CRC-32C of the file up to the chunk's end
 * @last: offset of its last marker
 */
struct kbr_aborts_chunk {
	u32 first;
	u32 count;
	u32 seed;
	u32 crc;
	s64 last;
};

/* Call kbr_aborts_take() for the entries in memory. -ENOENT means that the next ones are in @chunk of the file. */
static int kbr_aborts_visit_memory(struct kbr_segment *seg, s64 from, s64 to,
				   struct kbr_aborted_list *list, struct kbr_aborts_chunk *chunk)
{
	const struct kbr_aborts *aborts;
	u32 lo = 0, hi, count;
	int ret = 0;

	rcu_read_lock();
	aborts = rcu_dereference(seg->aborts);
	/* pairs with the release in kbr_aborts_push() */
	count = aborts ? smp_load_acquire(&aborts->count) : 0;
	for (hi = count; lo < hi;) {
		u32 mid = lo + (hi - lo) / 2;

		if (aborts->txn[mid].last < from)
			lo = mid + 1;
		else
			hi = mid;
	}
	if (lo < count && aborts->sparse) {
		chunk->first = lo * KBR_ABORTS_CHUNK;
		chunk->count = min_t(u32, aborts->saved - chunk->first, KBR_ABORTS_CHUNK);
		chunk->seed = lo ? aborts->txn[lo - 1].crc : 0;
		chunk->crc = aborts->txn[lo].crc;
		chunk->last = aborts->txn[lo].last;
		ret = -ENOENT;
	}
	for (; lo < count && !ret; lo++)
		ret = kbr_aborts_take(list, &aborts->txn[lo], from, to);
	rcu_read_unlock();
	return ret;
}

/* Call kbr_aborts_take() for the entries in @chunk. -EBADMSG means that the file is missing or damaged. */
static int kbr_aborts_visit_file(struct kbr_log *log, s64 base, const struct kbr_aborts_chunk *chunk,
				 s64 from, s64 to, struct kbr_aborted_list *list)
{
	ssize_t size = chunk->count * sizeof(struct kbr_txn_disk), len;
	struct kbr_txn_disk *d = kmalloc(size, GFP_KERNEL);
	struct kbr_txn_aborted txn;
	struct kbr_file *file;
	int ret = 0;
	u32 i;

	len = d ? kbr_aborts_open(log, base, KBR_SUFFIX_TXN, KBR_FILE_RDONLY, &file) : -ENOMEM;
	if (!len) {
		len = kbr_file_read(file, d, size, (loff_t)chunk->first * sizeof(*d));
		kbr_file_close(file);
	}
	if (len != size || kbr_crc32c(chunk->seed, d, size) != chunk->crc)
		ret = len == -ENOMEM || len == -EINTR ? len : -EBADMSG;
	for (i = 0; i < chunk->count && !ret; i++)
		ret = kbr_txn_disk_decode(&d[i], &txn) ?: kbr_aborts_take(list, &txn, from, to);
	kfree(d);
	return ret;
}

static int kbr_aborted_list_grow(struct kbr_aborted_list *list)
{
	size_t room = max_t(size_t, KBR_ABORTS_ROOM, 2 * list->room);
	struct kbr_txn_aborted *txn;

	if (room > (list->max ?: KBR_ABORTED_MAX))
		return -E2BIG;
	txn = kvmalloc_array(room, sizeof(*txn), GFP_KERNEL_ACCOUNT);
	if (!txn)
		return -ENOMEM;
	if (list->count)
		memcpy(txn, list->txn, list->count * sizeof(*txn));
	kvfree(list->txn);
	list->txn = txn;
	list->room = room;
	return 0;
}

int kbr_aborted_list_add(struct kbr_aborted_list *list, const struct kbr_txn_aborted *txn)
{
	int err = list->count == list->room ? kbr_aborted_list_grow(list) : 0;

	if (!err)
		list->txn[list->count++] = *txn;
	return err;
}

/* 0 go on with the next segment; 1 no later one can matter; or an error */
static int kbr_aborts_visit(struct kbr_log *log, struct kbr_segment *seg, s64 from, s64 to,
			    struct kbr_aborted_list *list)
{
	struct kbr_aborts_chunk chunk;
	size_t before;
	int ret;

	do {
		cond_resched();
		before = list->count;
		ret = kbr_aborts_visit_memory(seg, from, to, list, &chunk);
		if (!ret)
			return 0;
		if (ret == -ENOENT)
			ret = kbr_aborts_visit_file(log, seg->base, &chunk, from, to, list);
		if (!ret) {
			from = chunk.last + 1;
		} else if (ret == -ENOSPC) {
			list->count = before;
			ret = kbr_aborted_list_grow(list);
		}
	} while (!ret);
	return ret;
}

/* ---- damaged files ---- */

static void kbr_aborts_report(struct kbr_log *log, const struct kbr_segment *seg)
{
	if (log->env->bad_aborts)
		log->env->bad_aborts(log, seg->base);
}

/* All entries of @seg, from its file if that is good and else from the log; or an ERR_PTR() */
static struct kbr_aborts *kbr_aborts_read_all(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_aborted_list list = { .max = SIZE_MAX };
	int err = kbr_aborts_visit(log, seg, 0, S64_MAX, &list);
	bool damaged = err == -EBADMSG;
	struct kbr_aborts *aborts;

	if (damaged && READ_ONCE(seg->removed)) {
		err = -ESTALE;
	} else if (damaged) {
		kbr_aborts_report(log, seg);
		list.count = 0;
		err = kbr_log_find_aborts(log, seg->base, &list);
	}
	aborts = err < 0 ? ERR_PTR(err) : kbr_aborts_from_list(&list, damaged) ?: ERR_PTR(-ENOMEM);
	kvfree(list.txn);
	return aborts;
}

static int kbr_aborts_replace_locked(struct kbr_log *log, struct kbr_segment *seg, struct kbr_aborts *new)
{
	if (IS_ERR(new))
		return PTR_ERR(new);
	kbr_aborts_publish(log, seg, new);
	return 0;
}

static int kbr_aborts_load_locked(struct kbr_log *log, struct kbr_segment *seg)
{
	return kbr_aborts_replace_locked(log, seg, kbr_aborts_read_all(log, seg));
}

/* Rebuild the entries of @seg after a reader found its .txnindex damaged. The scan does not block appends. */
static int kbr_aborts_repair(struct kbr_log *log, struct kbr_segment *seg)
{
	u16 cuts = READ_ONCE(log->cuts);
	s64 attempt = kbr_log_start(log) + 1;
	struct kbr_aborts *new;
	bool failed;
	int err;

	mutex_lock(&log->lock);
	failed = kbr_aborts_of_locked(log, seg)->failed == attempt;
	mutex_unlock(&log->lock);
	/* The segment is damaged, too. Only a cut, or the deletion of records, can change that. */
	if (failed)
		return READ_ONCE(seg->removed) ? -ESTALE : -EBADMSG;
	new = kbr_aborts_read_all(log, seg);
	mutex_lock(&log->lock);
	err = seg->removed || cuts != log->cuts ? -ESTALE : 0;
	/* Another reader may have been faster. */
	if (!err && kbr_aborts_of_locked(log, seg)->sparse) {
		err = kbr_aborts_replace_locked(log, seg, new);
		if (err == -EBADMSG)
			kbr_aborts_of_locked(log, seg)->failed = attempt;
		new = NULL;
	}
	mutex_unlock(&log->lock);
	if (!IS_ERR(new))
		kvfree(new);
	return err;
}

int kbr_aborts_empty_locked(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_aborts *new = kbr_aborts_from_list(&(struct kbr_aborted_list) {}, true);

	if (new)
		kbr_aborts_publish(log, seg, new);
	return new ? 0 : -ENOMEM;
}

int kbr_aborts_distrust_locked(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_file *file;
	/* An empty checksum file matches nothing. */
	int err = kbr_aborts_open(log, seg->base, KBR_SUFFIX_SUM, KBR_FILE_CREATE, &file);

	if (err)
		return err;
	kbr_file_close(file);
	return kbr_aborts_empty_locked(log, seg);
}

static int kbr_aborts_read_file(struct kbr_log *log, s64 base, const char *suffix, size_t max,
				char **buf, size_t *len)
{
	char *path = kbr_segment_path(log, base, suffix);
	int err = path ? kbr_checkpoint_read(log->env->dir, path, max, buf, len) : -ENOMEM;

	kfree(path);
	return err;
}

/* Read a .txnindex. Returns -ENODATA if it is empty, and -EBADMSG if it has anything but valid entries. */
static struct kbr_aborts *kbr_aborts_decode(struct kbr_log *log, const struct kbr_segment *seg)
{
	/* No marker has offset 0, so an all-zero entry is invalid. */
	s64 before = max(seg->base - 1, 0LL);
	const struct kbr_txn_disk *d;
	struct kbr_txn_aborted txn;
	struct kbr_aborts *aborts;
	size_t len;
	char *buf;
	int err;

	/* An entry is smaller than its marker, so the segment's size bounds the file's size. */
	err = kbr_aborts_read_file(log, seg->base, KBR_SUFFIX_TXN, seg->size, &buf, &len);
	if (err)
		return ERR_PTR(err);
	aborts = kbr_aborts_grown(NULL, len / sizeof(*d));
	for (d = (const void *)buf; aborts && aborts->count < aborts->room; d++) {
		if (kbr_txn_disk_decode(d, &txn) || txn.last <= before || txn.last == S64_MAX ||
		    txn.first > txn.last)
			break;
		before = txn.last;
		kbr_aborts_push(aborts, &txn);
	}
	kvfree(buf);
	if (!aborts || (len && aborts->count * sizeof(*d) == len))
		return aborts ?: ERR_PTR(-ENOMEM);
	kvfree(aborts);
	return ERR_PTR(len ? -EBADMSG : -ENODATA);
}

/* The checksum of the first @count entries, which is at least 1 */
static struct kbr_txn_sum kbr_aborts_sum(const struct kbr_aborts *aborts, u32 count)
{
	return (struct kbr_txn_sum) {
		.count = cpu_to_be32(count),
		.crc = cpu_to_be32(aborts->txn[count - 1].crc),
	};
}

static bool kbr_aborts_lacks_sum(struct kbr_log *log, s64 base)
{
	struct kbr_file *file;
	int err = kbr_aborts_open(log, base, KBR_SUFFIX_SUM, KBR_FILE_RDONLY, &file);

	if (!err)
		kbr_file_close(file);
	return err == -ENOENT;
}

int kbr_aborts_check_locked(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_aborts *aborts = kbr_aborts_decode(log, seg);
	struct kbr_txn_sum sum;
	size_t len;
	char *buf;
	int err;

	if (IS_ERR(aborts)) {
		err = PTR_ERR(aborts);
		goto bad;
	}
	sum = kbr_aborts_sum(aborts, aborts->count);
	err = kbr_aborts_read_file(log, seg->base, KBR_SUFFIX_SUM, sizeof(sum), &buf, &len);
	if (!err) {
		err = len == sizeof(sum) && !memcmp(buf, &sum, len) ? 0 : -EBADMSG;
		kvfree(buf);
	}
	if (!err) {
		aborts->saved = aborts->count;
		kbr_aborts_publish(log, seg, aborts);
		kbr_aborts_drop_closed(log, seg);
		return 0;
	}
	kvfree(aborts);
	/* An index without a checksum file, such as Kafka's, is rebuilt once. */
	if (err == -ENOENT)
		return kbr_aborts_empty_locked(log, seg);
bad:
	if (err == -ENOMEM)
		return err;
	/* An empty index without a checksum file is the remainder of a cut, and no damage. */
	if (err != -ENODATA || !kbr_aborts_lacks_sum(log, seg->base))
		kbr_aborts_report(log, seg);
	return kbr_aborts_empty_locked(log, seg);
}

/* ---- looking in all segments ---- */

/*
 * Find the first segment with aborted transactions that contains offset @at or begins after it. Returns a
 * reference, NULL, or -ESTALE if the segment was just removed. *@next is the base of the following segment.
 */
static struct kbr_segment *kbr_aborts_next_segment(struct kbr_log *log, s64 at, s64 *next)
{
	const struct kbr_segment_list *list;
	struct kbr_segment *found = NULL;
	s64 end = S64_MAX;
	unsigned int i;

	rcu_read_lock();
	list = rcu_dereference(log->segments);
	for (i = list ? list->count : 0; i-- > 0 && end > at; end = list->seg[i]->base) {
		if (!READ_ONCE(list->seg[i]->aborted))
			continue;
		found = list->seg[i];
		*next = end;
	}
	if (found && !kref_get_unless_zero(&found->ref))
		found = ERR_PTR(-ESTALE);
	rcu_read_unlock();
	return found;
}

int kbr_aborts_list(struct kbr_log *log, s64 from, s64 to, struct kbr_aborted_list *list)
{
	struct kbr_segment *seg;
	s64 at = from, next;
	size_t before;
	int ret = 0;

	list->count = 0;
	if (likely(!READ_ONCE(log->aborted)))
		return 0;
	while (!ret && (seg = kbr_aborts_next_segment(log, at, &next))) {
		if (IS_ERR(seg))
			return PTR_ERR(seg);
		before = list->count;
		ret = kbr_aborts_visit(log, seg, from, to, list);
		if (ret == -EBADMSG) {
			list->count = before;
			ret = kbr_aborts_repair(log, seg) ?: kbr_aborts_visit(log, seg, from, to, list);
		}
		kbr_segment_put(seg);
		at = next;
	}
	return min(ret, 0);
}

/* ---- files ---- */

/* Drop the entries of @seg whose markers are at or after @offset. The file is rewritten later. */
static int kbr_aborts_cut_segment(struct kbr_log *log, struct kbr_segment *seg, s64 offset)
{
	struct kbr_aborts *old, *new;
	u32 count;
	int err;

	err = kbr_aborts_reserve_locked(log, seg, 0);
	if (err)
		return err;
	old = kbr_aborts_of_locked(log, seg);
	count = old->count;
	while (count && old->txn[count - 1].last >= offset)
		count--;
	if (count == old->count)
		return 0;
	/* Copy the list, because RCU readers may be using the dropped entries. */
	new = kbr_aborts_grown(old, old->room);
	if (!new)
		return -ENOMEM;
	new->count = count;
	new->saved = min(old->saved, count);
	/* The file may have more than is known to be saved. */
	new->stale = true;
	kbr_aborts_publish(log, seg, new);
	return 0;
}

int kbr_aborts_cut_locked(struct kbr_log *log, s64 offset)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(log);
	s64 end = S64_MAX;
	unsigned int i;
	int err = 0;

	if (!log->aborted)
		return 0;
	/* Include a segment that ends at @offset: a crash may have undone a truncation of its .txnindex. */
	for (i = list->count; i-- > 0 && end >= offset && !err; end = list->seg[i]->base)
		if (list->seg[i]->aborted)
			err = kbr_aborts_cut_segment(log, list->seg[i], offset);
	return err;
}

/* Remove both files of a segment without aborts. Kafka trusts an index that is left. */
static int kbr_aborts_unlink(struct kbr_log *log, s64 base)
{
	return kbr_found_unlink(log, &(struct kbr_found) { .base = base, .kind = KBR_FOUND_TXN }) ?:
	       kbr_found_unlink(log, &(struct kbr_found) { .base = base, .kind = KBR_FOUND_SUM }) ?:
	       kbr_dir_sync(log->env->dir, log->name);
}

/* Write a valid index's first checksum atomically, since an empty checksum file would invalidate the index. */
static int kbr_aborts_first_sum(struct kbr_log *log, s64 base, const struct kbr_aborts *aborts)
{
	struct kbr_txn_sum sum;
	char *path;
	int err;

	if (!aborts->stale || !aborts->saved || !kbr_aborts_lacks_sum(log, base))
		return 0;
	sum = kbr_aborts_sum(aborts, aborts->saved);
	path = kbr_segment_path(log, base, KBR_SUFFIX_SUM);
	err = path ? kbr_checkpoint_replace(log->env->dir, path, &sum, sizeof(sum)) : -ENOMEM;
	kfree(path);
	return err;
}

/* Write the unsaved entries of @seg. The caller closes both files, and syncs them if this returns 1. */
static int kbr_aborts_write_locked(struct kbr_log *log, struct kbr_segment *seg, struct kbr_file *file[2])
{
	struct kbr_aborts *aborts = kbr_aborts_of_locked(log, seg);
	struct kbr_txn_disk d;
	struct kbr_txn_sum sum;
	int err;
	u32 i;

	if (aborts->sparse || (aborts->saved == aborts->count && !aborts->stale))
		return 0;
	/* A removed segment's file names may belong to another segment, unless retention has yet to rename them. */
	if (seg->removed && (seg->replaced || seg->renamed || list_empty(&seg->doomed)))
		return 0;
	if (!aborts->count) {
		err = kbr_aborts_unlink(log, seg->base);
		aborts->stale = err;
		aborts->rebuilt &= aborts->stale;
		return err;
	}
	err = kbr_aborts_first_sum(log, seg->base, aborts) ?:
	      kbr_aborts_open(log, seg->base, KBR_SUFFIX_SUM, KBR_FILE_CREATE, &file[1]);
	/* A crash must not leave a half-written index without its checksum file. */
	if (!err && aborts->rebuilt)
		err = kbr_dir_sync(log->env->dir, log->name);
	/* Truncate first, because an earlier attempt may have left a partial write. */
	err = err ?: kbr_aborts_open(log, seg->base, KBR_SUFFIX_TXN, KBR_FILE_CREATE, &file[0]) ?:
	      kbr_file_truncate(file[0], (loff_t)aborts->saved * sizeof(d));
	for (i = aborts->saved; i < aborts->count && !err; i++) {
		kbr_txn_disk_encode(&aborts->txn[i], &d);
		err = kbr_file_write(file[0], &d, sizeof(d), (loff_t)i * sizeof(d));
	}
	sum = kbr_aborts_sum(aborts, aborts->count);
	if (!err && kbr_file_size(file[1]) > sizeof(sum))
		err = kbr_file_truncate(file[1], sizeof(sum));
	return err ?: kbr_file_write(file[1], &sum, sizeof(sum), 0) ?: 1;
}

/* A block of @file may be unreadable. All entries are in memory, so write both files again. */
static int kbr_aborts_rewrite_locked(struct kbr_log *log, struct kbr_segment *seg,
				     struct kbr_file *file[2])
{
	int i, err = 0;

	kbr_aborts_of_locked(log, seg)->saved = 0;
	for (i = 0; i < 2; i++) {
		err = err ?: kbr_file_truncate(file[i], 0);
		kbr_file_close(file[i]);
		file[i] = NULL;
	}
	return err ?: kbr_aborts_write_locked(log, seg, file);
}

static int kbr_aborts_save_list(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_file *file[2] = {};
	struct kbr_aborts *aborts;
	int ret, errs[2];
	u32 count;
	u16 cuts;

	if (!rcu_access_pointer(seg->aborts))
		return 0;
	mutex_lock(&log->lock);
	cuts = log->cuts;
	count = kbr_aborts_of_locked(log, seg)->count;
	ret = kbr_aborts_write_locked(log, seg, file);
	if (ret == -EIO && file[0])
		ret = kbr_aborts_rewrite_locked(log, seg, file);
	if (!ret)
		kbr_aborts_drop_closed(log, seg);
	mutex_unlock(&log->lock);
	/* After a failed sync the entries stay unsaved, and are written again. */
	if (ret > 0)
		ret = kbr_file_sync_many(log->env->dir, file, errs, 2) ?: 1;
	kbr_file_close(file[0]);
	kbr_file_close(file[1]);
	if (ret <= 0)
		return ret;
	mutex_lock(&log->lock);
	aborts = kbr_aborts_of_locked(log, seg);
	/* The repair after a failed sync may shorten the list without counting a cut. */
	if (cuts == log->cuts && !aborts->sparse && aborts->count >= count) {
		aborts->saved = count;
		aborts->stale = false;
		aborts->rebuilt = false;
		kbr_aborts_drop_closed(log, seg);
	}
	mutex_unlock(&log->lock);
	return 0;
}

int kbr_aborts_save(struct kbr_log *log, struct kbr_segment *seg)
{
	const struct kbr_found mark = { .base = seg->base, .kind = KBR_FOUND_COMMITTED };
	int err = kbr_aborts_save_list(log, seg);
	const struct kbr_aborts *aborts;
	struct kbr_file *file;

	if (err || !READ_ONCE(log->transactional))
		return err;
	mutex_lock(&log->lock);
	aborts = kbr_aborts_of_locked(log, seg);
	/* The mark needs no sync: without it, the next start reads the segment. */
	if (aborts && aborts->count)
		err = kbr_found_unlink(log, &mark);
	else if (!seg->removed &&
		 !kbr_aborts_open(log, seg->base, KBR_SUFFIX_COMMITTED, KBR_FILE_CREATE, &file))
		kbr_file_close(file);
	mutex_unlock(&log->lock);
	return err;
}

int kbr_aborts_adopt(struct kbr_segment *seg, const struct kbr_aborted_list *list)
{
	struct kbr_aborts *aborts;

	if (!list->count)
		return 0;
	aborts = kbr_aborts_from_list(list, false);
	if (!aborts)
		return -ENOMEM;
	/* A swap has no checksum file, so the checksum is written afterwards. */
	aborts->stale = true;
	RCU_INIT_POINTER(seg->aborts, aborts);
	seg->aborted = true;
	return 0;
}

void kbr_aborts_settle(struct kbr_log *log, s64 base)
{
	s64 next;
	struct kbr_segment *seg = kbr_log_segment_get(log, base, &next);

	if (!seg)
		return;
	/* After a failure the next checkpoint tries again. */
	if (kbr_aborts_save(log, seg)) {
		mutex_lock(&log->lock);
		seg->meta_dirty = true;
		WRITE_ONCE(log->meta_dirty, true);
		mutex_unlock(&log->lock);
	}
	kbr_segment_put(seg);
}

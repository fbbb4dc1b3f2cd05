/* SPDX-License-Identifier: GPL-2.0-only */
/* The reading side of an open device; see reader.c. */
#ifndef _KBR_CHARDEV_READER_H
#define _KBR_CHARDEV_READER_H

#include "chardev/open.h"

/**
 * struct kbr_cursors - a reader's positions, one entry per partition
 * @rcu: for kvfree_rcu()
 * @count: number of entries; a spare entry follows, see kbr_cursors_index()
 * @positions: offset of the next record for the user; -1 if not begun (the log start). The handle points to them
 * @parts: for a group member, its assigned partitions in order; otherwise NULL, and all partitions are read
 * @moves: for a group member, the kbr_devgroup_part.moves of each entry in @parts
 * @pos: position in the log: offset and hints for the next batch to load
 *
 * Entries change under reader.lock and are read with READ_ONCE() elsewhere; the whole struct is replaced under RCU when
 * a topic grows or a member's partitions change.
 */
struct kbr_cursors {
	struct rcu_head rcu;
	unsigned int count;
	s64 *positions;
	struct kbr_devgroup_part **parts;
	u32 *moves;
	struct kbr_log_pos pos[];
};

int kbr_open_init_reader(struct kbr_open *open);
void kbr_open_destroy_reader(struct kbr_open *open);
int kbr_reader_grow(struct kbr_open *open);
int kbr_reader_adopt(struct kbr_open *open);
void kbr_reader_move(struct kbr_open *open, struct kbr_topic *old);
void kbr_reader_move_member(struct kbr_open *open, struct kbr_devgroup_part *begun);
void kbr_reader_given(struct kbr_open *open, unsigned int index, s64 offset);
void kbr_reader_skip(struct kbr_open *open, unsigned int index, s64 offset);
bool kbr_reader_is_remote(struct kbr_partition *part, s64 offset);
int kbr_reader_look_remote(struct kbr_open *open, unsigned int index,
			   struct kbr_remote_chunk **chunk);
void kbr_reader_took_remote(struct kbr_open *open, unsigned int index,
			    struct kbr_remote_chunk *chunk);
void kbr_reader_look(struct kbr_open *open);
void kbr_reader_forget_remote(struct kbr_open *open);
int kbr_reader_await_controller(const struct kbr_partition *part);
int kbr_reader_get_bounds(struct kbr_partition *part, struct kbr_remote_bounds *bounds);
int kbr_reader_check_start(struct kbr_open *open, unsigned int index);
void kbr_reader_tell_loss(struct kbr_open *open);
int kbr_reader_next(struct kbr_open *open);
void kbr_reader_consume(struct kbr_open *open);
ssize_t kbr_reader_read(struct kbr_open *open, struct kbr_partition *part, struct kbr_log_pos *pos,
			struct iov_iter *to, size_t *room, struct kbr_log_committed *committed);
ssize_t kbr_reader_fetch(struct kbr_open *open, unsigned int index, size_t want);
ssize_t kbr_reader_keep_chunk(struct kbr_open *open, const struct kbr_remote_chunk *chunk);
s64 kbr_reader_end(const struct kbr_open *open, struct kbr_partition *part);
size_t kbr_reader_copy(const struct kbr_reader *reader, const void *from, size_t len,
		       struct iov_iter *to);
void kbr_reader_drop(struct kbr_open *open);
bool kbr_reader_ready(struct kbr_open *open);
s64 kbr_reader_position(struct kbr_open *open, unsigned int index);
void kbr_reader_seek(struct kbr_open *open, unsigned int index, s64 offset);
s64 kbr_reader_skip_gap(struct kbr_open *open);
bool kbr_snapshot_is_read(struct kbr_open *open);

static inline struct kbr_cursors *kbr_reader_cursors(struct kbr_open *open)
{
	return rcu_dereference_protected(open->reader.cursors,
					 lockdep_is_held(&open->reader.lock));
}

/* Check a cursor index. A partition number passed by mistake yields the spare entry instead of an overrun. */
static inline unsigned int kbr_cursors_index(const struct kbr_cursors *cursors, unsigned int index)
{
	return WARN_ON_ONCE(index >= cursors->count) ? cursors->count : index;
}

static inline s64 *kbr_cursor_position(struct kbr_open *open, unsigned int index)
{
	struct kbr_cursors *cursors = kbr_reader_cursors(open);

	return &cursors->positions[kbr_cursors_index(cursors, index)];
}

static inline struct kbr_log_pos *kbr_cursor_pos(struct kbr_open *open, unsigned int index)
{
	struct kbr_cursors *cursors = kbr_reader_cursors(open);

	return &cursors->pos[kbr_cursors_index(cursors, index)];
}

/* Return the group's state for the partition of cursor @index, or NULL if the open is not a group member. */
static inline struct kbr_devgroup_part *kbr_cursor_share(struct kbr_open *open, unsigned int index)
{
	struct kbr_cursors *cursors = kbr_reader_cursors(open);

	return cursors->parts ? cursors->parts[kbr_cursors_index(cursors, index)] : NULL;
}

static inline struct kbr_partition *kbr_reader_partition(struct kbr_open *open, unsigned int index)
{
	struct kbr_devgroup_part *sp = kbr_cursor_share(open, index);

	return sp ? sp->part : kbr_open_partition(open, index);
}

/* A ".now" device stops at the end offsets from the time of its open(). Is @offset of partition @index past them? */
static inline bool kbr_snapshot_excludes(const struct kbr_reader *reader, unsigned int index, s64 offset)
{
	return unlikely(reader->ends) && (index >= reader->ends_count || offset >= reader->ends[index]);
}

#endif /* _KBR_CHARDEV_READER_H */

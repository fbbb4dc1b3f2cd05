// SPDX-License-Identifier: GPL-2.0-only
/* The ".now" nodes, whose readers get the records that were there at the open, and then end of file. */
#include <linux/slab.h>

#include "broker/replica.h"
#include "chardev/reader.h"
#include "chardev/snapshot.h"

/* E4: a follower learns of a commit later than the writer does, so it asks its leader for the end. */
static int kbr_snapshot_get_bounds(struct kbr_partition *part, struct kbr_remote_bounds *bounds)
{
	struct kbr_remote_bounds leader;
	struct kbr_replica_state state;
	int err = -ESTALE;

	if (!kbr_replica_leads(part) && kbr_replica_knows_bounds(part) &&
	    kbr_replica_get(part, &state, NULL) && state.leader >= 0)
		err = kbr_remote_get_bounds(part, &leader);
	if (err == -ESTALE)
		return kbr_reader_get_bounds(part, bounds);
	if (err)
		return err == -EINTR ? -ERESTARTSYS : err;
	err = kbr_reader_get_bounds(part, bounds);
	bounds->stable = max(bounds->stable, leader.stable);
	return err;
}

/* E1, E4. The reader begins at a known offset, so that it counts the records that retention takes from it. */
int kbr_snapshot_open(struct kbr_open *open)
{
	struct kbr_reader *reader = &open->reader;
	struct kbr_remote_bounds bounds;
	struct kbr_partition *part;
	unsigned int i;
	int err;

	mutex_lock(&reader->lock);
	err = kbr_reader_grow(open);
	if (!err) {
		reader->ends_count = kbr_reader_cursors(open)->count;
		reader->ends = kvcalloc(reader->ends_count, sizeof(*reader->ends), GFP_KERNEL_ACCOUNT);
		err = reader->ends ? 0 : -ENOMEM;
	}
	for (i = 0; !err && i < reader->ends_count; i++) {
		part = kbr_open_partition(open, i);
		err = kbr_reader_await_controller(part) ?: kbr_snapshot_get_bounds(part, &bounds);
		if (err)
			break;
		if (kbr_partition_is_lost(part) && kbr_replica_knows_bounds(part)) {
			reader->damaged = true;
			err = READ_ONCE(part->damaged) < 0 ? -EIO : 0;
		}
		reader->ends[i] = bounds.stable;
		kbr_reader_seek(open, i, bounds.start);
	}
	mutex_unlock(&reader->lock);
	return err;
}

/* P12, E3: read() returns this result when no more records will come. */
int kbr_snapshot_eof(struct kbr_open *open)
{
	if (!open->reader.ends)
		return 0;
	if (!kbr_snapshot_is_read(open))
		return -ENODEV;
	if (open->reader.damaged)
		return -EBADMSG;
	return READ_ONCE(open->handle.lost) ? -EPIPE : 0;
}

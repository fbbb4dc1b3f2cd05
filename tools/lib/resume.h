/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finding a reader's place in a partition again after a stop of the broker. The log may have lost
 * its end meanwhile, and may have other records at those offsets. The devices here are those of
 * partitions, in the batch format.
 */
#ifndef _KB_LIB_RESUME_H
#define _KB_LIB_RESUME_H

#include <stdint.h>

#include "codec/batch.h"

/**
 * struct kbl_mark - the last batch with records that begins before a reader's position
 * @end: the offset after the batch; 0 if there is none, or it is unknown
 * @crc: its checksum, which covers the records, their timestamps and their producer
 */
struct kbl_mark {
	int64_t end;
	uint32_t crc;
};

/** kbl_mark_of() - the mark of a reader that has got a record of @batch */
static inline struct kbl_mark kbl_mark_of(const struct kbr_batch *batch)
{
	return (struct kbl_mark){ kbr_batch_last_offset(batch) + 1, batch->crc };
}

/** kbl_resume_mark() - set @mark for a reader that begins at @offset of @fd; 0 or -errno */
int kbl_resume_mark(int fd, int64_t offset, struct kbl_mark *mark);

/**
 * kbl_resume() - move a new device to where its forerunner was
 * @fd: the device
 * @offset: the next offset to read
 * @mark: the reader's mark
 *
 * Return: the offset to go on with, or a negative errno. It is higher if retention has removed
 * records. It is the log's start if @mark does not match, because any record may be new then.
 */
int64_t kbl_resume(int fd, int64_t offset, const struct kbl_mark *mark);

#endif /* _KB_LIB_RESUME_H */

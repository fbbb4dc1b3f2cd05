/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finding a reader's place in a partition again after a stop of the broker. The log may have lost
 * its end meanwhile, and may have other records at those offsets. The devices here are those of
 * partitions, in the batch format.
 */
#ifndef _KB_LIB_RESUME_H
#define _KB_LIB_RESUME_H

#include <stdbool.h>
#include <stdint.h>

/**
 * struct kbl_mark - a record by which a reader knows its log: one of the last batch that it passed
 * @set: there is such a record
 * @offset: its offset
 * @timestamp: its timestamp
 */
struct kbl_mark {
	bool set;
	int64_t offset;
	int64_t timestamp;
};

/** kbl_resume_mark() - set @mark for a reader that begins at @offset of @fd; 0 or -errno */
int kbl_resume_mark(int fd, int64_t offset, struct kbl_mark *mark);

/**
 * kbl_resume() - move a new device to where its forerunner was
 * @fd: the device
 * @offset: the next offset to read
 * @mark: the reader's mark, which is replaced if the reader has to go back
 *
 * Return: the offset to go on with, or a negative errno. It is higher if retention has removed
 * records. If the log has lost its end, it is that of the first record not older than @mark.
 */
int64_t kbl_resume(int fd, int64_t offset, struct kbl_mark *mark);

#endif /* _KB_LIB_RESUME_H */

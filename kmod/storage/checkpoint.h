/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Small text files that are replaced atomically: written under another name,
 * synced and renamed; then the directory is synced.
 */
#ifndef _KBR_STORAGE_CHECKPOINT_H
#define _KBR_STORAGE_CHECKPOINT_H

#include "storage/file.h"

/**
 * kbr_checkpoint_replace() - atomically and durably replace @path by @len bytes at @buf
 * @path: "@path.tmp" beside it is used, and left behind by a crash only
 *
 * Context: process, waits for the disk.
 * Return: 0 if the new content is durable, or an I/O error. After an error the file has its old
 * content, or either content if only the directory's sync failed.
 */
int kbr_checkpoint_replace(struct kbr_dir *dir, const char *path, const void *buf, size_t len);
/** kbr_checkpoint_copy() - kbr_checkpoint_replace() of @to with the content of @from */
int kbr_checkpoint_copy(struct kbr_dir *dir, const char *from, const char *to);

/* "NAME.required" marks that the directory has the hidden file ".NAME", and has its checksum. */
#define KBR_REQUIRED_SUFFIX	".required"

/**
 * kbr_checkpoint_private_lost() - return true if hidden file @path is missing although its ".required" file exists
 *
 * If @path exists, this function creates the ".required" file, so that a later loss of @path is detected.
 */
bool kbr_checkpoint_private_lost(struct kbr_dir *dir, const char *path);
/** kbr_checkpoint_replace_private() - atomically replace an owner-only hidden file; creates its ".required" marker */
int kbr_checkpoint_replace_private(struct kbr_dir *dir, const char *path, const void *buf,
				   size_t len);
/**
 * kbr_checkpoint_private_check() - compare the hidden file @path with its checksum
 * @strict: the file was stored with its checksum, so the first mark suffices to refuse it
 *
 * A checksum that is lost or outdated is written again.
 * Return: 0; -EBADMSG the file is damaged or outdated; -ENOENT it is lost; errors of the disk.
 */
int kbr_checkpoint_private_check(struct kbr_dir *dir, const char *path, bool strict);
/**
 * kbr_checkpoint_private_touch() - renew the modification time of the ".required" file of @path
 *
 * A job that deletes old files would otherwise remove both, and leave no sign of the loss.
 */
void kbr_checkpoint_private_touch(struct kbr_dir *dir, const char *path);

/* Room for the name of a log's file */
#define KBR_REPLACEMENT_NAME	32

/**
 * struct kbr_replacement - new content of a file that is replaced together with others
 * @dir: the file's directory
 * @name: the file's name in @dir
 * @fresh: the file does not exist or is not relied on, so it is written under its final name
 * @buf: the content, which the caller frees; NULL: there is nothing to replace
 * @len: bytes at @buf
 * @err: result
 * @file: the open file, while the content is being written
 */
struct kbr_replacement {
	const char *dir;
	char name[KBR_REPLACEMENT_NAME];
	bool fresh;
	void *buf;
	size_t len;
	int err;
	struct kbr_file *file;
};

/** kbr_checkpoint_replace_many() - kbr_checkpoint_replace() for many files, with two device flushes for all */
void kbr_checkpoint_replace_many(struct kbr_dir *dir, struct kbr_replacement *all,
				 unsigned int count);

/**
 * kbr_checkpoint_read() - read a whole small file
 * @max: most bytes accepted; larger is -EFBIG
 * @len: may be NULL
 * Return: 0 with *@buf (kvfree() it; NUL-terminated) and *@len; -ENOMEM; -ENOENT and other I/O errors.
 */
int kbr_checkpoint_read(struct kbr_dir *dir, const char *path, size_t max, char **buf, size_t *len);

/** struct kbr_offset_entry - one line "<topic> <partition> <offset>" of Kafka's checkpoint files */
struct kbr_offset_entry {
	const char *topic;
	u32 partition;
	s64 offset;
};

/**
 * kbr_checkpoint_write_offsets() - write Kafka's text format (version 0) from a callback
 * @next: fills an entry and returns 1, or returns 0 at the end; after a negative errno the file is
 *	not replaced. It is called in one go, and no lock is held.
 *
 * Return: as kbr_checkpoint_replace(); -E2BIG for more entries than a broker
 * may have partitions; -EINVAL for a name or number that can't be in one.
 */
int kbr_checkpoint_write_offsets(struct kbr_dir *dir, const char *path,
				 int (*next)(void *arg, struct kbr_offset_entry *ent), void *arg);
/**
 * kbr_checkpoint_read_offsets() - call @entry for each line of a checkpoint file with offsets
 * @entry: the name is valid during the call only; a negative errno ends the reading and is returned
 *
 * Return: 0; -EBADMSG damaged (entries before the damage were given);
 * -EPROTONOSUPPORT a version above 0; -EFBIG; -ENOENT and others of the disk.
 */
int kbr_checkpoint_read_offsets(struct kbr_dir *dir, const char *path,
				int (*entry)(void *arg, const struct kbr_offset_entry *ent), void *arg);

#endif /* _KBR_STORAGE_CHECKPOINT_H */

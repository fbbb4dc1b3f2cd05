/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Small text files that are replaced atomically: written under another name,
 * synced and renamed; then the directory is synced.
 */
#ifndef _KBR_STORAGE_CHECKPOINT_H
#define _KBR_STORAGE_CHECKPOINT_H

#include "storage/file.h"

/** kbr_checkpoint_replace() - atomically and durably replace @path by @len bytes at @buf */
int kbr_checkpoint_replace(struct kbr_dir *dir, const char *path, const void *buf, size_t len);

/* An empty file "NAME.required" marks that the directory has the hidden file ".NAME". */
#define KBR_REQUIRED_SUFFIX	".required"

/** kbr_checkpoint_private_lost() - is hidden file @path missing, though marked? If it is there, it gets its mark. */
bool kbr_checkpoint_private_lost(struct kbr_dir *dir, const char *path);
/** kbr_checkpoint_replace_private() - replace and mark a hidden file that only its owner may read */
int kbr_checkpoint_replace_private(struct kbr_dir *dir, const char *path, const void *buf,
				   size_t len);

/* Room for the name of a log's file */
#define KBR_REPLACEMENT_NAME	32

/**
 * struct kbr_replacement - new content of a file that is replaced together with others
 * @dir: its directory
 * @name: its name there
 * @fresh: there is no such file, or nobody relies on it: it gets its name at once
 * @buf: the content, which the caller frees; NULL: there is nothing to replace
 * @len: bytes at @buf
 * @err: result
 * @file: while it is written under another name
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
 * Return: 0 with *@buf (kvfree() it; NUL-terminated) and *@len; -ENOENT, ...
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
 * @next: fills an entry and returns 1; 0 at the end; an error ends it, nothing is replaced
 */
int kbr_checkpoint_write_offsets(struct kbr_dir *dir, const char *path,
				 int (*next)(void *arg, struct kbr_offset_entry *ent), void *arg);
/** kbr_checkpoint_read_offsets() - parse one; a damaged file is -EBADMSG, a newer version -EPROTONOSUPPORT */
int kbr_checkpoint_read_offsets(struct kbr_dir *dir, const char *path,
				int (*entry)(void *arg, const struct kbr_offset_entry *ent), void *arg);

#endif /* _KBR_STORAGE_CHECKPOINT_H */

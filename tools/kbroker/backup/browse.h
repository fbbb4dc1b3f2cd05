/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Iterating over the objects of a backup, for "kbroker log dump". */
#ifndef KBROKER_TOOL_BACKUP_BROWSE_H
#define KBROKER_TOOL_BACKUP_BROWSE_H

#include "backup/store/store.h"

#define KB_OPTS_BROWSE \
	{ "backup", 0, "ID", "print this backup (default: the newest that has the topics)" }, \
	{ "topic", 't', "PATTERN", "print only these topics of a backup; repeatable" }, \
	{ "partition", 'p', "N", "print only this partition of a backup" }, \
	KB_OPTS_STORE

/**
 * struct kb_browsed - an object whose checksum is right
 * @path: for messages
 * @topic: its topic
 * @partition: its partition
 * @start: the records before this offset were deleted
 * @data: its batches, which are all committed
 * @len: their bytes
 */
struct kb_browsed {
	const char *path;
	const char *topic;
	int32_t partition;
	int64_t start;
	const void *data;
	size_t len;
};

/** kb_is_backup_place() - is @place a URL, or a directory with backups? */
bool kb_is_backup_place(const char *place);
/** kb_browse_opts_given() - does the command line have an option that selects within a backup? */
bool kb_browse_opts_given(void);

/**
 * kb_backup_browse() - visit the objects that the options choose, until @visit returns false
 * @from: leave out the objects that end before this offset
 *
 * A lost object is reported, and the others are visited all the same.
 * Return: KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
int kb_backup_browse(const char *place, int64_t from, bool (*visit)(void *arg, const struct kb_browsed *object),
		     void *arg);

#endif /* KBROKER_TOOL_BACKUP_BROWSE_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replacing a file so that readers find either its old contents or all of the new ones. */
#ifndef KBROKER_COMMON_REPLACE_H
#define KBROKER_COMMON_REPLACE_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

/** enum kt_sync - the possible contents of a replaced file after a power cut */
enum kt_sync {
	KT_SYNC_NONE,	/* anything */
	KT_SYNC_FILE,	/* its old contents or the new ones */
	KT_SYNC_ALL,	/* the new contents, because the directory is synced as well */
};

/** kt_replace_begin() - open the temporary file "@path.new" with @mode, less the umask; NULL with errno set */
FILE *kt_replace_begin(const char *path, mode_t mode);

/**
 * kt_replace_end() - close the temporary file, and rename it to @path
 * @file: the result of kt_replace_begin(), which may be NULL
 * @path: the file to replace
 * @written: false if the caller could not write all contents, with errno set. Errors of @file are noticed anyway.
 * @sync: the required durability after a power cut
 *
 * The temporary file is removed if it cannot replace @path.
 *
 * Return: 0 or a positive errno.
 */
int kt_replace_end(FILE *file, const char *path, bool written, enum kt_sync sync);

/** kt_replace_end_as() - like kt_replace_end(), for a temporary file that the caller has opened as @temp */
int kt_replace_end_as(FILE *file, const char *temp, const char *path, bool written, enum kt_sync sync);

#endif /* KBROKER_COMMON_REPLACE_H */

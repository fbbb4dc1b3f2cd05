// SPDX-License-Identifier: GPL-2.0-or-later
/* Replacing a file; see replace.h. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <unistd.h>

#include "replace.h"

/* A name that is cut to this size is still too long for open(). */
#define TEMP_SIZE	(PATH_MAX + 1)

static const char *temp_of(const char *path, char temp[TEMP_SIZE])
{
	snprintf(temp, TEMP_SIZE, "%s.new", path);
	return temp;
}

FILE *kt_replace_begin(const char *path, mode_t mode)
{
	char temp[TEMP_SIZE];
	int fd = open(temp_of(path, temp), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "w");

	if (!file && fd >= 0)
		close(fd);
	return file;
}

static int sync_parent(const char *path)
{
	char copy[PATH_MAX];
	int dir, err;

	snprintf(copy, sizeof(copy), "%s", path);
	dir = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return errno;
	err = fsync(dir) ? errno : 0;
	close(dir);
	return err;
}

int kt_replace_end_as(FILE *file, const char *temp, const char *path, bool written, enum kt_sync sync)
{
	int err = 0;

	if (!file)
		return errno ?: EIO;
	if (!written || fflush(file) || ferror(file) || (sync != KT_SYNC_NONE && fsync(fileno(file))) ||
	    rename(temp, path)) {
		err = errno ?: EIO;
		unlink(temp);
	}
	fclose(file);
	return err ?: sync == KT_SYNC_ALL ? sync_parent(path) : 0;
}

int kt_replace_end(FILE *file, const char *path, bool written, enum kt_sync sync)
{
	char temp[TEMP_SIZE];

	return kt_replace_end_as(file, temp_of(path, temp), path, written, sync);
}

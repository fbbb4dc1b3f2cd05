// SPDX-License-Identifier: GPL-2.0-or-later
/* Marker files; see marker.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon.h"
#include "marker.h"

static const char *path_of(const char *dir, const char *name, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%s", dir, name);
	return path;
}

void kbd_marker_set(const char *dir, const char *name, const char *text)
{
	int parent = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int file = parent < 0 ? -1 : openat(parent, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (file >= 0 && !lseek(file, 0, SEEK_END))
		dprintf(file, "%s\n", text);
	if (file < 0 || fsync(parent))
		kbd_log("cannot write %s/%s: %s", dir, name, strerror(errno));
	if (file >= 0)
		close(file);
	if (parent >= 0)
		close(parent);
}

void kbd_marker_clear(const char *dir, const char *name)
{
	char path[PATH_MAX];

	unlink(path_of(dir, name, path));
}

bool kbd_marker_is_set(const char *dir, const char *name)
{
	char path[PATH_MAX];

	return !access(path_of(dir, name, path), F_OK);
}

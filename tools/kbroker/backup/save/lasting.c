// SPDX-License-Identifier: GPL-2.0-or-later
/* Refuses a backup into the memory of kbroker-serve; see lasting.h. */
#include <errno.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "backup/save/lasting.h"
#include "host/mounts.h"
#include "kbroker.h"

/* A backup creates only the last directory of its path. A URL has no parent directory. */
static bool is_in_memory(const char *place)
{
	char *copy = kb_strdup(place);
	struct statfs fs;
	bool found = !statfs(place, &fs) || !statfs(dirname(copy), &fs);

	free(copy);
	return found && (fs.f_type == OVERLAYFS_SUPER_MAGIC || fs.f_type == TMPFS_MAGIC ||
			 fs.f_type == RAMFS_MAGIC);
}

int kb_check_lasting(const char *place)
{
	if (access(KB_GUEST_MARK, F_OK) || !is_in_memory(place))
		return KB_OK;
	return kb_fail(EINVAL,
		       "start it with --share DIR ('make serve': SHARE=DIR), and use DIR",
		       "%s is in the memory of kbroker-serve, and is lost when it stops", place);
}

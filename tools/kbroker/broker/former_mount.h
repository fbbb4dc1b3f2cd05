/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The directory of a disk that is not mounted looks like that of a new broker. So each start notes
 * the directory's mount point outside that disk, and the next one compares.
 *
 * The bare mount point may also have a copy of the logs. To tell an old copy from a current one,
 * each start and each stop raise a generation, both in the directory and in the note.
 */
#ifndef KBROKER_TOOL_FORMER_MOUNT_H
#define KBROKER_TOOL_FORMER_MOUNT_H

#include <stdbool.h>

#define KB_OPT_IGNORE_MOUNT \
	{ "ignore-mount", 0, NULL, "use the directory even if its former disk is not mounted" }

/* All functions take an absolute path. The first two obey --ignore-mount. */

/** kb_former_mount_check() - KB_REFUSED (reported) if a change of mounts hides the latest logs */
int kb_former_mount_check(const char *dir);
/** kb_former_mount_note() - note the mount point of @dir, in which a broker has started */
void kb_former_mount_note(const char *dir);
/** kb_former_mount_note_running() - mark a copy that hides a running broker's @dir as old */
void kb_former_mount_note_running(const char *dir);
/** kb_former_mount_note_stop() - mark the copies of @dir from before this stop as old */
void kb_former_mount_note_stop(const char *dir);
/** kb_former_mount_is_absent() - whether the disk that @dir had at its last start is not mounted */
bool kb_former_mount_is_absent(const char *dir);
/** kb_former_mount_check_logs() - KB_REFUSED (reported) if @dir had a disk, and has no logs now */
int kb_former_mount_check_logs(const char *dir);

#endif /* KBROKER_TOOL_FORMER_MOUNT_H */

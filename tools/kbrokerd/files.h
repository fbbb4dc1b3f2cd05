/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files in the daemon's directory that the kbroker command knows, too; kbrokerd(8) describes them. */
#ifndef _KBROKERD_FILES_H
#define _KBROKERD_FILES_H

/* Space for the next start */
#define KBD_RESERVE	"reserve"
/* The log is an old copy or damaged, and the daemon has not joined again yet. */
#define KBD_OUTDATED	"outdated"
/* The log has gone on from an old copy, so the node takes no part in the cluster. */
#define KBD_DIVERGED	"diverged"

#endif /* _KBROKERD_FILES_H */

/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The order in which partitions and "all" get their minor numbers: N9a of the ABI. It continues over
 * loads of the module, from a mark in a file that all brokers of the machine share.
 */
#ifndef _KBR_BROKER_MINORS_H
#define _KBR_BROKER_MINORS_H

#include <linux/kdev_t.h>
#include <linux/types.h>

#include "base/limits.h"

struct kbr_dir;

/* The numbers from here on are those of groups, which any reader can use up at will. */
#define KBR_MINORS_END	(MINORMASK + 1 - KBR_GROUP_NODES_MAX)

/** kbr_minors_open_dir() - as kbr_dir_open_vfs(), the directory of the mark; NULL after a warning */
struct kbr_dir *kbr_minors_open_dir(void);
/**
 * kbr_minors_next() - the next number below KBR_MINORS_END, which may still be in use; may wait for the disk
 * @dir: of kbr_minors_open_dir(), or NULL
 */
u32 kbr_minors_next(struct kbr_dir *dir);

#endif /* _KBR_BROKER_MINORS_H */

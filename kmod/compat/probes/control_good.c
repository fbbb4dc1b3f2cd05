// SPDX-License-Identifier: GPL-2.0-only
/*
 * Control: every kernel compiles this. It includes the headers of all probes, so that an error in one
 * is noticed, and a change is, also if those probes are left out.
 */
#include <linux/blk_types.h>
#include <linux/dcache.h>
#include <linux/fs.h>
#include <linux/module.h>
#include <linux/namei.h>
#include <linux/net.h>
#include <linux/timer.h>
#include <linux/workqueue.h>
#include <net/genetlink.h>
#include <net/inet_hashtables.h>
#if __has_include("linux/filelock.h")
#include <linux/filelock.h>
#endif

static_assert(sizeof_field(struct inode, i_ino));
typeof(vfs_fsync) *kbr_vfs_fsync;

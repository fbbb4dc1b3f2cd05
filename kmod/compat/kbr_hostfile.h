/* SPDX-License-Identifier: GPL-2.0-only */
/* Only the user-mode kernels with tools/vm/uml/patches can reach the cache of their host. */
#ifndef _KBR_COMPAT_HOSTFILE_H
#define _KBR_COMPAT_HOSTFILE_H

#ifdef CONFIG_UML_HOSTFILE
#include <linux/hostfile.h>
#else
#include <linux/types.h>

struct file;
struct sock;

static inline bool hostfile_can_send(const struct sock *sk)
{
	return false;
}

static inline size_t hostfile_read(struct file *file, void *buf, size_t len, loff_t pos)
{
	return 0;
}

static inline ssize_t hostfile_send(struct file *file, struct sock *sk, loff_t pos, size_t len)
{
	return 0;
}
#endif

#endif /* _KBR_COMPAT_HOSTFILE_H */

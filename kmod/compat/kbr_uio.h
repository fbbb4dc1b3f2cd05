/* SPDX-License-Identifier: GPL-2.0-only */
/* Early 6.1 releases call the directions of an iov_iter READ and WRITE. */
#ifndef _KBR_COMPAT_UIO_H
#define _KBR_COMPAT_UIO_H

#include <linux/kernel.h>
#include <linux/uio.h>

#ifndef ITER_SOURCE
#define ITER_SOURCE	WRITE
#define ITER_DEST	READ
#endif

#endif /* _KBR_COMPAT_UIO_H */

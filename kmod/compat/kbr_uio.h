/* SPDX-License-Identifier: GPL-2.0-only */
/* The directions of an iterator, which early releases of 6.1 name after the system calls. */
#ifndef _KBR_COMPAT_UIO_H
#define _KBR_COMPAT_UIO_H

#include <linux/kernel.h>
#include <linux/uio.h>

#ifndef ITER_SOURCE
#define ITER_SOURCE	WRITE
#define ITER_DEST	READ
#endif

#endif /* _KBR_COMPAT_UIO_H */

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replacement for the kernel header: the size of an array, and snprintf(). */
#include_next <linux/kernel.h>

#ifndef _KBR_COMPAT_KERNEL_H
#define _KBR_COMPAT_KERNEL_H

#include <stdio.h>

#define ARRAY_SIZE(arr)	(sizeof(arr) / sizeof((arr)[0]))

#endif /* _KBR_COMPAT_KERNEL_H */

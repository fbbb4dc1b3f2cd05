/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replacement for the kernel header: powers of two. */
#ifndef _KBR_COMPAT_SIZES_H
#define _KBR_COMPAT_SIZES_H

#define SZ_4K	0x00001000
#define SZ_32K	0x00008000
#define SZ_64K	0x00010000
#define SZ_128K	0x00020000

#endif /* _KBR_COMPAT_SIZES_H */

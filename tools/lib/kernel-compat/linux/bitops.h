/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replacement for the kernel header: find the last or the first set bit. */
#ifndef _KBR_COMPAT_BITOPS_H
#define _KBR_COMPAT_BITOPS_H

static inline int fls(unsigned int x)
{
	return x ? 32 - __builtin_clz(x) : 0;
}

static inline int fls64(unsigned long long x)
{
	return x ? 64 - __builtin_clzll(x) : 0;
}

/* The result is undefined for 0. */
static inline unsigned int __ffs64(unsigned long long x)
{
	return __builtin_ctzll(x);
}

#endif /* _KBR_COMPAT_BITOPS_H */

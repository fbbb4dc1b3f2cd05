// SPDX-License-Identifier: GPL-2.0-only
/* get_unaligned_be16() and the like are in linux/, not in asm/. */
#if !__has_include("linux/unaligned.h")
#error missing
#endif

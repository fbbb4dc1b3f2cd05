// SPDX-License-Identifier: GPL-2.0-only
/* bin2hex() and the like have a header of their own. */
#if !__has_include("linux/hex.h")
#error missing
#endif

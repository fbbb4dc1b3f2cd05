// SPDX-License-Identifier: GPL-2.0-only
/* File locks have a header of their own. */
#if !__has_include("linux/filelock.h")
#error missing
#endif

// SPDX-License-Identifier: GPL-2.0-only
/* The operations that all dentries of a file system have are set by a function. */
#include <linux/fs.h>

typeof(set_default_d_op) *kbr_set_default_d_op;

// SPDX-License-Identifier: GPL-2.0-only
/* get_file_active() takes a reference to a file that may be closing. */
#include <linux/fs.h>

typeof(get_file_active) *kbr_get_file_active;

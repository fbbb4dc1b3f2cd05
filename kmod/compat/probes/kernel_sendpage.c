// SPDX-License-Identifier: GPL-2.0-only
/* Pages are still sent by kernel_sendpage(). MSG_SPLICE_PAGES is no sign: 6.1 has it, and TCP ignores it. */
#include <linux/net.h>

typeof(kernel_sendpage) *kbr_kernel_sendpage;

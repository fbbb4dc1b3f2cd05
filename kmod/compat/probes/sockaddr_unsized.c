// SPDX-License-Identifier: GPL-2.0-only
/* The kernel's own calls take addresses of any size. */
#include <linux/net.h>

static_assert(__same_type(kernel_bind, int (struct socket *, struct sockaddr_unsized *, int)));

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The size of the buffers in which functions return the reason for a failure. */
#ifndef KBROKER_COMMON_WHY_H
#define KBROKER_COMMON_WHY_H

#include <linux/kbroker_netlink.h>

/* Buffer size of an error message */
#define KT_WHY_SIZE	(KBROKER_TLS_MESSAGE_MAX + 1)

#endif /* KBROKER_COMMON_WHY_H */

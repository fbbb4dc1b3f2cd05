/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The socket on which a service tells systemd that it is ready; see sd_notify(3). */
#ifndef KBROKER_COMMON_NOTIFY_H
#define KBROKER_COMMON_NOTIFY_H

/** kt_notify_connect() - return a descriptor that is connected to it, or -1 */
int kt_notify_connect(void);

#endif /* KBROKER_COMMON_NOTIFY_H */

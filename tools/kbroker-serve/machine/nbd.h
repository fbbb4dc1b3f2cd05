/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The process that serves the disk to QEMU, with the protocol of network block devices.
 *
 * QEMU's own driver for files cannot tell a sync that has failed for lack of space from a write
 * that may be repeated. It would also stop the whole guest on a full host.
 */
#ifndef KBROKER_SERVE_NBD_H
#define KBROKER_SERVE_NBD_H

#include <signal.h>

#include "kbroker-serve/directory/disk.h"

/* This signal tells the process that the guest is stopping, so that it ends its discards. */
#define KS_NBD_STOPPING SIGUSR1

/** ks_nbd_run() - confine this process, and serve @disk on the socket @qemu until that closes */
_Noreturn void ks_nbd_run(const struct ks_disk *disk, int qemu);

#endif /* KBROKER_SERVE_NBD_H */

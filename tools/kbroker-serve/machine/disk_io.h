/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the disk's file for QEMU, by the rules of tools/vm/uml/patches/disk.patch.
 *
 * A write waits while the host's disk is full. Any other failure of a write or a flush ends the
 * process, as a power cut would. Several threads may call these functions. Those that return an
 * int return 0 or a negative errno, which is -EOPNOTSUPP if the host cannot punch holes.
 */
#ifndef KBROKER_SERVE_DISK_IO_H
#define KBROKER_SERVE_DISK_IO_H

#include "kbroker-serve/directory/disk.h"

int ks_io_read(const struct ks_disk *disk, char *data, int64_t offset, size_t len);
void ks_io_write(const struct ks_disk *disk, const char *data, int64_t offset, size_t len);
int ks_io_zero(const struct ks_disk *disk, int64_t offset, size_t len);
int ks_io_discard(const struct ks_disk *disk, int64_t offset, size_t len);
/** ks_io_end_discards() - make discards return early; a signal handler may call this */
void ks_io_end_discards(void);
/** ks_io_flush() - make all writes durable that have returned */
void ks_io_flush(const struct ks_disk *disk);

#endif /* KBROKER_SERVE_DISK_IO_H */

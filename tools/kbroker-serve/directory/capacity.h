/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How large a disk can be that has a file system of the host to itself.
 *
 * That is a file system on a block device which is mounted as a whole, and has no directory but
 * the data directory, those above it, and lost+found. The root and a home directory never count.
 */
#ifndef KBROKER_SERVE_CAPACITY_H
#define KBROKER_SERVE_CAPACITY_H

#include <stdint.h>

/**
 * ks_capacity() - return the size that a file can reach, or 0 if its file system is shared
 * @data: the data directory
 * @fd: the file in it
 * @spared: the bytes that must stay free
 */
int64_t ks_capacity(const char *data, int fd, int64_t spared);

#endif /* KBROKER_SERVE_CAPACITY_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file with the secret that the nodes of a cluster share. */
#ifndef KBROKER_COMMON_SECRET_H
#define KBROKER_COMMON_SECRET_H

#include <stddef.h>

#define KBD_SECRET_SIZE	32

/** kbd_secret_read() - read the secret; returns 0, or a negative errno with a message in @why (@size bytes) */
int kbd_secret_read(const char *path, unsigned char secret[KBD_SECRET_SIZE], char *why, size_t size);

#endif /* KBROKER_COMMON_SECRET_H */

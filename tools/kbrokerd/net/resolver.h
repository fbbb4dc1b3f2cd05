/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Non-blocking host name resolution. The C library may load modules, use sockets that the daemon's sandbox forbids, and
 * wait long for a name server. So a helper process resolves names, with no capabilities and no right to write files.
 * The daemon caches the results, and keeps a name's last address while lookups fail.
 *
 * All functions are for one thread.
 */
#ifndef _KBROKERD_NET_RESOLVER_H
#define _KBROKERD_NET_RESOLVER_H

#include <stdint.h>

#include "common/hosts.h"

/**
 * kbd_resolver_add() - define the resolver process, which kt_helpers_start() starts
 * @log: reports new addresses and failures; may be NULL
 *
 * Return: 0 or a negative errno.
 */
int kbd_resolver_add(void (*log)(const char *fmt, ...) __attribute__((format(printf, 1, 2))));

/**
 * kbd_resolve() - get the last known IP address of "HOST:PORT", and ask again if that answer is old
 * @now_ms: the time of the caller's loop
 *
 * Return: 0; -EAGAIN until there is a first answer; -ENXIO if the name has no address; -EINVAL.
 */
int kbd_resolve(const char *address, uint64_t now_ms, char ip[INET6_ADDRSTRLEN]);

#endif /* _KBROKERD_NET_RESOLVER_H */

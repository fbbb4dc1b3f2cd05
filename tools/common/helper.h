/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Helper processes do for kbrokerd what its sandbox forbids. The sandbox also forbids fork(), so
 * their parent is one more process, kbrokerd-keeper, which reads no input and replaces each helper
 * that is killed. All of them exit when the daemon does.
 */
#ifndef KBROKER_COMMON_HELPER_H
#define KBROKER_COMMON_HELPER_H

#include <stdbool.h>
#include <stdint.h>

/*
 * A message of this length says that the helper was replaced, so no response may have it. Each
 * request that was sent before the daemon read this message may or may not get its response.
 */
#define KT_HELPER_ANEW	1

/**
 * kt_helper_add() - define a helper, before kt_helpers_start()
 * @name: the name of its process
 * @capabilities: KT_CAP() mask of the capabilities that it keeps
 * @serve: responds to requests until the end of the input. It runs in the root directory, and its
 *	only descriptor is the socket, as STDIN_FILENO.
 * @arg: argument of @serve; must be valid until kt_helpers_start()
 *
 * Return: the daemon's end of a SOCK_SEQPACKET socket, or a negative errno.
 */
int kt_helper_add(const char *name, uint32_t capabilities, void (*serve)(const void *arg),
		  const void *arg);

/**
 * kt_helpers_start() - start all helpers; this process must have one thread
 * @keep: replace those that are killed
 *
 * Return: 0 or a negative errno.
 */
int kt_helpers_start(bool keep);

/** kt_helpers_lost() - the name of a helper that has ended and will not be replaced, or NULL */
const char *kt_helpers_lost(void);

#endif /* KBROKER_COMMON_HELPER_H */

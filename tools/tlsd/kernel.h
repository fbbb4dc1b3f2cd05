/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the daemon and the module say to each other. */
#ifndef KBROKER_TLSD_KERNEL_H
#define KBROKER_TLSD_KERNEL_H

#include "listener.h"

/**
 * kt_kernel_look() - update the list of listeners
 * @listeners: list; new ones are at its end, those that are gone are freed
 *
 * Return: 0; -ENOENT: the module is not loaded; or another negative errno.
 */
int kt_kernel_look(struct kt_listener **listeners);
/** kt_kernel_has_news() - may kt_kernel_look() find something new? */
bool kt_kernel_has_news(void);
/** kt_kernel_report() - tell the kernel how a listener is, and the log if that has changed */
void kt_kernel_report(struct kt_listener *listener);
/**
 * kt_kernel_serve() - hand a client over
 * @fd: its socket, which the caller closes
 * @cipher: version of TLS and cipher
 * @subject: of its certificate, or ""
 * @name: of its principal; "": the subject
 * @why: gets the reason of a refusal
 *
 * Return: 0 or a negative errno.
 */
int kt_kernel_serve(const struct kt_listener *listener, int fd, const char *cipher, const char *subject,
		    const char *name, char why[KT_WHY_SIZE]);

#endif /* KBROKER_TLSD_KERNEL_H */

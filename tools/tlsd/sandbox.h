/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Confines a daemon before it reads what strangers send: it keeps few capabilities, writes only to its own
 * directories (Landlock), and makes only the system calls of a list (seccomp). Any other call fails with
 * ENOSYS and is reported; on other processors than x86-64 and arm64 it ends the daemon. Nothing of this can be undone.
 */
#ifndef KBROKER_TLSD_SANDBOX_H
#define KBROKER_TLSD_SANDBOX_H

#include <linux/capability.h>
#include <stdint.h>

#define KT_CAP(name)	(1U << CAP_##name)

/**
 * struct kt_sandbox - what a daemon may still do
 * @capabilities: KT_CAP() of those that it keeps, if it has them
 * @writes: the directories below which it changes files, and NULL; or NULL if it changes none
 * @report: writes a line about a call that was refused to the log; called in a handler of a signal
 * @lacks: set by kt_sandbox_enter(): a sentence on what this kernel cannot restrict, or NULL
 */
struct kt_sandbox {
	uint32_t capabilities;
	const char *const *writes;
	void (*report)(const char *line);
	const char *lacks;
};

/**
 * kt_sandbox_prepare() - keep libuv from using io_uring, whose requests no filter would see
 *
 * Call it before the first loop is made. An error is left for kt_sandbox_enter() to find.
 */
void kt_sandbox_prepare(void);

/**
 * kt_sandbox_keep() - drop all capabilities but these, for good
 *
 * Return: 0 or a negative errno.
 */
int kt_sandbox_keep(uint32_t capabilities);

/**
 * kt_sandbox_read_only() - drop all capabilities and, with Landlock, the rights to change files and run programs
 *
 * Return: 0 or a negative errno.
 */
int kt_sandbox_read_only(void);

/**
 * kt_sandbox_enter() - confine this process, which must have one thread
 *
 * Return: 0 or a negative errno.
 */
int kt_sandbox_enter(struct kt_sandbox *sandbox);

#endif /* KBROKER_TLSD_SANDBOX_H */

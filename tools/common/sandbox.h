/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Confines a daemon before it reads untrusted input: the daemon keeps few capabilities, writes only to its own
 * directories (Landlock), and makes only listed system calls (seccomp). Any other call is reported and fails with
 * ENOSYS; on architectures other than x86-64 and arm64 it terminates the daemon. None of this can be undone.
 */
#ifndef KBROKER_COMMON_SANDBOX_H
#define KBROKER_COMMON_SANDBOX_H

#include <linux/capability.h>
#include <stdbool.h>
#include <stdint.h>

#define KT_CAP(name)	(1U << CAP_##name)

/**
 * struct kt_sandbox - the rights that a daemon keeps
 * @capabilities: KT_CAP() mask of the capabilities to keep
 * @writes: NULL-terminated list of writable directories; NULL if the daemon writes no files
 * @resolves: it looks up host names, and must keep no capability. Refused calls then fail without a
 *	report, because the C library tries services such as nscd before it uses DNS.
 * @report: logs a refused system call; called in a signal handler
 * @lacks: set by kt_sandbox_enter(): a warning about the restrictions that this kernel lacks, or NULL
 */
struct kt_sandbox {
	uint32_t capabilities;
	const char *const *writes;
	bool resolves;
	void (*report)(const char *line);
	const char *lacks;
};

/**
 * kt_sandbox_prepare() - keep libuv from using io_uring, which bypasses the system call filter
 *
 * Call it before the first libuv loop is created. It reports no error; kt_sandbox_enter() detects a failure.
 */
void kt_sandbox_prepare(void);

/**
 * kt_sandbox_keep() - permanently drop all capabilities except @capabilities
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

#endif /* KBROKER_COMMON_SANDBOX_H */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Confines the processes that read what clients send. They keep no capability, and seccomp
 * lets them open no file and no socket, unless an option needs that. Landlock limits the files.
 * A process that cannot be confined ends.
 */
#ifndef KBROKER_SERVE_CONFINE_H
#define KBROKER_SERVE_CONFINE_H

#include "kbroker-serve/plan.h"

/** ks_confine_kernel() - confine this process, which is about to execute the file @program */
void ks_confine_kernel(const struct ks_plan *plan, int program);
/**
 * ks_confine_qemu() - confine this process, which is about to execute QEMU
 * @plan: the options
 * @own_files: the paths below which QEMU reads as it starts, and a NULL
 *
 * Return: the gate of gate.h, or a negative number if the host offers none.
 */
int ks_confine_qemu(const struct ks_plan *plan, char **own_files);
/** ks_confine_disk() - confine this process to the files that it has open */
void ks_confine_disk(void);
/**
 * ks_confine_network() - confine this process
 * @connects: it can make sockets, because the guest may open connections
 * @dialer: the socket over which it can pass them to the kernel, or -1
 */
void ks_confine_network(bool connects, int dialer);
/** ks_confine_probes() - confine this process to its sockets, and to the clients of those */
void ks_confine_probes(void);

/** ks_confine_check() - fail if the machine of @plan cannot have its seccomp filters */
int ks_confine_check(const struct ks_plan *plan);
/** ks_confine_warn() - warn if the host cannot keep the kernel to the files that @plan gives it */
void ks_confine_warn(const struct ks_plan *plan);
/** ks_confine_warn_ungated() - warn if the host cannot do that for a QEMU without a gate */
void ks_confine_warn_ungated(void);

#endif /* KBROKER_SERVE_CONFINE_H */

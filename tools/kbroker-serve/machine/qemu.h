/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The machine where no user-mode kernel runs: QEMU, with KVM or with an emulated processor. */
#ifndef KBROKER_SERVE_QEMU_H
#define KBROKER_SERVE_QEMU_H

#include "boot.h"

/**
 * struct ks_qemu - the program
 * @path: its real path
 * @loader: the ld.so of a package that bundles it, or NULL for the host's QEMU
 * @tries_kvm: KVM is used, and emulation takes over if the guest does not boot with it
 */
struct ks_qemu {
	char *path;
	char *loader;
	bool tries_kvm;
};

/** ks_qemu_find() - find the QEMU for @files, and set the machine of @plan */
int ks_qemu_find(struct ks_qemu *qemu, const struct ks_boot_files *files, struct ks_plan *plan);

/**
 * ks_qemu_run() - turn this child into the confined QEMU
 * @qemu: the program
 * @boot: the guest
 * @nbd: the socket to the disk's process
 * @launcher: the socket for ks_gate_send()
 */
_Noreturn void ks_qemu_run(const struct ks_qemu *qemu, const struct ks_boot *boot, int nbd,
			   int launcher);

#endif /* KBROKER_SERVE_QEMU_H */

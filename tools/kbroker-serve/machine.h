/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The processes of the user-mode kernel and of its network. Both die with the launcher. */
#ifndef KBROKER_SERVE_MACHINE_H
#define KBROKER_SERVE_MACHINE_H

#include <sys/types.h>

#include "disk.h"
#include "ports.h"

/**
 * struct ks_machine - the processes, and the launcher's ways to them
 * @program: the kernel's file
 * @image: the file with its root
 * @kernel: its process, or 0
 * @network: the network's process, or 0
 * @control: the connection to the guest's process 1
 * @console: the output of both processes
 * @opened: an eventfd that tells the network that the ports are open
 * @served: the sockets that the kernel serves itself, with its descriptors
 */
struct ks_machine {
	int program;
	int image;
	pid_t kernel;
	pid_t network;
	int control;
	int console;
	int opened;
	struct ks_forwards served;
};

/** ks_machine_find() - open the kernel and its root */
int ks_machine_find(struct ks_machine *machine);

/** ks_machine_start() - start both processes, which keep @lock open */
int ks_machine_start(struct ks_machine *machine, const struct ks_plan *plan,
		     struct ks_forwards *forwards, const struct ks_disk *disk, int lock);

/** ks_machine_open() - let the clients in, once the ports listen */
void ks_machine_open(const struct ks_machine *machine);

/** ks_machine_kill() - cut the power, and wait until all its processes have ended */
void ks_machine_kill(struct ks_machine *machine);

/** ks_kill_children() - kill the user's command, and all that it has started */
void ks_kill_children(void);

/** ks_fill_standard_descriptors() - keep the disk and sockets off the numbers of closed ones */
void ks_fill_standard_descriptors(void);

/** ks_fork() - like fork(), but the child is killed when this process ends */
pid_t ks_fork(void);

/** ks_unblock_signals() - prepare a child for another program */
void ks_unblock_signals(void);

#endif /* KBROKER_SERVE_MACHINE_H */

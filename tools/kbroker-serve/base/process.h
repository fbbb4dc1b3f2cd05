/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The launcher's child processes, none of which outlives it. */
#ifndef KBROKER_SERVE_PROCESS_H
#define KBROKER_SERVE_PROCESS_H

#include <sys/types.h>

/** ks_fork() - like fork(), but the child is killed when this process ends */
pid_t ks_fork(void);

/**
 * ks_detach() - make a child leave the terminal
 * @console: becomes its standard output and error
 * @kept: the only other descriptors that stay open, also across exec; negative ones are ignored
 * @count: their number
 */
void ks_detach(int console, int *kept, size_t count);

/** ks_unblock_signals() - prepare a child for another program */
void ks_unblock_signals(void);

/** ks_raise_file_limit() - let this process have as many descriptors as its hard limit allows */
void ks_raise_file_limit(void);

/** ks_kill_group() - kill a detached child with its children, reap them, and clear @leader */
void ks_kill_group(pid_t *leader);

/** ks_kill_children() - kill the user's command, and all that it has started */
void ks_kill_children(void);

/** ks_fill_standard_descriptors() - keep the disk and sockets off the numbers of closed ones */
void ks_fill_standard_descriptors(void);

#endif /* KBROKER_SERVE_PROCESS_H */

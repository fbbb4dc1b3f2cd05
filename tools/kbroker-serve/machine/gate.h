/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The gate lets QEMU open files only while it starts.
 *
 * It is the listener of a seccomp filter. The launcher lets each call through until the guest has
 * booted, and then closes the gate, before any client can connect. Later calls fail with ENOSYS.
 */
#ifndef KBROKER_SERVE_GATE_H
#define KBROKER_SERVE_GATE_H

/** ks_gate_send() - pass @gate, which may be negative, over @socket, and close both */
void ks_gate_send(int socket, int gate);
/** ks_gate_receive() - wait for the gate, and close @socket; returns -1 if there is none */
int ks_gate_receive(int socket);
/** ks_gate_admit() - let one call through; @gate must be readable */
void ks_gate_admit(int gate);

#endif /* KBROKER_SERVE_GATE_H */

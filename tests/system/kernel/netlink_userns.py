#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
"""A broker in a container's network namespace: the container's root gets no audit trail, and is no daemon."""
import array
import ctypes
import errno
import fcntl
import os
import socket
import subprocess

from device_lib import DIR, fails, kbroker, run
from nlclient import Client, K, NETLINK_GENERIC, SOL_NETLINK, Refused, attr, be, u16, u32
from tap import equal, say

CLONE_NEWNS, CLONE_NEWUSER, CLONE_NEWNET = 0x20000, 0x10000000, 0x40000000
NETLINK_NO_ENOBUFS, SIOCGSKNS = 5, 0x894c
libc = ctypes.CDLL(None, use_errno=True)
# It cannot tell the members of a multicast group apart.
OLD_KERNEL = os.uname().release.startswith("6.1.")


def members():
    trail, daemon = Client("audit"), Client("tls")
    daemon.sock.setsockopt(SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)
    return trail, daemon


def enter_container():
    """Move to the network namespace of a user's container. Returns the members() that its root has made."""
    ours, theirs = socket.socketpair()
    if not os.fork():
        try:
            # The tests of the user-mode kernel run in a chroot, where no user namespace can be made.
            libc.setns(os.open("/proc/self/ns/mnt", os.O_RDONLY), CLONE_NEWNS)
            os.setuid(1000)
            if not libc.unshare(CLONE_NEWUSER | CLONE_NEWNET):
                made = members()
                theirs.sendmsg([b"x"], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [client.sock.fileno() for client in made]))])
        finally:
            os._exit(0)
    theirs.close()
    sockets = socket.recv_fds(ours, 1, 2)[1]
    os.wait()
    if libc.setns(fcntl.ioctl(sockets[0], SIOCGSKNS), CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "setns")
    clients = Client(), Client()
    for client, fd in zip(clients, sockets):
        client.sock = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_GENERIC, fd)
    return clients


def declare(client, group):
    try:
        client.ask(K["KBROKER_CMD_DAEMON_NEW"], attr(K["KBROKER_A_DAEMON_GROUP"], group))
    except Refused as error:
        raise OSError(error.errno, str(error)) from error


def listener_state():
    return be(Client().dump(K["KBROKER_CMD_LISTENER_GET"])[0][K["KBROKER_A_LISTENER_STATE"]])


def main():
    kbroker("broker", "stop")
    their_trail, their_daemon = enter_container()
    kbroker("broker", "start", "--dir", DIR, "--no-mount")
    Client().ask(K["KBROKER_CMD_LISTENER_NEW"], attr(K["KBROKER_A_LISTENER_ADDRESS"], "0.0.0.0") + u16(K["KBROKER_A_LISTENER_PORT"], 9093) +
                 attr(K["KBROKER_A_LISTENER_CERTIFICATE"], "/unused.pem"))
    Client().ask(K["KBROKER_CMD_LISTENER_SET"], u32(K["KBROKER_A_LISTENER_ID"], 1) +
                 attr(K["KBROKER_A_LISTENER_STATE"], bytes([K["KBROKER_LISTENER_STATE_OPEN"]])))
    waiting, open_ = K["KBROKER_LISTENER_STATE_WAITING"], K["KBROKER_LISTENER_STATE_OPEN"]
    equal("the container's root does not count as the TLS daemon", listener_state(), waiting)
    fails("and cannot declare itself one", errno.EPERM, declare, their_daemon, "tls")
    other = Client()
    declare(other, "links")
    equal("another kind of daemon does not help it", listener_state(), waiting)
    trail, daemon = members()
    if OLD_KERNEL:
        declare(daemon, "tls")
    equal("the machine's root counts", listener_state(), open_)
    daemon.close()
    equal("until it closes its socket", listener_state(), waiting)
    daemon = Client()
    declare(daemon, "tls")
    equal("a declaration counts on every kernel", listener_state(), open_)
    daemon.close()
    equal("and ends with its socket", listener_state(), waiting)
    monitor = subprocess.Popen(("kbroker", "monitor", "--no-state"), stdout=subprocess.PIPE, text=True)
    monitor.stdout.readline()
    subprocess.run(("kbroker", "user", "add", "alice", "--password-file", "-"), input=b"secret\n", stdout=subprocess.DEVNULL, check=True)
    if OLD_KERNEL:
        fails("the machine's root learns that there is no trail", errno.EPERM, next, trail.events(60))
        fails("so does the container's root", errno.EPERM, next, their_trail.events(60))
    else:
        equal("the machine's root gets the audit trail", next(trail.events(60))[0], K["KBROKER_CMD_AUDIT_NTF"])
    say(not list(their_trail.events(0.1)), "the container's root gets nothing of it")
    kbroker("topic", "create", "t")
    say(any(line.startswith("event topic") for line in monitor.stdout), "with or without a trail, the monitor shows changes")
    monitor.terminate()
    monitor.wait()


run(main)

# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of open devices whose broker restarts: S1 to S10 of the ABI text."""
import fcntl
import os
import select
import struct

from device_lib import Thread, drain, info
from queue_lib import READ_ACCEPTS, SET_WORKER
from waits import wait_for

NONBLOCK = os.O_RDONLY | os.O_NONBLOCK
INFO_PAUSED = 1


def paused(fd):
    return bool(info(fd)["flags"] & INFO_PAUSED)


def resumed(*fds):
    wait_for(lambda: not any(map(paused, fds)))


def events(fd):
    poller = select.poll()
    poller.register(fd)
    return sum(mask for _, mask in poller.poll(0))


def waiting(function, *args):
    """Start a call, and return its thread once that sleeps."""
    thread = Thread(function, *args)
    thread.sleeps()
    return thread


def open_as(uid, path, flags):
    os.setegid(uid)
    os.seteuid(uid)
    try:
        return os.open(path, flags)
    finally:
        os.seteuid(0)
        os.setegid(0)


class Follower:
    """Collects the lines of @fd until its end. It blocks, or uses epoll with the flags @trigger."""

    def __init__(self, fd, trigger=None):
        self.fd, self.data = fd, b""
        if "/+" in os.readlink(f"/proc/self/fd/{fd}"):
            fcntl.ioctl(fd, SET_WORKER, struct.pack("=II", 1, READ_ACCEPTS))
        os.set_blocking(fd, trigger is None)
        self.thread = Thread(self.block) if trigger is None else Thread(self.poll, trigger)

    def block(self):
        while data := os.read(self.fd, 65536):
            self.data += data

    def poll(self, trigger):
        with select.epoll() as epoll:
            epoll.register(self.fd, select.EPOLLIN | trigger)
            while epoll.poll() == [(self.fd, select.EPOLLIN)]:
                self.data += drain(self.fd)


def numbers_of(*followers):
    return sorted(int(line) for follower in followers for line in follower.data.split())

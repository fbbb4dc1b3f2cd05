# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of answers: a worker that answers in words, and KBROKER_IOC_ANSWER (J18 to J20 of the ABI text)."""
import ctypes
import fcntl
import os
import re
import struct

from device_lib import DEV, ioc
from queue_lib import Worker, outcome

ANSWER = ioc(1, 22, 48)
LATER, CANCEL, SKIP, REVOKE = range(7, 11)


class Talker(Worker):
    """An open for reading and writing, in the lines format"""

    def __init__(self, name, group, dev=DEV):
        self.fd = -1
        self.fd = os.open(f"{dev}/{name}/+{group}", os.O_RDWR | os.O_NONBLOCK)

    def write(self, text):
        """0, or the name of the errno"""
        return outcome(os.write, self.fd, text.encode())

    def say(self, text):
        return self.write(text + "\n")

    def job(self):
        """The partition, the offset and the attempt of the first job that it holds, or None"""
        with open(f"/proc/self/fdinfo/{self.fd}", encoding="ascii") as info:
            found = re.search(r"^job:\t(\d+):(\d+)\nattempt:\t(\d+)$", info.read(), re.M)
        return found and tuple(map(int, found.groups()))


def answer(worker, kind, first, last=None, partition=0, delay_ms=0, reason=b"", flags=0):
    """0, or the name of the errno"""
    text = ctypes.create_string_buffer(reason)
    if last is None:
        last = first if kind >= CANCEL else 0
    return outcome(fcntl.ioctl, worker.fd, ANSWER,
                   struct.pack("=qiIIIqQII", first, partition, kind, delay_ms, 0, last, ctypes.addressof(text), len(reason), flags))


def reason_of(letter):
    """The reason in a dead letter of queue_lib.dead_letters()"""
    return letter["about"].get("reason")


def look(worker, partition=0):
    """KBROKER_IOC_GET_QUEUE: the flags, some figures by name, and the error of dead letters"""
    state = bytearray(struct.pack("=i", partition).ljust(1416, b"\0"))
    fcntl.ioctl(worker.fd, ioc(3, 26, len(state)), state)
    _, flags, *figures, text = struct.unpack("=iI48q1024s", state)
    places = {"waiting": 11, "working": 14, "state_error": 26, "log_error": 27}
    return {"flags": flags, "dead_error": text.rstrip(b"\0").decode(),
            **{name: figures[place] for name, place in places.items()}}

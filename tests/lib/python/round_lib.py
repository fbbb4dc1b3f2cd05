# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of rounds (A8 to A13 of the ABI text), and of the producer that uses them."""
import ctypes
import errno
import fcntl
import json
import struct
import subprocess

from device_lib import ioc

WRITE_ROUND = ioc(1, 23, 16)
NOWAIT = 1
WRITE = struct.Struct("=QIIqIi")


def write_round(fd, writes, flags=0):
    """Write [(partition, [batch])], and return [(offset, bytes, name of the errno or None)]."""
    kept = []

    def address(data):
        kept.append(ctypes.create_string_buffer(data, len(data)))
        return ctypes.addressof(kept[-1])

    def entry(partition, batches):
        iov = b"".join(struct.pack("PN", address(each), len(each)) for each in batches)
        return WRITE.pack(address(iov), len(batches), partition, 0, 0, 0)

    array = address(b"".join(entry(*each) for each in writes))
    fcntl.ioctl(fd, WRITE_ROUND, struct.pack("=QII", array, len(writes), flags))
    return [(offset, size, errno.errorcode.get(error))
            for *_, offset, size, error in WRITE.iter_unpack(kept[-1].raw)]


class Command:
    """A running "kbroker produce"."""

    def __init__(self, *argv, before=()):
        self.process = subprocess.Popen(
            ("kbroker", *before, "produce", "--json", *argv), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.said, self.summary = "", {}

    def send(self, lines):
        self.process.stdin.write("".join(f"{line}\n" for line in lines))
        self.process.stdin.flush()
        return self

    def end(self):
        """End the input. Return the status, and the records stored, failed and perhaps stored."""
        out, err = self.process.communicate(timeout=250)
        self.said = out + err
        self.summary = json.JSONDecoder().raw_decode(out or "{}")[0]
        counts = (self.summary.get(name, 0) for name in ("safe", "failed", "perhaps_stored"))
        return (self.process.returncode, *counts)

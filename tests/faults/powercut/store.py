# SPDX-License-Identifier: GPL-2.0-only
"""Where the power-cut tests write and read: kbroker's devices and listener, or plain files.

The plain files test the tests, since it is known when they lose data. Every record has its writer,
its place in its batch and a checksum of its own, so that a reader can tell lost, altered, torn and
invented records apart.
"""
import errno
import fcntl
import os
import struct
import subprocess
import time
import zlib

from device_lib import batch
from listener_client import Connection, listen

PARTITIONS = 3
# PowerPC has three bits for the direction.
IOC_LAST_WRITE = 2 << (29 if os.uname().machine.startswith("ppc") else 30) | 24 << 16 | 0xB6 << 8 | 7


def line(phase, writer, seq, at, number, size):
    """Record AT of the NUMBER records in batch SEQ of WRITER."""
    head = f"{phase} {writer} {seq} {at} {number} ".encode()
    body = head + (b"%c" % (97 + (seq + at) % 26)) * size
    return b"%s %08x\n" % (body, zlib.crc32(body))


def parse(text):
    """(phase, writer, seq, at, number) of a record, or None if it is damaged."""
    body, _, check = text.rstrip(b"\n").rpartition(b" ")
    if check != b"%08x" % zlib.crc32(body):
        return None
    phase, writer, seq, at, number, _ = body.split(b" ", 5)
    return phase.decode(), int(writer), int(seq), int(at), int(number)


def run(*argv):
    done = subprocess.run(argv, capture_output=True, text=True, check=False, timeout=100)
    if done.returncode:
        raise RuntimeError(f"{' '.join(argv)}: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


class Broker:
    """Topics of kbroker, through its devices and its listener."""

    def __init__(self, directory):
        self.directory = os.path.join(directory, "broker")

    def start(self, *configs):
        os.makedirs(self.directory, exist_ok=True)
        run("kbroker", "broker", "start", "--dir", self.directory, *(f"--config={config}" for config in configs))

    def stop(self):
        run("kbroker", "broker", "stop")

    def create(self, phase, lazy):
        """A topic for a phase; lazy ones acknowledge before they sync."""
        config = ["--config", "segment.bytes=65536"]
        if lazy:
            config += ["--config", "flush.policy=async"]
        run("kbroker", "topic", "create", phase, "--partitions", str(PARTITIONS), *config)

    def writer(self, phase, partition):
        """The writers of the last partition use its .pipe node, where close() acknowledges."""
        suffix = ".pipe" if partition == PARTITIONS - 1 else ""
        fd = os.open(f"/dev/kbroker/{phase}/{partition}{suffix}", os.O_WRONLY)

        def write(data, number):
            done = os.write(fd, data)
            if done != len(data):
                raise RuntimeError(f"wrote {done} of {len(data)}")
            if suffix:
                os.close(os.dup(fd))
            where, records, base, _ = struct.unpack("=iIqq", fcntl.ioctl(fd, IOC_LAST_WRITE, bytes(24)))
            if where != partition or records != number:
                raise RuntimeError(f"{records} records in {where} instead of {number} in {partition}")
            return base
        write.close = lambda: os.close(fd)
        return write

    def listen(self):
        listen()

    def client(self, phase, partition):
        """Like writer(), but as a Kafka client with acks=1."""
        connection = Connection()

        def write(data, _):
            error, base, _ = connection.produce(phase, partition, batch(data.splitlines()), acks=1)
            if error:
                raise RuntimeError(f"Produce failed with error {error}")
            return base
        write.close = connection.close
        return write

    def read(self, phase, partition):
        """Every record, or None if there is no such topic."""
        try:
            fd = os.open(f"/dev/kbroker/{phase}/{partition}", os.O_RDONLY | os.O_NONBLOCK)
        except OSError as error:
            if error.errno in (errno.ENOENT, errno.ENODEV, errno.ENXIO):
                return None
            raise
        data = b""
        while True:
            try:
                part = os.read(fd, 1 << 20)
            except BlockingIOError:
                break
            if not part:
                break
            data += part
        os.close(fd)
        return data.splitlines(keepends=True)


class PlainFiles:
    """Files, appended to and synced: lazy ones are not synced."""

    def __init__(self, directory):
        self.directory = os.path.join(directory, "plain")
        self.lazy = {}

    def start(self):
        os.makedirs(self.directory, exist_ok=True)
        for name in os.listdir(self.directory):
            self.cut(os.path.join(self.directory, name))

    def cut(self, path):
        """Drop a torn tail, as the module does: whole batches are left."""
        good = at = left = 0
        with open(path, "r+b") as text:
            for part in text:
                at += len(part)
                record = parse(part) if part.endswith(b"\n") else None
                if not record:
                    break
                left = (left or record[4]) - 1
                if not left:
                    good = at
            text.truncate(good)

    def stop(self):
        pass

    def path(self, phase, partition):
        return os.path.join(self.directory, f"{phase}-{partition}")

    def create(self, phase, lazy):
        self.lazy[phase] = lazy
        for partition in range(PARTITIONS):
            with open(self.path(phase, partition), "xb"):
                pass
        os.sync()

    def writer(self, phase, partition):
        fd = os.open(self.path(phase, partition), os.O_WRONLY | os.O_APPEND)

        def write(data, _):
            os.write(fd, data)
            if self.lazy[phase]:
                time.sleep(0.01)
            else:
                os.fsync(fd)
            return -1
        write.close = lambda: os.close(fd)
        return write

    client = writer

    def listen(self):
        pass

    def read(self, phase, partition):
        try:
            with open(self.path(phase, partition), "rb") as text:
                lines = text.read().splitlines(keepends=True)
        except FileNotFoundError:
            return None
        return lines

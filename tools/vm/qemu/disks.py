#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The disks of "tools/vm/qemu/run --volatile-disks": each has a volatile write cache and flushes of its own.

This server runs on the host and prints its port. The machine uses it through tests/lib/python/disks_lib.py and
the kernel's NBD driver, which passes FUA on; QEMU's own disks turn FUA into a flush of the whole cache.

A write is stable when it completes with FUA, or when its disk gets a flush after it has completed. Writes
complete late, so that a flush does not cover one that the kernel has not waited for. Discards are ignored.

A connection begins with a line of JSON. ["attach", NUMBER] makes it the NBD connection of that disk, without
a handshake. Any other line calls a method of Rack, and is answered with an empty line.
"""
import json
import random
import select
import socket
import struct
import threading
from collections.abc import Callable

SECTOR = 512
SECTORS_PER_BLOCK = 8
ZEROS = bytes(SECTOR)
# A write completes when its disk has had no request for so many seconds.
WRITE_SECONDS = 0.001

REQUEST, REQUEST_MAGIC = struct.Struct(">IHHQQI"), 0x25609513
REPLY, REPLY_MAGIC = struct.Struct(">IIQ"), 0x67446698
READ, WRITE, DISCONNECT, FLUSH, TRIM = range(5)
FUA = 1

Sectors = dict[int, bytes]


class Disk:
    """The sectors that are stable, and the newer ones in the cache"""

    def __init__(self) -> None:
        self.stable: Sectors = {}
        self.cache: Sectors = {}

    def read(self, offset: int, length: int) -> bytes:
        numbers = range(offset // SECTOR, (offset + length) // SECTOR)
        return b"".join(self.cache.get(n) or self.stable.get(n, ZEROS) for n in numbers)

    def write(self, offset: int, data: bytes, fua: bool) -> None:
        for at in range(0, len(data), SECTOR):
            number = (offset + at) // SECTOR
            self.cache.pop(number, None)
            (self.stable if fua else self.cache)[number] = data[at:at + SECTOR]

    def flush(self) -> None:
        self.stable.update(self.cache)
        self.cache = {}

    def image(self, survives: Callable[[], bool]) -> Sectors:
        """Returns the stable sectors, and each cached block of 4 KiB for which SURVIVES says so."""
        kept = {block for block in sorted({n // SECTORS_PER_BLOCK for n in self.cache}) if survives()}
        return self.stable | {n: data for n, data in self.cache.items() if n // SECTORS_PER_BLOCK in kept}


class Rack:
    """All disks. One lock covers them, so that an image shows them at one moment."""

    def __init__(self) -> None:
        self.lock = threading.Condition()
        self.disks: dict[int, Disk] = {}
        self.images: dict[str, dict[int, Sectors]] = {}
        self.held = False
        self.honours_fua = True

    def honour_fua(self, honours: bool) -> None:
        """Plants a fault or removes it: a FUA write stays in the cache, like any other."""
        self.honours_fua = honours

    def hold(self) -> None:
        """Nothing becomes stable until release(): a disk stops at its next flush or FUA write."""
        self.held = True

    def release(self) -> None:
        self.held = False
        self.lock.notify_all()

    def save(self, name: str, share: float, seed: str) -> None:
        """Keeps what the disks hold if the power fails now and that share of their caches is written."""
        rng = random.Random(seed)
        self.images[name] = {n: disk.image(lambda: rng.random() < share) for n, disk in sorted(self.disks.items())}

    def load(self, name: str) -> None:
        for number, disk in self.disks.items():
            disk.stable, disk.cache = dict(self.images[name][number]), {}

    def erase(self) -> None:
        self.images = {}
        for disk in self.disks.values():
            disk.stable, disk.cache = {}, {}


def receive(peer: socket.socket, length: int) -> bytes:
    data = bytearray()
    while len(data) < length:
        # The machine's network waits for the acknowledgement of the first part of a large request.
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        part = peer.recv(length - len(data))
        if not part:
            raise EOFError
        data += part
    return bytes(data)


def receive_line(peer: socket.socket) -> bytes:
    line = b""
    while not line.endswith(b"\n"):
        line += receive(peer, 1)
    return line


def serve_disk(rack: Rack, disk: Disk, peer: socket.socket) -> None:
    writes: list[tuple[int, int, bytes, bool]] = []
    while True:
        if writes and not select.select([peer], [], [], WRITE_SECONDS)[0]:
            for handle, offset, data, fua in writes:
                with rack.lock:
                    rack.lock.wait_for(lambda: not (fua and rack.held))
                    disk.write(offset, data, fua)
                peer.sendall(REPLY.pack(REPLY_MAGIC, 0, handle))
            writes = []
        magic, flags, command, handle, offset, length = REQUEST.unpack(receive(peer, REQUEST.size))
        if magic != REQUEST_MAGIC or command > TRIM:
            raise ValueError(f"not a request of NBD: magic {magic:#x}, command {command}")
        if command == DISCONNECT:
            return
        if command == WRITE:
            fua = bool(flags & FUA) and rack.honours_fua
            writes.append((handle, offset, receive(peer, length), fua))
            continue
        with rack.lock:
            if command == FLUSH:
                rack.lock.wait_for(lambda: not rack.held)
                disk.flush()
            data = disk.read(offset, length) if command == READ else b""
        peer.sendall(REPLY.pack(REPLY_MAGIC, 0, handle) + data)


def serve(rack: Rack, peer: socket.socket) -> None:
    commands: dict[str, Callable[..., None]] = {
        "honour_fua": rack.honour_fua,
        "hold": rack.hold, "release": rack.release, "save": rack.save, "load": rack.load, "erase": rack.erase}
    with peer:
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            while True:
                command, *arguments = json.loads(receive_line(peer))
                if command == "attach":
                    break
                with rack.lock:
                    commands[command](*arguments)
                peer.sendall(b"\n")
            with rack.lock:
                disk = rack.disks.setdefault(arguments[0], Disk())
            peer.sendall(b"\n")
            serve_disk(rack, disk, peer)
        except (EOFError, ConnectionError):
            pass    # The machine was turned off.


def main() -> None:
    rack = Rack()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        print(listener.getsockname()[1], flush=True)
        while True:
            threading.Thread(target=serve, args=(rack, listener.accept()[0]), daemon=True).start()


if __name__ == "__main__":
    main()

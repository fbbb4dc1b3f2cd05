# SPDX-License-Identifier: GPL-2.0-only
"""The floors: the speed of the host's disk and loopback without a broker.

Each function prepares a run. It takes a stack that is closed after the row, and --shrink.
"""
import contextlib
import fcntl
import mmap
import multiprocessing
import os
import random
import socket
import tempfile
import time
from typing import IO

from bench_lib import call
from programs import BACKUP_MIB
from subjects import LOOPBACK
from timed.clients import RATE
from timed.results import Figures
from timed.rounds import Run
from timed.servers import DATA
from timing import TICK, beside_deletion, latencies, throughput
from wire import MIB, MIB_RECORDS, receive

# A record with its key and its framing in a batch
RECORD_BYTES = 1050
BLOCK, RING_MIB, COPY_MIB, SYNC_MIB, DELETED_MIB = 4096, 16, 64, 4, 512
# Direct writes need aligned memory, and no disk can compress these bytes.
NOISE = memoryview(mmap.mmap(-1, MIB))
NOISE[:] = random.randbytes(MIB)


def new_file(stack: contextlib.ExitStack) -> IO[bytes]:
    """Writes bypass the page cache if the file system allows that."""
    file = stack.enter_context(tempfile.NamedTemporaryFile(dir=DATA, buffering=0))
    with contextlib.suppress(OSError):
        fcntl.fcntl(file, fcntl.F_SETFL, os.O_DIRECT)
    return file


def append(file: IO[bytes], mib: int) -> float:
    """Write and sync, and return the number of records that have this size."""
    for _ in range(mib):
        if file.write(NOISE) != MIB:
            raise SystemExit(f"{DATA} is full")
    os.fdatasync(file)
    return mib * MIB / RECORD_BYTES


class SyncedFile:
    """Its blocks are written in advance, so a sync has no metadata to write."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.file, self.at = new_file(stack), 0
        append(self.file, RING_MIB + 1)

    def write(self, records: int = 1) -> None:
        size = (records * RECORD_BYTES + BLOCK - 1) // BLOCK * BLOCK
        self.at += os.pwrite(self.file.fileno(), NOISE[:size], self.at % (RING_MIB * MIB))
        os.fdatasync(self.file)


def disk(stack: contextlib.ExitStack, _: int) -> Run:
    """The file stays until the row ends, because freeing its blocks would disturb the next run."""
    file = new_file(stack)
    return lambda seconds: throughput(lambda: append(file, SYNC_MIB), seconds)


def synced_file(stack: contextlib.ExitStack, _: int) -> Run:
    """Like the brokers' client, it writes once in a tick, and times a record from its due time."""
    def run(seconds: float) -> Figures:
        times: list[float] = []
        began = time.monotonic()
        while (now := time.monotonic() - began) < seconds:
            due = range(len(times), int(now * RATE) + 1)[:MIB // RECORD_BYTES]
            file.write(len(due))
            done = time.monotonic() - began
            times += [done - record / RATE for record in due]
            if (rest := now - now % TICK + TICK - done) > 0:
                time.sleep(rest)
        return latencies(times, now)

    file = SyncedFile(stack)
    return run


def deletion(stack: contextlib.ExitStack, shrink: int) -> Run:
    def run(seconds: float) -> Figures:
        large = new_file(stack)
        append(large, DELETED_MIB // shrink)
        return beside_deletion(file.write, large.close, large.tell(), seconds)

    file = SyncedFile(stack)
    return run


def file_copy(stack: contextlib.ExitStack, shrink: int) -> Run:
    """cp and sync, from the page cache. The copies stay until the row ends."""
    def run(_: float) -> Figures:
        target = stack.enter_context(tempfile.NamedTemporaryFile(dir=DATA)).name
        source.seek(0)
        while source.read(MIB):
            pass
        began = time.monotonic()
        call(["cp", "--reflink=never", source.name, target])
        call(["sync", target])
        seconds = time.monotonic() - began
        if (size := os.path.getsize(target)) != source.tell():
            raise SystemExit(f"the copy has {size} bytes instead of {source.tell()}")
        return {"records_per_second": size * MIB_RECORDS / MIB / seconds, "seconds": seconds}

    source = stack.enter_context(tempfile.NamedTemporaryFile(dir=DATA, buffering=0))
    append(source, BACKUP_MIB // shrink)
    return run


def answer(link: socket.socket) -> None:
    data, at = memoryview(bytes(NOISE) * COPY_MIB), 0
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    with contextlib.suppress(KeyboardInterrupt):
        while link.recv(1):
            link.sendall(data[at:at + MIB])
            at = (at + MIB) % len(data)


def copy(stack: contextlib.ExitStack, _: int) -> Run:
    """Another process answers each request with a MiB from its memory."""
    def fetch() -> float:
        link.sendall(b"?")
        return len(receive(link, buffer)) / RECORD_BYTES

    with socket.create_server((LOOPBACK, 0)) as listener:
        link = stack.enter_context(socket.create_connection(listener.getsockname()))
        with listener.accept()[0] as accepted:
            server = multiprocessing.get_context("fork").Process(target=answer, args=(accepted,))
            server.start()
    stack.callback(server.join)
    stack.callback(server.kill)
    buffer = memoryview(bytearray(MIB))
    fetch()
    return lambda seconds: throughput(fetch, seconds)

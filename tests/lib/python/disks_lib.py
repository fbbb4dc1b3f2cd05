# SPDX-License-Identifier: GPL-2.0-only
"""The machine's side of "tools/vm/qemu/run --volatile-disks"; tools/vm/qemu/disks.py describes the disks."""
import contextlib
import fcntl
import json
import os
import signal
import socket
import subprocess
import threading
from collections.abc import Iterator

from waits import comes_true

DISK_BYTES = 512 << 20
NBD_SET_SOCK, NBD_SET_BLKSIZE, NBD_DO_IT, NBD_SET_SIZE_BLOCKS, NBD_SET_FLAGS = 0xAB00, 0xAB01, 0xAB03, 0xAB07, 0xAB0A
NBD_HAS_FLAGS, NBD_SEND_FLUSH, NBD_SEND_FUA, NBD_SEND_TRIM = 1, 4, 8, 32
BLKFLSBUF = 0x1261


def connect() -> socket.socket:
    host, port = os.environ["KB_VOLATILE_DISKS"].split(":")
    server = socket.socket()
    server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    server.connect((host, int(port)))
    return server


def call(server: socket.socket, *words: object) -> None:
    server.sendall(json.dumps(words).encode() + b"\n")
    if server.recv(1) != b"\n":
        raise RuntimeError(f"the server of the disks refused {words}")


def sysfs(device: str, name: str) -> str:
    return f"/sys/block/{os.path.basename(device)}/{name}"


def attribute(device: str, name: str) -> str:
    with open(sysfs(device, name), encoding="ascii") as text:
        return text.read().strip()


def keep_attached(fd: int) -> None:
    # The driver takes any signal as an order to disconnect.
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    fcntl.ioctl(fd, NBD_DO_IT)


class Disks:
    """COUNT empty disks, named by .devices. They exist as long as this process.

    All have FUA, except for those whose numbers are in WITHOUT_FUA.
    """

    def __init__(self, count: int, without_fua: tuple[int, ...] = ()) -> None:
        subprocess.run(("modprobe", "nbd", f"nbds_max={count}", "max_part=0"), check=True)
        self.server = connect()
        self.devices = [f"/dev/nbd{number}" for number in range(count)]
        self.fds = [os.open(device, os.O_RDWR) for device in self.devices]
        for number, (device, fd) in enumerate(zip(self.devices, self.fds)):
            with connect() as server:
                call(server, "attach", number)
                fcntl.ioctl(fd, NBD_SET_SOCK, server.fileno())
            fcntl.ioctl(fd, NBD_SET_BLKSIZE, 512)
            fcntl.ioctl(fd, NBD_SET_SIZE_BLOCKS, DISK_BYTES // 512)
            fua = 0 if number in without_fua else NBD_SEND_FUA
            fcntl.ioctl(fd, NBD_SET_FLAGS, NBD_HAS_FLAGS | NBD_SEND_FLUSH | fua | NBD_SEND_TRIM)
            threading.Thread(target=keep_attached, args=(fd,), daemon=True).start()
            if not comes_true(lambda: attribute(device, "size") != "0" and
                              attribute(device, "queue/write_cache") == "write back" and
                              attribute(device, "queue/fua") == ("1" if fua else "0")):
                raise RuntimeError(f"{device} does not come up with the right kind of write cache")

    @contextlib.contextmanager
    def ignoring_fua(self) -> Iterator[None]:
        """Meanwhile the disks take a FUA write for an ordinary one."""
        call(self.server, "honour_fua", False)
        try:
            yield
        finally:
            call(self.server, "honour_fua", True)

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        """Nothing becomes stable meanwhile, on any disk: flushes and FUA writes wait."""
        call(self.server, "hold")
        try:
            yield
        finally:
            call(self.server, "release")

    def save(self, name: str, share: float = 0, seed: str = "") -> None:
        """Keeps an image of all disks: what is stable, and that share of the blocks in their caches."""
        call(self.server, "save", name, share, seed)

    def load(self, name: str) -> None:
        """Puts an image on the disks, which nothing may use."""
        self.replace("load", name)

    def erase(self) -> None:
        """Empties the disks, which nothing may use, and forgets all images."""
        self.replace("erase")

    def replace(self, *words: object) -> None:
        # The page cache has blocks of the old contents, since the devices stay open.
        for fd in self.fds:
            fcntl.ioctl(fd, BLKFLSBUF)
        call(self.server, *words)


def set_flushes(device: str, sent: bool) -> None:
    """Without flushes the kernel believes that the disk has no cache, and omits FUA, too."""
    with open(sysfs(device, "queue/write_cache"), "w", encoding="ascii") as text:
        text.write("write back" if sent else "write through")

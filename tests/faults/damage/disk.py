# SPDX-License-Identifier: GPL-2.0-only
"""An ext4 in memory that can be copied, lose its power, and get an unreadable block."""
import contextlib
import ctypes
import errno
import fcntl
import os
import pathlib
import re
import struct
import subprocess

from network import libc
from waits import wait_for

BLOCK = 4096
BLOCKS = 32768
CHUNK = 16 * BLOCK
FIBMAP, BLKRASET, BLKFLSBUF, LOOP_SET_CAPACITY = 1, 0x1262, 0x1261, 0x4C07
EXT4_IOC_MOVE_EXT, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0xC028660F, 0x8004587D, 2
MS_NOATIME = 1024
# This file owns the last block of the disk.
DONOR = "lost+found/last"


@contextlib.contextmanager
def opened(path, flags=os.O_RDONLY):
    fd = os.open(path, flags)
    try:
        yield fd
    finally:
        os.close(fd)


def is_unreadable(fd, position):
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    try:
        os.pread(fd, 1, position)
    except OSError as error:
        return error.errno == errno.EIO
    return False


def read(path):
    """Return the bytes of a file, with zeros for its unreadable blocks."""
    with opened(path) as fd:
        size, data = os.fstat(fd).st_size, b""
        while len(data) < size:
            try:
                more = os.pread(fd, size - len(data), len(data))
            except OSError:
                more = bytes(min(BLOCK, size - len(data)))
            if not more:
                break
            data += more
    return data


class Disk:
    empty = unread = None

    def __init__(self, number):
        self.root = pathlib.Path(f"/run/disk{number}")
        self.root.mkdir()
        self.file = f"{self.root}.img"
        self.image = os.open(self.file, os.O_RDWR | os.O_CREAT)
        self.has_bad_block = False
        os.ftruncate(self.image, BLOCKS * BLOCK)
        if not Disk.empty:
            Disk.empty = self.format()
        self.device = subprocess.check_output(("losetup", "--show", "-f", self.file)).strip()
        self.loop = os.open(self.device, os.O_RDONLY)

    def format(self):
        last = BLOCKS - 1
        subprocess.run(("mkfs.ext4", "-q", "-b", str(BLOCK), "-N", "1024", "-J", "size=4", "-e",
                        "remount-ro", "-E", "lazy_itable_init=0", self.file), check=True)
        steps = ("cd lost+found", "write /dev/null last", f"setb {last}", f"bmap last 0 {last}",
                 f"sif last size {BLOCK}", "sif last mode 0100600")
        subprocess.run(("debugfs", "-w", "-f", "-", self.file), input="\n".join(steps), text=True,
                       capture_output=True, check=True)
        # debugfs leaves the counts of blocks wrong. The status 1 says that they were corrected.
        done = subprocess.run(("e2fsck", "-fy", self.file), capture_output=True, check=False)
        assert done.returncode <= 1, done
        return self.save()

    def save(self):
        """Return a copy of the disk, which must not be mounted."""
        chunks, zeros, at = [], bytes(CHUNK), 0
        while True:
            try:
                at = os.lseek(self.image, at, os.SEEK_DATA)
            except OSError as error:
                assert error.errno == errno.ENXIO
                return chunks
            if (data := os.pread(self.image, CHUNK, at)) != zeros:
                chunks.append((at, data.rstrip(b"\0")))
            at += CHUNK

    def load(self, chunks):
        self.unmount()
        self.has_bad_block = False
        os.ftruncate(self.image, 0)
        for at, data in chunks:
            os.pwrite(self.image, data, at)
        fcntl.ioctl(self.loop, BLKFLSBUF)
        self.mount()

    def resize(self, blocks):
        os.ftruncate(self.image, blocks * BLOCK)
        fcntl.ioctl(self.loop, LOOP_SET_CAPACITY)

    def read_ahead(self, wanted):
        """Read-ahead uses large folios, in which a bad block makes its neighbours fail, too."""
        fcntl.ioctl(self.loop, BLKRASET, 512 if wanted else 0)

    def mount(self):
        self.resize(BLOCKS)
        if libc.mount(self.device, bytes(self.root), b"ext4", MS_NOATIME,
                      b"no_prefetch_block_bitmaps"):
            raise OSError(ctypes.get_errno(), f"cannot mount {self.root}")
        if self.has_bad_block:
            self.resize(BLOCKS - 1)

    def unmount(self):
        if self.root.is_mount():
            wait_for(lambda: not libc.umount(bytes(self.root)))

    def cut(self):
        """Nothing more reaches the disk until it is mounted again."""
        with opened(self.root) as fd:
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))

    def break_block(self, name, number):
        """Move a block of a file to the end of the disk, and let the device end before it."""
        with opened(self.root / name, os.O_RDWR) as fd, \
                opened(self.root / DONOR, os.O_RDWR) as donor:
            # A hole has no block to move.
            os.pwrite(fd, os.pread(fd, BLOCK, number * BLOCK), number * BLOCK)
            os.fsync(fd)
            fcntl.ioctl(fd, EXT4_IOC_MOVE_EXT, struct.pack("IIQQQQ", 0, donor, number, 0, 1, 0))
            os.fsync(fd)
            assert fcntl.ioctl(fd, FIBMAP, struct.pack("I", number)) == struct.pack("I", BLOCKS - 1)
            self.has_bad_block = True
            self.resize(BLOCKS - 1)
            wait_for(lambda: is_unreadable(fd, number * BLOCK), 10)

    def entries(self, folder=""):
        """Yield the name and the os.DirEntry of everything but directories."""
        for entry in sorted(os.scandir(f"{self.root}/{folder}"), key=lambda each: each.name):
            if not entry.is_dir():
                yield folder + entry.name, entry
            elif entry.name != "lost+found":
                yield from self.entries(f"{folder}{entry.name}/")

    def files(self):
        """Return {name: bytes}. One zero stands for the megabytes of a file in @unread."""
        found = {}
        for name, entry in self.entries():
            with contextlib.suppress(FileNotFoundError):
                found[name] = b"\0" if re.search(self.unread, name) else \
                    read(entry.path) if entry.is_file() else b""
        return found

    def listing(self):
        lines = []
        for name, entry in self.entries():
            with contextlib.suppress(FileNotFoundError):
                lines.append(f"{entry.stat().st_size:9} {name}")
        return "\n".join(lines)

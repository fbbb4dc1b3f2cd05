# SPDX-License-Identifier: GPL-2.0-only
"""Makes a node sick and well again: its disk, its link and its helper processes.

    def main(nodes):
        nodes[0].drive.hang()
        ...
        nodes[0].drive.resume()

    run(main, kind=Patient, disk=160, failover=True)
"""
import contextlib
import fcntl
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import threading
import time

from clock_lib import simulated
from cluster_nodes import ROOT, Node
from network import BRIDGE, ip, libc
from waits import wait_for

FIFREEZE, FITHAW, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0xC0045877, 0xC0045878, 0x8004587D, 2
HELPERS = ("kbroker-tlsd", "kbrokerd-names", "kbrokerd-opener", "kbrokerd-disk", "kbrokerd-client")


def _ioctl(path, request, argument=0):
    fd = os.open(path, os.O_RDONLY)
    try:
        fcntl.ioctl(fd, request, argument)
    finally:
        os.close(fd)


def _new_device(image, mib, *options):
    with open(image, "wb") as file:
        file.truncate(mib << 20)
    subprocess.run(("mkfs.ext4", "-q", "-F", "-m", "0", *options, image), check=True)
    return subprocess.check_output(("losetup", "--show", "-f", image), text=True).strip()


def _mount(device, path, options):
    os.makedirs(path, exist_ok=True)
    subprocess.run(("mount", "-o", f"noinit_itable,{options}", device, path), check=True)


def _unmount(path):
    wait_for(lambda: not libc.umount(path.encode()), 200)
    # "ip netns exec" has copied the mount to other namespaces. They lose it with the directory.
    # The broker may restore some of its files meanwhile.
    shutil.rmtree(path, onerror=lambda *_: subprocess.run(("rm", "-rf", path), check=True))


class Drive:
    """An ext4 of @mib MiB, mounted at @path.

    The user-mode kernel has no device mapper. So the image is on a file system of its own, the
    platter, and the device completes no write while the platter is frozen.
    """

    def __init__(self, path, mib=160):
        self.path, self.platter = str(path), f"{path}.platter"
        self.stalls = contextlib.ExitStack()
        self.failed = self.mounted = False
        below = _new_device(f"{path}.img", mib + mib // 16 + 8,
                            "-b", "4096", "-N", "16", "-O", "^has_journal")
        _mount(below, self.platter, "nobarrier,noatime")
        subprocess.run(("losetup", "-d", below), check=True)    # once it is unmounted
        self.device = _new_device(f"{self.platter}/image", mib)
        self.mount()

    def _freeze(self, path):
        self.resume()
        _ioctl(path, FIFREEZE)
        self.stalls.callback(_ioctl, path, FITHAW)

    def freeze(self):
        """Writers block before they change anything, as during a snapshot."""
        self._freeze(self.path)

    def hang(self):
        """Writes reach the page cache, but no sync ends."""
        self._freeze(self.platter)

    def slow(self, seconds=2):
        """The device completes its writes only every so many seconds."""
        def stutter():
            while not cured.wait(seconds):
                _ioctl(self.platter, FITHAW)
                time.sleep(0.001 if simulated() else 0.05)
                _ioctl(self.platter, FIFREEZE)

        self.hang()
        cured, thread = threading.Event(), threading.Thread(target=stutter, daemon=True)
        thread.start()
        self.stalls.callback(thread.join)
        self.stalls.callback(cured.set)

    def resume(self):
        """End freeze(), hang() or slow(). A process that waits for the disk cannot die before."""
        self.stalls.close()

    def fail(self):
        """Reads and writes fail with EIO until repair(). What was not synced is lost."""
        self.resume()
        _ioctl(self.path, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        self.failed = True

    def abort(self):
        """The file system aborts until repair(). The test must allow "EXT4-fs error"."""
        self.resume()
        name = os.path.basename(self.device)
        pathlib.Path("/sys/fs/ext4", name, "trigger_fs_error").write_bytes(b"planted")
        self.failed = True

    def repair(self):
        """Check the file system and mount it again. Stop its users first."""
        self.unmount()
        # An abort writes the superblock past the journal, which can break the list of orphans.
        # "e2fsck -p" leaves that to an operator.
        done = subprocess.run(("e2fsck", "-y", self.device), capture_output=True, check=False)
        assert done.returncode <= 1, done
        self.failed = False
        self.mount()

    def mount(self):
        _mount(self.device, self.path, "errors=remount-ro")
        self.mounted = True

    def unmount(self):
        """Leave an empty mount point. Stop the users first."""
        self.resume()
        if self.mounted:
            _unmount(self.path)
            os.mkdir(self.path)
        self.mounted = False

    def remove(self):
        self.unmount()
        subprocess.run(("losetup", "-d", self.device), check=True)
        _unmount(self.platter)
        os.unlink(f"{self.path}.img")


def lose_packets(host, percent):
    """The switch loses so many of the packets for a network.Host."""
    subprocess.run(("tc", "qdisc", "replace", "dev", f"kbv{host.id}", "root", "netem", "loss",
                    f"{percent}%"), check=True)


def _set_port(host, mtu, segments):
    # A packet that is yet to be cut into segments passes any MTU, so the host must cut its own.
    limit = ("gso_max_segs", str(segments))
    ip("-n", host.net, "link", "set", "eth0", *limit)
    ip("link", "set", f"kbv{host.id}", "mtu", str(mtu))
    # The bridge would take the lowest MTU of its ports.
    ip("link", "set", BRIDGE, "mtu", "1500")


def drop_large_packets(host, mtu=1000):
    """The switch silently drops all larger packets from the host, and some of those for it."""
    _set_port(host, mtu, 1)


def mend_link(host):
    subprocess.run(("tc", "qdisc", "del", "dev", f"kbv{host.id}", "root"),
                   stderr=subprocess.DEVNULL, check=False)
    _set_port(host, 1500, 65535)


def helpers(host, name):
    """Return the ids of the host's processes that have this one of the names in HELPERS."""
    net, found = os.stat(f"/run/netns/{host.net}"), []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if pathlib.Path("/proc", pid, "comm").read_bytes() == f"{name}\n".encode() and \
                    os.path.samestat(os.stat(f"/proc/{pid}/ns/net"), net):
                found.append(int(pid))
    return found


def kill_helper(host, name, how=signal.SIGKILL):
    """Return the ids of the processes that got the signal."""
    found = helpers(host, name)
    for pid in found:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, how)
    return found


class Patient(Node):
    """A node whose broker's directory is on .drive"""

    # The daemon's directory is on that drive, too.
    one_disk = False
    drive = None

    def add_disk(self, size):
        self.disk = f"{ROOT}/disk{self.id}"
        self.drive = Drive(self.disk, size)
        self.dir = f"{self.disk}/broker"
        if self.one_disk:
            self.daemon_dir = f"{self.disk}/daemon"

    def tell(self):
        self.drive.resume()
        with contextlib.suppress(OSError):
            super().tell()

    def end(self):
        self.drive.resume()
        self.disk = None
        super().end()
        self.drive.remove()

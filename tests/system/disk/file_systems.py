#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# allow: EXT4-fs|XFS|BTRFS|JBD2|I/O error|kbroker:|WARNING: .* fs/btrfs/
"""What is acknowledged is on the disk, on each file system that is supported:
no write returns without a flush of the device, each round of syncs has a flush
of its own, nothing is acknowledged once the file system has given up, and
what was acknowledged before is there when it is mounted again.
"""
import contextlib
import ctypes
import fcntl
import glob
import itertools
import json
import os
import shutil
import struct
import subprocess
import threading

import device_lib as t
from tap import equal, say
from waits import comes_true, wait_for

TOP = "/run/file_systems"
WRITERS, WRITES = 4, 150
PARTITIONS = 8
FS_IOC_SHUTDOWN = 0x8004587D    # the same for ext4 and xfs
NO_LOG_FLUSH = struct.pack("I", 2)
MAPPED, MAPPED_MIB = "file_systems", 128
libc = ctypes.CDLL(None, use_errno=True)


def command(*argv):
    subprocess.run(argv, check=True, stdout=subprocess.DEVNULL)


def flushes(disk):
    with open(f"/sys/block/{disk}/stat", encoding="ascii") as stat:
        return int(stat.read().split()[15])


def rounds():
    described = json.loads(t.kbroker("broker", "describe", "--json"))
    return described["sync_rounds"]


def write_counting(path, disk, unflushed):
    """Each write must see at least one flush begin and end."""
    fd = os.open(path, os.O_WRONLY)
    for i in range(WRITES):
        before = flushes(disk)
        os.write(fd, b"%d\n" % i)
        if flushes(disk) == before:
            unflushed.append(i)
    os.close(fd)


def check_flushes(name, disk):
    paths = t.topic("busy", 2)
    unflushed = []
    writers = [threading.Thread(target=write_counting, args=(paths[i % 2], disk, unflushed)) for i in range(WRITERS)]
    flushed, synced = flushes(disk), rounds()
    for writer in writers:
        writer.start()
    for writer in writers:
        writer.join()
    equal(f"{name}: each of {WRITERS * WRITES} writes waits for a flush of the device", len(unflushed), 0)
    # A write also sees the flush of the round before its own, so only the totals show a round without one.
    synced, flushed = rounds() - synced, flushes(disk) - flushed
    print(f"# {name}: {synced} rounds, {flushed} flushes", flush=True)
    say(WRITES <= synced <= flushed, f"{name}: there are at least as many flushes as rounds of syncs")


def late_is_synced():
    described = t.kbroker("partition", "describe", "late").splitlines()
    return all(line.endswith("\t0 B") for line in described if line.startswith("unsynced"))


def shut_down(top):
    root = os.open(top, os.O_RDONLY)
    fcntl.ioctl(root, FS_IOC_SHUTDOWN, NO_LOG_FLUSH)
    os.close(root)


def map_disk(target, *arguments, create=False):
    """Set what the device MAPPED consists of."""
    table = f"0 {MAPPED_MIB << 11} {target} {' '.join(arguments)}"
    if create:
        return command("dmsetup", "create", MAPPED, "--table", table)
    command("dmsetup", "suspend", "--nolockfs", MAPPED)
    command("dmsetup", "load", MAPPED, "--table", table)
    return command("dmsetup", "resume", MAPPED)


def abort(top, loop):
    """btrfs cannot be shut down. It gives up when a commit fails, though the disk works again afterwards."""
    with open(f"{top}/change", "wb"):
        pass
    map_disk("error")
    subprocess.run(("sync", "-f", top), check=False, stderr=subprocess.DEVNULL)
    map_disk("linear", loop, "0")
    say(os.statvfs(top).f_flag & os.ST_RDONLY, "btrfs: it has aborted")


def give_up(name, top, loop):
    if name == "btrfs":
        abort(top, loop)
    else:
        shut_down(top)


def check_shutdown(name, top, loop):
    """The data is on the disk, what points to it is not, and then the file system gives up."""
    paths = t.topic("late", PARTITIONS, "flush.policy=async", "flush.ms=3600000")
    fds = [os.open(path, os.O_WRONLY) for path in paths]
    # The broker syncs by itself every few seconds. Begin right after it did.
    for fd in fds:
        os.write(fd, b"x\n")
    wait_for(late_is_synced)
    for fd in fds:
        os.write(fd, b"x" * 1000 + b"\n")
    for path in glob.glob(f"{top}/dir/late-*/*.log"):
        fd = os.open(path, os.O_RDONLY)
        if libc.sync_file_range(fd, ctypes.c_int64(0), ctypes.c_int64(0), 7):
            raise OSError(ctypes.get_errno(), "sync_file_range")
        os.close(fd)
    give_up(name, top, loop)
    results = [syncer.result() for syncer in [t.Thread(os.fsync, fd) for fd in fds]]
    equal(f"{name}: no fsync() succeeds after the file system has shut down", set(results), {"EIO"})
    for fd in fds:
        os.close(fd)


def write_until_refused(path, name, acknowledged):
    with contextlib.suppress(OSError), open(path, "wb", buffering=0) as stream:
        for number in itertools.count():
            line = b"%d %d %s\n" % (name, number, b"x" * (number * 37 % 900))
            stream.write(line)
            acknowledged.append(line)


def stop_on_dead_disk():
    """The stop fails if records are unsynced, which depends on what the writers had reached."""
    try:
        t.kbroker("broker", "stop")
    except RuntimeError as failure:
        if "did not stop cleanly: Input/output error" not in str(failure):
            raise


def check_load(name, top, loop, device):
    """The file system gives up while writers are busy. Mounted again, it has all that was acknowledged."""
    paths, acknowledged = t.topic("load", WRITERS), []
    writers = [t.Thread(write_until_refused, paths[i % WRITERS], i, acknowledged) for i in range(2 * WRITERS)]
    say(comes_true(lambda: len(acknowledged) > WRITES), f"{name}: writers are busy")
    give_up(name, top, loop)
    for writer in writers:
        writer.result()
    stop_on_dead_disk()
    command("umount", top)
    command("mount", device, top)
    t.kbroker("broker", "start", "--dir", f"{top}/dir")
    found = set(t.kbroker("consume", "load", "--from-beginning", "--exit").encode().splitlines(keepends=True))
    equal(f"{name}: none of {len(acknowledged)} acknowledged records is lost", len(set(acknowledged) - found), 0)


def has_file_system(name):
    """The user-mode kernel has no modules: what it has is built in."""
    subprocess.run(("modprobe", "-q", name), check=False, stderr=subprocess.DEVNULL)
    with open("/proc/filesystems", encoding="ascii") as known:
        return name in known.read().split()


def check_file_system(name, mebibytes, make):
    if not shutil.which(make[0]) or not has_file_system(name):
        say(True, f"{name} # SKIP {make[0]} or the file system's module is missing")
        return
    top, image = f"{TOP}/{name}", f"{TOP}/{name}.img"
    os.makedirs(top)
    command("truncate", "-s", f"{mebibytes}M", image)
    command(*make, image)
    with contextlib.ExitStack() as undo:
        undo.callback(os.unlink, image)
        device = loop = subprocess.check_output(("losetup", "--show", "-f", image), text=True).strip()
        undo.callback(command, "losetup", "-d", loop)
        if name == "btrfs":
            map_disk("linear", loop, "0", create=True)
            undo.callback(command, "dmsetup", "remove", "--retry", MAPPED)
            device = f"/dev/mapper/{MAPPED}"
        command("mount", device, top)
        undo.callback(command, "umount", top)
        os.mkdir(f"{top}/dir")
        t.kbroker("broker", "start", "--dir", f"{top}/dir")
        undo.callback(stop_on_dead_disk)
        check_flushes(name, os.path.basename(loop))
        check_load(name, top, loop, device)
        check_shutdown(name, top, loop)


def main():
    with open("/proc/cpuinfo", encoding="ascii") as info:
        if "User Mode Linux" in info.read():
            say(True, "file systems # SKIP the user-mode kernel has neither xfs nor btrfs")
            return
    t.kbroker("broker", "stop")
    shutil.rmtree(TOP, ignore_errors=True)
    subprocess.run(("modprobe", "-qa", "loop", "dm-mod"), check=False, stderr=subprocess.DEVNULL)
    os.environ["DM_DISABLE_UDEV"] = "1"
    check_file_system("ext4", 64, ("mkfs.ext4", "-q", "-F"))
    check_file_system("xfs", 320, ("mkfs.xfs", "-q"))
    check_file_system("btrfs", MAPPED_MIB, ("mkfs.btrfs", "-q"))
    shutil.rmtree(TOP)


t.run(main)

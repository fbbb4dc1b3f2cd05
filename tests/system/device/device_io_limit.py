#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# allow: XFS
"""A cgroup that memory.max and io.max hold back waits for its limits, but never in a partition that others use."""
import contextlib
import os
import subprocess
import tempfile

from device_lib import DIR, kbroker, lines_of, run, topic
from tap import equal, say
from waits import comes_true, wait_for

MOUNT = tempfile.mkdtemp(prefix="cgroup-", dir="/run")
LIMITED = f"{MOUNT}/limited"
LINES, LINE_BYTES = 400, 16384


def put(path, text):
    with open(path, "w", encoding="ascii") as stream:
        stream.write(text)


def stack(process):
    try:
        with open(f"/proc/{process.pid}/stack", encoding="ascii") as stream:
            return stream.read()
    except OSError:
        return ""


@contextlib.contextmanager
def cgroup(directory, limit):
    """Yields a function that starts a shell's command in a cgroup with that limit on the directory's disk."""
    device = os.stat(directory).st_dev
    disk, started = f"{os.major(device)}:{os.minor(device)}", []

    def start(command):
        started.append(subprocess.Popen(("sh", "-c", f"echo $$ >{LIMITED}/cgroup.procs && exec {command}")))
        return started[-1]

    os.mkdir(LIMITED)
    put(f"{LIMITED}/memory.max", "192M")
    put(f"{LIMITED}/io.max", f"{disk} {limit}")
    try:
        yield start
    finally:
        put(f"{LIMITED}/io.max", f"{disk} rbps=max wbps=max")
        put(f"{LIMITED}/memory.max", "max")
        for process in started:
            process.kill()
            process.wait()
        os.rmdir(LIMITED)


def ends_outside(name, process, function):
    """The process ends well, and is never seen in that function of the kernel."""
    seen = []

    def over():
        trace = stack(process)
        if function in trace and "kbr_" in trace:
            seen.append(trace)
        return seen or process.poll() is not None

    wait_for(over, 120)
    say(not seen and process.poll() == 0, name, "".join(seen))


def writer():
    node = topic("t", 1, "flush.policy=async")
    data = (b"x" * (LINE_BYTES - 1) + b"\n") * LINES
    with tempfile.NamedTemporaryFile(dir="/run") as source, cgroup(DIR, "wbps=102400") as start:
        source.write(data)
        source.flush()
        own = start(f"dd if=/dev/zero of={DIR}.own bs=64k count=8000 status=none")
        say(comes_true(lambda: "balance_dirty_pages" in stack(own)), "a cgroup that writes a file of its own is throttled")
        lines = start(f"dd if={source.name} of={node} bs={LINE_BYTES} status=none")
        ends_outside("its writes to a partition are not throttled there", lines, "balance_dirty_pages")
    os.unlink(f"{DIR}.own")
    say(lines_of(node) == data, "and all are there")


def reader():
    """XFS keeps writers out of a file while it reads."""
    image, top = "/run/limit.img", tempfile.mkdtemp(prefix="xfs-", dir="/run")
    with contextlib.ExitStack() as undo:
        subprocess.run(f"modprobe -a loop xfs && truncate -s 320M {image} && mkfs.xfs -q {image} && mount -o loop {image} {top}",
                       shell=True, check=True)
        undo.callback(subprocess.run, f"umount {top}; rm {image}; rmdir {top}", shell=True)
        kbroker("broker", "stop")
        kbroker("broker", "start", "--dir", top)
        undo.callback(kbroker, "broker", "stop")
        node = topic("t", 1)
        data = b"".join(b"%0*d\n" % (LINE_BYTES - 1, number) for number in range(LINES))
        with open(node, "wb", 0) as stream:
            for at in range(0, len(data), 32 * LINE_BYTES):
                stream.write(data[at:at + 32 * LINE_BYTES])
        # The segment is opened by the reader, and not by a writer.
        kbroker("broker", "stop")
        kbroker("broker", "start", "--dir", top)
        segment = os.open(f"{top}/t-0/{0:020}.log", os.O_RDONLY)
        os.posix_fadvise(segment, 0, 0, os.POSIX_FADV_DONTNEED)
        os.close(segment)
        with tempfile.NamedTemporaryFile(dir="/run") as got, cgroup(top, "rbps=102400") as start:
            cold = start(f"head -n {LINES} {node} >{got.name}")
            ends_outside("its reads of the segment that is being written do not hold that file's lock", cold, "xfs_file")
            equal("and get all records", got.read() == data, True)


def main():
    put(f"{MOUNT}/cgroup.subtree_control", "+memory +io")
    try:
        writer()
        reader()
    finally:
        put(f"{MOUNT}/cgroup.subtree_control", "-memory -io")
        subprocess.run(("umount", MOUNT), check=True)


subprocess.run(("mount", "-t", "cgroup2", "none", MOUNT), check=True)
run(main)

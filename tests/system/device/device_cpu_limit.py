#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# kernels: uml 6.12 7.3
# clock: real, because it limits processor time
"""A writer that cpu.max stops for most of each second does not stop the others of its partition."""
import os
import subprocess
import tempfile
import time

from device_lib import open_, position, run, topic
from syscalls import memfd_create
from tap import equal, say, skip_all

PERIODS = 25
MOUNT = tempfile.mkdtemp(prefix="cgroup-", dir="/run")
LIMITED = f"{MOUNT}/limited"


def put(path, text):
    with open(path, "w", encoding="ascii") as stream:
        stream.write(text)


def throttled():
    with open(f"{LIMITED}/cpu.stat", encoding="ascii") as stream:
        return int(dict(line.split() for line in stream)["nr_throttled"])


def idle_seconds():
    """For each processor. Unlike the clock, this does not count work that a busy host delays."""
    with open("/proc/uptime", encoding="ascii") as stream:
        return float(stream.read().split()[1]) / os.cpu_count()


def beside(node, writer, written):
    """Write until the limited writer has stopped and written so many times. Return how long the
    machine was idle during each write, and that writer's stack before each."""
    fd, times, stacks = open_(node, os.O_WRONLY), [], []
    while min(throttled(), written()) < PERIODS and writer.poll() is None:
        with open(f"/proc/{writer.pid}/stack", encoding="ascii") as stream:
            stacks.append(stream.read())
        began = idle_seconds()
        os.write(fd, b"other\n")
        times.append(idle_seconds() - began)
        time.sleep(0.02)
    os.close(fd)
    return times, stacks


def main():
    put(f"{MOUNT}/cgroup.subtree_control", "+cpu")
    os.mkdir(LIMITED)
    put(f"{LIMITED}/cpu.max", "30000 1000000")
    node = topic("t", 1, "flush.policy=async", "segment.bytes=16777216", "retention.bytes=67108864")
    # Few records in large writes: it spends most of its time with the log's lock.
    program = (f"import os\nline = bytes(200000) + b'\\n'\nopen('{LIMITED}/cgroup.procs', 'wb', 0).write(b'0')\n"
               "while os.write(1, line): os.write(2, b'.')")
    marks = memfd_create("a byte for each write")

    def written():
        return os.fstat(marks).st_size

    with open(node, "wb") as out:
        writer = subprocess.Popen(("python3", "-c", program), stdout=out, stderr=marks)
    try:
        times, stacks = beside(node, writer, written)
        equal("the limited writer is stopped again and again, and goes on", writer.poll(), None)
    finally:
        put(f"{LIMITED}/cpu.max", "max")
        writer.kill()
        writer.wait()
        os.rmdir(LIMITED)
        put(f"{MOUNT}/cgroup.subtree_control", "-cpu")
        subprocess.run(("umount", MOUNT), check=True)
    stalls = sum(seconds > 0.7 for seconds in times)
    say(stalls <= 2, f"of {len(times)} writes beside it, {stalls} wait for its next period")
    # From Linux 6.18 on, cpu.max stops no task in the kernel, so the writer appends by itself.
    if tuple(int(part) for part in os.uname().release.replace("-", ".").split(".")[:2]) < (6, 18):
        inside = [stack for stack in stacks if "kbr_log_append" in stack]
        say(not inside, "it is never found in an append, not even once", "".join(inside[:1]))
    fd = open_(node)
    # The writer may have been killed between a write and its mark.
    limited = position(fd)["high_watermark"] - len(times)
    say(limited - written() in (0, 1), "the records of both are there", f"{limited} records of {written()} writes")
    os.close(fd)


subprocess.run(("mount", "-t", "cgroup2", "none", MOUNT), check=True)
with open(f"{MOUNT}/cgroup.controllers", encoding="ascii") as controllers:
    has_cpu = "cpu" in controllers.read().split()
if has_cpu:
    run(main)
subprocess.run(("umount", MOUNT), check=True)
skip_all("no cpu controller")

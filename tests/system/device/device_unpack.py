#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""Processes write batches that take long to expand. They can be killed, and they hold up no Kafka client."""
import os
import signal
import subprocess
import tempfile

from device_lib import BATCH, batch, batch_records, gzip_, open_, position, run, topic
from listener_client import Connection, listen
from tap import equal, say
from waits import comes_true

# 8 KiB, which expand to 8 MiB
LARGE = batch((), records=gzip_(batch_records((bytes(8 << 20),))), count=1, attributes=1)
# More than the kernel's own threads expand at a time
WRITERS = 12
HIGH = 2 << 20


def put(path, text):
    with open(path, "w", encoding="ascii") as file:
        file.write(text)


def writer(node, data, cgroup=None):
    pid = os.fork()
    if not pid:
        try:
            fd = open_(node, os.O_WRONLY, BATCH)
            if cgroup:
                put(f"{cgroup}/cgroup.procs", "0")
            os.write(fd, data)
        finally:
            os._exit(0)
    return pid


def kernel_seconds(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
        return int(stat.read().rpartition(")")[2].split()[12]) / os.sysconf("SC_CLK_TCK")


def killed():
    node = topic("killed")
    pid = writer(node, LARGE * ((4 << 20) // len(LARGE)))
    say(comes_true(lambda: kernel_seconds(pid) > 0.3), "a write expands four gigabytes")
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)
    fd = os.open(node, os.O_RDONLY)
    equal("SIGKILL ends it before anything is appended", position(fd)["log_end"], 0)
    os.close(fd)


def is_throttled(cgroup):
    with open(f"{cgroup}/memory.current", encoding="ascii") as current:
        return int(current.read()) > HIGH


def throttled(top):
    node = topic("slow")
    topic("fast")
    put(f"{top}/cgroup.subtree_control", "+memory")
    cgroups, pids = [f"{top}/unpack{i}" for i in range(WRITERS)], []
    try:
        for cgroup in cgroups:
            os.mkdir(cgroup)
            put(f"{cgroup}/memory.high", str(HIGH))
            pids.append(writer(node, LARGE, cgroup))
        say(comes_true(lambda: all(is_throttled(cgroup) for cgroup in cgroups)),
            f"{WRITERS} writers are throttled for the memory to expand their batches")
        listen()
        equal("a Kafka client's batch is expanded", Connection().produce("fast", 0, LARGE), (0, 0, -1))
        fd = os.open(node, os.O_RDONLY)
        equal("before any of theirs", position(fd)["log_end"], 0)
        os.close(fd)
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)
        for cgroup in cgroups[:len(pids)]:
            os.rmdir(cgroup)


def main():
    killed()
    with tempfile.TemporaryDirectory() as top:
        subprocess.run(("mount", "-t", "cgroup2", "none", top), check=True)
        try:
            throttled(top)
        finally:
            subprocess.run(("umount", top), check=True)


run(main)

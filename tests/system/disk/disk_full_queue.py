#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Groups on a full disk go on with the reserve, and say why they stop when it is used up (J2 and J12 of the ABI text)."""
import os
import subprocess
from pathlib import Path

from cluster_nodes import fill, has_loop_devices
from device_lib import kbroker, run, topic
from queue_lib import Worker, numbered, outcome, put
from queue_view_lib import described
from tap import equal, say, skip_all
from transform_lib import drain, outputs, values
from waits import comes_true
from work_lib import ends, says

DISK = "/run/full-queue"
RESERVE = f"{DISK}/dir/.reserve"
MIB = 1 << 20
JOBS = 1000


def command(*argv):
    return subprocess.run(("kbroker", *argv), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def start():
    kbroker("broker", "start", "--dir", f"{DISK}/dir", "--config", "offsets.topic.num.partitions=1",
            "--config", "log.retention.check.interval.ms=500")


def work(worker, count):
    """Store the acceptance of each job."""
    for _ in range(count):
        worker.take()
        worker.sync()


def with_reserve():
    put("t", *numbered(JOBS))
    Worker("t", "g").close()
    say(comes_true(lambda: os.path.getsize(RESERVE) == 5 * MIB), "the reserve includes the groups")
    # This takes the blocks that ext4 keeps for root, too.
    fill(f"{DISK}/filler")
    with Worker("t", "g") as worker:
        equal("J12 a worker stores acceptances on a full disk", outcome(work, worker, 60), 0)
    say(MIB < os.path.getsize(RESERVE) < 5 * MIB, "they come from the reserve")
    equal("J2 a new queue starts", command("work", "t", "--group", "new", "--count", "2", "--", "true").returncode, 0)
    equal("a consumer group commits", {command("consume", "t", "--group", f"{n:0200}", "--count", "1").returncode for n in range(8)}, {0})
    equal("a queue is paused and resumed", [command("group", verb, "g").returncode for verb in ("pause", "resume")], [0, 0])
    fill(f"{DISK}/rest")
    equal("W8 writers get none of it", outcome(put, "t", b"x" * 20000), "ENOSPC")


def without_reserve():
    kbroker("broker", "stop")
    os.truncate(RESERVE, MIB)
    for name in "filler", "rest":
        os.unlink(f"{DISK}/{name}")
    # The broker does not refill its reserve on a disk with 3 MiB left.
    fill(f"{DISK}/ballast")
    os.truncate(f"{DISK}/ballast", os.path.getsize(f"{DISK}/ballast") - 3 * MIB - os.statvfs(DISK).f_blocks * 4096 // 20)
    start()
    with Worker("t", "g") as worker:
        fill(f"{DISK}/filler")
        # The last block of the log has room for a few states.
        equal("J12 without the reserve, fsync() says that the disk is full", outcome(work, worker, 100), "ENOSPC")
        say(worker.idle(), "J12 and the worker gets no more jobs")
        equal("J2 open() says so, too", outcome(Worker, "t", "newer"), "ENOSPC")
        for words in ("work", "t", "--group", "g", "--idle", "1s", "--", "true"), ("group", "reset-offsets", "new", "--topic", "t", "--to-earliest"):
            done = command(*words)
            say(done.returncode and "disk is full" in done.stdout and "rescue" not in done.stdout, f"and so does '{words[0]}'", done.stdout)
        say(comes_true(lambda: "disk is full" in (described("g")["offsets"][0]["queue"]["stuck"] or "")), "and 'group describe'")
        say("t-0: cannot store the jobs of share group g (-28)" in subprocess.check_output("dmesg", text=True), "and the kernel log")
        for name in "filler", "ballast":
            os.unlink(f"{DISK}/{name}")
        equal("J12 with space the worker goes on", outcome(work, worker, 2), 0)
    say(comes_true(lambda: os.path.getsize(RESERVE) == 5 * MIB), "and the reserve is filled again")


def transform():
    """Its output has 16 MB, and room for that comes in portions."""
    topic("x")
    outputs("x")
    put("x", *numbered(8000))
    fill(f"{DISK}/ballast")
    copy = None
    for portion in 8, 3, 3:
        os.truncate(f"{DISK}/ballast", os.path.getsize(f"{DISK}/ballast") - portion * MIB)
        copy = copy or drain("x", "", """awk '{printf "%02000d\\n", $1}'""")
        if portion == 8 or says(copy, "committed again"):
            say(says(copy, "trying again"), "a transform waits on a full disk")
    os.unlink(f"{DISK}/ballast")
    ends("and finishes when it has room", copy, 0)
    equal("with each record once", list(map(int, values("x.out"))), list(range(8000)))
    size = sum(each.stat().st_size for each in Path(DISK).glob("**/x.out-0/*.log"))
    say(size < 19 * 10**6, "and little aborted output", size)


def frozen():
    """The batch has no output, so only its commit needs the disk."""
    topic("y")
    outputs("y")
    put("y", b"a")
    copy = drain("y", "--batch-records 1",
                 f"cat >/dev/null; fsfreeze --freeze {DISK}")
    try:
        say(says(copy, "waiting for the transaction on topic y.out: a disk"),
            "a transform says why its commit waits")
    finally:
        subprocess.run(("fsfreeze", "--unfreeze", DISK), check=True)
    ends("and continues with the disk", copy, 0)


def main():
    kbroker("broker", "stop")
    os.makedirs(DISK)
    with open(f"{DISK}.img", "wb") as image:
        image.truncate(48 * MIB)
    subprocess.run(("mkfs.ext4", "-q", "-F", "-b", "4096", f"{DISK}.img"), check=True)
    loop = subprocess.check_output(("losetup", "--show", "-f", f"{DISK}.img"), text=True).strip()
    subprocess.run(("mount", loop, DISK), check=True)
    try:
        subprocess.run(("losetup", "-d", loop), check=True)     # takes effect once the disk is unmounted
        os.mkdir(f"{DISK}/dir")
        start()
        topic("t")
        with_reserve()
        without_reserve()
        transform()
        frozen()
    finally:
        command("broker", "stop")
        subprocess.run(("umount", DISK), check=True)
        os.rmdir(DISK)
        os.unlink(f"{DISK}.img")


if has_loop_devices():
    run(main)
skip_all("this kernel has no loop devices")

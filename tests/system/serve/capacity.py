# SPDX-License-Identifier: GPL-2.0-only
"""A disk follows the size of a file system that it has to itself, and tells its true capacity."""
import json
import os
import re
import shutil
import signal
from pathlib import Path

from serve_clients import Ledger, metrics
from serve_hosts import Node, new_token, start_all
from serve_lib import (AS_USER, HOME, MIB, PATIENCE, UID, Broker, Launcher, call, directory, ends,
                       processes, run, sh)
from tap import equal, say, skip
from waits import comes_true, wait_for

GIB = 1024 * MIB
DEFAULT = 8 * GIB


def volume(name, size, *mkfs):
    """Mounts a new file system."""
    Path(f"{name}.img").touch()
    os.truncate(f"{name}.img", size)
    sh(*(mkfs or ("mkfs.ext4", "-E", "lazy_journal_init=1")), f"{name}.img")
    sh("mount", "-o", "loop", f"{name}.img", directory(name))
    os.chown(name, UID, UID)
    return HOME / name


def move(source, target):
    """To a disk, that is the same as an expansion, which needs a further capability."""
    sh("cp", "-a", "--sparse=always", source / "disk", source / "nodes", target)
    return target


def size_of(data):
    return (data / "disk").stat().st_size


def inside(broker):
    return int(broker.sh("df -Pk /var/lib/kbroker").splitlines()[1].split()[1]) * 1024


def new_size(data, **more):
    """Returns the size of a new disk, and removes that."""
    status, *said = call("-d", data, "--no-web", "--", "true", **more)
    if status:
        raise RuntimeError(said)
    size = size_of(data)
    for name in ("disk", "nodes"):
        (data / name).unlink()
    return size


def following():
    ledger, data = Ledger(), volume("small", 512 * MIB)
    free = shutil.disk_usage(data).free
    with Broker("-d", data, "-t", "t") as broker:
        say(free - 100 * MIB < size_of(data) <= free - 80 * MIB,
            "a new disk takes its volume, less a margin", size_of(data), free)
        ledger.write()
        broker.sh("cd /var/lib/kbroker; dd if=/dev/zero of=ballast bs=1M || sync")
        broker.says("nearly full; enlarge its volume")
        say(shutil.disk_usage(data).free > 72 * MIB and "host's disk" not in broker.said(),
            "a full disk leaves room on the volume", shutil.disk_usage(data), broker.said())
        broker.sh("rm /var/lib/kbroker/ballast")
    before = size_of(data)
    equal("the next start has nothing to say or to change",
          (call("-d", data, "--", "true")[::2], size_of(data)), ((0, ""), before))

    data = move(data, volume("large", 100 * GIB))
    launcher = Launcher("-d", data)
    log = data / "kernel.log"
    wait_for(lambda: log.exists() and b"resizing filesystem" in log.read_bytes(), PATIENCE, 0.001)
    launcher.end(signal.SIGKILL)
    wait_for(lambda: not processes(), PATIENCE)
    say("the disk grows to 9" in launcher.said(), "a start says that it grows", launcher.said())
    with Broker("-d", data) as broker:
        say(90 * GIB < inside(broker) < 100 * GIB, "the start after a kill completes that",
            inside(broker))
        ledger.check("and has the records")
    say(sh("e2fsck", "-fn", data / "disk"), "its file system is in order")

    before, data = size_of(data), move(data, volume("smaller", GIB))
    with Broker("-d", data) as broker:
        equal("it does not shrink, and does not complain",
              (size_of(data), "warning" in broker.said()), (before, False))
        ledger.check("a disk that is larger than its volume works")


def given_size():
    data = volume("given", GIB)
    equal("--disk-size wins", (call("-d", data, "--disk-size", "300M", "--", "true")[0],
                               size_of(data)), (0, 300 * MIB))
    call("-d", data, "--", "true")
    say(size_of(data) > 700 * MIB, "only while it is given", size_of(data))


def told_size():
    def size_with(data, text):
        call("-d", data, "--", "true",
             program=("env", f"KBROKER_SERVE_VOLUME_SIZE={text}", *AS_USER, "kbroker-serve"))
        return size_of(data)
    data = HOME / directory("folder")
    equal("in a folder, the disk follows the size that a variable tells, but never shrinks",
          [size_with(data, text) for text in ("1Gi", "2Gi", "300Mi")], [GIB, 2 * GIB, 2 * GIB])
    say(size_with(volume("told", GIB), "20Gi") < GIB, "a file system's own size counts more")


def limits():
    equal("a tiny volume gets the smallest disk", new_size(volume("tiny", 200 * MIB)), 256 * MIB)
    limited = ("prlimit", f"--fsize={GIB}", *AS_USER, "kbroker-serve")
    equal("a disk is no larger than a file may be",
          new_size(volume("limited", 4 * GIB), program=limited), GIB)


def sharing():
    top = volume("top", GIB)
    say(new_size(top / "a/b") < GIB, "the data directory can be below the volume's root")
    equal("a home directory does not count",
          new_size(top / "a/b", env={"HOME": str(top / "a")}), DEFAULT)
    shutil.rmtree(top / "a")
    sh("mount", "--bind", directory("top/part"), directory("part"))
    equal("nor does a mount of one folder", new_size(HOME / "part"), DEFAULT)
    equal("nor a volume with another directory", new_size(top / "own"), DEFAULT)


def reporting():
    data = directory("memory")
    sh("mount", "-t", "tmpfs", "-o", f"size=600M,uid={UID}", "memory", data)
    launcher = Launcher("-d", data)
    said = launcher.says(r"Disk +\S+ MiB of (\S+) (\S+) used")
    equal("a tmpfs does not count as a volume", size_of(data), DEFAULT)
    say(said[2] == "MiB" and 500 < float(said[1]) < 600,
        "the banner has what is used and what the host has left", said[0])

    def reported():
        text = metrics(launcher.says(r"http://\S+")[0])[1]
        return int(re.search(r"^kbroker_disk_size_bytes\S+ (\d+)", text, re.MULTILINE)[1])

    say(comes_true(lambda: 500 * MIB < reported() < 600 * MIB, PATIENCE),
        "and so have the metrics", reported())
    ends("it stops", launcher.end(signal.SIGTERM), 0, "cleanly")


def fourth_node():
    token = new_token()
    nodes = [Node(number, token) for number in (1, 2, 3, 4)]
    # Its disk has the default size, which is far more than there is.
    nodes[3].data = HOME / directory("fourth")
    sh("mount", "-t", "tmpfs", "-o", f"size=1G,mode=700,uid={UID}", "fourth", nodes[3].data)
    start_all(nodes[:3], "--topic", "t:8")
    start_all(nodes[3:])
    wait_for(lambda: len(nodes[0].brokers()) == 4, PATIENCE)
    added = set(nodes[0].brokers()) - {each["id"] for each in nodes[0].partition()["replicas"]}
    result = nodes[0].exec("kbroker", "cluster", "rebalance")
    partitions = json.loads(nodes[0].kcat("-LJt", "t"))["topics"][0]["partitions"]
    say(not result[0] and any(each["id"] in added for partition in partitions
                              for each in partition["replicas"]),
        "a fourth node on a small volume gets replicas", *result, partitions)


def with_loop_devices():
    try:
        volume("probe", 16 * MIB)
    except RuntimeError:
        skip("volumes", "only root can mount them, and only with loop devices")
        return ()
    return following, given_size, told_size, limits, sharing, fourth_node


os.chdir(HOME)
run(reporting, *with_loop_devices())

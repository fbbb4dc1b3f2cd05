# SPDX-License-Identifier: GPL-2.0-only
"""The disk's file: its size, freed space, reads, and a start when it is missing or damaged."""
import os
import re

from serve_clients import Ledger
from serve_lib import (HOME, MIB, PATIENCE, QEMU, Broker, Launcher, call, ends, is_open, run, sh,
                       traced)
from tap import equal, say
from waits import comes_true, wait_for

DISK = HOME / "data/disk"
ledger = Ledger()


def taken(disk=DISK):
    return disk.stat().st_blocks * 512 // MIB


def mebibytes(broker):
    return int(broker.sh("df -Pm /var/lib/kbroker").splitlines()[1].split()[1])


def sizes():
    with Broker("-d", "data", "--disk-size", "256M", "-t", "t,large") as broker:
        with ledger.writing():
            ledger.grows(20)
        say(200 < mebibytes(broker) <= 256, "--disk-size sets the size")
    with Broker("-d", "data", "--disk-size", "2G") as broker:
        say(1900 < mebibytes(broker) <= 2048, "the disk grows")
        ledger.check("and keeps its records")
        empty = taken()
        broker.sh("yes $(printf %065535d 0) | head -n 1600 | kbroker produce large")
        full = taken()
        say(empty < 64 and full >= 100, "the file takes the space that is in use", empty, full)
        broker.sh("kbroker topic delete large --now")
        say(comes_true(lambda: taken() < full - 90, PATIENCE), "and gives it back", taken())
    ends("it does not shrink", call("-d", "data", "--disk-size", "1G", "--", "true"), 0, "shrink")
    equal("the file keeps its size", DISK.stat().st_size, 2048 * MIB)
    say("needs_recovery" not in sh("dumpe2fs", "-h", DISK), "a stop leaves the file system clean")


def free(broker, size):
    broker.sh(f"""cd /var/lib/kbroker; dd if=/dev/zero of=ballast bs=1M count={size}
        sync; rm ballast; sync""")


def keep_busy(broker):
    """QEMU can hold back a finished request until the next reply, so this supplies replies."""
    if QEMU:
        # Each read skips what is cached. The device stays open, because sync() holds up open().
        loop = "while sleep 1; do dd of=/dev/null bs=4k skip=512 count=1; done </dev/vdb"
        Launcher("exec", "--data", broker.data, "bash", "-ec", loop).says("records out")


def freeing():
    punches = ("-e", "trace=fallocate,clock_nanosleep")
    with Broker("-d", "data") as broker:
        # Under QEMU the delay would also hit the calls that zero new inode tables. Those are
        # writes, and other writes wait for them.
        broker.sh("mount -o remount,noinit_itable /var/lib/kbroker")
        keep_busy(broker)
        before = taken()
        with traced(broker, *punches, "-e", f"inject=fallocate:delay_enter={2 * PATIENCE}s",
                    threads="ubd-discard") as trace:
            free(broker, 32)
            wait_for(lambda: "fallocate" in trace.read_text(), PATIENCE)
            equal("writers go on while the host frees space", ledger.write(), 0)
        wait_for(lambda: taken() < before + 8, PATIENCE)
        with traced(broker, *punches, threads="ubd-discard") as trace, ledger.writing():
            free(broker, 32)
            step = rf", {MIB}\) += 0\n(?:\d+ +)?clock_nanosleep"
            say(comes_true(lambda: len(re.findall(step, trace.read_text())) >= 16, PATIENCE),
                "it does so in small steps with pauses", trace.read_text())
    broker = Broker("-d", "freeing")
    keep_busy(broker)
    with traced(broker, *punches, "-e", "inject=fallocate:delay_enter=1s", threads="ubd-discard"):
        with broker:
            free(broker, 100)
    disk = broker.data / "disk"
    say(taken(disk) > 32, "a stop does not wait for that", taken(disk))
    with Broker("-d", "freeing"):
        say(comes_true(lambda: taken(disk) < 16, PATIENCE), "the next start frees the rest")


def reading():
    with Broker("-d", "data") as broker:
        file, uncache = "/var/lib/kbroker/random", "sync; echo 1 >/proc/sys/vm/drop_caches"
        digest = broker.sh(f"dd if=/dev/urandom bs=1M count=8 | tee {file} | md5sum; {uncache}")
        for part, offset in (("all", DISK.stat().st_size), ("none", 0)):
            with open(DISK, "rb") as disk:
                os.posix_fadvise(disk.fileno(), offset, 0, os.POSIX_FADV_DONTNEED)
            equal(f"a file is read with {part} of it in the host's cache",
                  broker.sh(f"md5sum <{file}; {uncache}"), digest)
        if QEMU:
            return
        with traced(broker, "-e", "trace=preadv2", "-e", "inject=preadv2:retval=512"):
            equal("and with only the start of each request there",
                  broker.sh(f"md5sum <{file}; rm {file}"), digest)


def copy(name):
    sh("cp", "-a", "data", name)
    return HOME / name / "disk"


def wipe_start(path):
    with open(path, "r+b") as file:
        file.write(bytes(4096))


def damage():
    for name, harm, pattern in (
            ("cut", lambda path: os.truncate(path, 2000 * MIB), "end is missing"),
            ("wiped", wipe_start, "does not begin with a file system"),
            ("faulty", lambda path: sh("debugfs", "-wR", "ssv state 2", path), "has errors")):
        harm(disk := copy(name))
        changed = disk.stat().st_mtime_ns
        ends(f"a {name} disk is refused", call("-d", name, "--", "true"), 1,
             f"(?s){pattern}.*--fsck")
        equal("it is left as it is", disk.stat().st_mtime_ns, changed)
        with Broker("-d", name, "--fsck"):
            ledger.check("--fsck repairs it")
    sh("debugfs", "-wR", "clri /node1", copy("inode"))
    ends("damage that only the kernel finds is refused", call("-d", "inode", "--", "true"), 1, "")
    ends("the next start asks for --fsck", call("-d", "inode", "--", "true"), 1, "--fsck")
    os.truncate(disk := copy("zeros"), 0)
    os.truncate(disk, 256 * MIB)
    ends("--fsck does not begin again on a lost disk", call("-d", "zeros", "--fsck", "--", "true"),
         1, "cannot be repaired")


def missing():
    copy("no-nodes").with_name("nodes").unlink()
    ends("a missing number of nodes is refused", call("-d", "no-nodes", "--", "true"), 1, "'nodes'")
    disk = copy("deleted")
    broker = Broker("-d", "deleted")
    disk.unlink()
    ends("a broker stops when its disk is deleted", broker.end(), 1, "deleted or replaced")
    ends("a missing disk is refused", call("-d", "deleted", "--", "true"), 1, "disk is missing")


def no_broker():
    meta = "/var/lib/kbroker/node1/meta.properties"
    with Broker("-d", "data", "--no-broker") as broker:
        equal("--no-broker opens no port", [is_open(9092), is_open(9308)], [False, False])
        ends("the logs can be checked",
             broker.exec("kbroker", "log", "check", "/var/lib/kbroker/node1"), 0, "")
        saved = broker.sh(f"cat {meta}; echo nonsense >{meta}")
    ends("a broker that cannot start says why", call("-d", "data", "--", "true"), 1,
         "meta.properties")
    with Broker("-d", "data", "--no-broker") as broker:
        broker.sh(f"cat >{meta}", given=saved)
    with Broker("-d", "data"):
        ledger.check("it starts after a repair with --no-broker")


run(sizes, freeing, reading, damage, missing, no_broker)

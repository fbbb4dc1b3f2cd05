# SPDX-License-Identifier: GPL-2.0-only
"""An acknowledgement follows a sync on the host, and a failure there ends the broker."""
import contextlib
import os
import re
from pathlib import Path

from serve_clients import Ledger
from serve_disk import JOURNAL_SYNCS, synchronous, without_dsync
from serve_lib import (AS_USER, HOME, PATIENCE, QEMU, UID, WORK, WRITE, Broker, call, directory,
                       ends, run, sh, traced)
from tap import equal, say, skip
from waits import wait_for

FILE_SYSTEM = sh("findmnt", "-no", "FSTYPE", "-T", HOME).split()[-1]
HAS_FUA = not QEMU and FILE_SYSTEM in ("ext2", "ext3", "ext4", "xfs")
# The journal takes only the small records.
SMALL, LARGE = 100, 200000
ledger = Ledger(SMALL)


def how_synced(trace, value, direct):
    """Returns "FUA", or "flush" if an fdatasync() began after the write had ended, or None."""
    written, running = False, {}
    for thread, line in re.findall(r"(?m)^(?:(\d+) +)?(.+)", trace):
        if begun := re.match(r"(\w+)\((\d+)<[^>]*/disk>", line):
            running[thread] = begun[1], int(begun[2]), value in line, written
        if thread in running and re.search(r"\) += \d+( \(DELAYED\))?$", line[-80:]):
            name, fd, has_value, follows = running.pop(thread)
            if has_value and fd in direct:
                return "FUA"
            if name == "fdatasync" and follows:
                return "flush"
            written |= has_value
    return None


def syncs(broker, writer, count):
    """Writes records, and returns the ways in which they were synced at their acknowledgement."""
    ways, direct = set(), synchronous(broker)
    # strace prints a result before the call returns. The delays let an early answer arrive first.
    with traced(broker, "-y", "-s", "1000000", "-e", f"trace={WRITE},fdatasync", "-e",
                "inject=fdatasync:delay_enter=50ms", "-e", f"inject={WRITE}:delay_enter=10ms",
                threads="ubd") as trace:
        for _ in range(count):
            error, calls = writer.write(), trace.read_text()
            ways.add(error or how_synced(calls, writer.acknowledged[-1][1][:20].decode(), direct))
    return ways


def warm_up(broker, writer):
    """Writes until the records go through the journal."""
    for _ in range(JOURNAL_SYNCS):
        writer.write()
    if synchronous(broker):
        wait_for(lambda: syncs(broker, writer, 1) == {"FUA"}, PATIENCE)


def order():
    with Broker("--topic", "t") as broker:
        equal("the disk offers FUA if the host has ext4 or XFS",
              broker.sh("cat /sys/block/*db/queue/fua"), f"{HAS_FUA:d}\n")
        equal("each first record is written and then synced before it is acknowledged",
              syncs(broker, ledger, 5) - {"FUA"}, {"flush"})
        warm_up(broker, ledger)
        ways = syncs(broker, ledger, 30)
        say(ways <= {"FUA", "flush"} and ("FUA" in ways) == HAS_FUA,
            "so is each one in the journal, with a single call if the disk has FUA", ways)
        equal("and each large one", syncs(broker, Ledger(LARGE), 3), {"flush"})
        if QEMU:
            return
        with traced(broker, "-e", "trace=sync_file_range", threads="ubd") as trace:
            Ledger(LARGE).write()
            wait_for(lambda: "= 0" in trace.read_text(), PATIENCE)
        equal("the host's write-back is started without a wait, which could take a flush's error",
              set(re.findall(r"SYNC_FILE_RANGE_(\w+)", trace.read_text())), {"WRITE"})


def is_read_only(process, fd):
    flags = re.search(r"flags:\s*(\d+)", Path(f"/proc/{process}/fdinfo/{fd}").read_text())[1]
    return (int(flags, 8) & os.O_ACCMODE == os.O_RDONLY and
            os.readlink(f"/proc/{process}/fd/{fd}").endswith("/disk"))


def without_fua():
    sh("mount", "-t", "tmpfs", "-o", f"uid={UID}", "memory", directory("memory"))
    with Broker("--data", "memory/data", "--topic", "t") as broker:
        warm_up(broker, Ledger(SMALL))
        equal("on other file systems each record gets a flush", syncs(broker, Ledger(SMALL), 10),
              {"flush"})
        writer, process = Ledger(SMALL), broker.child("disk")
        with traced(broker, "-e", "trace=fdatasync", threads="ubd-flush") as trace:
            writer.write()
        synced = re.findall(r"fdatasync\((\d+)", trace.read_text())
        say(any(is_read_only(process, fd) for fd in synced),
            "also through a descriptor from which no write can take an error, as on NFS", synced)
    broker = Broker("--data", "memory/data")
    with traced(broker, "-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EDQUOT:when=2",
                threads="ubd-flush"):
        with contextlib.suppress(EOFError, ConnectionError):
            writer = Ledger(SMALL)
            while not writer.write():
                pass
        ends("an error there ends the broker", broker.end(), 1, "quota")


def control():
    with Broker("-d", "control", "-t", "t", env={"LD_PRELOAD": str(without_dsync())}) as broker:
        warm_up(broker, Ledger(SMALL))
        say(None in syncs(broker, Ledger(SMALL), 30), "this test notices FUA without its sync")


def direct_writes():
    """dd overwrites a block as the journal does, and nothing else uses the disk."""
    def overwrite(value):
        broker.sh(f"echo {value} | dd of={file} bs=4096 oflag=direct,dsync conv=notrunc,sync")

    file = "/var/lib/kbroker/block"
    with Broker("--no-broker", "--host-files") as broker:
        # A new mtime can wait for a commit, and the zeroing of inode tables flushes within one.
        broker.sh("mount -o remount,noinit_itable,lazytime /var/lib/kbroker")
        overwrite("first")
        for fault in ("error=EINVAL", "error=ENOSPC", "retval=512"):
            with traced(broker, "-y", "-e", "trace=pwritev,fdatasync", "-e",
                        f"inject=pwritev:{fault}:when=1+2", threads="ubd-fua") as trace:
                overwrite(fault)
                equal(f"a direct write with {fault} is repeated through the cache, and synced",
                      how_synced(trace.read_text(), fault, synchronous(broker)), "flush")
        with traced(broker, "-e", "trace=fdatasync", "-e",
                    f"inject=fdatasync:delay_enter={2 * PATIENCE}s", threads="ubd-flush") as trace:
            broker.sh(f"trap '' HUP; echo | dd of={file}2 conv=fsync &>/dev/null &")
            wait_for(lambda: "fdatasync" in trace.read_text(), PATIENCE)
            overwrite("last")
            equal("a direct write passes a flush, and replaces what the host has cached",
                  broker.sh(f"head -n 1 {file}"), "last\n")


def failures():
    for name, error, size, threads in (
            ("fdatasync", "EIO", LARGE, "ubd-flush"), ("fdatasync", "ENOSPC", LARGE, "ubd-flush"),
            ("sync_file_range", "ENOSPC:delay_enter=1s", LARGE, "ubd-(write|background)"),
            (WRITE, "EIO", LARGE, "ubd-(write|background)"),
            (WRITE, "EIO", SMALL, "ubd-fua" if HAS_FUA else "ubd")):
        if QEMU and name == "sync_file_range":
            continue
        broker, writer = Broker(), Ledger(size)
        warm_up(broker, ledger)
        with traced(broker, "-e", f"trace={name}", "-e", f"inject={name}:error={error}:when=1",
                    threads=threads):
            with contextlib.suppress(EOFError, ConnectionError):
                writer.write()
            ends(f"one {error} of {name} in {'the disk' if QEMU else threads} ends the broker",
                 broker.end(), 1, "Input/output error" if error == "EIO" else "No space left")
        equal("that record is not acknowledged", len(writer.acknowledged), 0)
    strace = ("strace", "-o", WORK / "start", "-e", "inject=fdatasync:error=EIO")
    ends("a start fails if it cannot sync what the last broker has left in the host's cache",
         call("--", "true", program=(*strace, *AS_USER, "kbroker-serve")), 1, "cannot sync")
    with Broker():
        ledger.check("the next start has all acknowledged records")


if not HAS_FUA and not QEMU:
    skip("writes with FUA", f"{HOME} is on neither ext4 nor XFS")
run(order, without_fua, *((control, direct_writes) if HAS_FUA else ()), failures)

# SPDX-License-Identifier: GPL-2.0-only
"""The host's disk fills up: first into the reserve of 64 MiB, and then to its last block."""
import os
import shutil
import signal

from serve_clients import Ledger
from serve_lib import (HOME, MIB, PATIENCE, QEMU, UID, WRITE, Broker, call, directory, ends, run,
                       sh, traced)
from tap import equal, say
from waits import comes_true, wait_for

SMALL = HOME / "small"
OPTIONS = ("--data", SMALL / "data", "--topic", "t")
KAFKA_STORAGE_ERROR = 56
ledger = Ledger(20000)


def leave(mebibytes):
    """Gives the host's file system so much free space."""
    filler = SMALL / "filler"
    filler.write_bytes(b"")
    # The size has a margin, because the broker may write meanwhile.
    size = shutil.disk_usage(SMALL).used + (mebibytes or 32) * MIB
    sh("mount", "--options-mode=ignore", "-o", f"remount,size={size}", SMALL)
    if not mebibytes:
        with open(filler, "wb", buffering=0) as file:
            file.write(bytes(64 * MIB))


def first_start():
    sh("mount", "-t", "tmpfs", "-o", f"size=32M,uid={UID}", "small", directory("small"))
    ends("a first start needs room", call(*OPTIONS, "--", "true"), 1, "64 MiB")


def reserve():
    leave(200)
    with Broker(*OPTIONS, "--topic", "old") as broker:
        say("in memory" in broker.said(), "a start warns of a directory in memory", broker.said())
        broker.sh("yes $(printf %065535d 0) | head -n 960 | kbroker produce old")
        ledger.write()
        leave(60)
        broker.says("nearly full")
        equal("writers are refused within the reserve", wait_for(ledger.write, PATIENCE, 0.001),
              KAFKA_STORAGE_ERROR)
        ledger.check("readers go on")
        if not QEMU:
            equal("freed space now returns without pauses",
                  broker.sh("cat /sys/module/ubd/parameters/low_space"), "1\n")
    with Broker(*OPTIONS) as broker:
        ledger.check("the broker stops and starts within the reserve")
        broker.sh("kbroker topic alter old --config retention.ms=1 --config file.delete.delay.ms=0")
        broker.sh("kbroker broker alter --config log.retention.check.interval.ms=1000")
        broker.says("has free space again")
        say(comes_true(lambda: not ledger.write(), PATIENCE), "retention makes room for writers")
        ledger.check("nothing is lost")


def fill_unnoticed(broker):
    """The launcher stands still, so it cannot refuse writers before a write finds no room."""
    os.kill(broker.process.pid, signal.SIGSTOP)
    with traced(broker, "-e", f"trace={WRITE}", "-Z") as trace:
        leave(0)
        wait_for(lambda: "ENOSPC" in trace.read_text(), PATIENCE)
    os.kill(broker.process.pid, signal.SIGCONT)
    broker.says("disk is full")


def last_block():
    leave(200)
    with Broker(*OPTIONS) as broker:
        with ledger.writing():
            fill_unnoticed(broker)
            leave(200)
            ledger.grows(20)
        ledger.check("the broker waits on a full disk, goes on, and loses nothing")
    broker = Broker(*OPTIONS)
    with ledger.writing():
        ledger.grows(5)
        fill_unnoticed(broker)
        broker.crash()
    leave(200)
    with Broker(*OPTIONS):
        ledger.check("nor does one that is killed while it waits")


def temporary():
    leave(200)
    ledger.acknowledged.clear()
    with Broker("--temporary", "--port", 9092, "-t", "t", env={"TMPDIR": str(SMALL)}) as broker:
        with ledger.writing():
            ledger.grows(5)
            fill_unnoticed(broker)
            equal("a temporary broker answers on a full disk", broker.sh("echo here"), "here\n")
            leave(200)
            ledger.grows(20)
        ledger.check("and goes on when there is room")


run(first_start, reserve, last_block, temporary)

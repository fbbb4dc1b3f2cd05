# SPDX-License-Identifier: GPL-2.0-only
"""power --kernel KERNEL [--without-sync]: power cuts of a virtual machine that runs kbroker-serve.

This process is the machine's disk, which has a volatile cache, and the client that notes the
acknowledgements. It kills the machine right after the first start, and again under load. Boots are
dear, so it also keeps what cuts at other moments would leave, and recovers that on the host.

As a control, the writes with FUA lose their sync in a last boot, and cuts must then lose records.
With --without-sync, fdatasync() does nothing either, in all boots, and the test must fail.
"""
import contextlib
import os
import random
import shutil
import signal
import socket
import sys
import threading

from disks_lib import DISK_BYTES
from serve_clients import Ledger
from serve_disk import JOURNAL_SYNCS, without_dsync
from serve_lib import TOP, UID, WORK, Broker, Launcher, directory, processes, run, sh
from tap import diag, say
from waits import wait_for

sys.path.insert(0, str(TOP / "tools/vm/qemu"))
import disks  # noqa: E402

rack, ledger = disks.Rack(), Ledger(5000)
listener = socket.create_server(("127.0.0.1", 0))
# For each image, the number of records that were acknowledged before it
counts = {}


def serve_disks():
    while True:
        threading.Thread(target=disks.serve, args=(rack, listener.accept()[0]), daemon=True).start()


def boot(*options):
    machine = Launcher(
        *sys.argv[1:3], "--no-module", "--disk", "none", "--smp", 1, "--timeout", 2400,
        "--cpu", "max,erms=off,la57=off", "--forward", "9092:9092", "--share", WORK / "bin",
        "--env", f"KB_VOLATILE_DISKS=10.0.2.2:{listener.getsockname()[1]}", "--",
        "python3", TOP / "tests/system/serve/power_machine.py", WORK / "bin/kbroker-serve",
        without_dsync(), *options, *sys.argv[3:], program=[TOP / "tools/vm/qemu/run"], cwd=TOP,
        env=os.environ | {"TMPDIR": str(WORK)})
    wait_for(lambda: "is running" in machine.said() or machine.process.poll() is not None, 1200)
    machine.says("is running")
    return machine


def cut(machine):
    os.killpg(machine.process.pid, signal.SIGKILL)
    wait_for(lambda: not processes())


def keep(moment, share):
    name = f"a cut {moment}, with {share:.0%} of the cache written,"
    with rack.lock:
        counts[name] = len(ledger.acknowledged)
        rack.save(name, share, str(random.random()))
    return name


def cuts():
    machine = boot("--format")
    ledger.write()
    cut(machine)
    rack.load(keep("after the first record", 0))
    machine = boot()
    ledger.check("the machine starts again after a cut, with the first start's record")
    with ledger.writing(), ledger.writing(), ledger.writing():
        for number in range(1, 13):
            ledger.grows(50)
            keep(f"at moment {number}", number % 2 / 2)
        cut(machine)
    for share in (0, 0.5, 1):
        keep("at the end", share)
    diag(f"{len(ledger.acknowledged)} records were acknowledged")


@contextlib.contextmanager
def recovered(name):
    shutil.rmtree("cut", ignore_errors=True)
    for path, sectors in zip(("image", "journal"), rack.images[name].values()):
        with open(path, "wb") as image:
            image.truncate(DISK_BYTES)
            for number, data in sectors.items():
                os.pwrite(image.fileno(), data, number * disks.SECTOR)
    sh("e2fsck", "-y", "-E", "journal_only", *["-j", "journal"] * (len(rack.disks) > 1), "image")
    sh("debugfs", "-R", f"rdump /new/data {directory('cut')}", "image")
    sh("fallocate", "--dig-holes", "cut/data/disk")
    sh("chown", "-R", UID, "cut")
    with Broker("--data", "cut/data", "--no-web"):
        yield


def recoveries():
    for name, count in counts.items():
        with recovered(name):
            ledger.check(f"{name} loses nothing", count)


def control():
    def loses(name):
        with recovered(name):
            lost = ledger.lost(counts[name])
        diag(f"{name} loses {len(lost)} of {counts[name]} records")
        return lost

    with rack.lock:
        rack.erase()
    ledger.acknowledged.clear()
    machine, names = boot("--format", "--without-fua"), []
    with ledger.writing():
        ledger.grows(JOURNAL_SYNCS)
        # A cut right after a flush loses nothing.
        for number in range(1, 9):
            ledger.grows(7)
            names.append(keep(f"at moment {number} of the control", 0))
        cut(machine)
    say(any(map(loses, names)), "a cut loses records if the writes with FUA are not synced")


def cuts_with_external_journal(*options):
    with rack.lock:
        rack.erase()
    ledger.acknowledged.clear()
    counts.clear()
    machine = boot("--format", "--external-journal", *options)
    with ledger.writing():
        for number in range(1, 13):
            ledger.grows(3 if number < 9 else JOURNAL_SYNCS // 2)
            keep(f"at moment {number} with an external journal", 0)
        cut(machine)


def external_journal():
    """When Linux 6.1 allocates blocks, a sync flushes the journal's disk but not the data's."""
    def loses(name):
        try:
            with recovered(name):
                return ledger.lost(counts[name])
        except RuntimeError:
            return True

    cuts_with_external_journal()
    recoveries()
    if sys.argv[2] == "6.1":
        cuts_with_external_journal("--deny-journal")
        say(any(map(loses, counts)), "a cut loses records if /sys denies that journal")


threading.Thread(target=serve_disks, daemon=True).start()
run(cuts, recoveries, control, external_journal)

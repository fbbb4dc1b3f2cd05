#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Let the module recover each crash state of compaction, and compare (runs in the user-mode kernel).

The newest acknowledged record of each key must be there, no deleted key may be back, and no file of
the interrupted pass may be left. The same must hold after two more passes, which remove the tombstones.
Prints TAP. Two faults are planted in the files of some states, and each must be found.
"""
import collections
import contextlib
import glob
import json
import os
import pathlib
import shutil
import subprocess
import sys
import traceback

import compacted
import history
from compacted import device
from tap import plan, say
from verify import MOUNT, build
from waits import comes_true

BROKER = os.path.join(MOUNT, "broker")
SWAP = "with files named .swap"
# in which a fault is planted, until it is found: from all of the run, since neighbours have the same records
CONTROL_STATES = 30
FILLER = b"filler"
# two of them do not fit into one segment
FILLER_BATCH = compacted.batch([(FILLER, bytes(history.SEGMENT_BYTES // 2))])


@contextlib.contextmanager
def mounted(share, state):
    # "mount -o loop" keeps the device open for writing, and the user-mode kernel does not mount such a device
    loop = subprocess.check_output(["losetup", "--find", "--show", build(share, state["name"])], text=True).strip()
    subprocess.run(["mount", loop, MOUNT], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", MOUNT], check=True)
        subprocess.run(["losetup", "--detach", loop], check=True)


def files(pattern, number="*"):
    return sorted(glob.glob(f"{BROKER}/{history.TOPIC}-{number}/{pattern}"))


def stage():
    """How far a new segment had come, as the names of the files tell"""
    if files("*.log.swap"):
        return SWAP
    return "with files named .cleaned" if files("*.cleaned") else "without files of a pass"


def judge(partition, seed, state, when):
    acknowledged = sum(ack["p"] == partition.number for ack in state["acks"])
    # It can be read only when a transaction that the crash has left open is over.
    last = partition.append(compacted.batch([(FILLER, b"")]))
    found = []

    def read_all():
        found[:] = partition.read()
        return found and found[-1][0] >= last
    wrong = [] if comes_true(read_all) else ["a new record cannot be read"]
    found = [record for record in found if record[1] != FILLER]
    wrong += history.judge(seed, partition.number, acknowledged, found)
    return [f"partition {partition.number} {when}: {sentence}" for sentence in wrong], found


def compact(partition):
    """All that the partition has"""
    partition.append(FILLER_BATCH)
    partition.await_compaction(partition.append(FILLER_BATCH))


def recover(seed, state, number):
    """What is wrong with the mounted state. Partition NUMBER is compacted further."""
    # The time of this file tells how long the broker was off. After more than a minute it would keep tombstones longer.
    with contextlib.suppress(FileNotFoundError):
        os.utime(f"{BROKER}/recovery-point-offset-checkpoint")
    compacted.start(BROKER, "log.cleaner.enable=false")
    try:
        wrong = [f"{path} is left" for path in files("*.swap") + files("*.cleaned")]
        for each in range(history.PARTITIONS):
            with compacted.Partition(BROKER, each) as partition:
                wrong += judge(partition, seed, state, "after the start")[0]
        device.kbroker("broker", "alter", "--config", "log.cleaner.enable=true")
        with compacted.Partition(BROKER, number) as partition:
            compact(partition)
            compact(partition)
            later, found = judge(partition, seed, state, "after two more passes")
        keys = collections.Counter(key for _, key, _ in found)
        wrong += later + [f"{key.decode()} still has {count} records" for key, count in keys.items() if count > 1]
    finally:
        device.kbroker("broker", "stop")
    device.kbroker("log", "check", f"{BROKER}/{history.TOPIC}-{number}")
    return wrong


def check(seed, state):
    # the partition that was being compacted, if any
    number = max(range(history.PARTITIONS), key=lambda each: (len(files("*.swap", each)), len(files("*.cleaned", each))))
    try:
        return recover(seed, state, number)
    except Exception:  # pylint: disable=broad-except
        return [traceback.format_exc()]


def unsynced_segment():
    """As if a new segment had been renamed before its records were on the disk"""
    for path in files("*.log.swap"):
        os.truncate(path, 0)
        # Without this file the broker would notice the gap itself, and stop the partition.
        pathlib.Path(path).with_name("foreign-gaps").touch()
    return bool(files("*.log.swap"))


def early_checkpoint():
    """As if the checkpoint had been written before the pass that it records"""
    with open(f"{BROKER}/{compacted.CHECKPOINT}", "w", encoding="ascii") as out:
        out.write(f"0\n{history.PARTITIONS}\n")
        for number in range(history.PARTITIONS):
            out.write(f"{history.TOPIC} {number} {int(os.path.basename(files('*.log', number)[-1])[:20])}\n")
    return True


def control(share, seed, states, plant, words):
    """The first sentence with these words that a planted fault causes"""
    for state in states[::max(1, len(states) // CONTROL_STATES)]:
        with mounted(share, state):
            found = [sentence for sentence in check(seed, state) if words in sentence] if plant() else []
        if found:
            return found[0]
    return None


def main():
    share, base, seed = sys.argv[1], sys.argv[2], int(sys.argv[3])
    subprocess.run(["insmod", os.environ["KBROKER_MODULES"] + "/kbroker.ko"], check=True)
    os.makedirs(MOUNT, exist_ok=True)
    shutil.copyfile(base, "/run/base.img")
    with open(os.path.join(share, "states.json"), encoding="utf-8") as text:
        states = json.load(text)
    stages = collections.defaultdict(list)
    for state in states:
        with mounted(share, state):
            where = stage()
            wrong = check(seed, state)
        stages[where].append(state)
        what = "with part of the pending writes" if state["subset"] else "without the pending writes"
        say(not wrong, f"crash at block write {state['entry']}, {where}, {what}", "\n".join(wrong[:10]))
    counts = ", ".join(f"{len(some)} {where}" for where, some in sorted(stages.items()))
    say(SWAP in stages, f"the power was cut while segments were replaced ({counts})")
    for name, some, plant, words in (
            ("a segment that was not synced", stages[SWAP], unsynced_segment, " is lost"),
            ("a checkpoint that is too early", states[::-1], early_checkpoint, " is back")):
        found = control(share, seed, some, plant, words)
        say(found, f"control: {name} is found ({found})")
    return plan()


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Let the module recover each crash state of transactions, and compare (runs in the user-mode kernel).

Each transaction must be there in all of its partitions or in none: in all if its commit was answered, and in
none if no commit was asked for. None may stay open. Prints TAP. Some states must lack markers of a transaction
that the broker then commits, and a marker that is falsified in the files must be found.
"""
import glob
import json
import os
import shutil
import struct
import subprocess
import sys
import traceback
from collections.abc import Iterator
from typing import Any

import transactions
from compaction_verify import BROKER, mounted
from tap import plan, say
from transactions import Name, Partition, device
from verify import MOUNT
from waits import comes_true

LAST = b"last"
# Of a batch: its length, where its checksum and what that covers begin, and where a marker has its type
LENGTH_AT, CRC_AT, ATTRIBUTES_AT, PRODUCER_AT, TYPE_AT = 8, 17, 21, 43, 68
CONTROL, COMMIT = 0x20, b"\0\1"

State = dict[str, Any]


def batches(partition: Partition) -> Iterator[tuple[str, int, bytes]]:
    """The file, position and bytes of each batch, up to the first that the crash has torn"""
    for path in sorted(glob.glob(f"{BROKER}/{partition[0]}-{partition[1]}/*.log")):
        data, at = device.batches_in(path), 0
        while at < len(data):
            batch = data[at:at + 12 + int.from_bytes(data[at + LENGTH_AT:at + 12], "big")]
            if batch[CRC_AT:ATTRIBUTES_AT] != struct.pack(">I", device.crc32c(batch[ATTRIBUTES_AT:])):
                return
            yield path, at, batch
            at += len(batch)


def is_marker(batch: bytes) -> bool:
    return bool(batch[ATTRIBUTES_AT + 1] & CONTROL)


def unmarked(partition: Partition) -> list[bytes]:
    """The batches in the files that no marker has ended"""
    last = {}
    for _, _, batch in batches(partition):
        last[batch[PRODUCER_AT:PRODUCER_AT + 8]] = batch
    return [batch for batch in last.values() if not is_marker(batch)]


def read(partition: Partition) -> list[bytes]:
    """All committed lines. A new one behind them can be read only when no transaction is open."""
    path = transactions.path_of(partition)
    lines: list[bytes] = []
    with open(path, "wb", buffering=0) as out:
        out.write(LAST + b"\n")

    def read_all() -> bool:
        lines[:] = [record["value"] for record in device.records_of(path)]
        return LAST in lines
    if not comes_true(read_all):
        raise RuntimeError(f"a transaction stays open in {partition}")
    return [line for line in lines if line != LAST]


def noted(state: State, what: str) -> set[Name]:
    return {tuple(ack["name"]) for ack in state["acks"] if ack["what"] == what}


def recover(seed: int, state: State) -> tuple[list[str], bool]:
    """What is wrong with the mounted state, and whether the broker had to finish a commit"""
    before = {partition: unmarked(partition) for partition in transactions.PARTITIONS}
    transactions.start(BROKER)
    try:
        found = {partition: read(partition) for partition in transactions.PARTITIONS}
    finally:
        device.kbroker("broker", "stop")
    finished = any(line in batch for partition, lines in found.items() for batch in before[partition] for line in lines)
    return transactions.judge(seed, noted(state, transactions.ASKS), noted(state, transactions.TOLD), found), finished


def check(seed: int, state: State) -> tuple[list[str], bool]:
    try:
        return recover(seed, state)
    except (OSError, RuntimeError, ValueError):
        return [traceback.format_exc()], False


def falsify() -> None:
    """As if the first commit in one partition had been an abort there.

    A start and a clean stop come first, since the journal would restore the marker. The files that let the next start
    trust the log without reading it are then removed.
    """
    transactions.start(BROKER)
    device.kbroker("broker", "stop")
    folder = "{}-{}".format(*transactions.PARTITIONS[0])
    for pattern in ".kafka_cleanshutdown", "recovery-point-offset-checkpoint", f"{folder}/*.snapshot":
        for path in glob.glob(f"{BROKER}/{pattern}"):
            os.unlink(path)
    path, at, batch = [each for each in batches(transactions.PARTITIONS[0])
                       if is_marker(each[2]) and each[2][TYPE_AT:TYPE_AT + 2] == COMMIT][0]
    covered = batch[ATTRIBUTES_AT:TYPE_AT] + b"\0\0" + batch[TYPE_AT + 2:]
    with open(path, "r+b") as out:
        out.seek(at + CRC_AT)
        out.write(struct.pack(">I", device.crc32c(covered)) + covered)


def main() -> int:
    share, base, seed = sys.argv[1], sys.argv[2], int(sys.argv[3])
    subprocess.run(["insmod", os.environ["KBROKER_MODULES"] + "/kbroker.ko"], check=True)
    os.makedirs(MOUNT, exist_ok=True)
    shutil.copyfile(base, "/run/base.img")
    with open(os.path.join(share, "states.json"), encoding="utf-8") as text:
        states = json.load(text)
    within = 0
    for state in states:
        with mounted(share, state):
            wrong, finished = check(seed, state)
        within += finished
        what = "with part of the pending writes" if state["subset"] else "without the pending writes"
        where = ", within a commit" if finished else ""
        say(not wrong, f"crash at block write {state['entry']}{where}, {what}", "\n".join(wrong[:10]))
    say(within, f"the power was cut between a decision and its last marker ({within} of {len(states)} times)")
    with mounted(share, states[-1]):
        falsify()
        wrong = [sentence for sentence in check(seed, states[-1])[0] if "half visible" in sentence]
    say(wrong, f"control: a false marker is found ({wrong[:1]})")
    return plan()


if __name__ == "__main__":
    sys.exit(main())

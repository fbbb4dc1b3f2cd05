# SPDX-License-Identifier: GPL-2.0-only
"""The transactions of the power-cut test: what is written, and what may be there after a crash."""
import collections
import dataclasses
import os
import random
from collections.abc import Iterable

import device_lib as device

PHASE = "transactions"
WRITERS = 4
# Topics and their numbers of partitions
TOPICS = {"orders": 3, "payments": 2}
PARTITIONS = [(topic, number) for topic, count in TOPICS.items() for number in range(count)]
# The second config makes the broker abort open transactions soon after its start.
BROKER = ("transaction.state.log.num.partitions=2", "log.retention.check.interval.ms=100")
# What a writer notes before it asks for a commit, and when it has the answer
ASKS, TOLD = "asks", "told"

Partition = tuple[str, int]
# A writer, and the number of one of its transactions
Name = tuple[int, int]


@dataclasses.dataclass
class Transaction:
    commits: bool
    lines: dict[Partition, list[bytes]]


def transaction(seed: int, name: Name) -> Transaction:
    """It has several partitions. Each line begins with its name."""
    rng = random.Random(f"{seed} {name}")
    lines = {partition: [b"%d %d %d %s" % (*name, index, b"x" * rng.choice((10, 100, 3000)))
                         for index in range(rng.randint(1, 3))]
             for partition in rng.sample(PARTITIONS, rng.randint(2, len(PARTITIONS)))}
    return Transaction(rng.random() < 0.8, lines)


def name_of(line: bytes) -> Name:
    writer, number, _ = line.split(b" ", 2)
    return int(writer), int(number)


def path_of(partition: Partition) -> str:
    return f"{device.DEV}/{partition[0]}/{partition[1]}"


def start(directory: str) -> None:
    os.makedirs(directory, exist_ok=True)
    device.kbroker("broker", "start", "--dir", directory, *(word for config in BROKER for word in ("--config", config)))


def judge(seed: int, asked: set[Name], told: Iterable[Name], found: dict[Partition, list[bytes]]) -> list[str]:
    """What is wrong with the committed records that were FOUND, as sentences"""
    wrong = []
    shown: dict[Name, dict[Partition, list[bytes]]] = collections.defaultdict(dict)
    for partition, lines in found.items():
        names = [name_of(line) for line in lines]
        if sorted(names, key=lambda name: name[0]) != sorted(names):
            wrong.append(f"the transactions of a writer are out of order in {partition}")
        for name, line in zip(names, lines, strict=True):
            shown[name].setdefault(partition, []).append(line)
    for name, there in shown.items():
        if name not in asked:
            wrong.append(f"transaction {name} is visible, but nobody has committed it")
        elif there != transaction(seed, name).lines:
            wrong.append(f"transaction {name} is half visible, in {sorted(there)}")
    return wrong + [f"transaction {name} was committed and is lost" for name in told if name not in shown]

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Workers accept, release, reject, put off, cancel and revoke jobs while the disk's writes are recorded (runs in the machine).

The group keeps each key in order, and so many jobs wait for their time that it stores pages.
Their accounts are recorded as the acknowledgements of workload.py are.
"""
import concurrent.futures
import os
import random
import sys
import time

import device_lib as device
import queue_history
import queues
from queue_lib import EXPLICIT, Worker
from workload import MOUNT, Acknowledgements

WORKERS = 2     # of each topic
DISTANT = 150   # jobs for much later, from each worker
NOTE_VALUES = 16


class RecordedAccount(queue_history.Account):
    def __init__(self, acks: Acknowledgements, topic: str) -> None:
        super().__init__()
        self.acks, self.topic = acks, topic

    def note(self, what: str, values: list[bytes]) -> None:
        for at in range(0, len(values), NOTE_VALUES):
            self.acks.add(phase=queues.PHASE, topic=self.topic, what=what, values=[value.decode() for value in values[at:at + NOTE_VALUES]])

    def gets(self, values: list[bytes], began: float) -> None:
        self.note(queues.GOT, values)

    def changes(self, kind: int, values: list[bytes]) -> None:
        self.note(queues.CANCELS if kind == queue_history.CANCEL else queues.REVOKES, values)

    def has_cancelled(self, values: list[bytes]) -> None:
        self.note(queues.CANCELLED, values)

    def accepts(self, values: list[bytes]) -> None:
        self.note(queues.ACCEPTS, values)

    def stores(self, values: list[bytes]) -> None:
        self.note(queues.STORED, values)


def work(account: RecordedAccount, seed: int, number: int, count: int) -> None:
    rng = random.Random(f"{seed} {account.topic} {number}")
    with (Worker, queue_history.Speaker)[number % 2](account.topic, queues.GROUP, 4, EXPLICIT) as worker:
        for turn in range(count):
            backlog, partition = turn == 2 + number, rng.randrange(queues.PARTITIONS)
            values = [b"%d.%d.%d.%d" % (seed, number, turn, index) for index in range(DISTANT if backlog else rng.randint(3, 9))]
            queue_history.write(account.topic, queue_history.distant(values) if backlog else queue_history.soon(values, rng), partition)
            account.note(queues.WRITTEN, values)
            account.work(worker, rng.randint(3, 6), sync=rng.random() < 0.8)
            if rng.random() < 0.5:
                account.meddle(worker, device.records_of(f"{device.DEV}/{account.topic}/{partition}"), rng)


def main() -> None:
    area, size, count, seed = map(int, sys.argv[1:5])
    acks, directory = Acknowledgements(area, size), os.path.join(MOUNT, "broker")
    os.makedirs(directory)
    device.kbroker("broker", "start", "--dir", directory, "--config", "offsets.topic.num.partitions=1")
    device.kbroker("group", "alter", queues.GROUP, *queue_history.CONFIGS, *queue_history.ORDERED)
    for topic, policy in queues.TOPICS.items():
        device.topic(topic, queues.PARTITIONS, "segment.bytes=65536", f"flush.policy={policy}")
    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(WORKERS * len(queues.TOPICS)) as pool:
        for worker in [pool.submit(work, RecordedAccount(acks, topic), seed, number, count)
                       for topic in queues.TOPICS for number in range(WORKERS)]:
            worker.result()
    print(f"queues: {acks.count} notes in {time.monotonic() - start:.1f} s", flush=True)
    os.execlp("power-cut", "power-cut")


if __name__ == "__main__":
    main()

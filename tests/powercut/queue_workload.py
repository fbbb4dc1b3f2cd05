#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Workers accept, release and reject jobs while the disk's writes are recorded (runs in the machine).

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
from queue_lib import EXPLICIT, Worker, put
from workload import MOUNT, Acknowledgements

WORKERS = 2     # of each topic


class RecordedAccount(queue_history.Account):
    def __init__(self, acks: Acknowledgements, topic: str) -> None:
        super().__init__()
        self.acks, self.topic = acks, topic

    def note(self, what: str, values: list[bytes]) -> None:
        if values:
            self.acks.add(phase=queues.PHASE, topic=self.topic, what=what, values=[value.decode() for value in values])

    def accepts(self, values: list[bytes]) -> None:
        self.note(queues.ACCEPTS, values)

    def stores(self, values: list[bytes]) -> None:
        self.note(queues.STORED, values)


def work(account: RecordedAccount, seed: int, number: int, count: int) -> None:
    rng = random.Random(f"{seed} {account.topic} {number}")
    with Worker(account.topic, queues.GROUP, 4, EXPLICIT) as worker:
        for turn in range(count):
            values = [b"%d.%d.%d.%d" % (seed, number, turn, index) for index in range(rng.randint(3, 9))]
            put(account.topic, *values, partition=rng.randrange(queues.PARTITIONS))
            account.note(queues.WRITTEN, values)
            account.work(worker, rng.randint(2, 4), sync=rng.random() < 0.8)


def main() -> None:
    area, size, count, seed = map(int, sys.argv[1:5])
    acks, directory = Acknowledgements(area, size), os.path.join(MOUNT, "broker")
    os.makedirs(directory)
    device.kbroker("broker", "start", "--dir", directory, "--config", "offsets.topic.num.partitions=1")
    device.kbroker("group", "alter", queues.GROUP, *queue_history.CONFIGS)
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

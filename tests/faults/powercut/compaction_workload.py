#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Write to a compacted topic while the disk's writes are recorded (runs in the machine).

A writer waits whenever it is a few segments ahead of compaction, so that there are many passes.
Acknowledgements are recorded as in workload.py.
"""
import concurrent.futures
import itertools
import os
import sys
import time

import compacted
import history
from workload import MOUNT, Acknowledgements

BROKER = os.path.join(MOUNT, "broker")
# Bytes between two waits: more than a segment, so that one was closed.
BURST_BYTES = history.SEGMENT_BYTES * 3 // 2


def work(acks, seed, number, count):
    with compacted.Partition(BROKER, number) as partition:
        since = written = 0
        for step in itertools.islice(history.steps(seed, number), count):
            partition.take(step)
            acks.add(phase=history.TOPIC, p=number)
            written += sum(len(value or b"") for _, value in step.records)
            if written > BURST_BYTES:
                partition.await_compaction(since + 1)
                since, written = step.end, 0


def main():
    area, size, count, seed = map(int, sys.argv[1:5])
    acks = Acknowledgements(area, size)
    compacted.start(BROKER)
    compacted.create()
    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for writer in [pool.submit(work, acks, seed, number, count) for number in range(history.PARTITIONS)]:
            writer.result()
    print(f"compaction: {acks.count} acknowledged batches in {time.monotonic() - start:.1f} s", flush=True)
    os.execlp("power-cut", "power-cut")


if __name__ == "__main__":
    main()

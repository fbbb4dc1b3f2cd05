#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Commit and abort transactions over several partitions while the disk's writes are recorded (runs in the machine).

The request for each commit and its answer are recorded as the acknowledgements of workload.py are.
"""
import concurrent.futures
import os
import sys
import time

import transactions
from transactions import device
from workload import MOUNT, Acknowledgements


def work(acks: Acknowledgements, seed: int, writer: int, count: int) -> None:
    devices = {partition: os.open(transactions.path_of(partition), os.O_WRONLY)
               for partition in transactions.PARTITIONS}
    for number in range(count):
        planned = transactions.transaction(seed, (writer, number))
        first, *others = (devices[partition] for partition in planned.lines)
        txn = device.txn_begin(first)
        for fd in others:
            device.txn_join(fd, txn)
        for partition, lines in planned.lines.items():
            os.write(devices[partition], b"".join(line + b"\n" for line in lines))
        if planned.commits:
            acks.add(phase=transactions.PHASE, what=transactions.ASKS, name=(writer, number))
            device.txn_commit(txn)
            acks.add(phase=transactions.PHASE, what=transactions.TOLD, name=(writer, number))
        else:
            device.txn_abort(txn)
        for fd in (first, *others):
            device.txn_join(fd, -1)
        os.close(txn)


def main() -> None:
    area, size, count, seed = map(int, sys.argv[1:5])
    acks = Acknowledgements(area, size)
    transactions.start(os.path.join(MOUNT, "broker"))
    for topic, partitions in transactions.TOPICS.items():
        device.topic(topic, partitions, "segment.bytes=65536")
    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(transactions.WRITERS) as pool:
        for writer in [pool.submit(work, acks, seed, number, count) for number in range(transactions.WRITERS)]:
            writer.result()
    print(f"transactions: {acks.count // 2} commits in {time.monotonic() - start:.1f} s", flush=True)
    os.execlp("power-cut", "power-cut")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""A Fetch of small and large slices arrives as it is stored, wherever a full socket cuts it."""
import random

from device_lib import DIR, batches_in, run, topic
from listener_client import Connection, listen
from tap import equal

PARTITIONS = 60


def limit_send_buffers(sizes: str) -> str:
    """Returns the old sizes."""
    with open("/proc/sys/net/ipv4/tcp_wmem", "r+", encoding="ascii") as setting:
        old = setting.read()
        setting.seek(0)
        setting.write(sizes)
    return old


def main() -> None:
    dice = random.Random(1)
    for index, node in enumerate(topic("t", PARTITIONS, "flush.policy=async")):
        size = 20000 if index % 30 == 0 else dice.choice((0, 1, 500, 3000, 4000))
        with open(node, "wb") as device:
            device.write(dice.randbytes(size).hex().encode() + b"\n" * bool(size))
    stored = [batches_in(f"{DIR}/t-{index}/{0:020}.log") for index in range(PARTITIONS)]
    old = limit_send_buffers("4096 4096 4096")
    try:
        listen()
        client = Connection()
        wrong = []
        for count in range(1, PARTITIONS, 3):
            asked = dice.sample(range(PARTITIONS), count)
            client.send_fetch({"t": dict.fromkeys(asked, 0)}, wait_ms=0)
            got = client.receive_fetch()[2]
            wrong += [(count, index) for index in asked if got["t", index][2] != stored[index]]
        equal("each partition has the bytes of its segment", wrong, [])
        client.close()
    finally:
        limit_send_buffers(old)


run(main)

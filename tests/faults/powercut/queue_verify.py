#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Let the module recover each crash state of queues, and finish their jobs (runs in the user-mode kernel).

Each job must be accepted or become a dead letter, also a new one at an offset that the log has lost, and none
may come again after its fsync(), overtake an earlier job of its key, or come before its time. Prints TAP.
The controls remove dead letters and the group's state.
"""
import glob
import json
import os
import shutil
import subprocess
import sys
import time
import traceback
from typing import Any

import device_lib as device
import queue_history
import queues
from compaction_verify import BROKER, mounted
from queue_lib import EXPLICIT, Worker, dead_letters
from tap import diag, plan, say
from verify import MOUNT
from waits import comes_true

State = dict[str, Any]


def noted(state: State, topic: str, what: str) -> set[bytes]:
    return {value.encode() for ack in state["acks"] if (ack["topic"], ack["what"]) == (topic, what) for value in ack["values"]}


def finish(state: State, topic: str, patience: int) -> tuple[list[str], bool]:
    """What is wrong with a queue, and whether its log has lost finished jobs"""
    def dead() -> list[bytes]:
        return [letter["value"] for letter in dead_letters(f"dlq.{topic}.{queues.GROUP}")]

    def work() -> None:
        while account.work(worker, 100, sync=False):
            pass

    def finished() -> bool:
        account.hasten(worker, records)
        work()
        return not queue_history.unfinished([account], jobs, dead())

    account = queue_history.Account()
    account.accepts(noted(state, topic, queues.ACCEPTS))
    account.changes(queue_history.CANCEL, noted(state, topic, queues.CANCELS))
    account.changes(queue_history.REVOKE, noted(state, topic, queues.REVOKES))
    account.gets(noted(state, topic, queues.GOT), time.monotonic())
    account.stores(noted(state, topic, queues.STORED))
    account.has_cancelled(noted(state, topic, queues.CANCELLED))
    # These come last, so everything that would come again has come before them.
    for partition in range(queues.PARTITIONS):
        values = [b"new %d.%d" % (partition, number) for number in range(40)]
        queue_history.write(topic, [(value, queue_history.key_of(value), None) for value in values], partition)
    records = device.records_of(f"{device.DEV}/{topic}/all")
    jobs = {record["value"] for record in records}
    # The async log may have lost jobs that were delivered before the power cut.
    for value in account.delivered.keys() - jobs if queues.TOPICS[topic] == "async" else ():
        del account.delivered[value]
    if queues.TOPICS[topic] == "sync":
        jobs |= noted(state, topic, queues.WRITTEN)
    with Worker(topic, queues.GROUP, 64, EXPLICIT) as worker:
        work()
        # The controls have lost jobs on purpose, and judge() names them.
        if not comes_true(finished, patience):
            diag(f"{topic} still has unfinished jobs after {patience} s")
    letters = dead()
    wrong = queue_history.judge([account], jobs, letters) + queue_history.disordered([account], records, letters) + \
        queue_history.untimely([account], records)
    return [f"{topic}: {line}" for line in wrong], bool(account.stored.keys() - jobs)


def check(state: State, patience: int = 60) -> tuple[list[str], bool]:
    try:
        device.kbroker("broker", "start", "--dir", BROKER)
        try:
            found = [finish(state, topic, patience) for topic in queues.TOPICS]
        finally:
            device.kbroker("broker", "stop")
    except (OSError, RuntimeError, ValueError):
        return [traceback.format_exc()], False
    return [line for wrong, _ in found for line in wrong], any(cut for _, cut in found)


def empty(topics: str) -> None:
    """As if nothing of their logs had reached the disk.

    A start and a clean stop come first, since the journal would tell the broker of the loss.
    """
    device.kbroker("broker", "start", "--dir", BROKER)
    device.kbroker("broker", "stop")
    os.unlink(f"{BROKER}/.kafka_cleanshutdown")
    for path in glob.glob(f"{BROKER}/{topics}-*/*.log"):
        os.truncate(path, 0)
    for path in glob.glob(f"{BROKER}/re*-offset-checkpoint"):
        os.unlink(path)


def main() -> int:
    share, base = sys.argv[1:3]
    subprocess.run(["insmod", os.environ["KBROKER_MODULES"] + "/kbroker.ko"], check=True)
    os.makedirs(MOUNT, exist_ok=True)
    shutil.copyfile(base, "/run/base.img")
    with open(os.path.join(share, "states.json"), encoding="utf-8") as text:
        states = json.load(text)
    cuts = 0
    for state in states:
        with mounted(share, state):
            wrong, cut = check(state)
        cuts += cut
        what = "with part of the pending writes" if state["subset"] else "without the pending writes"
        say(not wrong, f"crash at block write {state['entry']}, {what}", "\n".join(wrong[:10]))
    say(cuts, f"the async log has lost jobs that were finished ({cuts} of {len(states)} times)")
    for topics, *findings in ("dlq.*", "no dead letter"), ("__consumer_offsets", "again", "out of order"):
        with mounted(share, states[-1]):
            empty(topics)
            wrong, _ = check(states[-1], patience=3)
        for finding in findings:
            count = sum(line.startswith(f"durable: {finding}") for line in wrong)
            say(count, f"control: the loss of {topics} is found ({finding}: {count} jobs)", "\n".join(wrong[:10]))
    return plan()


if __name__ == "__main__":
    sys.exit(main())

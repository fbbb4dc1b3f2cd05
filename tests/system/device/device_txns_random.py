#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: real, because it looks for races
"""Programs with transactions on devices that commit, abort, run out of time and are killed at random, beside
a Kafka client with transactions: readers see each committed one whole in each partition, and nothing else.
$KBROKER_TXN_SEED repeats a run, $KBROKER_TXN_COMMITS makes it longer.
"""
import os
import random

from device_lib import run, topic
from listener_client import listen
from tap import equal, say
from txn_lib import ABORTED, COMMITTED, Client, Writer, read, wrong
from waits import comes_true

SEED = int(os.environ.get("KBROKER_TXN_SEED", random.SystemRandom().randrange(1 << 32)))
COMMITS = int(os.environ.get("KBROKER_TXN_COMMITS", "8"))


def main():
    paths = topic("t", 3) + [topic("u")]
    listen()
    print(f"# KBROKER_TXN_SEED={SEED}", flush=True)
    writers = [Writer(SEED, name, paths) for name in ("a", "b", "c")]
    client = Client("client", "t", (0, 1))
    early = set()

    def enough():
        early.update(read(random.choice(paths))[0])
        return all(writer.committed() >= COMMITS for writer in writers)
    say(comes_true(enough, 60 + 10 * COMMITS), f"three writers commit {COMMITS} transactions each")
    writers.append(client)
    say(all(writer.stop() for writer in writers), "all writers end")
    fates = [fate for writer in writers for fate in writer.fates.values()]
    say(ABORTED in fates, f"{fates.count(COMMITTED)} transactions were committed, {fates.count(ABORTED)} aborted")
    # those of the killed ones are being aborted
    say(comes_true(lambda: not wrong(writers, paths, early)), "readers see the committed ones, and nothing else")
    equal("all of them", wrong(writers, paths, early)[:10], [])


run(main)

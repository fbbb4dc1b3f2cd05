#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A cluster at level 9 writes only keys that version 0.6.0 reads, and new ones from level 10 on."""
import glob
import os
import re

from cluster_nodes import upgrade, whole
from tap import equal, say
from tier_histories import Ledger, stored
from tier_lib import folder
from tier_nodes import leader, place, run

OLD_KEY = re.compile(r"\d{10}-\d+-\d{20}-\d{20}(-\d+-\d+-[0-9a-f]{16}-[0-9a-f]{64}\.log|\.start)")


def new_keys(name):
    return [path for path in glob.glob(f"{folder(name)}/0/*")
            if not OLD_KEY.fullmatch(os.path.basename(path))]


def fail_over(log, nodes):
    first = leader(log.name, nodes)
    first.stop_broker()
    second = leader(log.name, [node for node in nodes if node is not first])
    log.offload(20, second)
    first.start_broker()
    whole(nodes, log.name)


def raised(name, nodes):
    log = Ledger(name)
    log.offload(20, place(name, *nodes))
    fail_over(log, nodes)
    equal("at level 9, two leaders have written only old keys", new_keys(name), [])
    log.is_read("and their records are read", *nodes)
    before = stored(name)
    upgrade(nodes)
    log.offload(20, leader(name, nodes))
    say(new_keys(name), "at level 10, the same leader writes new keys", *stored(name))
    fail_over(log, nodes)
    log.is_read("both kinds are read as one log", *nodes)
    say(before.items() < stored(name).items(), "the old objects stay as they are")
    equal("the tier is whole", [log.verified(node) for node in nodes], [(0, [])] * 3)


run(raised, level=9)

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Each replica shows both tiers and warns of the upload's lag. The leader knows the cause."""
import json

from backup_lib import now_ms
from hold_lib import HOUR
from monitor_lib import kinds
from tap import equal, say
from tier_lib import Service, fill, offload, offloaded, offsets, until
from tier_nodes import place, run
from waits import comes_true


def findings(node):
    return [kind for kind, _ in kinds(node.run("broker", "status", "--json"))
            if kind.startswith("tier_")]


def replicas(name, nodes):
    first = place(name, *nodes[:2])
    follower = next(node for node in nodes[:2] if node is not first)
    offload(name, 100, node=first)
    offloaded(name, 100, node=follower)
    stored = offsets(name, node=first).remote_bytes
    until(name, lambda at: at.remote_bytes == stored, node=follower)
    for node, role, state in (first, "the leader", "ok"), (follower, "a follower", "-"):
        row = node.run("topic", "describe", name).splitlines()[-1].split()
        equal(f"{role} describes the tiers", (*row[:4], row[5]),
              ("0", state, "100", "100", str(stored)))
    text = nodes[2].run("topic", "describe", name)
    say("1 of 1 partitions, which only their replicas know" in text and "remote size" not in text,
        "another node says that it does not know them", text)
    row, = json.loads(nodes[2].run("topic", "describe", name, "--json"))[0]["partitions_list"]
    say("remote_bytes" not in row, "and has no such figures in JSON", row)
    for service in Service.all:
        service.stop()
    fill(name, 10, node=first, timestamp=now_ms() - 3 * HOUR)
    wanted = [["tier_lag", "tier_service_down"], ["tier_lag"], []]
    order = first, follower, nodes[2]
    say(comes_true(lambda: list(map(findings, order)) == wanted),
        "without the service both replicas warn", *map(findings, order))
    for service in Service.all:
        service.start()
    say(comes_true(lambda: not any(map(findings, nodes))), "until the records are uploaded")


run(replicas)

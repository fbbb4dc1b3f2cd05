#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""A node that cannot check tokens gives up its leaderships, unless the provider is at fault."""
import json
import os
import signal

from cluster_moves import ask
from cluster_nodes import ROOT, run
from sickness import kill_helper
from tap import equal, say
from token_lib import CONFIG, Key, options, write_keys
from waits import comes_true

KEY = Key("one")


def main(nodes):
    one, two, three = nodes

    def leads(node):
        replicas = json.loads(one.run("replica", "list", "t", "--json"))
        return any(each["leader"] == node.id for each in replicas)

    def problems():
        return [(each["kind"], each.get("node"))
                for each in ask(one, "cluster status")["health"]["problems"]]

    def publish(node):
        return write_keys(f"{ROOT}/keys{node.id}", KEY)

    one.run("topic", "create", "t", "--partitions", "3", "--replication-factor", "3")
    one.run("broker", "alter", "--all-brokers", "--config=authorizer.class.name=StandardAuthorizer")
    for node in nodes:
        node.run("broker", "alter", *options(publish(node)))
        node.run("listener", "add", "--sasl", "--sasl-mechanism=oauthbearer",
                 f"{node.address}:9093")

    kill_helper(three, "kbroker-tokend", signal.SIGSTOP)
    say(comes_true(lambda: not leads(three), 60, 2), "a node whose kbroker-tokend hangs follows")
    equal("the status names it once", problems(), [("tokens_unusable", three.id)])
    kill_helper(three, "kbroker-tokend", signal.SIGCONT)

    two.run("broker", "alter", f"--config={CONFIG}jwks.max.age.ms=2000")
    for node in nodes:
        os.unlink(f"{ROOT}/keys{node.id}")
    say(not comes_true(lambda: not leads(two), 75, 5), "an outage of the provider deposes nobody")
    equal("although one node's keys have expired", problems(), [("tokens_unusable", two.id)])
    say(leads(three), "the cured node leads again")

    publish(one)
    publish(three)
    say(comes_true(lambda: not leads(two), 90, 5), "a node that alone gets no keys follows")


run(main)

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A queue while a node is down: its dead-letter topic is created, and a damaged batch waits for the replica that
has it whole (J10 and J15 of the ABI text)."""
import json
import os

from cluster_nodes import Node, metadata, run, whole
from cluster_queues import dev, place
from queue_lib import REJECT, Worker, dead_letters, put, values_of
from queue_view_lib import described
from tap import equal, say
from waits import comes_true, wait_for

# The scrub would find the damage before the queue does.
Node.configs = ("offsets.topic.num.partitions=1", "log.scrub.bytes.per.second=0")


def damage(node, name, value):
    with open(f"{node.dir}/{name}-0/{0:020}.log", "r+b") as log:
        os.pwrite(log.fileno(), b"#", node.log(name, 0).index(value))


def create(nodes, name, *replicas):
    nodes[0].run("topic", "create", name, "--replication-factor", str(len(replicas)))
    place(nodes, name, *replicas)
    for value in b"first", b"second", b"third":
        put(name, value, dev=dev(nodes[0]))


def main(nodes):
    one, two, three = nodes
    create(nodes, "all", one, two, three)
    create(nodes, "pair", one, three)
    create(nodes, "single", one)
    workers = {name: Worker(name, name, dev=dev(two)) for name in ("all", "pair", "single")}
    for name in "pair", "single":
        damage(one, name, b"second")
    three.kill_daemon()
    three.stop_broker("--now")
    wait_for(lambda: all(three.id not in isr for _, isr in metadata(one, ["all", "pair", "__consumer_offsets"], 60).values()))

    workers["all"].take()
    workers["all"].ack(REJECT)
    equal("J10 the first dead letter is written while a node is down",
          [letter["value"] for letter in dead_letters("dlq.all.all", 1, dev(two))], [b"first"])
    # Only one of the two nodes gets a replica of this dead-letter topic.
    equal("J15 the only replica passes over a damaged batch",
          (values_of(workers["single"].gather(2)),
           [letter["about"]["offset"] for node in (one, two) for letter in dead_letters("dlq.single.single", 1, dev(node))]),
          ([b"first", b"third"], ["1", "1"]))
    workers["pair"].take()
    say(comes_true(lambda: workers["pair"].idle(0.1) and "cannot be read" in (described("pair", two.run)["offsets"][0]["queue"]["stuck"] or "")),
        "J15 a queue waits while a replica that may have the batch is down, and says so")

    three.start_broker()
    three.start_daemon()
    equal("J15 when that replica is back, it delivers the job", values_of(workers["pair"].gather(2)), [b"second", b"third"])
    say(comes_true(lambda: one.log("pair", 0) == three.log("pair", 0)) and not os.path.exists(f"{dev(two)}/dlq.pair.pair"),
        "the damaged log is copied again, and there is no dead letter")
    say(whole(nodes, "dlq.all.all"), "J10 the dead-letter topic gets its third replica")

    workers["all"].take()
    workers["all"].ack(REJECT)
    dead_letters("dlq.all.all", 2, dev(two))
    equal("a redrive chooses a letter, and leaves the other one for the next",
          [json.loads(two.run("group", "redrive", "all", "--json", *options))[0]["redriven"] for options in (("--offset", "1"), ())], [1, 1])


if __name__ == "__main__":
    run(main, failover=True)

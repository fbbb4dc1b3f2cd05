#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The disk of one broker fills up and stays full. Writers go on without it, although
replica.lag.time.max.ms never passes, and deleting records at any broker makes room there.
"""
import glob
import subprocess

from cluster_nodes import Producer, leader_of, metadata, run, whole
from tap import say
from waits import comes_true

LINES = 8000


class Bulky(Producer):
    """Its records do not fit in what a file system has left."""

    def payload(self, number):
        return super().payload(number).ljust(8192)


def segments(node):
    return [path.removesuffix(".deleted") for path in glob.glob(f"{node.dir}/old-0/*.log*")]


def without(nodes, full, name):
    leader, isr = metadata(next(node for node in nodes if node is not full), [name]).get((name, 0), (-1, []))
    return leader not in (-1, full.id) and len(isr) == 2 and full.id not in isr


def main(nodes):
    for node in nodes:
        node.run("broker", "alter", "--config", "replica.lag.time.max.ms=3600000")
    nodes[0].run("topic", "create", "old", "--replication-factor", "3", "--config", "segment.bytes=1048576")
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    say(whole(nodes, "old") and whole(nodes, "t"), "three replicas")
    subprocess.run(("kbroker", "--netns", nodes[0].net, "--broker", nodes[0].name, "produce", "old"),
                   input=(b"x" * 999 + b"\n") * LINES, check=True)
    full = next(node for node in nodes if node.id == leader_of(nodes, "t", 0))
    producers = [Bulky(nodes, name, 0) for name in ("t", "old")]
    full.fill_disk()
    for producer in producers:
        producer.start()
    # first records that it has, then more than it has
    for offset in (str(LINES // 2), "latest"):
        say(comes_true(lambda: without(nodes, full, "t")), "the broker with the full disk does not lead, and is not in sync")
        say(comes_true(lambda: without(nodes, full, "old")), "nor is it in the other partition")
        say(all(producer.writes() for producer in producers), "writers go on while the disk is full")
        first = min(segments(full))
        full.run("partition", "delete-records", "old", "0", "--offset", offset)
        say(comes_true(lambda first=first: first not in segments(full)), f"deleting up to {offset} removes files there")
        if offset != "latest":
            full.free_disk()
            say(whole(nodes, "t") and whole(nodes, "old"), "with room its replicas are in sync again")
            full.fill_disk()
    say(all(producer.stop() for producer in producers), "the writers end")
    full.free_disk()
    say(whole(nodes, "t") and whole(nodes, "old"), "all are in sync again")


if __name__ == "__main__":
    run(main, disk=96)

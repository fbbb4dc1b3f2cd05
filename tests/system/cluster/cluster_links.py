#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A follower spreads the partitions of a leader over num.replica.fetchers connections. They share the
bytes, their number can change under writers, and together they obey one throttle.
"""
import json
import time

from cluster_nodes import PORT, Node, Producer, check_readback, leader_of, metadata, run, whole
from device_lib import batch
from listener_client import Connection
from tap import equal, say
from waits import comes_true

PARTITIONS, LINKS, RATE = 16, 4, 100000
RECORD = batch((bytes(20000),))


def links(leader: Node, follower: Node) -> dict[int, dict]:
    """The follower's connections, as the leader sees them"""
    rows = json.loads(leader.run("--json", "connection", "list"))
    return {row["connection"]: row for row in rows if row["peer"].startswith(f"{follower.address}:") and row.get("client_id") == "kbroker"}


def fill(leader: Node, name: str) -> None:
    conn = Connection((leader.address, PORT))
    equal(f"{name} takes a record in each partition", {conn.produce(name, number, RECORD)[0] for number in range(PARTITIONS)}, {0})
    conn.close()


def copied(leader: Node, follower: Node, name: str) -> bool:
    return bool(comes_true(lambda: all(follower.log(name, number) == leader.log(name, number) for number in range(PARTITIONS))))


def main(nodes: list[Node]) -> None:
    one, two, three = nodes

    def cluster(verb: str, name: str, *more: str) -> None:
        one.run("cluster", verb, *(f"{name}/{number}" for number in range(PARTITIONS)), *more, "--daemon-dir", one.daemon_dir)

    def create(name: str, *replicas: int) -> None:
        def placed() -> bool:
            return all([(leader, set(isr)) for leader, isr in metadata(node, [name]).values()] ==
                       [(replicas[0], set(replicas))] * PARTITIONS for node in nodes)
        one.run("topic", "create", name, "--partitions", str(PARTITIONS), "--replication-factor", str(len(replicas)))
        cluster("reassign", name, "--replicas", ",".join(map(str, replicas)))
        if len(replicas) > 1:
            cluster("elect", name)
        say(comes_true(placed), f"broker {replicas[0]} leads all partitions of {name}")

    def spread(count: int) -> bool:
        two.run("broker", "alter", "--config", f"num.replica.fetchers={count}")
        return bool(comes_true(lambda: len(links(one, two)) == count))

    create("t", 1, 2, 3)
    say(spread(LINKS), f"a follower connects {LINKS} times", str(links(one, two)))
    # A link that has given partitions away begins a new session, and may get a batch twice.
    fill(one, "t")
    before = links(one, two)
    fill(one, "t")
    sent = [row["sent_bytes"] - before[number]["sent_bytes"] for number, row in links(one, two).items()]
    say(max(sent) < 1.1 * sum(sent) / LINKS, f"the busiest link has {100 * max(sent) / sum(sent):.1f} % of the bytes")
    peer = next(row for row in json.loads(two.run("--json", "peer", "list")) if row["peer"] == one.id)
    say(peer["connected"] and peer["followed"] == PARTITIONS and peer["bytes"] >= (PARTITIONS - 1) * len(RECORD),
        "the list of peers adds them up", str(peer))

    def asked() -> int:
        return sum(row["requests"] for row in links(one, two).values())

    def rests() -> bool:
        begin, count = time.monotonic(), asked()
        time.sleep(1)
        return asked() - count <= LINKS * (2 * (time.monotonic() - begin) + 2)
    say(comes_true(rests), "they do not take each other's sessions")

    create("w", 1, 2, 3)
    writers = [Producer(nodes, "w", number) for number in range(LINKS)]
    for writer in writers:
        writer.start()
    for count in 8, 1, 3, LINKS:
        say(spread(count) and all(writer.writes(5) for writer in writers), f"writers go on with {count} links")
    one.stop_broker("--crash")
    say(all(writer.writes(5) for writer in writers), "and when their leader crashes")
    one.start_broker()
    say(all(writer.stop() for writer in writers) and all(whole(nodes, "w", number) for number in range(PARTITIONS)), "it comes back")
    say(all(check_readback(nodes[leader_of(nodes, "w", writer.partition) - 1], writer) for writer in writers),
        "each acknowledged record is there once")
    say(copied(two, one, "w") and copied(two, three, "w"), "the replicas are equal")

    create("slow", 3)
    fill(three, "slow")
    two.run("broker", "alter", "--config", f"follower.replication.throttled.rate={RATE}", "--config", "replica.fetch.max.bytes=1")
    begin = time.monotonic()
    cluster("reassign", "slow", "--replicas", "3,2")
    say(copied(three, two, "slow"), "new replicas catch up under a throttle")
    # A second's worth goes at once, and each link may have asked for two more records.
    least = ((PARTITIONS - 2 * LINKS) * len(RECORD) - RATE) / RATE
    say(time.monotonic() - begin >= least, "which counts for all links together")


run(main)

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A correct producer gets no fatal error from a restart, a new replica, a former leader or a former
coordinator. A leader still reports a real gap at once.
"""
import errno
import os
import time

from cluster_nodes import PORT, Node, leader_of, run, timed, whole
from device_lib import BATCH, batch, fails, open_
from listener_client import Connection
from tap import equal, say
from txn_client import Producer, Unanswered
from waits import wait_for

STATE = "__transaction_state"
NOT_LEADER, OUT_OF_ORDER, INVALID_TXN_STATE, INVALID_MAPPING = 6, 45, 48, 49
Node.configs = ("transaction.state.log.num.partitions=1",)


def write(node, partition, producer, sequence):
    """Return the error and the offset."""
    conn = Connection((node.address, PORT))
    try:
        data = batch(producer=(producer, 0, sequence))
        return conn.produce(*partition, data, timeout_ms=30000)[:2]
    finally:
        conn.close()


def leader(nodes, partition):
    return wait_for(lambda: next((node for node in nodes
                                  if leader_of([node], *partition) == node.id), None))


def create(nodes, name, partitions=1, replicas=3):
    nodes[0].run("topic", "create", name, "--partitions", str(partitions),
                 "--replication-factor", str(replicas))
    if replicas > 1:
        wait_for(lambda: all(whole(nodes, name, number) for number in range(partitions)))
    return name, 0


def gaps(nodes):
    for replicas in (1, 3):
        partition = create(nodes, f"gaps{replicas}", replicas=replicas)
        node = leader(nodes, partition)
        equal(f"{replicas} replicas: a first batch", write(node, partition, 7, 0), (0, 0))
        began = time.monotonic()
        equal("each gap is reported by the first response",
              {write(node, partition, 7, 2)[0] for _ in range(10)}, {OUT_OF_ORDER})
        took = time.monotonic() - began
        say(took < 5 or not timed(), "without waiting for idle Fetches to time out", took)
        for writer in nodes:
            fd = open_(f"/dev/{writer.name}/{partition[0]}/0", os.O_WRONLY, BATCH)
            fails(f"the device of broker {writer.id} reports it, too", errno.EILSEQ,
                  os.write, fd, batch(producer=(7, 0, 2)))
            os.set_blocking(fd, False)
            fails("also with O_NONBLOCK", errno.EILSEQ, os.write, fd, batch(producer=(7, 0, 2)))
            os.close(fd)


def restart(nodes):
    partition = create(nodes, "restart")
    node = leader(nodes, partition)
    first = [write(node, partition, 7, sequence) for sequence in range(5)]
    equal("five batches are stored", first, [(0, offset) for offset in range(5)])
    for node in nodes:
        node.stop_broker()
    for node in nodes:
        node.start_broker()
    say(whole(nodes, *partition), "all brokers restart")
    node = leader(nodes, partition)
    equal("each retry gets its first response",
          [write(node, partition, 7, sequence) for sequence in range(5)], first)
    equal("and the next batch follows them", write(node, partition, 7, 5), (0, 5))


def new_replica(nodes):
    partition = create(nodes, "moved", replicas=1)
    old = leader(nodes, partition)
    for producer, sequence in ((7, 1), (7, 2), (8, 1), (8, 2)):
        write(old, partition, producer, sequence)
    # The second new replica copies an empty log, from a leader that has copied it itself.
    for start, new in zip((3, 4), (node for node in nodes if node is not old)):
        old.run("partition", "delete-records", "moved", "0", "--offset", str(start))
        old.run("cluster", "reassign", "moved/0", "--replicas", str(new.id),
                "--daemon-dir", old.daemon_dir)
        old = leader([new], partition)
        if start == 4:
            new.stop_broker("--crash")
            new.start_broker()
            leader([new], partition)
        equal(f"a replica that begins at {start} knows each producer's last batch",
              [write(new, partition, 7, 2), write(new, partition, 8, 2)], [(0, 1), (0, 3)])
        equal("and acknowledges no earlier one, stored or not",
              {write(new, partition, producer, sequence)[0]
               for producer in (7, 8) for sequence in (0, 1)}, {OUT_OF_ORDER})
    fd = open_(f"/dev/{old.name}/moved/0", os.O_WRONLY, BATCH)
    fails("nor does a device", errno.EILSEQ, os.write, fd, batch(producer=(7, 0, 1)))
    os.close(fd)
    equal("none was appended again", write(old, partition, 7, 3), (0, 4))


def at(node, producer, partition, request):
    """Return this broker's error for request(), or None if a client would try again."""
    stray = Producer([node], producer.name, producer.version)
    stray.take_epoch(producer.who)
    stray.known = {stray.coordinator: node.id, partition: node.id}
    try:
        return request(stray)
    except Unanswered:
        return None
    finally:
        stray.close()


def former_leader(nodes):
    known = Producer(nodes, "known", 1)
    equal("a transactional producer starts", known.init(60000), 0)
    say(whole(nodes, STATE), "its coordinator has three replicas")
    create(nodes, "t", partitions=3)
    old = leader(nodes, (STATE, 0))
    others = [node for node in nodes if node is not old]
    partition = next(("t", n) for n in range(3) if leader_of(nodes, "t", n) == old.id)
    unknown = Producer(others, "unknown", 1)
    unknown.who = (12345, 0)

    def refusals(node, partition):
        def produce(stray):
            return stray.produce(partition, b"k", [b"v"], 0)[0]
        return [at(node, known, partition, produce), at(node, unknown, partition, produce)]

    def commit():
        return at(old, unknown, partition, lambda stray: stray.end(True, 0))

    for number in range(3):
        equal(f"the coordinator refuses what it does not know, for partition {number}",
              refusals(leader(nodes, ("t", number)), ("t", number)),
              [INVALID_TXN_STATE, INVALID_MAPPING])
    equal("and the commit of an unknown id", commit(), INVALID_MAPPING)

    equal("an idempotent producer writes to a leader", write(old, partition, 7, 0)[0], 0)
    old.kill_daemon()
    equal("and to its successor", write(leader(others, partition), partition, 7, 1)[0], 0)
    equal("the former leader reports no gap", write(old, partition, 7, 2)[0], NOT_LEADER)

    leader(others, (STATE, 0))
    known.nodes, known.known = unknown.nodes, {}
    equal("two transactions begin at the next coordinator",
          [unknown.init(60000), unknown.add(partition, 60), known.add(partition, 60)], [0, 0, 0])
    equal("the former one refuses no batch for good", refusals(old, partition), [None, None])
    equal("and no commit", commit(), None)
    old.start_daemon()
    say(whole(nodes, *partition) and whole(nodes, STATE), "with its daemon, it is in sync again")


def main(nodes):
    gaps(nodes)
    restart(nodes)
    new_replica(nodes)
    former_leader(nodes)


if __name__ == "__main__":
    run(main, failover=True)

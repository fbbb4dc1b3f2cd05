#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka Streams application with three replicas starts while one of three nodes is down. It
counts words exactly once through a rolling restart, and after its transactional ids have expired.
"""
import os
import socket
import struct

from counting import APPLICATION, BROKERS, Counting, Words
from programs import BOOTSTRAP, KAFKA, Programs, order, run, skip_unless
from tap import equal, say, skip_all
from waits import comes_true

# ListTransactions 0 without filters
LIST = struct.pack(">hhih", 66, 0, 1, -1) + b"\0\1\1\0"
EXPIRATION, WEEK_MS = "transactional.id.expiration.ms", 7 * 24 * 3600 * 1000


def may_have_ids(address: str) -> bool:
    """Does this broker list an id of the application, or give an error?"""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), 60) as conn, conn.makefile("rb") as stream:
        conn.sendall(struct.pack(">i", len(LIST)) + LIST)
        answer = stream.read(*struct.unpack(">i", stream.read(4)))
    return struct.unpack_from(">9xh", answer)[0] != 0 or APPLICATION.encode() in answer


def ids_are_known() -> bool:
    return any(may_have_ids(address) for address in BOOTSTRAP.split(","))


def idle(app: Counting) -> None:
    app.stop_words()
    say(app.results.reach(app.words.sent) and ids_are_known(), "the application becomes idle")
    order("alter", f"{EXPIRATION}=5000")
    say(comes_true(lambda: not ids_are_known(), 180), "its transactional ids expire")
    order("alter", f"{EXPIRATION}={WEEK_MS}")
    app.words = Words(app.words.sent)
    app.goes_on("words come again")
    say("InvalidPidMappingException" in app.programs.log("counts"), "it was told of the expiry")


def main() -> None:
    with Programs() as programs:
        order("stop", BROKERS[-1])
        app = Counting(programs)
        app.goes_on(f"an application starts while node {BROKERS[-1]} is down")
        equal("the topics that it has created have three replicas",
              {len(partition.replicas)
               for name, topic in app.admin.list_topics(timeout=60).topics.items()
               if name.startswith(APPLICATION + "-") for partition in topic.partitions.values()},
              {3})
        app.bring_back(BROKERS[-1])
        for broker in BROKERS:
            order("stop", broker)
            app.goes_on(f"node {broker} is stopped")
            app.bring_back(broker)
        app.goes_on("all nodes have restarted")
        idle(app)
        app.finish()


skip_unless(KAFKA, "Maven could not fetch Kafka Streams")
if not os.environ.get("KBROKER_INTEROP_MACHINE"):
    skip_all("the test must be able to stop the brokers")
run(main)

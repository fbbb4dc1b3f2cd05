#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""What replication costs in Fetch requests. The test is the controller."""
import os

from cluster_lib import BROKERS, join, run
from nlclient import K, be
from tap import equal, say
from waits import wait_for

UUID = bytes(range(16))
RECORDS = 200


def main(one, two, three):
    def fetches():
        return be(two.peer(one)[K["KBROKER_A_PEER_FETCHES"]])

    join((one, two, three), os.urandom(32))
    for broker in one, two, three:
        broker.topic("t", UUID)
        broker.replica("t", UUID, 1, 0, 0, BROKERS)
    wait_for(lambda: two.connected(one) and three.connected(one))
    writer = os.open(f"/dev/{one.name}/t/0", os.O_WRONLY)
    reader = os.open(f"/dev/{two.name}/t/0", os.O_RDONLY)
    lines = [b"%d\n" % number for number in range(RECORDS)]
    seen = []
    before = fetches()
    for line in lines:
        os.write(writer, line)
        seen.append(os.read(reader, 100))
    count = fetches() - before
    equal("a follower's reader gets each record without a further write", seen, lines)
    say(count < 2.2 * RECORDS, "a follower fetches once for the record and once for its commit: "
        f"{count} times for {RECORDS} records")
    os.close(writer)
    os.close(reader)


run(main)
